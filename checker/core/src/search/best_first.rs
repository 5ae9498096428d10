//! Best-first search for one legal order of calls that include updates with an unknown outcome.
//!
//! Such an update may take effect at any later time, so a depth-first search would try every subset of them at
//! every dead end. But most dead ends only need another order of the last calls, and most others need a single
//! recent update. This search therefore keeps its untried moves in *levels*, by the number of such updates in the
//! order. Within a level, the longest order goes first. The level that has come furthest gets most of the work, and
//! the share of any other level falls with the square of its distance, so that every move is tried in the end.
//!
//! Like [`super::depth`], the search places pure calls at once, remembers configurations as hashes, and gives up
//! after too many steps without progress. Read next: `optional` for the updates that an order has used.

mod optional;

use super::depth::{
    OPEN_MAX, STEPS_PER_CALL, STEPS_PER_CHECK, STEPS_WITHOUT_PROGRESS, STEPS_WITHOUT_PROGRESS_MAX, hash_of,
};
use super::spec::{after, is_pure};
use super::{Inconclusive, SearchResult};
use crate::budget::Account;
use crate::{Budget, CallOf, Limit, NEVER, SequentialSpec};
use optional::{Optional, UsedSet};
use rustc_hash::{FxBuildHasher, FxHashSet};
use smallvec::SmallVec;
use std::collections::{BTreeMap, BinaryHeap};
use std::hash::BuildHasher;

/// The number of moves in a turn of the leading level, and of any other level.
const LEADER_MOVES: usize = 24;
const OTHER_MOVES: usize = 12;
/// An order counts as this many calls shorter after an optional update, so that the search tries the update at
/// other nodes before it follows an order that has gained nothing.
const OPTIONAL_PENALTY: u32 = 3;
/// In a longer history, the frontier search rarely copes with the unknown outcomes, so this search gets more steps.
const LONG_CALLS: usize = 1_000;
const LONG_FACTOR: usize = 4;
/// Passing over this many calls or classes counts as one step.
const SKIPS_PER_STEP: usize = 16;

/// Searches for a legal order of the calls, which are given in the order of their invocations.
/// Returns `None` if it gives up.
pub fn search<S: SequentialSpec + ?Sized>(
    spec: &S,
    calls: &[CallOf<S>],
    budget: &Budget,
) -> Option<SearchResult> {
    let mut search = Search {
        spec,
        calls,
        account: budget.account(),
        optional: Optional::new(spec, calls),
        nodes: Vec::new(),
        paths: Vec::new(),
        levels: BTreeMap::new(),
        visited: FxHashSet::default(),
        leader: 0,
        node_bytes: 0,
        steps: 0,
        reported_steps: 0,
    };
    match search.run() {
        Ok(order) => order.map(|order| SearchResult::Legal { order }),
        // The frontier search needs less memory for a long history.
        Err(Limit::Memory) => None,
        Err(limit) => Some(SearchResult::Unknown(search.inconclusive(limit))),
    }
}

struct Search<'a, S: SequentialSpec + ?Sized> {
    spec: &'a S,
    calls: &'a [CallOf<S>],
    account: Account<'a>,
    optional: Optional,
    nodes: Vec<Node<S::State>>,
    /// The orders as a tree: each entry has its predecessor and a call.
    paths: Vec<(Option<u32>, u32)>,
    /// The untried moves, by the number of optional updates after the move. No level is empty.
    levels: BTreeMap<u32, BinaryHeap<Move>>,
    visited: FxHashSet<u64>,
    /// The first node with the most required calls.
    leader: usize,
    node_bytes: usize,
    steps: usize,
    reported_steps: usize,
}

/// A legal order of some calls.
struct Node<T> {
    state: T,
    /// The required calls that may come next, by completion. Empty if the order is complete.
    open: SmallVec<u32, 6>,
    /// The number of calls that were invoked before the first completion in `open`.
    begun: u32,
    /// The number of required calls in the order, and the sum of their hashes.
    done: u32,
    hash: u64,
    used: UsedSet,
    /// Grows with the age that the optional updates had when they took effect.
    penalty: u32,
    path: Option<u32>,
}

/// The next call to try after a node. The fields are declared in sort order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Move {
    priority: i64,
    node: usize,
    /// The number of calls of the same kind that were tried after the node.
    tried: u32,
    /// For an optional update, the number of classes that remain to be tried.
    classes: Option<u32>,
}

