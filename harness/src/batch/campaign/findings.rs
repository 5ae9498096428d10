//! Deduplicates violations and crashes: the same code in the same system and workload is one finding, however
//! many runs had it. Crashes must also have the same signature.

use super::document::{Finding, Rate, RunRow, SmallestRun, ViolationKind};
use checker::Severity;
use results::Outcome;
use std::collections::{BTreeMap, BTreeSet};

/// The code and signature, which identify a finding together with the system and the workload.
type Kind<'a> = (&'a str, Option<&'a str>);

fn kind(problem: &ViolationKind) -> Kind<'_> {
    (&problem.code, problem.signature.as_deref())
}

/// Groups the violations and crashes of these runs: the worst first, then the most frequent.
pub fn group(runs: &[RunRow]) -> Vec<Finding> {
    let mut keys = BTreeSet::new();
    for run in runs {
        for problem in run.problems() {
            keys.insert((&run.system, &run.workload, kind(problem)));
        }
    }
    let findings = keys.into_iter().filter_map(|(system, workload, kind)| {
        // Runs without a verdict say nothing about the rate.
        let is_tested = |run: &&RunRow| {
            (&run.system, &run.workload) == (system, workload) && run.verdict != Outcome::Error
        };
        finding(&runs.iter().filter(is_tested).collect::<Vec<_>>(), kind)
    });
    let mut findings: Vec<Finding> = findings.collect();
    let severity = |finding: &Finding| Severity::new(&finding.code);
    findings.sort_by(|a, b| {
        let by_rate = || b.share().total_cmp(&a.share());
        severity(a).cmp(&severity(b)).then_with(by_rate)
    });
    findings
}

/// Summarizes the problems of one kind. `runs` are the runs of one system and workload.
fn finding(runs: &[&RunRow], wanted: Kind<'_>) -> Option<Finding> {
    let problem = |run: &RunRow| run.problems().find(|problem| kind(problem) == wanted).cloned();
    let mut rates: BTreeMap<&str, (usize, usize)> = BTreeMap::new();
    for run in runs {
        let (invalid, total) = rates.entry(run.nemesis.as_str()).or_default();
        *invalid += usize::from(problem(run).is_some());
        *total += 1;
    }
    let (smallest, violation) = runs
        .iter()
        .filter_map(|run| Some((run, problem(run)?)))
        .min_by_key(|(run, violation)| {
            let operations = violation.operations.unwrap_or(usize::MAX);
            (operations, run.faults, run.index)
        })?;
    Some(Finding {
        system: smallest.system.clone(),
        workload: smallest.workload.clone(),
        code: violation.code,
        signature: violation.signature,
        sentence: violation.sentence,
        invalid: rates.values().map(|(invalid, _)| invalid).sum(),
        runs: runs.len(),
        rates: rates
            .into_iter()
            .map(|(nemesis, (invalid, runs))| Rate {
                nemesis: nemesis.to_owned(),
                invalid,
                runs,
            })
            .collect(),
        smallest: SmallestRun {
            seed: smallest.seed,
            operations: violation.operations,
            faults: smallest.faults,
            command: smallest.command.clone(),
            directory: smallest.directory.clone(),
        },
    })
}

impl Finding {
    pub fn share(&self) -> f64 {
        self.invalid as f64 / self.runs as f64
    }
}

#[cfg(test)]
mod tests {
    use super::super::document::tests::{campaign, crash, run};
    use super::*;

    #[test]
    fn the_same_violation_is_listed_once_with_its_rates_and_its_smallest_run() {
        let campaign = campaign();
        let row = |index, verdict, violations: &[(&str, usize)]| run(&campaign, index, verdict, violations);
        // Even runs have kills, odd ones no faults.
        let mut runs = vec![
            row(0, Outcome::Invalid, &[("odd", 9), ("stale", 4)]),
            row(1, Outcome::Valid, &[]),
            row(2, Outcome::Invalid, &[("stale", 2)]),
            row(3, Outcome::Invalid, &[("stale", 2)]),
            row(4, Outcome::Unknown, &[]),
            row(6, Outcome::Error, &[]),
        ];
        runs[3].faults = 0;
        let findings = group(&runs);
        let codes: Vec<&str> = findings.iter().map(|finding| finding.code.as_str()).collect();
        assert_eq!(codes, ["stale", "odd"], "the most frequent first");
        let stale = &findings[0];
        assert_eq!((stale.invalid, stale.runs), (3, 5), "an error is no run");
        let rates: Vec<_> = stale
            .rates
            .iter()
            .map(|rate| (&*rate.nemesis, rate.invalid, rate.runs))
            .collect();
        assert_eq!(rates, [("kill", 2, 3), ("none", 1, 2)]);
        assert_eq!(
            stale.smallest.seed, runs[3].seed,
            "as few operations, fewer faults"
        );
        assert_eq!(stale.sentence, "stale in run 3.");
        assert_eq!(findings[1].smallest.operations, Some(9));
    }

    #[test]
    fn crashes_are_grouped_by_signature_regardless_of_the_verdict() {
        let campaign = campaign();
        let row = |index, verdict, signature: &str| RunRow {
            crashes: vec![crash(signature)],
            ..run(&campaign, index, verdict, &[])
        };
        let findings = group(&[
            row(0, Outcome::Unknown, "exit status 1 · no space"),
            row(1, Outcome::Unknown, "exit status 1 · no peer"),
            row(2, Outcome::Invalid, "exit status 1 · no space"),
            row(3, Outcome::Error, "exit status 1 · no space"),
        ]);
        let counts: Vec<_> = findings
            .iter()
            .map(|finding| {
                (
                    finding.signature.as_deref().unwrap(),
                    finding.invalid,
                    finding.runs,
                )
            })
            .collect();
        assert_eq!(
            counts,
            [
                ("exit status 1 · no space", 2, 3),
                ("exit status 1 · no peer", 1, 3)
            ]
        );
    }

    #[test]
    fn lost_data_comes_before_frequent_stale_reads() {
        let campaign = campaign();
        let codes: [&[(&str, usize)]; 2] = [
            &[("set.stale-read", 2)],
            &[("set.stale-read", 2), ("set.lost", 3)],
        ];
        let runs = [0, 1].map(|index| run(&campaign, index, Outcome::Invalid, codes[index as usize]));
        assert_eq!(group(&runs)[0].code, "set.lost");
    }

    #[test]
    fn the_same_code_in_another_system_is_another_violation() {
        let campaign = campaign();
        let mut runs = [0, 1].map(|index| run(&campaign, index, Outcome::Invalid, &[("stale", 2)]));
        runs[1].system = "otherdb".to_owned();
        assert_eq!(group(&runs).len(), 2);
        assert!(group(&[]).is_empty());
    }
}
