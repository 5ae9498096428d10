//! A connection that uses the MySQL text protocol, which returns every value as text.
//!
//! It omits features that tests do not need: compression and prepared statements. Existing clients have
//! these, but would add more than twenty crates.
//!
//! Read next: `packet` for the framing, `login` for the handshake, `result` for the responses to statements.

mod login;
mod packet;
mod result;
mod rsa;
#[cfg(test)]
mod tests;

use super::url::ServerUrl;
use super::{Response, SqlError};
use crate::connector::{Connector, Stream};
use crate::unsolicited::Unsolicited;
use login::Handshake;
use packet::PacketStream;
use std::time::Duration;

/// `COM_QUERY`, the first byte of a packet that sends a statement.
const QUERY: u8 = 3;

#[derive(Debug)]
pub struct Connection(PacketStream<Stream>);

impl Connection {
    pub async fn open(connector: &Connector, url: &ServerUrl) -> Result<Connection, SqlError> {
        let (host, port) = (url.address.ip().to_string(), url.address.port());
        let tls = connector.tls(port, url.login.encryption);
        let mut packets = PacketStream::new(connector.connect_tcp(&host, port).await?);
        let handshake = Handshake::begin(&mut packets, &url.login, tls.is_some()).await?;
        let mut packets = match &tls {
            Some(tls) => packets.upgrade(|tcp| tls.handshake(tcp, &host)).await?,
            None => packets.upgrade(|tcp| async { Ok(Stream::from(tcp)) }).await?,
        };
        handshake.log_in(&mut packets).await?;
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
