//! Validates the faults of a schedule file: node names must be known, and numbers within their limits.

use crate::package::{check_range, clock, disk, packet};
use crate::role::{self, OTHERS, REST};
use crate::schedule::repeat::END_MS_MAX;
use crate::{Error, PlannedFault, Trigger, invalid};
use ::disk::{CrashPoint, DiskRequest, Operation};
use cluster::network::CLIENT;
use descriptor::compile_pattern;
use history::fault::{ClientSet, DiskEffect, Link, PacketMatch};
use history::{Fault, Flap};

/// The maximum pause during a node's startup. A start is never cancelled, so the pause can delay the end of
/// the run.
const STOPPED_MS_MAX: u64 = 10_000;

/// The maximum group number. Each repetition in the stored schedule of a long run has new numbers.
const GROUP_MAX: u32 = 1_000_000_000;

/// Validates a fault for a cluster of `nodes`. `names` are the valid names, including roles.
pub fn check(planned: &PlannedFault, nodes: &[String], names: &[String]) -> Result<(), Error> {
    let PlannedFault { start_ms, end_ms, .. } = planned;
    if start_ms > end_ms {
        return Err(invalid!(
            "end_ms is {end_ms}; it must be at least start_ms, {start_ms}"
        ));
    }
    if *end_ms > END_MS_MAX {
        return Err(invalid!("end_ms is {end_ms}; the limit is {END_MS_MAX}, a week"));
    }
    if let Some(group) = planned.group {
        check_range("group", group, 1, GROUP_MAX)?;
    }
    if let Some(patience_ms) = planned.patience_ms {
        check_range("patience_ms", patience_ms, 0, END_MS_MAX)?;
    }
    if planned.give_up && (planned.when.is_none() || planned.patience_ms.is_none()) {
        let reason = "`give_up` skips the fault after `patience_ms` without the event of `when`; add both";
        return Err(invalid!("{reason}"));
    }
    if let Some(node) = &planned.was_primary {
        check_nodes(std::slice::from_ref(node), nodes).map_err(|error| invalid!("was_primary: {error}"))?;
    }
    if let Some(trigger) = &planned.when {
        check_trigger(trigger, &planned.fault, nodes, names)?;
    }
    if let Some(trigger) = &planned.until {
        if let Trigger::Packet { held: true, .. } | Trigger::DirectoryChange { held: true, .. } = trigger {
            return Err(invalid!("`until` cannot have `held`; remove it"));
        }
        if matches!(trigger, Trigger::CrashPoint { .. }) {
            return Err(invalid!(
                "`until` cannot be `crash-point`, which is only for `when`"
            ));
        }
        if *trigger == Trigger::Acknowledged {
            return Err(invalid!(
                "`until` cannot be `acknowledged`, which is only for `when`"
            ));
        }
        check_trigger(trigger, &planned.fault, nodes, names)?;
    }
    if let Some(files) = &planned.files {
        check_files(files, &planned.fault)?;
    }
    check_crash_points(planned, nodes)?;
    check_fault(&planned.fault, nodes, names)
}

fn check_crash_points(planned: &PlannedFault, nodes: &[String]) -> Result<(), Error> {
    let (explore, in_recovery) = (planned.explore, &planned.in_recovery);
    if !explore && in_recovery.is_empty() {
        return Ok(());
    }
    let field = if explore { "explore" } else { "in_recovery" };
    let Fault::Kill {
        nodes: targets,
        power: true,
        flap: None,
        slow_start: None,
    } = &planned.fault
    else {
        return Err(invalid!(
            "`{field}` needs a kill with `power`, and without `flap` and `slow_start`"
        ));
    };
    if explore {
        return if planned.triggers().next().is_none() && in_recovery.is_empty() {
            Ok(())
        } else {
            Err(invalid!(
                "`explore` chooses its own crash points; remove `when`, `until` and `in_recovery`"
            ))
        };
    }
    if targets.len() != 1 || is_multi_node_role(&targets[0], nodes) {
        return Err(invalid!("`in_recovery` needs a kill of a single node"));
    }
    in_recovery.iter().try_for_each(check_point)
}

