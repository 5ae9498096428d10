//! Checks that each client polls the messages of a log in order and without gaps.

use super::definition::kinds;
use super::read::{Log, Logs, Position};
use crate::model::anomalies::{Anomaly, marked};
use crate::proof::format::plain;
use history::History;
use rustc_hash::{FxHashMap, FxHashSet};
use std::collections::BTreeMap;

/// Returns polls that skipped messages, went back, or repeated a message.
pub fn anomalies(history: &History, logs: &Logs) -> Vec<Anomaly> {
    let process = |operation: u32| history.operations[operation as usize].process;
    // The last polled message and the poll that returned it, by process and log.
    let mut last: FxHashMap<u32, BTreeMap<u32, (u32, u32)>> = FxHashMap::default();
    // Processes that have subscribed, so that the system assigns their logs.
    let mut subscribed: FxHashSet<u32> = FxHashSet::default();
    let mut assigns = logs.assigns.iter().peekable();
    let (mut skips, mut backwards) = (Vec::new(), Vec::new());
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
        for (log, messages) in &poll.messages {
            let mut before = last.get(log).copied();
            for message in messages {
                let next = (*message, poll.operation);
                if let Some(step) = before.and_then(|previous| Step::new(history, logs, *log, previous, next))
                {
                    skips.extend(step.skip(logs));
                    backwards.extend(step.back());
                }
                before = Some(next);
            }
            if !subscribed.contains(&process(poll.operation)) {
                last.extend(before.map(|last| (*log, last)));
            }
        }
    }
    skips.append(&mut backwards);
    skips
}

/// Two consecutive messages that a client polled.
struct Step<'a> {
    client: u64,
    log: &'a Log,
    /// Positions of the two messages in the log.
    before: usize,
    after: usize,
    polls: [u32; 2],
}

impl<'a> Step<'a> {
    /// `previous` and `next` are pairs of a message and the poll that returned it. `None` if either message
    /// has no unique position.
    fn new(
        history: &History,
        logs: &'a Logs,
        log: u32,
        previous: (u32, u32),
        next: (u32, u32),
    ) -> Option<Self> {
        let position = |message: u32| logs.messages[message as usize].position();
        Some(Step {
            before: position(previous.0)?,
            after: position(next.0)?,
            client: history.client(&history.operations[next.1 as usize]),
            log: &logs.logs[log as usize],
            polls: [previous.1, next.1],
        })
    }

    /// `Client 3 polled offset 7 of log x after offset 5`.
    fn described(&self) -> String {
        let [after, before] = [self.after, self.before].map(|position| self.log.offset(Some(position)));
        let polled = format!(
            "Client {} polled offset {after} of log {}",
            self.client,
            plain(&self.log.name)
        );
        match self.after == self.before {
            true => format!("{polled} twice"),
            false => format!("{polled} after offset {before}"),
        }
    }

    fn skip(&self, logs: &Logs) -> Option<Anomaly> {
        if self.after <= self.before + 1 {
            return None;
        }
        let skipped = self.log.offsets.get(self.log.offset_at.get(self.before + 1)?)?;
        let message = &logs.messages[skipped.first()?.0 as usize];
        let skipped = marked(&message.text);
        Some(Anomaly {
            kind: match self.polls[0] == self.polls[1] {
                true => kinds::INT_POLL_SKIP,
                false => kinds::POLL_SKIP,
            },
            sentence: format!("{}, and skipped message {skipped} in between.", self.described()),
            rule: "A client polls every message of a log that it has assigned to itself, in order.",
            operations: self.polls.into_iter().chain(message.acknowledged).collect(),
        })
    }

    fn back(&self) -> Option<Anomaly> {
        (self.after <= self.before).then(|| Anomaly {
            kind: match self.polls[0] == self.polls[1] {
                true => kinds::INT_NONMONOTONIC_POLL,
                false => kinds::NONMONOTONIC_POLL,
            },
            sentence: format!("{}.", self.described()),
            rule: "The offsets that a client polls grow, unless it assigns the log to itself again.",
            operations: self.polls.to_vec(),
        })
    }
}