impl<S: SequentialSpec + ?Sized> Search<'_, S> {
    fn run(&mut self) -> Result<Option<Vec<u32>>, Limit> {
        let factor = if self.calls.len() > LONG_CALLS {
            LONG_FACTOR
        } else {
            1
        };
        let stall_max = (factor * self.calls.len() * STEPS_WITHOUT_PROGRESS)
            .clamp(STEPS_PER_CHECK, STEPS_WITHOUT_PROGRESS_MAX);
        let steps_max = (self.calls.len() * STEPS_PER_CALL).max(stall_max);
        self.add(Node {
            state: self.spec.initial(),
            open: SmallVec::new(),
            begun: 0,
            done: 0,
            hash: 0,
            used: UsedSet::EMPTY,
            penalty: 0,
            path: None,
        });
        let (mut round, mut progress_at) = (0, 0);
        while !self.nodes[self.leader].open.is_empty() {
            if self.levels.is_empty() || self.steps > steps_max.min(progress_at + stall_max) {
                return Ok(None);
            }
            round += 1;
            if self.play(round)? {
                (round, progress_at) = (0, self.steps);
            }
        }
        let entry = |path: Option<u32>| Some(self.paths[path? as usize]);
        let entries =
            std::iter::successors(entry(self.nodes[self.leader].path), |(before, _)| entry(*before));
        let mut order: Vec<u32> = entries.map(|(_, call)| call).collect();
        order.reverse();
        Ok(Some(order))
    }

    /// Gives a turn to each level that is due in a round. Returns true as soon as there is a new leader.
    fn play(&mut self, round: usize) -> Result<bool, Limit> {
        let leading = self.optional.count(self.nodes[self.leader].used);
        if self.take_turn(leading, LEADER_MOVES)? {
            return Ok(true);
        }
        let is_near = |(distance, _): &(usize, _)| distance * distance <= round;
        let above = (1..).zip(self.levels.range(leading + 1..)).take_while(is_near);
        let below = (2..).zip(self.levels.range(..leading).rev()).take_while(is_near);
        let due = above
            .chain(below)
            .filter(|(distance, _)| round.is_multiple_of(distance * distance));
        for level in due.map(|(_, (level, _))| *level).collect::<SmallVec<u32, 8>>() {
            if self.take_turn(level, OTHER_MOVES)? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    fn take_turn(&mut self, level: u32, moves: usize) -> Result<bool, Limit> {
        let leader = self.leader;
        for _ in 0..moves {
            let Some(next) = self.levels.get_mut(&level).and_then(BinaryHeap::pop) else {
                break;
            };
            self.steps += 1;
            match next.classes {
                None => self.try_required(next),
                Some(classes) => self.try_optional(next, classes),
            }
            self.check_budget()?;
            if self.leader != leader {
                break;
            }
        }
        if self.levels.get(&level).is_some_and(BinaryHeap::is_empty) {
            self.levels.remove(&level);
        }
        Ok(self.leader != leader)
    }

    fn try_required(&mut self, next: Move) {
        self.queue_required(next.node, next.tried + 1);
        let from = &self.nodes[next.node];
        let call = &self.calls[from.open[next.tried as usize] as usize];
        if let Some(state) = after(self.spec, &from.state, call) {
            let mut node = Node {
                state,
                open: from.open.clone(),
                ..*from
            };
            self.place(&mut node, next.tried as usize);
            self.add(node);
        }
    }

    fn try_optional(&mut self, next: Move, classes: u32) {
        let from = &self.nodes[next.node];
        let found = self.optional.last_available(from.used, classes, from.begun);
        self.steps += (classes - found.map_or(0, |(class, _)| class)) as usize / SKIPS_PER_STEP;
        let Some((class, index)) = found else { return };
        self.queue_optional(next.node, next.tried + 1, class);
        let from = &self.nodes[next.node];
        let state = self
            .spec
            .step(&from.state, &self.calls[index as usize].input, None);
        if let Some(state) = state.filter(|state| *state != from.state) {
            let mut node = Node {
                state,
                open: from.open.clone(),
                used: self.optional.with(from.used, class),
                penalty: from.penalty + age_penalty(next.tried) + OPTIONAL_PENALTY,
                ..*from
            };
            self.extend_path(&mut node, index);
            self.add(node);
        }
    }

    /// Queues the first update among the open calls of a node, from the position `from` on.
    fn queue_required(&mut self, node: usize, from: u32) {
        let Node {
            open,
            done,
            penalty,
            used,
            ..
        } = &self.nodes[node];
        let is_update = |position: &u32| !is_pure(self.spec, &self.calls[open[*position as usize] as usize]);
        if let Some(tried) = (from..open.len() as u32).find(is_update) {
            let priority = i64::from(*done) - i64::from(*penalty);
            let level = self.levels.entry(self.optional.count(*used)).or_default();
            level.push(Move {
                priority,
                node,
                tried,
                classes: None,
            });
        }
    }

    fn queue_optional(&mut self, node: usize, tried: u32, classes: u32) {
        let Node {
            done, penalty, used, ..
        } = self.nodes[node];
        if classes > 0 {
            let priority = i64::from(done) - i64::from(penalty + age_penalty(tried));
            let level = self.levels.entry(self.optional.count(used) + 1).or_default();
            level.push(Move {
                priority,
                node,
                tried,
                classes: Some(classes),
            });
        }
    }

    /// Adds a node with all pure calls that can follow, unless its configuration offers nothing new.
    fn add(&mut self, mut node: Node<S::State>) {
        self.place_pure_calls(&mut node);
        let configuration = FxBuildHasher.hash_one((node.hash, &node.state));
        let [with_last, without_last] = self
            .optional
            .hashes(node.used)
            .map(|used| configuration.wrapping_add(used));
        if self.visited.contains(&without_last) || !self.visited.insert(with_last) {
            return;
        }
        self.account.add_states(1);
        self.node_bytes += self.spec.state_bytes(&node.state) + size_of_val(&node.open[..]);
        let (index, classes) = (self.nodes.len(), self.optional.classes_among(node.begun));
        if self
            .nodes
            .get(self.leader)
            .is_none_or(|leader| node.done > leader.done)
        {
            self.leader = index;
            self.account.set_placed(node.done as usize);
        }
        self.nodes.push(node);
        self.queue_required(index, 0);
        self.queue_optional(index, 0, classes);
    }

    /// Places the legal pure calls, and opens the calls that can then come next.
    fn place_pure_calls(&mut self, node: &mut Node<S::State>) {
        let calls = self.calls;
        self.steps += node.open.len() / SKIPS_PER_STEP;
        for position in (0..node.open.len()).rev() {
            self.place_if_pure(node, position);
        }
        while let Some(call) = calls.get(node.begun as usize)
            && call.invoke < self.deadline(node)
        {
            if call.is_required() {
                let position = node
                    .open
                    .partition_point(|other| calls[*other as usize].complete < call.complete);
                node.open.insert(position, node.begun);
                self.place_if_pure(node, position);
            }
            node.begun += 1;
        }
    }

    fn place_if_pure(&mut self, node: &mut Node<S::State>, position: usize) {
        let call = &self.calls[node.open[position] as usize];
        if is_pure(self.spec, call) {
            self.steps += 1;
            if let Some(state) = after(self.spec, &node.state, call) {
                node.state = state;
                self.place(node, position);
            }
        }
    }

    /// Moves an open call to the end of the order.
    fn place(&mut self, node: &mut Node<S::State>, position: usize) {
        let call = node.open.remove(position);
        node.done += 1;
        node.hash = node.hash.wrapping_add(hash_of(call));
        self.extend_path(node, call);
    }

    fn extend_path(&mut self, node: &mut Node<S::State>, call: u32) {
        let before = node.path.replace(self.paths.len() as u32);
        self.paths.push((before, call));
    }

    /// The next call in the order must be invoked before this event.
    fn deadline(&self, node: &Node<S::State>) -> u32 {
        node.open
            .first()
            .map_or(NEVER, |first| self.calls[*first as usize].complete)
    }

    fn check_budget(&mut self) -> Result<(), Limit> {
        let steps = self.steps - self.reported_steps;
        if steps < STEPS_PER_CHECK {
            return Ok(());
        }
        self.reported_steps = self.steps;
        let state_bytes = self.spec.state_bytes(&self.nodes[self.leader].state);
        self.account.add_steps(super::steps_of(steps, state_bytes));
        // A node has at most two moves, and an entry in `visited`.
        let per_node = size_of::<Node<S::State>>() + 2 * size_of::<Move>() + 2 * size_of::<u64>();
        let others = self.node_bytes + size_of_val(&self.paths[..]) + self.optional.bytes();
        self.account.set_held_bytes(self.nodes.len() * per_node + others)
    }

    fn inconclusive(&mut self, limit: Limit) -> Inconclusive {
        let leader = &self.nodes[self.leader];
        let unused = self
            .optional
            .unused(leader.used)
            .filter(|call| *call < leader.begun);
        Inconclusive {
            placed: leader.done as usize,
            open: unused.chain(leader.open.iter().copied()).take(OPEN_MAX).collect(),
            event: self.deadline(leader),
            width: 1,
            course: self.account.take_profile(),
            ..Inconclusive::at_start(limit, self.calls)
        }
    }
}

/// By how many calls an order counts as shorter if it uses an update although `newer` others are available.
fn age_penalty(newer: u32) -> u32 {
    2 * (newer + 1).ilog2()
}

#[cfg(test)]
mod tests;
