//! How a node without namespaces still differs from a node on a separate machine.
//!
//! A node that meets a limit gets a result that no kernel would give it, so no finding of its run is certain.

use std::fmt;

/// For a program whose memory the kernel hides from the harness.
pub(crate) const CHANGED_USER_REMEDY: &str = "if the program changes its user, start the container with --cap-add \
    SYS_PTRACE, or with --user, so that the program need not change it";

/// What a node has done. The text can follow the node's name.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Limit {
    Group,
    SecondAddress,
    SourcePort,
    InterfaceOption,
    AbstractSocket,
    LongPath,
    ForeignProgram,
    Inaccessible,
    Resources,
    SharedFile,
    Interpreter,
    OneInterface,
    RawOrUrgent,
}

/// The limits in their order.
const LIMITS: [(Limit, &str); 13] = [
    (Limit::Group, "uses broadcast or multicast"),
    (
        Limit::SecondAddress,
        "distinguishes between its local addresses, such as 127.0.0.1 and 127.0.0.2",
    ),
    (
        Limit::SourcePort,
        "connects from a fixed port that its peer cannot be shown",
    ),
    (
        Limit::InterfaceOption,
        "receives the destination of a datagram, or uses one port on two interfaces",
    ),
    (
        Limit::AbstractSocket,
        "binds an abstract Unix socket that another program has",
    ),
    (
        Limit::LongPath,
        "has a path that is too long for its private /tmp or its copy",
    ),
    (Limit::ForeignProgram, "starts a 32-bit program"),
    (
        Limit::Inaccessible,
        "hides its memory from the tracer, or changes its user in a container without --cap-add SYS_PTRACE",
    ),
    (Limit::Resources, "needs a socket that the proxy could not open"),
    (
        Limit::SharedFile,
        "writes the same file in /tmp or /dev/shm as another node",
    ),
    (
        Limit::Interpreter,
        "starts a script whose interpreter is in its private /tmp",
    ),
    (Limit::OneInterface, "asks netlink for a single interface"),
    (Limit::RawOrUrgent, "sends ICMP, raw packets or urgent TCP data"),
];

impl Limit {
    /// The inverse of `as u16`.
    pub fn from_number(number: u16) -> Option<Limit> {
        Some(LIMITS.get(usize::from(number))?.0)
    }
}

impl fmt::Display for Limit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(LIMITS[*self as usize].1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_manual_lists_each_limit() {
        let manual = include_str!("../../docs/reference/faults.md");
        for (limit, text) in LIMITS {
            assert_eq!(Limit::from_number(limit as u16), Some(limit));
            assert!(manual.contains(text), "{text}");
        }
    }
}
