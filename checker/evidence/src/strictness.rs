//! The choice of rules that a run has to pass: `--evidence`.

use crate::{Rule, elements, finished, standstill};

/// How much evidence a run without violations needs before it counts as valid.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Strictness {
    /// All rules.
    #[default]
    Strict,
    /// The run and the check finished, and each kind of operation succeeded.
    Relaxed,
    /// The check finished, and at least one operation succeeded.
    Off,
}

impl Strictness {
    /// All levels, strictest first.
    pub const ALL: [Strictness; 3] = [Strictness::Strict, Strictness::Relaxed, Strictness::Off];

    /// Name of the level on the command line.
    pub fn name(self) -> &'static str {
        match self {
            Strictness::Strict => "strict",
            Strictness::Relaxed => "relaxed",
            Strictness::Off => "off",
        }
    }

    /// Whether a run has to pass the rule with this name.
    pub fn counts(self, rule: &str) -> bool {
        match self {
            Strictness::Strict => true,
            Strictness::Relaxed => matches!(
                rule,
                "checker-finished"
                    | "something-judged"
                    | crate::FINDINGS_CONFIRMED
                    | crate::STEPS_FIT
                    | crate::STEPS_REPEATED
                    | "every-operation-worked"
                    | "final-reads"
                    | "upgrades-succeeded"
                    | finished::NAME
                    | standstill::NAME
                    | elements::NAME
            ),
            // Objects that only guarantee a final state are checked by their final reads alone. For all other
            // objects, any prefix of a run can be checked.
            Strictness::Off => matches!(
                rule,
                "checker-finished"
                    | "something-judged"
                    | crate::FINDINGS_CONFIRMED
                    | crate::STEPS_FIT
                    | crate::STEPS_REPEATED
                    | "final-reads"
                    | standstill::NAME
                    | elements::NAME
            ),
        }
    }

    /// Lists the failed rules that this level ignores, if any.
    pub fn remark(self, rules: &[Rule]) -> Option<String> {
        let ignored: Vec<&str> = rules
            .iter()
            .filter(|rule| !rule.ok && !self.counts(&rule.rule))
            .map(|rule| rule.value.as_str())
            .collect();
        (!ignored.is_empty())
            .then(|| format!("Ignored by --evidence {}: {}.", self.name(), ignored.join("; ")))
    }
}
