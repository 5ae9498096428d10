//! One run of a campaign: executes it in a temporary store, summarizes its results, and moves it to the
//! campaign directory unless it is valid and free of crashes.

use super::copy::copy_run;
use super::disk_steps::DiskSteps;
use super::document::{Combination, RunRow, ViolationKind};
use super::summary::name_of_run;
use crate::batch::child;
use crate::process::redaction;
use crate::process::stop::Stop;
use crate::ui::ci;
use anyhow::Result;
use history::Phase;
use results::document::Certainty;
use results::document::FindingData;
use results::text::line;
use results::{FindingKind, Outcome, Results, RunDir, Store};
use std::path::Path;
use std::time::{Duration, Instant};
use steps::Signature;

/// Subdirectory of the campaign for the runs in progress.
pub const RUNNING: &str = ".running";

#[derive(Clone, Debug)]
pub struct Job {
    pub index: u64,
    pub seed: u64,
    pub combination: Combination,
}

impl Job {
    /// Title for the progress display: `etcd · register · kill · seed 12`.
    pub fn title(&self) -> String {
        let Combination {
            system,
            workload,
            nemesis,
            ..
        } = &self.combination;
        name_of_run(system, workload, nemesis, self.seed)
    }

    /// Executes the run below `running`. Returns `None` if the user stops it. Must be called from the main
    /// thread, see [`child`].
    pub async fn execute(&self, campaign_directory: &Path, running: &Path, stop: Stop) -> Option<RunRow> {
        let directory = running.join(self.index.to_string());
        let command = self.combination.command(self.seed);
        let time_max = Duration::try_from_secs_f64(self.combination.run_time_max_s).unwrap_or(Duration::MAX);
        let started = Instant::now();
        let results = child::run_test(&command, &directory, time_max, stop).await;
        let row = results.map(|results| {
            let mut row = self.row(&results, started.elapsed());
            if row.verdict != Outcome::Valid || !row.crashes.is_empty() {
                row.command = redaction::arguments(&command);
                row.directory = move_run(&directory, campaign_directory, results.as_ref().ok());
            }
            row
        });
        child::remove_run(&directory);
        row
    }

    fn row(&self, results: &Result<Results>, took: Duration) -> RunRow {
        let Combination {
            system,
            workload,
            nemesis,
            ..
        } = self.combination.clone();
        let mut row = RunRow {
            system,
            workload,
            nemesis,
            took_s: took.as_secs_f64(),
            ..RunRow::new(self.index, self.seed, results)
        };
        if let Ok(Results {
            crash_points: Some(points),
            ..
        }) = results
        {
            row.disk_steps = DiskSteps::of_run(&row.system, &points.steps);
        }
        row
    }
}

impl RunRow {
    /// Summarizes the results of a run, without its combination.
    pub fn new(index: u64, seed: u64, results: &Result<Results>) -> RunRow {
        let mut row = RunRow {
            index,
            seed,
            system: String::new(),
            workload: String::new(),
            nemesis: String::new(),
            verdict: Outcome::Error,
            sentence: String::new(),
            violations: Vec::new(),
            crashes: Vec::new(),
            stall: None,
            other_stalls: Vec::new(),
            suspicion: None,
            meeting_point: None,
            faults: 0,
            took_s: 0.0,
            main_phase_s: None,
            command: Vec::new(),
            directory: None,
            disk_steps: DiskSteps::default(),
        };
        match results {
            Ok(results) => {
                row.verdict = results.verdict;
                row.sentence = line(&reason(results));
                row.violations = violations(results, |_| true);
                row.crashes = crashes(results);
                let kind = |code: &str| ViolationKind {
                    code: code.to_owned(),
                    sentence: line(&reason(results)),
                    ..ViolationKind::default()
                };
                match results.failure() {
                    Some(results::Failure::Stall) => row.stall = Some(kind(super::document::STALL)),
                    Some(_) if row.crashes.is_empty() => {
                        row.suspicion = Some(kind(super::document::SUSPECTED))
                    }
                    _ => {}
                }
                add_groups(&mut row, results);
                row.meeting_point = results.meeting_point().map(str::to_owned);
                row.main_phase_s = Some(results.duration_s);
                row.faults = results.faults.len();
            }
            Err(error) => row.sentence = line(&format!("No results: {error:#}.")),
        }
        row
    }
}

