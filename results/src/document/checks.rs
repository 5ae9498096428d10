//! The checks of a run and their results: the check against the model, and the evidence rules.

use super::undecided::{least_progress, limit_name};
use crate::text::{count, counted};
use checker::{Analysis, Limit, Verdict};
use evidence::conclusion::is_violated;
use evidence::{Crash, Rule};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A check and its result.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Check {
    /// Name of the check.
    pub name: String,
    /// `valid`, `invalid`, `unknown`, or `not-asked` if the check does not apply to the run.
    pub verdict: String,
    /// Result in words.
    pub result: String,
    /// Duration of the check.
    pub took_s: f64,
    /// Objects by verdict. Only present for the check against the model.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub keys: Option<KeysRow>,
    /// Cost of the check. Only present for the check against the model.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stats: Option<StatsRow>,
    /// Limits of the check. Only present for the check against the model.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub limits: Option<LimitsRow>,
}

/// Number of objects by verdict.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct KeysRow {
    /// All objects.
    pub total: usize,
    /// Objects with a legal order.
    pub valid: usize,
    /// Objects without a legal order.
    pub invalid: usize,
    /// Objects that were not decided within the limits.
    pub unknown: usize,
}

/// Cost of a check.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct StatsRow {
    /// Name of the algorithm. If several were used, lists each with the number of objects that it decided.
    pub algorithm: String,
    /// Number of operations on the largest object.
    pub largest_key_ops: usize,
    /// Number of configurations that the searches visited; 0 if no search was needed.
    #[serde(default)]
    pub states: usize,
    /// Peak memory of the largest search; 0 if no search was needed.
    pub peak_memory_bytes: usize,
}

/// Limits of a check.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct LimitsRow {
    /// Time limit; null for none.
    pub time_s: Option<f64>,
    /// Combined memory limit of all searches; null for none.
    pub memory_bytes: Option<usize>,
    /// Limit that was reached, `time` or `memory`; null for none. With several undecided objects, this is the
    /// limit reached by the object with the least progress.
    pub hit: Option<String>,
}

/// The check against the model, followed by one check per evidence rule.
pub(super) fn checks(analysis: &Analysis, rules: &[Rule], crashes: &[Crash]) -> Vec<Check> {
    let rule_check = |rule: &Rule| Check {
        name: rule.name(),
        verdict: match (rule.asked, rule.ok) {
            (_, false) if is_violated(rule, crashes) => "invalid".into(),
            (_, false) => "unknown".into(),
            (false, true) => "not-asked".into(),
            (true, true) => "valid".into(),
        },
        result: rule.value.clone(),
        ..Check::default()
    };
    // Skip the first rule, that the checker finished, because the model check already reports that.
    let rules = rules.iter().skip(1).map(rule_check);
    std::iter::once(model_check(analysis)).chain(rules).collect()
}

fn model_check(analysis: &Analysis) -> Check {
    let (keys, stats) = (&analysis.keys, &analysis.stats);
    let objects = counted(keys.total, analysis.model.noun());
    let undecided = least_progress(&analysis.undecided);
    Check {
        name: analysis.property().into(),
        verdict: match analysis.verdict {
            Verdict::Valid => "valid".into(),
            Verdict::Invalid => "invalid".into(),
            Verdict::Unknown => "unknown".into(),
        },
        result: match (keys.invalid, &analysis.isolation) {
            _ if !analysis.consistency.is_compositional() => match analysis.verdict {
                Verdict::Valid => "the whole history".to_owned(),
                Verdict::Invalid => "the history is not".to_owned(),
                Verdict::Unknown => "not decided".to_owned(),
            },
            (0, _) if keys.unknown > 0 && keys.total == 1 => "not decided".to_owned(),
            (0, _) if keys.unknown > 0 => format!("{} of {objects} not decided", count(keys.unknown)),
            (0, Some(levels)) => levels.level.to_string(),
            (_, Some(levels)) if levels.holds() => format!("{}, but data is missing", levels.level),
            (_, Some(levels)) => format!("not {}", levels.level),
            (0, None) if keys.total == 1 => format!("the only {}", analysis.model.noun()),
            (0, None) => format!("all of {objects}"),
            (1, None) if keys.total == 1 => format!("the only {} is not", analysis.model.noun()),
            (1, None) => format!("1 of {objects} is not"),
            (invalid, None) => format!("{} of {objects} are not", count(invalid)),
        },
        took_s: stats.took.as_secs_f64(),
        keys: Some(KeysRow {
            total: keys.total,
            valid: keys.valid,
            invalid: keys.invalid,
            unknown: keys.unknown,
        }),
        stats: Some(StatsRow {
            algorithm: stats.algorithm.clone(),
            largest_key_ops: stats.largest_key_ops,
            states: stats.states,
            peak_memory_bytes: stats.peak_bytes,
        }),
        limits: Some(LimitsRow {
            time_s: analysis.limits.time.map(|time| time.as_secs_f64()),
            memory_bytes: analysis.limits.memory_bytes,
            hit: undecided
                .first()
                .map(|undecided| undecided.limit)
                .or(analysis.reached_time_limit().then_some(Limit::Time))
                .map(|limit| limit_name(limit).to_owned()),
        }),
    }
}
