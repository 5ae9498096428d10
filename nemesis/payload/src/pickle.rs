//! Python's pickles, of protocols 2 to 5. A pickle is a program for a stack machine. Here its calls are only
//! recorded, as a name with arguments and state.

use super::format::Format;
use super::reader::{Error, Reader, Result, ensure};
use super::value::Value;
use std::collections::HashMap;

/// The most byte strings of one pickle in which inner pickles are read.
const INNER_MAX: usize = 32;

pub struct Pickle;

impl Pickle {
    pub fn begins(start: &[u8]) -> bool {
        matches!(start, [0x80, 2..=5, ..]) && Machine::default().run(&mut Reader::new(start)).is_ok()
    }
}

impl Format for Pickle {
    fn read(&mut self, input: &mut Reader<'_>) -> Result<String> {
        let mut machine = Machine::default();
        let result = machine.run(input)?;
        Ok(machine.value(result, &mut Vec::new(), input)?.text() + "\n")
    }

    fn framing(&self) -> &'static str {
        "empty pickle"
    }
}

/// The text of content that is one pickle, with the values of the pickles in its byte strings, such as log entries.
///
/// Only compressed pickles are read so. For other pickles, stored step files have the text of [`Pickle`].
pub fn with_inner_values(bytes: &[u8]) -> Option<String> {
    whole(bytes, INNER_MAX).map(|value| value.text())
}

fn whole(bytes: &[u8], inner_left: usize) -> Option<Value> {
    ensure(matches!(bytes, [0x80, 2..=5, ..])).ok()?;
    let mut machine = Machine {
        inner_left,
        ..Machine::default()
    };
    let mut input = Reader::new(bytes);
    let result = machine.run(&mut input).ok().filter(|_| input.rest().is_empty())?;
    machine.value(result, &mut Vec::new(), &mut input).ok()
}

/// A byte string, which may be a pickle, or a byte for the type and a pickle.
fn inner_value(bytes: &[u8]) -> Value {
    let tagged = || {
        let (tag, rest) = bytes.split_first()?;
        Some(Value::list([Value::scalar(*tag), whole(rest, 0)?]))
    };
    whole(bytes, 0).or_else(tagged).unwrap_or_else(|| {
        if super::is_compressed(bytes) {
            Value::scalar(format!("({} compressed bytes)", bytes.len()))
        } else {
            Value::bytes(bytes)
        }
    })
}

/// Objects refer to each other by their index in [`Machine::objects`].
enum Object {
    Scalar(Value),
    List(Vec<usize>),
    /// Keys and values, alternately.
    Dict(Vec<usize>),
    /// The name of a class, the arguments of its constructor, and the state that was set afterwards.
    Instance(String, usize, Vec<usize>),
    /// Protocol 2 has no byte strings, so Python 3 writes them as `encode(text, "latin1")`.
    Encode,
}

#[derive(Default)]
struct Machine {
    objects: Vec<Object>,
    stack: Vec<usize>,
    marks: Vec<usize>,
    memo: HashMap<u64, usize>,
    /// The number of further byte strings in which inner pickles are read.
    inner_left: usize,
}

impl Machine {
    /// Returns the pickled object.
    fn run(&mut self, input: &mut Reader<'_>) -> Result<usize> {
        loop {
            input.count(1)?;
            match input.byte()? {
                b'.' => return Ok(self.pop(1)?[0]),
                // PROTO and FRAME
                0x80 => drop(input.byte()?),
                0x95 => drop(input.take(8)?),
                b'(' => self.marks.push(self.stack.len()),
                // MEMOIZE, BINPUT and BINGET
                0x94 => drop(self.memo.insert(self.memo.len() as u64, self.top()?)),
                code @ (b'q' | b'r') => {
                    let key = input.little_endian(if code == b'q' { 1 } else { 4 })?;
                    self.memo.insert(key, self.top()?);
                }
                code @ (b'h' | b'j') => {
                    let key = input.little_endian(if code == b'h' { 1 } else { 4 })?;
                    self.stack.push(*self.memo.get(&key).ok_or(Error::Invalid)?);
                }
                // APPEND and BUILD, SETITEM, then APPENDS, SETITEMS and ADDITEMS
                b'a' | b'b' => self.pop(1).and_then(|items| self.extend(items))?,
                b's' => self.pop(2).and_then(|items| self.extend(items))?,
                b'e' | b'u' | 0x90 => self.pop_to_mark().and_then(|items| self.extend(items))?,
                code => {
                    let object = self.create(code, input)?;
                    self.stack.push(self.objects.len());
                    self.objects.push(object);
                }
            }
        }
    }

    fn create(&mut self, code: u8, input: &mut Reader<'_>) -> Result<Object> {
        Ok(match code {
            b']' | b')' | 0x8f => Object::List(Vec::new()),
            b'}' => Object::Dict(Vec::new()),
            // TUPLE and FROZENSET, then TUPLE1 to TUPLE3
            b't' | 0x91 => Object::List(self.pop_to_mark()?),
            0x85..=0x87 => Object::List(self.pop(usize::from(code - 0x84))?),
            // GLOBAL and STACK_GLOBAL
            b'c' if self.inner_left > 0 && input.skip(b"_codecs\nencode\n") => Object::Encode,
            b'c' => Object::Scalar(line(input).and_then(|_module| line(input))?),
            0x93 => Object::Scalar(Value::scalar(self.pop(2).and_then(|names| self.name(names[1]))?)),
            // REDUCE and NEWOBJ
            b'R' | 0x81 => {
                let call = self.pop(2)?;
                match (&self.objects[call[0]], &self.objects[call[1]]) {
                    (Object::Encode, Object::List(arguments)) => {
                        match arguments.first().map(|it| &self.objects[*it]) {
                            Some(Object::Scalar(bytes)) => Object::Scalar(bytes.clone()),
                            _ => return Err(Error::Invalid),
                        }
                    }
                    _ => Object::Instance(self.name(call[0])?, call[1], Vec::new()),
                }
            }
            _ => Object::Scalar(match self.byte_string(code, input)? {
                Some(bytes) => inner_value(&bytes),
                None => scalar(code, input)?,
            }),
        })
    }

