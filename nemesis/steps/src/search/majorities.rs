//! Chooses the bare majorities whose progress a round checks, and counts the results.
//!
//! A check leaves out what a correct system need not survive: a majority with a restarted node that stores nothing,
//! with a node that has finished or may have been removed, a reset connection if no requested fault breaks connections, a cluster that
//! may not have formed yet, and the rest of a round in which a node has exited.

use serde::{Deserialize, Serialize};

use super::ProgressReport;
use crate::liveness::{self, KnownSymptoms, Service};
use crate::search::merge::{Merge, merge_fields};
use crate::stepper::{Options, Quorums, Stepper};
use crate::trace::{Fate, Message};

/// The shortest first span of a check.
const SPAN_MS_MIN: u64 = 2000;
/// Checks get at most this part of all steps, after a first allowance. The rest is for wrong answers.
const STEP_SHARE: f64 = 0.12;
const FIRST_STEPS: usize = 200;

#[derive(Debug, Default, Clone, Serialize, Deserialize)]
pub(super) struct Majorities {
    pub(super) report: ProgressReport,
    /// The rounds in which a check has passed.
    pub(super) served_rounds: usize,
    /// Only the first process adds to these.
    pub(super) known_symptoms: KnownSymptoms,
    /// The steps of all rounds, and of their checks.
    steps: usize,
    checking_steps: usize,
    /// The nodes without which the others have completed the first update of a round.
    dispensable: Vec<usize>,
}

impl Majorities {
    /// Whether checks have had less than their share of the steps.
    pub(super) fn are_due(&self) -> bool {
        self.checking_steps.saturating_sub(FIRST_STEPS) as f64 <= STEP_SHARE * self.steps as f64
    }

    /// Whether the cluster is known to form without this node. Otherwise the others may have to join it first.
    pub(super) fn is_dispensable(&self, node: usize) -> bool {
        self.dispensable.contains(&node)
    }

    /// Notes the result of a check that took this many steps.
    pub(super) fn record(&mut self, service: Service, steps: usize) {
        self.checking_steps += steps;
        self.report.late += usize::from(service == Service::AfterJump);
        self.report.unproven_lags += usize::from(matches!(service, Service::UnprovenLag(_)));
        match service {
            Service::Prompt(_) | Service::UnprovenLag(_) | Service::Late | Service::AfterJump => {
                self.report.passed += 1
            }
            Service::Undecided(_) => self.report.undecided += 1,
            Service::Finding => {}
        }
    }

    pub(super) fn learn_from(&mut self, stepper: &dyn Stepper, options: &Options) {
        let trace = stepper.trace();
        self.report.excused += usize::from((0..trace.nodes.len()).any(|node| has_lost_state(node, stepper)));
        self.steps += trace.steps.len();
        let updates = trace
            .calls
            .iter()
            .filter(|call| call.is_ok() && options.is_update(call));
        let Some(first) = updates.min_by_key(|call| call.ended) else {
            return;
        };
        for node in 0..trace.nodes.len() {
            let has_part = |message: &Message| {
                message.from == node
                    && message.to != node
                    && matches!(message.fate, Fate::Delivered(step) if Some(step) <= first.ended)
            };
            if node != first.node && !self.is_dispensable(node) && !trace.messages.iter().any(has_part) {
                self.dispensable.push(node);
            }
        }
    }
}

impl Quorums {
    /// The first span of a check, if the system should need this long.
    pub(super) fn span_ms(&self, expected_ms: u64) -> u64 {
        expected_ms.max(self.failover_ms).max(SPAN_MS_MIN)
    }

    /// The bare majority that prefers the first of `nodes`, in their order. `None` if it need not make progress.
    pub(super) fn majority(&self, nodes: &[usize], stepper: &dyn Stepper) -> Option<Vec<usize>> {
        let mut members = self.required.clone();
        for (role, needed) in self.current_roles(stepper.trace()) {
            let missing = needed.saturating_sub(role.iter().filter(|node| members.contains(node)).count());
            let mut others = Vec::from_iter(
                nodes
                    .iter()
                    .filter(|node| role.contains(node) && !members.contains(node)),
            );
            others.sort_by_key(|&&node| may_abstain(node, stepper));
            members.extend(others.into_iter().take(missing));
        }
        members.sort_by_key(|member| nodes.iter().position(|node| node == member));
        self.must_serve(&members, stepper).then_some(members)
    }

    /// Whether the round so far has done nothing to these nodes that excuses a stall.
    pub(super) fn must_serve(&self, nodes: &[usize], stepper: &dyn Stepper) -> bool {
        let is_within = |message: &Message| nodes.contains(&message.from) && nodes.contains(&message.to);
        !stepper.has_passed_exit()
            && (self.must_reconnect || !stepper.trace().resets().any(is_within))
            && !nodes
                .iter()
                .any(|&node| has_lost_state(node, stepper) || has_ended(node, stepper))
            && liveness::has_enough_members(stepper, nodes)
    }
}

fn has_lost_state(node: usize, stepper: &dyn Stepper) -> bool {
    !stepper.stores_state(node) && stepper.trace().has_restarted(node)
}

fn may_abstain(node: usize, stepper: &dyn Stepper) -> bool {
    has_lost_state(node, stepper) || stepper.trace().may_be_no_member(node) || has_ended(node, stepper)
}

fn has_ended(node: usize, stepper: &dyn Stepper) -> bool {
    stepper.trace().has_finished(node) || stepper.has_given_up(node)
}

impl Merge for Majorities {
    fn merge(&mut self, before: &Majorities, after: &Majorities) {
        merge_fields!(self, before, after: report, served_rounds, steps, checking_steps, dispensable;
            except known_symptoms);
    }
}
