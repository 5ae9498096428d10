//! The plans for a replicated log, which of them a round plays, and which have reached their situation.

use super::moves::Sign;
use super::profile::Profile;
use super::round::Round;
use super::{disorder, membership, operator, reigns, retries, situations, snapshots};
use crate::search::{Played, SearchReport};
use crate::stepper::Options;

/// A plan that has missed its situation gets this many turns before the weights apply.
const TRIES: usize = 3;
/// For each such part of its weight, a plan gets another turn in the first pass.
const HEAVY: usize = 7;

/// The first surveys are each followed by a round of progress checks, with this many writes for each majority.
const SERVICE_WRITES: [usize; 2] = [1, 6];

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

#[derive(Debug)]
pub(super) struct Plan {
    pub(super) name: &'static str,
    /// The relative number of turns.
    weight: usize,
    needs: &'static [Need],
    /// Sets [`Round::is_reached`] once the situation has happened. A correct system may refuse the rest.
    pub(super) play: fn(&mut Round<'_>) -> Played,
}

#[derive(Debug, Clone, Copy)]
enum Need {
    /// The majority of a leader has a voter that the majority of its rival lacks.
    FiveNodes,
    Crashes,
    /// An election has to end before the new leader has replicated anything.
    VisibleVictory,
    Transfers,
    Compactions,
    Members,
    Retries,
}

const fn plan(
    name: &'static str,
    weight: usize,
    needs: &'static [Need],
    play: fn(&mut Round<'_>) -> Played,
) -> Plan {
    Plan {
        name,
        weight,
        needs,
        play,
    }
}

/// The plans for common mistakes come first.
static PLANS: [Plan; 32] = {
    use Need::{Compactions, Crashes, FiveNodes, Members, Retries, Transfers, VisibleVictory};
    use situations::*;
    [
        plan("longer-log", 1, &[], longer_log),
        plan("deposed-leader", 2, &[], deposed_leader),
        plan("retry", 8, &[Retries], retries::play),
        plan("transfer", 6, &[Transfers], operator::transfer),
        plan("rival-removals", 10, &[Members], membership::rival_removals),
        plan("late-transfer", 2, &[Transfers], operator::late_transfer),
        plan("replaced-member", 6, &[Members], membership::replaced_member),
        plan("removed-voters", 5, &[Members], membership::removed_voters),
        plan("forgotten-write", 4, &[Crashes], forgotten_write),
        plan("tie", 3, &[VisibleVictory], tie),
        plan("comeback", 14, &[FiveNodes], comeback),
        plan("overwritten", 6, &[], overwritten),
        plan(
            "abandoned-transfer",
            6,
            &[Transfers],
            operator::abandoned_transfer,
        ),
        plan("straggler", 4, &[], straggler),
        plan("shorter-request", 1, &[], shorter_request),
        plan("requested-snapshot", 6, &[Compactions], snapshots::play),
        plan("figure-8", 2, &[VisibleVictory], figure_8),
        plan(
            "tie-with-restart",
            2,
            &[Crashes, VisibleVictory],
            tie_with_restart,
        ),
        plan("disorder", 1, &[], disorder::play),
        plan("late-votes", 4, &[VisibleVictory], late_votes),
        plan("forgotten-vote", 1, &[Crashes, VisibleVictory], forgotten_vote),
        plan("bystander", 3, &[FiveNodes], bystander),
        plan("outcast", 1, &[], outcast),
        plan("hearsay", 2, &[], hearsay),
        plan("needless-snapshot", 2, &[], snapshots::needless_snapshot),
        plan("snapshot", 3, &[], snapshots::play),
        plan("fresh-snapshot", 1, &[], snapshots::fresh_snapshot),
        plan("backlog", 1, &[], backlog),
        plan("forgotten-lease", 2, &[Crashes, VisibleVictory], forgotten_lease),
        plan(
            "interrupted-campaign",
            1,
            &[Crashes, VisibleVictory],
            interrupted_campaign,
        ),
        plan("compacted-follower", 1, &[], snapshots::compacted_follower),
        plan("random-reigns", 1, &[], reigns::play),
    ]
};

impl Plan {
    /// Why the plan cannot be played.
    fn obstacle(&self, options: &Options, profile: &Profile) -> Option<&'static str> {
        self.needs.iter().find_map(|need| match need {
            Need::FiveNodes => (profile.nodes < 5).then_some("it needs five nodes"),
            Need::Crashes => (!options.may_crash()).then_some("no node may be killed"),
            Need::Transfers => (!options.requests.iter().any(|it| it.names_member))
                .then_some("no request in [operator] has {member}"),
            Need::Compactions => options
                .requests
                .iter()
                .all(|it| it.names_member)
                .then_some("[operator] has no request without {member}"),
            Need::Members => options
                .removable
                .is_empty()
                .then_some("it needs [node.member], and `member` in --nemesis"),
            Need::Retries => (!options.may_retry).then_some("it needs `retries = true` in the workload"),
            Need::VisibleVictory => {
                (profile.is_known() && profile.broadcasts().is_none() && profile.untried_sign().is_none())
                    .then_some("only a write shows that a node has won an election")
            }
        })
    }
}

#[derive(Debug, Default)]
pub(super) struct Agenda {
    /// For each plan, how often it was played, and whether it was ever reached.
    results: [(usize, bool); PLANS.len()],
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

    /// Each plan comes once, then those that have missed their situation, and then all by their weights.
    fn next_plan(&self, options: &Options, profile: &Profile) -> &'static Plan {
        let possible = PLANS
            .iter()
            .zip(self.results)
            .filter(|(plan, _)| plan.obstacle(options, profile).is_none());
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

    pub(super) fn record(&mut self, played: &Plan, is_reached: bool) {
        for (_, result) in PLANS
            .iter()
            .zip(&mut self.results)
            .filter(|(plan, _)| plan.name == played.name)
        {
            *result = (result.0 + 1, result.1 || is_reached);
        }
    }

    pub(super) fn fill(&self, report: &mut SearchReport, options: &Options, profile: &Profile) {
        for (plan, (turns, is_reached)) in PLANS.iter().zip(self.results) {
            let name = plan.name.to_owned();
            match plan.obstacle(options, profile) {
                _ if is_reached => report.plans_reached.push(name),
                Some(reason) => drop(report.plans_skipped.insert(name, reason.to_owned())),
                None if turns > 0 => report.plans_missed.push(name),
                None => report.plans_not_played.push(name),
            }
        }
    }
}
