//! The result of a check. `verdict` has its parts.

use crate::verdict::elements::{ElementSummary, LOST, UNDECIDED};
use crate::{
    Consistency, Finding, IsolationLevels, KeyCounts, Limits, Model, Stats, Undecided, Verdict, Violation,
};

/// The result of checking one history.
#[derive(Clone, Debug)]
pub struct Analysis {
    /// The model that the history was checked against.
    pub model: Model,
    /// The consistency model that set the verdict, if the model is checked for a legal order.
    pub consistency: Consistency,
    /// Verdict over all objects (keys).
    pub verdict: Verdict,
    /// Number of objects by verdict. Unless the consistency model [is
    /// compositional](Consistency::is_compositional), the whole history counts as one object.
    pub keys: KeyCounts,
    /// One violation per invalid object, sorted by [`Severity`](crate::Severity) (worst first), then by core
    /// size. Ties go to real-time contradictions, which are easier to follow, then to the earliest violation.
    /// At most [`Analysis::VIOLATIONS_MAX`] are explained; `keys.invalid` counts all.
    pub violations: Vec<Violation>,
    /// All invalid keys as indices of `History::keys`, in the order of their violations.
    pub invalid_keys: Vec<u32>,
    /// The invalid objects, grouped by kind of violation: the worst kind first, then the most frequent. An
    /// object is included only if its violation was explained or it lost data.
    pub findings: Vec<Finding>,
    /// The objects without a verdict, with the progress of their searches.
    pub undecided: Vec<Undecided>,
    /// The isolation levels of the history, if it was checked for them.
    pub isolation: Option<IsolationLevels>,
    /// Cost of the check.
    pub stats: Stats,
    /// Limits that applied.
    pub limits: Limits,
    /// Summary of the elements, for objects that hold elements, such as sets and queues.
    pub census: Option<ElementSummary>,
}

impl Analysis {
    /// Maximum number of violations that are explained.
    pub const VIOLATIONS_MAX: usize = 100;
    /// Maximum number of violations that are also checked against weaker consistency models.
    pub const WEAKER_MAX: usize = 5;

    /// Property of a valid history, such as "linearizable" or "regular".
    pub fn property(&self) -> &'static str {
        match self.consistency {
            Consistency::Linearizable => self.model.property(),
            weaker => weaker.property(),
        }
    }

    /// The [`ElementSummary::sentence`]. It calls elements lost only if a finding shows a loss.
    pub fn element_sentence(&self) -> Option<String> {
        let has_loss = self
            .findings
            .iter()
            .any(|it| it.severity == crate::Severity::DataLost);
        let summary = self.census.as_ref()?;
        Some(summary.sentence_with(&[(&summary.lost, if has_loss { LOST } else { UNDECIDED })]))
    }

    /// Whether the check reached its time limit. The analysis can depend on the speed of the machine only in
    /// that case, or if shrinking ended with [`ShrinkEnd::Time`](crate::ShrinkEnd::Time).
    pub fn reached_time_limit(&self) -> bool {
        self.limits.time.is_some_and(|time| self.stats.took >= time)
    }
}
