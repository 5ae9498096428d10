//! Suggestions for runs that are unknown because evidence is missing.

use crate::document::observations::Observations;
use crate::document::{FaultRow, Outcome, Results};

/// Suggestions by evidence rule. The other rules indicate a defect, or include a remedy in their message.
pub const REMEDIES: &[(&str, &str)] = &[
    ("something-judged", SEE_RESPONSES),
    ("every-operation-worked", SEE_RESPONSES),
    ("faults-took-effect", MORE_FAULTS),
    ("faults-confirmed", MORE_FAULTS),
    (
        "worked-under-faults",
        "a longer run (--time-limit), or fewer faults at once (--nemesis)",
    ),
    (
        "progress",
        "`failover_ms` in the descriptor, if the system promises to serve again only after a longer time",
    ),
    (
        "rounds-decided",
        "a longer --client-timeout, or `failover_ms` in the descriptor if the nodes elect a leader first",
    ),
    (
        "stepped-rounds-decided",
        "`harness doctor SYSTEM`, or timed rounds (--steps off)",
    ),
    ("recovered", MORE_TIME),
    ("final-reads", MORE_TIME),
    ("objects-answered", MORE_TIME),
    (
        "events-received",
        "`harness doctor SYSTEM`, or a longer run (--time-limit)",
    ),
    ("operations-overlap", "more clients (--concurrency)"),
    (
        "outcomes-known",
        "a longer --client-timeout, or fewer operations (--rate)",
    ),
];

const SEE_RESPONSES: &str = "`harness doctor SYSTEM`, which shows the system's responses";
const MORE_FAULTS: &str = "a longer run (--time-limit), or other faults (--nemesis)";
const MORE_TIME: &str = "more time for the nodes to recover (--recovery-time)";
/// The suffix of the "too many open files" error. A history stores only an error's text.
const EMFILE: &str = "(os error 24)";

impl Results {
    /// Suggests how to get the missing evidence: `What helps: a longer run (--time-limit), or other faults
    /// (--nemesis).` Returns `None` for other verdicts and for histories from other tools.
    pub fn remedy(&self) -> Option<String> {
        if self.verdict != Outcome::Unknown {
            return None;
        }
        let general = || {
            let (_, remedy) = REMEDIES.iter().find(|(rule, _)| *rule == self.reason.code)?;
            Some((*remedy).to_owned())
        };
        let remedy = self
            .remedy_for_cause(&self.run.as_ref()?.observations)
            .or_else(general)?;
        Some(format!("What helps: {remedy}."))
    }

    /// The remedy for a known cause that a longer run or a longer timeout would not fix.
    fn remedy_for_cause(&self, observations: &Observations) -> Option<String> {
        if self
            .reason
            .detail
            .iter()
            .any(|sentence| sentence.contains(EMFILE))
            || self.errors.iter().any(|row| row.error.contains(EMFILE))
        {
            return Some(
                "a higher limit on open files (`ulimit -n`), or fewer clients (--concurrency)".to_owned(),
            );
        }
        if let Some(kill) = self.failed_restart() {
            let directory = match kill.nodes.as_slice() {
                [node] => format!("nodes/{}/", crate::text::visible(node, 40)),
                _ => "nodes/".to_owned(),
            };
            return Some(format!(
                "the logs in {directory} of the run, because a restart failed"
            ));
        }
        if !REMEDIES.contains(&(self.reason.code.as_str(), MORE_FAULTS)) {
            return None;
        }
        let mut missed = self.faults.iter().filter(|fault| !fault.confirmed);
        missed.find_map(|fault| match (fault.started_s, fault.kind.as_str()) {
            (None, _) => observations.primary_remedy(),
            (Some(_), "partition" | "packet") => observations.ports_remedy(),
            (Some(_), "disk") => observations.storage_remedy(),
            (Some(_), _) => None,
        })
    }

    /// A kill whose nodes could not be restarted.
    fn failed_restart(&self) -> Option<&FaultRow> {
        let mut rules = self.coverage.evidence.iter();
        rules.find(|rule| rule.rule == "faults-confirmed" && !rule.ok)?;
        let mut faults = self.faults.iter();
        faults.find(|fault| fault.kind == "kill" && fault.started_s.is_some() && fault.ended_s.is_none())
    }
}
