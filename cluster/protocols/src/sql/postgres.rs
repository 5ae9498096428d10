//! A connection over the PostgreSQL protocol. Statements use its *simple* form, in which every value
//! is text.
//!
//! Existing clients hide what the server says it has done, so a `COMMIT` that it answers with
//! `ROLLBACK` would look like a success. They also read messages of any length, and take an extra
//! answer for that to the next statement. Only the proof of a password comes from a library.
//!
//! Read next: `message` for the framing, `login` for the start of a connection, `result` for the
//! answers to statements.

mod login;
mod message;
mod result;
#[cfg(test)]
mod tests;

use super::fields::Fields;
use super::url::ServerUrl;
use super::{Answer, ServerError, SqlError};
use crate::unsolicited::Unsolicited;
use message::MessageStream;
use std::time::Duration;
use tokio::net::TcpStream;

/// The state in which PostgreSQL refuses further statements of a transaction that has failed.
const FAILED_TRANSACTION: &str = "25P02";

#[derive(Debug)]
pub struct Connection(MessageStream<TcpStream>);

impl Connection {
    pub async fn open(url: &ServerUrl) -> Result<Connection, SqlError> {
        let stream = TcpStream::connect(url.address).await?;
        stream.set_nodelay(true)?;
        let mut messages = MessageStream::new(stream);
        login::log_in(&mut messages, &url.login).await?;
        Ok(Connection(messages))
    }

    /// What has arrived since the last answer, or arrives within this time.
    pub async fn unasked(&mut self, wait: Duration) -> Unsolicited {
        self.0.unasked(wait).await
    }

    pub async fn query(&mut self, statement: &str) -> Result<Answer, SqlError> {
        result::query(&mut self.0, statement).await
    }

    /// Executes statements such as `LISTEN`. The notifications that they ask for are kept.
    pub async fn listen(&mut self, statement: &str) -> Result<Answer, SqlError> {
        self.0.keep_notifications();
        self.query(statement).await
    }

    /// Waits for the next notification, and returns its text. Some is lost if this future is dropped.
    pub async fn notification(&mut self) -> Result<String, SqlError> {
        let message = self.0.notification().await?;
        // The process that sent it, and the channel.
        let mut fields = Fields(&message.payload);
        let text = fields
            .long()
            .and_then(|_| fields.text_until_zero())
            .and_then(|_| fields.text_until_zero());
        let text = text.ok_or_else(message::malformed)?;
        Ok(String::from_utf8_lossy(text).into_owned())
    }

    /// Commits the transaction.
    ///
    /// # Errors
    /// Also if the server has rolled it back instead, which it reports like a success.
    pub async fn commit(&mut self) -> Result<(), SqlError> {
        let answer = self.query("COMMIT").await?;
        match answer.tag == "ROLLBACK" {
            false => Ok(()),
            true => Err(SqlError::Server(ServerError {
                number: None,
                sqlstate: FAILED_TRANSACTION.to_owned(),
                message: "the server answered COMMIT with ROLLBACK".to_owned(),
                is_fatal: false,
            })),
        }
    }
}
