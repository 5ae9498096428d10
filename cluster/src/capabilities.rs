//! What machines and network backends can do. Each of them declares its [`Capabilities`], and
//! `nemesis::availability` derives from those which faults a run can have.

use history::fault::PacketEffect;

/// Something that a fault or an option needs from the machines and the network of a run.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Need {
    /// Packets suffer this effect. A partition drops them.
    PacketEffect(PacketEffect),
    /// A rule selects packets by their content.
    PacketMatch,
    /// The harness sees each packet, for a trigger or a capture.
    PacketInspection,
    /// A node can be killed or terminated, and started again.
    Kill,
    /// A node can be paused.
    Pause,
    /// A node has a disk that can fail and lose power.
    Disk,
    /// A node has an adjustable clock.
    Clock,
    /// A node can leave the cluster and join it again without data.
    Membership,
    /// A node can change its version.
    Upgrade,
    /// The clients can be paused and killed.
    ClientControl,
    /// The nodes start without data of earlier runs.
    EmptyCluster,
    /// All nodes can start anew, and nothing from before reaches them.
    Reset,
    /// The nodes keep running after the run, where the user can reach them.
    LeaveRunning,
}

/// The limits of one kind of machine or network.
pub trait Capabilities {
    /// Why a need cannot be met, with the remedy if there is one. `None` if it can.
    fn obstacle(&self, need: Need) -> Option<String>;

    /// Where the limits apply, as the end of "is not supported": `with --network proxy`.
    fn scope(&self) -> &'static str;

    /// How to avoid all of these limits: `use --network switch`.
    fn alternative(&self) -> Option<&'static str> {
        None
    }
}
