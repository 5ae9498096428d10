//! Transaction isolation levels: their section of the document, and sentences that describe them.

use crate::text::{count, listed};
use checker::{Analysis, IsolationLevel, IsolationLevels};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Isolation levels that the transactions violate and satisfy, using Elle's names.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct IsolationRow {
    /// Level that the history was checked against.
    pub level: String,
    /// Weakest levels that the history violates. It also violates all stronger levels.
    pub weakest_broken: Vec<String>,
    /// Strongest levels that the history satisfies. It also satisfies all weaker levels.
    pub strongest_held: Vec<String>,
    /// Number of anomalies by name, including those that the level allows.
    pub anomalies: BTreeMap<String, usize>,
}

impl IsolationRow {
    /// `None` if no isolation level was checked.
    pub fn new(analysis: &Analysis) -> Option<IsolationRow> {
        let levels = analysis.isolation.as_ref()?;
        let owned = |levels: &[IsolationLevel]| names(levels).into_iter().map(str::to_owned).collect();
        let anomalies = levels.anomalies.iter();
        Some(IsolationRow {
            level: levels.level.name().to_owned(),
            weakest_broken: owned(&levels.weakest_broken),
            strongest_held: owned(&levels.strongest_held),
            anomalies: anomalies
                .map(|(name, count)| ((*name).to_owned(), *count))
                .collect(),
        })
    }
}

fn names(levels: &[IsolationLevel]) -> Vec<&'static str> {
    levels.iter().map(|level| level.name()).collect()
}

/// Remarks on the levels that the transactions satisfy and violate, and on the anomalies. Empty if they would
/// add nothing to the headline, or if no level was checked.
pub fn remarks(analysis: &Analysis) -> Vec<String> {
    let Some(levels) = &analysis.isolation else {
        return Vec::new();
    };
    let shows_nothing = !levels.has_dependencies && levels.anomalies.is_empty();
    let independent = "No transaction depends on another, so this shows nothing about isolation.";
    [
        satisfied(levels),
        anomalies(levels),
        shows_nothing.then(|| independent.to_owned()),
    ]
    .into_iter()
    .flatten()
    .collect()
}

/// `These transactions satisfy strong-read-committed, but not snapshot-isolation or repeatable-read.`
fn satisfied(levels: &IsolationLevels) -> Option<String> {
    let held = listed(&names(&levels.strongest_held), "and");
    let broken = listed(&names(&levels.weakest_broken), "or");
    match (held.is_empty(), broken.is_empty()) {
        (true, true) => None,
        (false, true) if levels.strongest_held == [levels.level] => None,
        (false, true) => Some(format!("These transactions satisfy {held}.")),
        (true, false) => Some(format!("These transactions do not satisfy {broken}.")),
        (false, false) => Some(format!("These transactions satisfy {held}, but not {broken}.")),
    }
}

/// `Anomalies: 3 G-single, 1 lost-update.` If the requested level holds, the sentence says that the level
/// allows them.
fn anomalies(levels: &IsolationLevels) -> Option<String> {
    let anomalies = levels.anomalies.iter();
    let anomalies: Vec<String> = anomalies
        .map(|(name, number)| format!("{} {name}", count(*number)))
        .collect();
    let title = if levels.holds() {
        format!("Anomalies that {} allows", levels.level)
    } else {
        "Anomalies".to_owned()
    };
    (!anomalies.is_empty()).then(|| format!("{title}: {}.", anomalies.join(", ")))
}

#[cfg(test)]
mod tests {
    use super::*;
    use checker::{Model, Settings};

    /// An argument, the outcome and the result.
    type Transaction = (&'static str, &'static str, &'static str);

    const APPEND: Transaction = (r#"[["append","x",5]]"#, "ok", r#"[["append","x",5]]"#);

    /// The remarks for sequential transactions, each run by a separate process.
    fn remarks_on(transactions: &[Transaction], level: IsolationLevel) -> Vec<String> {
        let mut lines = String::new();
        for (process, &(argument, outcome, result)) in transactions.iter().enumerate() {
            for (kind, value) in [("invoke", argument), (outcome, result)] {
                lines += &format!(r#"{{"process":{process},"type":"{kind}","f":"txn","value":{value}}}"#);
                lines.push('\n');
            }
        }
        let history = history::read_bytes(lines.as_bytes()).unwrap();
        let settings = Settings {
            isolation: level,
            ..Settings::default()
        };
        remarks(&Model::ListAppend.check(&history, &settings).unwrap())
    }

    #[test]
    fn allowed_anomalies_are_distinguished_from_violations() {
        let stale = (r#"[["r","x",null]]"#, "ok", r#"[["r","x",[]]]"#);
        let levels = "These transactions satisfy strong-read-committed and strong-session-serializable, but \
                      not strong-snapshot-isolation.";
        for (level, anomalies) in [
            (
                IsolationLevel::StrictSerializable,
                "Anomalies: 1 G-single-realtime.",
            ),
            (
                IsolationLevel::Serializable,
                "Anomalies that serializable allows: 1 G-single-realtime.",
            ),
        ] {
            assert_eq!(remarks_on(&[APPEND, stale], level), [levels, anomalies]);
        }
    }

    #[test]
    fn the_no_dependencies_remark_is_omitted_if_there_are_anomalies() {
        let independent = "No transaction depends on another, so this shows nothing about isolation.";
        let level = IsolationLevel::StrictSerializable;
        assert_eq!(remarks_on(&[APPEND], level), [independent]);
        let aborted = (APPEND.0, "fail", APPEND.2);
        let read = (r#"[["r","x",null]]"#, "ok", r#"[["r","x",[5]]]"#);
        let remarks = remarks_on(&[aborted, read], level);
        assert!(
            remarks.len() == 2 && !remarks.contains(&independent.to_owned()),
            "{remarks:?}"
        );
    }
}
