//! Logs with offsets, as in Jepsen's tests of Kafka and Redpanda and in Maelstrom's `kafka`.
//!
//! A `send` returns the offset of its message. A `poll` returns messages with their offsets, starting at the
//! client's position in each assigned log. A client either assigns logs to itself, or calls `subscribe` and
//! lets the system assign them. A transaction `txn` contains several sends and polls. It does not matter when
//! a message is polled, but:
//!
//! * an offset has one message, and a message has one offset;
//! * no client skips messages, goes back, or receives a message twice, unless it has assigned the log to
//!   itself again. After a `subscribe`, this rule applies only within a poll, since the system may reassign
//!   logs at any time;
//! * the messages of one client to one log keep their order;
//! * no client polls a message of an uncommitted transaction, not even within that transaction;
//! * every acknowledged message is polled by some client, at the latest when all logs are read from the
//!   beginning at the end of the test.
//!
//! Inputs and outputs use Jepsen's format: lists of `["send", log, message]` and `["poll"]`, which return
//! `["send", log, [offset, message]]` and `["poll", {log: [[offset, message], ...]}]`. `[log, ...]` is the
//! argument of a subscribe, and of an assign that continues at the client's position or the committed offset.
//! As an extension, `{log: offset, ...}` starts at the given offsets.
//!
//! Read next: `read` for how a history becomes [`Logs`].

pub(crate) mod definition;
mod polls;
mod read;

pub use read::{read_out, response_problem};

use crate::CheckError;
use crate::model::anomalies::{Anomaly, marked, marked_pair, through};
use crate::proof::format::plain;
use definition::kinds;
use history::{History, Outcome};
use read::Logs;

/// Returns all anomalies, the worst kinds first.
pub fn anomalies(history: &History) -> Result<Vec<Anomaly>, CheckError> {
    let logs = Logs::read(history)?;
    // Until all logs have been read at the end of a run, a missing message may still be polled.
    let is_over = history::timeline::phases(history).is_empty() || !read_out(history).is_empty();
    let mut anomalies = Vec::new();
    if is_over {
        anomalies.extend(never_polled(history, &logs));
    }
    anomalies.extend(divergent(history, &logs));
    anomalies.extend(duplicated(&logs));
    anomalies.extend(unexpected(history, &logs));
    anomalies.extend(precommitted(history, &logs));
    anomalies.extend(polls::anomalies(history, &logs));
    anomalies.extend(sent_backwards(history, &logs));
    Ok(anomalies)
}

/// Finds acknowledged messages that were never polled. Such a message is *lost* if a later message was
/// polled, and *unseen* otherwise.
fn never_polled(history: &History, logs: &Logs) -> Vec<Anomaly> {
    let (mut lost, mut unseen) = (Vec::new(), Vec::new());
    for log in &logs.logs {
        let polled = logs
            .messages_of(log)
            .filter_map(|message| Some((message.first?, message.reader?)));
        let last_polled = polled.max_by_key(|(position, _)| *position);
        for message in logs.messages_of(log).filter(|message| message.reader.is_none()) {
            let Some(sender) = message.acknowledged else {
                continue;
            };
            let sent = format!(
                "Message {} of log {}{} was acknowledged at offset {}",
                marked(&message.text),
                plain(&log.name),
                through(history, sender),
                log.offset(message.first),
            );
            match last_polled.filter(|(position, _)| message.last <= Some(*position)) {
                Some((position, reader)) => lost.push(Anomaly {
                    kind: kinds::LOST_WRITE,
                    sentence: format!(
                        "{sent} and never polled, though offset {} was.",
                        log.offset(Some(position))
                    ),
                    rule: "Every acknowledged message before a polled one is polled by some client.",
                    operations: vec![sender, reader],
                }),
                None => unseen.push(Anomaly {
                    kind: kinds::UNSEEN,
                    sentence: format!("{sent}, and no poll ever returned it."),
                    rule: "Every acknowledged message is eventually polled by some client.",
                    operations: vec![sender],
                }),
            }
        }
    }
    lost.append(&mut unseen);
    lost
}

