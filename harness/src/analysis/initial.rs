//! Refuses a verdict that only the initial value of the registers has caused.

use super::RunAnalysis;
use anyhow::{Result, bail};
use checker::Capability;
use evidence::conclusion::{Finding, FindingKind};
use results::text::{command, visible};

impl RunAnalysis {
    /// Fails if one initial value explains all violations, no operation has tried to write it, and no other finding stands.
    pub fn refuse_initial_value(&self) -> Result<()> {
        let stands = |it: &Finding| it.kind != FindingKind::Violation && it.is_conclusive();
        let is_only_problem = self.analysis.model.has(Capability::InitialValue)
            && !self.results.conclusion.findings.iter().any(stands);
        let Some(json) = self.unwritten_initial.as_ref().filter(|_| is_only_problem) else {
            return Ok(());
        };
        let json = self.results.redaction().apply(json).into_owned();
        let (value, argument) = (visible(&json, 60), visible(&command(&[json]), 200));
        let finding = format!(
            "keys returned {value} before their first write, and no operation has tried to write that value"
        );
        match &self.info {
            Some(info) => bail!(
                "{finding}; if it means that a key is absent, put a rule for that response, with outcome = \"ok\" and \
                 empty = true, first in `answers` of the read in [workload.{}]; a client program returns null instead. If \
                 it is a wrong value, `harness check {} --initial null` shows the violation",
                visible(&info.workload, 60),
                visible(&info.id, 60)
            ),
            None => bail!(
                "{finding}; pass --initial={argument} if the registers begin with it, or --initial null if it is a wrong value"
            ),
        }
    }
}
