//! The answer to a statement: its success, an error, or a table.
//!
//! A table consists of the number of its columns, a packet for each column, an end, a packet for
//! each row, and another end.

use super::packet::{END, ERROR, OK, PacketStream, malformed, server_error};
use crate::sql::fields::{Fields, Stream, row_to_object};
use crate::sql::{Answer, RESULT_BYTES_MAX, SqlError};
use serde_json::Value;

/// Packets that begin with [`END`] and are longer than this are rows.
const END_BYTES_MAX: usize = 8;

/// Reads the answer to a statement.
///
/// # Errors
/// If the server reports an error, the connection is lost, or the result exceeds
/// [`RESULT_BYTES_MAX`].
pub async fn read(packets: &mut PacketStream<impl Stream>) -> Result<Answer, SqlError> {
    let mut budget = RESULT_BYTES_MAX;
    let first = packets.read(&mut budget).await?;
    match first.first() {
        Some(&OK) => {
            let changed = Fields(&first[1..]).compact_number();
            Ok(Answer::new(None, changed.ok_or_else(malformed)?, String::new()))
        }
        Some(&ERROR) => Err(server_error(&first)),
        // Instead of a number, the packet may ask for a local file, which is as malformed as anything
        // else.
        _ => {
            let columns = Fields(&first).compact_number().ok_or_else(malformed)?;
            let names = read_names(packets, columns, &mut budget).await?;
            let rows = read_rows(packets, &names, &mut budget).await?;
            let count = rows.len() as u64;
            Ok(Answer::new(Some(rows), count, String::new()))
        }
    }
}

/// Reads the names of the columns. The budget bounds their number, too.
async fn read_names(
    packets: &mut PacketStream<impl Stream>,
    columns: u64,
    budget: &mut usize,
) -> Result<Vec<String>, SqlError> {
    let mut names = Vec::new();
    for _ in 0..columns {
        let column = packets.read(budget).await?;
        let name = column_name(&column).ok_or_else(malformed)?;
        names.push(String::from_utf8_lossy(name).into_owned());
    }
    match packets.read(budget).await?.first() {
        Some(&END) => Ok(names),
        _ => Err(malformed()),
    }
}

/// The name of a column, after those of its catalog, schema, table, and table in the schema.
fn column_name(column: &[u8]) -> Option<&[u8]> {
    let mut fields = Fields(column);
    for _ in 0..4 {
        fields.text()?;
    }
    fields.text()
}

async fn read_rows(
    packets: &mut PacketStream<impl Stream>,
    names: &[String],
    budget: &mut usize,
) -> Result<Vec<Value>, SqlError> {
    let mut rows = Vec::new();
    loop {
        let row = packets.read(budget).await?;
        match row.first() {
            Some(&END) if row.len() <= END_BYTES_MAX => return Ok(rows),
            Some(&ERROR) => return Err(server_error(&row)),
            _ => rows.push(to_object(names, &row, budget)?),
        }
    }
}

fn to_object(names: &[String], row: &[u8], budget: &mut usize) -> Result<Value, SqlError> {
    let mut fields = Fields(row);
    row_to_object(names, budget, || fields.value().ok_or_else(malformed))
}
