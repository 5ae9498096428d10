//! The ways to make a trace smaller, each with a guess of the chance that the finding survives it.

use serde::{Deserialize, Serialize};

use super::causes::Causes;
use super::themes::Class;
use crate::trace::{Action, Call, Crash, Outcome, Trace};

/// The writes of a softened fill. Its replay takes a tenth of the time.
const SMALL_FILL: usize = 12;

/// The writes that are left of a softened fill.
pub(super) fn smaller_fill(count: usize) -> usize {
    if count > 2 * SMALL_FILL {
        SMALL_FILL
    } else {
        count.div_ceil(2)
    }
}

/// A change to a trace.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Cut {
    pub(crate) kind: Kind,
    /// The step that the cut is about. 0 for the kinds that are about the whole trace.
    pub(crate) subject: usize,
    /// The steps that are removed or softened.
    pub(crate) steps: Vec<usize>,
    pub(crate) chance: f64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub(crate) enum Kind {
    /// Removes the steps from which no chain of messages leads to the finding.
    Unrelated,
    /// Removes all duplicates.
    Copies,
    /// Removes all calls that were refused at once, such as those that looked for the leader.
    Refusals,
    /// Removes all waits and losses that bring no response.
    Pauses,
    /// Removes the subject, and all steps that handle a message which it has caused.
    Chain,
    /// Removes those steps, but not the subject. A later attempt can then use the subject's messages.
    Effects,
    /// Removes the subject alone. Later steps use similar messages in place of the subject's messages.
    Step,
    /// Replaces a power failure with a kill, or with the delivery alone. Makes a fill small.
    Soften,
    /// Removes a crash with the steps in which the nodes connect again. Without the crash, a wait for such a
    /// connection would last until a timeout, and change the round.
    Restart,
    /// Removes the subject and all later steps, so that the liveness check begins earlier.
    Tail,
    /// Removes the calls on the subject's key.
    Key,
    /// Removes this many parts of the round in a row. A part is a reign, or a piece of a long reign.
    Parts(usize),
    /// Resets a TCP connection instead of delivering its backlog.
    Reset,
    /// Removes all steps of one class: from the reign that the subject belongs to, or else from the whole trace.
    Class(Class),
    /// Lets only one node's timers fire in each wait of several nodes.
    SingleWaits,
}

impl Cut {
    pub(crate) fn is_among(&self, cuts: &[Cut]) -> bool {
        cuts.iter()
            .any(|it| (it.kind, it.subject) == (self.kind, self.subject))
    }
}