/// Offsets with several messages.
fn divergent(history: &History, logs: &Logs) -> Vec<Anomaly> {
    let mut divergent = Vec::new();
    for log in &logs.logs {
        for (offset, messages) in &log.offsets {
            let [(one, by_one), (other, by_other), ..] = messages.as_slice() else {
                continue;
            };
            let [first, second] = [one, other].map(|message| &logs.messages[*message as usize].text);
            let [first, second] = marked_pair(first, second);
            divergent.push(Anomaly {
                kind: kinds::INCONSISTENT_OFFSETS,
                sentence: format!(
                    "Offset {offset} of log {} is message {first}{} and message {second}{}.",
                    plain(&log.name),
                    through(history, *by_one),
                    through(history, *by_other),
                ),
                rule: "An offset of a log has one message, the same for all clients.",
                operations: vec![*by_one, *by_other],
            });
        }
    }
    divergent
}

/// Messages at several offsets.
fn duplicated(logs: &Logs) -> Vec<Anomaly> {
    let mut duplicated = Vec::new();
    for log in &logs.logs {
        for message in logs.messages_of(log) {
            let [Some(first), Some(second)] = message.offsets else {
                continue;
            };
            duplicated.push(Anomaly {
                kind: kinds::DUPLICATE,
                sentence: format!(
                    "Message {} of log {} was sent once and is at offset {} and at offset {}.",
                    marked(&message.text),
                    plain(&log.name),
                    first.0,
                    second.0,
                ),
                rule: "A message that was sent once is in its log once.",
                operations: vec![first.1, second.1],
            });
        }
    }
    duplicated
}

/// Messages that were polled although they were never sent, or the send failed.
fn unexpected(history: &History, logs: &Logs) -> Vec<Anomaly> {
    let mut unexpected = Vec::new();
    for log in &logs.logs {
        for message in logs.messages_of(log) {
            let Some(reader) = message.reader else { continue };
            let (text, name) = (marked(&message.text), plain(&log.name));
            let through = through(history, reader);
            match message.sender {
                None => unexpected.push(Anomaly {
                    kind: kinds::UNSENT,
                    sentence: format!("Message {text} of log {name} was polled{through}, but never sent."),
                    rule: "A log contains only messages that were sent to it.",
                    operations: vec![reader],
                }),
                Some(sender) if history.operations[sender as usize].outcome == Outcome::Fail => {
                    unexpected.push(Anomaly {
                        kind: kinds::ABORTED_READ,
                        sentence: format!(
                            "Message {text} of log {name} was polled{through}, but its send had failed."
                        ),
                        rule: "A failed send leaves no message.",
                        operations: vec![sender, reader],
                    });
                }
                Some(_) => {}
            }
        }
    }
    unexpected
}

/// Finds messages that were polled by the transaction that sent them.
fn precommitted(history: &History, logs: &Logs) -> Vec<Anomaly> {
    let mut precommitted = Vec::new();
    for poll in &logs.polls {
        for (log, messages) in &poll.messages {
            let own = messages
                .iter()
                .map(|message| &logs.messages[*message as usize])
                .find(|message| message.sender == Some(poll.operation));
            precommitted.extend(own.map(|message| Anomaly {
                kind: kinds::PRECOMMITTED_READ,
                sentence: format!(
                    "A transaction{} polled message {} of log {}, which it had sent itself.",
                    through(history, poll.operation),
                    marked(&message.text),
                    plain(&logs.logs[*log as usize].name),
                ),
                rule: "A message can be polled once its transaction has committed.",
                operations: vec![poll.operation],
            }));
        }
    }
    precommitted
}

/// Finds messages of one client that have offsets in the opposite order of their sends.
fn sent_backwards(history: &History, logs: &Logs) -> Vec<Anomaly> {
    let mut backwards = Vec::new();
    for (earlier, later) in logs.successive_sends(history) {
        let message = |number: u32| &logs.messages[number as usize];
        let (first, second) = (message(earlier.message), message(later.message));
        if let (Some(first_position), Some(second_position)) = (first.position(), second.position())
            && second_position <= first_position
        {
            let log = &logs.logs[earlier.log as usize];
            backwards.push(Anomaly {
                kind: kinds::NONMONOTONIC_SEND,
                sentence: format!(
                    "Client {} sent {} and then {} to log {}, but they are at offsets {} and {}.",
                    history.client(&history.operations[earlier.operation as usize]),
                    marked(&first.text),
                    marked(&second.text),
                    plain(&log.name),
                    log.offset(first.first),
                    log.offset(second.first),
                ),
                rule: "The messages of one client to one log keep their order.",
                operations: vec![earlier.operation, later.operation],
            });
        }
    }
    backwards
}

#[cfg(test)]
mod tests;
