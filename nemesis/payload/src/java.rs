//! Java's object streams, after the grammar in chapter 6 of the Java Object Serialization Specification, and the
//! calls and returns of RMI, which are such streams.

use super::format::Format;
use super::reader::{Error, Reader, Result, ensure};
use super::value::Value;
use std::sync::Arc;

const HEADER: &[u8] = b"\xac\xed\x00\x05";
const RMI_CALL: &[u8] = b"\x50\xac\xed\x00\x05";
const RMI_RETURN: &[u8] = b"\x51\xac\xed\x00\x05";
const NULL: u8 = 0x70;
const REFERENCE: u8 = 0x71;
const CLASS_DESCRIPTION: u8 = 0x72;
const OBJECT: u8 = 0x73;
const STRING: u8 = 0x74;
const ARRAY: u8 = 0x75;
const CLASS: u8 = 0x76;
const BLOCK: u8 = 0x77;
const END_OF_BLOCKS: u8 = 0x78;
const RESET: u8 = 0x79;
const LONG_BLOCK: u8 = 0x7a;
const LONG_STRING: u8 = 0x7c;
const PROXY_DESCRIPTION: u8 = 0x7d;
const ENUM: u8 = 0x7e;
/// The flags of a class that writes data after its fields: with `writeObject`, or as an `Externalizable`.
const WRITES_DATA: u8 = 0x01 | 0x08;
const FIRST_HANDLE: u64 = 0x7e_0000;
const HANDLES_MAX: usize = 50_000;
const SUPERCLASSES_MAX: usize = 32;

struct Class {
    name: String,
    flags: u8,
    /// The name, type code and declared class of each field.
    fields: Vec<(String, u8, String)>,
    /// The superclasses, the most general first.
    ancestors: Vec<Arc<Class>>,
}

/// Something that a later part of the stream can refer to.
#[derive(Clone)]
enum Handle {
    Class(Arc<Class>),
    Value(Value),
    /// An object of the program, with the name of its class.
    Object(Arc<Class>, Value),
}

impl Handle {
    /// The value in a place with a declared type, such as `Lpaxos/Ballot;`. It names its class if that is another.
    fn value(self, declared: &str) -> Value {
        match self {
            Handle::Class(class) => Value::scalar(class.name.as_str()),
            Handle::Value(value) => value,
            Handle::Object(class, value) if declared.replace('/', ".") == format!("L{};", class.name) => {
                value
            }
            Handle::Object(class, value) => value.named(&class.name),
        }
    }
}

#[derive(Default)]
pub struct Java {
    handles: Vec<Handle>,
}

impl Java {
    pub fn begins(start: &[u8]) -> bool {
        [HEADER, RMI_CALL, RMI_RETURN]
            .iter()
            .any(|it| start[rmi_address(start).len()..].starts_with(it))
    }

    fn item(&mut self, input: &mut Reader<'_>) -> Result<String> {
        input.skip(rmi_address(input.rest()));
        let is_call = input.skip(RMI_CALL);
        if is_call || input.skip(RMI_RETURN) {
            self.handles.clear();
            // The first block has the IDs of the call, and then any primitive arguments or result.
            let mut ids = Reader::new(block(input)?.ok_or(Error::Invalid)?);
            let start = if is_call {
                let method_hash = super::hex(ids.take(34)?.get(26..28).unwrap_or_default());
                format!("call method_{method_hash}")
            } else if ids.take(15)?[0] == 1 {
                "return".to_owned()
            } else {
                "throw".to_owned()
            };
            let primitives = (!ids.rest().is_empty()).then(|| primitives(ids.rest()).text());
            Ok(format!("{start} {} ", primitives.unwrap_or_default()).replace("  ", " "))
        } else if input.skip(HEADER) || input.skip(&[RESET]) {
            self.handles.clear();
            Ok(String::new())
        } else if let Some(bytes) = block(input)? {
            Ok(primitives(bytes).text() + " ")
        } else {
            Ok(self.content(input)?.value("").text() + "\n")
        }
    }

