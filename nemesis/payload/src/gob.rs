//! Go's `encoding/gob`, and the headers of `net/rpc`.
//!
//! Go omits the fields that have their zero value. They are filled in, because `OK=false` is the point of a refusal.

use super::format::Format;
use super::reader::{Error, Reader, Result, ensure};
use super::value::Value;
use std::collections::HashMap;
use std::sync::Arc;

/// The IDs of the predefined types.
const BOOL: i64 = 1;
const INT: i64 = 2;
const UINT: i64 = 3;
const FLOAT: i64 = 4;
const BYTES: i64 = 5;
const STRING: i64 = 6;
const COMPLEX: i64 = 7;
const INTERFACE: i64 = 8;
const FIRST_DEFINED: i64 = 64;
const TYPES_MAX: usize = 1000;

enum Type {
    /// An array or slice, with the type of its elements.
    List(i64),
    Map(i64, i64),
    Struct(String, Vec<(String, i64)>),
    /// A type that encodes itself as bytes, such as `time.Time`.
    Opaque,
}

#[derive(Default)]
pub struct Gob {
    types: HashMap<i64, Arc<Type>>,
    /// The number of bytes of the input that follow the current gob message.
    after_message: usize,
}

impl Gob {
    /// Whether the content begins with a whole type definition, or with a string.
    pub fn begins(start: &[u8]) -> bool {
        let (mut gob, input) = (Gob::default(), &mut Reader::new(start));
        let first = gob.begin_message(input).and_then(|()| match int(input)? {
            STRING => gob.top_value(STRING, input).map(drop),
            id => gob.define(id, input),
        });
        first.is_ok() && input.rest().len() == gob.after_message
    }

    fn begin_message(&mut self, input: &mut Reader<'_>) -> Result<()> {
        let length = usize::try_from(uint(input)?).map_err(|_| Error::Invalid)?;
        self.after_message = input.rest().len().checked_sub(length).ok_or(Error::Truncated)?;
        ensure(length > 0)
    }

    /// Reads type definitions up to the ID of a value's type. A definition ends its message, even within a value.
    fn type_id(&mut self, input: &mut Reader<'_>) -> Result<i64> {
        loop {
            let id = int(input)?;
            if id >= 0 {
                return Ok(id);
            }
            self.define(id, input)?;
            if input.rest().len() == self.after_message {
                self.begin_message(input)?;
            } else {
                uint(input)?;
            }
        }
    }

    /// Reads a `wireType`: a struct with one field for each kind of type, of which one is present.
    fn define(&mut self, negated_id: i64, input: &mut Reader<'_>) -> Result<()> {
        ensure(negated_id <= -FIRST_DEFINED && self.types.len() < TYPES_MAX)?;
        let kind = uint(input)?;
        let (mut name, mut ids, mut members) = (String::new(), [0; 2], Vec::new());
        each_field(input, 3, |field, input| {
            match (field, kind) {
                (0, _) => name = name_and_id(input)?.0,
                (1, 3) => {
                    for _ in 0..uint(input)? {
                        input.count(1)?;
                        members.push(name_and_id(input)?);
                    }
                }
                _ => ids[field - 1] = int(input)?,
            }
            Ok(())
        })?;
        let defined = match kind {
            1 | 2 => Type::List(ids[0]),
            3 => Type::Struct(name, members),
            4 => Type::Map(ids[0], ids[1]),
            5..=7 => Type::Opaque,
            _ => return Err(Error::Invalid),
        };
        ensure(uint(input)? == 0)?;
        self.types.insert(negated_id.wrapping_neg(), Arc::new(defined));
        Ok(())
    }

    /// Reads a value that is no part of another value. Unless it is a struct, it is encoded like a single field.
    fn top_value(&mut self, id: i64, input: &mut Reader<'_>) -> Result<Value> {
        if self.struct_name(id).is_none() {
            ensure(uint(input)? == 0)?;
        }
        self.value(id, input)
    }

    fn struct_name(&self, id: i64) -> Option<&str> {
        match self.types.get(&id)?.as_ref() {
            Type::Struct(name, _) => Some(name),
            _ => None,
        }
    }

    fn value(&mut self, id: i64, input: &mut Reader<'_>) -> Result<Value> {
        input.nested(|input| match id {
            BOOL => Ok(Value::scalar(uint(input)? != 0)),
            INT => int(input).map(Value::scalar),
            UINT => uint(input).map(Value::scalar),
            FLOAT => float(input),
            BYTES | STRING => bytes(input).map(Value::bytes),
            COMPLEX => Ok(Value::list([float(input)?, float(input)?])),
            INTERFACE => self.interface(input),
            _ => match Arc::clone(self.types.get(&id).ok_or(Error::Invalid)?).as_ref() {
                Type::Opaque => bytes(input).map(Value::bytes),
                Type::Struct(_, members) => self.fields(members, input).map(Value::record),
                Type::List(element) => {
                    let items = (0..uint(input)?).map(|_| self.value(*element, input));
                    items.collect::<Result<Vec<_>>>().map(Value::list)
                }
                Type::Map(key, element) => {
                    let mut entries = Vec::new();
                    for _ in 0..uint(input)? {
                        entries.push((self.value(*key, input)?, self.value(*element, input)?));
                    }
                    // Go writes the entries in a random order.
                    entries.sort();
                    Ok(Value::map(entries))
                }
            },
        })
    }

