//! Decides whether the polls of a history suffice to call a message missing.
//!
//! A history of another tool has no final phase. It may end before the logs were read, or lack the results of
//! its last polls.

use super::read::{Logs, Message};
use history::replicas::Outages;
use history::timeline::{CATCH_UP_NS, phases};
use history::{History, Operation};
use rustc_hash::{FxHashMap, FxHashSet};

pub struct FinalPolls {
    /// By log: whether a client polled it after the last send, and no fault may have delayed a missing message.
    is_polled_at_end: Vec<bool>,
    /// The last completion of a poll without a recorded result.
    last_without_result: Option<u32>,
}

impl FinalPolls {
    pub fn new(history: &History, logs: &Logs) -> FinalPolls {
        let operation = |number: u32| &history.operations[number as usize];
        let last_send = logs.sends.last().map(|send| send.operation);
        let mut is_polled_at_end = vec![!phases(history).is_empty(); logs.logs.len()];
        let mut assigned = FxHashMap::default();
        let mut counted = FxHashSet::default();
        let mut assigns = logs.assigns.iter().peekable();
        let outages = Outages::new(history);
        let messages = logs.logs.iter().flat_map(|log| logs.messages_of(log));
        let missing = Vec::from_iter(
            messages
                .filter(|it| it.reader.is_none())
                .filter_map(|it| it.acknowledged),
        );
        let is_delayed = |poll: &Operation| {
            let disturbance = outages.around(poll, CATCH_UP_NS);
            outages.may_delay(poll, CATCH_UP_NS)
                && missing
                    .iter()
                    .any(|send| disturbance.may_withhold(operation(*send)))
        };
        let is_final = |poll: u32| Some(poll) > last_send && !is_delayed(operation(poll));
        for poll in logs.polls.iter().filter(|poll| is_final(poll.operation)) {
            while let Some(assign) = assigns.next_if(|assign| assign.operation < poll.operation) {
                assigned.insert(operation(assign.operation).process, assign);
            }
            match assigned.get(&operation(poll.operation).process) {
                Some(assign) if counted.insert(assign.operation) => {
                    for log in &assign.logs {
                        is_polled_at_end[*log as usize] = true;
                    }
                }
                Some(_) => {}
                // A history without assigns does not say which logs a client polls.
                None if logs.assigns.is_empty() => is_polled_at_end.fill(true),
                None => {}
            }
        }
        let without_result = logs.polls_without_result.iter();
        FinalPolls {
            is_polled_at_end,
            last_without_result: without_result.map(|number| operation(*number).complete).max(),
        }
    }

    /// Whether a poll without a recorded result may have returned the message.
    pub fn may_have_returned(&self, history: &History, message: &Message) -> bool {
        let sent = message.sender.map(|it| history.operations[it as usize].invoke);
        self.last_without_result > sent
    }

    pub fn have_read(&self, log: usize) -> bool {
        self.is_polled_at_end[log]
    }
}

/// The number of acknowledged messages that no poll returned, but that are no anomaly: the history ends before
/// their log was polled, or lacks the result of a later poll.
pub fn unchecked_messages(history: &History) -> usize {
    let Ok(logs) = Logs::read(history) else { return 0 };
    let polls = FinalPolls::new(history, &logs);
    let of_log = |(index, log)| {
        let messages = logs.messages_of(log);
        let missing = messages.filter(|it| it.acknowledged.is_some() && it.reader.is_none());
        let is_unchecked = |it: &&Message| !polls.have_read(index) || polls.may_have_returned(history, it);
        missing.filter(is_unchecked).count()
    };
    logs.logs.iter().enumerate().map(of_log).sum()
}
