//! The general search for a legal order, for any specification.
//!
//! The first attempt looks for a single order: depth first, or best first if some updates have an unknown outcome.
//! If that makes no progress, the frontier search takes over and tracks all configurations at once. Read next:
//! `depth`, `best_first` and [`frontier`].

mod best_first;
mod configuration;
mod depth;
pub mod frontier;
pub mod slots;
pub(crate) mod spec;
pub mod trail;

use crate::{Budget, Call, Calls, Limit, Limits, Sample};
use spec::{CallOf, SequentialSpec};

/// With at most this many calls, tracking all configurations is as fast as finding one order, unless only few
/// of the outcomes are unknown.
const FEW_CALLS: usize = 32;
const FEW_UNKNOWN_ONE_IN: usize = 8;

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
    let is_optional_update = |call: &&CallOf<S>| !call.is_required() && !spec::is_pure(spec, call);
    let (name, result) = match calls.iter().filter(is_optional_update).count() {
        0 => ("depth-first search", depth::search(spec, calls, budget)),
        unknown if calls.len() <= FEW_CALLS && unknown * FEW_UNKNOWN_ONE_IN > calls.len() => ("", None),
        _ => ("best-first search", best_first::search(spec, calls, budget)),
    };
    match result {
        Some(result) => (name, result),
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
