//! Unsolicited responses: bytes that a server sends while no request is pending.
//!
//! An extra response is harmless if it arrives before the next request. A later one is mistaken for the next
//! response, and so are all after it. Clients detect both cases by polling the connection before each request.

use futures_util::FutureExt;
use std::time::Duration;
use tokio::io::{AsyncBufRead, AsyncBufReadExt};

/// What arrived between two requests.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Unsolicited {
    /// The connection can be used again.
    Nothing,
    /// The server has closed the connection, or is about to.
    End,
    /// An answer, or a part of one. The last answers may belong to earlier requests.
    Answer,
}

/// The bytes that have arrived, or arrive within this time; `None` if none did. They are empty at the
/// end of the stream.
pub async fn arrived(stream: &mut (impl AsyncBufRead + Unpin), wait: Duration) -> Option<&[u8]> {
    let read = stream.fill_buf();
    let read = match wait.is_zero() {
        // A timer would take a millisecond.
        true => read.now_or_never(),
        false => tokio::time::timeout(wait, read).await.ok(),
    };
    Some(read?.unwrap_or_default())
}