/// Rejects crash points that no request can match.
fn check_point(point: &CrashPoint) -> Result<(), Error> {
    if point.request.does == Operation::Start || point.request.synced {
        return Err(invalid!(
            "`start` and `synced` are only for `previous`, not for `request`"
        ));
    }
    let check = |request: &DiskRequest| {
        if request.file.is_empty() != (request.does == Operation::Start) || request.file.starts_with('/') {
            return Err(invalid!(
                "`file` is {:?}; it must be a path relative to {{data}}, or absent for `start`",
                request.file
            ));
        }
        if request.to.is_empty() != (request.does == Operation::Rename) {
            Ok(())
        } else {
            Err(invalid!("`rename` needs `to`, and no other request has it"))
        }
    };
    std::iter::once(&point.request)
        .chain(&point.previous)
        .try_for_each(check)
}

fn check_files(files: &str, fault: &Fault) -> Result<(), Error> {
    use DiskEffect::{FlipBits, StaleBlocks};
    let Fault::Disk {
        effect: FlipBits { .. } | StaleBlocks { .. },
        ..
    } = fault
    else {
        return Err(invalid!(
            "`files` is only for the disk effects `flip-bits` and `stale-blocks`; remove it"
        ));
    };
    compile_pattern(files)
        .map(drop)
        .map_err(|error| invalid!("files: {error}"))
}

fn check_trigger(trigger: &Trigger, fault: &Fault, nodes: &[String], names: &[String]) -> Result<(), Error> {
    match trigger {
        Trigger::Operations(_) | Trigger::Acknowledged => Ok(()),
        Trigger::NewPrimary { then_ms } => check_range("then_ms", *then_ms, 0, 3_600_000),
        Trigger::DirectoryChange {
            node,
            then_requests,
            held,
        } => {
            check_single_node(node, nodes, names)?;
            // Any other fault could deadlock, by waiting for a process that is blocked on the frozen disk.
            if *held && !is_power_failure_of(fault, node) {
                return Err(invalid!(
                    "`held` freezes the disk of {node} until its power fails, so the fault must be a kill of {node} with \
                     `power`"
                ));
            }
            check_range("then_requests", *then_requests, 0, 1_000_000)
        }
        Trigger::CrashPoint { node, at } => {
            check_single_node(node, nodes, names)?;
            if !is_power_failure_of(fault, node) {
                return Err(invalid!(
                    "`crash-point` freezes the disk of {node} until its power fails, so the fault must be a kill of \
                     {node} with `power`"
                ));
            }
            check_point(at)
        }
        Trigger::Log { node, line } => {
            check_single_node(node, nodes, names)?;
            compile_pattern(line).map(drop).map_err(Error::from)
        }
        Trigger::Packet {
            from, to, matching, ..
        } => {
            reject_multi_node_role(from, nodes)?;
            reject_multi_node_role(to, nodes)?;
            check_links(&[(from.clone(), to.clone())], names)?;
            matching.as_ref().map_or(Ok(()), check_match)
        }
    }
}