pub(crate) fn propose(trace: &Trace) -> Vec<Cut> {
    let causes = Causes::new(trace);
    let all = || 0..trace.steps.len();
    let action = |step: usize| &trace.steps[step].action;
    let has_keys = trace.has_keys();
    let (mut cuts, campaigns) = (Vec::new(), crate::reigns::campaigns(trace));
    if has_keys {
        cuts = super::themes::propose(trace, &causes, &campaigns);
    }
    let mut add = |kind, subject, steps: Vec<usize>, chance| {
        if !steps.is_empty() {
            cuts.push(Cut {
                kind,
                subject,
                steps,
                chance,
            });
        }
    };
    add(
        Kind::Unrelated,
        0,
        causes.unrelated(),
        if has_keys { 0.8 } else { 0.95 },
    );
    if trace.liveness_check.is_some() && !has_keys {
        for step in [0, 2, 3].map(|quarters| all().len() * quarters / 4) {
            add(Kind::Tail, step, Vec::from_iter(step..all().end), 0.5);
        }
    }
    let copies: Vec<usize> = all()
        .filter(|&step| matches!(action(step), Action::Duplicate { .. }))
        .collect();
    add(Kind::Copies, 0, causes.with_effects(&copies), 0.8);
    let is_refusal = |call: &&Call| {
        call.outcome == Outcome::Fail && call.ended == Some(call.started) && !causes.is_witness(call)
    };
    let refusals = trace
        .calls
        .iter()
        .filter(|_| has_keys)
        .filter(is_refusal)
        .map(|call| call.started);
    add(
        Kind::Refusals,
        0,
        refusals
            .filter(|&step| trace.sent_in(step).next().is_none())
            .collect(),
        0.9,
    );
    // Without its wait, a needed greeting would depend on the luck of another step that fires the timer.
    let is_forced = |chain: &[usize]| chain.iter().any(|&step| causes.is_forced(step, chain));
    let is_idle = |&step: &usize| {
        let brings_result =
            |&effect: &usize| causes.request_of(effect).is_some() || causes.leads_to_witness(effect);
        matches!(action(step), Action::Wait { .. } | Action::Drop { .. })
            && !causes.with_effects(&[step]).iter().any(brings_result)
            && !is_forced(&causes.with_effects(&[step]))
    };
    let pauses: Vec<usize> = all().filter(|_| !has_keys).filter(is_idle).collect();
    add(Kind::Pauses, 0, causes.with_effects(&pauses), 0.4);

    for step in all() {
        let mut chain = causes.with_effects(&[step]);
        // Without its hold, a completion does nothing, and its messages are sent earlier.
        let end = trace.hold_begun_in(step).and_then(|hold| hold.ended);
        chain.extend(
            end.filter(|&end| all().contains(&end) && matches!(action(end), Action::Complete { .. })),
        );
        let is_vital = causes.leads_to_witness(step);
        let call = trace.calls.iter().find(|call| call.started == step);
        if trace.is_overdue_timer(step) {
            // The step itself would come back with the next input of its node.
            if !is_vital {
                add(Kind::Effects, step, chain[1..].to_vec(), 0.6);
            }
            continue;
        }
        if has_keys && trace.polled_input(step).is_some() {
            continue;
        }
        if !is_vital
            && !has_keys
            && chain.len() > 2
            && (call.is_some() || matches!(action(step), Action::Wait { .. }))
        {
            add(
                Kind::Effects,
                step,
                chain[1..].to_vec(),
                if call.is_some() { 0.15 } else { 0.45 },
            );
        }
        if !has_keys {
            add(Kind::Restart, step, causes.restart(step), 0.6);
        }
        match action(step) {
            it if it.crash() == Some(Crash::PowerFailure) => add(Kind::Soften, step, vec![step], 0.7),
            Action::Fill { count: 8.., .. } => add(Kind::Soften, step, vec![step], 0.6),
            // A cut round of a store tries that with each chain.
            Action::Wait { .. } if chain.len() > 1 && !is_forced(&chain) && !has_keys => {
                add(Kind::Step, step, vec![step], 0.25)
            }
            _ => {}
        }
        let chance = match (action(step), call) {
            _ if is_vital => continue,
            (Action::Wait { .. } | Action::Deliver { .. }, _) if is_forced(&chain) && chain.len() <= 2 => {
                continue;
            }
            (_, Some(call)) if causes.is_witness(call) => continue,
            // The delivery would come back before the next message of its connection.
            _ if has_keys && causes.is_forced(step, &chain) => continue,
            _ if campaigns.iter().any(|it| it.steps.contains(&step)) => 0.1,
            (Action::Fill { .. } | Action::Operate { .. }, _) => 0.3,
            (_, Some(call)) => chance_without_call(call),
            (Action::Deliver { .. } | Action::DeliverAndCutPower { .. }, _) => {
                chance_without_delivery(&chain, &causes)
            }
            _ => 0.5,
        };
        add(Kind::Chain, step, chain, chance);
    }
    cuts
}

fn chance_without_call(call: &Call) -> f64 {
    match call.outcome {
        _ if call.argument.is_none() => 0.85,
        Outcome::Ok(_) => 0.7,
        _ if call.started == 0 => 0.15,
        _ => 0.4,
    }
}

/// `chain` is the delivery with its effects.
fn chance_without_delivery(chain: &[usize], causes: &Causes) -> f64 {
    if chain.iter().any(|&step| causes.is_in_quorum(step)) {
        0.06
    } else if causes.has_output(chain[0]) {
        0.45
    } else {
        0.8
    }
}
