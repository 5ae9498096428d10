//! Which plan a round plays, and which plans have reached their situation.

use serde::{Deserialize, Serialize};

use super::plans::{COMPETING_CALLS, Event, PLANS, Plan, WALK};
use super::recognise::{Profile, Sign};
use crate::search::coverage::{Need, PlanFate, PlanResult};
use crate::search::merge::{Merge, merge_fields};
use crate::stepper::Options;
use crate::trace::Trace;

/// A plan that has missed its situation gets this many turns before the weights apply.
const TRIES: usize = 3;
/// For each such part of its weight, a plan gets another turn in the first pass.
const HEAVY: usize = 7;

/// The first surveys are each followed by a round of progress checks, with this many writes for each majority.
const SERVICE_WRITES: [usize; 2] = [1, 6];

/// The shares of the work for scripted plans, walks and competing calls: with a leader, and without one.
const SHARES: [[usize; 3]; 2] = [[48, 48, 4], [15, 10, 75]];
/// The work of a round, in messages: for starting its nodes, and as a guess while it runs.
const START_WORK: usize = 50;
const RUNNING_WORK: [usize; 3] = [200, 1000, 500];

/// What a round does.
#[derive(Debug, Clone)]
pub(super) enum Theme {
    /// Learns how the system elects.
    Survey {
        checks_progress: bool,
    },
    /// Only progress checks, on new nodes. Their stall has a short story, and they need no steering.
    Service {
        writes: usize,
    },
    SignTrial(Sign),
    Plan(&'static Plan),
}

#[derive(Debug, Default, Clone, Serialize, Deserialize)]
pub(super) struct Agenda {
    /// For each plan: how often it was played, whether it was ever reached, and on how many other clusters it runs now.
    turns: [usize; PLANS.len()],
    reached: [bool; PLANS.len()],
    running: [usize; PLANS.len()],
    /// Whether a leader was ever elected in the plan.
    begun: [bool; PLANS.len()],
    has_seen_snapshot: bool,
    /// The work that counts towards each of the [`SHARES`].
    work: [usize; 3],
    surveys: usize,
    services: usize,
}

impl Agenda {
    pub(super) fn next(&mut self, options: &Options, profile: &Profile) -> Theme {
        let is_service_due = self.services < self.surveys && options.quorums.is_some();
        if let Some(&writes) = SERVICE_WRITES.get(self.services).filter(|_| is_service_due) {
            self.services += 1;
            Theme::Service { writes }
        } else if !profile.is_known() {
            self.surveys += 1;
            Theme::Survey {
                checks_progress: self.surveys > SERVICE_WRITES.len(),
            }
        } else {
            profile
                .untried_sign()
                .map_or_else(|| Theme::Plan(self.next_plan(options, profile)), Theme::SignTrial)
        }
    }

    /// Whether some plan has not had its first turn. Without a leader, these turns are not urgent.
    fn is_in_first_pass(&self, options: &Options, profile: &Profile) -> bool {
        let is_new = |(index, plan): (usize, &Plan)| {
            self.turns[index] + self.running[index] == 0
                && options.uses(plan.name)
                && plan.obstacle(options, profile).is_none()
        };
        !profile.is_leaderless && PLANS.iter().enumerate().any(is_new)
    }

    /// The share that has had the least of its work.
    fn due_share(&self, profile: &Profile) -> usize {
        let mut work = self.work;
        for (plan, running) in PLANS.iter().zip(self.running) {
            work[share(plan)] += running * RUNNING_WORK[share(plan)];
        }
        let shares = SHARES[usize::from(profile.is_leaderless)];
        (0..shares.len())
            .min_by_key(|&it| (work[it] + RUNNING_WORK[it]) / shares[it])
            .expect("there are shares")
    }

    pub(super) fn add_work(&mut self, plan: &Plan, trace: &Trace, options: &Options, profile: &Profile) {
        if share(plan) > 0 || !self.is_in_first_pass(options, profile) {
            self.work[share(plan)] += START_WORK + trace.messages.len();
        }
    }

    /// Each plan comes once. Within the share of the scripted plans, those follow that have missed their situation, and then
    /// all by their weights.
    fn next_plan(&self, options: &Options, profile: &Profile) -> &'static Plan {
        let due = (!self.is_in_first_pass(options, profile)).then(|| self.due_share(profile));
        let possible = PLANS
            .iter()
            .enumerate()
            .map(|(index, plan)| {
                (
                    plan,
                    (
                        self.turns[index] + self.running[index],
                        self.reached[index] || self.lacks_snapshots(plan),
                    ),
                )
            })
            .filter(|(plan, _)| {
                options.uses(plan.name)
                    && plan.obstacle(options, profile).is_none()
                    && due.is_none_or(|due| share(plan) == due)
            });
        let rank = |&(plan, (turns, is_reached)): &(&Plan, (usize, bool))| {
            let turns = turns.saturating_sub(plan.weight / HEAVY);
            (
                turns > 0,
                turns > 0 && is_reached || turns >= TRIES,
                1000 * turns / plan.weight,
            )
        };
        possible.min_by_key(rank).expect("some plans need nothing").0
    }

    /// Notes what a round has shown. A round that was cut off counts only if it has reached its plan.
    pub(super) fn record(&mut self, played: &Plan, events: &[Event<usize>], nodes: usize, is_cut_off: bool) {
        let is_reached = played.is_reached(events, nodes);
        self.turns[played.index()] += usize::from(is_reached || !is_cut_off);
        self.reached[played.index()] |= is_reached;
        self.begun[played.index()] |= is_reached || events.iter().any(|it| matches!(it, Event::Wins(_)));
        self.has_seen_snapshot |= events.iter().any(|it| matches!(it, Event::GetsSnapshot(_)));
    }

    fn lacks_snapshots(&self, plan: &Plan) -> bool {
        plan.needs.contains(&Need::Snapshots) && !self.has_seen_snapshot
    }

    /// Counts a plan as running, so that the next cluster gets another plan.
    pub(super) fn reserve(&mut self, plan: &Plan) {
        self.running[plan.index()] += 1;
    }

    pub(super) fn release(&mut self, plan: &Plan) {
        self.running[plan.index()] -= 1;
    }

    pub(super) fn plans_begun(&self) -> usize {
        self.begun.iter().filter(|&&is_begun| is_begun).count()
    }

    pub(super) fn results(&self, options: &Options, profile: &Profile) -> Vec<PlanResult> {
        let result = |(index, plan): (usize, &Plan)| PlanResult {
            name: plan.name,
            rule: plan.rule,
            fate: match plan.obstacle(options, profile) {
                _ if self.reached[index] => PlanFate::Reached,
                Some(need) => PlanFate::RuledOut(need),
                None if self.turns[index] == 0 => PlanFate::NotPlayed,
                None => PlanFate::Missed(self.lacks_snapshots(plan).then_some(Need::Snapshots)),
            },
        };
        // The scripted plans are named after the rules for leaders.
        PLANS
            .iter()
            .enumerate()
            .filter(|(_, plan)| !profile.is_leaderless || share(plan) > 0)
            .map(result)
            .collect()
    }
}

/// The index in a row of [`SHARES`].
fn share(plan: &Plan) -> usize {
    match plan.name {
        WALK => 1,
        COMPETING_CALLS => 2,
        _ => 0,
    }
}

impl Merge for Agenda {
    fn merge(&mut self, before: &Agenda, after: &Agenda) {
        merge_fields!(self, before, after: turns, reached, begun, has_seen_snapshot, work);
    }
}
