//! The protocols in which a client talks to its node. A protocol sends a request and classifies the response; it
//! knows nothing about the history.
//!
//! Each protocol is one module that implements [`Protocol`], and is registered in this file. The modules
//! `deadline`, `usage`, `uptime` and `stream` are shared by several protocols.
//!
//! # Adding a protocol
//!
//! Try a client program first: it needs no change to the harness. For a built-in protocol, follow RESP:
//!
//! - Put the wire format into `cluster/protocols/src/`, like `resp.rs`.
//! - Give descriptors a way to name it, in `cluster/descriptor/src/`: an operation like
//!   `workload/resp_operation.rs`, its keys in `workload.rs`, its rules in `workload/answer.rs`, and a variant of
//!   `Operations` in `operations.rs`. The compiler lists the matches that lack the new variants.
//! - Add a module in `harness/src/client/protocol/` that implements `Protocol`, and register it in `protocol.rs`.
//!   Use `deadline`, so that a request that was never sent is *fail* and a lost response is *info*. If requests
//!   share a connection, use `usage` to detect extra responses.
//! - If the protocol can stream events, add a `subscription.rs` to its directory, and call it from
//!   `harness/src/client/subscription.rs`.
//! - Add a workload to the descriptor of `harness/tests/faults/false_alarms.rs`, which runs it under faults.
//! - Document its keys in `docs/reference/descriptor.md`.

pub mod http;
mod maelstrom;
mod mixed;
pub mod program;
pub mod resp;
pub mod sql;
pub mod text;

mod deadline;
pub mod stream;
pub mod uptime;
mod usage;

pub use usage::EXTRA_RESPONSE_WAIT;

use super::exchange::Tap;
use super::faults::FaultControl;
use super::{ClientSpec, Outcome};
use anyhow::{Context, Result};
use cluster::network::MaelstromClient;
use descriptor::{Operations, RequestVariables};
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use protocols::connector::Connector;
use std::sync::Arc;
use std::time::Duration;
use uptime::Uptime;
use usage::ClientHandle;

/// The result of [`Protocol::send`]. `Err` holds the outcome of a request that got no response.
pub type Sending<'a> = BoxFuture<'a, Result<Outcome, Outcome>>;

/// One client's side of a protocol: the workload's functions, and the connection to the node.
pub trait Protocol: Send {
    /// Prepares the next operation, before its invocation is recorded. After an error, that operation fails.
    fn open(&mut self) -> BoxFuture<'_, Result<()>> {
        Box::pin(async { Ok(()) })
    }

    /// Sends an operation at most once, within the client timeout. The outcome may be *fail* only if the operation
    /// certainly had no effect.
    ///
    /// The future is dropped if the client is killed or the round ends. A late response must not reach the next
    /// operation.
    fn send<'a>(&'a mut self, call: &'a Call<'a>, tap: &'a mut Tap) -> Sending<'a>;

    /// Whether the next operation may go to another node.
    fn can_move(&self) -> bool {
        true
    }

    /// Prepares for operations that go to another node.
    fn leave_node(&mut self) {
        // With a zero wait, the future completes immediately.
        let _ = self.close(Duration::ZERO).now_or_never();
    }

    /// Closes the connection, after waiting up to `wait` for extra responses. Needed only if a response can be
    /// matched to the wrong request; see `usage`.
    fn close(&mut self, _wait: Duration) -> BoxFuture<'_, ()> {
        Box::pin(async {})
    }
}

/// One request of a client.
pub struct Call<'a> {
    pub f: &'static str,
    /// The key in the cluster, which may differ from the key in the history.
    pub key: u64,
    pub variables: RequestVariables<'a>,
    pub spec: &'a ClientSpec,
    /// The number of the client.
    pub client: u64,
}

impl<'a> Call<'a> {
    fn connector(&self) -> &'a Connector {
        &self.spec.access[&self.variables.node.name].connector
    }

    fn begin_uptime(&self) -> Uptime<'a> {
        Uptime::begin(self.spec, &self.variables.node.name)
    }
}

/// Creates a client's side of the protocol that `operations` use. It does not connect yet.
pub fn for_client(
    operations: &Operations,
    spec: &ClientSpec,
    (node, ip): (&str, &str),
    maelstrom: Option<MaelstromClient>,
    fault_control: &Arc<FaultControl>,
) -> Result<Box<dyn Protocol>> {
    let handle = ClientHandle {
        number: fault_control.number,
        timeout: spec.timeout,
        recorder: Arc::clone(&spec.recorder),
    };
    Ok(match operations.clone() {
        Operations::Http(operations) => Box::new(http::Http::new(operations, handle)),
        Operations::Resp(operations) => Box::new(resp::Resp::new(operations, handle)),
        Operations::Sql(database, operations) => Box::new(sql::Sql::new(database, operations, handle)),
        Operations::Text(operations) => Box::new(text::Text { operations }),
        Operations::Program(command) => {
            let program = program::ClientProgram::new(&command, spec);
            Box::new(program.connection(node, ip, Arc::clone(fault_control)))
        }
        Operations::Maelstrom(workload) => {
            let network = maelstrom.context("Maelstrom nodes need a network of messages")?;
            Box::new(maelstrom::Maelstrom::new(workload, network, spec.timeout))
        }
        Operations::Mixed(requests, operations) => Box::new(mixed::Mixed {
            requests: for_client(&requests, spec, (node, ip), maelstrom, fault_control)?,
            others: text::Text { operations },
        }),
    })
}

/// Shell commands that send the request of a function, for bug reports. `None` if there are no such commands.
pub fn shell_command(operations: &Operations, f: &str, variables: &RequestVariables<'_>) -> Option<String> {
    Some(match operations {
        Operations::Http(operations) => http::shell_command(operations.get(f)?, variables),
        Operations::Resp(operations) => resp::shell_command(operations.get(f)?, variables),
        Operations::Sql(database, operations) => sql::shell_command(database, operations.get(f)?, variables),
        Operations::Text(operations) => text::shell_command(operations.get(f)?, variables),
        Operations::Program(_) | Operations::Maelstrom(_) => return None,
        Operations::Mixed(requests, others) => match others.get(f) {
            Some(operation) => text::shell_command(operation, variables),
            None => shell_command(requests, f, variables)?,
        },
    })
}
