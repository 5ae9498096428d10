//! The end of a stepped round: the network delivers what it still holds, and the clients learn the outcome.
//!
//! A disagreement that the search has caused, but not observed, shows here.

use crate::stepper::{Options, Stepper, Stopped};
use crate::trace::{Action, Call, Outcome};

/// The most steps of a conclusion. Nodes that send heartbeats never run out of messages.
const STEPS_MAX: usize = 400;
/// The same once two operations have returned a value. Proposers without a back-off may duel for ever.
const DECIDED_STEPS_MAX: usize = 100;
/// The most times that a conclusion waits for a node's timers, and the time limit of each wait.
const WAITS_MAX: usize = 12;
const WAIT_MS: u64 = 2000;
/// The most operations that a conclusion starts.
const CALLS_MAX: usize = 3;

/// Performs steps without faults until two operations have returned a value and no operation is pending.
pub(crate) fn conclude(stepper: &mut impl Stepper, options: &Options) -> Result<(), Stopped> {
    let (mut waits, mut calls, start) = (0, 0, stepper.trace().steps.len());
    for step in 0..STEPS_MAX {
        let trace = stepper.trace();
        let pending = trace.calls.iter().filter(|call| call.outcome == Outcome::Pending);
        let waiting: Vec<usize> = pending.map(|call| call.node).collect();
        // Short back-offs may use up the waits before a lease has ended.
        let elapsed_ms: u64 = trace.steps[start..].iter().map(|step| step.elapsed_ms).sum();
        let awaits_lease = trace.results() == 0 && elapsed_ms < WAIT_MS;
        let action = if trace.has_finding() || step >= DECIDED_STEPS_MAX && trace.results() >= 2 {
            break;
        } else if let Some(message) = trace.ready().next() {
            Action::Deliver { message }
        } else if !waiting.is_empty() && (waits < WAITS_MAX || awaits_lease) {
            waits += 1;
            Action::wait(waiting[waits % waiting.len()], WAIT_MS)
        } else if trace.results() < 2 && calls < CALLS_MAX {
            calls += 1;
            let largest = trace.calls.iter().filter_map(Call::value).max();
            Action::Propose {
                node: options.proposers[trace.calls.len() % options.proposers.len()],
                value: largest.unwrap_or(100).saturating_add(1),
            }
        } else {
            break;
        };
        stepper.perform(action)?;
    }
    Ok(())
}
