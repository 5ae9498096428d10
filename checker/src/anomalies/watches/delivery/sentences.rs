//! One sentence for each broken promise, with the client, the key and the revision.

use super::super::changes::Change;
use super::super::{about, described, described_without_key, key_name, receiver, value};
use super::{BEFORE_START, EARLY_PROGRESS, OUT_OF_ORDER, REPEATED, RESUME_GAP, SPLIT};
use crate::proof::format::timestamp;
use history::text::capitalized;
use history::{History, Subscription, Value, WatchEvent, WatchEventKind};

/// The rule that no promise has to state.
pub const OWN_KEYS: &str = "A subscription receives only the events of its own keys.";
/// The part of `bookmarkable` that makes it safe to resume from a note.
pub const PROGRESS_GROWS: &str =
    "The revision of a progress note is at least that of every earlier event and note.";

/// The sentences about one subscription.
#[derive(Clone, Copy)]
pub struct Sentences<'h> {
    pub history: &'h History,
    pub subscription: &'h Subscription,
}

impl Sentences<'_> {
    fn about(self) -> String {
        capitalized(&about(self.history, self.subscription))
    }

    /// The change in the words of the subscription: one to a single key need not name it.
    fn change(self, change: &Change) -> String {
        match self.subscription.key == Some(change.key) {
            true => described_without_key(self.history, change),
            false => described(self.history, change),
        }
    }

    /// An event that should not have come, or not then. `last` is the highest revision that had come
    /// before.
    pub fn event(self, code: &'static str, event: &WatchEvent, last: u64) -> String {
        let (about, revision) = (self.about(), event.revision);
        let change = self.change(&Change {
            revision,
            key: event.key,
            value: event.value,
            writer: None,
            is_acknowledged: false,
            first_event: None,
            known_ns: event.time_ns,
        });
        match code {
            BEFORE_START => format!("{about}, but received {change}."),
            REPEATED => format!("{about} and received {change} twice."),
            OUT_OF_ORDER => format!("{about} and received {change} after an event of revision {last}."),
            SPLIT => {
                format!("{about} and received the transaction of revision {revision} in several messages.")
            }
            EARLY_PROGRESS => {
                format!("{about} and received {change} after a note that everything up to then had come.")
            }
            _ => format!("{about} and received {change}."),
        }
    }

    /// A change that never came, although `event` did.
    pub fn gap(self, code: &'static str, change: &Change, event: &WatchEvent) -> String {
        let missing = format!("{} and never received {}", self.about(), self.change(change));
        let revision = event.revision;
        match event.kind {
            WatchEventKind::Progress => {
                format!("{missing}, but a note that everything up to revision {revision} had come.")
            }
            _ if code == RESUME_GAP => format!("{missing}: it began with revision {revision}."),
            _ => format!("{missing}."),
        }
    }

    /// A revision that had two changes, of which only `instead` came.
    pub fn other_change(self, change: &Change, instead: &Change) -> String {
        let others = match change.first_event {
            Some(event) => format!("client {} received", receiver(self.history, event)),
            None => "somebody was told of".to_owned(),
        };
        let [change, instead] = [change, instead].map(|change| described(self.history, change));
        format!("{} and received {instead}, but {others} {change}.", self.about())
    }

    pub fn undelivered(self, change: &Change) -> String {
        format!(
            "{} until {} and never received {}, which was known at {}.",
            self.about(),
            timestamp(self.subscription.end_ns),
            self.change(change),
            timestamp(change.known_ns)
        )
    }

    /// A progress note that came after an `earlier` event or note with a higher `revision`.
    pub fn progress_back(self, note: &WatchEvent, earlier: &str, revision: u64) -> String {
        format!(
            "{} and received a progress note of revision {} after {earlier} of revision {revision}.",
            self.about(),
            note.revision
        )
    }

    /// The first event of a key, with a previous value that the key cannot have had then.
    pub fn impossible_previous(self, event: &WatchEvent) -> String {
        format!(
            "{} and was told that {} was {} before revision {}, but no write explains that.",
            self.about(),
            key_name(self.history, event.key),
            value(self.history, event.previous),
            event.revision
        )
    }

    /// An event that names another value before than the last event did.
    pub fn other_previous(self, event: &WatchEvent, known: Value) -> String {
        format!(
            "{}: before revision {}, {} was {}, but the last event was {}.",
            self.about(),
            event.revision,
            key_name(self.history, event.key),
            value(self.history, event.previous),
            value(self.history, known)
        )
    }
}
