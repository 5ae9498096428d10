//! The rules in `events`: which events a message contains, and where to find their keys, values and
//! revisions.

use super::{ERROR_CHARS_MAX, ReceivedEvent};
use crate::Invalid;
use crate::error::invalid;
use crate::validated::validated;
use crate::workload::condition::{Conditions, Pointer};
use crate::workload::result_location::ResultLocation;
use history::WatchEventKind;
use history::text::visible;
use schemars::JsonSchema;
use serde_json::Value;
use std::collections::BTreeMap;

/// The kind of an event.
#[derive(Debug, Clone, Copy, PartialEq, Eq, serde::Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum EventMeaning {
    /// The subscription covers every change after this revision.
    Subscribed,
    /// A key has a new value.
    Write,
    /// A key was deleted.
    Delete,
    /// All changes up to this revision have been sent.
    Progress,
    /// The system ends or rejects the subscription.
    End,
    /// A message to ignore, such as a heartbeat.
    Ignore,
}

#[derive(Debug, Clone)]
pub struct EventRule {
    pub each: Option<Pointer>,
    pub conditions: Conditions,
    pub event: EventMeaning,
    key: Option<ResultLocation>,
    value: Option<ResultLocation>,
    previous: Option<ResultLocation>,
    revision: Option<ResultLocation>,
    error: Option<Pointer>,
}

/// A rule that interprets the messages that satisfy its conditions.
#[derive(serde::Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, expecting = "a table")]
#[schemars(rename = "EventRule")]
struct RawRule {
    /// For messages with several events: a JSON pointer to the list of events. The other pointers are then
    /// relative to a list element.
    each: Option<Pointer>,
    /// Conditions: JSON pointers with the expected values, or { same_as = "/other" }.
    #[serde(default, rename = "where")]
    conditions: BTreeMap<Pointer, Value>,
    /// The kind of the event.
    event: EventMeaning,
    /// Location of the changed key. Default: the key of the subscription.
    key: Option<ResultLocation>,
    /// Location of the new value.
    value: Option<ResultLocation>,
    /// Location of the value before the change; { at = "/old", missing = "null" } if it may be missing.
    previous: Option<ResultLocation>,
    /// Location of the revision, offset or sequence number.
    revision: Option<ResultLocation>,
    /// Location of the reason why the subscription ended: a JSON pointer.
    error: Option<Pointer>,
}

validated!(EventRule from RawRule, "a table");

impl TryFrom<RawRule> for EventRule {
    type Error = Invalid;

    fn try_from(raw: RawRule) -> Result<Self, Invalid> {
        let event = raw.event;
        if event == EventMeaning::Write && raw.value.is_none() {
            return Err(invalid!("the event of a write needs the location of its `value`"));
        }
        let needs_revision = matches!(
            event,
            EventMeaning::Write | EventMeaning::Delete | EventMeaning::Progress
        );
        if needs_revision && raw.revision.is_none() {
            return Err(invalid!(
                "the event needs the location of its `revision`, offset or sequence number"
            ));
        }
        if raw.error.is_some() && event != EventMeaning::End {
            return Err(invalid!("`error` needs event \"end\""));
        }
        Ok(EventRule {
            each: raw.each,
            conditions: Conditions::try_from(raw.conditions)?,
            event,
            key: raw.key,
            value: raw.value,
            previous: raw.previous,
            revision: raw.revision,
            error: raw.error,
        })
    }
}

/// The result of applying a rule.
pub enum Read {
    Event(ReceivedEvent),
    End(String),
    Nothing,
}

impl EventRule {
    /// Reads the event from a message, or from an element of the message's event list.
    ///
    /// # Errors
    /// If a required field is missing or invalid.
    pub fn read(&self, document: &Value) -> Result<Read, Invalid> {
        let kind = match self.event {
            EventMeaning::Ignore => return Ok(Read::Nothing),
            EventMeaning::End => {
                let reason = self.error.as_ref().and_then(|at| document.pointer(&at.0));
                let reason = match reason {
                    Some(Value::String(text)) => visible(text, ERROR_CHARS_MAX),
                    _ => visible(&document.to_string(), ERROR_CHARS_MAX),
                };
                return Ok(Read::End(reason));
            }
            EventMeaning::Subscribed => WatchEventKind::Subscribed,
            EventMeaning::Write => WatchEventKind::Write,
            EventMeaning::Delete => WatchEventKind::Delete,
            EventMeaning::Progress => WatchEventKind::Progress,
        };
        let read = |at: &Option<ResultLocation>| {
            let read = at.as_ref().map(|at| at.read(Some(document), &Value::Null));
            read.transpose()
        };
        let revision = self.revision.as_ref().map(|at| at.read_revision(Some(document)));
        Ok(Read::Event(ReceivedEvent {
            kind,
            key: read(&self.key)?,
            value: read(&self.value)?.unwrap_or_default(),
            previous: read(&self.previous)?.filter(|previous| !previous.is_null()),
            revision: revision.transpose()?,
        }))
    }
}
