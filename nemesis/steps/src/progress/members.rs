//! Which nodes have to serve after changes of the membership.

use crate::stepper::{Quorums, Stepper, Stopped};
use crate::trace::{MemberStep, Trace};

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
            && !has_enough_members(stepper, nodes)
        {
            stepper.operate(node, &MemberStep::Confirm.request(node))?;
        }
    }
    Ok(())
}

/// Whether these nodes can serve under every membership that may be in force. Removed nodes take part only in a check of
/// all nodes, in which the certain members suffice without them.
pub(crate) fn has_enough_members(stepper: &dyn Stepper, nodes: &[usize]) -> bool {
    let trace = stepper.trace();
    // A step file may expect service from any nodes.
    if !trace
        .operator_calls
        .iter()
        .any(|call| call.is(MemberStep::Remove))
    {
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
    let has_only_old_nodes = !all.iter().any(|&node| trace.has_attempted(MemberStep::Add, node));
    stepper.options().quorums.as_ref().map_or(is_majority, suffice)
        && (members(&all) == nodes.len() || nodes.len() == all.len() && is_majority && has_only_old_nodes)
}
