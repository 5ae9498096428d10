//! The output of shrinking: the text on the terminal, and `shrink.json`.
//!
//! The format is stable: within `harness.shrink/v1`, fields are only added. `harness schema shrink` prints
//! its JSON Schema.

use super::case::Case;
use super::failure::Failure;
use super::rate::Sample;
use super::search::Verdict;
use results::text::{counted, visible};
use schemars::JsonSchema;
use serde::Serialize;

/// The name of the format.
pub const SCHEMA: &str = "harness.shrink/v1";

pub fn schema() -> serde_json::Value {
    schemars::schema_for!(Document).to_value()
}

/// The result of `harness shrink`.
#[derive(Clone, Debug, PartialEq, Serialize, JsonSchema)]
pub struct Document {
    /// Always `harness.shrink/v1` in this version.
    pub schema: String,
    /// Identifier of the original run.
    pub run: String,
    /// The step file of that run that was shrunk. Absent if the failure is the reason for the run's verdict.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub file: Option<String>,
    /// Code of the failure to reproduce, such as `register.stale-read`.
    pub code: String,
    /// The original faults and load.
    pub original: CaseRow,
    /// The smallest case; null if the failure was not reproduced.
    pub smallest: Option<SmallestRow>,
    /// Reason why the search ended early: `budget` or `interrupt`; null if it did not.
    pub ended_early: Option<String>,
    /// Total number of runs.
    pub runs: u32,
    /// Duration of all runs, in seconds.
    pub took_s: f64,
    /// Violations of other kinds that runs have found.
    pub others: Vec<OtherRow>,
    /// The cases that were tried, in order.
    pub steps: Vec<StepRow>,
}

/// The smallest case that still fails.
#[derive(Clone, Debug, PartialEq, Serialize, JsonSchema)]
pub struct SmallestRow {
    /// The remaining faults as a sentence: `n1 cut off for 2 s while n2 restarts`.
    pub needs: String,
    /// Whether no further reduction was accepted.
    pub minimal: bool,
    /// Faults and load.
    pub case: CaseRow,
    /// The failure rate, measured by additional runs after the search.
    pub rate: RateRow,
    /// The failure rate with the original faults and load, measured before the search.
    pub original_rate: RateRow,
    /// Descriptions of the faults, with their times.
    pub faults: Vec<String>,
    /// File with the faults.
    pub schedule: String,
    /// Arguments of `harness` that repeat the case.
    pub argv: Vec<String>,
    /// Directory of a run with the failure; null if it could not be stored.
    pub directory: Option<String>,
    /// The failure of that run in one sentence.
    pub sentence: Option<String>,
    /// If the case is a stepped round, its steps as lines of text. `schedule` is then a step file.
    pub story: Vec<String>,
}

/// Faults and load of a case.
#[derive(Clone, Debug, PartialEq, Serialize, JsonSchema)]
pub struct CaseRow {
    /// Number of faults.
    pub faults: usize,
    /// Names of the nodes.
    pub nodes: Vec<String>,
    /// Number of concurrent clients.
    pub clients: u32,
    /// Number of objects in use at the same time.
    pub key_count: u32,
    /// Mean operations per second; 0 for no limit.
    pub rate: f64,
    /// Length of the main phase, in seconds.
    pub time_limit_s: f64,
    /// Name of the workload.
    pub workload: String,
    /// A one-line summary of the case.
    pub summary: String,
}

/// A measured failure rate.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, JsonSchema)]
pub struct RateRow {
    /// Number of runs.
    pub runs: u32,
    /// Number of runs with the failure.
    pub failed: u32,
    /// 95 % confidence interval of the rate (Wilson score interval); null without runs.
    pub ci95: Option<[f64; 2]>,
}

/// A violation of another kind.
#[derive(Clone, Debug, PartialEq, Serialize, JsonSchema)]
pub struct OtherRow {
    /// Code of the violation.
    pub code: String,
    /// The violation in one sentence.
    pub sentence: String,
    /// Number of runs with this violation.
    pub runs: u32,
    /// Directory of the first such run; null if it could not be stored.
    pub directory: Option<String>,
}

/// A case that was tried.
#[derive(Clone, Debug, PartialEq, Serialize, JsonSchema)]
pub struct StepRow {
    /// Difference from the smallest case at that point.
    pub change: String,
    /// Number of runs.
    pub runs: u32,
    /// Number of runs with the failure.
    pub failed: u32,
    /// `accepted`, `rejected` or `undecided`.
    pub verdict: String,
}

