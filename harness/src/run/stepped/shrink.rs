//! Repeats the round of a finding with fewer steps, and then with each late message in order. A round without faults and
//! the replays without a restart serve its explanation. These rounds are not part of the history.

use super::SteppedRounds;
use super::budget::{Budget, ShrinkTimes};
use super::interruption::Interruption;
use super::round::{Found, PlayedRound, RoundSetup};
use super::stepper::ClusterStepper;
use super::workers::{Job, Workers};
use super::{final_reads, repetition, stored, young_cluster};
use crate::process::finding_deadline;
use checker::ShrinkBudget;
use std::cell::{Cell, RefCell};
use std::time::Duration;
use steps::{
    Baseline, Clusters, Examined, FewerSteps, Reliability, Replays, Search, Stepper, Stopped, Trace,
    TrialResult, Unexplained,
};

/// A replay has to stay quick, so it tests its late messages only if it has at most this many.
const REPLAY_EXPERIMENTS_MAX: usize = 4;
/// The orders of threads in which a round is replayed, the recorded one first. A rarer finding is too slow to shrink.
const ORDERS_MAX: u64 = 3;
/// Such a replay may need a few more waits.
const EXTRA_STEPS_MAX: usize = 2;
/// If this many tries fail before the first success, the round itself may not replay.
const FIRST_TRIES: usize = 8;

