//! The lines of subscriptions: their beginning, their events, and their end.

mod request;

use super::super::builder::SubscriptionLine;
use super::super::fields::{Fields, parse};
use super::super::mapping::Mapping;
use super::super::{Problem, printable};
use super::{intern, refuse_synonym, text_field};
use crate::subscription::{WATCH, WatchEvent, WatchEventKind};
use crate::{EventType, Value, Values};
use request::Request;

/// The first or the last line of a subscription.
pub fn begin_or_end(
    fields: &Fields<'_>,
    kind: EventType,
    line: &[u8],
    values: &mut Values,
    mapping: &Mapping,
) -> Result<SubscriptionLine, Problem> {
    let value = fields.non_null("value");
    if kind != EventType::Invoke {
        if kind == EventType::Ok && value.is_some() {
            return Err(Problem::semantic(format!(
                "a completed `{WATCH}` has a value; record each of its events on a separate line, with the type \
                 `event`"
            )));
        }
        let error = text_field(fields, "error").map(Box::from);
        return Ok(SubscriptionLine::End { kind, error });
    }
    refuse_synonym(fields, "key")?;
    let request = Request::parse(fields, mapping)?;
    let key = intern(fields.non_null("key"), line, values)?;
    Ok(SubscriptionLine::Begin {
        key: request.keys(key, values)?,
        from: request.from,
        node: text_field(fields, "node"),
    })
}

/// An event of a subscription, still without its process and its time.
pub fn event(
    fields: &Fields<'_>,
    line: &[u8],
    values: &mut Values,
    mapping: &Mapping,
) -> Result<SubscriptionLine, Problem> {
    let name: Option<String> = fields.non_null("f").and_then(parse);
    let name = name.as_deref().map(|name| mapping.function(name));
    let kind = name.and_then(WatchEventKind::from_name).ok_or_else(|| {
        let known = WatchEventKind::ALL.map(WatchEventKind::name);
        Problem::semantic(format!(
            "an event of a subscription has the function `{}`; expected {} (rename others with --map, such as --map \
             put=write)",
            printable(name.unwrap_or_default()),
            crate::text::listed(&known, "or")
        ))
    })?;
    if kind.is_change() {
        refuse_synonym(fields, "key")?;
    }
    let value = intern(fields.non_null("value"), line, values)?;
    if kind == WatchEventKind::Write && fields.get("value").is_none() {
        refuse_synonym(fields, "value")?;
        return Err(Problem::semantic("the event of a write has no field `value`"));
    }
    let revision = revision(fields);
    // Without a revision, the event cannot be placed among the changes.
    if revision.is_none() && (kind != WatchEventKind::Subscribed || fields.watch_field("revision").is_some())
    {
        return Err(Problem::semantic(
            "the event has no `revision`, which must be a whole number up to 2^64 - 1: its revision, offset or sequence \
             number",
        ));
    }
    let previous = intern(fields.watch_field("previous"), line, values)?;
    Ok(SubscriptionLine::Event(WatchEvent {
        subscription: 0,
        event: 0,
        time_ns: 0,
        kind,
        has_more: fields.watch_field("more") == Some("true"),
        key: intern(fields.non_null("key"), line, values)?.unwrap_or(Value::NULL),
        value: value.unwrap_or(Value::NULL),
        previous: previous.unwrap_or(Value::NULL),
        revision: revision.unwrap_or(0),
    }))
}

/// The revision of a line, given as a number or a numeric string. A `revision` field with other content is
/// assumed to mean something else.
pub fn revision(fields: &Fields<'_>) -> Option<u64> {
    let json = fields.watch_field("revision")?;
    parse::<u64>(json).or_else(|| parse::<String>(json)?.parse().ok())
}
