//! Checks that each client polls the messages of a log in order and without gaps.

use super::definition::kinds;
use super::read::{Logs, Position};
use crate::Kind;
use crate::model::anomalies::{Anomaly, marked};
use crate::proof::format::plain;
use history::History;
use rustc_hash::{FxHashMap, FxHashSet};
use std::collections::BTreeMap;

/// Returns polls that skipped messages, and then polls that went back or repeated a message.
pub fn anomalies(history: &History, logs: &Logs) -> Vec<Anomaly> {
    let process = |operation: u32| history.operations[operation as usize].process;
    // The last polled message and the poll that returned it, by process and log.
    let mut last: FxHashMap<u32, BTreeMap<u32, (u32, u32)>> = FxHashMap::default();
    // Processes that have subscribed, so that the system assigns their logs.
    let mut subscribed: FxHashSet<u32> = FxHashSet::default();
    let mut assigns = logs.assigns.iter().peekable();
    let mut anomalies = Vec::new();
    for poll in &logs.polls {
        while let Some(assign) = assigns.next_if(|assign| assign.operation < poll.operation) {
            let client = process(assign.operation);
            let is_kept = |log: &u32| assign.position == Position::Kept && assign.logs.contains(log);
            last.entry(client).or_default().retain(|log, _| is_kept(log));
            match assign.position {
                Position::ChosenBySystem => _ = subscribed.insert(client),
                Position::Kept | Position::Given => _ = subscribed.remove(&client),
            }
        }
        let last = last.entry(process(poll.operation)).or_default();
        if logs.polls_without_result.binary_search(&poll.operation).is_ok() {
            // The client has moved on by an unknown number of messages.
            last.clear();
            continue;
        }
        for (log, messages) in &poll.messages {
            let mut before = last.get(log).copied();
            for message in messages {
                let next = (*message, poll.operation);
                anomalies.extend(before.and_then(|previous| wrong_step(history, logs, *log, previous, next)));
                before = Some(next);
            }
            if !subscribed.contains(&process(poll.operation)) {
                last.extend(before.map(|last| (*log, last)));
            }
        }
    }
    anomalies.sort_by_key(|anomaly| ![kinds::INT_POLL_SKIP, kinds::POLL_SKIP].contains(&anomaly.kind));
    anomalies
}

/// Compares two consecutive messages that a client polled, each paired with the poll that returned it. `None`
/// if the second follows the first in the log, or if either has no unique position.
fn wrong_step(
    history: &History,
    logs: &Logs,
    log: u32,
    previous: (u32, u32),
    next: (u32, u32),
) -> Option<Anomaly> {
    let position = |message: u32| logs.messages[message as usize].position();
    let (before, after) = (position(previous.0)?, position(next.0)?);
    if after == before + 1 {
        return None;
    }
    let (log, polls) = (&logs.logs[log as usize], [previous.1, next.1]);
    let client = history.client_name(&history.operations[next.1 as usize]);
    let (name, offset) = (plain(&log.name), log.offset(Some(after)));
    let when = if after == before {
        "twice".to_owned()
    } else {
        format!("after offset {}", log.offset(Some(before)))
    };
    let polled = format!("Client {client} polled offset {offset} of log {name} {when}");
    let kind = |internal: Kind, external: Kind| if polls[0] == polls[1] { internal } else { external };
    if after <= before {
        let rule = "The offsets that a client polls grow, unless it assigns the log to itself again.";
        let kind = kind(kinds::INT_NONMONOTONIC_POLL, kinds::NONMONOTONIC_POLL);
        return Some(kind.anomaly(format!("{polled}."), rule, &polls));
    }
    let skipped = log.offsets.get(log.offset_at.get(before + 1)?)?;
    let skipped = &logs.messages[skipped.first()?.0 as usize];
    let sentence = format!(
        "{polled}, and skipped message {} in between.",
        marked(&skipped.text)
    );
    let rule = "A client polls every message of a log that it has assigned to itself, in order.";
    let operations = [&polls[..], skipped.acknowledged.as_slice()].concat();
    Some(kind(kinds::INT_POLL_SKIP, kinds::POLL_SKIP).anomaly(sentence, rule, &operations))
}
