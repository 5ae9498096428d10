//! Stepped rounds: the messages between the nodes are held and their clocks are stopped, so that one thing happens at
//! a time. They come before the main phase, which then starts on nodes without data.
//!
//! The crate `steps` chooses the steps. This module performs them, and stores the shrunk round after a finding.
//!
//! Read next: `stepper` for one step, `nodes` for the processes, messages and clocks, `calls` for the clients, `operator`
//! for other requests, `search` for the series of rounds, `replay` for step files, `setbacks` for nodes that get stuck,
//! `content` for the text of a message, `receipts` and `handshakes` for messages that are no steps, `oracle` for
//! violations and crashes, `spinning` for nodes that never become idle.

mod calls;
mod content;
mod handshakes;
mod nodes;
mod operator;
mod oracle;
mod receipts;
mod replay;
mod search;
mod setbacks;
mod spinning;
mod stepper;
mod stored;

pub use search::{Trial, trial};

use crate::client::{Client, ClientSpec, DecreeResults};
use crate::plan::stepping::{self, Stepping, Task};
use crate::plan::{Mode, Plan};
use crate::ui::log;
use crate::ui::progress::Progress;
use anyhow::{Context, Result};
use calls::Calls;
use checker::ShrinkBudget;
use cluster::Cluster;
use history::{Note, StopReason};
use nemesis::Journal;
use nodes::Nodes;
use results::RunDir;
use results::store::{STEPS_FILE, TRACE_FILE};
use results::text::visible;
use search::Hunt;
use std::time::{Duration, Instant};
use stepper::ClusterStepper;
use steps::{Finding, LogReport, Options, Script, Search, SearchReport, Shortfall, StallNote, Trace};
use tokio::sync::watch;

/// The time for shrinking a finding, unless `--shrink-budget` sets it.
const SHRINK_TIME: Duration = Duration::from_secs(25);
/// The share of that time in which the search may remove moves, before single steps are removed.
const SIMPLIFICATION_SHARE: f64 = 0.4;
/// The share that is kept for testing the late messages of the result.
const EXPERIMENT_SHARE: f64 = 0.25;
/// The time by which a run with only stepped rounds may exceed its limit, to reach enough plans for a verdict.
const FIRST_PLANS_OVERTIME: Duration = Duration::from_secs(40);
/// After a stall or a crash, the search looks for a wrong answer for this long, or with `--fail-fast` for this long.
const FURTHER_TIME: Duration = Duration::from_secs(30);
const FURTHER_TIME_TO_FAIL_FAST: Duration = Duration::from_secs(3);
/// A replay has to stay quick, so it tests its late messages only if it has at most this many.
const REPLAY_EXPERIMENTS_MAX: usize = 4;

/// The context of the stepped rounds of a run.
pub struct SteppedRounds<'a> {
    pub plan: &'a Plan,
    pub stepping: &'a Stepping,
    pub cluster: &'a Cluster,
    pub spec: &'a ClientSpec,
    pub directory: &'a RunDir,
    pub progress: &'a Progress,
    /// Becomes true when no further step may begin.
    pub stop: watch::Receiver<bool>,
}

/// What the rest of the run needs to know.
#[derive(Default)]
pub struct SteppedResult {
    /// Whether a finding ends the run.
    pub ends_run: bool,
    /// The measurements of the search of a replicated log.
    pub log: Option<LogReport>,
}

