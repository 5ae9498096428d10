//! One record of the log.
//!
//! ```text
//! length: u32   payload: JSON
//! ```
//!
//! The length is little endian. The checksum is in the header of the record's batch; see `batch.rs`.

use crate::instance::DurableState;
use serde::{Deserialize, Serialize};
use std::borrow::Cow;

/// The maximum size of a payload: a decree name, two values and two ballots.
const PAYLOAD_BYTES_MAX: usize = 256 * 1024;
const HEADER_BYTES: usize = 4;

/// The format of the records that a node writes. Each version has one format. Nodes read both formats, so
/// that an upgrade can be rolled back.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Format {
    /// Version 1.
    #[default]
    One,
    /// Version 2, with shorter records.
    Two,
}

/// A change to the durable state of a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Record<'a> {
    /// The new state of a decree, which replaces earlier states.
    Decree {
        /// The name of the decree.
        #[serde(borrow)]
        name: Cow<'a, str>,
        /// The decree's complete state.
        state: Cow<'a, DurableState>,
    },
    /// The new state of a decree, in [`Format::Two`].
    #[serde(rename = "d")]
    ShortDecree(#[serde(borrow)] Cow<'a, str>, Cow<'a, DurableState>),
    /// The number of times that the node has been started. The first record of every log file.
    Start(u64),
}

impl<'a> Record<'a> {
    /// The new state of a decree.
    pub fn decree(format: Format, name: &'a str, state: &'a DurableState) -> Record<'a> {
        let (name, state) = (Cow::Borrowed(name), Cow::Borrowed(state));
        match format {
            Format::One => Record::Decree { name, state },
            Format::Two => Record::ShortDecree(name, state),
        }
    }

    /// Appends the encoded record to `bytes`.
    pub fn encode(&self, bytes: &mut Vec<u8>) {
        let start = bytes.len();
        bytes.extend_from_slice(&[0; HEADER_BYTES]);
        serde_json::to_writer(&mut *bytes, self).expect("records are always serializable");
        let length = u32::try_from(bytes.len() - start - HEADER_BYTES).expect("a record is short");
        bytes[start..start + HEADER_BYTES].copy_from_slice(&length.to_le_bytes());
    }
}

/// An invalid record in a batch.
#[derive(Debug)]
pub struct InvalidRecord {
    /// The offset of the record in the batch.
    pub offset: usize,
    /// The kind of damage.
    pub problem: &'static str,
}

/// Decodes the records of a complete batch and passes each to `on_record`.
///
/// # Errors
/// [`InvalidRecord`] if the batch contains anything else.
pub fn read_all(batch: &[u8], mut on_record: impl FnMut(Record<'_>)) -> Result<(), InvalidRecord> {
    let mut offset = 0;
    while offset < batch.len() {
        let (record, length) =
            decode_first(&batch[offset..]).map_err(|problem| InvalidRecord { offset, problem })?;
        on_record(record);
        offset += length;
    }
    Ok(())
}

/// Decodes the first record of `bytes` and returns it with its length.
fn decode_first(bytes: &[u8]) -> Result<(Record<'_>, usize), &'static str> {
    let truncated = "a record is truncated";
    let (header, body) = bytes.split_first_chunk::<HEADER_BYTES>().ok_or(truncated)?;
    let length = u32::from_le_bytes(*header) as usize;
    if length > PAYLOAD_BYTES_MAX {
        return Err("a record exceeds the maximum length");
    }
    let payload = body.get(..length).ok_or(truncated)?;
    let record = serde_json::from_slice(payload).map_err(|_| "a record is not valid JSON")?;
    Ok((record, HEADER_BYTES + length))
}
