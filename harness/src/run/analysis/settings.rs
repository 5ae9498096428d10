//! The model and promises that a history is checked against, and the limits of the check.

use crate::plan::config::{CHECKER_MEMORY, CHECKER_TIMEOUT, NamedModel, RunConfig};
use checker::{Algorithm, AnyModel, Limits, ShrinkBudget};
use evidence::Strictness;
use history::Promises;
use serde_json::{Map, Value};
use std::time::Duration;

/// Options that are `None` come from the history or the stored run.
#[derive(Clone, Debug)]
pub struct CheckSettings {
    pub model: Option<NamedModel>,
    pub promises: Promises,
    pub initial: Option<checker::Initial>,
    pub algorithm: Algorithm,
    pub isolation: Option<isolation::Level>,
    pub consistency: Option<checker::Consistency>,
    pub timeout: Duration,
    pub memory_bytes: usize,
    pub evidence: Option<Strictness>,
    pub shrink: ShrinkBudget,
}

impl Default for CheckSettings {
    /// The settings of a bare `harness check`.
    fn default() -> CheckSettings {
        CheckSettings {
            model: None,
            promises: Promises::default(),
            initial: None,
            algorithm: Algorithm::Best,
            isolation: None,
            consistency: None,
            timeout: CHECKER_TIMEOUT,
            memory_bytes: CHECKER_MEMORY,
            evidence: None,
            shrink: ShrinkBudget::Limits,
        }
    }
}

impl CheckSettings {
    pub fn of_run(config: &RunConfig) -> CheckSettings {
        CheckSettings {
            timeout: config.checker_timeout,
            memory_bytes: config.checker_memory,
            shrink: config.shrink,
            ..CheckSettings::default()
        }
    }

    /// The limits in the `options` of a stored run. Missing or malformed values get their defaults.
    pub fn of_stored_run(options: &Map<String, Value>) -> CheckSettings {
        let duration = |key: &str| Duration::try_from_secs_f64(options.get(key)?.as_f64()?).ok();
        let memory = options.get("checker_memory_bytes").and_then(Value::as_u64);
        CheckSettings {
            timeout: duration("checker_timeout_s").unwrap_or(CHECKER_TIMEOUT),
            memory_bytes: memory
                .and_then(|bytes| usize::try_from(bytes).ok())
                .unwrap_or(CHECKER_MEMORY),
            shrink: match options.get("no_shrink").and_then(Value::as_bool) {
                Some(true) => ShrinkBudget::Nothing,
                _ => duration("shrink_budget_s").map_or(ShrinkBudget::Limits, ShrinkBudget::Time),
            },
            ..CheckSettings::default()
        }
    }

    pub fn model(&self) -> Option<AnyModel> {
        self.model.map(|named| named.model)
    }

    /// The checker settings that do not depend on the history.
    pub fn checker(&self) -> checker::Settings {
        let mut settings = checker::Settings::default();
        settings.limits = Limits {
            time: Some(self.timeout),
            memory_bytes: Some(self.memory_bytes),
        };
        settings.shrink = self.shrink;
        settings.algorithm = self.algorithm;
        settings.promises = self.promises.clone();
        settings
    }
}
