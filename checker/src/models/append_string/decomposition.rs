//! Decomposes each text that a get returned into a put and the subsequent appends.
//!
//! This turns the string into a register, which [`zones`] can check.

use super::{AppendString, Op, text_got};
use crate::models::register::op_table::{Action, Entry, INITIAL, OpTable};
use crate::models::register::zones;
use crate::objects::stop::Stop;
use crate::{Budget, CallOf};
use rustc_hash::{FxHashMap, FxHashSet};

/// The calls on a string, translated to register operations.
pub struct Decomposition {
    /// An append that some get returned is a compare-and-set. Any other append writes a value that
    /// is never read.
    table: OpTable,
    /// For each append, the first get that returned it.
    reader: FxHashMap<u32, u32>,
}

impl Decomposition {
    /// Finds a legal order. If there is none, the suspects include the gets that show the position of each
    /// suspect append.
    pub fn judge(&self, budget: &Budget) -> Result<Vec<u32>, Stop> {
        match zones::judge(&self.table, &mut budget.account()) {
            Err(Stop::Illegal(suspects)) => {
                let readers = suspects.iter().filter_map(|index| self.reader.get(index));
                Err(Stop::Illegal(readers.chain(&suspects).copied().collect()))
            }
            other => other,
        }
    }
}

/// Decomposes all texts. Stops at an ambiguous text, or at two gets that contradict each other.
pub fn decompose(calls: &[CallOf<AppendString>]) -> Result<Decomposition, Stop> {
    let mut values = Numbers(INITIAL + 1);
    let sources = Sources::new(calls, &mut values).ok_or(Stop::Undecided)?;
    let mut actions = vec![Action::Noop; calls.len()];
    // Maps a value and an append to the resulting value.
    let mut results: FxHashMap<(u32, u32), u32> = FxHashMap::default();
    let mut reader: FxHashMap<u32, u32> = FxHashMap::default();
    let mut known: FxHashMap<&str, u32> = FxHashMap::default();
    for (call, index) in calls.iter().zip(0u32..) {
        let Some(text) = text_got(call).filter(|_| call.is_required()) else {
            continue;
        };
        if let Some(value) = known.get(text) {
            actions[index as usize] = Action::Read(*value);
            continue;
        }
        let (mut value, appends) = match sources.derive(text) {
            Derivation::None => {
                // A read of a value that nothing writes.
                actions[index as usize] = Action::Read(values.allocate());
                continue;
            }
            Derivation::Ambiguous => return Err(Stop::Undecided),
            Derivation::Unique(put, appends) => (put, appends),
        };
        for append in appends {
            let result = *results
                .entry((value, append))
                .or_insert_with(|| values.allocate());
            if let Action::Cas(old, _) = actions[append as usize]
                && old != value
            {
                return Err(Stop::Illegal(vec![reader[&append], index]));
            }
            actions[append as usize] = Action::Cas(value, result);
            reader.entry(append).or_insert(index);
            value = result;
        }
        known.insert(text, value);
        actions[index as usize] = Action::Read(value);
    }
    for (call, action) in calls.iter().zip(&mut actions) {
        match &call.input {
            Op::Put(text) => *action = Action::Write(sources.puts[&**text]),
            Op::Append(_) if *action == Action::Noop && call.is_required() => {
                *action = Action::Write(values.allocate());
            }
            Op::Append(_) | Op::Get => {}
        }
    }
    let entries = calls.iter().zip(actions).map(|(call, action)| Entry {
        action,
        invoke: call.invoke,
        complete: call.complete,
    });
    Ok(Decomposition {
        table: OpTable {
            entries: entries.collect(),
            values: values.0,
        },
        reader,
    })
}

/// Allocates value numbers.
struct Numbers(u32);

impl Numbers {
    fn allocate(&mut self) -> u32 {
        self.0 += 1;
        self.0 - 1
    }
}

/// How puts and appends produce a text.
enum Derivation {
    None,
    /// Exactly one derivation: the value of the put, and the appends in order.
    Unique(u32, Vec<u32>),
    Ambiguous,
}

/// The strings that were put and appended.
struct Sources<'a> {
    /// The value number of each string that was put.
    puts: FxHashMap<&'a str, u32>,
    /// The call that appended each string.
    appends: FxHashMap<&'a str, u32>,
    put_lengths: Vec<usize>,
    append_lengths: Vec<usize>,
}

impl<'a> Sources<'a> {
    /// Collects the strings; `None` if an appended string is empty or occurs twice.
    fn new(calls: &'a [CallOf<AppendString>], values: &mut Numbers) -> Option<Self> {
        let mut appends: FxHashMap<&str, u32> = FxHashMap::default();
        let mut puts: FxHashMap<&str, u32> = FxHashMap::from_iter([("", INITIAL)]);
        for (call, index) in calls.iter().zip(0u32..) {
            match &call.input {
                Op::Append(more) if more.is_empty() || appends.insert(more, index).is_some() => {
                    return None;
                }
                Op::Put(text) => {
                    puts.entry(text).or_insert_with(|| values.allocate());
                }
                Op::Append(_) | Op::Get => {}
            }
        }
        Some(Sources {
            put_lengths: lengths(puts.keys()),
            append_lengths: lengths(appends.keys()),
            puts,
            appends,
        })
    }

    /// Determines how a text was produced, by dynamic programming from the end of the text.
    fn derive(&self, text: &str) -> Derivation {
        // For each offset: the number of ways to split the rest of the text into appends (capped at 2), the
        // first append of the last split found, and the offset after that append.
        let mut rests = vec![(0u8, 0u32, 0usize); text.len() + 1];
        rests[text.len()] = (1, 0, 0);
        for from in (0..text.len()).rev() {
            for length in &self.append_lengths {
                let to = from + length;
                if let Some(append) = text.get(from..to).and_then(|piece| self.appends.get(piece))
                    && rests[to].0 > 0
                {
                    rests[from] = ((rests[from].0 + rests[to].0).min(2), *append, to);
                }
            }
        }
        let mut found = Derivation::None;
        for length in &self.put_lengths {
            let Some(put) = text.get(..*length).and_then(|start| self.puts.get(start)) else {
                continue;
            };
            match (rests[*length].0, &found) {
                (0, _) => {}
                (1, Derivation::None) => {
                    let mut appends = Vec::new();
                    let mut at = *length;
                    while at < text.len() {
                        appends.push(rests[at].1);
                        at = rests[at].2;
                    }
                    found = Derivation::Unique(*put, appends);
                }
                _ => return Derivation::Ambiguous,
            }
        }
        found
    }
}

fn lengths<'a>(texts: impl Iterator<Item = &'a &'a str>) -> Vec<usize> {
    let lengths: FxHashSet<usize> = texts.map(|text| text.len()).collect();
    lengths.into_iter().collect()
}
