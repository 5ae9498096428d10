//! Plants causes in any valid history, generated or recorded. With `--nocapture`, each test prints its table of planted
//! against named causes.

use super::calls::{self, Call};
use super::workloads::{MODELS, Random, valid};
use super::{CLAIMS, Cause, outputs};
use checker::{Model, Verdict};
use history::Outcome;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Plant {
    /// One acknowledged update and all unknown outcomes are recorded as failures, with the error "timeout".
    TimeoutsAsFailures,
    /// One acknowledged update is recorded as a failure, without an error.
    RefusedButApplied,
    /// The reads of one client lag by three seconds.
    LaggingReplica,
    /// The replica of one client stops in the middle of the history.
    FrozenReplica,
    /// The same, and only that client gets a response to its final read.
    UnansweredFinalReads,
    /// The final reads of all clients return the state from the middle of the history.
    Loss,
}
use Plant::*;

const PLANTS: [Plant; 6] = [
    TimeoutsAsFailures,
    RefusedButApplied,
    LaggingReplica,
    FrozenReplica,
    UnansweredFinalReads,
    Loss,
];
const COLUMNS: [&str; 6] = [
    "failed update",
    "stale read",
    "divergence",
    "loss",
    "failed update, as an alternative",
    "no cause",
];

impl Plant {
    /// The causes that an output may name.
    fn fits(self) -> &'static [Cause] {
        match self {
            TimeoutsAsFailures | RefusedButApplied => &[Cause::FailedButApplied],
            LaggingReplica => &[Cause::Stale],
            FrozenReplica | UnansweredFinalReads => &[Cause::Stale, Cause::Diverged],
            Loss => &[Cause::Lost],
        }
    }

    /// `None` if the history has no operation for this cause.
    fn apply(self, valid: &[Call], random: &mut Random) -> Option<Vec<Call>> {
        let mut calls = valid.to_vec();
        let is_failure = matches!(self, TimeoutsAsFailures | RefusedButApplied);
        let is_target =
            |it: &Call| it.is_ok() && it.is_read() != is_failure && !["permits", "poll"].contains(&&*it.f);
        let targets = Vec::from_iter((0..valid.len()).filter(|it| is_target(&valid[*it])));
        let index = *targets.get(random.below(targets.len().max(1)))?;
        if is_failure {
            for (other, call) in calls.iter_mut().enumerate() {
                if other == index || self == TimeoutsAsFailures && call.outcome == Outcome::Info {
                    call.outcome = Outcome::Fail;
                    call.error = (self == TimeoutsAsFailures).then(|| "timeout".to_owned());
                }
            }
            return Some(calls);
        }
        let target = &valid[index];
        // If the only replica stops showing the updates that it acknowledges, it loses them.
        if self != Loss && valid.iter().all(|it| it.client == target.client) {
            return None;
        }
        let end_ms = valid.iter().map(|it| it.end_ms).max()?;
        let middle_ms = valid[valid.len() / 2].start_ms;
        let result_at = |read: &Call, time_ms: u64| {
            let is_same = |it: &Call| (&it.f, &it.key, &it.argument) == (&read.f, &read.key, &read.argument);
            Some(
                valid
                    .iter()
                    .rfind(|it| it.is_ok() && it.end_ms <= time_ms && is_same(it))?
                    .result
                    .clone(),
            )
        };
        calls.retain_mut(|call| {
            let time_ms = match self {
                _ if !is_target(call) || call.client != target.client => return true,
                Loss => return true,
                LaggingReplica if call.end_ms + 3_000 > end_ms => return true,
                LaggingReplica => call.end_ms.saturating_sub(3_000),
                _ => call.end_ms.min(middle_ms),
            };
            result_at(call, time_ms)
                .map(|result| call.result = result)
                .is_some()
        });
        if matches!(self, Loss | UnansweredFinalReads) {
            let mut clients = BTreeSet::from_iter(valid.iter().map(|it| it.client));
            clients.retain(|client| {
                valid
                    .iter()
                    .all(|it| it.client != *client || it.outcome != Outcome::Info)
            });
            for client in clients {
                calls.push(Call {
                    client,
                    result: result_at(target, middle_ms)?,
                    outcome: if self == Loss || client == target.client {
                        Outcome::Ok
                    } else {
                        Outcome::Fail
                    },
                    start_ms: end_ms + 60_000,
                    end_ms: end_ms + 60_010,
                    is_final: true,
                    ..target.clone()
                });
            }
        }
        Some(calls)
    }
}