    fn content(&mut self, input: &mut Reader<'_>) -> Result<Handle> {
        input.nested(|input| match input.byte()? {
            NULL => Ok(Handle::Value(Value::null())),
            REFERENCE => {
                let index = input.big_endian(4)?.wrapping_sub(FIRST_HANDLE);
                let handle = usize::try_from(index)
                    .ok()
                    .and_then(|index| self.handles.get(index));
                handle.cloned().ok_or(Error::Invalid)
            }
            tag @ (STRING | LONG_STRING) => self.with_handle(|_| {
                let length = input.big_endian(if tag == STRING { 2 } else { 8 })?;
                Ok(Handle::Value(Value::bytes(input.take(length)?)))
            }),
            CLASS_DESCRIPTION => self.with_handle(|java| java.description(input)),
            PROXY_DESCRIPTION => self.with_handle(|java| {
                for _ in 0..input.big_endian(4)? {
                    name(input)?;
                }
                java.end_description("Proxy".to_owned(), 0, Vec::new(), input)
            }),
            tag @ (OBJECT | ARRAY | ENUM | CLASS) => {
                let Handle::Class(class) = self.content(input)? else {
                    return Err(Error::Invalid);
                };
                self.with_handle(|java| match tag {
                    OBJECT => java.object(class, input),
                    ARRAY => java.array(&class, input).map(Handle::Value),
                    ENUM => java.content(input),
                    _ => Ok(Handle::Value(Handle::Class(class).value(""))),
                })
            }
            _ => Err(Error::Invalid),
        })
    }

    /// Assigns the next handle to the result of `read`, which may refer to that handle.
    fn with_handle(&mut self, read: impl FnOnce(&mut Java) -> Result<Handle>) -> Result<Handle> {
        let index = self.handles.len();
        ensure(index < HANDLES_MAX)?;
        self.handles.push(Handle::Value(Value::omitted()));
        self.handles[index] = read(self)?;
        Ok(self.handles[index].clone())
    }

    fn description(&mut self, input: &mut Reader<'_>) -> Result<Handle> {
        let (class, _version, flags) = (name(input)?, input.take(8)?, input.byte()?);
        let mut fields = Vec::new();
        for _ in 0..input.big_endian(2)? {
            let (code, name) = (input.byte()?, name(input)?);
            let declared = match code {
                b'L' | b'[' => self.content(input)?.value("").text(),
                _ => String::new(),
            };
            fields.push((name, code, declared));
        }
        self.end_description(class, flags, fields, input)
    }

    fn end_description(
        &mut self,
        name: String,
        flags: u8,
        fields: Vec<(String, u8, String)>,
        input: &mut Reader<'_>,
    ) -> Result<Handle> {
        self.written_data(input)?;
        let ancestors = match self.content(input)? {
            Handle::Class(parent) => [&parent.ancestors[..], &[Arc::clone(&parent)]].concat(),
            _ => Vec::new(),
        };
        ensure(ancestors.len() <= SUPERCLASSES_MAX)?;
        Ok(Handle::Class(Arc::new(Class {
            name,
            flags,
            fields,
            ancestors,
        })))
    }

    /// Reads what a class has written itself. Each value comes with whether it is an object.
    fn written_data(&mut self, input: &mut Reader<'_>) -> Result<Vec<(bool, Value)>> {
        let mut data = Vec::new();
        while !input.skip(&[END_OF_BLOCKS]) {
            input.count(1)?;
            data.push(match block(input)? {
                Some(bytes) => (false, primitives(bytes)),
                None => (true, self.content(input)?.value("")),
            });
        }
        Ok(data)
    }

    fn object(&mut self, class: Arc<Class>, input: &mut Reader<'_>) -> Result<Handle> {
        let (mut fields, mut data) = (Vec::new(), Vec::new());
        for level in class.ancestors.iter().chain([&class]) {
            for (name, code, declared) in &level.fields {
                fields.push((name.as_str(), self.field(*code, declared, input)?));
            }
            if level.flags & WRITES_DATA != 0 {
                data.extend(self.written_data(input)?);
            }
        }
        if let Some(value) = library_value(&class.name, &fields, &data) {
            return Ok(Handle::Value(value));
        }
        if !data.is_empty() {
            fields.push(("data", Value::list(data.into_iter().map(|(_, value)| value))));
        }
        let record = Value::record(fields);
        Ok(Handle::Object(class, record))
    }

    fn array(&mut self, class: &Class, input: &mut Reader<'_>) -> Result<Value> {
        let element = class.name.strip_prefix('[').ok_or(Error::Invalid)?;
        let (code, length) = (
            element.bytes().next().ok_or(Error::Invalid)?,
            input.big_endian(4)?,
        );
        if code == b'B' {
            return input.take(length).map(Value::bytes);
        }
        let items = (0..length).map(|_| self.field(code, element, input));
        items.collect::<Result<Vec<_>>>().map(Value::list)
    }

