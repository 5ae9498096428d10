//! The severity of violations, so that reports show the worst first.

use super::kind::Family;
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
    /// Reads or refusals were based on an outdated state, and nothing shows that data was lost.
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

/// Counts one more object. Keeps the worst findings first, and among them the most frequent.
pub(crate) fn count(findings: &mut Vec<Finding>, family: Family) {
    add(findings, family);
    sort(findings);
}

pub(crate) fn sort(findings: &mut [Finding]) {
    findings.sort_by_key(|finding| (finding.severity, Reverse(finding.objects)));
}

pub(crate) fn add(findings: &mut Vec<Finding>, family: Family) {
    match findings
        .iter_mut()
        .find(|it| it.description == family.description)
    {
        Some(finding) => finding.objects += 1,
        None => findings.push(Finding {
            severity: family.severity,
            description: family.description,
            objects: 1,
        }),
    }
}
