//! A configuration of the scan: the elements of the set, and the pending calls.

use super::super::members::Members;
use super::super::{Op, ReadSet, Response, SetCall};
use crate::search::trail::Trail;
use rustc_hash::{FxBuildHasher, FxHashMap};
use smallvec::SmallVec;
use std::sync::Arc;

pub(super) type Indices = SmallVec<u32, 2>;
/// A persistent map, with cheap copies that share unchanged entries.
type Map<V> = imbl::GenericHashMap<u32, V, FxBuildHasher, imbl::shared_ptr::DefaultSharedPtr>;

/// The condition under which a call can take effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Need {
    /// The element is present, or absent.
    Observes(u32, bool),
    /// The call changes the element to present, or to absent.
    Changes(u32, bool),
    /// The call leaves the element present, or absent, regardless of its previous state.
    Ensures(u32, bool),
    Read(u32),
    Nothing,
}

pub(super) fn need(call: &SetCall) -> Need {
    match (&call.input, call.output) {
        (Op::Add(element), Some(Response::Bool(true))) => Need::Changes(*element, true),
        (Op::Add(element), Some(Response::Bool(false))) => Need::Observes(*element, true),
        (Op::Add(element), _) => Need::Ensures(*element, true),
        (Op::Remove(element), Some(Response::Bool(true))) => Need::Changes(*element, false),
        (Op::Remove(element), Some(Response::Bool(false))) => Need::Observes(*element, false),
        (Op::Remove(element), _) => Need::Ensures(*element, false),
        (Op::Contains(element), Some(Response::Bool(is_present))) => Need::Observes(*element, is_present),
        (Op::Read, Some(Response::Set(number))) => Need::Read(number),
        _ => Need::Nothing,
    }
}

/// The pending calls on one element. The arrays are indexed by direction: absent, present.
#[derive(Clone, Debug, Default)]
pub(super) struct Pending {
    /// Updates that certainly change the element, as sorted pairs of completion and call.
    pub must: [SmallVec<(u32, u32), 1>; 2],
    /// Updates that may change the element, sorted: completion, call, and whether the element has been in the
    /// update's target state at some point during the call.
    pub can: [SmallVec<(u32, u32, bool), 1>; 2],
    pub waits: [Indices; 2],
    pub changed: u64,
}

impl PartialEq for Pending {
    fn eq(&self, other: &Self) -> bool {
        self.must == other.must && self.can == other.can && self.waits == other.waits
    }
}

impl Eq for Pending {}

impl Pending {
    pub fn is_empty(&self) -> bool {
        (0..2).all(|to| self.must[to].is_empty() && self.can[to].is_empty() && self.waits[to].is_empty())
    }
}

/// One possible past of the set.
#[derive(Clone, Debug)]
pub(super) struct Configuration {
    pub members: Members,
    /// The pending calls of each element. They are in an `Arc` because the map copies whole nodes for each
    /// change.
    pub pending: Map<Arc<Pending>>,
    /// The pending reads, each with the number of elements that still differ.
    pub reads: SmallVec<(u32, u32), 2>,
    /// The node of the last placed call in the trail.
    pub by: u32,
    /// The linearization time of that call.
    pub time: u64,
}

impl Configuration {
    pub fn new(by: u32) -> Configuration {
        Configuration {
            members: Members::default(),
            pending: Map::default(),
            reads: SmallVec::new(),
            by,
            time: 0,
        }
    }

    /// The pending calls on an element, for modification.
    pub fn pending_mut(&mut self, element: u32) -> &mut Pending {
        Arc::make_mut(self.pending.entry(element).or_default())
    }

    /// Removes the entry of an element without pending calls.
    pub fn forget_if_idle(&mut self, element: u32) {
        if self.pending.get(&element).is_some_and(|it| it.is_empty()) {
            self.pending.remove(&element);
        }
    }
}

/// The elements that have to change before a read can return this set.
pub(super) fn differences(members: &Members, read_set: &ReadSet) -> Vec<u32> {
    let missing = read_set.elements.iter().filter(|it| !members.has(**it));
    let mut differences: Vec<u32> = missing.copied().collect();
    if members.len() + differences.len() > read_set.elements.len() {
        let mut superfluous: Vec<u32> = members.iter().filter(|it| !read_set.has(*it)).collect();
        superfluous.sort_unstable();
        differences.extend(superfluous);
    }
    differences
}

/// A cheap summary of a configuration, which is compared before the full state.
type Fingerprint = (u64, usize, SmallVec<(u32, u32), 2>);

/// Removes duplicate configurations, and releases their trails. The trail that led to a configuration is
/// ignored.
pub(super) fn distinct(
    configurations: Vec<Configuration>,
    trail: &mut Trail<(u32, u64)>,
) -> Vec<Configuration> {
    if configurations.len() < 2 {
        return configurations;
    }
    let mut distinct: Vec<Configuration> = Vec::new();
    let mut by_fingerprint: FxHashMap<Fingerprint, Vec<usize>> = FxHashMap::default();
    for configuration in configurations {
        let (members, pending) = (&configuration.members, &configuration.pending);
        let fingerprint = (members.fingerprint(), pending.len(), configuration.reads.clone());
        let candidates = by_fingerprint.entry(fingerprint).or_default();
        let is_equal =
            |index: &usize| distinct[*index].members == *members && distinct[*index].pending == *pending;
        if candidates.iter().any(is_equal) {
            trail.release(configuration.by);
        } else {
            candidates.push(distinct.len());
            distinct.push(configuration);
        }
    }
    distinct
}
