//! Faults as data, for schedules and histories: the kind of failure, and the affected nodes and links.
//!
//! This module only describes faults; the crate `nemesis` injects them. All quantities are integers (percent,
//! milliseconds), so that faults can be compared and schedules written by hand.
//!
//! Read next: `effect` for the effects on packets, disks and clocks.

mod effect;

pub use effect::{ClockEffect, DiskEffect, Distribution, PacketEffect, PacketMatch};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A directed link, as (from, to).
pub type Link = (String, String);

/// A fault that the nemesis injects.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(tag = "kind", rename_all = "kebab-case", deny_unknown_fields)]
pub enum Fault {
    /// Directed links between nodes drop all packets.
    Partition {
        /// Name of the shape: `halves`, `bridge`, `one-way`, ...
        shape: String,
        /// Groups of nodes to draw in a report; for shapes without groups (a ring), one per node.
        sides: Vec<Vec<String>>,
        /// The cut links, as (from, to).
        cut: Vec<Link>,
        /// Alternately cuts and restores the links while the fault is active.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        flap: Option<Flap>,
    },
    /// Node processes are killed with SIGKILL, and restarted when the fault is healed.
    Kill {
        /// The affected nodes.
        nodes: Vec<String>,
        /// Whether their disks lose unsynced data, as in a power failure.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        power: bool,
        /// Alternately kills and restarts the nodes while the fault is active.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        flap: Option<Flap>,
        /// Pauses the nodes during their last restart.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        slow_start: Option<SlowStart>,
    },
    /// Node processes are terminated with SIGTERM, and restarted when the fault is healed.
    Terminate {
        /// The affected nodes.
        nodes: Vec<String>,
    },
    /// Node processes are paused with SIGSTOP, and resumed (SIGCONT) when the fault is healed.
    Pause {
        /// The affected nodes.
        nodes: Vec<String>,
    },
    /// Nodes are killed and removed from the membership. When the fault is healed, they rejoin as
    /// new members with empty disks.
    Member {
        /// The affected nodes.
        nodes: Vec<String>,
    },
    /// Nodes are stopped, and start with another version of their programs when the fault is healed.
    Upgrade {
        /// The affected nodes.
        nodes: Vec<String>,
        /// The version before the upgrade, as the run recorded it.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        from: Option<String>,
        /// The version after the upgrade.
        to: String,
        /// Whether the nodes rejoin as new members with empty disks.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        replace: bool,
        /// Kills and restarts the nodes this many milliseconds into their first start with the new version.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        killed_after_ms: Option<u64>,
    },
    /// Packets on directed links are lost, delayed or changed.
    Packet {
        /// The affected links.
        links: Vec<Link>,
        /// The effect on the packets.
        effect: PacketEffect,
        /// Selects the affected packets; all by default.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        matching: Option<PacketMatch>,
    },
    /// The disks of nodes misbehave.
    Disk {
        /// The affected nodes.
        nodes: Vec<String>,
        /// How the disks misbehave.
        effect: DiskEffect,
    },
    /// The clocks of nodes are wrong.
    Clock {
        /// The affected nodes.
        nodes: Vec<String>,
        /// How the clocks are wrong.
        effect: ClockEffect,
    },
    /// Clients are paused, and resumed when the fault is healed.
    ClientPause {
        /// The affected clients.
        #[serde(default)]
        clients: ClientSet,
    },
    /// Clients are killed, and restarted without their state when the fault is healed.
    ClientKill {
        /// The affected clients.
        #[serde(default)]
        clients: ClientSet,
    },
}

/// The clients that a fault affects.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum ClientSet {
    /// A client that holds a lock when the fault begins, or any client if none holds a lock.
    #[default]
    Holder,
    /// One client.
    One,
    /// Half of the clients.
    Half,
    /// The clients with these numbers, counted from 0.
    Numbers(Vec<u64>),
}

/// Periods of a flapping fault, which alternately cuts and restores links, or kills and restarts nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Flap {
    /// How long the links are cut, or the nodes down, in milliseconds.
    pub cut_ms: u64,
    /// How long the links work, or the nodes are up, in milliseconds.
    pub whole_ms: u64,
}

/// A pause (SIGSTOP) of a node's processes while they start, before the node is checked for
/// readiness.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SlowStart {
    /// Time from the start of the processes to the pause, in milliseconds; 0 by default.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub after_ms: u64,
    /// Length of the pause in milliseconds.
    pub stopped_ms: u64,
}

fn is_zero(milliseconds: &u64) -> bool {
    *milliseconds == 0
}

/// Every kind of [`Fault`], in the order of the documentation. The schedules of existing seeds depend on the
/// positions.
pub const KINDS: [&str; 11] = [
    "partition",
    "kill",
    "pause",
    "packet",
    "disk",
    "clock",
    "terminate",
    "member",
    "client-pause",
    "client-kill",
    "upgrade",
];

