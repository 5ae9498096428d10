//! Faults that a network backend does not support, refused before the run starts.

use crate::package::Form;
use crate::{Error, Package, Schedule};
use cluster::Backend;
use history::Fault;
use history::fault::PacketEffect;
use rand::SeedableRng;
use rand_chacha::ChaCha8Rng;

/// Checks that the backend supports every fault of a `--nemesis` list.
///
/// # Errors
/// The first unsupported fault, and the list without all unsupported ones.
pub fn check_packages(packages: &[Package], backend: Backend) -> Result<(), Error> {
    let Some((fault, reason)) = packages.iter().find_map(|package| unsupported(package, backend)) else {
        return Ok(());
    };
    let supported: Vec<String> = possible(packages, backend)
        .iter()
        .map(Package::to_string)
        .collect();
    let instead = match supported.is_empty() {
        true => "choose other faults".to_owned(),
        false => format!("use --nemesis {}", supported.join(",")),
    };
    Err(refusal(&fault, backend, &reason, &instead))
}

/// The part of a `--nemesis` list that the backend supports.
pub fn possible(packages: &[Package], backend: Backend) -> Vec<Package> {
    packages
        .iter()
        .filter_map(|package| supported_part(package, backend))
        .collect()
}

/// Checks that the backend supports every fault of a schedule.
///
/// # Errors
/// The first unsupported fault.
pub fn check_schedule(schedule: &Schedule, backend: Backend) -> Result<(), Error> {
    for planned in &schedule.faults {
        let reason = match &planned.fault {
            _ if backend == Backend::Hosts && planned.waits_for_packets() => {
                Some("packets between hosts do not pass through the harness".to_owned())
            }
            _ if planned.needs_disks() => kind_reason("disk", backend),
            Fault::Packet { effect, .. } => packet_reason(*effect, backend),
            other => kind_reason(other.kind(), backend),
        };
        if let Some(reason) = reason {
            let fault = format!("fault {} of the schedule ({})", planned.id, planned.fault.kind());
            return Err(refusal(&fault, backend, &reason, "remove it"));
        }
    }
    Ok(())
}

/// The error for an unsupported fault. It suggests `instead`, and another backend if there is one.
fn refusal(fault: &str, backend: Backend, reason: &str, instead: &str) -> Error {
    let (option, other) = match backend {
        Backend::Switch | Backend::Proxy => (format!("--network {backend}"), ", or use --network switch"),
        Backend::Messages => (format!("--network {backend}"), ""),
        Backend::Hosts => ("--hosts".to_owned(), ", or test without --hosts"),
    };
    Error(format!(
        "{fault} is not supported with {option}: {reason}; {instead}{other}"
    ))
}

/// Why the backend does not support a kind of fault at all; `None` if it does.
fn kind_reason(kind: &str, backend: Backend) -> Option<String> {
    let reason = match (kind, backend) {
        (_, Backend::Switch | Backend::Hosts) => return None,
        ("disk", _) => "disk faults need a file system that is mounted in the sandbox",
        ("clock", _) => "clock faults need a private /dev/shm, which only the sandbox has",
        ("member", Backend::Proxy) => {
            "all nodes must know a new member by the same address, but each reaches it through another proxy"
        }
        ("upgrade", Backend::Messages) => "nodes that speak Maelstrom's protocol have one program",
        ("member", Backend::Messages) => "nodes receive the list of members only once, when they start",
        _ => return None,
    };
    Some(reason.to_owned())
}

/// Why the backend does not support a packet fault; `None` if it does.
fn packet_reason(effect: PacketEffect, backend: Backend) -> Option<String> {
    backend.can(effect).err().map(|error| error.to_string())
}

/// The first unsupported fault of a package, and the reason.
fn unsupported(package: &Package, backend: Backend) -> Option<(String, String)> {
    if let Package::Other("packet", forms) = package {
        return forms.iter().find_map(|form| {
            let reason = packet_form_reason(form, backend)?;
            Some((format!("packet:{}", form.name), reason))
        });
    }
    let reason = kind_reason(package.kind(), backend)?;
    Some((package.kind().to_owned(), reason))
}

fn packet_form_reason(form: &Form, backend: Backend) -> Option<String> {
    // The kind of effect depends on the form only, so any seed will do.
    let fault = (form.draw)(&["n1".to_owned()], &mut ChaCha8Rng::seed_from_u64(0));
    let Fault::Packet { effect, .. } = fault else {
        unreachable!("packet forms draw packet faults")
    };
    packet_reason(effect, backend)
}

