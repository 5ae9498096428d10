//! The response to a statement: an OK packet, an error or a result set.
//!
//! A result set consists of the column count, a packet for each column, an EOF packet, a packet for each row,
//! and another EOF packet.

use super::packet::{END, ERROR, OK, PacketStream, malformed, server_error};
use crate::sql::fields::{Fields, Stream, row_to_object};
use crate::sql::{RESULT_BYTES_MAX, Response, SqlError};
use serde_json::Value;

/// Packets that begin with [`END`] and are longer than this are rows.
const END_BYTES_MAX: usize = 8;

/// Reads the response to a statement.
///
/// # Errors
/// If the server reports an error, the connection is lost, or the result exceeds [`RESULT_BYTES_MAX`].
pub async fn read(packets: &mut PacketStream<impl Stream>) -> Result<Response, SqlError> {
    let mut budget = RESULT_BYTES_MAX;
    let first = packets.read(&mut budget).await?;
    match first.first() {
        Some(&OK) => {
            let changed = Fields(&first[1..]).length_encoded_int();
            Ok(Response::new(None, changed.ok_or_else(malformed)?, String::new()))
        }
        Some(&ERROR) => Err(server_error(&first)),
        // A `LOCAL INFILE` request has no column count, so it is rejected as malformed.
        _ => {
            let columns = Fields(&first).length_encoded_int().ok_or_else(malformed)?;
            let names = read_names(packets, columns, &mut budget).await?;
            let rows = read_rows(packets, &names, &mut budget).await?;
            let count = rows.len() as u64;
            Ok(Response::new(Some(rows), count, String::new()))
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

/// The name of a column, which follows the catalog, schema, table alias and table name.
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
