//! The last part of a check of convergence: clients keep writing, and each member's lines have to reach the position of
//! the first write.
//!
//! A missing line proves nothing, because a program may buffer its lines, print only some positions, or print only while
//! it leads. So a member lags only if it has printed an older position since its last start, while two other members, of
//! which one must be a follower, print later positions again and again.

use crate::stepper::Stepper;
use crate::trace::Lag;

/// The members that have to print later positions, and the number of steps in which each has to do so.
const WITNESSES_MIN: usize = 2;
const RISES_MIN: usize = 4;
/// Without witnesses after this many successful writes, the lines say nothing about a lag.
const WRITES_MAX: usize = 3 * RISES_MIN;

/// Whether the run compares positions, and one of these nodes has printed none since its last start.
pub(super) fn has_silent_member(stepper: &dyn Stepper, nodes: &[usize]) -> bool {
    let patterns = stepper.printed_positions();
    let is_silent = |&node: &usize| {
        !stepper.trace().may_be_no_member(node) && patterns.iter().all(|positions| positions[node].is_none())
    };
    !patterns.is_empty() && nodes.iter().any(is_silent)
}

pub(super) struct CatchUp {
    members: Vec<usize>,
    patterns: Vec<Lines>,
    first_step: usize,
    first_call: usize,
    /// The node that completed the first write.
    server: usize,
}

/// The lines of one pattern. Each list has an entry for each node.
struct Lines {
    goal: Option<u64>,
    positions: Vec<Option<u64>>,
    /// The steps in which the position has risen.
    rises: Vec<Vec<usize>>,
}

impl CatchUp {
    /// Begins after a write at `server`. `None` if no member among `nodes` is behind.
    pub(super) fn new(stepper: &dyn Stepper, nodes: &[usize], server: usize) -> Option<CatchUp> {
        let trace = stepper.trace();
        let mut members = nodes.to_vec();
        members.retain(|&node| !trace.may_be_no_member(node) || trace.is_joining(node));
        let lines = |positions: Vec<Option<u64>>| Lines {
            goal: members.iter().filter_map(|&node| positions[node]).max(),
            rises: vec![Vec::new(); positions.len()],
            positions,
        };
        let catch_up = CatchUp {
            patterns: stepper.printed_positions().into_iter().map(lines).collect(),
            members,
            first_step: trace.steps.len(),
            first_call: trace.calls.len(),
            server,
        };
        let is_needed = catch_up.members.len() > WITNESSES_MIN && catch_up.has_member_behind();
        is_needed.then_some(catch_up)
    }

    /// Reads the lines of the last step. Returns the node that has last served, once no member can be shown to lag.
    pub(super) fn update(&mut self, stepper: &dyn Stepper, is_span_over: bool) -> Option<usize> {
        let trace = stepper.trace();
        for (lines, positions) in self.patterns.iter_mut().zip(stepper.printed_positions()) {
            for &node in self
                .members
                .iter()
                .filter(|&&it| positions[it] > lines.positions[it])
            {
                lines.rises[node].push(trace.steps.len());
            }
            lines.positions = positions;
        }
        let mut successes = trace.calls[self.first_call..].iter().filter(|call| call.is_ok());
        let may_get_witnesses = !is_span_over && successes.clone().count() < WRITES_MAX;
        let is_open = self
            .behind()
            .any(|(lines, _)| may_get_witnesses || self.witnessed(lines).is_some());
        (!is_open).then(|| successes.next_back().map_or(self.server, |call| call.node))
    }

    /// A member that is behind, and whose position has not risen in the second half of the steps.
    pub(super) fn lag(&self, stepper: &dyn Stepper) -> Option<Lag> {
        let trace = stepper.trace();
        let middle = self.first_step.midpoint(trace.steps.len());
        // An addition that a leader has only accepted can be lost, and then no node replicates to the new node.
        let is_addressed = |node: usize| {
            let mut arrivals = (middle..trace.steps.len()).filter_map(|step| trace.delivered(step));
            arrivals.any(|it| trace.messages[it].to == node && !trace.is_reply(it))
        };
        self.behind()
            .filter(|&(_, node)| !trace.is_joining(node) || is_addressed(node))
            .filter(|&(lines, node)| lines.rises[node].last() < Some(&middle))
            .find_map(|(lines, node)| {
                Some(Lag {
                    node: trace.nodes[node].clone(),
                    position: lines.positions[node]?,
                    others_position: self.witnessed(lines)?,
                })
            })
    }

    pub(super) fn has_member_behind(&self) -> bool {
        self.behind().next().is_some()
    }

    fn behind(&self) -> impl Iterator<Item = (&Lines, usize)> {
        let all = self
            .patterns
            .iter()
            .flat_map(|lines| self.members.iter().map(move |&node| (lines, node)));
        all.filter(|&(lines, node)| lines.positions[node].is_some() && lines.positions[node] < lines.goal)
    }

    /// The highest position that enough witnesses have reached.
    fn witnessed(&self, lines: &Lines) -> Option<u64> {
        let is_witness =
            |&&node: &&usize| lines.rises[node].len() >= RISES_MIN && lines.positions[node] > lines.goal;
        let witnesses = self.members.iter().filter(is_witness);
        let mut positions = Vec::from_iter(witnesses.filter_map(|&node| lines.positions[node]));
        positions.sort_unstable();
        positions.into_iter().nth_back(WITNESSES_MIN - 1)
    }
}