fn check_fault(fault: &Fault, nodes: &[String], names: &[String]) -> Result<(), Error> {
    check_flap(fault.flap())?;
    match fault {
        Fault::Partition { cut, sides, .. } => {
            check_links(cut, names)?;
            let mut sides = sides.iter().filter(|side| !side.is_empty());
            return sides.try_for_each(|side| check_nodes(side, names));
        }
        Fault::Packet {
            links,
            effect,
            matching,
        } => {
            check_links(links, names)?;
            matching.as_ref().map_or(Ok(()), check_match)?;
            return packet::check(*effect);
        }
        Fault::ClientPause { clients } | Fault::ClientKill { clients } => {
            return if *clients == ClientSet::Numbers(Vec::new()) {
                Err(invalid!("the list of clients is empty"))
            } else {
                Ok(())
            };
        }
        _ => {}
    }
    let targets: Vec<String> = fault.nodes().into_iter().map(str::to_owned).collect();
    check_nodes(&targets, names)?;
    match fault {
        Fault::Kill {
            slow_start: Some(slow_start),
            ..
        } => {
            check_range("stopped_ms", slow_start.stopped_ms, 1, STOPPED_MS_MAX)?;
            check_range("after_ms", slow_start.after_ms, 0, STOPPED_MS_MAX)
        }
        Fault::Upgrade { to, .. } if to.is_empty() => Err(invalid!("`to` is empty; name a version")),
        Fault::Upgrade {
            killed_after_ms: Some(after_ms),
            ..
        } => check_range("killed_after_ms", *after_ms, 0, STOPPED_MS_MAX),
        Fault::Member { .. } | Fault::Upgrade { replace: true, .. } => {
            let is_minority = 2 * targets.len() < nodes.len();
            if is_minority && targets.iter().all(|name| !is_multi_node_role(name, nodes)) {
                Ok(())
            } else {
                Err(invalid!(
                    "at most a minority of the {} nodes can leave the membership, not {}",
                    nodes.len(),
                    targets.join(" ")
                ))
            }
        }
        Fault::Disk { effect, .. } => disk::check(*effect),
        Fault::Clock { effect, .. } => clock::check(*effect),
        _ => Ok(()),
    }
}

fn check_flap(flap: Option<Flap>) -> Result<(), Error> {
    let Some(Flap { cut_ms, whole_ms }) = flap else {
        return Ok(());
    };
    check_range("flap.cut_ms", cut_ms, 1, END_MS_MAX)?;
    check_range("flap.whole_ms", whole_ms, 1, END_MS_MAX)
}

fn is_power_failure_of(fault: &Fault, node: &String) -> bool {
    matches!(fault, Fault::Kill { nodes, power: true, .. } if nodes.contains(node))
}

/// Whether a name is a role that covers several nodes.
fn is_multi_node_role(name: &str, nodes: &[String]) -> bool {
    role::is_role(name, nodes) && (name == OTHERS || name == REST && nodes.len() > 3)
}

fn reject_multi_node_role(name: &str, nodes: &[String]) -> Result<(), Error> {
    if is_multi_node_role(name, nodes) {
        Err(invalid!(
            "a trigger needs a single node, but `{name}` is several nodes"
        ))
    } else {
        Ok(())
    }
}

fn check_single_node(name: &String, nodes: &[String], names: &[String]) -> Result<(), Error> {
    reject_multi_node_role(name, nodes)?;
    check_nodes(std::slice::from_ref(name), names)
}

fn check_nodes(nodes: &[String], names: &[String]) -> Result<(), Error> {
    if nodes.is_empty() {
        return Err(invalid!("the list of nodes is empty"));
    }
    match nodes.iter().find(|node| !names.contains(node)) {
        Some(unknown) => Err(invalid!("unknown node {unknown:?}; known: {}", names.join(", "))),
        None => Ok(()),
    }
}

fn check_links(links: &[Link], names: &[String]) -> Result<(), Error> {
    if links.is_empty() {
        return Err(invalid!("the list of links is empty"));
    }
    for (from, to) in links {
        // `others` to `others` means all links among those nodes.
        if from == to && from != OTHERS && from != REST {
            return Err(invalid!("a link from {from:?} to itself has no packets"));
        }
        for endpoint in [from, to] {
            if endpoint != CLIENT {
                check_nodes(std::slice::from_ref(endpoint), names)?;
            }
        }
    }
    Ok(())
}

fn check_match(matching: &PacketMatch) -> Result<(), Error> {
    if matching.from == 0 {
        return Err(invalid!("`from` is 0; packets are numbered from 1"));
    }
    compile_pattern(&matching.payload).map(drop).map_err(Error::from)
}