    fn field(&mut self, code: u8, declared: &str, input: &mut Reader<'_>) -> Result<Value> {
        input.count(1)?;
        Ok(match code {
            b'Z' => Value::scalar(input.byte()? != 0),
            b'B' => Value::scalar(input.byte()? as i8),
            b'S' => Value::scalar(input.big_endian(2)? as i16),
            b'I' => Value::scalar(input.big_endian(4)? as i32),
            b'J' => Value::scalar(input.big_endian(8)? as i64),
            b'F' => Value::single(f32::from_bits(input.big_endian(4)? as u32)),
            b'D' => Value::scalar(f64::from_bits(input.big_endian(8)?)),
            b'C' => Value::scalar(String::from_utf16_lossy(&[input.big_endian(2)? as u16])),
            b'L' | b'[' => self.content(input)?.value(declared),
            _ => return Err(Error::Invalid),
        })
    }
}

/// The host and port with which an RMI client ends its handshake, if a call follows them. Otherwise empty.
fn rmi_address(bytes: &[u8]) -> &[u8] {
    let length = match bytes {
        [0, host, ..] => 2 + usize::from(*host) + 4,
        _ => 0,
    };
    match bytes.split_at_checked(length) {
        Some((address, call)) if call.starts_with(RMI_CALL) => address,
        _ => &[],
    }
}

impl Format for Java {
    fn read(&mut self, input: &mut Reader<'_>) -> Result<String> {
        let known = self.handles.len();
        self.item(input).inspect_err(|_| self.handles.truncate(known))
    }

    fn framing(&self) -> &'static str {
        "header of a Java object stream"
    }
}

/// The content of a boxed number, a UUID or a collection of the standard library, without its implementation.
fn library_value(class: &str, fields: &[(&str, Value)], data: &[(bool, Value)]) -> Option<Value> {
    let class = class.strip_prefix("java.")?;
    let objects = data.iter().filter(|(is_object, _)| *is_object);
    let objects: Vec<Value> = objects.map(|(_, value)| value.clone()).collect();
    let is_any = |suffixes: &[&str]| !data.is_empty() && suffixes.iter().any(|it| class.ends_with(it));
    match fields {
        [("value", value)] => Some(value.clone()),
        [("leastSigBits", _), ("mostSigBits", high)] => Some(Value::scalar(format!(
            "{:016x}",
            high.text().parse::<i64>().ok()?
        ))),
        // `Map.of` writes the tag 3, and `List.of` and `Set.of` write other tags.
        _ if is_any(&["Map", "Hashtable"])
            || is_any(&["CollSer"]) && fields == [("tag", Value::scalar(3))] =>
        {
            let pairs = objects.as_chunks().0.iter().cloned();
            let pairs = pairs.filter(|pair| *pair != [Value::null(), Value::null()]);
            Some(Value::map(pairs.map(|[key, value]| (key, value))))
        }
        // The first object is the comparator.
        _ if is_any(&["TreeSet"]) => Some(Value::list(objects.into_iter().skip(1))),
        _ if is_any(&["List", "HashSet", "Deque", "CollSer"]) => Some(Value::list(objects)),
        _ => None,
    }
}

/// Reads a block of primitive data, if one comes next.
fn block<'a>(input: &mut Reader<'a>) -> Result<Option<&'a [u8]>> {
    let length = if input.skip(&[BLOCK]) {
        input.big_endian(1)?
    } else if input.skip(&[LONG_BLOCK]) {
        input.big_endian(4)?
    } else {
        return Ok(None);
    };
    input.take(length).map(Some)
}

/// The stream does not have the types of primitive data, so only a string or small integers are recognised.
fn primitives(bytes: &[u8]) -> Value {
    let string = bytes.split_at_checked(2).filter(|(length, text)| {
        super::reader::big_endian(length) == text.len() as u64 && super::plain(text).is_some()
    });
    let (words, rest) = bytes.as_chunks();
    let words: Vec<i32> = words.iter().map(|word| i32::from_be_bytes(*word)).collect();
    match string {
        Some((_, text)) => Value::bytes(text),
        None if rest.is_empty() && words.iter().all(|word| super::guess::is_small(*word)) => {
            Value::list(words.into_iter().map(Value::scalar))
        }
        None => Value::bytes(bytes),
    }
}

fn name(input: &mut Reader<'_>) -> Result<String> {
    input.count(1)?;
    let length = input.big_endian(2)?;
    Ok(Value::bytes(input.take(length)?).text())
}
