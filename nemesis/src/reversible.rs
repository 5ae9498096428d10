//! The faults that may hit a service which the harness did not start (`attach` in the file for `--hosts`).
//!
//! The harness controls neither the data directory nor the command line of such a service, so it cannot
//! bring back a removed member or an old version. The list names the allowed kinds: a new kind of fault is
//! refused until it is added here.

use crate::{Error, Package, Schedule};

/// Kinds of fault that the harness undoes by removing a packet rule, sending a signal or running `start`.
const KINDS: [&str; 7] = [
    "partition",
    "kill",
    "pause",
    "packet",
    "terminate",
    "client-pause",
    "client-kill",
];

/// Why the other kinds are refused.
pub const REASON: &str = "the harness can undo it only for a node that it starts itself";

/// Whether this kind of fault is known to leave an attached service as it was.
pub fn is_reversible(kind: &str) -> bool {
    KINDS.contains(&kind)
}

/// Checks that every fault of a `--nemesis` list is reversible.
///
/// # Errors
/// The first other fault, and the list without all such faults.
pub fn check_packages(packages: &[Package]) -> Result<(), Error> {
    let (allowed, refused): (Vec<&Package>, Vec<&Package>) =
        packages.iter().partition(|package| is_reversible(package.kind()));
    let Some(package) = refused.first() else {
        return Ok(());
    };
    let allowed: Vec<String> = allowed.iter().map(ToString::to_string).collect();
    let instead = match allowed.is_empty() {
        true => "choose other faults".to_owned(),
        false => format!("use --nemesis {}", allowed.join(",")),
    };
    Err(refusal(package.kind(), &instead))
}

/// Checks that every fault of a schedule is reversible.
///
/// # Errors
/// The first other fault.
pub fn check_schedule(schedule: &Schedule) -> Result<(), Error> {
    for planned in &schedule.faults {
        // A power failure is a kill that also drops data.
        let kind = match planned.needs_disks() {
            true => "disk",
            false => planned.fault.kind(),
        };
        if !is_reversible(kind) {
            let fault = format!("fault {} of the schedule ({kind})", planned.id);
            return Err(refusal(&fault, "remove it"));
        }
    }
    Ok(())
}

fn refusal(fault: &str, instead: &str) -> Error {
    Error(format!(
        "{fault} is not allowed with `attach`: {REASON}; {instead}, or omit `attach` in the file for --hosts"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::parse;
    use std::time::Duration;

    #[test]
    fn only_listed_kinds_are_reversible() {
        let mut refused = history::fault::KINDS.to_vec();
        refused.retain(|kind| !is_reversible(kind));
        assert_eq!(refused, ["disk", "clock", "member", "upgrade"]);
        assert!(!is_reversible("a-future-kind"));
    }

    #[test]
    fn a_refused_list_comes_with_its_reversible_part() {
        let check = |list: &str| check_packages(&parse(list).unwrap());
        assert_eq!(check("partition,kill:primary,packet"), Ok(()));
        let error = check("kill:one,member,upgrade").unwrap_err().to_string();
        assert!(error.starts_with("member is not allowed"), "{error}");
        assert!(error.contains("use --nemesis kill:one, or"), "{error}");
    }

    #[test]
    fn a_power_failure_in_a_schedule_is_refused_although_a_kill_is_not() {
        let check = |power: bool| {
            let fault = format!(r#"{{"kind": "kill", "nodes": ["n1"], "power": {power}}}"#);
            let text = format!(
                r#"{{"schema": "harness.schedule/v1", "faults": [{{"end_ms": 9, "fault": {fault}}}]}}"#
            );
            check_schedule(&Schedule::from_json(&text, &["n1".to_owned()], Duration::from_secs(1)).unwrap())
        };
        assert_eq!(check(false), Ok(()));
        let error = check(true).unwrap_err().to_string();
        assert!(error.starts_with("fault 1 of the schedule (disk)"), "{error}");
    }
}
