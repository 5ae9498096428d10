//! The capabilities of machines and network backends. Each declares its [`Capabilities`];
//! `nemesis::availability` uses them to determine the available faults.

use history::fault::PacketEffect;

/// A capability that a fault or an option requires of the machines and the network.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Need {
    /// The network can apply this effect to packets. A partition needs the drop effect.
    PacketEffect(PacketEffect),
    /// A rule selects packets by their content.
    PacketMatch,
    /// The harness sees each packet, for a trigger or a capture.
    PacketInspection,
    /// The harness can hold each message between the nodes.
    HeldMessages,
    /// A node can be killed or terminated, and started again.
    Kill,
    /// A node can be paused.
    Pause,
    /// A node has a disk that can fail and lose power.
    Disk,
    /// A node has an adjustable clock.
    Clock,
    /// All nodes can run on virtual time ([`crate::Cluster::begin_virtual_time`]).
    VirtualTime,
    /// A node can leave the cluster and join it again without data.
    Membership,
    /// A node can change its version.
    Upgrade,
    /// The clients can be paused and killed.
    ClientControl,
    /// The nodes start without data of earlier runs.
    EmptyCluster,
    /// All nodes can restart from scratch, with no data or packets left over from before.
    Reset,
    /// The nodes keep running after the run, where the user can reach them.
    LeaveRunning,
}

/// The limits of one kind of machine or network.
pub trait Capabilities {
    /// Returns the reason why a need cannot be met, with the fix if there is one. Returns `None` if it can be
    /// met.
    fn obstacle(&self, need: Need) -> Option<String>;

    /// The phrase that follows "is not supported" in an error, such as `with --network proxy`.
    fn scope(&self) -> &'static str;

    /// A hint on how to avoid all of these limits, such as `use --network switch`.
    fn alternative(&self) -> Option<&'static str> {
        None
    }
}
