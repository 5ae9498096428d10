//! Pairs the recorded messages with the messages of a cut round. Twins have the same cause and the same link, but their
//! contents may differ in any way.

use std::cmp::Reverse;
use std::collections::{HashMap, HashSet};

use crate::content::Content;
use crate::trace::{Fate, Message, Trace};

#[derive(Default)]
pub(super) struct Twins {
    /// By the index of the recorded message.
    twins: HashMap<usize, usize>,
    /// The new messages that have had a twin.
    paired: HashSet<usize>,
}

impl Twins {
    pub(super) fn of(&self, recorded: usize) -> Option<usize> {
        self.twins.get(&recorded).copied()
    }

    pub(super) fn held(&self, recorded: usize, now: &Trace) -> Option<usize> {
        self.of(recorded)
            .filter(|&it| now.messages[it].fate == Fate::Held)
    }

    pub(super) fn is_paired(&self, message: usize) -> bool {
        self.paired.contains(&message)
    }

    /// Pairs the messages of a recorded step with the messages of the last new step, the most similar first.
    pub(super) fn pair(&mut self, original: &Trace, step: usize, now: &Trace) {
        let left_by = |trace: &Trace, step: usize| {
            let is_left = |&it: &usize| trace.messages[it].fate != Fate::Delivered(step);
            let left = trace.indexes_sent_in(step).filter(is_left);
            Vec::from_iter(left.map(|it| (it, link(&trace.messages[it]), Content::of(&trace.messages[it]))))
        };
        let (new, mut pairs) = (left_by(now, now.steps.len() - 1), Vec::new());
        for (recorded, link, content) in left_by(original, step) {
            for (index, _, other) in new.iter().filter(|it| it.1 == link) {
                pairs.push((Reverse(content.similarity(other)), recorded, *index));
            }
        }
        pairs.sort_unstable();
        for (_, recorded, index) in pairs {
            if !self.twins.contains_key(&recorded) && self.paired.insert(index) {
                self.twins.insert(recorded, index);
            }
        }
    }

    /// Lets the messages of a recorded step get other twins, because the step is repeated.
    pub(super) fn forget(&mut self, original: &Trace, step: usize) {
        for recorded in original.indexes_sent_in(step) {
            self.twins.remove(&recorded);
        }
    }

    /// The held twin of a message. Without a twin, the oldest similar message that is held, has no twin either, and was sent
    /// before the step `end`.
    pub(super) fn find(&self, original: &Trace, recorded: usize, now: &Trace, end: usize) -> Option<usize> {
        if self.of(recorded).is_some() {
            return self.held(recorded, now);
        }
        let recorded = &original.messages[recorded];
        let mut messages = now.messages.iter().enumerate();
        let found = messages.find(|(index, it)| {
            it.fate == Fate::Held
                && it.sent < end
                && link(it) == link(recorded)
                && !self.is_paired(*index)
                && is_alike(it, recorded)
        });
        found.map(|(index, _)| index)
    }

    /// Whether a recorded message has a twin, or a similar message can stand in for it.
    pub(super) fn has_any(&self, original: &Trace, recorded: usize, now: &Trace) -> bool {
        self.of(recorded).is_some() || self.find(original, recorded, now, now.steps.len()).is_some()
    }
}

fn link(message: &Message) -> (usize, usize) {
    (message.from, message.to)
}

/// Whether two messages seem to have one type, with any number of entries.
pub(super) fn is_alike(first: &Message, second: &Message) -> bool {
    let (first, second) = (Content::of(first), Content::of(second));
    first.type_hash() == second.type_hash()
        || first.resembles(&second)
        || first.extends(&second)
        || second.extends(&first)
}

pub(super) fn similarity(first: &Message, second: &Message) -> u32 {
    Content::of(first).similarity(&Content::of(second))
}
