//! Descriptions of faults: short texts for reports, logs and the terminal.
//!
//! Read next: `partition` for how the nodes of a partition are grouped.

mod effect;
mod partition;

use super::names;
use crate::fault::{Link, PacketEffect};
use crate::{ClientSet, Fault};
use std::collections::BTreeSet;

/// Describes a fault: `kill n3`, `partition between n1 n2 and n3 n4 n5`, `delay 50 ± 20 ms n1 → n2 n3`,
/// `switch n1 to 2.12`.
pub fn fault(fault: &Fault) -> String {
    if let Fault::Upgrade { to, .. } = fault {
        return format!("switch {} to {}", target(fault), version(to));
    }
    let note = partition_note(fault).map_or_else(String::new, |note| format!(" ({note})"));
    format!("{} {}{note}", action(fault), target(fault))
}

/// Describes the start of a fault: `kill n3`, `cut between n1 and n2 n3 (halves)`, `pause n2`.
pub fn beginning(fault: &Fault) -> String {
    if let Fault::Upgrade { .. } = fault {
        return self::fault(fault);
    }
    let action = match fault {
        Fault::Partition { .. } => "cut".to_owned(),
        other => action(other),
    };
    match (fault, partition_note(fault)) {
        // The note on a ring names the shape.
        (_, Some(note)) if note.starts_with("ring") => format!("{action} {} ({note})", target(fault)),
        (Fault::Partition { shape, .. }, Some(note)) => {
            format!(
                "{action} {} ({}: {note})",
                target(fault),
                super::visible(shape, 20)
            )
        }
        _ => format!("{action} {}", target_with_shape(fault)),
    }
}

/// Describes the end of a fault: `start n3`, `heal between n1 and n2 n3 (halves)`, `resume n2`.
pub fn ending(fault: &Fault) -> String {
    if let Fault::Upgrade { to, .. } = fault {
        return format!("start {} with {}", target(fault), version(to));
    }
    let action = match fault {
        Fault::Kill {
            slow_start: Some(_), ..
        } => "slowly start".to_owned(),
        Fault::Kill { .. } | Fault::Terminate { .. } | Fault::ClientKill { .. } => "start".to_owned(),
        Fault::Member { .. } => "add member".to_owned(),
        Fault::Pause { .. } | Fault::ClientPause { .. } => "resume".to_owned(),
        Fault::Partition { .. } => "heal".to_owned(),
        Fault::Packet {
            effect: PacketEffect::Hold | PacketEffect::Late { .. },
            ..
        } => "release".to_owned(),
        other => format!("end of {}", action(other)),
    };
    format!("{action} {}", target_with_shape(fault))
}

/// Describes the start and the end of a fault as seen by its nodes: `n3 killed (SIGKILL)` and
/// `n3 restarted`.
pub fn turns(of: &Fault) -> (String, String) {
    let target = target(of);
    let Some(state) = what_befell(of) else {
        return (fault(of), format!("{} healed", fault(of)));
    };
    let end = match of {
        Fault::Upgrade { to, replace, .. } => {
            let how = if *replace {
                "joined as a new member"
            } else {
                "restarted"
            };
            return (
                format!("{target} {state}"),
                format!("{target} {how} with {}", version(to)),
            );
        }
        Fault::Kill { .. } | Fault::Terminate { .. } if of.flap().is_some() => "restarted for the last time",
        Fault::Kill { .. } | Fault::Terminate { .. } | Fault::ClientKill { .. } => "restarted",
        Fault::Member { .. } => "joined as a new member",
        _ => "resumed",
    };
    (format!("{target} {state}"), format!("{target} {end}"))
}

/// Describes the state of nodes or clients that a fault stops: `killed (SIGKILL)`. `None` for other
/// faults.
pub fn what_befell(fault: &Fault) -> Option<&'static str> {
    match fault {
        Fault::Kill { power, flap, .. } => Some(match (power, flap) {
            (false, None) => "killed (SIGKILL)",
            (true, None) => "lost power",
            (false, Some(_)) => "killed repeatedly (SIGKILL)",
            (true, Some(_)) => "lost power repeatedly",
        }),
        Fault::Terminate { .. } | Fault::Upgrade { replace: false, .. } => Some("stopped (SIGTERM)"),
        Fault::Member { .. } | Fault::Upgrade { .. } => Some("killed and removed from the membership"),
        Fault::Pause { .. } | Fault::ClientPause { .. } => Some("paused (SIGSTOP)"),
        Fault::ClientKill { .. } => Some("killed (SIGKILL)"),
        _ => None,
    }
}