impl SteppedRounds<'_> {
    /// Returns the round that the report shows. A replay is shrunk only with `--shrink-budget`. `end` is on the run's clock.
    pub(super) fn explain(
        &self,
        stepper: &mut ClusterStepper<'_>,
        workers: &mut Workers,
        found: &Found,
        search: Option<&Search>,
        end: Option<Duration>,
    ) -> Examined {
        let (config, trace) = (&self.plan.config, found.trace());
        let messages = trace
            .messages
            .partition_point(|message| message.sent < trace.lead_up());
        let deadline = finding_deadline::time_left().map(|left| stepper.now() + left);
        let end = end.into_iter().chain(deadline).min();
        let times =
            Budget::new(self.stepping, config).shrink_times(stepper.now(), end, messages, found.duration);
        if search.is_none() {
            final_reads::perform(stepper, found, times);
        }
        // Shrinking may use up the time.
        let baseline = self.observe_baseline(stepper, found, times);
        let age_ms = (!config.leave_db_running).then(|| young_cluster::serving_age_ms(stepper, found, times));
        let mut round = self.reduce(stepper, workers, found, search.is_some(), times);
        round.replays.serves_at_age_ms = age_ms.flatten();
        let setup = found.setup_until(times.explanation(stepper.now()));
        round.reading = stepper.play(setup, |it| steps::examine(&round, baseline, it)).0;
        round
    }

    fn observe_baseline(
        &self,
        stepper: &mut ClusterStepper<'_>,
        found: &Found,
        times: ShrinkTimes,
    ) -> Result<Baseline, Unexplained> {
        let trace = found.trace();
        if trace.messages.is_empty() {
            return Err(Unexplained::NoMessages);
        } else if self.plan.config.leave_db_running {
            return Err(Unexplained::KeepsData);
        }
        let mut setup = found.setup_until(times.explanation(stepper.now()));
        // The baseline of a log needs an election.
        setup.rules.starts_cold |= self.stepping.has_keys;
        let baseline = stepper.play(setup, |it| steps::observe_baseline(trace, it)).0;
        for misfit in steps::misfits(stepper.trace(), Some(trace), stepper.options()) {
            let misfit = results::text::visible(&misfit, 400);
            crate::ui::log::println_once(&format!("note: in a round without faults, {misfit}"));
        }
        baseline
    }

    fn reduce(
        &self,
        stepper: &mut ClusterStepper<'_>,
        workers: &mut Workers,
        found: &Found,
        is_search: bool,
        times: ShrinkTimes,
    ) -> Examined {
        let (config, trace) = (&self.plan.config, found.unexamined());
        let times = times.begin_shrinking(stepper.now());
        let test_anomalies = |stepper: &mut ClusterStepper<'_>, mut round: Examined| {
            let setup = found.setup_until(times.experiments(stepper.now()));
            round.replays.anomalies = stepper.play(setup, |it| steps::test_anomalies(&round, it)).0;
            round
        };
        if matches!(config.shrink, ShrinkBudget::Nothing) {
            return trace;
        } else if !is_search && config.shrink_time().is_none() {
            let is_quick = (1..=REPLAY_EXPERIMENTS_MAX).contains(&steps::anomalies(&trace).len());
            return if is_quick {
                test_anomalies(stepper, trace)
            } else {
                trace
            };
        }
        self.progress.phase("shrink", Some(times.shrink));
        self.progress.shrunk(trace.lead_up(), trace.lead_up());
        let (mut results, has_stopped) = self.shrink(stepper, workers, found, times);
        let mut shrunk = results.pop().expect("the first result is the round itself");
        self.progress.phase("confirm", None);
        let mut reliability = repetition::measure(stepper, found, &shrunk, times);
        // A cut can have succeeded by luck. The budget allows for one step back, so it is a large one.
        let mut larger = results
            .iter()
            .rfind(|it| 2 * it.lead_up() >= 3 * shrunk.lead_up());
        let replays_differed = is_rare(reliability);
        if replays_differed
            && let Some(earlier) = larger.or(results.first()).filter(|it| it.steps != shrunk.steps)
            && stepper.now() < times.shrink_end
            && let rate @ Some(_) = repetition::measure(stepper, found, earlier, times)
            && !is_rare(rate)
        {
            (shrunk, reliability, larger) = (earlier.clone(), rate, None);
        }
        let replays = Replays {
            is_partly_shrunk: has_stopped || replays_differed,
            replays_differed,
            reliability,
            ..Replays::default()
        };
        let shrunk = Examined {
            replays,
            ..shrunk.into()
        };
        let mut round = self.confirm_shrunk(stepper, found, shrunk, larger, times);
        if round.steps == trace.steps {
            round.replays.comparison = trace.replays.comparison;
            round.replays.first_difference = trace.replays.first_difference;
        }
        test_anomalies(stepper, round)
    }

    /// Returns the round of the finding, and each smaller round. The last is the result. The flag says whether the time ran out.
    fn shrink(
        &self,
        stepper: &mut ClusterStepper<'_>,
        workers: &mut Workers,
        found: &Found,
        times: ShrinkTimes,
    ) -> (Vec<Trace>, bool) {
        let (deadline, trace) = (times.removals(), found.trace());
        let (results, replays) = (RefCell::new(vec![trace.clone()]), Cell::new(0));
        let report = |smaller: &Trace| {
            self.progress.shrunk(found.trace().lead_up(), smaller.lead_up());
            tracing::info!(
                "{} of {} steps are left after {} replays",
                smaller.lead_up(),
                found.trace().lead_up(),
                replays.get()
            );
            results.borrow_mut().push(smaller.clone());
        };
        let mut has_stopped = false;
        if trace.lead_up() > 0 {
            workers.prepare(stepper);
            let mut clusters = AllClusters {
                stepper,
                workers,
                setup: found.setup_until(deadline),
                replays: &replays,
                unproven: Some(trace),
            };
            let smallest;
            (smallest, has_stopped) = steps::shrink_and_report(trace, &mut clusters, report);
            report(&smallest);
        }
        (results.into_inner(), has_stopped)
    }

    /// Plays a shrunk round on the first cluster alone, so that the stored logs and files belong to the trace. `larger`
    /// replaces a stall that is not confirmed.
    fn confirm_shrunk(
        &self,
        stepper: &mut ClusterStepper<'_>,
        found: &Found,
        mut shrunk: Examined,
        larger: Option<&Trace>,
        times: ShrinkTimes,
    ) -> Examined {
        let is_shrunk = |trace: &Trace| trace.steps != found.trace().steps;
        if !is_shrunk(&shrunk) {
            return shrunk;
        }
        let confirm = |stepper: &mut ClusterStepper<'_>, trace: &Trace| {
            let setup = found.setup_until(times.confirmation(stepper.now()));
            let steps_max = (trace.lead_up() + EXTRA_STEPS_MAX).min(found.trace().lead_up());
            repeat_in_orders(stepper, &setup, |it| {
                steps::repeat(trace, it).filter(|again| again.lead_up() <= steps_max)
            })
            .inspect(|_| stored::save_files(self.cluster, self.directory, stored::SHRUNK))
        };
        if let Some(trace) = confirm(stepper, &shrunk) {
            return Examined { trace, ..shrunk };
        }
        // Shrinking only suspects a stall. Any other finding has happened in the shrunk round.
        if shrunk.liveness_check.is_some() {
            let replays_differed = stepper.now() < times.end;
            let confirmed = larger
                .filter(|it| is_shrunk(it))
                .and_then(|it| confirm(stepper, it));
            let trace = confirmed.unwrap_or_else(|| found.trace().clone());
            let replays = Replays {
                is_partly_shrunk: true,
                replays_differed,
                // Without a rate, the file would pass after one replay.
                reliability: repetition::measure_stall(stepper, found, &trace, times)
                    .or(shrunk.replays.reliability.filter(|it| it.failed == 0)),
                ..Replays::default()
            };
            Examined {
                replays,
                ..trace.into()
            }
        } else {
            // The log files of the first cluster do not have these lines.
            shrunk
                .steps
                .iter_mut()
                .flat_map(|step| &mut step.log)
                .for_each(|line| line.time_us = None);
            shrunk
        }
    }
}

