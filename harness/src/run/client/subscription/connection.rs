//! Events over a connection that a dedicated task reads: RESP replies and PostgreSQL notifications.

use super::{Ended, Reader, send_to_reader};
use descriptor::{Received, ReceivedEvent, SubscriptionRecipe};
use protocols::connector::Connector;
use protocols::resp;
use protocols::sql::{Listener, SqlError};
use serde_json::Value;
use std::sync::Arc;
use std::time::Duration;
use tokio::io::BufReader;
use tokio::time::timeout;

pub struct ConnectionStream(Reader<Received>);

impl ConnectionStream {
    /// Sends a RESP command. Its replies are the messages.
    pub async fn open_resp(
        connector: &Connector,
        recipe: Arc<SubscriptionRecipe>,
        (ip, port): (&str, u16),
        command: &[u8],
        limit: Duration,
    ) -> Result<ConnectionStream, Ended> {
        let opening = async {
            let mut stream = resp::connect(connector, ip, port).await?;
            stream.send(command).await?;
            Ok::<_, std::io::Error>(BufReader::new(stream))
        };
        let opened = timeout(limit, opening).await.map_err(|_| timed_out())?;
        let mut stream = opened.map_err(Ended::broken)?;
        Ok(ConnectionStream(Reader::spawn(|messages| async move {
            loop {
                let message = match resp::read_reply(&mut stream).await {
                    Ok(reply) => recipe.interpret_reply(&reply).map_err(Into::into),
                    Err(error) => Err(error.into()),
                };
                if !send_to_reader(&messages, message).await {
                    break;
                }
            }
        })))
    }

    /// Executes SQL statements. Their rows and notifications are the messages.
    pub async fn open_sql(
        connector: &Connector,
        recipe: Arc<SubscriptionRecipe>,
        url: &str,
        statements: &[String],
        limit: Duration,
    ) -> Result<ConnectionStream, Ended> {
        let opened = timeout(limit, Listener::open(connector, url, statements)).await;
        let (mut listener, results) = opened.map_err(|_| timed_out())?.map_err(|error| match error {
            SqlError::Server(error) => Ended::refused(error),
            error => Ended::broken(error),
        })?;
        Ok(ConnectionStream(Reader::spawn(|messages| async move {
            for result in results.into_iter().filter(|result| !result.rows.is_empty()) {
                let message = recipe
                    .interpret_document(&Value::from(result.rows))
                    .map_err(Into::into);
                if !send_to_reader(&messages, message).await {
                    return;
                }
            }
            loop {
                let message = match listener.next().await {
                    Ok(text) => recipe.interpret(text.as_bytes()).map_err(Into::into),
                    Err(error) => Err(error.into()),
                };
                if !send_to_reader(&messages, message).await {
                    break;
                }
            }
        })))
    }

    pub async fn next(&mut self) -> Result<Vec<ReceivedEvent>, Ended> {
        match self.0.messages.recv().await {
            Some(message) => super::events(message),
            None => Err(Ended::broken("the connection was closed")),
        }
    }
}

fn timed_out() -> Ended {
    Ended::broken("timed out")
}
