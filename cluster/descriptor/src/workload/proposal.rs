//! A proposal that returns nothing: its response says at most that the proposal has begun.
//!
//! The client then learns the decision with the workload's `read`. An `ok` rule without a value marks such a
//! response. If no rule is `ok`, the `info` rules do, because "begun" is an unknown outcome too.

use toml::Spanned;
use toml::de::{DeTable, DeValue};

/// Turns the `info` rules of each proposal without an `ok` rule into `ok` rules without a value.
pub fn complete(descriptor: &mut DeTable<'_>) {
    let Some(DeValue::Table(workloads)) = descriptor.get_mut("workload").map(Spanned::get_mut) else {
        return;
    };
    for (_, workload) in workloads.iter_mut() {
        // In a workload with its own model, `propose` is just a name.
        if workload.get_ref().get("model").is_some() {
            continue;
        }
        let rules = child(workload.get_mut(), "propose").and_then(|propose| child(propose, "answers"));
        let Some(DeValue::Array(rules)) = rules else {
            continue;
        };
        if rules.iter().any(|rule| outcome(rule.get_ref()) == Some("ok")) {
            continue;
        }
        for rule in rules.iter_mut().map(Spanned::get_mut) {
            // A rule with `error` describes no success, and the group of an `ok` rule would be the decision.
            let pattern = rule.get("match").and_then(|pattern| pattern.get_ref().as_str());
            let has_group = pattern.is_some_and(crate::pattern::has_group);
            let is_receipt = outcome(rule) == Some("info")
                && rule.get("error").is_none()
                && !has_group
                && rule.get("chosen").is_none();
            if let Some(outcome) = child(rule, "outcome").filter(|_| is_receipt) {
                *outcome = DeValue::String("ok".into());
            }
        }
    }
}

fn outcome<'a>(rule: &'a DeValue<'_>) -> Option<&'a str> {
    rule.get("outcome")?.get_ref().as_str()
}

fn child<'a, 'i>(value: &'a mut DeValue<'i>, key: &str) -> Option<&'a mut DeValue<'i>> {
    match value {
        DeValue::Table(table) => table.get_mut(key).map(Spanned::get_mut),
        _ => None,
    }
}
