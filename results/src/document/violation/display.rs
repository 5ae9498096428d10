//! What reports show of a violation: which operations, with which precision of times, and which caveats.

use super::ViolationRow;
use super::operation::CoreRow;
use crate::text::{DATES_FROM_S, clock, seconds};
use checker::{Kind, Scope};

/// Maximum number of operations listed in reports. A larger counterexample shows its last operations, because
/// the search failed there.
const SHOWN_MAX: usize = 26;

impl ViolationRow {
    /// The operations of [`ViolationRow::shown`] and the updates that wrote their values, ordered by invocation.
    pub fn shown_with_sources(&self) -> Vec<&CoreRow> {
        let mut rows: Vec<&CoreRow> = self.shown().iter().chain(&self.sources).collect();
        rows.sort_by_key(|row| row.index);
        rows
    }

    /// The operations to list in reports: all of them, or the last ones of a large counterexample.
    pub fn shown(&self) -> &[CoreRow] {
        &self.core[self.core.len().saturating_sub(SHOWN_MAX)..]
    }

    /// The sentences with the cause and its evidence, if the counterexample alone does not show the cause.
    pub fn cause(&self) -> Option<String> {
        let diagnosis = self.diagnosis.as_ref()?;
        let evidence = diagnosis.evidence.iter().filter(|evidence| {
            let is_listed = self.core.iter().any(|it| Some(it.index) == evidence.update);
            match (evidence.fate.as_str(), evidence.witness) {
                ("undecided", None) => !is_listed,
                ("undecided", Some(_)) => diagnosis.failed_updates.is_none(),
                _ => true,
            }
        });
        let mut sentences = Vec::from_iter(evidence.map(|it| it.sentence.as_str()));
        sentences.extend(diagnosis.failed_updates.as_ref().map(|it| it.sentence.as_str()));
        sentences.extend(diagnosis.final_reads.as_deref());
        (!sentences.is_empty()).then(|| sentences.join(" "))
    }

    /// Whether the object is legal if failed updates took effect.
    pub(crate) fn is_explained_by_failures(&self) -> bool {
        let failed = self.diagnosis.as_ref().and_then(|it| it.failed_updates.as_ref());
        failed.is_some_and(|it| !it.updates.is_empty())
    }

    /// Whether an operation is evidence of a loss or a divergence.
    pub(crate) fn is_evidence(&self, row: &CoreRow) -> bool {
        let evidence = self.diagnosis.as_ref().and_then(|it| it.evidence.as_ref());
        evidence.is_some_and(|it| {
            !it.last_reads.is_empty() && [it.update, Some(it.read), it.witness].contains(&Some(row.index))
        })
    }

    /// Whether the headline may name one of the [`ViolationRow::sources`].
    pub(crate) fn may_name(&self, source: &CoreRow) -> bool {
        let is_pending = self
            .possible_states
            .as_ref()
            .is_some_and(|it| it.updates.len() <= 2 && it.updates.contains(&source.index));
        let is_later = self.core.iter().all(|it| it.index < source.index);
        source.kind == "fail" || is_pending || is_later || self.is_evidence(source)
    }

    /// Letters of all operations.
    pub(crate) fn labels(&self) -> Vec<&str> {
        self.core.iter().map(|member| member.label.as_str()).collect()
    }

    /// Whether transactions contradict an isolation level.
    pub fn is_about_isolation(&self) -> bool {
        self.has_scope(Scope::Transactions)
    }

    /// Whether a subscription violated one of its guarantees.
    pub fn is_about_events(&self) -> bool {
        self.has_scope(Scope::Subscription)
    }

    /// Whether data was lost, or nodes diverged permanently, in an object that is otherwise allowed to return
    /// stale state.
    pub fn is_about_lasting_state(&self) -> bool {
        self.has_scope(Scope::FinalState)
    }

    fn has_scope(&self, scope: Scope) -> bool {
        Kind::of(&self.code).is_some_and(|kind| kind.scope == scope)
    }

    /// Whether the operations have times. Some histories from other tools record only the order.
    pub fn has_times(&self) -> bool {
        let mut core = self.core.iter();
        core.any(|member| member.start_ns > 0 || member.end_ns.is_some_and(|end_ns| end_ns > 0))
    }

    /// The details without the [`expectation`](Self::expectation).
    pub fn details(&self) -> impl Iterator<Item = &String> {
        let expectation = self.expectation();
        self.detail
            .iter()
            .filter(move |it| Some(*it) != expectation.as_ref())
    }

    /// The violated rule as a sentence: `Expected: a decree is decided once.`
    pub fn expectation(&self) -> Option<String> {
        self.expected.as_deref().map(checker::expectation)
    }

    /// Warns that a smaller counterexample may exist, and says why. Returns `None` if the counterexample is
    /// minimal or starts from a set of possible states.
    pub fn caveat(&self) -> Option<String> {
        if self.shrink.minimal || self.possible_states.is_some() {
            return None;
        }
        let reason = match self.shrink.ended_early.as_deref() {
            Some("not-wanted") => " Shrinking was disabled (--no-shrink).",
            Some("time") => " Shrinking ran out of time (--shrink-budget).",
            Some("memory") => " Shrinking needed more memory (--checker-memory).",
            Some("steps") => " Shrinking took too many steps.",
            _ => "",
        };
        Some(format!("It may not be the smallest counterexample.{reason}"))
    }

    /// Formats a period in a unit that shows the operations' times: `31.362 – 31.406 s`, `100 – 130 ns`. Empty if
    /// the history has no times.
    pub fn interval(&self, start_ns: u64, end_ns: Option<u64>) -> String {
        if !self.has_times() {
            return String::new();
        }
        let times_ns = self.shown().iter().map(|it| it.end_ns.unwrap_or(it.start_ns));
        let (digits, last_ns) = (self.digits(), times_ns.max().unwrap_or(0));
        if seconds(last_ns) >= DATES_FROM_S {
            let time = |time_ns| clock(seconds(time_ns), digits);
            return format!("{} – {}", time(start_ns), end_ns.map_or("…".to_owned(), time));
        }
        let (unit, exponent) = match last_ns {
            0..1_000 => ("ns", 9),
            1_000..1_000_000 => ("µs", 6),
            1_000_000..1_000_000_000 if digits > 3 => ("ms", 3),
            _ => ("s", 0),
        };
        let digits = digits.saturating_sub(exponent);
        let format = |time_ns: u64| format!("{:.digits$}", time_ns as f64 / 10f64.powi(9 - exponent as i32));
        format!(
            "{} – {} {unit}",
            format(start_ns),
            end_ns.map_or("…".to_owned(), format)
        )
    }

    /// The number of decimals that times in seconds need to show which operation completed before another
    /// began, so that a reader can verify the proof.
    pub fn digits(&self) -> usize {
        let format = |time_ns: u64, digits: usize| format!("{:.digits$}", time_ns as f64 / 1e9);
        let shows_order = |digits: &usize| {
            let is_distinct = |end_ns: u64, start_ns: u64| {
                end_ns >= start_ns || format(end_ns, *digits) != format(start_ns, *digits)
            };
            let starts_ns = || self.shown().iter().map(|member| member.start_ns);
            let mut ends_ns = self.shown().iter().filter_map(|member| member.end_ns);
            ends_ns.all(|end_ns| starts_ns().all(|start_ns| is_distinct(end_ns, start_ns)))
        };
        (3..9).find(shows_order).unwrap_or(9)
    }
}
