//! Advice for results that an ordinary mistake in the user's descriptor, or a known weakness, may explain.

use super::Results;
use super::observations::shared_file_advice;
use crate::text::{line, visible};

impl Results {
    pub(super) fn shared_file_sentence(&self) -> Option<String> {
        let path = self.run.as_ref()?.observations.shared_file.as_ref()?;
        Some(line(&self.redaction.apply(&shared_file_advice(path))))
    }

    /// Only for a descriptor that the user has written.
    pub(super) fn descriptor_sentence(&self) -> Option<String> {
        let run = self
            .run
            .as_ref()
            .filter(|run| run.text("system").is_some_and(|it| it.ends_with(".toml")))?;
        let violation = self.violations.first()?;
        let mut operations = violation.core.iter().chain(&violation.sources);
        let may_have_effect = violation.is_explained_by_failures()
            || checker::is_same_bug(&violation.code, "register.aborted-effect");
        if let Some(failed) = operations.find(|it| it.kind == "fail" && may_have_effect) {
            let response = failed
                .error
                .as_ref()
                .map_or(String::new(), |text| format!(" ({})", visible(text, 60)));
            return Some(line(&format!(
                "The descriptor counts an error{response} as \"fail\", which promises that the {} has no effect. If a \
                 node may also respond so after it has accepted the request, that rule needs outcome = \"info\".",
                visible(&failed.f, 40)
            )));
        }
        let is_stale = [
            "register.stale-read",
            "register.going-back",
            "append.stale-read",
            "append.going-back",
        ]
        .contains(&violation.code.as_str());
        (is_stale && self.is_read_local() && ["register", "cas-register", "append"].contains(&run.workload.as_str())).then(|| {
            format!(
                "If nodes read from their own state on purpose, add reads_may_lag = true to [workload.{}]. The search \
                 then goes on, and looks for lost writes.",
                run.workload
            )
        })
    }

    /// Whether the wrong read may have been served without a message.
    fn is_read_local(&self) -> bool {
        let Some(trace) = self.steps.as_ref().filter(|trace| trace.is_violation) else {
            return !self.reads_may_lag;
        };
        let reads = trace
            .calls
            .iter()
            .filter(|call| call.key == trace.violated_key && call.is_ok());
        let last = reads.max_by_key(|call| call.ended);
        !self.reads_may_lag
            && last.is_some_and(|read| {
                (read.started..=read.ended.unwrap_or(0))
                    .all(|step| step >= trace.steps.len() || trace.delivered(step).is_none())
            })
    }
}