/// The first replay that has the finding.
fn repeat_in_orders(
    stepper: &mut ClusterStepper<'_>,
    setup: &RoundSetup,
    replay: impl Fn(&mut ClusterStepper<'_>) -> Option<Trace>,
) -> Option<Trace> {
    (0..ORDERS_MAX).find_map(|order| {
        let mut setup = setup.clone();
        setup.rules.conditions = setup.rules.conditions.in_later_order(order);
        let (again, round) = stepper.play(setup, &replay);
        again.filter(|_| round.found.is_some())
    })
}

/// Whether a test of the steps would need very many replays.
fn is_rare(reliability: Option<Reliability>) -> bool {
    reliability.is_some_and(|it| 3 * it.failed < it.replays)
}

/// The workers, or the first cluster if there are none.
struct AllClusters<'a, 'b> {
    stepper: &'b mut ClusterStepper<'a>,
    workers: &'b mut Workers,
    setup: RoundSetup,
    replays: &'b Cell<usize>,
    /// The round of the finding, until any replay has repeated the finding.
    unproven: Option<&'b Trace>,
}

impl Clusters for AllClusters<'_, '_> {
    fn count(&self) -> usize {
        self.workers.count().max(1)
    }

    fn play(&mut self, trials: Vec<FewerSteps>) -> Vec<TrialResult> {
        if let Some(trace) = self.unproven.take_if(|_| self.replays.get() >= FIRST_TRIES)
            && repeat_in_orders(self.stepper, &self.setup, |it| steps::repeat_quickly(trace, it)).is_none()
        {
            return vec![Err(Stopped)];
        }
        let results = self.play_trials(trials);
        self.unproven
            .take_if(|_| results.iter().any(|it| matches!(it, Ok(Some(_)))));
        results
    }
}

impl AllClusters<'_, '_> {
    fn play_trials(&mut self, trials: Vec<FewerSteps>) -> Vec<TrialResult> {
        self.replays.set(self.replays.get() + trials.len());
        if self.workers.count() == 0 {
            let play = |trial: &FewerSteps| {
                self.stepper
                    .play(self.setup.clone(), |it| trial.play(it).ok().flatten())
            };
            return trials
                .iter()
                .map(play)
                .map(|(success, round)| result_of(success, &round))
                .collect();
        }
        let mut results = Vec::from_iter(trials.iter().map(|_| Ok(None)));
        for (worker, trial) in trials.into_iter().enumerate() {
            self.workers.send(
                worker,
                self.stepper,
                self.setup.clone(),
                Job::FewerSteps(trial.into()),
            );
        }
        while let Some((worker, reply)) = self.workers.receive(self.stepper) {
            match reply {
                Some((
                    _,
                    PlayedRound {
                        interruption: Some(Interruption::FailedStart(reason) | Interruption::Failed(reason)),
                        ..
                    },
                )) => {
                    self.workers
                        .give_up(&format!("a further cluster has failed: {reason}"));
                }
                Some((success, round)) => results[worker] = result_of(success, &round),
                None => {}
            }
        }
        results
    }
}

/// A variant in which a node gets stuck has only failed.
fn result_of<T>(success: Option<T>, round: &PlayedRound) -> Result<Option<T>, Stopped> {
    use Interruption::{DoubtfulView, IncompleteView, Stuck};
    match round.interruption {
        None => Ok(success),
        Some(Stuck(_) | IncompleteView | DoubtfulView(_)) => Ok(None),
        Some(_) => Err(Stopped),
    }
}
