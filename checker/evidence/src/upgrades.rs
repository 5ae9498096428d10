//! The rule that upgraded nodes start with their new version.

use crate::{Failure, Rule, table};
use history::text::visible;
use history::timeline::FaultSpan;

/// Length limit of the reason, in characters.
const REASON_CHARS_MAX: usize = 300;

/// Every node started with its next version. `None` if no node was upgraded.
pub fn succeeded(faults: &[FaultSpan]) -> Option<Rule> {
    let begun = faults
        .iter()
        .filter(|span| span.fault.kind() == "upgrade" && span.installed_ns.is_some());
    let trouble = begun.clone().find_map(|span| span.trouble.as_deref());
    let value = match trouble {
        Some(reason) => visible(reason, REASON_CHARS_MAX),
        None if begun.clone().next().is_none() => return None,
        None => "every node started with its next version".to_owned(),
    };
    // A version may refuse the data of another version on purpose.
    Some(Rule::of_system(
        Failure::Suspected,
        table::UPGRADES_SUCCEEDED,
        trouble.is_none(),
        value,
    ))
}
