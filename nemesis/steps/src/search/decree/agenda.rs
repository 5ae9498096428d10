//! Chooses the theme of each round from the results of the earlier rounds.
//!
//! Recognition comes first, then each plan once. After that, most rounds are contests. If the moves seldom reach
//! their situations, the guess about the protocol is probably wrong, and most rounds are unstructured.

use super::plans::{PLANS, SearchPlan};
use super::recognise::{Profile, Recognition};
use crate::search::report::SearchReport;
use crate::stepper::Options;

/// The themes of the rounds after the first pass over the plans, in turn.
const CYCLE: [Kind; 10] = {
    use Kind::{Contest, Plan, Series, Unstructured};
    [
        Contest,
        Contest,
        Series,
        Contest,
        Plan,
        Contest,
        Contest,
        Contest,
        Contest,
        Unstructured,
    ]
};
/// In a system with leases, this many of those rounds are about leases at first, and then one in this many.
const FIRST_LEASE_ROUNDS: usize = 4;
const ROUNDS_PER_LEASE: usize = 3;
/// Without a protocol that can be trusted, a survey follows this many other rounds. The number doubles each time.
const SURVEY_GAP: usize = 2;
/// The number of plans that are played before the guess is judged.
const TRIAL_PLANS: usize = 6;

/// The theme of a round.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Theme {
    Survey,
    Experiment,
    Plan(&'static SearchPlan),
    Contest,
    Series,
    /// With the number of earlier such rounds.
    Leases(usize),
    Unstructured,
}

#[derive(Clone, Copy)]
enum Kind {
    Plan,
    Contest,
    Series,
    Leases,
    Unstructured,
}

#[derive(Debug, Default)]
pub(crate) struct Agenda {
    surveys: u32,
    rounds_since_survey: usize,
    /// The name of each plan that was played since the last survey, and whether it was reached.
    played: Vec<(&'static str, bool)>,
    contests: usize,
    /// Whether a node has answered a read under a lease. `None` before the first try.
    has_leases: Option<bool>,
    lease_rounds: usize,
    unstructured: usize,
}

impl Agenda {
    pub(crate) fn next(&self, options: &Options, profile: &Profile, recognition: &Recognition) -> Theme {
        if self.surveys == 0 {
            return Theme::Survey;
        }
        if recognition.needs_experiment() {
            return Theme::Experiment;
        }
        if !profile.has_quorums() || self.is_misguided() {
            let is_due =
                self.rounds_since_survey >= (SURVEY_GAP << self.surveys.min(10)) + 3 * self.played.len();
            return if is_due {
                Theme::Survey
            } else {
                Theme::Unstructured
            };
        }
        let plans = suitable_plans(options, profile);
        let turns = |plan: &&SearchPlan| self.played.iter().filter(|(name, _)| *name == plan.name).count();
        let plan = plans
            .iter()
            .copied()
            .min_by_key(turns)
            .expect("some plans suit every system");
        let kind = if turns(&plan) == 0 {
            Kind::Plan
        } else if self
            .has_leases
            .map_or(!options.readers.is_empty() && !profile.reads_locally, |has| {
                has && (self.lease_rounds < FIRST_LEASE_ROUNDS
                    || self.rounds_since_survey.is_multiple_of(ROUNDS_PER_LEASE))
            })
        {
            Kind::Leases
        } else {
            CYCLE[self.rounds_since_survey % CYCLE.len()]
        };
        match kind {
            Kind::Plan => Theme::Plan(plan),
            Kind::Contest => Theme::Contest,
            Kind::Series => Theme::Series,
            Kind::Leases => Theme::Leases(self.lease_rounds),
            Kind::Unstructured => Theme::Unstructured,
        }
    }

    /// Notes that a round has been played.
    pub(crate) fn record(&mut self, theme: Theme, is_reached: bool) {
        self.rounds_since_survey += 1;
        match theme {
            Theme::Survey => {
                self.surveys += 1;
                self.rounds_since_survey = 0;
                self.played.clear();
            }
            Theme::Experiment => {}
            Theme::Plan(plan) => self.played.push((plan.name, is_reached)),
            Theme::Contest | Theme::Series => self.contests += usize::from(is_reached),
            Theme::Leases(turn) => {
                self.lease_rounds = turn + 1;
                *self.has_leases.get_or_insert(false) |= is_reached;
            }
            Theme::Unstructured => self.unstructured += 1,
        }
    }

    /// Whether fewer than a third of the first plans have reached their situation.
    fn is_misguided(&self) -> bool {
        let first = self.played.get(..TRIAL_PLANS);
        first
            .is_some_and(|first| 3 * first.iter().filter(|(_, is_reached)| *is_reached).count() < TRIAL_PLANS)
    }

    /// Adds the plans, the contests and the unstructured rounds to a report.
    pub(crate) fn fill(&self, report: &mut SearchReport, options: &Options, profile: &Profile) {
        (report.contests, report.unstructured_rounds) = (self.contests, self.unstructured);
        if report.protocol.is_none() {
            return;
        }
        for plan in PLANS.iter().filter(|plan| !(plan.suits)(options, profile)) {
            report
                .plans_skipped
                .insert(plan.name.to_owned(), format!("it needs {}", plan.need));
        }
        for plan in suitable_plans(options, profile) {
            let list = if self.played.contains(&(plan.name, true)) {
                &mut report.plans_reached
            } else if self.played.contains(&(plan.name, false)) {
                &mut report.plans_missed
            } else {
                &mut report.plans_not_played
            };
            list.push(plan.name.to_owned());
        }
    }
}

fn suitable_plans(options: &Options, profile: &Profile) -> Vec<&'static SearchPlan> {
    let plans = PLANS.iter();
    plans.filter(|plan| (plan.suits)(options, profile)).collect()
}
