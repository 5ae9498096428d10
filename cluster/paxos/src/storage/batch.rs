//! A batch: the records that one write and one sync make durable together.
//!
//! ```text
//! length: u32   number: u64   CRC-32 of the records: u32   CRC-32 of these 16 bytes: u32   records
//! ```
//!
//! Integers are little endian. The batches of a file are numbered from 0.
//!
//! The log writes a batch only when the previous batch is durable. After a power failure, all batches are
//! therefore complete except perhaps the last. Any part of the last batch may be missing, even its beginning,
//! because disks reorder writes; nothing in that batch was acknowledged. An incomplete batch before a
//! complete batch is corruption.

use super::record::{self, Record};
use crate::Error;
use std::path::Path;

const HEADER_BYTES: usize = 20;

/// Encodes the header of a batch with these records.
pub fn header(number: u64, records: &[u8]) -> [u8; HEADER_BYTES] {
    let length = u32::try_from(records.len()).expect("a batch is shorter than 4 GiB");
    let mut header = [0; HEADER_BYTES];
    header[..4].copy_from_slice(&length.to_le_bytes());
    header[4..12].copy_from_slice(&number.to_le_bytes());
    header[12..16].copy_from_slice(&crc32fast::hash(records).to_le_bytes());
    let checksum = crc32fast::hash(&header[..16]);
    header[16..].copy_from_slice(&checksum.to_le_bytes());
    header
}

/// Reads a log file, passes each record to `on_record` and returns the end of the last complete batch.
///
/// With `may_be_torn`, the file may end with an incomplete batch, which was being written during a power
/// failure.
///
/// # Errors
/// If the file is corrupt. The error gives the offset.
pub fn read(
    bytes: &[u8],
    path: &Path,
    may_be_torn: bool,
    mut on_record: impl FnMut(Record<'_>),
) -> Result<usize, Error> {
    let corrupt = |offset: usize, problem: &'static str| {
        Error::damaged(path, &format!("corrupt at offset {offset}: {problem}"))
    };
    let mut offset = 0;
    let mut next_number = 0;
    while offset < bytes.len() {
        let rest = &bytes[offset..];
        let records = match decode_first(rest) {
            Some((number, records)) if number == next_number => records,
            _ if !may_be_torn => return Err(corrupt(offset, "incomplete batch")),
            _ if contains_batch(rest, next_number) => {
                return Err(corrupt(offset, "incomplete batch before a complete one"));
            }
            _ => break,
        };
        let start = offset + HEADER_BYTES;
        record::read_all(records, &mut on_record)
            .map_err(|invalid| corrupt(start + invalid.offset, invalid.problem))?;
        offset = start + records.len();
        next_number += 1;
    }
    Ok(offset)
}

/// The number and the records of the batch at the start of `bytes`, if it is complete.
fn decode_first(bytes: &[u8]) -> Option<(u64, &[u8])> {
    let (header, body) = bytes.split_first_chunk::<HEADER_BYTES>()?;
    let u32_at = |at: usize| u32::from_le_bytes([header[at], header[at + 1], header[at + 2], header[at + 3]]);
    if crc32fast::hash(&header[..16]) != u32_at(16) {
        return None;
    }
    let records = body.get(..u32_at(0) as usize)?;
    let number = u64::from(u32_at(4)) | u64::from(u32_at(8)) << 32;
    (crc32fast::hash(records) == u32_at(12)).then_some((number, records))
}

/// Whether `bytes` contain, at any offset, a complete batch with at least this number.
fn contains_batch(bytes: &[u8], min_number: u64) -> bool {
    (0..bytes.len()).any(|at| decode_first(&bytes[at..]).is_some_and(|(number, _)| number >= min_number))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Encodes a log file of batches of [`Record::Start`]. Returns it with the end of each batch.
    fn encode_file(batches: &[&[u64]]) -> (Vec<u8>, Vec<usize>) {
        let (mut bytes, mut ends) = (Vec::new(), Vec::new());
        for (number, starts) in batches.iter().enumerate() {
            let mut records = Vec::new();
            for start in *starts {
                Record::Start(*start).encode(&mut records);
            }
            bytes.extend(header(number as u64, &records));
            bytes.extend(records);
            ends.push(bytes.len());
        }
        (bytes, ends)
    }

    /// Reads a log file. Returns the numbers in it, and the end of the last complete batch.
    fn read_starts(bytes: &[u8], may_be_torn: bool) -> Result<(Vec<u64>, usize), String> {
        let mut starts = Vec::new();
        let end = read(bytes, Path::new("log"), may_be_torn, |record| {
            if let Record::Start(start) = record {
                starts.push(start);
            }
        });
        end.map(|end| (starts, end)).map_err(|error| error.to_string())
    }

    #[test]
    fn a_last_batch_with_any_part_missing_is_dropped() {
        let (bytes, ends) = encode_file(&[&[1], &[2, 3, 4]]);
        for from in ends[0]..ends[1] {
            for to in [from + 1, from + 7, ends[1]] {
                let mut torn = bytes.clone();
                torn[from..to.min(ends[1])].fill(0);
                if torn != bytes {
                    assert_eq!(
                        read_starts(&torn, true),
                        Ok((vec![1], ends[0])),
                        "{from}..{to} missing"
                    );
                }
            }
            assert_eq!(
                read_starts(&bytes[..from], true),
                Ok((vec![1], ends[0])),
                "cut off at {from}"
            );
        }
    }

    #[test]
    fn damage_before_a_complete_batch_is_corruption() {
        let (bytes, ends) = encode_file(&[&[1], &[2], &[3]]);
        for index in ends[0]..ends[1] {
            let mut damaged = bytes.clone();
            damaged[index] ^= 0x10;
            let error = read_starts(&damaged, true).unwrap_err();
            assert!(error.contains(&format!("offset {}", ends[0])), "{error}");
        }
    }

    #[test]
    fn a_file_that_must_be_complete_allows_no_torn_end() {
        let (bytes, ends) = encode_file(&[&[1], &[2]]);
        assert_eq!(read_starts(&bytes, false), Ok((vec![1, 2], ends[1])));
        assert!(read_starts(&bytes[..ends[1] - 1], false).is_err());
        let twice = [&bytes[..], &bytes[..ends[0]]].concat();
        assert!(
            read_starts(&twice, false).is_err(),
            "a batch has the wrong number"
        );
    }
}
