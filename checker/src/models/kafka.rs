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
mod final_polls;
mod polls;
mod read;

pub use final_polls::unchecked_messages;
pub use read::{read_out, response_problem};

use crate::CheckError;
use crate::model::anomalies::{Anomaly, marked, marked_pair, through};
use crate::proof::format::plain;
use crate::verdict::sentence::lower_first;
use definition::kinds;
use final_polls::FinalPolls;
use history::{History, Outcome};
use read::{Log, Logs, Message};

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

    let messages = || {
        logs.logs
            .iter()
            .flat_map(|log| logs.messages_of(log).map(move |it| (log, it)))
    };
    anomalies.extend(messages().filter_map(|(log, message)| duplicated(log, message)));
    anomalies.extend(messages().filter_map(|(log, message)| unexpected(history, log, message)));
    anomalies.extend(precommitted(history, &logs));
    anomalies.extend(polls::anomalies(history, &logs));
    anomalies.extend(sent_backwards(history, &logs));
    Ok(anomalies)
}

/// Finds acknowledged messages that were never polled. Such a message is *lost* if a later message was
/// polled, and *unseen* otherwise.
fn never_polled(history: &History, logs: &Logs) -> Vec<Anomaly> {
    let (mut lost, mut unseen) = (Vec::new(), Vec::new());
    let final_polls = FinalPolls::new(history, logs);
    for (index, log) in logs.logs.iter().enumerate() {
        let polled = logs
            .messages_of(log)
            .filter_map(|message| Some((message.first?, message.reader?)));
        let last_polled = polled.max_by_key(|(position, _)| *position);
        for message in logs.messages_of(log).filter(|message| message.reader.is_none()) {
            let Some(sender) = message.acknowledged else {
                continue;
            };
            if final_polls.may_have_returned(history, message) {
                continue;
            }
            let (through, offset) = (through(history, sender), log.offset(message.first));
            let sent = format!(
                "{}{through} was acknowledged at offset {offset}",
                named(log, message)
            );
            if let Some((position, reader)) =
                last_polled.filter(|(position, _)| message.last <= Some(*position))
            {
                let polled = log.offset(Some(position));
                let sentence = format!("{sent} and never polled, though offset {polled} was.");
                let rule = "Every acknowledged message before a polled one is polled by some client.";
                lost.push(kinds::LOST_WRITE.anomaly(sentence, rule, &[sender, reader]));
            } else if final_polls.have_read(index) {
                let sentence = format!("{sent}, and no poll ever returned it.");
                let rule = "Every acknowledged message is eventually polled by some client.";
                unseen.push(kinds::UNSEEN.anomaly(sentence, rule, &[sender]));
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
            let (name, [a, b]) = (
                plain(&log.name),
                [*by_one, *by_other].map(|it| through(history, it)),
            );
            let sentence =
                format!("Offset {offset} of log {name} is message {first}{a} and message {second}{b}.");
            let rule = "An offset of a log has one message, the same for all clients.";
            divergent.push(kinds::INCONSISTENT_OFFSETS.anomaly(sentence, rule, &[*by_one, *by_other]));
        }
    }
    divergent
}

/// A message at several offsets.
fn duplicated(log: &Log, message: &Message) -> Option<Anomaly> {
    let ((first, one), (second, other)) = message.offsets[0].zip(message.offsets[1])?;
    let named = named(log, message);
    let sentence = format!("{named} was sent once and is at offset {first} and at offset {second}.");
    let rule = "A message that was sent once is in its log once.";
    Some(kinds::DUPLICATE.anomaly(sentence, rule, &[one, other]))
}

/// A message that was polled although it was never sent, or the send failed.
fn unexpected(history: &History, log: &Log, message: &Message) -> Option<Anomaly> {
    let reader = message.reader?;
    let sentence = |problem: &str| {
        let (named, through) = (named(log, message), through(history, reader));
        format!("{named} was polled{through}, but {problem}.")
    };
    let Some(sender) = message.sender else {
        let rule = "A log contains only messages that were sent to it.";
        return Some(kinds::UNSENT.anomaly(sentence("never sent"), rule, &[reader]));
    };
    (history.operations[sender as usize].outcome == Outcome::Fail).then(|| {
        let rule = "A failed send leaves no message.";
        kinds::ABORTED_READ.anomaly(sentence("its send had failed"), rule, &[sender, reader])
    })
}

/// `Message 7 of log x`.
fn named(log: &Log, message: &Message) -> String {
    format!("Message {} of log {}", marked(&message.text), plain(&log.name))
}

/// Finds messages that were polled by the transaction that sent them.
fn precommitted(history: &History, logs: &Logs) -> Vec<Anomaly> {
    let mut precommitted = Vec::new();
    for poll in &logs.polls {
        for (log, messages) in &poll.messages {
            let mut polled = messages.iter().map(|it| &logs.messages[*it as usize]);
            if let Some(own) = polled.find(|message| message.sender == Some(poll.operation)) {
                let through = through(history, poll.operation);
                let own = lower_first(&named(&logs.logs[*log as usize], own));
                let sentence = format!("A transaction{through} polled {own}, which it had sent itself.");
                let rule = "A message can be polled once its transaction has committed.";
                precommitted.push(kinds::PRECOMMITTED_READ.anomaly(sentence, rule, &[poll.operation]));
            }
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
            let client = history.client_name(&history.operations[earlier.operation as usize]);
            let [(a, at_a), (b, at_b)] = [first, second].map(|it| (marked(&it.text), log.offset(it.first)));
            let sent = format!(
                "Client {client} sent {a} and then {b} to log {}",
                plain(&log.name)
            );
            let sentence = format!("{sent}, but they are at offsets {at_a} and {at_b}.");
            let rule = "The messages of one client to one log keep their order.";
            backwards.push(kinds::NONMONOTONIC_SEND.anomaly(
                sentence,
                rule,
                &[earlier.operation, later.operation],
            ));
        }
    }
    backwards
}

#[cfg(test)]
mod tests;
