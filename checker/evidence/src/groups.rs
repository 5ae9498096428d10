//! The groups of similar findings that the search of a run has recorded.

use crate::{notes, other_findings, stepped_stall};
use history::History;
use steps::{FindingGroup, Signature};

/// The groups, the worst first. Omits the stalls that do not count, and groups that name a file outside the run's directory.
pub fn finding_groups(history: &History) -> Vec<FindingGroup> {
    let others = other_findings(history);
    let counts = |(position, group): &(usize, FindingGroup)| match (&group.signature, position) {
        (Signature::Stall { .. }, 0) => stepped_stall(history).is_some(),
        (Signature::Stall { .. }, _) => group.to_other_finding().is_some_and(|it| others.contains(&it)),
        (Signature::Violation { .. } | Signature::Crash { .. }, _) => true,
    };
    let groups = notes::FINDING_GROUP.all(history).enumerate().filter(counts);
    groups.map(|(_, group)| group).filter(has_plain_files).collect()
}

fn has_plain_files(group: &FindingGroup) -> bool {
    let is_plain = |file: &String| {
        file.strip_suffix(".json")
            .is_some_and(|stem| stem.chars().all(|c| c.is_ascii_alphanumeric() || c == '-'))
    };
    !group.examples.is_empty()
        && is_plain(&group.trace_file)
        && group.examples.iter().all(|example| is_plain(&example.file))
}
