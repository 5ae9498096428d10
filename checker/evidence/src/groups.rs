//! The groups of similar findings that the search of a run has recorded.

use crate::rounds::has_stepped_cause;
use crate::stepped_stall;
use history::search::{FindingGroup, Signature};
use history::{Cause, History, notes};

/// The file in a run's directory with the trace of the first group, or of a replay.
pub const TRACE_FILE: &str = "trace.json";

/// The groups, the worst first. Omits the stalls that do not count, and groups that name a file outside the run's directory.
pub fn finding_groups(history: &History) -> Vec<FindingGroup> {
    let mut groups = Vec::from_iter(notes!(history, FindingGroup).cloned());
    // A run can also end between the notes of two groups.
    if let Some(interim) = notes!(history, InterimFindings).next_back()
        && interim.groups.len() > groups.len()
    {
        groups.clone_from(&interim.groups);
    }
    let counts = |(position, group): &(usize, FindingGroup)| match (&group.signature, position) {
        (Signature::Stall { .. }, 0) => stepped_stall(history).is_some(),
        (Signature::Stall { .. }, _) => {
            group.symptom.is_none() || !has_stepped_cause(history, &[Cause::NotSent])
        }
        (Signature::Violation { .. } | Signature::Crash { .. }, _) => true,
    };
    let groups = groups.into_iter().enumerate().filter(counts);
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
