//! Encodes operations as columns of numbers. Most numbers are deltas from a likely value, so that the columns
//! compress well.

use super::strings::{StringTable, zigzag};
use crate::render::html::untimed;
use history::holds::holds;
use history::{History, Operation, Value};
use indexmap::IndexSet;
use rustc_hash::{FxBuildHasher, FxHashMap};

/// Maximum time in microseconds (142 years), within the range that JavaScript numbers represent exactly.
const TIME_MAX_US: u64 = 1 << 52;

/// One number for each operation.
pub struct Column {
    /// The name in [`NAMES`].
    pub name: &'static str,
    /// The numbers in LEB128.
    pub bytes: Vec<u8>,
}

pub struct Columns {
    /// The columns in the order of [`NAMES`].
    pub columns: Vec<Column>,
    /// The keys that occur, in the order of first use.
    pub keys: Vec<u32>,
}

/// The names of the columns. "Previous" is the operation before; signed numbers use zigzag
/// encoding.
///
/// | name | number |
/// | --- | --- |
/// | `start` | microseconds since the previous start |
/// | `took` | 0: no completion recorded; else 1 + microseconds |
/// | `line` | the line on which it is drawn |
/// | `process` | signed difference to the previous one on the same line |
/// | `node` | 0: unknown, else 1 + index; signed difference to the previous one on the same line |
/// | `kind` | 3 × index of the function, + 0 for ok, 1 for failed, 2 for unknown |
/// | `key` | index among the page's keys; signed difference to the previous one |
/// | `input` | the value as in [`StringTable::code`] |
/// | `output` | 0: the previous output on the same key; 1: its own input; else 2 + value |
/// | `event` | index of its invocation in the file; signed difference to the previous one |
/// | `error` | 0: none; else 1 + index of the text |
/// | `held` | 0: no lock; else 1 + microseconds from the completion to the end of the [hold](history::holds); left out without locks |
/// | `position` | position of its invocation in the file, minus `event`; signed; left out for a stored run |
const NAMES: [&str; 13] = [
    "start", "took", "line", "process", "node", "kind", "key", "input", "output", "event", "error", HELD,
    POSITION,
];
const POSITION: &str = "position";
const HELD: &str = "held";

/// Encodes operations, which must be sorted by start time.
pub fn columns(history: &History, numbers: &[u32], line_of: &[u16], strings: &mut StringTable) -> Columns {
    let mut columns = NAMES.map(|name| Column {
        name,
        bytes: Vec::with_capacity(numbers.len() * 2),
    });
    let mut previous = Previous::default();
    let held: FxHashMap<u32, u64> = holds(history, None)
        .into_iter()
        .map(|hold| (hold.acquire, 1 + microseconds(hold.end_ns - hold.start_ns)))
        .collect();
    for (number, line) in numbers.iter().zip(line_of) {
        let operation = &history.operations[*number as usize];
        let error = history
            .errors
            .get(number)
            .map_or(0, |error| strings.index(error) as u64 + 1);
        let held = held.get(number).copied().unwrap_or(0);
        let row = previous.encode(history, operation, *line, [error, held], strings);
        for (column, number) in columns.iter_mut().zip(row) {
            leb128(&mut column.bytes, number);
        }
    }
    let has_column = |column: &Column| match column.name {
        HELD => !held.is_empty(),
        POSITION => history.lines.are_recorded(),
        _ => true,
    };
    Columns {
        columns: columns.into_iter().filter(has_column).collect(),
        keys: previous.keys.into_iter().collect(),
    }
}

/// Converts nanoseconds to microseconds, the unit of the embedded data.
pub fn microseconds(time_ns: u64) -> u64 {
    (time_ns / 1000).min(TIME_MAX_US)
}

/// The previous values, against which the next operation is delta-encoded.
#[derive(Default)]
struct Previous {
    start_us: u64,
    key: i64,
    event: i64,
    /// Process and node by line.
    line: FxHashMap<u16, (i64, i64)>,
    /// The keys so far.
    keys: IndexSet<u32, FxBuildHasher>,
    /// The last output by key.
    output: FxHashMap<u32, Value>,
}

impl Previous {
    fn encode(
        &mut self,
        history: &History,
        operation: &Operation,
        line: u16,
        [error, held]: [u64; 2],
        strings: &mut StringTable,
    ) -> [u64; NAMES.len()] {
        let start_us = microseconds(operation.start_ns);
        let took = match operation.end_ns {
            u64::MAX => 0,
            end_ns => 1 + microseconds(end_ns).saturating_sub(start_us),
        };
        let difference = |previous: &mut i64, now: i64| zigzag(now - std::mem::replace(previous, now));
        let (process, node) = self.line.entry(line).or_default();
        let node_now = if operation.node == u16::MAX {
            0
        } else {
            i64::from(operation.node) + 1
        };
        let key = self.keys.insert_full(operation.key).0 as i64;
        let last_output = self.output.entry(operation.key).or_insert(Value::NULL);
        let output = match operation.output {
            output if output == *last_output => 0,
            output if output == operation.input => 1,
            output => 2 + strings.code(&history.values, output),
        };
        *last_output = operation.output;
        [
            start_us - std::mem::replace(&mut self.start_us, start_us),
            took,
            u64::from(line),
            difference(process, i64::from(operation.process)),
            difference(node, node_now),
            u64::from(operation.f) * 3 + operation.outcome as u64,
            difference(&mut self.key, key),
            strings.code(&history.values, operation.input),
            output,
            difference(&mut self.event, i64::from(operation.invoke)),
            error,
            held,
            zigzag(untimed::position(history, operation.invoke) as i64 - i64::from(operation.invoke)),
        ]
    }
}

fn leb128(bytes: &mut Vec<u8>, mut number: u64) {
    while number >= 0x80 {
        bytes.push(number as u8 | 0x80);
        number >>= 7;
    }
    bytes.push(number as u8);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn larger_numbers_take_more_bytes() {
        let written = |number| {
            let mut bytes = Vec::new();
            leb128(&mut bytes, number);
            bytes
        };
        assert_eq!(written(0), [0]);
        assert_eq!(written(127), [127]);
        assert_eq!(written(300), [0xac, 2]);
        assert_eq!(written(u64::MAX).len(), 10);
    }
}
