//! Reconstructs the legal order from a configuration's trail, which records only the calls that changed the
//! register, and when.
//!
//! A read is placed where the search let it take effect: at its invocation, or as soon as the register had
//! its value. A hidden (never observed) write is placed just before the first plain write after its
//! invocation.

use super::sweep::Effect;
use crate::models::register::op_table::{Action, INITIAL, OpTable};
use rustc_hash::FxHashMap;

/// Builds the order. `ends` holds the calls that took effect, in completion order. `effects` holds the calls
/// that changed the register, each with the completion that needed it.
pub fn order(table: &OpTable, ends: &[u32], effects: &[Effect]) -> Vec<u32> {
    let mut hidden = vec![true; table.entries.len()];
    for (_, index) in effects {
        hidden[*index as usize] = false;
    }
    let mut effects = effects.iter().peekable();
    let mut replay = Replay {
        table,
        order: Vec::with_capacity(table.entries.len()),
        value: INITIAL,
        readers: FxHashMap::default(),
        failed: Vec::new(),
        hidden: Vec::new(),
    };
    let mut begun = 0;
    for ending in ends {
        let complete = table.entries[*ending as usize].complete;
        while let Some(entry) = table.entries.get(begun)
            && entry.invoke < complete
        {
            if entry.is_required() {
                replay.begin(begun as u32, hidden[begun]);
            }
            begun += 1;
        }
        while let Some((_, index)) = effects.next_if(|(event, _)| *event == complete) {
            replay.change(*index);
        }
    }
    replay.order
}

struct Replay<'a> {
    table: &'a OpTable,
    order: Vec<u32>,
    value: u32,
    /// The pending reads of each value.
    readers: FxHashMap<u32, Vec<u32>>,
    /// Failed compare-and-sets that are waiting for the register to differ from their expected value.
    failed: Vec<u32>,
    /// Pending writes that are never seen.
    hidden: Vec<u32>,
}

impl Replay<'_> {
    fn begin(&mut self, index: u32, is_hidden: bool) {
        match self.table.entries[index as usize].action {
            Action::Read(value) if value != self.value => self.readers.entry(value).or_default().push(index),
            Action::FailedCas(value) if value == self.value => self.failed.push(index),
            Action::Write(_) if is_hidden => self.hidden.push(index),
            Action::Write(_) | Action::Cas(..) => {}
            Action::Noop | Action::Read(_) | Action::FailedCas(_) => self.order.push(index),
        }
    }

    fn change(&mut self, index: u32) {
        let action = self.table.entries[index as usize].action;
        if matches!(action, Action::Write(_)) {
            self.order.append(&mut self.hidden);
        }
        self.order.push(index);
        let Some(value) = action.written() else { return };
        if value != self.value {
            self.value = value;
            self.order.append(&mut self.failed);
        }
        if let Some(readers) = self.readers.get_mut(&value) {
            self.order.append(readers);
        }
    }
}
