//! The capabilities of the network between other machines. `hosts/network.rs` applies its rules.

use super::backend::BackendInfo;
use crate::capabilities::Need;
use crate::error::failure;
use history::fault::PacketEffect;

pub static INFO: BackendInfo = BackendInfo {
    name: "hosts",
    scope: "with --hosts",
    alternative: Some("test without --hosts"),
    obstacle,
    check: |_, ports| match ports {
        [] => Err(failure!(
            "--hosts needs the ports that nodes use, because faults only affect those ports: add them to the descriptor, as \
             in [node] ports = [7000, 7001]"
        )),
        _ => Ok(()),
    },
    limits: Some("no corruption past checksums, no faults that wait for a packet"),
    needs_sandbox: false,
    has_connections: true,
    misses_unlisted_ports: true,
};

fn obstacle(need: Need) -> Option<&'static str> {
    match need {
        Need::PacketEffect(PacketEffect::Corrupt {
            past_checksum: true, ..
        }) => Some("corrupted data could stay on the hosts"),
        Need::PacketInspection | Need::HeldMessages => {
            Some("packets between hosts do not pass through the harness")
        }
        Need::Reset => Some("the harness cannot tell when the packets of an earlier round are gone"),
        Need::VirtualTime => Some("the clocks of remote hosts cannot be stopped"),
        Need::LeaveRunning => Some("nodes on remote hosts always end with the run"),
        _ => None,
    }
}