#[derive(Default)]
struct Table {
    counts: BTreeMap<(Plant, &'static str), usize>,
    problems: Vec<String>,
}

impl Table {
    fn add(&mut self, name: &str, model: Model, valid: &[Call], random: &mut Random) {
        assert_eq!(
            checker::check(&calls::history(valid), model).unwrap().verdict,
            Verdict::Valid,
            "{name}"
        );
        for plant in PLANTS {
            let Some(calls) = plant.apply(valid, random) else {
                continue;
            };
            let (results, outputs) = outputs(&calls::history(&calls), model);
            let Some(violation) = results.violations.first() else {
                continue;
            };
            let mut problem = |text: String| {
                self.problems
                    .push(format!("{name}, {plant:?}: {text}; {}", violation.sentence))
            };
            let is_failure = plant.fits() == [Cause::FailedButApplied];
            for (output, text) in &outputs {
                let wrong = CLAIMS
                    .iter()
                    .filter(|(_, causes)| !causes.iter().any(|it| plant.fits().contains(it)));
                // These phrases state an alternative, and no cause.
                let mut phrases = wrong
                    .flat_map(|it| it.0)
                    .filter(|it| !["although it failed", "unless the failed"].contains(*it));
                if let Some(phrase) = phrases.find(|it| text.contains(**it)) {
                    problem(format!("`{phrase}` in {output}"));
                    break;
                }
                if is_failure && !text.contains("failed") {
                    problem(format!("no failed update in {output}"));
                    break;
                }
            }
            let is_listed = violation.shown_with_sources().iter().any(|it| it.kind == "fail");
            if is_failure && !(is_listed && violation.sentence.contains("fail")) {
                problem("the headline or the operations lack the failed update".to_owned());
            }
            let title = &violation.diagnosis.as_ref().unwrap().title;
            let words = [
                ("or shows", 4),
                ("unless", 4),
                ("failed", 0),
                ("aborted", 0),
                ("stale", 1),
                ("final reads disagree", 2),
                ("lost", 3),
            ];
            let column = words.iter().find(|it| title.contains(it.0)).map_or(5, |it| it.1);
            *self.counts.entry((plant, COLUMNS[column])).or_default() += 1;
        }
    }

    fn finish(&self) {
        println!("| planted | {} |", COLUMNS.join(" | "));
        for plant in PLANTS {
            let cells = COLUMNS.map(|column| self.counts.get(&(plant, column)).unwrap_or(&0).to_string());
            println!("| {plant:?} | {} |", cells.join(" | "));
        }
        assert!(
            !self.counts.is_empty() && self.problems.is_empty(),
            "{}",
            self.problems.join("\n")
        );
    }
}

fn first_seed() -> u64 {
    std::env::var("CHECKER_RANDOM_SEED").map_or(0, |it| it.parse().unwrap())
}

fn plant_in_generated(seeds: u64) {
    let mut table = Table::default();
    for model in MODELS {
        for seed in first_seed()..first_seed() + seeds {
            let random = &mut Random(seed);
            table.add(
                &format!("{model:?}, seed {seed}"),
                model,
                &valid(model, random),
                random,
            );
        }
    }
    table.finish();
    for named in [
        (TimeoutsAsFailures, "failed update"),
        (LaggingReplica, "stale read"),
        (FrozenReplica, "divergence"),
        (Loss, "loss"),
    ] {
        assert!(table.counts.contains_key(&named), "{named:?}");
    }
}

#[test]
fn no_output_names_another_cause_in_any_model() {
    plant_in_generated(1);
}

#[test]
#[ignore = "needs a long run"]
fn soak_no_output_names_another_cause_in_many_histories() {
    plant_in_generated(10);
}

/// `HARNESS_HISTORIES` selects another directory with a `verdicts.tsv`.
#[test]
fn no_output_names_another_cause_in_recorded_histories() {
    let own = Path::new(env!("CARGO_MANIFEST_DIR")).join("../checker/history/tests/histories");
    let directory = std::env::var_os("HARNESS_HISTORIES").map_or(own, PathBuf::from);
    let mut table = Table::default();
    let random = &mut Random(first_seed());
    for line in std::fs::read_to_string(directory.join("verdicts.tsv"))
        .unwrap()
        .lines()
    {
        if let [file, model, "valid"] = Vec::from_iter(line.split('\t'))[..] {
            let history = history::read_file(&directory.join(file)).unwrap();
            table.add(
                file,
                Model::from_name(model).unwrap(),
                &calls::of(&history),
                random,
            );
        }
    }
    table.finish();
}