    /// Reads a byte string, if one comes next and inner pickles are wanted.
    fn byte_string(&mut self, code: u8, input: &mut Reader<'_>) -> Result<Option<Vec<u8>>> {
        let is_encoded = code == b'X'
            && self
                .top()
                .is_ok_and(|top| matches!(self.objects[top], Object::Encode));
        if self.inner_left == 0 || !is_encoded && !matches!(code, b'C' | b'B') {
            return Ok(None);
        }
        self.inner_left -= 1;
        let length = input.little_endian(if code == b'C' { 1 } else { 4 })?;
        let bytes = input.take(length)?;
        if !is_encoded {
            return Ok(Some(bytes.to_vec()));
        }
        let chars = str::from_utf8(bytes).map_err(|_| Error::Invalid)?.chars();
        let bytes = chars.map(|char| u8::try_from(char).map_err(|_| Error::Invalid));
        bytes.collect::<Result<_>>().map(Some)
    }

    fn top(&self) -> Result<usize> {
        self.stack.last().copied().ok_or(Error::Invalid)
    }

    fn pop(&mut self, count: usize) -> Result<Vec<usize>> {
        let start = self.stack.len().checked_sub(count).ok_or(Error::Invalid)?;
        Ok(self.stack.split_off(start))
    }

    fn pop_to_mark(&mut self) -> Result<Vec<usize>> {
        let mark = self.marks.pop().ok_or(Error::Invalid)?;
        ensure(mark <= self.stack.len()).map(|()| self.stack.split_off(mark))
    }

    fn extend(&mut self, items: Vec<usize>) -> Result<()> {
        let top = self.top()?;
        match &mut self.objects[top] {
            Object::List(known) | Object::Dict(known) | Object::Instance(_, _, known) => known.extend(items),
            Object::Scalar(_) | Object::Encode => return Err(Error::Invalid),
        }
        Ok(())
    }

    fn name(&self, object: usize) -> Result<String> {
        match &self.objects[object] {
            Object::Scalar(name) => Ok(name.text()),
            _ => Err(Error::Invalid),
        }
    }

    /// `outer` has the objects that contain this object. `input` only enforces the limits.
    fn value(&self, object: usize, outer: &mut Vec<usize>, input: &mut Reader<'_>) -> Result<Value> {
        if outer.contains(&object) {
            return Ok(Value::omitted());
        }
        outer.push(object);
        let value = input.nested(|input| {
            let mut values = |objects: &[usize]| -> Result<Vec<Value>> {
                objects.iter().map(|it| self.value(*it, outer, input)).collect()
            };
            Ok(match &self.objects[object] {
                Object::Scalar(value) => value.clone(),
                Object::Encode => Value::scalar("encode"),
                Object::List(items) => Value::list(values(items)?),
                Object::Dict(items) => {
                    let items = values(items)?;
                    Value::map(
                        items
                            .as_chunks()
                            .0
                            .iter()
                            .cloned()
                            .map(|[key, value]| (key, value)),
                    )
                }
                Object::Instance(class, arguments, state) => {
                    let has_arguments =
                        !matches!(&self.objects[*arguments], Object::List(it) if it.is_empty());
                    let parts = [
                        &[*arguments][..usize::from(has_arguments || state.is_empty())],
                        state,
                    ]
                    .concat();
                    match &values(&parts)?[..] {
                        [only] => only.clone().named(class),
                        parts => Value::list(parts.to_vec()).named(class),
                    }
                }
            })
        });
        outer.pop();
        value
    }
}

fn scalar(code: u8, input: &mut Reader<'_>) -> Result<Value> {
    let length = match code {
        b'N' => return Ok(Value::null()),
        0x88 | 0x89 => return Ok(Value::scalar(code == 0x88)),
        b'K' => return input.little_endian(1).map(Value::scalar),
        b'M' => return input.little_endian(2).map(Value::scalar),
        b'J' => return Ok(Value::scalar(input.little_endian(4)? as i32)),
        b'G' => return Ok(Value::scalar(f64::from_bits(input.big_endian(8)?))),
        // LONG1, then strings and bytes by the size of their length
        0x8a | 0x8c | b'C' | b'U' => input.little_endian(1)?,
        b'X' | b'B' | b'T' => input.little_endian(4)?,
        0x8d | 0x8e | 0x96 => input.little_endian(8)?,
        _ => return Err(Error::Invalid),
    };
    let bytes = input.take(length)?;
    Ok(match (code, bytes.len()) {
        (0x8a, 0) => Value::scalar(0),
        (0x8a, size @ 1..=8) => {
            let unused_bits = 64 - 8 * size;
            Value::scalar((super::reader::little_endian(bytes) << unused_bits).cast_signed() >> unused_bits)
        }
        (0x8a, _) => {
            let big_endian: Vec<u8> = bytes.iter().rev().copied().collect();
            Value::scalar(format!("0x{}", super::hex(&big_endian)))
        }
        _ => Value::bytes(bytes),
    })
}

fn line(input: &mut Reader<'_>) -> Result<Value> {
    let end = input.rest().iter().position(|byte| *byte == b'\n');
    let line = input.take(end.ok_or(Error::Truncated)? as u64 + 1)?;
    Ok(Value::bytes(line.trim_ascii_end()))
}
