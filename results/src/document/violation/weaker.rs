//! Sentences on the weaker consistency models that still hold for an object with a violation.

use crate::text;
use checker::guarantees::{Answer, Bound, Guarantee, RemainingGuarantees};
use checker::{Diagnoses, Family, Severity, Violation};
use history::History;

const MAY_BE_LOST: &str = "The history does not show whether the missing update was late or lost.";
const UPDATES_IN_ORDER: &str = "Updates respect real time, and no client goes back in time.";
const NOT_ORDERED: &str =
    "No legal order keeps both the order of each client and the real-time order of the updates.";
const UPDATES_OUT_OF_ORDER: &str = "Stale reads alone do not explain it: updates are out of real-time order.";

/// Describes the weaker consistency models that the object of a violation satisfies or violates.
pub fn still(history: &History, violation: &Violation, diagnoses: &Diagnoses) -> Vec<String> {
    // The weaker models would describe the counter that the jobs share, not the lock under test.
    if evidence::counts_jobs(history) {
        return Vec::new();
    }
    // The weaker models assume that failed updates have no effect.
    if diagnoses
        .failed_updates(violation.key)
        .is_some_and(|it| !it.is_unlikely)
    {
        return Vec::new();
    }
    remaining(&violation.still, diagnoses.of(violation).family)
}

/// Whether an update was lost permanently. Weaker consistency models see a lost update as reads that stay
/// stale forever, so reporting that such a model holds would wrongly suggest that nothing was lost.
fn is_data_lost(family: &Family) -> bool {
    family.severity == Severity::DataLost || *family == Family::DIRTY_READ
}

/// Describes the weaker consistency models that are known to hold or to be violated. If all are violated,
/// returns a single sentence.
fn remaining(still: &RemainingGuarantees, family: &Family) -> Vec<String> {
    let mut decided = still.promises.clone();
    decided.retain(|model| answer(*model) != Answer::Unknown);
    let is = |other: Family| *family == other;
    let warning = is(Family::MISSED_UPDATE).then(|| MAY_BE_LOST.to_owned());
    let is_none_kept = decided.iter().all(|model| answer(*model) == Answer::Broken);
    if decided.len() > 1 && is_none_kept && decided.len() == still.promises.len() {
        // No scope is needed: a model that a part of the history violates is also violated by the whole.
        return warning
            .into_iter()
            .chain(["No weaker consistency model holds either.".to_owned()])
            .collect();
    }
    if is_data_lost(family) {
        return Vec::new();
    }
    let scope = still.of.filter(|_| !is_none_kept).map(|operations| {
        format!(
            "This covers only the {} operations up to the violation; any other may take effect at any time \
             or never.",
            text::count(operations)
        )
    });
    // No client goes back in time in a sequentially consistent history.
    let is_sequential = decided.contains(&Guarantee::Sequential(Answer::Holds));
    // A read from the future also fits the models that allow stale reads, but no lag explains it.
    let lag = |wanted: Answer| {
        let mut lags = decided
            .iter()
            .filter(|it| matches!(it, Guarantee::Versions(_) | Guarantee::Age(_)));
        lags.any(|it| answer(*it) == wanted)
    };
    // A lost update stays missing for longer than any read has shown.
    let is_bound = |model: &Guarantee| {
        matches!(
            model,
            Guarantee::Versions(Bound::AtMost(_)) | Guarantee::Age(Bound::AtMost(_))
        )
    };
    let shown = decided
        .iter()
        .filter(|model| !(is(Family::MISSED_UPDATE) && is_bound(model)));
    let sentences = shown.map(|model| match model {
        Guarantee::OrderedSequential(Answer::Holds) if !lag(Answer::Holds) || !is(Family::STALE_READ) => {
            UPDATES_IN_ORDER.to_owned()
        }
        Guarantee::OrderedSequential(Answer::Broken) if lag(Answer::Broken) => NOT_ORDERED.to_owned(),
        Guarantee::OrderedSequential(Answer::Broken) if is_sequential => UPDATES_OUT_OF_ORDER.to_owned(),
        // Stale reads alone break this model if a client misses its own update.
        Guarantee::OrderedSequential(Answer::Broken) => NOT_ORDERED.to_owned(),
        _ => model.sentence(),
    });
    warning.into_iter().chain(scope).chain(sentences).collect()
}

fn answer(model: Guarantee) -> Answer {
    match model {
        Guarantee::Sequential(answer) | Guarantee::OrderedSequential(answer) | Guarantee::Regular(answer) => {
            answer
        }
        Guarantee::Versions(Bound::AtMost(_)) | Guarantee::Age(Bound::AtMost(_)) => Answer::Holds,
        Guarantee::Versions(Bound::None) | Guarantee::Age(Bound::None) => Answer::Broken,
        Guarantee::Versions(Bound::Unknown) | Guarantee::Age(Bound::Unknown) => Answer::Unknown,
    }
}

#[cfg(test)]
mod tests {
    use super::super::violation_row;
    use super::*;
    use checker::Kind;
    use serde_json::json;

