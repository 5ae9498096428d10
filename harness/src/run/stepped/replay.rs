//! Plays a step file. The first execution has the recorded order of threads. In an edited program, an order can hide a bug that
//! is still there, so the file passes only after as many executions in other orders as its recorded reliability needs.

use super::budget::{Budget, REPETITION_TIME, SearchState};
use super::doubts::{self, Origin, Settled, Suspicion};
use super::interruption::Stepped;
use super::round::{Found, Purpose, RoundSetup, Rules};
use super::setbacks::Setbacks;
use super::stepper::ClusterStepper;
use super::{SteppedRounds, stored};
use history::Note;
use nemesis::Journal;
use results::text::counted;
use std::collections::VecDeque;
use std::time::{Duration, Instant};
use steps::{
    Conditions, Examined, Finding, Reliability, Replayed, Replays, StepFile, Stepper, Trace, conclude,
};

/// The most executions of a file without a usable reliability. No time limit keeps another file from that many.
const USUAL_TRIES: usize = 10;
/// The most executions with new seeds, if none of them follows the file. The right timeouts may need luck.
const NEW_SEEDS_MAX: usize = 30;
/// The orders up to this one have measured the reliability.
const MEASURED_ORDERS: u64 = 1000;
/// The most different crashes that a replay passes on its way to the end of its file.
const PASSED_CRASHES_MAX: usize = 3;

/// One execution of a step file.
struct Execution {
    trace: Trace,
    replayed: Replayed,
    misfit: Option<String>,
    may_need_other_seed: bool,
}

impl Execution {
    fn replays(&self) -> Replays {
        Replays {
            comparison: Some(self.replayed.comparison()),
            first_difference: self.replayed.first_difference().map(|it| it.step),
            ..Replays::default()
        }
    }

    /// How far it has followed the file.
    fn progress(&self) -> (bool, bool, usize, usize) {
        (
            self.misfit.is_none(),
            self.replayed.is_exact(),
            self.replayed.first_failure().map_or(usize::MAX, |it| it.step),
            self.replayed.first_difference().map_or(usize::MAX, |it| it.step),
        )
    }
}

/// One way to play a step file.
#[derive(Clone, Copy)]
struct Way {
    conditions: Conditions,
    extends_waits: bool,
    /// An edit can give the recorded seed other timeouts or ballots, which hide the bug in every execution. Other seeds may still show it.
    has_new_seeds: bool,
}

impl Way {
    fn new(conditions: Conditions) -> Way {
        Way {
            conditions,
            extends_waits: false,
            has_new_seeds: false,
        }
    }

    fn rules(self, step_file: &StepFile) -> Rules {
        Rules {
            starts_cold: step_file.starts_cold(),
            conditions: self.conditions,
            ..Rules::default()
        }
    }
}

/// The result of all executions in one way.
enum Tried {
    Failed(Box<Found>),
    Passed(Vec<Execution>),
    /// A finding has not recurred.
    InDoubt,
}

