//! Which nodes have to serve after changes of the membership.

use crate::stepper::{Quorums, Stepper, Stopped};
use crate::trace::{LivenessCheck, MemberStep, Trace};

impl Quorums {
    /// Each role with the number of nodes that it needs now. Only a plain majority shrinks with the membership.
    pub(crate) fn current_roles(&self, trace: &Trace) -> impl Iterator<Item = (&[usize], usize)> {
        self.roles.iter().map(|(role, needed)| {
            let size = role.iter().filter(|&&node| !trace.has_left(node)).count();
            (
                &role[..],
                if *needed == role.len() / 2 + 1 {
                    size / 2 + 1
                } else {
                    *needed
                },
            )
        })
    }
}

/// Asks the members whether they know of the removals, unless these nodes can serve anyway.
pub(super) fn confirm_removals(stepper: &mut dyn Stepper, nodes: &[usize]) -> Result<(), Stopped> {
    for node in 0..stepper.trace().nodes.len() {
        let trace = stepper.trace();
        if trace.is_removed(node)
            && !trace.has_left(node)
            && !trace.has_finding()
            && !certain_members_suffice(stepper, nodes)
        {
            let request = MemberStep::Confirm.request(node);
            stepper.perform(crate::Action::Operate { node, request })?;
        }
    }
    Ok(())
}

/// Whether these nodes can serve under every membership that may be in force.
pub(crate) fn has_enough_members(stepper: &dyn Stepper, nodes: &[usize]) -> bool {
    certain_members_suffice(stepper, nodes) || is_whole_cluster(stepper, nodes)
}

/// Whether a failed check needed removed nodes that have shut down. A node may shut down once it learns of its removal. A node
/// that still sends at the end of the check has not shut down.
pub(super) fn lacks_removed_nodes(stepper: &dyn Stepper, check: &LivenessCheck) -> bool {
    let trace = stepper.trace();
    let second_half = check.first_step.midpoint(trace.steps.len());
    let sends = |node: usize| {
        let mut recent = trace.messages.iter().filter(|it| it.sent >= second_half);
        recent.any(|it| it.from == node && it.to != node)
    };
    let (uncertain, members): (Vec<usize>, Vec<usize>) = check
        .nodes
        .iter()
        .partition(|&&node| trace.may_be_no_member(node));
    let silent = uncertain
        .iter()
        .filter(|&&node| !trace.has_left(node) && !sends(node));
    !certain_members_suffice(stepper, &check.nodes) && silent.count() >= members.len()
}

/// All nodes together are a majority of any membership, unless an addition has replaced one of them.
fn is_whole_cluster(stepper: &dyn Stepper, nodes: &[usize]) -> bool {
    let trace = stepper.trace();
    let is_plain_majority = |quorums: &Quorums| {
        quorums.required.is_empty()
            && matches!(&quorums.roles[..], [(role, needed)] if role.len() == nodes.len() && *needed == role.len() / 2 + 1)
    };
    has_all_original_nodes(trace, nodes)
        && nodes
            .iter()
            .any(|&node| !trace.may_be_no_member(node) && stepper.options().proposers.contains(&node))
        && stepper.options().quorums.as_ref().is_some_and(is_plain_majority)
}

fn has_all_original_nodes(trace: &Trace, nodes: &[usize]) -> bool {
    nodes.len() == trace.nodes.len()
        && !nodes
            .iter()
            .any(|&node| trace.has_attempted(MemberStep::Add, node))
}

/// Whether these nodes need no help from a node that may have been removed. Such a node takes part only in a check of all
/// nodes, or as a new member that has started.
fn certain_members_suffice(stepper: &dyn Stepper, nodes: &[usize]) -> bool {
    let trace = stepper.trace();
    // A step file may expect service from any nodes.
    if !trace.has_removals() {
        return true;
    }
    let all = Vec::from_iter(0..trace.nodes.len());
    let members = |among: &[usize]| {
        among
            .iter()
            .filter(|&&node| nodes.contains(&node) && !trace.may_be_no_member(node))
            .count()
    };
    let suffice = |quorums: &Quorums| {
        members(&quorums.required) == quorums.required.len()
            && quorums
                .current_roles(trace)
                .all(|(role, needed)| members(role) >= needed)
    };
    let is_majority = 2 * members(&all) > all.iter().filter(|&&node| !trace.has_left(node)).count();
    stepper.options().quorums.as_ref().map_or(is_majority, suffice)
        && (nodes
            .iter()
            .all(|&node| !trace.may_be_no_member(node) || trace.is_joining(node))
            || is_majority && has_all_original_nodes(trace, nodes))
}