    #[test]
    fn job_workloads_report_no_weaker_models() {
        let violation = |workload: &str| {
            let header = format!(
                r#"{{"schema":"harness.history/v1","run":"r","system":"s","workload":"{workload}","model":"counter","seed":1,"nodes":["n1"],"clients":1,"nemesis":[],"client_timeout_ns":1,"started_at":"t"}}"#
            );
            let events = [
                ("invoke", "add", "1"),
                ("info", "add", "1"),
                ("invoke", "read", "null"),
                ("ok", "read", "1"),
                ("invoke", "read", "null"),
                ("ok", "read", "0"),
            ];
            let event = |(index, (kind, f, value)): (usize, &(&str, &str, &str))| {
                let (time, process) = (index * 1000, u8::from(*f == "read"));
                format!(
                    r#"{{"index":{index},"time":{time},"process":{process},"type":"{kind}","f":"{f}","key":1,"value":{value},"node":"n1"}}"#
                )
            };
            let lines: Vec<String> = [header]
                .into_iter()
                .chain(events.iter().enumerate().map(event))
                .collect();
            let history = history::read_bytes(lines.join("\n").as_bytes()).unwrap();
            let analysis = checker::check(&history, checker::Model::Counter).unwrap();
            violation_row(
                &history,
                analysis.model,
                &analysis.violations[0],
                &Diagnoses::default(),
                &[],
            )
        };
        assert!(violation("jobs/lease").still.is_empty());
        assert!(!violation("counter").still.is_empty());
    }

    /// The sentences about a write of 1 that the next read misses. `ending` has the phases and reads after that.
    fn after_a_missed_write(ending: &[(&str, u64)]) -> Vec<String> {
        let steps = [("run", 0), ("write", 1), ("read", 0)];
        let mut events = Vec::new();
        for (process, &(name, value)) in steps.iter().chain(ending).enumerate() {
            let value = (value > 0).then_some(value);
            let call = |kind| json!({"process": process, "type": kind, "f": name, "value": value});
            match name {
                "write" | "read" => events.extend(["invoke", "ok"].map(call)),
                _ => events.push(json!({"process": "harness", "type": "info", "f": "phase", "value": name})),
            }
        }
        let lines = events.into_iter().enumerate().map(|(index, mut event)| {
            event["time"] = (index * 1_000_000).into();
            format!("{event}\n")
        });
        let history = history::read_bytes(lines.collect::<String>().as_bytes()).unwrap();
        let analysis = checker::check(&history, checker::Model::CasRegister).unwrap();
        still(&history, &analysis.violations[0], &Diagnoses::default())
    }

    #[test]
    fn only_a_final_read_shows_that_a_value_was_stale_and_not_lost() {
        let only_stale = Guarantee::OrderedSequential(Answer::Holds).sentence();
        let stale = after_a_missed_write(&[("final", 0), ("read", 1)]);
        assert!(stale.contains(&only_stale) && stale[0] != MAY_BE_LOST);
        assert!(after_a_missed_write(&[("final", 0), ("read", 0)]).is_empty());
        // As after `--fail-fast`, and after final reads that all failed.
        for ending in [&[("tear-down", 0)][..], &[("final", 0), ("tear-down", 0)]] {
            let unknown = after_a_missed_write(ending);
            assert!(unknown[0] == MAY_BE_LOST && !unknown.contains(&only_stale));
            assert!(!unknown.concat().contains("at most"), "{unknown:?}");
        }
    }

    #[test]
    fn a_partial_check_of_weaker_models_names_its_scope() {
        let sentences = |of: Option<usize>, ordered: Answer, regular: Answer| {
            let promises = vec![Guarantee::OrderedSequential(ordered), Guarantee::Regular(regular)];
            remaining(&RemainingGuarantees { promises, of }, &Family::STALE_READ)
        };
        let (holds, broken) = (Answer::Holds, Answer::Broken);
        assert_eq!(sentences(None, holds, broken).len(), 2);
        let part = sentences(Some(1000), holds, broken);
        assert_eq!(part.len(), 3);
        assert!(part[0].contains("1,000 operations"), "{part:?}");
        let none = ["No weaker consistency model holds either."];
        assert_eq!(sentences(Some(1000), broken, broken), none);
        assert_eq!(sentences(Some(1000), Answer::Unknown, broken).len(), 1);
        assert!(sentences(Some(1000), Answer::Unknown, Answer::Unknown).is_empty());
    }

    #[test]
    fn weaker_models_are_not_reported_to_hold_after_data_loss() {
        let sentences = |code: &str, regular: Answer| {
            let promises = vec![
                Guarantee::OrderedSequential(regular),
                Guarantee::Regular(Answer::Broken),
            ];
            remaining(
                &RemainingGuarantees { promises, of: None },
                Kind::of(code).unwrap().family,
            )
            .len()
        };
        for code in ["register.lost-write", "register.diverged", "set.dirty-read"] {
            assert_eq!(
                (sentences(code, Answer::Holds), sentences(code, Answer::Broken)),
                (0, 1)
            );
        }
        assert_eq!(sentences("register.stale-read", Answer::Holds), 2);
    }

    #[test]
    fn no_client_of_a_sequential_history_is_said_to_go_back_in_time() {
        let sentences = |sequential: Answer| {
            let promises = vec![
                Guarantee::Sequential(sequential),
                Guarantee::OrderedSequential(Answer::Broken),
            ];
            remaining(
                &RemainingGuarantees { promises, of: None },
                Kind::of("general").unwrap().family,
            )
        };
        assert_eq!(sentences(Answer::Holds)[1], UPDATES_OUT_OF_ORDER);
        assert_eq!(sentences(Answer::Unknown)[0], NOT_ORDERED);
    }
}
