//! Parsing helpers for both protocols: read bytes within a size budget, and split them into fields and rows.
//! Each protocol adds methods for its own field types.

use super::{SqlError, to_json};
use serde_json::{Map, Value};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};

/// A connection, or a pipe in tests.
pub trait Stream: AsyncRead + AsyncWrite + Unpin {}

impl<S: AsyncRead + AsyncWrite + Unpin> Stream for S {}

/// A cursor over the unread fields. All methods return `None` at the end of the input.
pub struct Fields<'a>(pub &'a [u8]);

impl<'a> Fields<'a> {
    pub fn bytes(&mut self, length: usize) -> Option<&'a [u8]> {
        let (bytes, rest) = self.0.split_at_checked(length)?;
        self.0 = rest;
        Some(bytes)
    }

    /// Reads a NUL-terminated string.
    pub fn null_terminated(&mut self) -> Option<&'a [u8]> {
        let length = memchr::memchr(0, self.0)?;
        let text = self.bytes(length);
        self.bytes(1)?;
        text
    }
}

pub async fn read_into(stream: &mut impl Stream, buffer: &mut [u8]) -> Result<(), SqlError> {
    stream.read_exact(buffer).await.map(drop).map_err(SqlError::lost)
}

pub async fn send(stream: &mut impl Stream, bytes: &[u8]) -> Result<(), SqlError> {
    stream.write_all(bytes).await.map_err(SqlError::lost)?;
    stream.flush().await.map_err(SqlError::lost)
}

/// Subtracts `bytes` from the remaining size budget of a response.
pub fn spend(budget: &mut usize, bytes: usize) -> Result<(), SqlError> {
    *budget = budget.checked_sub(bytes).ok_or_else(SqlError::too_long)?;
    Ok(())
}

/// Converts a row to an object with a value for each column. `next_value` returns `None` for a null.
pub fn row_to_object<'a>(
    names: &[String],
    budget: &mut usize,
    mut next_value: impl FnMut() -> Result<Option<&'a [u8]>, SqlError>,
) -> Result<Value, SqlError> {
    let mut object = Map::new();
    for name in names {
        // Count the column name too. A server sends a long name only once, but every row stores a copy.
        spend(budget, name.len())?;
        let value = match next_value()? {
            None => Value::Null,
            Some(text) => to_json(&String::from_utf8_lossy(text))?,
        };
        object.insert(name.clone(), value);
    }
    Ok(Value::Object(object))
}
