//! Decides which messages are late.
//!
//! The number of steps in the network says little, because even an undisturbed broadcast needs a step for each
//! receiver. What matters is whether the receiver has moved on. An *attempt* is a call, timer or restart, with the
//! chain of messages that follows from it. A message is late if:
//!
//! - its receiver has already got a message of a newer attempt;
//! - while it was held, its receiver began an attempt, or got a newer message from the same sender; or
//! - it was held longer than a whole broadcast and its responses take.

use steps::{Action, Trace};

/// The message that arrives in a step.
pub fn delivered(action: Action) -> Option<usize> {
    match action {
        Action::Deliver { message } | Action::DeliverAndCutPower { message } => Some(message),
        _ => None,
    }
}

/// The node that acts in a step. `None` if only the network acts.
pub fn actor(trace: &Trace, action: Action) -> Option<usize> {
    match action {
        Action::Propose { node, .. }
        | Action::Read { node }
        | Action::Wait { node, .. }
        | Action::Crash { node, .. } => Some(node),
        _ => delivered(action).map(|message| trace.messages[message].to),
    }
}

/// The step in which a node sent a message, or the original of a copy.
pub fn origin(trace: &Trace, mut message: usize) -> usize {
    while let Some(original) = trace.messages[message].copy_of {
        message = original;
    }
    trace.messages[message].sent
}

/// The reason why a message is late.
#[derive(Clone, Copy)]
pub enum Lateness {
    /// The receiver has got a message of a newer attempt: the step of that delivery, and the message.
    After { step: usize, message: usize },
    /// Any other reason.
    Held,
}

/// For each message, why it arrives late. `None` if it does not.
pub fn late_messages(trace: &Trace) -> Vec<Option<Lateness>> {
    let mut lateness = vec![None; trace.messages.len()];
    // For each step, the first step of its attempt.
    let mut attempts: Vec<usize> = Vec::new();
    for (now, step) in trace.steps.iter().enumerate() {
        let Some(index) = delivered(step.action) else {
            attempts.push(now);
            continue;
        };
        let (message, sent) = (&trace.messages[index], origin(trace, index));
        let attempt = attempts[sent];
        let at_receiver = |step: &usize| actor(trace, trace.steps[*step].action) == Some(message.to);
        // A node that is also an acceptor sees newer attempts all the time, while it collects its responses.
        let is_response = at_receiver(&attempt);
        let earlier = (if is_response { sent } else { attempt } + 1..now).filter(at_receiver);
        let newer = earlier.filter(|step| attempts[*step] > attempt).find_map(|step| {
            let message = delivered(trace.steps[step].action)?;
            Some(Lateness::After { step, message })
        });
        let moves_on = |step: usize| {
            let action = trace.steps[step].action;
            let overtakes =
                |other: usize| trace.messages[other].from == message.from && origin(trace, other) > sent;
            attempts[step] > attempt
                || matches!(action, Action::DeliverAndCutPower { .. })
                || delivered(action).is_some_and(overtakes)
        };
        let was_held =
            now - sent > 2 * trace.nodes.len() + 2 || (sent + 1..now).filter(at_receiver).any(moves_on);
        lateness[index] = newer.or(was_held.then_some(Lateness::Held));
        attempts.push(attempt);
    }
    lateness
}
