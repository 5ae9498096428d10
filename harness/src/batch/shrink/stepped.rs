//! Shrinks a finding as a stepped round, which is much smaller and more reliable than timed faults.
//!
//! A stepped round is replayed and shrunk again, with more time than its run had. For a timed round, stepped rounds
//! search for the same failure, with only the kinds of fault that the timed round had.

use super::case::Case;
use super::document::{CaseRow, SmallestRow};
use super::publish::publish;
use super::rate::Sample;
use super::runs::Setup;
use crate::batch::child;
use crate::plan::config::{StepsChoice, parse_nemesis};
use crate::process::stop::Stop;
use crate::process::{finding_deadline, redaction};
use anyhow::{Context, Result};
use checker::ShrinkBudget;
use history::Fault;
use history::fault::PacketEffect;
use results::store::STEPS_FILE;
use results::text::{counted, line};
use results::{Replay, Results, RunDir, Store};
use std::path::Path;
use std::time::{Duration, Instant};
use steps::Fate;

/// The shares of the budget for the search and for the shrinking, and the longest search, which may find nothing.
const SEARCH_SHARE: f64 = 0.25;
const SHRINK_SHARE: f64 = 0.4;
const SEARCH_TIME_MAX: Duration = Duration::from_secs(60);
/// The share of the budget after which the run ends all work on its finding. The rest is for its report and for replays.
const FINDING_SHARE: f64 = 0.85;
/// The first replay of a step file may exceed the budget by this time, because nothing is shown without it.
const FIRST_REPLAY_OVERTIME: Duration = Duration::from_secs(180);
/// The time that a search gets to write its results.
const SEARCH_OVERTIME: Duration = Duration::from_secs(10);
/// The number of replays that measure how often the result fails.
const REPLAYS: u32 = 5;

/// The steps of a violation, and the number of runs that were needed.
pub struct Attempt {
    /// `None` if no stepped round had the failure.
    pub smallest: Option<SmallestRow>,
    pub runs: u32,
    /// Whether the time has run out before all steps were tried.
    pub has_ended_early: bool,
}

/// Finds and shrinks a stepped round with the failure of `run`. `case` has the faults of the timed round, if any.
/// With `other_file`, the failure is in that step file of the run.
pub async fn shrink(
    run: &RunDir,
    other_file: Option<&str>,
    case: &Case,
    setup: &Setup<'_>,
    store: &Store,
    stop: &Stop,
) -> Result<Attempt> {
    let step_file = other_file.map(|it| run.file(it)).or_else(|| run.step_file());
    let mut config = setup.command.for_steps(case, step_file.as_deref());
    config.shrink = ShrinkBudget::Time(setup.budget.mul_f64(SHRINK_SHARE));
    let overtime = if step_file.is_some() {
        FIRST_REPLAY_OVERTIME
    } else {
        config.steps = StepsChoice::Only;
        config.nemesis = parse_nemesis(&faults_of(case))?;
        config.time_limit = setup.budget.mul_f64(SEARCH_SHARE).min(SEARCH_TIME_MAX);
        config.mark_as_set(&["time_limit"]);
        SEARCH_OVERTIME
    };
    finding_deadline::set_for_children(setup.budget.mul_f64(FINDING_SHARE));
    let (end, directory) = (Instant::now() + setup.budget, setup.scratch.join("steps"));
    let found = execute(config.arguments()?, &directory, end + overtime, stop).await;
    let Some(found) =
        found.filter(|results| results.stepped_finding().is_some() && setup.failure.is_in(results))
    else {
        return Ok(Attempt {
            smallest: None,
            runs: 1,
            has_ended_early: false,
        });
    };
    let has_ended_early = found
        .steps
        .as_ref()
        .is_some_and(|it| it.replays.is_partly_shrunk && !it.replays.replays_differed);
    let file = setup.output.join(STEPS_FILE);
    let source = Store::at(&directory).find("latest")?.file(STEPS_FILE);
    // If the replays needed more steps, the new run has kept the original step file.
    let steps = |results: &Results| results.steps.as_deref().map(steps::Trace::lead_up);
    let found = match run.results() {
        Some(original)
            if other_file.is_none()
                && run.step_file().is_some()
                && steps(&original).is_some_and(|count| Some(count) < steps(&found)) =>
        {
            original
        }
        _ => found,
    };
    std::fs::create_dir_all(setup.output)
        .and_then(|()| std::fs::copy(source, &file))
        .with_context(|| format!("cannot write {}", file.display()))?;
    let argv = setup.command.for_steps(case, Some(&file)).arguments()?;
    let (mut sample, mut replays) = (Sample::default(), Vec::new());
    while sample.runs < REPLAYS
        && let Some(results) = execute(argv.clone(), &setup.scratch.join("replays"), end, stop).await
    {
        sample.add(setup.failure.is_in(&results));
        replays.push(Replay::new(Some(&results)));
    }
    let runs = 1 + sample.runs;
    if sample.runs == 0 {
        // No replay has fitted into the budget, but the steps have failed in the run that wrote them.
        sample.add(true);
    }
    let published = publish(&directory, store, &replays)?;
    Ok(Attempt {
        runs,
        has_ended_early,
        smallest: Some(SmallestRow {
            needs: size(&found),
            minimal: false,
            case: CaseRow::new(&Case {
                faults: Vec::new(),
                ..case.clone()
            }),
            rate: sample.into(),
            original_rate: Sample::default().into(),
            faults: Vec::new(),
            schedule: file.display().to_string(),
            argv: redaction::arguments(&argv),
            directory: Some(published.path().display().to_string()),
            sentence: Some(line(&found.reason.sentence)),
            story: found.story_lines(),
        }),
    })
}