/// The reason for a verdict. For a run with too little evidence, this is the first missing piece of evidence.
fn reason(results: &Results) -> String {
    let missing = results.conclusion.weaknesses.first();
    match missing.filter(|rule| rule.rule != evidence::table::CHECKER_FINISHED) {
        Some(rule) if results.verdict == Outcome::Unknown && results.failure().is_none() => rule.sentence(),
        _ => results.reason.sentence.clone(),
    }
}

/// Lists the kinds of violation in a run, each with its smallest counterexample.
fn violations(results: &Results, is_wanted: impl Fn(&FindingData<'_>) -> bool) -> Vec<ViolationKind> {
    let mut kinds = Vec::new();
    for FindingData {
        finding,
        counterexample,
        ..
    } in results.findings().filter(is_wanted)
    {
        // A row has its own fields for crashes and stalls.
        if finding.certainty != Certainty::Proven
            || matches!(finding.kind, FindingKind::Crash | FindingKind::Stall)
        {
            continue;
        }
        kinds.push(ViolationKind {
            code: finding.code.clone(),
            sentence: line(&finding.sentence),
            operations: counterexample.map(|it| it.core.len()),
            ..ViolationKind::default()
        });
    }
    kinds.sort_by(|a, b| (&a.code, a.operations).cmp(&(&b.code, b.operations)));
    kinds.dedup_by(|next, first| next.code == first.code);
    kinds
}

/// Lists the crashes in a run, deduplicated by signature.
fn crashes(results: &Results) -> Vec<ViolationKind> {
    let mut kinds: Vec<ViolationKind> = Vec::new();
    let stepped = results.findings().find_map(|it| Some((it.finding, it.crash?)));
    for crash in &results.crashes {
        let signature = Some(line(&crash.signature));
        let finding = stepped.filter(|(_, row)| row.signature == crash.signature);
        if kinds.iter().all(|known| known.signature != signature) {
            kinds.push(ViolationKind {
                code: evidence::crashes::CODE.to_owned(),
                sentence: line(finding.map_or(&crash.sentence, |(finding, _)| &finding.sentence)),
                signature,
                ..ViolationKind::default()
            });
        }
    }
    kinds
}

/// Replaces the findings of the stepped rounds by their groups, which tell more of them apart.
fn add_groups(row: &mut RunRow, results: &Results) {
    // The findings are only suspicions if a limit of the machine may have caused them.
    if results.conclusion.headline().is_none() {
        return;
    }
    let (mut violations, mut crashes, mut stalls) = (Vec::new(), Vec::new(), Vec::new());
    for group in results.finding_groups.iter().filter(|it| it.is_confirmed()) {
        let (list, code, signature) = match &group.group.signature {
            Signature::Violation { .. } => (&mut violations, group.code.as_str(), None),
            Signature::Crash { text, .. } => (&mut crashes, evidence::crashes::CODE, Some(line(text))),
            Signature::Stall { .. } => (&mut stalls, super::document::STALL, None),
        };
        let finding = results.findings().find(|it| it.group == Some(group));
        let counterexample = finding.and_then(|it| it.counterexample);
        list.push(ViolationKind {
            code: code.to_owned(),
            sentence: group.short_sentence(),
            operations: counterexample.map(|it| it.core.len()),
            signature,
            similarity: Some(group.group.signature.clone()),
            steps: Some(group.file().to_owned()),
            is_known: false,
        });
    }
    let main = results
        .phases
        .iter()
        .find(|phase| phase.name == Phase::Run.name());
    if !violations.is_empty() {
        let is_timed = |data: &FindingData<'_>| {
            main.is_some_and(|main| match data.counterexample {
                _ if data.finding.is_stepped => false,
                Some(counterexample) => counterexample.window_s[1] >= main.start_s,
                None => violations.iter().all(|it| it.code != data.finding.code),
            })
        };
        let timed = self::violations(results, is_timed);
        row.violations = [violations, timed].concat();
    }
    if !crashes.is_empty() {
        let is_timed = |kind: &ViolationKind| {
            let mut rows = results.crashes.iter();
            rows.any(|it| {
                Some(line(&it.signature)) == kind.signature
                    && main.is_some_and(|main| it.at_s >= main.start_s)
            })
        };
        crashes.extend(row.crashes.drain(..).filter(is_timed));
        row.crashes = crashes;
    }
    if results.stepped_finding() == Some(FindingKind::Stall) && !stalls.is_empty() {
        row.stall = Some(stalls.remove(0));
    }
    row.other_stalls = stalls;
}

