//! Which plan a round plays.

use serde::{Deserialize, Serialize};

use super::plans::{self, COMPETING_CALLS, CROSSING, PLANS, Plan, SCRIPT, SEQUENCE, STORM, Sequence};
use super::recognise::{Profile, Sign};
use super::round::Round;
use crate::search::coverage::Need;
use crate::search::merge::{Merge, merge_fields};
use crate::stepper::Options;

/// The first surveys are each followed by a round of liveness checks, with this many writes for each majority.
const SERVICE_WRITES: [usize; 2] = [1, 6];

/// The work of a round, in messages: for starting its nodes, and as a guess while it runs.
const START_WORK: usize = 50;
const RUNNING_WORK: usize = 200;
/// Each plan begins with this much work, so that plans with small shares come later. Crossings and storms are long, and come later too.
const FIRST_WORK: usize = 10;
const FIRST_CROSSING_WORK: usize = 600;
const FIRST_STORM_WORK: usize = 2000;
/// Sequences get this multiple of their share until their list is played. So does a plan for one rule, in its first turns.
const LIST_FACTOR: usize = 26;
const EARLY_FACTOR: usize = 12;
/// The share of competing calls in a store without a leader.
const LEADERLESS_SHARE: usize = 500;

/// A rule without a plan counts as played after this many sequences.
const FIRST_SEQUENCES: usize = 30;

/// What a round does.
#[derive(Debug, Clone)]
pub(super) enum Theme {
    /// Learns how the system elects.
    Survey {
        checks_liveness: bool,
    },
    /// Only liveness checks, on new nodes. Their stall has a short story, and they need no steering.
    Service {
        writes: usize,
    },
    /// Learns which messages are background.
    Watch,
    SignTrial(Sign),
    /// An index in [`PLANS`], and the number of that plan's earlier turns.
    Plan(usize, usize),
}

#[derive(Debug, Default, Clone, Serialize, Deserialize)]
pub(super) struct Agenda {
    /// For each plan: how often it was played, its work, and on how many other clusters it runs now.
    turns: [usize; PLANS.len()],
    work: [usize; PLANS.len()],
    running: [usize; PLANS.len()],
    surveys: usize,
    services: usize,
}

impl Agenda {
    pub(super) fn next(&mut self, options: &Options, profile: &Profile) -> Theme {
        let is_service_due = self.services < self.surveys && options.quorums.is_some();
        if let Some(&writes) = SERVICE_WRITES.get(self.services).filter(|_| is_service_due) {
            self.services += 1;
            Theme::Service { writes }
        } else if profile.suspects_background == Some(true) {
            Theme::Watch
        } else if !profile.is_known() {
            self.surveys += 1;
            Theme::Survey {
                checks_liveness: self.surveys > SERVICE_WRITES.len(),
            }
        } else if let Some(sign) = profile.untried_sign() {
            Theme::SignTrial(sign)
        } else {
            let plan = self.next_plan(options, profile);
            Theme::Plan(plan, self.turns[plan] + self.running[plan])
        }
    }

    /// The plan that has had the least of its share.
    fn next_plan(&self, options: &Options, profile: &Profile) -> usize {
        let used_share = |&index: &usize| {
            let (first_work, share) = match (PLANS[index].name, PLANS[index].share) {
                (CROSSING, share) => (FIRST_CROSSING_WORK, share),
                (STORM, share) => (FIRST_STORM_WORK, share),
                (COMPETING_CALLS, _) if profile.is_leaderless => (0, LEADERLESS_SHARE),
                (SEQUENCE, share) if !profile.is_leaderless => (0, share),
                (_, share) => (FIRST_WORK, share),
            };
            1000 * (first_work + self.work[index] + RUNNING_WORK * self.running[index]) / share
        };
        let possible = (0..PLANS.len()).filter(|&index| PLANS[index].is_possible(options, profile));
        possible.min_by_key(used_share).expect("some plans need nothing")
    }

    /// Notes the work of a round. A round that was cut off is no turn of its plan.
    pub(super) fn record(&mut self, plan: usize, round: &Round<'_>, is_cut_off: bool) {
        let (trace, options, profile) = (round.player.trace(), round.options, &*round.profile);
        let scripts = Sequence::scripts(options, profile.nodes).len();
        let factor = match PLANS[plan].name {
            _ if profile.is_leaderless => 1,
            SEQUENCE if round.turn < Sequence::list(options, profile.nodes).len() => LIST_FACTOR,
            // Each script then gets its first turn equally soon, however many the options allow.
            SCRIPT if round.turn < scripts => 2 * scripts,
            SEQUENCE | SCRIPT | CROSSING | STORM => 1,
            _ if round.turn + 1 < early_turns(&PLANS[plan], profile) => EARLY_FACTOR,
            _ => 1,
        };
        self.work[plan] += (START_WORK + trace.messages.len()) / factor;
        self.turns[plan] += usize::from(!is_cut_off);
    }

    /// Plays the sequences and scripts from their beginning.
    pub(super) fn rewind(&mut self) {
        for plan in [SEQUENCE, SCRIPT].into_iter().filter_map(plans::index_of) {
            self.turns[plan] = 0;
            self.work[plan] = 0;
        }
    }

    /// Counts a plan as running, so that the next cluster gets another plan or its next turn.
    pub(super) fn reserve(&mut self, plan: usize) {
        self.running[plan] += 1;
    }

    pub(super) fn release(&mut self, plan: usize) {
        self.running[plan] -= 1;
    }

    /// Whether a round has aimed at a rule.
    pub(super) fn has_played_for(&self, rule: &str) -> bool {
        let turns = |name| plans::index_of(name).map(|index| self.turns[index]);
        turns(rule).map_or(turns(SEQUENCE) >= Some(FIRST_SEQUENCES), |turns| turns > 0)
    }
}

/// The turns that a plan gets early. It draws one of its variants in each turn, and a plan with a large share has many.
fn early_turns(plan: &Plan, profile: &Profile) -> usize {
    if plan.needs().contains(&Need::Snapshots) && !profile.has_sent_snapshot {
        1
    } else {
        plan.share
    }
}

impl Merge for Agenda {
    fn merge(&mut self, before: &Agenda, after: &Agenda) {
        merge_fields!(self, before, after: turns, work; except running, surveys, services);
    }
}