/// The results of a run. `None` after an error, an interrupt, or the end of the budget.
async fn execute(arguments: Vec<String>, directory: &Path, end: Instant, stop: &Stop) -> Option<Results> {
    let time_max = end.checked_duration_since(Instant::now())?;
    child::run_test(&arguments, directory, time_max, stop.clone())
        .await?
        .ok()
}

/// The value of `--nemesis` that permits the steps which the faults of a case correspond to.
fn faults_of(case: &Case) -> String {
    let kinds = case.faults.iter().filter_map(|planned| match planned.fault {
        Fault::Kill { power: true, .. } => Some(&["kill", "disk"][..]),
        Fault::Kill { .. } | Fault::Terminate { .. } => Some(&["kill"][..]),
        Fault::Packet {
            effect: PacketEffect::Duplicate { .. },
            ..
        } => Some(&["packet:duplicate"][..]),
        _ => None,
    });
    let kinds: std::collections::BTreeSet<&str> = kinds.flatten().copied().collect();
    if kinds.is_empty() {
        "none".to_owned()
    } else {
        Vec::from_iter(kinds).join(",")
    }
}

/// `12 messages in 15 steps`
fn size(results: &Results) -> String {
    let traces = || results.steps.iter();
    let delivered = traces().flat_map(|trace| &trace.messages);
    let delivered = delivered.filter(|it| matches!(it.fate, Fate::Delivered(_)) && it.from != it.to);
    let steps = traces().map(|trace| trace.steps.len()).sum();
    format!(
        "{} in {}",
        counted(delivered.count(), "message"),
        counted(steps, "step")
    )
}

#[cfg(test)]
mod tests {
    use super::super::case::tests::case;
    use super::*;

    #[test]
    fn the_steps_get_only_the_kinds_of_fault_that_the_round_had() {
        let faults = |fault: &str| {
            faults_of(&case(&format!(
                r#"{{"start_ms": 5, "end_ms": 9, "fault": {fault}}}"#
            )))
        };
        assert_eq!(faults(r#"{"kind": "pause", "nodes": ["n1"]}"#), "none");
        assert_eq!(faults(r#"{"kind": "terminate", "nodes": ["n1"]}"#), "kill");
        assert_eq!(
            faults(r#"{"kind": "kill", "nodes": ["n1"], "power": true}"#),
            "disk,kill"
        );
    }
}
