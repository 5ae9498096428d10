//! Finds and combines the notes of one kind in a history. [`crate::timeline`] does that for faults, phases and primaries.

use crate::note::{Comparison, ConsoleNote, Fallback, LoopbackCall};
use crate::{History, Note, notes};

impl ConsoleNote {
    /// The first such request that was open at some time of a period, preferably one with a line and without a response. Its
    /// node may be healthy, so the failures of the later requests prove no stall. `is_answered` tells whether a response came.
    pub fn open_during(history: &History, (from_ns, to_ns): (u64, u64)) -> Option<ConsoleNote> {
        let mut requests: Vec<(ConsoleNote, u64, u64)> = Vec::new();
        for &(time_ns, ref note) in &history.notes {
            let Note::Console(note) = note else { continue };
            if !note.is_answered {
                requests.push((note.clone(), time_ns, u64::MAX));
            } else if let Some((request, _, end_ns)) = requests.iter_mut().rfind(|it| it.0.node == note.node)
            {
                (request.is_answered, *end_ns) = (true, time_ns);
            }
        }
        requests.retain(|&(_, start_ns, end_ns)| start_ns <= to_ns && from_ns <= end_ns);
        let requests = requests.into_iter().map(|(request, ..)| request);
        requests.min_by_key(|it| (it.is_answered, it.line.is_none()))
    }

    /// The first such request that never got a response.
    pub fn unanswered(history: &History) -> Option<ConsoleNote> {
        ConsoleNote::open_during(history, (u64::MAX, u64::MAX))
    }
}

impl Fallback {
    /// The first fallback of a run.
    pub fn of(history: &History) -> Option<Fallback> {
        notes!(history, Fallback).next().cloned()
    }
}

impl LoopbackCall {
    /// The first such call of a run.
    pub fn of(history: &History) -> Option<LoopbackCall> {
        notes!(history, LoopbackCall).next().cloned()
    }
}

impl Comparison {
    /// The sum of all comparisons of a run. `None` if its descriptor has no patterns.
    pub fn of(history: &History) -> Option<Comparison> {
        notes!(history, Agreement).cloned().reduce(Comparison::plus)
    }
}
