//! The rule that the rounds of a run reached decisions. It replaces the rules about progress and recovery,
//! because the cluster of a round is too short-lived for those rules.

use crate::Rule;
use history::text::{count, counted};
use history::{History, Outcome};

/// In at least half of the rounds, two operations returned a decided value. A disagreement needs two values.
pub fn decided(history: &History) -> Rule {
    let mut results = vec![0; history.keys.len()];
    for operation in &history.operations {
        results[operation.key as usize] +=
            usize::from(operation.outcome == Outcome::Ok && !operation.output.is_null());
    }
    let decided = results.iter().filter(|results| **results >= 2).count();
    let value = format!(
        "in {} of {}, at least two operations returned a decided value",
        count(decided),
        counted(results.len(), "round")
    );
    Rule::new(
        "rounds-decided",
        decided > 0 && decided * 2 >= results.len(),
        value,
    )
}