impl SteppedRounds<'_> {
    /// Runs the rounds. Blocks the thread, and leaves the nodes down.
    ///
    /// # Errors
    /// If a file cannot be written, or the nodes cannot be stepped and the run has nothing else to do.
    pub fn run(&self, clients: &mut Vec<Client>) -> Result<SteppedResult> {
        let prepared = stepping::search_options(self.plan, self.stepping)
            .and_then(|options| Ok((options, Nodes::new(self.cluster, &self.spec.framing)?)));
        let (result, obstacle) = match prepared {
            Ok((options, nodes)) => self.play(options, nodes, clients)?,
            Err(obstacle) => (SteppedResult::default(), Some(obstacle)),
        };
        if let Some(decrees) = self.decrees() {
            decrees.check_reset()?;
            decrees.next_round();
        }
        match obstacle.filter(|_| !result.ends_run) {
            Some(obstacle) if self.stepping.is_whole_run => {
                return Err(obstacle.context("cannot step the nodes"));
            }
            Some(obstacle) => {
                let reason = visible(&format!("{obstacle:#}"), 300);
                log::println(&format!(
                    "note: the run continues with timed faults, because the nodes cannot be stepped: {reason}"
                ));
            }
            None => {}
        }
        Ok(result)
    }

    /// Returns what the rounds have found, and the reason why the nodes could not be stepped any further.
    fn play(
        &self,
        options: Options,
        nodes: Nodes<'_>,
        clients: &mut Vec<Client>,
    ) -> Result<(SteppedResult, Option<anyhow::Error>)> {
        let calls = Calls::new(self.plan, self.stepping.update, self.cluster, self.spec, clients)?;
        let mut stepper = ClusterStepper::new(
            self.plan,
            self.stepping,
            nodes,
            calls,
            options.clone(),
            self.stop.clone(),
        );
        let (trace, search) = match &self.stepping.task {
            Task::Search(duration) => {
                let hunt = self.search(&mut stepper, options, *duration);
                (hunt.found, Some(hunt.search))
            }
            Task::Replay(script) => (self.replay(&mut stepper, &options, script), None),
        };
        let (mut report, recorder) = (search.as_ref().map(Search::report), &self.spec.recorder);
        stepper.end_round();
        let (mut finding, obstacle) = (trace.as_ref().and_then(Trace::finding), stepper.take_obstacle());
        if let Some(trace) = &trace {
            // Saved first, in case the run is killed during the shrinking.
            self.save(trace)?;
        }
        if let Some(trace) = trace.filter(Trace::has_finding) {
            if trace.is_violation && search.is_some() {
                recorder.note(Note::Stop(StopReason::Violation));
            }
            let has_data = stored::has_data(self.directory.path(), &self.plan.nodes);
            let is_doubtful = report
                .as_ref()
                .is_some_and(|it| !stepper.has_served() || it.rounds_with_messages == 0);
            let trace = self.explain(&mut stepper, trace, search.as_ref());
            self.save(&trace)?;
            if let Some(stall) = StallNote::of(&trace, is_doubtful) {
                recorder.note_extension(StallNote::NOTE, &stall);
                finding.take_if(|_| is_doubtful);
            }
            if let Some(report) = report.as_mut().filter(|_| trace.is_violation) {
                report.restarts_without_data = stored::restarts_without_data(&trace, &has_data);
            }
        }
        if let Some(report) = report.as_ref().filter(|report| report.rounds > 0) {
            recorder.note_extension(SearchReport::NOTE, report);
        }
        *clients = stepper.into_clients()?;
        let ends_run = finding == Some(Finding::Violation)
            || finding.is_some() && (self.plan.config.fail_fast || self.stepping.is_whole_run);
        Ok((
            SteppedResult {
                ends_run,
                log: report.and_then(|report| report.log),
            },
            obstacle,
        ))
    }

    /// The values of the rounds, if each round has new nodes.
    fn decrees(&self) -> Option<&DecreeResults> {
        self.spec
            .decrees
            .as_deref()
            .filter(|_| self.plan.mode == Mode::Rounds)
    }

    /// Whether only another round can tell a violation from state that an earlier run has left.
    fn needs_second_round(&self) -> bool {
        self.decrees().is_some_and(DecreeResults::needs_second_round)
    }

    /// Plays rounds until one is a violation, the time is up, or the rounds turn out to test nothing.
    fn search(&self, stepper: &mut ClusterStepper<'_>, options: Options, duration: Duration) -> Hunt {
        self.progress.phase("steps", Some(duration));
        let further_time = if self.plan.config.fail_fast {
            FURTHER_TIME_TO_FAIL_FAST
        } else {
            FURTHER_TIME
        };
        let (start, mut hunt) = (
            Instant::now(),
            Hunt::new(Search::new(options, self.plan.seed), further_time),
        );
        self.progress.round(1);
        // An unfinished round of a store has tested something too.
        let overtime = if self.stepping.is_store {
            Duration::ZERO
        } else {
            search::LAST_ROUND_TIME
        };
        let is_over = |search: &Search, rounds: u64| {
            self.progress.round(rounds + 1);
            !self.needs_second_round() && (start.elapsed() >= duration || self.gives_up(&search.report()))
        };
        // A short run may take longer for its first plans, so that a busy machine does not change its verdict.
        let mut goes_on = true;
        if self.stepping.is_store && self.stepping.is_whole_run {
            stepper.set_deadline(start + duration + FIRST_PLANS_OVERTIME);
            hunt.play_rounds(stepper, |search, rounds| {
                goes_on = !is_over(search, rounds);
                let report = search.report();
                report.few_plans().is_none() || report.plans_not_played.is_empty()
            });
        }
        if goes_on && hunt.finding() != Some(Finding::Violation) {
            stepper.set_deadline(start + duration + overtime);
            hunt.play_rounds(stepper, is_over);
        }
        let report = hunt.search.report();
        let goes_on = !self.stepping.is_whole_run
            && !stepper.has_stopped()
            && (hunt.found.is_none() || !stepper.has_served());
        let shortfall = if self.stepping.is_store {
            report.shortfall()
        } else {
            report.lasting_shortfall()
        };
        if let Some(shortfall) = shortfall.filter(|_| goes_on && hunt.finding() != Some(Finding::Violation)) {
            log::println(&format!(
                "note: the run continues with timed faults, because {}",
                report.explain(shortfall)
            ));
        }
        hunt
    }

    /// Whether further rounds would test nothing, or less than timed faults.
    fn gives_up(&self, report: &SearchReport) -> bool {
        report
            .lasting_shortfall()
            .is_some_and(|it| it == Shortfall::NoMessages || !self.stepping.is_whole_run)
    }

    /// Repeats the round: with fewer steps after a search or with `--shrink-budget`, and then with each late message in order. These
    /// repetitions are not part of the history.
    fn explain(&self, stepper: &mut ClusterStepper<'_>, mut trace: Trace, search: Option<&Search>) -> Trace {
        let config = &self.plan.config;
        let shrinks = search.is_some() || config.shrink_time().is_some();
        let is_worthwhile = shrinks || (1..=REPLAY_EXPERIMENTS_MAX).contains(&steps::anomalies(&trace).len());
        if matches!(config.shrink, ShrinkBudget::Nothing) || !is_worthwhile || trace.lead_up() == 0 {
            return trace;
        }
        let (start, duration) = (Instant::now(), config.shrink_time().unwrap_or(SHRINK_TIME));
        let found = trace.clone();
        let report = |trace: &Trace| self.progress.shrunk(found.lead_up(), trace.lead_up());
        stepper.begin_repetitions(&trace);
        self.spec.recorder.discard_during(|| {
            if shrinks {
                self.progress.phase("shrink", Some(duration));
                report(&trace);
                if let Some(search) = search {
                    stepper.set_deadline(start + duration.mul_f64(SIMPLIFICATION_SHARE));
                    trace = search.simplify(trace, stepper, report);
                }
                stepper.set_deadline(start + duration.mul_f64(1.0 - EXPERIMENT_SHARE));
                trace = steps::shrink_and_report(&trace, stepper, report);
                stepper.set_deadline(Instant::now() + duration.max(SHRINK_TIME));
                let confirmed = steps::confirm_stall(&trace, stepper);
                let is_partly_shrunk = trace.is_partly_shrunk || confirmed.is_none();
                trace = Trace {
                    is_partly_shrunk,
                    ..confirmed.unwrap_or_else(|| found.clone())
                };
            }
            stepper.set_deadline(
                start
                    + if shrinks {
                        duration
                    } else {
                        duration.mul_f64(EXPERIMENT_SHARE)
                    },
            );
            let tested = steps::test_anomalies(trace, stepper);
            stepper.end_round();
            tested
        })
    }

    fn save(&self, trace: &Trace) -> Result<()> {
        self.directory.write_json(TRACE_FILE, &trace.sampled())?;
        let path = self.directory.file(STEPS_FILE);
        std::fs::write(&path, Script::from_trace(trace).to_json())
            .with_context(|| format!("cannot write {}", path.display()))
    }
}
