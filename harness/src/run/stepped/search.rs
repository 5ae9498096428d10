//! Lets the search play one round after another on the real nodes.

use super::calls::Calls;
use super::nodes::Nodes;
use super::setbacks::Setbacks;
use super::stepper::ClusterStepper;
use crate::plan::{Plan, stepping};
use crate::recorder::Recorder;
use crate::run::clients;
use anyhow::{Context, Result};
use cluster::Cluster;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};
use steps::{Finding, Search, SearchReport, Stepper, Trace};
use tokio::sync::watch;

/// The time by which the last round of a search may exceed its limit.
pub const LAST_ROUND_TIME: Duration = Duration::from_secs(10);
/// The time in which a trial plays plans. It goes on for longer only to recognise the protocol.
const TRIAL_TIME: Duration = Duration::from_secs(3);

/// A search, and the worst that it has found.
pub struct Hunt {
    pub search: Search,
    /// The first round with the greatest kind of finding.
    pub found: Option<Trace>,
    /// How long the search for a wrong answer goes on after a stall or a crash, and when that time ends.
    further_time: Duration,
    end: Option<Instant>,
    setbacks: Setbacks,
}

impl Hunt {
    pub fn new(search: Search, further_time: Duration) -> Hunt {
        Hunt {
            search,
            found: None,
            further_time,
            end: None,
            setbacks: Setbacks::default(),
        }
    }

    pub fn finding(&self) -> Option<Finding> {
        self.found.as_ref()?.finding()
    }

    /// Plays rounds until one is a violation, the stepper stops, or `is_over` after a number of rounds.
    pub fn play_rounds(
        &mut self,
        stepper: &mut ClusterStepper<'_>,
        mut is_over: impl FnMut(&Search, u64) -> bool,
    ) {
        loop {
            if let Some(end) = self.end {
                stepper.limit_deadline(end);
            }
            let played = self.search.run_round(stepper);
            if stepper.trace().finding() > self.finding() {
                self.found = Some(stepper.trace().clone());
                self.end.get_or_insert(Instant::now() + self.further_time);
                match self.finding() {
                    Some(Finding::Violation) => return,
                    Some(Finding::Crash) => stepper.tolerate_exits(),
                    Some(Finding::Stall) | None => {}
                }
                self.search.end_progress_checks();
            }
            if !self.setbacks.may_continue(&mut self.search, stepper, played)
                || is_over(&self.search, stepper.rounds())
            {
                return;
            }
        }
    }
}

/// The result of a short search.
pub struct Trial {
    pub report: SearchReport,
    pub has_finding: bool,
}

/// Searches a decree until each plan has been played, or for a few seconds, and a store until it is known whether the
/// search can aim. Deletes the data of the nodes, blocks the thread, and leaves the nodes down. `dir` is for client programs.
///
/// # Errors
/// If the nodes cannot be stepped.
pub fn trial(plan: &Plan, cluster: &Arc<Cluster>, recorder: &Arc<Recorder>, dir: PathBuf) -> Result<Trial> {
    let stepping = plan.stepping.as_ref().context("the run has no stepped rounds")?;
    let spec = clients::spec(plan, cluster, recorder, dir);
    let nodes = Nodes::new(cluster, &spec.framing)?;
    let mut clients = clients::create(plan, cluster, &spec)?;
    let calls = Calls::new(plan, stepping.update, cluster, &spec, &mut clients)?;
    let options = stepping::search_options(plan, stepping)?;
    let mut stepper = ClusterStepper::new(
        plan,
        stepping,
        nodes,
        calls,
        options.clone(),
        watch::channel(false).1,
    );
    let end = Instant::now() + TRIAL_TIME;
    stepper.set_deadline(end + 2 * LAST_ROUND_TIME);
    let mut hunt = Hunt::new(Search::new(options, plan.seed), Duration::ZERO);
    // The confirmation of a stall takes too long for a trial.
    hunt.search.end_progress_checks();
    hunt.play_rounds(&mut stepper, |search, _| {
        let report = search.report();
        if stepping.is_store {
            // A test gives up by the same rule.
            report.shortfall() == report.lasting_shortfall()
        } else {
            search.has_examined_protocol() && (Instant::now() >= end || report.plans_not_played.is_empty())
        }
    });
    stepper.end_round();
    let trial = Trial {
        report: hunt.search.report(),
        has_finding: hunt.found.is_some(),
    };
    stepper.take_obstacle().map_or(Ok(trial), Err)
}
