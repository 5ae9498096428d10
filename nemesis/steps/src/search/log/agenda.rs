//! Which plan a round plays, and which rules the rounds have tested.

use serde::{Deserialize, Serialize};

use super::plans::{self, COMPETING_CALLS, PLANS, SEQUENCE, Sequence, WALK};
use super::recognise::{Profile, Sign};
use super::round::Round;
use super::rules::{Event, RULES, Rule, events};
use crate::search::coverage::{Need, PlanFate, PlanResult};
use crate::search::merge::{Merge, merge_fields};
use crate::stepper::Options;

/// The first surveys are each followed by a round of progress checks, with this many writes for each majority.
const SERVICE_WRITES: [usize; 2] = [1, 6];

/// The work of a round, in messages: for starting its nodes, and as a guess while it runs.
const START_WORK: usize = 50;
const RUNNING_WORK: usize = 200;
/// Each plan begins with this much work, so that plans with small shares come later. A walk is long, and comes later too.
const FIRST_WORK: usize = 20;
const FIRST_WALK_WORK: usize = 600;
/// Sequences get this multiple of their share until their list is played, and so does a script until its rule is tested.
const EARLY_FACTOR: usize = 8;
/// The share of competing calls in a store without a leader.
const LEADERLESS_SHARE: usize = 500;

/// A rule with many sequences in the list has many ways to fail, and the list knows only some. So the rule counts as tested
/// only after this many further rounds for each of its sequences.
const ROUNDS_PER_SEQUENCE: usize = 2;
/// The most reached rules for each turn so far. One long round shows many situations, but is too little for a verdict.
const RULES_PER_TURN: usize = 2;
/// The walks after which their rule counts as tested.
const WALKS_MIN: usize = 10;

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
    /// An index in [`PLANS`], and the number of that plan's earlier turns.
    Plan(usize, usize),
}

#[derive(Debug, Default, Clone, Serialize, Deserialize)]
pub(super) struct Agenda {
    /// For each plan: how often it was played, its work, and on how many other clusters it runs now.
    turns: [usize; PLANS.len()],
    work: [usize; PLANS.len()],
    running: [usize; PLANS.len()],
    reached: [bool; RULES.len()],
    /// The turns of all plans in which a leader was elected.
    turns_with_leader: usize,
    has_seen_snapshot: bool,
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
                (WALK, share) => (FIRST_WALK_WORK, share),
                (COMPETING_CALLS, _) if profile.is_leaderless => (0, LEADERLESS_SHARE),
                (SEQUENCE, share) if !profile.is_leaderless => (0, share),
                (_, share) => (FIRST_WORK, share),
            };
            1000 * (first_work + self.work[index] + RUNNING_WORK * self.running[index]) / share
        };
        let possible = (0..PLANS.len()).filter(|&index| PLANS[index].is_possible(options, profile));
        possible.min_by_key(used_share).expect("some plans need nothing")
    }

    /// Notes what a round has shown. A round that was cut off is no turn of its plan.
    pub(super) fn record(&mut self, plan: usize, round: &Round<'_>, is_cut_off: bool) {
        let (trace, options, profile) = (round.player.trace(), round.options, &*round.profile);
        let events = events(trace, &round.ledger, round.plan_end);
        self.has_seen_snapshot |= events.iter().any(|it| matches!(it, Event::GetsSnapshot(_)));
        let is_early = match PLANS[plan].name {
            SEQUENCE => round.turn < Sequence::list(options, profile.nodes).len(),
            WALK => false,
            _ => round.turn + 1 < self.needed_turns(plan),
        };
        let factor = if is_early && !profile.is_leaderless {
            EARLY_FACTOR
        } else {
            1
        };
        self.work[plan] += (START_WORK + trace.messages.len()) / factor;
        self.turns[plan] += usize::from(!is_cut_off);

        self.turns_with_leader += usize::from(events.iter().any(|it| matches!(it, Event::Wins(_))));
        let known = self.reached.iter().filter(|&&is_reached| is_reached).count();
        let allowed = (RULES_PER_TURN * self.turns.iter().sum::<usize>().max(1)).saturating_sub(known);
        let new = RULES.iter().zip(&mut self.reached).filter(|(rule, is_reached)| {
            !**is_reached
                && rule.obstacle(options, profile).is_none()
                && rule.is_reached(&events, profile.nodes)
        });
        for (_, is_reached) in new.take(if profile.is_leaderless {
            RULES.len()
        } else {
            allowed
        }) {
            *is_reached = true;
        }
    }

    /// Counts a plan as running, so that the next cluster gets another plan or its next turn.
    pub(super) fn reserve(&mut self, plan: usize) {
        self.running[plan] += 1;
    }

    pub(super) fn release(&mut self, plan: usize) {
        self.running[plan] -= 1;
    }

    pub(super) fn plans_begun(&self) -> usize {
        self.turns_with_leader.min(RULES.len())
    }

    /// Whether the rounds that aim at a rule have been played. A rule without a plan and a sequence needs the whole list.
    fn has_played_for(&self, rule: &Rule, list: &[&Sequence]) -> bool {
        let turns = |name| plans::index_of(name).map(|index| self.turns[index]);
        let is_own = |it: &&Sequence| it.rules.iter().any(|name| name == rule.name);
        let sequences = match list.iter().rposition(is_own) {
            Some(last) => last + ROUNDS_PER_SEQUENCE * list.iter().copied().filter(is_own).count(),
            None if turns(rule.name).is_some() => 0,
            None => list.len(),
        };
        let has_own_turns = |plan: usize| self.turns[plan] >= self.needed_turns(plan);
        turns(SEQUENCE) >= Some(sequences) && plans::index_of(rule.name).is_none_or(has_own_turns)
    }

    /// The turns of a plan after which its rule counts as tested. A script draws one of its variants in each turn, and a
    /// script with a large share has many.
    fn needed_turns(&self, plan: usize) -> usize {
        let plan = &PLANS[plan];
        match plan.rule() {
            _ if plan.name == WALK => WALKS_MIN,
            Some(rule) if self.lacks_snapshots(rule) => 1,
            _ => plan.share.div_ceil(2),
        }
    }

    fn lacks_snapshots(&self, rule: &Rule) -> bool {
        rule.needs.contains(&Need::Snapshots) && !self.has_seen_snapshot
    }

    pub(super) fn results(&self, options: &Options, profile: &Profile) -> Vec<PlanResult> {
        let list = Sequence::list(options, profile.nodes);
        let result = |(rule, is_reached): (&Rule, bool)| {
            let fate = match (
                rule.obstacle(options, profile),
                is_reached,
                self.has_played_for(rule, &list),
            ) {
                (Some(need), ..) => PlanFate::RuledOut(need),
                (None, true, true) => PlanFate::Reached,
                (None, true, false) => PlanFate::Seldom,
                (None, false, true) => {
                    PlanFate::Missed(self.lacks_snapshots(rule).then_some(Need::Snapshots))
                }
                (None, false, false) => PlanFate::NotPlayed,
            };
            PlanResult {
                name: rule.name,
                rule: rule.text,
                fate,
            }
        };
        // All other rules are about leaders.
        let applies = |rule: &Rule| !profile.is_leaderless || [WALK, COMPETING_CALLS].contains(&rule.name);
        RULES
            .iter()
            .zip(self.reached)
            .filter(|it| applies(it.0))
            .map(result)
            .collect()
    }
}

impl Merge for Agenda {
    fn merge(&mut self, before: &Agenda, after: &Agenda) {
        merge_fields!(self, before, after: turns, work, reached, turns_with_leader, has_seen_snapshot;
            except running, surveys, services);
    }
}
