//! The view of the conclusion that all outputs match on.

use super::{Failure, Finding, Outcome, Results};
use crate::text::line;
use evidence::{SetAside, table};

/// The most entries of what was set aside in a summary or a report.
const SET_ASIDE_MAX: usize = 8;

/// What a verdict rests on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ground<'a> {
    /// The first finding, which is conclusive.
    Finding(&'a Finding),
    /// Failed evidence rules, which may report a stall or a crash under timed faults. The verdict is unknown.
    MissingEvidence,
    /// Enough evidence, and no finding. The verdict is valid.
    Evidence,
    /// The run failed before a check.
    Error,
}

impl Results {
    /// What the verdict rests on.
    pub fn ground(&self) -> Ground<'_> {
        match (self.conclusion.headline(), self.verdict) {
            (Some(finding), _) => Ground::Finding(finding),
            (None, Outcome::Valid) => Ground::Evidence,
            (None, Outcome::Error) => Ground::Error,
            (None, Outcome::Unknown | Outcome::Invalid) => Ground::MissingEvidence,
        }
    }

    /// Why the verdict is unknown, unless the test was only too weak.
    pub fn failure(&self) -> Option<Failure> {
        self.failure.filter(|_| self.verdict == Outcome::Unknown)
    }

    /// The verdict as people read it: `VALID`, `INVALID`, `STALL`, `CRASH`, `UNKNOWN` or `ERROR`.
    pub fn label(&self) -> &'static str {
        self.verdict.label(self.failure())
    }

    /// Whether the harness may have caused the findings, because the machine has no namespaces.
    pub(super) fn has_machine_limit(&self) -> bool {
        self.conclusion.has_failed(table::MACHINE_LIMIT)
    }

    /// Explains the list of [`set_aside_items`](Results::set_aside_items).
    pub(crate) fn set_aside_legend(&self) -> &'static str {
        if self.conclusion.set_aside.iter().any(|it| it.is_doubt) {
            "these observations prove nothing, but a doubt (marked with ?) may be a bug."
        } else {
            "these observations do not affect the verdict."
        }
    }

    /// A sign and a printable clause for each entry that was set aside.
    pub fn set_aside_items(&self) -> Vec<(String, String)> {
        let entries = &self.conclusion.set_aside;
        let item = |entry: &SetAside| {
            let sign = if entry.is_doubt { "?" } else { "–" };
            (sign.to_owned(), line(&entry.clause()))
        };
        let mut items = Vec::from_iter(entries.iter().take(SET_ASIDE_MAX).map(item));
        if entries.len() > SET_ASIDE_MAX {
            let more = entries.len() - SET_ASIDE_MAX;
            items.push((String::new(), format!("and {more} more in results.json")));
        }
        items
    }
}