impl CaseRow {
    pub fn new(case: &Case) -> CaseRow {
        CaseRow {
            faults: case.faults.len(),
            nodes: case.nodes.clone(),
            clients: case.clients,
            key_count: case.key_count,
            rate: case.rate,
            time_limit_s: case.time_limit_ms as f64 / 1000.0,
            workload: case.workload.clone(),
            summary: case.summary(),
        }
    }
}

impl From<Sample> for RateRow {
    fn from(sample: Sample) -> RateRow {
        RateRow {
            runs: sample.runs,
            failed: sample.failed,
            ci95: sample.ci95(),
        }
    }
}

impl SmallestRow {
    /// `9 of 10 runs failed (95 % interval: 60 to 98 %); before, 3 of 3`
    fn rate_text(&self) -> String {
        let before = format!("{} of {}", self.original_rate.failed, self.original_rate.runs);
        let has_original = self.original_rate.runs > 0;
        let Some([low, high]) = self.rate.ci95 else {
            return if has_original {
                format!("not measured again; before, {before} runs failed")
            } else {
                "not measured".to_owned()
            };
        };
        let before = if has_original {
            format!("; before, {before}")
        } else {
            String::new()
        };
        format!(
            "{} of {} failed (95 % interval: {:.0} to {:.0} %){before}",
            self.rate.failed,
            counted(self.rate.runs as usize, "run"),
            low * 100.0,
            high * 100.0
        )
    }
}

impl StepRow {
    pub fn new(change: &str, sample: Sample, verdict: Verdict) -> StepRow {
        let verdict = match verdict {
            Verdict::Accepted => "accepted",
            Verdict::Rejected => "rejected",
            Verdict::Undecided => "undecided",
        };
        StepRow {
            change: change.to_owned(),
            runs: sample.runs,
            failed: sample.failed,
            verdict: verdict.to_owned(),
        }
    }

    /// `still fails  without 18 of 37 faults (2 of 2 runs)`
    pub fn text(&self) -> String {
        let result = match (&*self.verdict, self.runs, self.failed) {
            ("accepted", ..) => "still fails",
            ("undecided", ..) => "undecided",
            (_, 0, _) => "impossible",
            (_, _, 0) => "passes",
            _ => "fails rarely",
        };
        let runs = counted(self.runs as usize, "run");
        format!("{result:12}  {} ({} of {runs})", self.change, self.failed)
    }
}

impl Document {
    /// The document before the first run.
    pub fn new(run: String, failure: &Failure, original: &Case) -> Document {
        Document {
            schema: SCHEMA.to_owned(),
            run,
            file: None,
            code: failure.code.clone(),
            original: CaseRow::new(original),
            smallest: None,
            ended_early: None,
            runs: 0,
            took_s: 0.0,
            others: Vec::new(),
            steps: Vec::new(),
        }
    }

    /// The result on the terminal.
    pub fn text(&self) -> String {
        let rule = "─".repeat(80);
        let mut lines = match &self.smallest {
            Some(smallest) => self.smallest_lines(smallest),
            None => vec![
                format!(
                    " The failure ({}) did not recur in {}.",
                    visible(&self.code, 60),
                    counted(self.runs as usize, "run")
                ),
                " If it is rare, a longer --budget allows more runs.".to_owned(),
            ],
        };
        for other in &self.others {
            let runs = counted(other.runs as usize, "run");
            lines.push(format!(
                " other    {runs} had another violation: {}",
                other.sentence
            ));
            lines.extend(other.directory.as_ref().map(|path| format!("          {path}")));
        }
        format!("{rule}\n{}\n{rule}\n", lines.join("\n"))
    }

