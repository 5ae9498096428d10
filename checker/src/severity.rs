//! The severity of each kind of violation, so that reports show the worst first.

use crate::damage::Damage;
use crate::violations::Explained;
use crate::{Analysis, Model, Violation};
use rustc_hash::FxHashMap;
use std::cmp::Reverse;

/// Cost of a violation to the users of a system, the highest first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Severity {
    /// Acknowledged data is permanently lost, or nodes have permanently diverged.
    DataLost,
    /// An update was undone or repeated, or took effect although it must not.
    UpdateUndone,
    /// The violation has no specific kind.
    Unclassified,
    /// Reads or refusals were based on a stale state.
    StaleRead,
}

/// Objects with violations of one kind.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Finding {
    /// Cost of the violations.
    pub severity: Severity,
    /// A predicate that follows the number of objects: "lost acknowledged writes".
    pub description: &'static str,
    /// Number of objects.
    pub objects: usize,
}

use Severity::{DataLost, StaleRead, Unclassified, UpdateUndone};

/// Severity and description of each kind of violation, with its reason codes. The prefix of a code before the
/// dot names the object, and is ignored.
const KINDS: [(Severity, &str, &[&str]); 31] = [
    (DataLost, "lost acknowledged writes", &["lost-write"]),
    (DataLost, "lost acknowledged updates", &["lost-update"]),
    (DataLost, "lost acknowledged elements", &["lost", "missing"]),
    (DataLost, "lost elements that had been read", &["vanished"]),
    (
        DataLost,
        "ended with different values on different nodes",
        &["diverged"],
    ),
    (DataLost, "lost acknowledged transfers", &["lost-transfer"]),
    (DataLost, "ended with a wrong sum", &["impossible-sum"]),
    (DataLost, "had two decisions", &["two-decisions"]),
    (
        UpdateUndone,
        "went back to an older state",
        &["going-back", "undone"],
    ),
    (
        DataLost,
        "lost events",
        &["missing-event", "resume-gap", "undelivered", "early-progress"],
    ),
    (
        UpdateUndone,
        "sent wrong events",
        &[
            "before-start",
            "different-events",
            "other-key",
            "other-previous",
            "progress-went-back",
            "repeated-event",
            "unwritten",
        ],
    ),
    (
        UpdateUndone,
        "reordered events or split transactions",
        &["event-order", "revision-order", "split-transaction"],
    ),
    (UpdateUndone, "had dirty reads", &["dirty-read"]),
    (
        UpdateUndone,
        "let two compare-and-sets replace one value",
        &["two-winners"],
    ),
    (
        UpdateUndone,
        "applied updates whose condition did not hold",
        &["wrong-condition"],
    ),
    (
        UpdateUndone,
        "returned wrong versions",
        &["ambiguous-version", "version-went-back"],
    ),
    (
        UpdateUndone,
        "returned elements twice",
        &["came-out-twice", "duplicated"],
    ),
    (
        UpdateUndone,
        "repeated a result",
        &["duplicate", "token-repeated"],
    ),
    (
        UpdateUndone,
        "had too many holders",
        &["acquired-twice", "too-many-holders", "two-holders"],
    ),
    (
        UpdateUndone,
        "showed the effect of failed updates",
        &[
            "aborted",
            "aborted-effect",
            "aborted-read",
            "failed-took-effect",
            "precommitted-read",
        ],
    ),
    (
        UpdateUndone,
        "returned values from nowhere",
        &[
            "before-added",
            "from-nowhere",
            "proposed-later",
            "read-from-nowhere",
            "unexpected",
            "unproposed",
            "unsent",
        ],
    ),
    (
        UpdateUndone,
        "showed updates in the wrong order",
        &[
            "diverging",
            "inconsistent-offsets",
            "int-nonmonotonic-poll",
            "nonmonotonic-poll",
            "nonmonotonic-send",
            "order",
            "out-of-order",
            "token-changed",
            "token-went-back",
            "two-orders",
        ],
    ),
    (
        UpdateUndone,
        "returned impossible sums",
        &["impossible", "too-little", "too-much", "wrong-total"],
    ),
    (UpdateUndone, "had negative balances", &["overdraft"]),
    (
        UpdateUndone,
        "returned accounts without a balance",
        &["no-balance"],
    ),
    (
        UpdateUndone,
        "were released without being held",
        &["released-not-held", "released-while-free"],
    ),
    (UpdateUndone, "returned no fencing token", &["no-token"]),
    (StaleRead, "had stale reads", &["stale-read"]),
    (
        StaleRead,
        "seemed empty while holding elements",
        &["empty-though-not"],
    ),
    (
        StaleRead,
        "skipped elements",
        &["int-poll-skip", "poll-skip", "unseen"],
    ),
    (
        StaleRead,
        "refused valid requests",
        &["refused-while-free", "refused-while-held", "refused-wrongly"],
    ),
];

impl Severity {
    /// The severity of a reason code, such as `register.lost-write`.
    pub fn new(code: &str) -> Severity {
        kind(code).0
    }
}

fn kind(code: &str) -> (Severity, &'static str) {
    let name = code.rsplit('.').next().unwrap_or(code);
    let known = KINDS.iter().find(|(.., names)| names.contains(&name));
    known.map_or(
        (Unclassified, "returned impossible results"),
        |(severity, description, _)| (*severity, *description),
    )
}