    fn fields<'a>(
        &mut self,
        members: &'a [(String, i64)],
        input: &mut Reader<'_>,
    ) -> Result<Vec<(&'a str, Value)>> {
        input.count(members.len())?;
        let zeros = members.iter().map(|(name, id)| (name.as_str(), self.zero(*id)));
        let mut fields: Vec<(&str, Value)> = zeros.collect();
        each_field(input, members.len(), |field, input| {
            fields[field].1 = self.value(members[field].1, input)?;
            Ok(())
        })?;
        Ok(fields)
    }

    /// The value of an omitted field. A struct is omitted only if it is a nil pointer.
    fn zero(&self, id: i64) -> Value {
        match (id, self.types.get(&id).map(Arc::as_ref)) {
            (BOOL, _) => Value::scalar(false),
            (INT | UINT | FLOAT | COMPLEX, _) => Value::scalar(0),
            (BYTES | STRING, _) => Value::scalar(""),
            (_, Some(Type::List(_))) => Value::list([]),
            _ => Value::null(),
        }
    }

    fn interface(&mut self, input: &mut Reader<'_>) -> Result<Value> {
        if bytes(input)?.is_empty() {
            return Ok(Value::null());
        }
        let id = self.type_id(input)?;
        let _length = uint(input)?;
        let value = self.top_value(id, input)?;
        Ok(value.named(self.struct_name(id).unwrap_or_default()))
    }

    /// Reads the messages of one value, with `read` for the value itself.
    fn message<T>(
        &mut self,
        input: &mut Reader<'_>,
        read: impl FnOnce(&mut Gob, i64, &mut Reader<'_>) -> Result<T>,
    ) -> Result<T> {
        self.begin_message(input)?;
        let id = self.type_id(input)?;
        let value = read(self, id, input)?;
        ensure(input.rest().len() == self.after_message).map(|()| value)
    }

    /// Reads a value, or the header of a `net/rpc` request or response.
    fn item(&mut self, id: i64, input: &mut Reader<'_>) -> Result<Item> {
        if let Some(defined) = self.types.get(&id).cloned()
            && let Type::Struct(_, members) = defined.as_ref()
            && let [(method, _), (sequence, _), rest @ ..] = &members[..]
            && (method.as_str(), sequence.as_str()) == ("ServiceMethod", "Seq")
            && (rest.is_empty() || matches!(rest, [(name, _)] if name == "Error"))
        {
            let fields = self.fields(members, input)?;
            let method = fields[0].1.text();
            return Ok(Item::Header(match fields.get(2) {
                None => method,
                Some((_, error)) if error.text().is_empty() => format!("{method} reply"),
                Some((_, error)) => format!("{method} error {error}"),
            }));
        }
        let value = self.top_value(id, input)?;
        Ok(Item::Value(value.named(self.struct_name(id).unwrap_or_default())))
    }
}

enum Item {
    Header(String),
    Value(Value),
}

impl Format for Gob {
    fn read(&mut self, input: &mut Reader<'_>) -> Result<String> {
        Ok(match self.message(input, Gob::item)? {
            Item::Value(value) => value.text() + "\n",
            Item::Header(header) => format!("{header} {}\n", self.message(input, Gob::top_value)?),
        })
    }

    fn framing(&self) -> &'static str {
        "empty gob value"
    }
}

/// Visits the present fields of a struct that has `count` fields. Each follows the distance from the previous field.
fn each_field<'a>(
    input: &mut Reader<'a>,
    count: usize,
    mut visit: impl FnMut(usize, &mut Reader<'a>) -> Result<()>,
) -> Result<()> {
    let mut next = 0;
    while let distance @ 1.. = uint(input)? {
        ensure(distance <= (count - next) as u64)?;
        next += distance as usize;
        visit(next - 1, input)?;
    }
    Ok(())
}

/// Reads a `CommonType` or a `fieldType`.
fn name_and_id(input: &mut Reader<'_>) -> Result<(String, i64)> {
    let (mut name, mut id) = (String::new(), 0);
    each_field(input, 2, |field, input| {
        if field == 0 {
            name = Value::bytes(bytes(input)?).text();
        } else {
            id = int(input)?;
        }
        Ok(())
    })?;
    Ok((name, id))
}

fn uint(input: &mut Reader<'_>) -> Result<u64> {
    match input.byte()? {
        small @ 0..0x80 => Ok(small.into()),
        negated_size @ 0xf8.. => input.big_endian(negated_size.wrapping_neg().into()),
        _ => Err(Error::Invalid),
    }
}

fn int(input: &mut Reader<'_>) -> Result<i64> {
    let bits = uint(input)?;
    let half = (bits >> 1).cast_signed();
    Ok(if bits & 1 == 0 { half } else { !half })
}

fn float(input: &mut Reader<'_>) -> Result<Value> {
    Ok(Value::scalar(f64::from_bits(uint(input)?.swap_bytes())))
}

fn bytes<'a>(input: &mut Reader<'a>) -> Result<&'a [u8]> {
    let length = uint(input)?;
    input.take(length)
}