fn supported_part(package: &Package, backend: Backend) -> Option<Package> {
    let Package::Other("packet", forms) = package else {
        return unsupported(package, backend).is_none().then(|| package.clone());
    };
    let mut forms = forms.clone();
    forms.retain(|form| packet_form_reason(form, backend).is_none());
    (!forms.is_empty()).then_some(Package::Other("packet", forms))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::parse;

    /// The error for a `--nemesis` list; empty if the backend supports all of it.
    fn error(list: &str, backend: Backend) -> String {
        let checked = check_packages(&parse(list).unwrap(), backend);
        checked.map_or_else(|error| error.to_string(), |()| String::new())
    }

    #[test]
    fn the_switch_supports_every_fault() {
        for list in ["all", "none", "packet:corrupt-past-checksum"] {
            assert_eq!(error(list, Backend::Switch), "");
        }
    }

    #[test]
    fn a_proxy_refuses_some_faults_and_suggests_the_others() {
        for list in [
            "none",
            "partition,kill,pause",
            "packet:delay+rate+stutter+hold+reset+corrupt-past-checksum",
        ] {
            assert_eq!(error(list, Backend::Proxy), "");
        }
        let packets = error("packet", Backend::Proxy);
        assert!(
            packets.starts_with("packet:loss is not supported with --network proxy: ")
                && packets.ends_with(
                    "; use --nemesis packet:delay+rate+stutter+hold+reset, or use --network switch"
                ),
            "{packets}"
        );
        let all = error("all", Backend::Proxy);
        assert!(
            all.ends_with(
                "use --nemesis partition,kill,pause,packet:delay+rate+stutter+hold+reset,terminate,client-pause,\
                 client-kill,upgrade, or use --network switch"
            ),
            "{all}"
        );
        let disk = error("disk", Backend::Proxy);
        assert!(
            disk.starts_with("disk is not supported")
                && disk.ends_with("choose other faults, or use --network switch"),
            "{disk}"
        );
        let some = error("partition:halves+bridge,kill:n2,clock:jump", Backend::Proxy);
        assert!(
            some.contains("--nemesis partition:halves+bridge,kill:n2,"),
            "{some}"
        );
    }

    #[test]
    fn messages_refuse_some_faults_and_suggest_the_others() {
        for list in [
            "partition,kill,pause",
            "packet:delay+loss+reorder+rate+stutter+hold",
        ] {
            assert_eq!(error(list, Backend::Messages), "");
        }
        let packets = error("packet", Backend::Messages);
        assert!(
            packets.starts_with("packet:duplicate is not supported with --network messages: ")
                && packets.ends_with("; use --nemesis packet:delay+loss+reorder+rate+stutter+hold"),
            "{packets}"
        );
        for kind in ["disk", "clock", "packet:corrupt", "packet:reset"] {
            let refused = error(kind, Backend::Messages);
            assert!(refused.ends_with("; choose other faults"), "{refused}");
        }
    }

    #[test]
    fn an_unsupported_fault_of_a_schedule_is_refused_by_its_number() {
        let schedule = |fault: &str| {
            let text = format!(
                r#"{{"schema": "harness.schedule/v1", "seed": 1, "faults": [{{"end_ms": 9, "fault": {fault}}}]}}"#
            );
            Schedule::from_json(
                &text,
                &["n1".to_owned(), "n2".to_owned()],
                std::time::Duration::from_secs(1),
            )
            .unwrap()
        };
        let loss = r#"{"kind": "packet", "links": [["n1", "n2"]], "effect": {"does": "loss", "percent": 5, "burst": 1}}"#;
        let refused = check_schedule(&schedule(loss), Backend::Proxy)
            .unwrap_err()
            .to_string();
        assert!(
            refused.starts_with("fault 1 of the schedule (packet) is not supported"),
            "{refused}"
        );
        assert_eq!(check_schedule(&schedule(loss), Backend::Switch), Ok(()));
        let hold = r#"{"kind": "packet", "links": [["n1", "n2"]], "effect": {"does": "hold"}}"#;
        assert_eq!(check_schedule(&schedule(hold), Backend::Proxy), Ok(()));
        let power = r#"{"kind": "kill", "nodes": ["n1"], "power": true}"#;
        assert!(check_schedule(&schedule(power), Backend::Proxy).is_err());
        let mut waits = schedule(hold);
        let node = "n1".to_owned();
        waits.faults[0].when = Some(crate::Trigger::DirectoryChange {
            node,
            then_requests: 0,
            held: false,
        });
        assert!(
            check_schedule(&waits, Backend::Proxy).is_err(),
            "the trigger needs a disk that can be watched"
        );
        assert_eq!(check_schedule(&waits, Backend::Switch), Ok(()));
    }
}