/// Moves the run out of its temporary store, so that the campaign's directory is a store of all
/// kept runs. Returns its new path there: `system/id`.
fn move_run(directory: &Path, campaign_directory: &Path, results: Option<&Results>) -> Option<String> {
    let run = Store::at(directory).find("latest").ok()?;
    match adopt(&run, directory, campaign_directory) {
        Ok(moved) => {
            // The run's summaries contain its directory, and so do the commands in the report of a finding. If
            // rewriting them fails, they are merely out of date.
            let _ = results.map(|results| ci::write_files(results, &moved));
            if results.is_some_and(|it| it.conclusion.headline().is_some()) {
                let _ = crate::analysis::check_again(&moved).and_then(|it| it.write_report(&moved));
            }
            let name = moved.path().strip_prefix(campaign_directory).ok()?;
            Some(name.display().to_string())
        }
        Err(error) => {
            // The result remains valid without the run's files.
            eprintln!("warning: cannot keep {}: {error:#}", run.path().display());
            None
        }
    }
}

/// Moves a run from the store `from` into the campaign's directory, which may be on another file system.
fn adopt(run: &RunDir, from: &Path, campaign_directory: &Path) -> Result<RunDir> {
    let store = Store::at(campaign_directory);
    if from.starts_with(campaign_directory) {
        return Ok(store.adopt(run)?);
    }
    // Only a complete copy gets its final name.
    let staging = campaign_directory.join(RUNNING);
    let copy = staging.join(run.path().canonicalize()?.strip_prefix(from.canonicalize()?)?);
    let adopted = copy_run(run.path(), &copy).and_then(|()| Ok(store.adopt(&RunDir::at(&copy))?));
    let _ = std::fs::remove_dir_all(staging);
    adopted
}

#[cfg(test)]
mod tests {
    mod same_finding;

    use super::super::document::tests::campaign;
    use super::*;
    use history::History;

    fn row(results: Result<Results>) -> RunRow {
        let job = Job {
            index: 0,
            seed: 7,
            combination: campaign().combinations.remove(0),
        };
        assert_eq!(job.title(), "mydb · register · kill · seed 7");
        job.row(&results, Duration::from_secs(1))
    }

    #[test]
    fn a_run_without_results_is_an_error_with_its_reason() {
        let row = row(Err(anyhow::anyhow!("exit code 255: no \u{1b}[31mtun")));
        assert_eq!(row.verdict, Outcome::Error);
        assert_eq!(row.sentence, "No results: exit code 255: no \\u{1b}[31mtun.");
    }

    #[test]
    fn a_violation_without_a_counterexample_has_a_code_too() {
        let mut results = Results::error(
            None,
            &History::default(),
            "Only 3 % succeeded.".into(),
            Vec::new(),
        );
        assert!(row(Ok(results.clone())).violations.is_empty());
        results.verdict = Outcome::Invalid;
        let (kind, sentence) = (FindingKind::UnmetRequirement, &results.reason.sentence);
        let finding = results::document::Finding::new(kind, Certainty::Proven, "availability", sentence);
        results.conclusion.findings.push(finding);
        let found = row(Ok(results));
        let violation = &found.violations[0];
        assert_eq!(
            (&*violation.code, &*violation.sentence, violation.operations),
            ("availability", "Only 3 % succeeded.", None)
        );
    }

    #[test]
    fn a_moved_run_is_found_in_the_store_of_the_campaign() {
        let root = tempfile::tempdir().unwrap();
        let directory = root.path().join(RUNNING).join("3");
        let run = directory.join("mydb/20261220T050328Z-7");
        std::fs::create_dir_all(&run).unwrap();
        std::fs::write(run.join("history.jsonl"), "").unwrap();
        let name = move_run(&directory, root.path(), None);
        assert_eq!(name.as_deref(), Some("mydb/20261220T050328Z-7"));
        assert!(Store::at(root.path()).find("7").is_ok() && !run.exists());
    }
}
