//! Protocol Buffers without their schema: `{"#1":12,"#2":"a"}`.
//!
//! The encoding has only sizes, not types. Numbers are shown as plain integers. A field with a length is a string if
//! it is printable, a nested message if it parses as one, and otherwise bytes.

use super::reader::{Error, Reader, Result, ensure};
use super::value::Value;
use std::collections::BTreeMap;

/// Larger field numbers are legal, but are more likely a sign of other content.
const FIELD_NUMBER_MAX: u64 = 2047;

pub fn message(bytes: &[u8]) -> Option<Value> {
    fields(bytes, &mut Reader::new(&[])).ok()
}

/// The frames of messages that each follow their length as a varint, as Java's `writeDelimitedTo` writes them.
pub fn delimited(bytes: &[u8]) -> Option<Vec<&[u8]>> {
    let mut input = Reader::new(bytes);
    let mut frames = Vec::new();
    while !input.rest().is_empty() {
        let length = varint(&mut input).ok().filter(|&it| it > 0)?;
        frames.push(input.take(length).ok()?);
    }
    Some(frames)
}

/// `limits` is shared by all nested messages.
fn fields(bytes: &[u8], limits: &mut Reader<'_>) -> Result<Value> {
    let input = &mut Reader::new(bytes);
    let mut fields: BTreeMap<u64, Vec<Value>> = BTreeMap::new();
    while !input.rest().is_empty() {
        limits.count(1)?;
        let tag = varint(input)?;
        ensure((1..=FIELD_NUMBER_MAX).contains(&(tag >> 3)))?;
        let value = match tag & 7 {
            0 => Value::scalar(varint(input)?.cast_signed()),
            1 => Value::scalar(input.little_endian(8)?.cast_signed()),
            5 => Value::scalar(input.little_endian(4)? as i32),
            2 => {
                let length = varint(input)?;
                let content = input.take(length)?;
                let is_string = str::from_utf8(content).is_ok_and(|text| !text.contains(char::is_control));
                let nested = (!is_string).then(|| limits.nested(|limits| self::fields(content, limits)));
                nested
                    .and_then(Result::ok)
                    .unwrap_or_else(|| Value::bytes(content))
            }
            _ => return Err(Error::Invalid),
        };
        fields.entry(tag >> 3).or_default().push(value);
    }
    Ok(Value::record(fields.into_iter().map(|(number, values)| {
        let value = match &values[..] {
            [only] => only.clone(),
            _ => Value::list(values),
        };
        (format!("#{number}"), value)
    })))
}

fn varint(input: &mut Reader<'_>) -> Result<u64> {
    let mut number = 0;
    for shift in (0..64).step_by(7) {
        let byte = input.byte()?;
        number |= u64::from(byte & 0x7f) << shift;
        if byte < 0x80 {
            return Ok(number);
        }
    }
    Err(Error::Invalid)
}
