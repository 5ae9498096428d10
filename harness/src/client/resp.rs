//! Client connection over RESP, the protocol of Redis.

use super::Outcome;
use super::deadline::{answered_by, connected_by, deadlines};
use super::exchange::{Inspector, Tap};
use super::usage::Usage;
use cluster::resp;
use cluster::system::{RequestVariables, RespOperation};
use cluster::unasked;
use std::time::Duration;
use tokio::io::{AsyncWriteExt, BufReader};
use tokio::net::TcpStream;
use tokio_util::io::InspectReader;

/// At most one connection, which is opened on demand and closed after any error.
pub(super) struct RespConnection {
    timeout: Duration,
    open: Option<OpenConnection>,
    /// Time since which replies may belong to earlier commands, because there was an extra one.
    pub wrong_since: Option<std::time::Instant>,
}

struct OpenConnection {
    port: u16,
    stream: BufReader<InspectReader<TcpStream, Inspector>>,
    usage: Usage,
}

impl RespConnection {
    pub fn new(timeout: Duration) -> RespConnection {
        RespConnection {
            timeout,
            open: None,
            wrong_since: None,
        }
    }

    /// Closes the connection, after waiting this long for extra replies. The next operation opens
    /// another one, perhaps to another node.
    pub async fn close(&mut self, wait: Duration) {
        if let Some(mut open) = self.open.take() {
            self.is_usable(&mut open, wait).await;
        }
    }

    /// Whether the node has neither closed the connection nor sent an extra reply, which is noted. A
    /// command sent on a closed connection would have an unknown outcome for no reason.
    async fn is_usable(&mut self, open: &mut OpenConnection, wait: Duration) -> bool {
        match unasked::arrived(&mut open.stream, wait).await {
            None => true,
            Some([]) => false,
            Some(_) => {
                self.wrong_since = Some(open.usage.wrong_since());
                false
            }
        }
    }

    pub async fn send(
        &mut self,
        operation: &RespOperation,
        variables: &RequestVariables<'_>,
        tap: &mut Tap,
    ) -> Result<Outcome, Outcome> {
        let (connect_deadline, deadline) = deadlines(self.timeout);
        let command = operation.command(variables);
        tap.record(|it| it.address = Some(format!("{}:{}", variables.ip, operation.port)));
        tap.record(|it| it.sent.clone_from(&command));
        let connecting = self.connect(variables.ip, operation.port, tap);
        let mut open = connected_by(connect_deadline, connecting).await?;
        open.usage.begin_request();
        let exchange = async {
            open.stream.get_mut().write_all(&command).await?;
            resp::read_reply(&mut open.stream).await
        };
        let reply = answered_by(deadline, exchange).await;
        tap.add_inspected();
        let reply = reply?.map_err(Outcome::unknown)?;
        tap.record(|it| it.rule = operation.matching_rule(&reply));
        self.open = Some(open);
        Ok(operation.judge(&reply, variables.value).into())
    }

    /// Reuses the open connection if possible, else opens a new one.
    async fn connect(&mut self, ip: &str, port: u16, tap: &Tap) -> std::io::Result<OpenConnection> {
        if let Some(mut open) = self.open.take()
            && self.is_usable(&mut open, Duration::ZERO).await
            && open.port == port
        {
            return Ok(open);
        }
        let stream = TcpStream::connect(format!("{ip}:{port}")).await?;
        stream.set_nodelay(true)?;
        Ok(OpenConnection {
            port,
            stream: BufReader::new(InspectReader::new(stream, tap.inspector())),
            usage: Usage::default(),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::net::TcpListener;

    #[tokio::test]
    async fn an_extra_reply_is_told_from_the_end_of_the_connection() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let port = listener.local_addr().unwrap().port();
        for (extra, is_wrong) in [(&b"+OK\r\n"[..], true), (b"", false)] {
            let mut client = RespConnection::new(Duration::from_secs(10));
            let tap = Tap::new(false);
            let (open, accepted) = tokio::join!(client.connect("127.0.0.1", port, &tap), listener.accept());
            client.open = Some(open.unwrap());
            let (mut node, _) = accepted.unwrap();
            node.write_all(extra).await.unwrap();
            drop(node);
            client.close(Duration::from_secs(10)).await;
            assert_eq!(client.wrong_since.take().is_some(), is_wrong);
        }
    }
}