/// Describes a kind of fault for a table: `kill, then restart`.
pub fn kind(kind: &str) -> String {
    match kind {
        "kill" => "kill, then restart".to_owned(),
        "pause" => "pause, then resume".to_owned(),
        "terminate" => "graceful stop, then restart".to_owned(),
        "member" => "leave the membership, then join again".to_owned(),
        "upgrade" => "stop, then restart with another version".to_owned(),
        "clock" => "wrong clock".to_owned(),
        "client-pause" => "pause of clients".to_owned(),
        "client-kill" => "kill of clients".to_owned(),
        "packet" | "disk" => format!("{kind} faults"),
        other => super::visible(other, 40),
    }
}

/// Describes the conditions under a kind of fault: `during a partition`.
pub fn meanwhile(kind: &str) -> String {
    match kind {
        "kill" => "with a node down".to_owned(),
        "pause" => "with a node paused".to_owned(),
        "terminate" => "with a node stopped".to_owned(),
        "member" => "with a member removed".to_owned(),
        "upgrade" => "with a node stopped for its upgrade".to_owned(),
        "clock" => "with a wrong clock".to_owned(),
        "client-pause" => "with a client paused".to_owned(),
        "client-kill" => "with a client down".to_owned(),
        "packet" | "disk" => format!("during a {kind} fault"),
        other => format!("during a {}", super::visible(other, 40)),
    }
}

/// Formats a count of faults: `3 partitions`, `2 disk faults`, `3 kills (1 power failure among them)`.
/// `number` includes the `power_failures`.
pub fn counted(kind: &str, number: usize, power_failures: usize) -> String {
    match kind {
        "kill" if power_failures > 0 && power_failures >= number => super::counted(number, "power failure"),
        "kill" if power_failures > 0 => format!(
            "{} ({} among them)",
            super::counted(number, kind),
            super::counted(power_failures, "power failure")
        ),
        _ => super::counted(number, &noun(kind)),
    }
}

/// Noun for one fault of a kind: `kill`, `packet fault`.
pub fn noun(kind: &str) -> String {
    match kind {
        "partition" | "kill" | "pause" | "upgrade" => kind.to_owned(),
        "terminate" => "termination".to_owned(),
        "member" => "membership change".to_owned(),
        "client-pause" | "client-kill" => kind.replace('-', " "),
        other => format!("{} fault", super::visible(other, 40)),
    }
}

/// Describes the action of a fault without its target: `kill`, `delay 50 ± 20 ms`, `disk full`.
pub fn action(fault: &Fault) -> String {
    match fault {
        Fault::Kill { power, flap, .. } => match (power, flap) {
            (false, None) => "kill".to_owned(),
            (true, None) => "power failure".to_owned(),
            (false, Some(_)) => "restart storm".to_owned(),
            (true, Some(_)) => "power failures".to_owned(),
        },
        Fault::Member { .. } => "remove member".to_owned(),
        Fault::Pause { .. } | Fault::ClientPause { .. } => "pause".to_owned(),
        Fault::ClientKill { .. } => "kill".to_owned(),
        Fault::Packet { effect, matching, .. } => match matching {
            None => effect.to_string(),
            Some(which) => {
                let payload = super::visible(&which.payload, 30);
                format!("{effect} of packets containing {payload}")
            }
        },
        Fault::Disk { effect, .. } => effect.to_string(),
        Fault::Clock { effect, .. } => effect.to_string(),
        other => other.kind().to_owned(),
    }
}

/// The user-supplied name of a version, made printable.
fn version(name: &str) -> String {
    super::visible(name, 40)
}

/// Nodes or links of a fault, with the shape of a partition: `between n1 and n2 n3 (halves)`.
fn target_with_shape(fault: &Fault) -> String {
    match fault {
        Fault::Partition { shape, .. } => {
            format!("{} ({})", target(fault), super::visible(shape, 20))
        }
        other => target(other),
    }
}

