//! Decides when a certificate or login error ends the start, and looks for such errors on the ports of the
//! workload, which the readiness probe may not use.

use super::node::Node;
use super::{Cluster, Shared};
use crate::error::{Error, failure};
use descriptor::{Operations, RequestVariables, TextRequest, Transport};
use futures_util::future::try_join_all;
use protocols::connector::{Rejected, Rejection};
use protocols::{resp, sql};
use serde_json::Value;
use std::time::{Duration, Instant};
use tokio::io::AsyncReadExt;

/// Pause after a refused login. Servers may lock an account after many attempts.
pub const RETRY_PAUSE: Duration = Duration::from_millis(200);
/// Time limit of one attempt in [`Cluster::check_access`].
const CHECK_TIMEOUT: Duration = Duration::from_secs(2);
/// Time for a node to reject the client's certificate, which TLS 1.3 does after the handshake.
const ALERT_WAIT: Duration = Duration::from_millis(200);

/// Tracks the rejections of one node during its start.
pub struct Rejections<'a> {
    shared: &'a Shared,
    node: &'a Node,
    since: Option<Instant>,
}

impl<'a> Rejections<'a> {
    pub(super) fn new(shared: &'a Shared, node: &'a Node) -> Rejections<'a> {
        Rejections {
            shared,
            node,
            since: None,
        }
    }

    /// Records a rejection, and returns whether it ends the start.
    pub fn is_fatal(&mut self, rejection: &Rejection) -> bool {
        let (shared, node) = (self.shared, self.node);
        let is_restart = {
            let lifecycle = node.lock();
            lifecycle.has_been_ready || lifecycle.join_command.is_some()
        };
        // The settings have worked before, so the rejection is an effect of a fault, and may pass.
        !is_restart && self.persists(rejection, shared.has_pending_setup())
    }

    fn persists(&mut self, rejection: &Rejection, has_pending_setup: bool) -> bool {
        if rejection.rejected == Rejected::Tls || !self.node.machine.starts_programs() {
            return true;
        }
        // A server may listen before its accounts exist, and `setup` may create them.
        let grace = self.node.recipe(&self.shared.spec).ready.login_grace;
        !has_pending_setup && self.since.get_or_insert_with(Instant::now).elapsed() >= grace
    }
}

impl Shared {
    async fn check_access(&self, node: &Node, operations: &Operations) -> Result<(), Error> {
        let mut rejections = Rejections::new(self, node);
        while let Ok(Some(rejection)) =
            tokio::time::timeout(CHECK_TIMEOUT, self.try_access(node, operations)).await
        {
            if rejections.persists(&rejection, false) {
                return Err(failure!("cannot connect to {}: {rejection}", node.name));
            }
            tokio::time::sleep(RETRY_PAUSE).await;
        }
        Ok(())
    }

    /// Connects as a client does, and sends a request without an effect.
    async fn try_access(&self, node: &Node, operations: &Operations) -> Option<Rejection> {
        let (connector, ip) = (&node.access.connector, self.network.ip(&node.name).to_string());
        let ip_of = |node: &str| self.network.ip(node).to_string();
        let variables = RequestVariables {
            addresses: &self.spec.system.addresses("", &self.layout, ip_of, ""),
            node: &node.info,
            ip: &ip,
            key: "0",
            value: &Value::Null,
            client: 0,
            request: 0,
            has_bare_strings: false,
        };
        match operations.requests() {
            Operations::Http(operations) => {
                let request = operations.values().next()?.request(&variables).without_effect();
                if connector.is_plain() && !request.url.starts_with("https://") {
                    return None;
                }
                match connector.status(&request).await {
                    Ok(status) => connector.rejection(&request, status),
                    Err(error) => Rejection::of(&error).cloned(),
                }
            }
            Operations::Resp(operations) if !connector.is_plain() => {
                let port = operations.values().next()?.port(&node.info);
                match resp::ask(connector, &ip, port, &["PING".to_owned()]).await {
                    Ok(reply) => reply.rejection(),
                    Err(error) => Rejection::of(&error).cloned(),
                }
            }
            // No request is known to be without an effect, so only the handshake is tried.
            Operations::Text(operations) if self.spec.system.node.tls.is_some() => {
                let port = operations
                    .values()
                    .find_map(|operation| match operation.request(&variables) {
                        TextRequest::Send(Transport::Tcp, port, _) => Some(port),
                        _ => None,
                    })?;
                let error = match connector.connect(&ip, port).await {
                    Ok(mut stream) => tokio::time::timeout(ALERT_WAIT, stream.read_u8())
                        .await
                        .ok()?
                        .err()?,
                    Err(error) => error,
                };
                Rejection::of(&error).cloned()
            }
            Operations::Sql(database, _) => sql::Connection::open(connector, &database.url(&node.info, &ip))
                .await
                .err()?
                .rejection(),
            _ => None,
        }
    }
}

impl Cluster {
    /// Checks that the nodes accept the certificate and the login of the clients. Call this when all nodes are
    /// ready. Other errors are left to the operations.
    ///
    /// # Errors
    /// The first rejection, with its node. Also if several nodes listen on the Unix socket that the clients use.
    pub async fn check_access(&self, operations: &Operations) -> Result<(), Error> {
        self.check_client_sockets(operations)?;
        let servers = self.shared.nodes.iter().filter(|node| node.info.serves_clients);
        try_join_all(servers.map(|node| self.shared.check_access(node, operations)))
            .await
            .map(drop)
    }
}