impl SteppedRounds<'_> {
    /// Returns the round with a finding. Without a finding, stores the round that has followed the file furthest.
    pub(super) fn replay(
        &self,
        stepper: &mut ClusterStepper<'_>,
        step_file: &StepFile,
    ) -> Stepped<Option<Found>> {
        self.progress.phase("steps", None);
        let mut conditions = step_file.conditions;
        let mut ways = VecDeque::from([Way::new(conditions)]);
        // Messages contain the key, so an exact replay needs the recorded one.
        let mut rounds = self.stepping.round(step_file.key().min(u32::MAX.into())) - 1;
        let mut play = |stepper: &mut ClusterStepper<'_>, ways: &mut VecDeque<Way>| {
            let way = ways.pop_front().expect("a way is left");
            let tried = self.try_file(stepper, step_file, way, &mut rounds)?;
            if let Tried::Passed(passes) = &tried
                && !way.has_new_seeds
                && !way.extends_waits
                && passes.iter().any(|it| it.replayed.may_need_longer_waits)
            {
                ways.push_front(Way {
                    extends_waits: true,
                    ..way
                });
            }
            Stepped::Ok(tried)
        };
        let mut outcome = play(stepper, &mut ways);
        if self.needs_present_time(stepper, step_file, &outcome) {
            conditions.wall_time_s = None;
            ways = VecDeque::from([Way::new(conditions)]);
            outcome = play(stepper, &mut ways);
        }
        let mut outcome = outcome?;
        if let Tried::Passed(passes) = &outcome {
            ways.extend(self.other_ways(
                step_file,
                conditions,
                passes.iter().any(|it| it.replayed.is_exact()),
            ));
            if step_file.is_recorded() && passes.iter().all(|it| it.may_need_other_seed) {
                ways.push_back(Way {
                    has_new_seeds: true,
                    ..Way::new(conditions)
                });
            }
        }
        let mut others = Vec::new();
        while !ways.is_empty() && matches!(outcome, Tried::Passed(_)) {
            match play(stepper, &mut ways) {
                Ok(found @ Tried::Failed(_)) => outcome = found,
                Ok(Tried::Passed(passes)) => others.extend(passes),
                Ok(Tried::InDoubt) => {}
                Err(obstacle) => tracing::warn!("cannot try the step file in another way: {obstacle}"),
            }
        }
        match outcome {
            Tried::Failed(found) => Ok(Some(*found)),
            Tried::Passed(passes) => self.record_passes(step_file, passes, others).map(|()| None),
            Tried::InDoubt => Ok(None),
        }
    }

    /// Whether the steps get further now than at their recorded time, at which a newer certificate is not yet valid.
    fn needs_present_time(
        &self,
        stepper: &mut ClusterStepper<'_>,
        step_file: &StepFile,
        outcome: &Stepped<Tried>,
    ) -> bool {
        let furthest = match outcome {
            _ if step_file.conditions.wall_time_s.is_none() => return false,
            Ok(Tried::Passed(passes)) => passes.iter().map(Execution::progress).max(),
            Ok(Tried::Failed(_) | Tried::InDoubt) => return false,
            Err(_) => None,
        };
        if furthest.is_some_and(|(_, is_exact, ..)| is_exact) {
            return false;
        }
        let way = Way::new(Conditions {
            wall_time_s: None,
            ..step_file.conditions
        });
        let setup = RoundSetup {
            rules: way.rules(step_file),
            key: step_file.key(),
            seed: step_file.seed().unwrap_or_default(),
            ..RoundSetup::default()
        };
        let (execution, round) = stepper.play(setup, |it| execute(it, step_file, way, false));
        round.found.is_some() || execution.map(|it| it.progress()) > furthest
    }

    /// The ways that differ from the `first` in unknown conditions which can matter. Call this after the first replay.
    fn other_ways(&self, step_file: &StepFile, first: Conditions, is_exact: bool) -> Vec<Way> {
        let other = step_file.alternatives;
        let mut all = vec![first];
        let mut vary = |change: &dyn Fn(Conditions) -> Conditions| {
            let variants = Vec::from_iter(all.iter().copied().map(change).filter(|it| !all.contains(it)));
            all.extend(variants);
        };
        // A shim draws from the random bytes of its node.
        if self.cluster.has_shims() {
            vary(&|it| Conditions {
                skips_shims: other.skips_shims,
                ..it
            });
        }
        // The timing decides which messages are sent when, and an exact replay has had the recorded messages.
        if !is_exact {
            vary(&|it| Conditions {
                timing: other.timing,
                ..it
            });
        }
        all.into_iter().skip(1).map(Way::new).collect()
    }

    /// `rounds` counts the rounds in the history, of which each needs its own keys.
    fn try_file(
        &self,
        stepper: &mut ClusterStepper<'_>,
        step_file: &StepFile,
        way: Way,
        rounds: &mut u64,
    ) -> Stepped<Tried> {
        let mut rules = way.rules(step_file);
        let mut setbacks = Setbacks::new(rules, false);
        let (start, mut passes) = (Instant::now(), Vec::<Execution>::new());
        let mut may_need_race = !way.conditions.timers_first;
        while self.needs_try(step_file, way, &passes, may_need_race, start.elapsed()) && !stepper.is_stopped()
        {
            if !passes.is_empty() {
                rules.conditions = way
                    .conditions
                    .in_later_order(MEASURED_ORDERS + passes.len() as u64);
            }
            // A file from a round in which timers raced with input may need the input to win.
            rules.conditions.timers_first = !may_need_race;
            let setup = RoundSetup {
                purpose: Purpose::Replay,
                rules,
                key: self.stepping.key(*rounds + 1),
                // The steps of a file without a seed may need luck, which each replay should try anew.
                seed: step_file
                    .seed()
                    .filter(|_| !way.has_new_seeds)
                    .unwrap_or_else(|| rand::random::<u64>() >> 16),
                ..RoundSetup::default()
            };
            // Recorded steps need no conclusion to fail, and its finding would have a longer trace.
            let concludes = (passes.last())
                .map_or(step_file.reliability, |it| step_file.reliability_for(&it.trace))
                .and_then(Reliability::passes_needed)
                .is_none_or(|needed| passes.len() + 1 >= needed as usize);
            let start = stepper.now();
            let play = |stepper: &mut ClusterStepper<'_>, _| execute(stepper, step_file, way, concludes);
            let (mut execution, mut round) = stepper.play(setup.clone(), |stepper| play(stepper, 0));
            if round.doubt().is_some() {
                let budget = Budget::new(self.stepping, &self.plan.config);
                let suspicion = Suspicion {
                    round,
                    setup,
                    origin: Origin::FirstCluster,
                    start,
                    end: stepper.now() + budget.last_confirmation(SearchState::default(), true),
                    is_decisive: true,
                };
                match doubts::settle(suspicion, stepper, Some(self.directory), play) {
                    Settled::Confirmed(again, confirmed) => (execution, round) = (again, *confirmed),
                    Settled::Explained(_) | Settled::Unconfirmed => return Ok(Tried::InDoubt),
                }
            }
            if tracing::enabled!(tracing::Level::TRACE) {
                stored::save_step_files(&round.step_files, self.directory);
            }
            let next = setbacks.after(&round);
            *rounds += u64::from(!round.lines.is_empty());
            may_need_race |=
                execution.is_some() && round.has_fired_timers_first && !step_file.alternatives.timers_first;
            self.spec.recorder.append(round.lines);
            match (execution, round.found, next) {
                (Some(execution), Some(found), _) => {
                    stored::save_files(self.cluster, self.directory, stored::FOUND);
                    let found = Found {
                        replays: execution.replays(),
                        round: execution.trace,
                        ..found
                    };
                    let is_early = !execution.replayed.has_reached_end(step_file);
                    let later =
                        is_early.then(|| self.find_later(stepper, step_file, way, &found, *rounds + 1));
                    return Ok(Tried::Failed(Box::new(later.flatten().unwrap_or(found))));
                }
                (_, _, Err(obstacle)) if passes.is_empty() => return Err(obstacle),
                (_, _, Err(obstacle)) => {
                    tracing::warn!("cannot try the step file again: {obstacle}");
                    break;
                }
                (Some(execution), ..) if round.interruption.is_none() => passes.push(execution),
                _ => {}
            }
        }
        Ok(Tried::Passed(passes))
    }

    /// Plays a file beyond an early disagreement or crash, as the search that recorded it may have done. Returns a wrong
    /// response, a disagreement after a crash, or another crash in the last step.
    fn find_later(
        &self,
        stepper: &mut ClusterStepper<'_>,
        step_file: &StepFile,
        way: Way,
        first: &Found,
        round: u64,
    ) -> Option<Found> {
        let mut setup = RoundSetup {
            rules: first.rules,
            key: self.stepping.key(round),
            seed: first.trace().seed?,
            ..RoundSetup::default()
        };
        match first.trace().finding()? {
            Finding::Crash => setup.known_crashes.push(first.signature()),
            _ if first.trace().disagreement.is_some() => setup.rules.ignores_lines = true,
            _ => return None,
        }
        let seeks_response = setup.rules.ignores_lines;
        while setup.known_crashes.len() <= PASSED_CRASHES_MAX {
            let (execution, round) =
                stepper.play(setup.clone(), |it| execute(it, step_file, way, seeks_response));
            let (execution, None) = (execution?, round.interruption) else {
                return None;
            };
            let found = Found {
                replays: execution.replays(),
                round: execution.trace,
                ..round.found?
            };
            match found.trace().finding()? {
                Finding::Stall => return None,
                Finding::Crash if seeks_response => return None,
                Finding::Crash if !execution.replayed.has_reached_end(step_file) => {
                    setup.known_crashes.push(found.signature());
                    continue;
                }
                Finding::Crash | Finding::Violation => {}
            }
            self.spec.recorder.append(round.lines);
            stored::save_files(self.cluster, self.directory, stored::FOUND);
            return Some(found);
        }
        None
    }

    fn needs_try(
        &self,
        step_file: &StepFile,
        way: Way,
        passes: &[Execution],
        may_need_race: bool,
        elapsed: Duration,
    ) -> bool {
        let Some(last) = passes.last() else {
            return true;
        };
        if way.extends_waits && !last.replayed.may_need_longer_waits {
            return false;
        } else if way.has_new_seeds {
            let is_played = passes.iter().any(|it| it.misfit.is_none());
            let tries = if is_played { USUAL_TRIES } else { NEW_SEEDS_MAX };
            return passes.len() < tries && elapsed < self.plan.config.time_limit;
        }
        let reliability = step_file.reliability_for(&last.trace);
        if let Some(needed) = reliability.and_then(Reliability::passes_needed) {
            return passes.len() < needed as usize
                && (passes.len() < USUAL_TRIES || elapsed < self.plan.config.time_limit);
        }
        let may_need_order = step_file.is_recorded() && last.trace.has_threads;
        let is_conclusive =
            last.replayed.is_exact() && reliability.is_none() && !may_need_race && !may_need_order;
        // Without the finding, nothing can be shrunk.
        let time = REPETITION_TIME.max(self.plan.config.shrink_time().unwrap_or_default());
        let tries =
            (self.plan.config.round_limit).map_or(USUAL_TRIES, |limit| USUAL_TRIES.min(limit as usize));
        !is_conclusive && passes.len() < tries && elapsed < time
    }

    /// `others` are the executions in other ways, for which the file's reliability does not hold.
    fn record_passes(&self, step_file: &StepFile, passes: Vec<Execution>, others: Vec<Execution>) -> Stepped {
        let (count, recorder) = (passes.len(), &self.spec.recorder);
        // Steps that were written by hand have to fit as they are.
        let others = others
            .into_iter()
            .filter(|_| count > 0 && step_file.is_recorded());
        let Some(best) = passes
            .into_iter()
            .chain(others)
            .rev()
            .max_by_key(Execution::progress)
        else {
            return Ok(());
        };
        let mut replays = best.replays();
        let passed = format!("{} passed", counted(count, "replay"));
        let reliability = step_file.reliability_for(&best.trace);
        let record = reliability.map(|it| format!("with the bug, {} of {} failed", it.failed, it.replays));
        if let Some(misfit) = &best.misfit {
            recorder.note(Note::StepsMisfit(misfit.clone()));
        } else if let Some((rate, record)) = reliability.zip(record) {
            match rate.passes_needed() {
                Some(needed) if count >= needed as usize => {
                    replays.comparison = Some(format!("{} {passed}; {record}.", best.replayed.comparison()));
                }
                Some(needed) => recorder.note(Note::StepsUnreliable(format!(
                    "{passed}, but {needed} are needed ({record})"
                ))),
                None => recorder.note(Note::StepsUnreliable(format!("{passed}, but even {record}"))),
            }
        } else {
            let count = if count > 1 {
                format!(" {passed}.")
            } else {
                String::new()
            };
            let lack = match step_file.reliability {
                Some(_) => "was measured by an earlier release, with other orders of threads",
                None => "was never measured",
            };
            replays.comparison = Some(format!(
                "{}{count} The file's reliability {lack}, so it can pass although its bug is still there.",
                best.replayed.comparison()
            ));
        }
        let shown = Examined {
            replays,
            ..best.trace.into()
        };
        Ok(stored::save_trace(&shown, self.plan, self.directory)?)
    }
}

/// `None` if the round was interrupted.
fn execute(
    stepper: &mut ClusterStepper<'_>,
    step_file: &StepFile,
    way: Way,
    concludes: bool,
) -> Option<Execution> {
    let replayed = if way.extends_waits {
        steps::replay_with_longer_waits(step_file, stepper).ok()?
    } else {
        steps::replay(step_file, stepper).ok()?
    };
    let options = stepper.options().clone();
    let (mut trace, mut misfit) = (stepper.trace().clone(), None);
    if !trace.has_finding() && (concludes || replayed.misfit(step_file, &trace).is_some()) {
        conclude(stepper, &options).ok()?;
        if stepper.trace().has_finding() {
            trace = stepper.trace().clone();
        } else {
            misfit = replayed.misfit(step_file, stepper.trace());
        }
    }
    Some(Execution {
        may_need_other_seed: replayed.may_need_other_seed(step_file, stepper.trace()),
        trace,
        replayed,
        misfit,
    })
}