/// Describes which nodes remain connected in a bridge or ring partition.
fn partition_note(fault: &Fault) -> Option<String> {
    match fault {
        Fault::Partition {
            shape, sides, cut, ..
        } => partition::note(shape, sides, cut),
        _ => None,
    }
}

/// Nodes or links of a fault: `n1 n2`, `between n1 n2 and n3 n4 n5`, `n1 → n2 n3`.
pub fn target(fault: &Fault) -> String {
    match fault {
        Fault::Partition {
            shape,
            sides,
            cut,
            flap,
        } => {
            let flapping = if flap.is_some() { ", flapping" } else { "" };
            format!("{}{flapping}", partition::target(shape, sides, cut))
        }
        Fault::Packet { links, .. } => directions(links),
        Fault::ClientPause { clients } | Fault::ClientKill { clients } => client_names(clients),
        other => names(&other.nodes()),
    }
}

/// Describes clients: `client 3`, `clients 3 7`, `a client that holds a lock`.
fn client_names(clients: &ClientSet) -> String {
    match clients {
        ClientSet::Holder => "a client that holds a lock".to_owned(),
        ClientSet::One => "a client".to_owned(),
        ClientSet::Half => "half of the clients".to_owned(),
        ClientSet::Numbers(numbers) => {
            let noun = if numbers.len() == 1 { "client" } else { "clients" };
            let numbers: Vec<String> = numbers.iter().map(u64::to_string).collect();
            format!("{noun} {}", numbers.join(" "))
        }
    }
}