impl Fault {
    /// The kind of the fault, as in `--nemesis`; one of [`KINDS`].
    pub fn kind(&self) -> &'static str {
        match self {
            Fault::Partition { .. } => "partition",
            Fault::Kill { .. } => "kill",
            Fault::Pause { .. } => "pause",
            Fault::Terminate { .. } => "terminate",
            Fault::Member { .. } => "member",
            Fault::Upgrade { .. } => "upgrade",
            Fault::Packet { .. } => "packet",
            Fault::Disk { .. } => "disk",
            Fault::Clock { .. } => "clock",
            Fault::ClientPause { .. } => "client-pause",
            Fault::ClientKill { .. } => "client-kill",
        }
    }

    /// Every affected endpoint. For faults on the links of clients, this includes the clients' endpoint.
    /// Empty for faults that pause or kill clients.
    pub fn nodes(&self) -> Vec<&str> {
        match self {
            Fault::Kill { nodes, .. }
            | Fault::Terminate { nodes }
            | Fault::Member { nodes }
            | Fault::Upgrade { nodes, .. }
            | Fault::Pause { nodes }
            | Fault::Disk { nodes, .. }
            | Fault::Clock { nodes, .. } => nodes.iter().map(String::as_str).collect(),
            Fault::Partition { cut: links, .. } | Fault::Packet { links, .. } => {
                let mut nodes: Vec<&str> = links
                    .iter()
                    .flat_map(|(from, to)| [from.as_str(), to.as_str()])
                    .collect();
                nodes.sort_unstable();
                nodes.dedup();
                nodes
            }
            Fault::ClientPause { .. } | Fault::ClientKill { .. } => Vec::new(),
        }
    }

    /// The list of affected nodes. `None` for faults of links and clients.
    pub fn node_list_mut(&mut self) -> Option<&mut Vec<String>> {
        match self {
            Fault::Kill { nodes, .. }
            | Fault::Terminate { nodes }
            | Fault::Member { nodes }
            | Fault::Upgrade { nodes, .. }
            | Fault::Pause { nodes }
            | Fault::Disk { nodes, .. }
            | Fault::Clock { nodes, .. } => Some(nodes),
            Fault::Partition { .. }
            | Fault::Packet { .. }
            | Fault::ClientPause { .. }
            | Fault::ClientKill { .. } => None,
        }
    }

    /// Whether the fault pauses or kills clients. Such a fault does not excuse failures of the system, and
    /// does not test the system's availability either.
    pub fn is_of_clients(&self) -> bool {
        matches!(self, Fault::ClientPause { .. } | Fault::ClientKill { .. })
    }

    /// The nodes that are dead or paused while the fault is active.
    pub fn stopped(&self) -> &[String] {
        match self {
            Fault::Kill { nodes, .. }
            | Fault::Terminate { nodes }
            | Fault::Member { nodes }
            | Fault::Upgrade { nodes, .. }
            | Fault::Pause { nodes } => nodes,
            _ => &[],
        }
    }

    /// The periods of a flapping fault; `None` for a constant fault.
    pub fn flap(&self) -> Option<Flap> {
        match self {
            Fault::Partition { flap, .. } | Fault::Kill { flap, .. } => *flap,
            _ => None,
        }
    }

    /// The links that deliver nothing while the fault is active.
    pub fn cut(&self) -> &[Link] {
        match self {
            Fault::Partition { cut, .. } => cut,
            Fault::Packet {
                links,
                effect: PacketEffect::Hold | PacketEffect::Late { .. } | PacketEffect::Drop,
                matching: None,
            } => links,
            _ => &[],
        }
    }

    /// The links that are degraded enough that the system need not make progress over them.
    pub fn degraded_links(&self) -> &[Link] {
        match self {
            Fault::Packet { links, .. } => links,
            _ => &[],
        }
    }

    /// The nodes that keep running, but are degraded enough that the system need not make progress on them.
    pub fn degraded_nodes(&self) -> &[String] {
        match self {
            Fault::Disk { nodes, .. } => nodes,
            _ => &[],
        }
    }

    /// Whether the fault affects every use of its nodes or links. Random faults, and faults that depend on
    /// the amount of use (a bandwidth limit, a full disk), may go unnoticed.
    pub fn is_certain(&self) -> bool {
        match self {
            Fault::Packet {
                effect:
                    PacketEffect::Delay { .. }
                    | PacketEffect::Hold
                    | PacketEffect::Late { .. }
                    | PacketEffect::Drop,
                matching: None,
                ..
            } => true,
            Fault::Packet { .. } | Fault::Disk { .. } => false,
            _ => true,
        }
    }

    /// Whether the fault stays active until a node responds again. A cut link, in contrast, works as soon as
    /// its rule is removed.
    pub fn lasts_until_healed(&self) -> bool {
        matches!(
            self,
            Fault::Kill { .. }
                | Fault::Terminate { .. }
                | Fault::Member { .. }
                | Fault::Upgrade { .. }
                | Fault::Pause { .. }
                | Fault::Disk { .. }
        )
    }
}