/// Counts the invalid objects of a model by kind: the worst kind first, then the most frequent.
///
/// The damage that an object's last reads show takes precedence over its counterexample, which is the
/// smallest one and may concern an earlier stale read. The exception is a visible failed update, which
/// contradicts the acknowledged updates even if none of them was lost. Objects with neither a counterexample
/// nor permanent damage are omitted.
pub(crate) fn findings(model: Model, explained: &Explained) -> Vec<Finding> {
    let violations = explained.violations.iter();
    let explained_kinds: FxHashMap<u32, (Severity, &'static str)> = violations
        .map(|violation| (violation.key, kind(violation.code)))
        .collect();
    let mut findings: Vec<Finding> = Vec::new();
    for key in &explained.keys {
        let lasting = explained.lasting.get(key).map(|damage| match damage {
            Damage::Diverged => kind("diverged"),
            _ => lost(model),
        });
        let explained = explained_kinds.get(key).copied();
        let Some((severity, description)) = explained
            .filter(|found| found.0 == DataLost || *found == kind("aborted-effect"))
            .or(lasting)
            .or(explained)
        else {
            continue;
        };
        add(&mut findings, severity, description);
    }
    findings.sort_by_key(|finding| (finding.severity, Reverse(finding.objects)));
    findings
}

/// Counts one more object with a violation of this code.
pub(crate) fn count(findings: &mut Vec<Finding>, code: &str) {
    let (severity, description) = kind(code);
    add(findings, severity, description);
    findings.sort_by_key(|finding| (finding.severity, Reverse(finding.objects)));
}

/// Counts violations by kind, for models that allow several violations per object.
pub(crate) fn by_violation(violations: &[Violation]) -> Vec<Finding> {
    let mut findings = Vec::new();
    violations
        .iter()
        .for_each(|violation| count(&mut findings, violation.code));
    findings
}

/// The kind of violation if the last reads of an object lack acknowledged data.
fn lost(model: Model) -> (Severity, &'static str) {
    kind(match model {
        Model::CasRegister | Model::VersionedRegister => "lost-write",
        Model::Append | Model::Set | Model::EventualSet => "lost",
        _ => "lost-update",
    })
}

fn add(findings: &mut Vec<Finding>, severity: Severity, description: &'static str) {
    let same = |finding: &&mut Finding| finding.description == description;
    match findings.iter_mut().find(same) {
        Some(finding) => finding.objects += 1,
        None => findings.push(Finding {
            severity,
            description,
            objects: 1,
        }),
    }
}

impl Analysis {
    /// Returns a copy of the `findings` field.
    pub fn findings(&self) -> Vec<Finding> {
        self.findings.clone()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn severities_are_ordered_from_lost_data_to_stale_reads() {
        let codes = [
            "register.lost-write",
            "register.two-winners",
            "general",
            "register.stale-read",
        ];
        assert!(codes.map(Severity::new).is_sorted_by(|one, other| one < other));
        assert_eq!(Severity::new("set.lost"), Severity::new("queue.lost"));
        assert_eq!(Severity::new("bank.overdraft"), Severity::new("bank.wrong-total"));
    }

    #[test]
    fn a_code_belongs_to_one_kind() {
        let mut names: Vec<&str> = KINDS
            .iter()
            .flat_map(|(.., names)| names.iter().copied())
            .collect();
        let count = names.len();
        names.sort_unstable();
        names.dedup();
        assert_eq!(names.len(), count);
    }
    #[test]
    fn a_visible_failed_write_is_not_reported_as_a_lost_write() {
        let events = [
            ("invoke", "write", "1"),
            ("ok", "write", "1"),
            ("invoke", "write", "2"),
            ("fail", "write", "2"),
            ("invoke", "read", "null"),
            ("ok", "read", "2"),
        ];
        let line = |(kind, f, value)| {
            format!(r#"{{"process":0,"type":"{kind}","f":"{f}","key":1,"value":{value}}}"#)
        };
        let history = history::read_bytes(events.map(line).join("\n").as_bytes()).unwrap();
        let analysis = crate::check(&history, Model::CasRegister).unwrap();
        assert_eq!(
            analysis.findings[0].description,
            "showed the effect of failed updates"
        );
    }

    #[test]
    fn every_object_is_classified_by_its_last_reads() {
        // Writes 1 and 2, reads 1 with no write pending, and then runs the two reads in `last`.
        let history = |last: [&str; 2], keys: u32| {
            let mut lines = String::new();
            let mut event = |key: u32, process: u32, f: &str, value: &str| {
                for (kind, value) in [
                    ("invoke", if f == "read" { "null" } else { value }),
                    ("ok", value),
                ] {
                    lines += &format!(
                        r#"{{"process":{process},"type":"{kind}","f":"{f}","key":{key},"value":{value},"node":"n{process}"}}"#
                    );
                    lines.push('\n');
                }
            };
            for key in 0..keys {
                for (process, f, value) in [
                    (0, "write", "1"),
                    (0, "write", "2"),
                    (0, "read", "1"),
                    (0, "read", last[0]),
                    (1, "read", last[1]),
                ] {
                    event(key, process, f, value);
                }
            }
            history::read_bytes(lines.as_bytes()).unwrap()
        };
        let keys = 3 * Analysis::VIOLATIONS_MAX;
        for (last, description) in [
            (["1", "1"], "lost acknowledged writes"),
            (["1", "2"], "ended with different values on different nodes"),
        ] {
            let analysis = crate::check(&history(last, keys as u32), Model::CasRegister).unwrap();
            let expected = Finding {
                severity: DataLost,
                description,
                objects: keys,
            };
            assert_eq!(analysis.findings, [expected]);
        }
        let stale = crate::check(&history(["2", "2"], 2), Model::CasRegister).unwrap();
        assert_eq!(stale.findings[0].description, "had stale reads");
    }
}