/// Describes links briefly: `n1 → n2 n3`, `n1 ⇄ n2 n3`, `among n1 n2 n3`,
/// `on 2 links of n1 n2 n3 n4`.
fn directions(links: &[Link]) -> String {
    // A fault that targets the primary may have no links left, if they all led from that node to itself.
    if links.is_empty() {
        return "on no links".to_owned();
    }
    let sorted = |set: BTreeSet<&String>| names(&set.into_iter().collect::<Vec<_>>());
    let from: BTreeSet<&String> = links.iter().map(|(from, _)| from).collect();
    let to: BTreeSet<&String> = links.iter().map(|(_, to)| to).collect();
    if from.len() == 1 || to.len() == 1 {
        return format!("{} → {}", sorted(from), sorted(to));
    }
    let all: BTreeSet<&Link> = links.iter().collect();
    let is_two_way = all.iter().all(|(a, b)| all.contains(&(b.clone(), a.clone())));
    let centre = from
        .iter()
        .find(|node| links.iter().all(|(a, b)| a == **node || b == **node));
    match centre {
        Some(node) if is_two_way => {
            let others = from.iter().copied().filter(|other| other != node).collect();
            format!("{} ⇄ {}", super::visible(node, 40), sorted(others))
        }
        _ if from == to && all.len() == from.len() * (from.len() - 1) => format!("among {}", sorted(from)),
        _ => format!(
            "on {} links of {}",
            links.len(),
            sorted(from.union(&to).copied().collect())
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Flap;

    fn list(names: &[&str]) -> Vec<String> {
        names.iter().map(ToString::to_string).collect()
    }

    #[test]
    fn a_flapping_partition_is_described_as_one() {
        let partition = |flap| Fault::Partition {
            shape: "halves".into(),
            sides: vec![list(&["n1"]), list(&["n2", "n3"])],
            cut: vec![],
            flap,
        };
        let (cut_ms, whole_ms) = (5, 7);
        assert_eq!(fault(&partition(None)), "partition between n1 and n2 n3");
        assert_eq!(beginning(&partition(None)), "cut between n1 and n2 n3 (halves)");
        assert_eq!(ending(&partition(None)), "heal between n1 and n2 n3 (halves)");
        let flap = Some(Flap { cut_ms, whole_ms });
        assert_eq!(
            fault(&partition(flap)),
            "partition between n1 and n2 n3, flapping"
        );
    }

    #[test]
    fn a_kill_can_be_a_power_failure() {
        let kill = |power| Fault::Kill {
            nodes: list(&["n1", "n3"]),
            power,
            flap: None,
            slow_start: None,
        };
        assert_eq!(fault(&kill(false)), "kill n1 n3");
        assert_eq!(fault(&kill(true)), "power failure n1 n3");
        assert_eq!(ending(&kill(true)), "start n1 n3");
        assert_eq!(what_befell(&kill(true)), Some("lost power"));
    }

    #[test]
    fn a_membership_change_removes_a_node_and_adds_it() {
        let change = Fault::Member {
            nodes: list(&["n1", "n3"]),
        };
        assert_eq!(fault(&change), "remove member n1 n3");
        assert_eq!(ending(&change), "add member n1 n3");
        assert_eq!(
            turns(&change),
            (
                "n1 n3 killed and removed from the membership".to_owned(),
                "n1 n3 joined as a new member".to_owned()
            )
        );
        assert_eq!(counted("member", 2, 0), "2 membership changes");
    }

    #[test]
    fn an_upgrade_names_the_version() {
        let upgrade = |replace| Fault::Upgrade {
            nodes: list(&["n1"]),
            from: Some("2.10".to_owned()),
            to: "2.12".to_owned(),
            replace,
            killed_after_ms: None,
        };
        assert_eq!(fault(&upgrade(false)), "switch n1 to 2.12");
        assert_eq!(ending(&upgrade(false)), "start n1 with 2.12");
        assert_eq!(turns(&upgrade(false)).1, "n1 restarted with 2.12");
        assert_eq!(turns(&upgrade(true)).1, "n1 joined as a new member with 2.12");
        assert_eq!(counted("upgrade", 2, 0), "2 upgrades");
    }

    #[test]
    fn a_client_is_described_by_its_number_once_that_is_known() {
        let pause = |clients| Fault::ClientPause { clients };
        assert_eq!(
            fault(&pause(ClientSet::Holder)),
            "pause a client that holds a lock"
        );
        let numbers = ClientSet::Numbers(vec![3]);
        assert_eq!(ending(&pause(numbers.clone())), "resume client 3");
        assert_eq!(
            turns(&Fault::ClientKill { clients: numbers }),
            (
                "client 3 killed (SIGKILL)".to_owned(),
                "client 3 restarted".to_owned()
            )
        );
        assert_eq!(counted("client-kill", 2, 0), "2 client kills");
    }

    #[test]
    fn a_restart_storm_is_described_as_one() {
        let storm = Fault::Kill {
            nodes: list(&["n1"]),
            power: false,
            flap: Some(Flap {
                cut_ms: 5,
                whole_ms: 7,
            }),
            slow_start: None,
        };
        assert_eq!(beginning(&storm), "restart storm n1");
        assert_eq!(
            turns(&storm),
            (
                "n1 killed repeatedly (SIGKILL)".to_owned(),
                "n1 restarted for the last time".to_owned()
            )
        );
    }

    #[test]
    fn faults_are_counted_by_kind() {
        assert_eq!(counted("partition", 3, 0), "3 partitions");
        assert_eq!(counted("packet", 2, 0), "2 packet faults");
        assert_eq!(counted("kill", 1, 0), "1 kill");
        assert_eq!(counted("kill", 2, 2), "2 power failures");
        assert_eq!(counted("kill", 3, 1), "3 kills (1 power failure among them)");
    }

    #[test]
    fn links_are_described_by_their_common_nodes() {
        let links = |pairs: &[(&str, &str)]| -> Vec<Link> {
            let owned = pairs.iter().map(|(a, b)| (a.to_string(), b.to_string()));
            owned.collect()
        };
        let held = |pairs| Fault::Packet {
            links: links(pairs),
            effect: PacketEffect::Hold,
            matching: None,
        };
        assert_eq!(fault(&held(&[("n1", "n2"), ("n1", "n3")])), "hold n1 → n2 n3");
        assert_eq!(ending(&held(&[("n2", "n1"), ("n3", "n1")])), "release n2 n3 → n1");
        let around = held(&[("n1", "n2"), ("n2", "n1"), ("n1", "n3"), ("n3", "n1")]);
        assert_eq!(fault(&around), "hold n1 ⇄ n2 n3");
        let mesh = held(&[
            ("n1", "n2"),
            ("n2", "n1"),
            ("n1", "n3"),
            ("n3", "n1"),
            ("n2", "n3"),
            ("n3", "n2"),
        ]);
        assert_eq!(fault(&mesh), "hold among n1 n2 n3");
        let apart = held(&[("n1", "n2"), ("n3", "n4")]);
        assert_eq!(fault(&apart), "hold on 2 links of n1 n2 n3 n4");
        assert_eq!(fault(&held(&[])), "hold on no links");
    }
}
