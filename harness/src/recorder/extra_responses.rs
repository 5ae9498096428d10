//! Records which responses may belong to earlier requests, because the system has sent an extra response.

use super::Recorder;
use crate::process::mutex::lock;
use history::Note;
use nemesis::Journal;
use std::collections::BTreeMap;
use std::time::Instant;

/// The state of extra-response tracking in a run.
#[derive(Debug, Default)]
pub(super) struct ExtraResponses {
    is_any_seen: bool,
    /// For each client, the earliest time since which its responses are unreliable. Collected only until the
    /// first extra response.
    unreliable_since: BTreeMap<u64, Instant>,
}

impl Recorder {
    /// Records that a client received an extra response, so that its responses since `since` may belong to
    /// earlier requests. The same then applies to all responses that were marked unreliable.
    pub fn note_extra_response(&self, client: u64, since: Instant) {
        let unreliable_since = {
            let known = &mut lock(&self.state).extra_responses;
            known.is_any_seen = true;
            std::mem::take(&mut known.unreliable_since)
        };
        for (client, since) in [(client, since)].into_iter().chain(unreliable_since) {
            self.note_unreliable_responses(client, since);
        }
    }

    /// Marks the responses of a connection that ended before an extra response could be detected. The history
    /// records this only if some client receives an extra response, earlier or later.
    pub fn mark_responses_unreliable(&self, client: u64, since: Instant) {
        let mut state = lock(&self.state);
        if state.extra_responses.is_any_seen {
            drop(state);
            return self.note_unreliable_responses(client, since);
        }
        let earliest = state
            .extra_responses
            .unreliable_since
            .entry(client)
            .or_insert(since);
        *earliest = since.min(*earliest);
    }

    /// Whether any client has received an extra response.
    pub fn has_extra_responses(&self) -> bool {
        lock(&self.state).extra_responses.is_any_seen
    }

    fn note_unreliable_responses(&self, client: u64, since: Instant) {
        let since_ns = since.saturating_duration_since(self.epoch).as_nanos();
        let since_ns = u64::try_from(since_ns).unwrap_or(u64::MAX);
        self.note(Note::ExtraAnswer { client, since_ns });
    }
}
