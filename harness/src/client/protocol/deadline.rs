//! The deadlines of an operation, and its outcome when a deadline passes.

use crate::client::{Failure, Outcome};
use std::time::Duration;
use tokio::time::{Instant, timeout_at};

/// The deadlines for an operation's connection and for its response. Connecting gets half of the time. This
/// separates a failed connection (no effect) from a lost request (outcome unknown).
pub fn deadlines(timeout: Duration) -> (Instant, Instant) {
    let deadline = Instant::now() + timeout;
    (deadline - timeout / 2, deadline)
}

/// Waits for a connection. Without a connection, no byte of the request was sent, so it cannot have had an
/// effect.
pub async fn connected_by<T, E: std::error::Error + 'static>(
    deadline: Instant,
    connecting: impl Future<Output = Result<T, E>>,
) -> Result<T, Outcome> {
    match timeout_at(deadline, connecting).await {
        Ok(connection) => connection.map_err(|error| {
            Outcome::failed(&error).caused_by(Failure::of_connection(&error).unless_local(&error))
        }),
        Err(_) => Err(Outcome::failed("timed out while connecting").caused_by(Failure::Unreachable)),
    }
}

/// Waits for the response to a request. Without a response, the request may still take effect.
pub async fn response_by<T>(deadline: Instant, answer: impl Future<Output = T>) -> Result<T, Outcome> {
    let answer = timeout_at(deadline, answer).await;
    answer.map_err(|_| Outcome::timed_out())
}
