//! Sentences on the weaker consistency models that still hold for an object with a violation.

use crate::text;
use checker::consistency::{Answer, Bound, Guarantee, RemainingGuarantees};
use checker::{Family, Kind, Severity, Violation};
use history::History;

/// Describes the weaker consistency models that the object of a violation satisfies or violates.
pub(super) fn still(history: &History, violation: &Violation) -> Vec<String> {
    match evidence::counts_jobs(history) {
        // The weaker models would describe the counter that the jobs share, not the lock under test.
        true => Vec::new(),
        false => remaining(&violation.still, violation.code),
    }
}

/// Whether an update was lost permanently. Weaker consistency models see a lost update as reads that stay
/// stale forever, so reporting that such a model holds would wrongly suggest that nothing was lost.
fn is_data_lost(code: &str) -> bool {
    Kind::of(code)
        .is_some_and(|kind| kind.family.severity == Severity::DataLost || *kind.family == Family::DIRTY_READ)
}

/// Describes the weaker consistency models that are known to hold or to be violated. If all are violated,
/// returns a single sentence.
fn remaining(still: &RemainingGuarantees, code: &str) -> Vec<String> {
    let decided: Vec<&Guarantee> = still
        .promises
        .iter()
        .filter(|model| !is_undecided(model))
        .collect();
    let is_none_kept = decided.iter().all(|model| is_broken(model));
    if decided.len() > 1 && is_none_kept {
        // No scope is needed: a model that a part of the history violates is also violated by the whole.
        return vec!["No weaker consistency model holds either.".to_owned()];
    }
    if is_data_lost(code) {
        return Vec::new();
    }
    let scope = still.of.filter(|_| !is_none_kept).map(|operations| {
        format!(
            "This covers only the {} operations up to the violation; any other may take effect at any time or never.",
            text::count(operations)
        )
    });
    let sentences = decided.iter().map(|model| model.sentence());
    scope.into_iter().chain(sentences).collect()
}

fn is_broken(model: &Guarantee) -> bool {
    matches!(
        model,
        Guarantee::Sequential(Answer::Broken)
            | Guarantee::OrderedSequential(Answer::Broken)
            | Guarantee::Regular(Answer::Broken)
            | Guarantee::Versions(Bound::None)
            | Guarantee::Age(Bound::None)
    )
}

fn is_undecided(model: &Guarantee) -> bool {
    matches!(
        model,
        Guarantee::Sequential(Answer::Unknown)
            | Guarantee::OrderedSequential(Answer::Unknown)
            | Guarantee::Regular(Answer::Unknown)
            | Guarantee::Versions(Bound::Unknown)
            | Guarantee::Age(Bound::Unknown)
    )
}

#[cfg(test)]
mod tests {
    use super::super::violation::violation_row;
    use super::*;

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
            let analysis =
                checker::AnyAnalysis::from(checker::check(&history, checker::Model::Counter).unwrap());
            violation_row(&history, analysis.model, &analysis.violations[0], &[])
        };
        assert!(violation("jobs/lease").still.is_empty());
        assert!(!violation("counter").still.is_empty());
    }

    #[test]
    fn a_partial_check_of_weaker_models_names_its_scope() {
        let sentences = |of: Option<usize>, ordered: Answer, regular: Answer| {
            let promises = vec![Guarantee::OrderedSequential(ordered), Guarantee::Regular(regular)];
            remaining(&RemainingGuarantees { promises, of }, "register.stale-read")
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
            remaining(&RemainingGuarantees { promises, of: None }, code).len()
        };
        for code in ["register.lost-write", "register.diverged", "set.dirty-read"] {
            assert_eq!(
                (sentences(code, Answer::Holds), sentences(code, Answer::Broken)),
                (0, 1)
            );
        }
        assert_eq!(sentences("register.stale-read", Answer::Holds), 2);
    }
}
