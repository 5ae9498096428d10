//! A connection over the MySQL protocol, whose text form returns every value as text.
//!
//! Lacks what tests do not need: TLS, compression, prepared statements. Existing clients have these,
//! but would bring more than twenty other crates.
//!
//! Read next: `packet` for the framing, `login` for the start of a connection, `result` for the
//! answers to statements.

mod login;
mod packet;
mod result;
#[cfg(test)]
mod tests;

use super::url::ServerUrl;
use super::{Answer, SqlError};
use crate::unsolicited::Unsolicited;
use packet::PacketStream;
use std::time::Duration;
use tokio::net::TcpStream;

/// First byte of a packet that sends a statement.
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

    /// What has arrived since the last answer, or arrives within this time.
    pub async fn unasked(&mut self, wait: Duration) -> Unsolicited {
        self.0.unasked(wait).await
    }

    pub async fn query(&mut self, statement: &str) -> Result<Answer, SqlError> {
        let mut command = vec![QUERY];
        command.extend_from_slice(statement.as_bytes());
        self.0.begin_exchange();
        self.0.write(&command).await?;
        result::read(&mut self.0).await
    }
}