    fn smallest_lines(&self, smallest: &SmallestRow) -> Vec<String> {
        let is_stepped = !smallest.story.is_empty();
        let needs = match (smallest.case.faults, smallest.minimal) {
            _ if is_stepped => format!(" needs at most: {}", smallest.needs),
            (0, _) => " fails without faults".to_owned(),
            (_, true) => format!(" needs: {}", smallest.needs),
            (_, false) => format!(" needs at most: {}", smallest.needs),
        };
        let mut lines = vec![needs, String::new()];
        lines.extend(smallest.story.iter().map(|line| format!(" {line}")));
        lines.extend(is_stepped.then(String::new));
        lines.extend(
            smallest
                .sentence
                .as_ref()
                .map(|sentence| format!(" failure  {sentence}")),
        );
        if !is_stepped {
            lines.push(format!(" before   {}", self.original.summary));
            lines.push(format!(" after    {}", smallest.case.summary));
        }
        lines.push(format!(" rate     {}", smallest.rate_text()));
        for (index, fault) in smallest.faults.iter().enumerate() {
            let label = if index == 0 { "faults" } else { "" };
            lines.push(format!(" {label:8} {fault}"));
        }
        lines.extend(
            smallest
                .directory
                .as_ref()
                .map(|path| format!(" run      {path}")),
        );
        lines.push(format!(" again    {}", results::commands::typed(&smallest.argv)));
        if self.ended_early.as_deref() == Some("budget") {
            lines.push(
                " note     the budget ended the search; a longer --budget may find a smaller case".to_owned(),
            );
        }
        lines
    }
}

#[cfg(test)]
mod tests {
    use super::super::case::tests::case;
    use super::*;

    fn document() -> Document {
        let kill = r#"{"start_ms": 5, "end_ms": 90, "fault": {"kind": "kill", "nodes": ["n1"]}}"#;
        let sample = Sample { runs: 10, failed: 9 };
        Document {
            schema: SCHEMA.to_owned(),
            run: "20261123T064512Z-11".to_owned(),
            file: None,
            code: "register.stale-read".to_owned(),
            original: CaseRow::new(&case(&format!("{kill}, {kill}"))),
            smallest: Some(SmallestRow {
                needs: "n1 restarts".to_owned(),
                minimal: true,
                case: CaseRow::new(&case(kill)),
                rate: sample.into(),
                original_rate: Sample { runs: 3, failed: 3 }.into(),
                faults: vec!["at 5 ms: kill n1 for 85 ms".to_owned()],
                schedule: "s.json".to_owned(),
                argv: ["test", "--schedule", "my s.json"].map(str::to_owned).to_vec(),
                directory: None,
                sentence: Some("Client 5 read 1.".to_owned()),
                story: Vec::new(),
            }),
            ended_early: None,
            runs: 70,
            took_s: 100.0,
            others: Vec::new(),
            steps: Vec::new(),
        }
    }

    #[test]
    fn the_text_begins_with_the_required_faults() {
        let text = document().text();
        for line in [
            " needs: n1 restarts\n\n failure  Client 5 read 1.\n",
            " before   2 faults, 5 nodes, 60 clients, ",
            " after    1 fault, 5 nodes, ",
            " rate     9 of 10 runs failed (95 % interval: 60 to 98 %); before, 3 of 3\n",
            " faults   at 5 ms: kill n1 for 85 ms\n",
            " again    harness test --schedule 'my s.json'\n",
        ] {
            assert!(text.contains(line), "{text}");
        }
    }

    #[test]
    fn a_failure_without_faults_needs_nothing() {
        let mut document = document();
        document.smallest.as_mut().unwrap().case = CaseRow::new(&case(""));
        assert!(document.text().contains("\n fails without faults\n"));
    }

    #[test]
    fn an_incomplete_search_reports_an_upper_bound() {
        let mut document = document();
        document.ended_early = Some("budget".to_owned());
        document.smallest.as_mut().unwrap().minimal = false;
        let text = document.text();
        assert!(
            text.contains(" needs at most: n1 restarts\n") && text.contains("--budget"),
            "{text}"
        );
        document.smallest = None;
        let text = document.text();
        assert!(
            text.contains("(register.stale-read) did not recur in 70 runs."),
            "{text}"
        );
    }

    #[test]
    fn steps_are_described_by_their_result() {
        let text = |runs, failed, verdict| {
            let step = StepRow::new("without n1", Sample { runs, failed }, verdict);
            step.text()
        };
        assert_eq!(
            text(2, 2, Verdict::Accepted),
            "still fails   without n1 (2 of 2 runs)"
        );
        assert_eq!(
            text(1, 0, Verdict::Rejected),
            "passes        without n1 (0 of 1 run)"
        );
        assert_eq!(
            text(9, 1, Verdict::Rejected),
            "fails rarely  without n1 (1 of 9 runs)"
        );
        assert_eq!(
            text(0, 0, Verdict::Rejected),
            "impossible    without n1 (0 of 0 runs)"
        );
    }
}
