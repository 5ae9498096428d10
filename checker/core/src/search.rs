//! The general search for a legal order, for any specification.
//!
//! A depth-first search first tries to find a single order. If it makes no progress, the frontier search
//! takes over and tracks all configurations at once. Read next: `depth` and [`frontier`].

mod configuration;
mod depth;
pub mod frontier;
pub mod slots;
pub(crate) mod spec;
pub mod trail;

use crate::{Budget, Call, Calls, Limit, Limits, Sample};
use spec::{CallOf, SequentialSpec};

/// With at most this many calls, tracking all configurations is as fast as finding one order.
const FEW_CALLS: usize = 32;

/// Copying, hashing or comparing this many bytes of a state counts as one step of a [`Budget`].
const BYTES_PER_STEP: usize = 128;

/// Cost in [`Budget`] steps of trying a call `tries` times on states of the given size.
pub fn steps_of(tries: usize, state_bytes: usize) -> usize {
    tries.saturating_mul(1 + state_bytes / BYTES_PER_STEP)
}

/// Searches for a legal order of the calls, which are given in the order of their invocations.
pub fn search<S: SequentialSpec + ?Sized>(spec: &S, calls: &[CallOf<S>], budget: &Budget) -> SearchResult {
    decide(spec, calls, budget).1
}

/// Like [`search()`], but also returns the name of the algorithm that produced the result.
pub fn decide<S: SequentialSpec + ?Sized>(
    spec: &S,
    calls: &[CallOf<S>],
    budget: &Budget,
) -> (&'static str, SearchResult) {
    let is_promising = calls.len() > FEW_CALLS || calls.iter().all(Call::is_required);
    let depth_first = is_promising.then(|| depth::search(spec, calls, budget));
    match depth_first.flatten() {
        Some(result) => ("depth-first search", result),
        None => ("frontier search", frontier::search(spec, calls, budget)),
    }
}

/// Searches for a legal order of the calls of one object.
pub fn check_calls<S: SequentialSpec>(
    spec: &S,
    calls: &Calls<S::Input, S::Output>,
    limits: &Limits,
) -> SearchResult {
    spec.search(calls.as_slice(), &Budget::new(limits))
}

/// Result of a search on the calls of one object.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SearchResult {
    /// There is a legal order.
    Legal {
        /// Indices of the calls in linearization order. Calls that had no effect are omitted.
        order: Vec<u32>,
    },
    /// There is no legal order.
    Illegal {
        /// Indices of calls that have no legal order, regardless of the other calls. The algorithm returns as
        /// few as it can find cheaply.
        suspects: Vec<u32>,
    },
    /// A limit was reached.
    Unknown(Inconclusive),
}

impl SearchResult {
    /// Whether there is a legal order.
    pub fn is_legal(&self) -> bool {
        matches!(self, SearchResult::Legal { .. })
    }

    /// A search that reached a limit before it placed any call.
    pub fn not_begun<I, O>(limit: Limit, calls: &[Call<I, O>]) -> SearchResult {
        SearchResult::Unknown(Inconclusive::at_start(limit, calls))
    }

    /// Whether there is certainly no legal order.
    pub fn is_illegal(&self) -> bool {
        matches!(self, SearchResult::Illegal { .. })
    }
}

/// Progress of a search that reached a limit.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Inconclusive {
    /// The limit that was reached.
    pub limit: Limit,
    /// Number of completed calls that were placed.
    pub placed: usize,
    /// Number of completed calls.
    pub of: usize,
    /// Event that the search had reached.
    pub event: u32,
    /// Number of configurations at that event.
    pub width: usize,
    /// Indices of the calls that were open at that event and multiplied the configurations. Calls with an
    /// unknown outcome come first.
    pub open: Vec<u32>,
    /// The profile of the search. The last sample was taken when the limit was reached.
    pub course: Vec<Sample>,
}

impl Inconclusive {
    /// A search that reached a limit before it placed any call.
    pub fn at_start<I, O>(limit: Limit, calls: &[Call<I, O>]) -> Inconclusive {
        Inconclusive {
            limit,
            placed: 0,
            of: calls.iter().filter(|call| call.is_required()).count(),
            event: 0,
            width: 0,
            open: Vec::new(),
            course: Vec::new(),
        }
    }
}
