//! The sentences about the limits of the groups, and about the further findings in the runs of earlier versions.

use super::Results;
use crate::text::{counted, line, listed, visible};
use evidence::stall_phrase;
use steps::OtherFinding;

/// The most characters of the description of a stall, which quotes a node's output or message.
const PHRASE_CHARS_MAX: usize = 210;

impl Results {
    /// The further findings of a run without groups.
    pub(crate) fn ungrouped_findings(&self) -> &[OtherFinding] {
        if self.finding_groups.is_empty() {
            &self.other_findings
        } else {
            &[]
        }
    }

    /// `Also found, with steps in other-steps-1.json: a crash of n2.`
    pub(crate) fn other_finding_sentences(&self) -> Vec<String> {
        let mut sentences = Vec::from_iter(self.ungrouped_findings().iter().map(sentence));
        let Some(search) = &self.search else {
            return sentences;
        };
        if search.has_too_many_stalls {
            let limit =
                "After so many stalls, the search stopped looking for more. Fix these, and run it again.";
            sentences.push(limit.to_owned());
        }
        if search.ungrouped_findings > 0 {
            sentences.push(format!(
                "After so many groups, the search kept no steps for {}. Fix these, and run it again.",
                counted(search.ungrouped_findings, "further finding")
            ));
        }
        sentences
    }
}

fn sentence(other: &OtherFinding) -> String {
    let file = &other.file;
    let finding = match &other.symptom {
        None => format!("a crash of {}", listed(&other.nodes, "and")),
        symptom => visible(&stall_phrase(&other.nodes, symptom.as_ref()), PHRASE_CHARS_MAX),
    };
    line(&if other.is_unconfirmed {
        format!(
            "Not confirmed, with steps in {file}: {finding}. It did not recur on a cluster that ran alone."
        )
    } else {
        format!("Also found, with steps in {file}: {finding}.")
    })
}
