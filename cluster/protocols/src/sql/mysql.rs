//! A connection that uses the MySQL text protocol, which returns every value as text.
//!
//! It omits features that tests do not need: TLS, compression and prepared statements. Existing clients have
//! these, but would add more than twenty crates.
//!
//! Read next: `packet` for the framing, `login` for the handshake, `result` for the responses to statements.

mod login;
mod packet;
mod result;
#[cfg(test)]
mod tests;

use super::url::ServerUrl;
use super::{Response, SqlError};
use crate::unsolicited::Unsolicited;
use packet::PacketStream;
use std::time::Duration;
use tokio::net::TcpStream;

/// `COM_QUERY`, the first byte of a packet that sends a statement.
const QUERY: u8 = 3;

#[derive(Debug)]
pub struct Connection(PacketStream<TcpStream>);

impl Connection {
    pub async fn open(url: &ServerUrl) -> Result<Connection, SqlError> {
        let stream = TcpStream::connect(url.address).await?;
        stream.set_nodelay(true)?;
        let mut packets = PacketStream::new(stream);
        login::log_in(&mut packets, &url.login).await?;
        Ok(Connection(packets))
    }

    /// Polls for unsolicited data since the last response, waiting up to `wait`.
    pub async fn unsolicited(&mut self, wait: Duration) -> Unsolicited {
        self.0.unsolicited(wait).await
    }

    pub async fn query(&mut self, statement: &str) -> Result<Response, SqlError> {
        let mut command = vec![QUERY];
        command.extend_from_slice(statement.as_bytes());
        self.0.begin_exchange();
        self.0.write(&command).await?;
        result::read(&mut self.0).await
    }
}