/// Which syncs make the existence and the name of a file durable.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum DirectorySync {
    /// Only a sync of the file's directory, as POSIX specifies.
    #[default]
    Posix,
    /// A sync of any file or directory whose inode changed since its last sync. Such a sync makes every
    /// earlier change of every directory durable.
    ///
    /// This models ext4, XFS and other file systems with a single, ordered journal. Some programs were only
    /// ever tested on those and rely on this behaviour. An `fdatasync` of a file that was overwritten in
    /// place has no inode to write, so it commits no earlier rename.
    Journaled,
}

#[cfg(test)]
mod tests {
    use super::*;

    fn link() -> Vec<Link> {
        vec![("n1".to_owned(), "n2".to_owned())]
    }

    #[test]
    fn client_faults_target_a_lock_holder_by_default() {
        let fault = |json: &str| serde_json::from_str::<Fault>(json).unwrap();
        let holder = Fault::ClientPause {
            clients: ClientSet::Holder,
        };
        assert_eq!(fault(r#"{"kind":"client-pause"}"#), holder);
        let numbers = Fault::ClientKill {
            clients: ClientSet::Numbers(vec![3, 7]),
        };
        let json = r#"{"kind":"client-kill","clients":{"numbers":[3,7]}}"#;
        assert_eq!(fault(json), numbers);
        assert_eq!(serde_json::to_string(&numbers).unwrap(), json);
    }

    #[test]
    fn the_json_of_faults_is_stable() {
        let nodes = || vec!["n1".to_owned()];
        let kill = |power| Fault::Kill {
            nodes: nodes(),
            power,
            flap: None,
            slow_start: None,
        };
        let packet = |effect, matching| Fault::Packet {
            links: link(),
            effect,
            matching,
        };
        let third_accept = PacketMatch {
            payload: "accept".to_owned(),
            from: 3,
            count: Some(1),
        };
        let delay = PacketEffect::Delay {
            mean_ms: 50,
            jitter_ms: 20,
            distribution: Distribution::LongTailed,
        };
        let stutter = PacketEffect::Stutter {
            stalled_ms: 30,
            flowing_ms: 10,
        };
        let json = [
            kill(false),
            kill(true),
            packet(PacketEffect::Hold, Some(third_accept)),
            packet(delay, None),
            packet(stutter, None),
            packet(PacketEffect::Late { apart_ms: 40 }, None),
            Fault::Disk {
                nodes: nodes(),
                effect: DiskEffect::Full,
            },
            Fault::Clock {
                nodes: nodes(),
                effect: ClockEffect::Offset { ms: -250 },
            },
            Fault::Upgrade {
                nodes: nodes(),
                from: None,
                to: "2.12".to_owned(),
                replace: false,
                killed_after_ms: None,
            },
        ]
        .map(|fault| {
            let json = serde_json::to_string(&fault).unwrap();
            assert_eq!(serde_json::from_str::<Fault>(&json).unwrap(), fault);
            assert!(KINDS.contains(&fault.kind()));
            json
        });
        assert_eq!(
            json,
            [
                r#"{"kind":"kill","nodes":["n1"]}"#,
                r#"{"kind":"kill","nodes":["n1"],"power":true}"#,
                r#"{"kind":"packet","links":[["n1","n2"]],"effect":{"does":"hold"},"matching":{"payload":"accept","from":3,"count":1}}"#,
                r#"{"kind":"packet","links":[["n1","n2"]],"effect":{"does":"delay","mean_ms":50,"jitter_ms":20,"distribution":"long-tailed"}}"#,
                r#"{"kind":"packet","links":[["n1","n2"]],"effect":{"does":"stutter","stalled_ms":30,"flowing_ms":10}}"#,
                r#"{"kind":"packet","links":[["n1","n2"]],"effect":{"does":"late","apart_ms":40}}"#,
                r#"{"kind":"disk","nodes":["n1"],"effect":{"does":"full"}}"#,
                r#"{"kind":"clock","nodes":["n1"],"effect":{"does":"offset","ms":-250}}"#,
                r#"{"kind":"upgrade","nodes":["n1"],"to":"2.12"}"#,
            ]
        );
    }

    #[test]
    fn held_packets_cut_a_link_unless_only_some_are_held() {
        let hold = |matching| Fault::Packet {
            links: link(),
            effect: PacketEffect::Hold,
            matching,
        };
        let matching = PacketMatch {
            payload: "x".to_owned(),
            from: 1,
            count: None,
        };
        assert_eq!(hold(None).cut(), link());
        assert!(hold(Some(matching)).cut().is_empty());
    }
}
