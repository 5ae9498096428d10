//! The response to a statement: the columns and rows of any result set, the command tag, and the final
//! `ReadyForQuery` message.

use super::message::{
    COMMAND_COMPLETE, DATA_ROW, EMPTY_QUERY, ERROR, MessageStream, READY_FOR_QUERY, ROW_DESCRIPTION,
    malformed, server_error,
};
use crate::sql::fields::{Fields, Stream, row_to_object};
use crate::sql::{RESULT_BYTES_MAX, Response, SqlError};
use history::text::visible;
use serde_json::Value;

const QUERY: u8 = b'Q';
/// Number of bytes after a column's name, which describe its table, type and format.
const COLUMN_BYTES: usize = 18;
/// Length limit of a command tag, in characters.
const TAG_CHARS_MAX: usize = 80;

/// Executes a statement.
///
/// # Errors
/// If the server reports an error, the connection is lost, or the response exceeds [`RESULT_BYTES_MAX`].
pub async fn query(messages: &mut MessageStream<impl Stream>, statement: &str) -> Result<Response, SqlError> {
    if statement.contains('\0') {
        return Err(SqlError::Lost("the statement contains a zero byte".to_owned()));
    }
    let text = [statement.as_bytes(), &[0]].concat();
    messages.write(Some(QUERY), &text).await?;
    let mut budget = RESULT_BYTES_MAX;
    let (mut names, mut error) = (None, None);
    // If the query has several statements, keep the rows of the last result set.
    let (mut rows, mut tag) = (None, None);
    loop {
        let message = messages.read(&mut budget).await?;
        match message.kind {
            ROW_DESCRIPTION => {
                names = Some(column_names(&message.payload).ok_or_else(malformed)?);
                rows = Some(Vec::new());
            }
            DATA_ROW => {
                let (Some(names), Some(rows)) = (&names, &mut rows) else {
                    return Err(malformed());
                };
                rows.push(to_object(names, &message.payload, &mut budget)?);
            }
            COMMAND_COMPLETE => {
                let text = Fields(&message.payload).null_terminated().ok_or_else(malformed)?;
                tag = Some(visible(&String::from_utf8_lossy(text), TAG_CHARS_MAX));
            }
            EMPTY_QUERY => tag = Some(String::new()),
            ERROR => {
                let reported = server_error(&message.payload);
                // The server closes the connection without another message.
                if reported.is_fatal {
                    return Err(SqlError::Server(reported));
                }
                error = Some(reported);
            }
            READY_FOR_QUERY => break,
            _ => return Err(malformed()),
        }
    }
    match (error, tag) {
        (Some(error), _) => Err(SqlError::Server(error)),
        (None, Some(tag)) => Ok(Response::new(rows, count(&tag), tag)),
        (None, None) => Err(SqlError::Mismatch(
            "the server reported neither success nor an error",
        )),
    }
}

/// The row count in a command tag such as `INSERT 0 1`, or 0 if the tag has none.
fn count(tag: &str) -> u64 {
    let last = tag.rsplit(' ').next().unwrap_or_default();
    last.parse().unwrap_or(0)
}

fn column_names(description: &[u8]) -> Option<Vec<String>> {
    let mut fields = Fields(description);
    let count = fields.short()?;
    let mut name = || {
        let name = fields.null_terminated()?;
        fields.bytes(COLUMN_BYTES)?;
        Some(String::from_utf8_lossy(name).into_owned())
    };
    (0..count).map(|_| name()).collect()
}

fn to_object(names: &[String], row: &[u8], budget: &mut usize) -> Result<Value, SqlError> {
    let mut fields = Fields(row);
    if fields.short().map(usize::from) != Some(names.len()) {
        return Err(malformed());
    }
    row_to_object(names, budget, || fields.text_or_null().ok_or_else(malformed))
}
