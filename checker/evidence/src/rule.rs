//! The result of a rule of evidence.

use history::text::visible;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A failure of the system in which no client is known to have got a wrong answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[schemars(rename = "SystemFailure")]
pub enum Failure {
    /// The system seems to have failed, but its descriptor, the load or the machine may be the cause.
    Suspected,
    /// The system stopped serving.
    Stall,
    /// A node exited, or could not restart.
    Crash,
}

/// A rule of evidence and its result.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Rule {
    /// Stable name, such as `faults-took-effect`.
    pub rule: String,
    /// Whether the run passes; true if the rule does not apply.
    pub ok: bool,
    /// Whether the rule applies to the run. One that does not apply is no evidence for the system.
    pub asked: bool,
    /// Measured value, in words.
    pub value: String,
    /// How the system has failed. Absent if the run passes the rule, or the test was only too weak.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failure: Option<Failure>,
}

impl Rule {
    /// A rule that only a failure of the system breaks.
    pub(crate) fn of_system(failure: Failure, rule: &str, ok: bool, value: impl Into<String>) -> Rule {
        Rule {
            failure: (!ok).then_some(failure),
            ..Rule::new(rule, ok, value)
        }
    }

    /// Takes a failure of this rule for a possible failure of the system, and not for a weak test.
    pub(crate) fn suspecting_system_if(self, condition: bool) -> Rule {
        Rule {
            failure: (condition && !self.ok).then_some(Failure::Suspected),
            ..self
        }
    }

    /// A rule that passes, or that fails because the test was too weak.
    pub(crate) fn new(rule: &str, ok: bool, value: impl Into<String>) -> Rule {
        Rule {
            rule: rule.to_owned(),
            ok,
            asked: true,
            value: value.into(),
            failure: None,
        }
    }

    pub(crate) fn not_applicable(rule: &str, reason: impl Into<String>) -> Rule {
        Rule {
            asked: false,
            ..Rule::new(rule, true, reason)
        }
    }

    /// Sign for lists: ✓ passed, – not applicable, ✕ failed.
    pub fn sign(&self) -> &'static str {
        match (self.asked, self.ok) {
            (_, false) => "✕",
            (false, true) => "–",
            (true, true) => "✓",
        }
    }

    /// Display name: `faults took effect`.
    pub fn name(&self) -> String {
        self.rule.replace('-', " ")
    }
}

/// Lists the rules that do not apply, with reasons. `None` if all apply.
pub fn not_applicable(rules: &[Rule]) -> Option<String> {
    let skipped: Vec<String> = rules
        .iter()
        .filter(|rule| !rule.asked)
        .map(|rule| format!("{} ({})", visible(&rule.name(), 60), visible(&rule.value, 200)))
        .collect();
    (!skipped.is_empty()).then(|| format!("Checks that did not apply: {}", skipped.join(", ")))
}
