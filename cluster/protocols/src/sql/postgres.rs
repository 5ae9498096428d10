//! A connection that uses PostgreSQL's *simple query* protocol, in which every value is text.
//!
//! Existing clients hide the command tag, so a `COMMIT` that the server completes as `ROLLBACK` would look
//! like a success. They also read messages of any length, and mistake an extra response for the response to
//! the next statement. Only password authentication comes from a library.
//!
//! Read next: `message` for the framing, `login` for startup and authentication, `result` for the responses
//! to statements.

mod login;
mod message;
mod result;
#[cfg(test)]
mod tests;

use super::fields::Fields;
use super::url::ServerUrl;
use super::{Response, ServerError, SqlError};
use crate::connector::{Connector, Stream};
use crate::unsolicited::Unsolicited;
use message::MessageStream;
use std::time::Duration;

/// The SQLSTATE `in_failed_sql_transaction`, which PostgreSQL reports for statements in a failed transaction.
const FAILED_TRANSACTION: &str = "25P02";

#[derive(Debug)]
pub struct Connection(MessageStream<Stream>);

impl Connection {
    pub async fn open(connector: &Connector, url: &ServerUrl) -> Result<Connection, SqlError> {
        let (host, port) = (url.address.ip().to_string(), url.address.port());
        let mut tcp = connector.connect_tcp(&host, port).await?;
        let stream = match connector.tls(port, url.login.encryption) {
            Some(tls) => {
                login::request_tls(&mut tcp).await?;
                tls.handshake(tcp, &host).await?
            }
            None => Stream::from(tcp),
        };
        let mut messages = MessageStream::new(stream);
        login::log_in(&mut messages, &url.login).await?;
        Ok(Connection(messages))
    }

    /// Polls for unsolicited data since the last response, waiting up to `wait`.
    pub async fn unsolicited(&mut self, wait: Duration) -> Unsolicited {
        self.0.unsolicited(wait).await
    }

    pub async fn query(&mut self, statement: &str) -> Result<Response, SqlError> {
        result::query(&mut self.0, statement).await
    }

    /// Executes a statement such as `LISTEN`, and buffers notifications from now on.
    pub async fn listen(&mut self, statement: &str) -> Result<Response, SqlError> {
        self.0.keep_notifications();
        self.query(statement).await
    }

    /// Waits for the next notification, and returns its payload. Not cancel-safe: data may be lost if this
    /// future is dropped.
    pub async fn notification(&mut self) -> Result<String, SqlError> {
        let message = self.0.notification().await?;
        // Skip the sender's process ID and the channel name.
        let mut fields = Fields(&message.payload);
        let text = fields
            .long()
            .and_then(|_| fields.null_terminated())
            .and_then(|_| fields.null_terminated());
        let text = text.ok_or_else(message::malformed)?;
        Ok(String::from_utf8_lossy(text).into_owned())
    }

    /// Commits the transaction.
    ///
    /// # Errors
    /// If the commit fails. This includes a rollback, which the server reports like a success.
    pub async fn commit(&mut self) -> Result<(), SqlError> {
        let answer = self.query("COMMIT").await?;
        if answer.tag == "ROLLBACK" {
            Err(SqlError::Server(ServerError {
                number: None,
                sqlstate: FAILED_TRANSACTION.to_owned(),
                message: "the server answered COMMIT with ROLLBACK".to_owned(),
                is_fatal: false,
            }))
        } else {
            Ok(())
        }
    }
}
