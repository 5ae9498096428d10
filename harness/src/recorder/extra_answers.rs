//! Records which answers may belong to earlier requests, because the system has sent an extra one.

use super::Recorder;
use crate::process::mutex::lock;
use history::Note;
use nemesis::Journal;
use std::collections::BTreeMap;
use std::time::Instant;

/// What is known about extra answers in a run.
#[derive(Debug, Default)]
pub(super) struct ExtraAnswers {
    is_any_seen: bool,
    /// Until the first one: by client, the earliest time since which its answers are in doubt.
    doubts: BTreeMap<u64, Instant>,
}

impl Recorder {
    /// Records that a client had an extra answer, so that its answers since then may belong to earlier
    /// requests. So may all answers that were in doubt.
    pub fn note_extra_answer(&self, client: u64, since: Instant) {
        let doubts = {
            let known = &mut lock(&self.state).extra_answers;
            known.is_any_seen = true;
            std::mem::take(&mut known.doubts)
        };
        for (client, since) in [(client, since)].into_iter().chain(doubts) {
            self.note_unknown_answers(client, since);
        }
    }

    /// Takes note of a connection that ended before an extra answer could show. That is recorded only
    /// if any client has one, earlier or later.
    pub fn doubt_answers(&self, client: u64, since: Instant) {
        let mut state = lock(&self.state);
        if state.extra_answers.is_any_seen {
            drop(state);
            return self.note_unknown_answers(client, since);
        }
        let earliest = state.extra_answers.doubts.entry(client).or_insert(since);
        *earliest = since.min(*earliest);
    }

    /// Whether any client has had an extra answer.
    pub fn has_extra_answers(&self) -> bool {
        lock(&self.state).extra_answers.is_any_seen
    }

    fn note_unknown_answers(&self, client: u64, since: Instant) {
        let since_ns = since.saturating_duration_since(self.epoch).as_nanos();
        let since_ns = u64::try_from(since_ns).unwrap_or(u64::MAX);
        self.note(Note::ExtraAnswer { client, since_ns });
    }
}
