//! Short names for the keys of a stepped round. The true keys are large, so that the timed part never uses them.

use super::values::is_whole;
use regex::{Captures, Regex};
use std::sync::LazyLock;
use steps::{Action, KEYS_PER_ROUND, Trace};

/// A smaller key is readable, and could be confused with another number in a message.
const LARGE_KEY: u64 = 100_000;

/// Descriptors often put a `k` before the key.
static NUMBER: LazyLock<Regex> =
    LazyLock::new(|| Regex::new("k?([1-9][0-9]*)").expect("the pattern is valid"));

fn are_shortened(trace: &Trace) -> bool {
    trace.key >= LARGE_KEY && trace.has_keys()
}

/// `k3` for the key with the offset 3.
pub fn name(trace: &Trace, offset: u64) -> String {
    if are_shortened(trace) {
        format!("k{offset}")
    } else {
        trace.key.saturating_add(offset).to_string()
    }
}

/// The key with an offset as a value of a history: its [`name`], or its number if that is short.
pub fn value(trace: &Trace, offset: u64) -> serde_json::Value {
    if are_shortened(trace) {
        name(trace, offset).into()
    } else {
        trace.key.saturating_add(offset).into()
    }
}

/// Replaces each key of the round by its name.
pub fn shorten(trace: &Trace, text: &str) -> String {
    let replace = |found: &Captures<'_>| {
        let whole = found.get_match();
        let offset = found[1]
            .parse::<u64>()
            .ok()
            .and_then(|key| key.checked_sub(trace.key));
        let is_key = |offset: &u64| {
            *offset < KEYS_PER_ROUND
                && are_shortened(trace)
                && is_used(trace, *offset)
                && !is_other_field(&text[..whole.start()])
                && is_whole(&text[..whole.start()], &text[whole.end()..])
        };
        offset
            .filter(is_key)
            .map_or(whole.as_str().to_owned(), |offset| name(trace, offset))
    };
    NUMBER.replace_all(text, replace).into_owned()
}

/// Whether a call has this key, and no node has sent the same number before that call.
fn is_used(trace: &Trace, offset: u64) -> bool {
    let calls = trace
        .calls
        .iter()
        .filter(|call| call.key == offset)
        .map(|call| call.started);
    let fill = trace.steps.iter().position(|step| match step.action {
        Action::Fill {
            key, count, per_key, ..
        } => offset
            .checked_sub(key)
            .is_some_and(|it| it < count.div_ceil(per_key.max(1)) as u64),
        _ => false,
    });
    let number = (trace.key + offset).to_string();
    let Some(first) = calls.chain(fill).min() else {
        // The sample of a liveness check lacks some calls.
        return offset > 0 && trace.liveness_check.is_some();
    };
    let earlier = trace
        .messages
        .iter()
        .take_while(|message| message.sent < first.min(trace.lead_up()));
    !earlier
        .filter_map(|message| message.text.as_ref())
        .any(|text| text.contains(&number))
}

/// Whether a text ends with the name of a field for a ballot, a position or a time.
fn is_other_field(before: &str) -> bool {
    const ENDINGS: [&str; 12] = [
        "ballot", "term", "round", "epoch", "index", "slot", "seq", "time", "timeout", "_id", "_ms", "_ns",
    ];
    let name = before.trim_end_matches(['=', ':', '"', ' ']);
    let name = name
        .rsplit([' ', '"'])
        .next()
        .unwrap_or_default()
        .to_ascii_lowercase();
    name == "id" || !name.contains("key") && ENDINGS.iter().any(|ending| name.ends_with(ending))
}

/// Says which key a name stands for, so that a reader can search the history and the logs.
pub fn note(trace: &Trace) -> Option<String> {
    let has_key = trace.is_violation && trace.disagreement.is_none();
    let offset = if has_key { trace.violated_key } else { 1 };
    let key = trace.key.saturating_add(offset);
    are_shortened(trace)
        .then(|| format!("Keys have short names: k{offset} stands for the key {key} of the history."))
}
