//! Progress during a run: whether the faults have to stay as they are, because a majority has not failed over yet.
//!
//! A fault that ended now would leave a span without a success, which fits a slow failover as well as a stall. Waiting tells
//! them apart. This module only decides when to wait. The verdict comes from the history, as always.
//!
//! Read next: `nemesis::FailoverWait` for the wait.

use super::super::attempts::{CONDITIONAL, is_refusal};
use super::allowance::Allowance;
use super::spans::{Span, spans};
use super::{IN_LONG_SPAN, LONG_SPAN_NS, SETTLED_NS};
use history::timeline::faults;
use history::{Cause, Event, EventType, Fault, History, Note};
use std::collections::{BTreeMap, VecDeque};

/// The wait begins this long before a span could be judged, because a fault takes time to change.
const MARGIN_NS: u64 = 300_000_000;
/// Fewer failures than a span needs, because the run only sees the end of the span.
const FAILURES_MIN: usize = IN_LONG_SPAN.operations / 2;

/// The latest faults and outcomes of a main phase.
#[derive(Debug)]
pub struct LiveProgress {
    /// Has no operations.
    history: History,
    /// How long a majority may go without a success before the run waits for it.
    silence_ns: u64,
    /// By function, and by whether the operations are read-only transactions.
    kinds: BTreeMap<(String, bool), Outcomes>,
    /// The majorities that the run is waiting for.
    awaited: Vec<Span>,
}

#[derive(Debug, Default)]
struct Outcomes {
    /// For each node, the latest start of an operation that it has served.
    served_ns: BTreeMap<u16, u64>,
    /// The ends of the latest other operations.
    failed_ns: VecDeque<u64>,
}

impl Outcomes {
    fn has_served(&self, span: &Span) -> bool {
        let mut served = self.served_ns.iter();
        served.any(|(node, start_ns)| span.may_serve(*node) && *start_ns >= span.start_ns + SETTLED_NS)
    }

    /// A kind that has never worked points to the descriptor, and waiting would not help.
    fn has_stopped(&self, span: &Span) -> bool {
        let failures = self.failed_ns.iter().filter(|&&end_ns| end_ns >= span.start_ns);
        !self.served_ns.is_empty() && failures.count() == FAILURES_MIN && !self.has_served(span)
    }
}

impl LiveProgress {
    /// `history` has only the header of the run, and `failover_ns` is what stepped rounds have measured, or 0. `None` if the
    /// system has no right to a late failover.
    pub fn new(history: History, failover_ns: u64) -> Option<LiveProgress> {
        Allowance::new(&history, None).may_be_late.then(|| LiveProgress {
            history,
            silence_ns: failover_ns.saturating_add(LONG_SPAN_NS - MARGIN_NS),
            kinds: BTreeMap::new(),
            awaited: Vec::new(),
        })
    }

    /// Adds a note of the history.
    pub fn add_note(&mut self, time_ns: u64, note: &Note) {
        if matches!(note, Note::Fault(_) | Note::Exit { .. }) {
            self.history.notes.push((time_ns, note.clone()));
        }
    }

    /// Adds the completion of an operation that began at `start_ns`.
    pub fn add_completion(&mut self, event: &Event, start_ns: u64, cause: Option<Cause>) {
        let node = self
            .history
            .nodes
            .iter()
            .position(|it| Some(it) == event.node.as_ref());
        let Some(node) = node.and_then(|it| u16::try_from(it).ok()) else {
            return;
        };
        let steps = event.value.as_array().filter(|_| event.f == "txn");
        let only_reads = steps.is_some_and(|steps| steps.iter().all(|step| step[0] == "r"));
        let outcomes = self.kinds.entry((event.f.clone(), only_reads)).or_default();
        // Only the whole history shows whether a lock was rightly refused.
        let is_conditional = CONDITIONAL.contains(&event.f.as_str()) || event.f == "acquire";
        if event.kind == EventType::Ok || event.kind == EventType::Fail && is_conditional && is_refusal(cause)
        {
            let served_ns = outcomes.served_ns.entry(node).or_default();
            *served_ns = start_ns.max(*served_ns);
        } else if cause != Some(Cause::NotSent) {
            if outcomes.failed_ns.len() == FAILURES_MIN {
                outcomes.failed_ns.pop_front();
            }
            outcomes.failed_ns.push_back(event.time);
        }
    }

    /// Whether a majority has been on its own for long, and has not served some kind of operation since. Once true, the result
    /// stays true until that majority serves each kind that has kept failing.
    pub fn awaits_failover(&mut self, now_ns: u64) -> bool {
        if self.awaited.is_empty() {
            self.awaited = self.long_spans(now_ns);
        }
        self.awaited
            .retain(|span| self.kinds.values().any(|it| it.has_stopped(span)));
        !self.awaited.is_empty()
    }

    /// The spans that have lasted for the whole silence. Forgets the faults that were healed before it.
    fn long_spans(&mut self, now_ns: u64) -> Vec<Span> {
        let from_ns = now_ns.saturating_sub(self.silence_ns);
        let mut faults = faults(&self.history);
        faults.retain(|it| it.healed_ns.is_none_or(|healed_ns| healed_ns >= from_ns));
        self.history.notes.retain(|(_, note)| match note {
            Note::Fault(note) => faults.iter().any(|it| it.id == note.id),
            _ => true,
        });
        let mut spans = spans(&self.history, &faults, (from_ns, now_ns), 0);
        spans.retain(|span| span.lasted_ns() >= self.silence_ns);
        spans
    }

    /// Whether a fault may stay in place during a wait: it stops nodes, or cuts them off completely.
    pub fn may_keep(&self, fault: &Fault) -> bool {
        needs_failover(fault, &self.history.nodes)
    }
}

/// Whether every system with a leader has to get over a fault, however long it lasts. Other faults let a leader reach its
/// followers in part, which can keep a correct Raft from serving.
pub fn needs_failover(fault: &Fault, nodes: &[String]) -> bool {
    match fault {
        _ if fault.flap().is_some() => false,
        Fault::Kill { .. } | Fault::Terminate { .. } | Fault::Pause { .. } => true,
        Fault::Partition { cut, .. } => {
            let is_cut = |a: &String, b: &String| cut.iter().any(|(from, to)| (from, to) == (a, b));
            let mut links = cut.iter().filter(|(a, b)| nodes.contains(a) && nodes.contains(b));
            links.all(|(a, b)| is_cut(b, a) && nodes.iter().all(|c| is_cut(a, c) || is_cut(c, b)))
        }
        _ => false,
    }
}

#[cfg(test)]
mod tests;
