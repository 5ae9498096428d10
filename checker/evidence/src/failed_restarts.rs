//! The failed restart that has kept a fault from being healed.

use crate::{Failure, crashes};
use history::History;
use history::exit::{Ending, ExitRecord, NodeExit};
use history::timeline::FaultSpan;

/// All recorded exits, each with its time in nanoseconds.
pub fn exit_records(history: &History) -> impl Iterator<Item = (u64, ExitRecord)> {
    crate::notes::EXIT.timed(history)
}

/// The first failed restart of a node of a fault that could not be healed, with its time in nanoseconds.
pub fn failed_restart(history: &History, span: &FaultSpan) -> Option<(u64, ExitRecord)> {
    failed_restarts(history, span)
        .into_iter()
        .min_by_key(|(at_ns, _)| *at_ns)
}

/// Like [`failed_restart`] for each node, in the order of the fault's nodes. The fault's error has the same order.
pub fn failed_restarts(history: &History, span: &FaultSpan) -> Vec<(u64, ExitRecord)> {
    let (Some(error), Some(installed_ns)) = (span.trouble.as_deref(), span.installed_ns) else {
        return Vec::new();
    };
    let (nodes, from_ns) = (span.fault.nodes(), span.healing_ns.unwrap_or(installed_ns));
    if exit_records(history).next().is_none() {
        return Vec::from_iter(of_older_history(&nodes, error).map(|exit| (from_ns, exit)));
    }
    let of_node = |node: &&str| {
        exit_records(history).find(|(at_ns, exit)| {
            *at_ns >= from_ns && exit.during_start && exit.node == *node && !was_killed(exit)
        })
    };
    nodes.iter().filter_map(of_node).collect()
}

/// Some faults kill a node during its start.
fn was_killed(exit: &ExitRecord) -> bool {
    let ending = exit
        .status
        .as_deref()
        .map(|status| NodeExit::parse(status).ending);
    matches!(ending, Some(Ending::Signal { name, .. }) if name == "SIGKILL")
}

/// Histories without exit records have only the error of the start, in this wording.
fn of_older_history(nodes: &[&str], error: &str) -> Option<ExitRecord> {
    let first = error.lines().next()?;
    let output = Vec::from_iter(
        error
            .lines()
            .filter_map(|line| line.trim_start().strip_prefix("| "))
            .map(str::to_owned),
    );
    nodes.iter().find_map(|node| {
        let status = first
            .split_once(&format!("{node} ended during the start: "))
            .and_then(|(_, rest)| rest.split_once(" after "));
        let status = status.map(|(status, _)| status.to_owned());
        (status.is_some() || first.contains(&format!("{node} was not ready after ")))
            .then(|| ExitRecord::new(node, status, true, &output))
    })
}

/// How the system has failed if this fault could not be healed. A node may refuse data that a disk fault has damaged.
pub(crate) fn failure(history: &History, faults: &[FaultSpan], span: &FaultSpan) -> Failure {
    match failed_restart(history, span)
        .filter(|(at_ns, exit)| !crashes::is_due_to_disk(faults, &exit.node, *at_ns))
    {
        Some((_, exit)) if exit.status.is_some() => Failure::Crash,
        Some(_) => Failure::Stall,
        None => Failure::Suspected,
    }
}
