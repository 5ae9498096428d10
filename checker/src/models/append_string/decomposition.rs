//! Decomposes each text that a get returned into a put and the subsequent appends.
//!
//! This turns the string into a register, which [`zones`] can check.

use super::{AppendString, Op, text_got};
use crate::models::register::op_table::{Action, Entry, INITIAL, OpTable};
use crate::models::register::zones;
use crate::objects::stop::Stop;
use crate::{Budget, CallOf};
use rustc_hash::{FxHashMap, FxHashSet};
use std::collections::BTreeSet;

/// Finds a legal order. Stops at an ambiguous text, or at calls that contradict each other.
///
/// An append that some get returned is a compare-and-set. Any other append writes a value that is never read.
pub fn decide(calls: &[CallOf<AppendString>], budget: &Budget) -> Result<Vec<u32>, Stop> {
    let mut values = Numbers(INITIAL + 1);
    let sources = Sources::new(calls, &mut values).ok_or(Stop::Undecided)?;
    let mut actions = vec![Action::Noop; calls.len()];
    // Maps a value and an append to the resulting value.
    let mut results: FxHashMap<(u32, u32), u32> = FxHashMap::default();
    // For each append, the first get that returned it.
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
        let Some((mut value, appends)) = sources.derive(text)? else {
            // A read of a value that nothing writes.
            actions[index as usize] = Action::Read(values.allocate());
            continue;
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
    let table = OpTable {
        entries: entries.collect(),
        values: values.0,
    };
    zones::judge(&table, &mut budget.account()).map_err(|stop| match stop {
        // The gets show the position of each suspect append.
        Stop::Illegal(suspects) => {
            let readers = suspects.iter().filter_map(|index| reader.get(index));
            Stop::Illegal(readers.chain(&suspects).copied().collect())
        }
        other => other,
    })
}

/// The `free` updates, with one append for each run of free appends that all texts of the core have as a whole or not at
/// all. Thousands of appends would make an explanation slow. `None` if a text is ambiguous.
pub fn merge_appends<'h>(
    core: &[&CallOf<AppendString<'h>>],
    free: &[CallOf<AppendString<'h>>],
) -> Option<Vec<CallOf<AppendString<'h>>>> {
    let calls = Vec::from_iter(free.iter().chain(core.iter().copied()).cloned());
    let sources = Sources::new(&calls, &mut Numbers(INITIAL + 1))?;
    // The calls before and after each append, in all texts. `None` is the start or the end of a text.
    let mut neighbours = vec![[BTreeSet::new(), BTreeSet::new()]; calls.len()];
    for text in core.iter().filter_map(|call| text_got(call)) {
        let (_, appends) = sources.derive(text).ok()?.unwrap_or_default();
        let at = |position: usize| appends.get(position).map(|index| *index as usize);
        for (position, append) in appends.iter().enumerate() {
            neighbours[*append as usize][0].insert(position.checked_sub(1).and_then(at));
            neighbours[*append as usize][1].insert(at(position + 1));
        }
    }
    let only = |index: usize, side: usize| {
        let all = &neighbours[index][side];
        (*all.first()?).filter(|other| all.len() == 1 && *other < free.len())
    };
    let linked =
        |index: usize, side: usize| only(index, side).filter(|other| only(*other, 1 - side).is_some());
    let appended = |index: usize| match &free[index].input {
        Op::Append(more) => &**more,
        Op::Get | Op::Put(_) => "",
    };
    let merged = (0..free.len())
        .filter(|index| linked(*index, 0).is_none())
        .filter_map(|first| {
            let mut call = free[first].clone();
            if matches!(call.input, Op::Append(_)) {
                // An append that no text has is only a part of another append.
                neighbours[first][0].first()?;
                let run = std::iter::successors(Some(first), |index| linked(*index, 1));
                call.input = Op::Append(String::from_iter(run.map(appended)).into());
            }
            Some(call)
        });
    Some(merged.collect())
}

/// Allocates value numbers.
struct Numbers(u32);

impl Numbers {
    fn allocate(&mut self) -> u32 {
        self.0 += 1;
        self.0 - 1
    }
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

    /// The value of the put and the appends that produce a text, if any do. Undecided if there are several
    /// ways. Uses dynamic programming from the end of the text.
    fn derive(&self, text: &str) -> Result<Option<(u32, Vec<u32>)>, Stop> {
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
        let mut found = None;
        for length in &self.put_lengths {
            let Some(put) = text.get(..*length).and_then(|start| self.puts.get(start)) else {
                continue;
            };
            match (rests[*length].0, &found) {
                (0, _) => {}
                (1, None) => {
                    let mut appends = Vec::new();
                    let mut at = *length;
                    while at < text.len() {
                        appends.push(rests[at].1);
                        at = rests[at].2;
                    }
                    found = Some((*put, appends));
                }
                _ => return Err(Stop::Undecided),
            }
        }
        Ok(found)
    }
}

fn lengths<'a>(texts: impl Iterator<Item = &'a &'a str>) -> Vec<usize> {
    let lengths: FxHashSet<usize> = texts.map(|text| text.len()).collect();
    lengths.into_iter().collect()
}
