//! A shared localhost for all endpoints of the switch, for programs with fixed addresses such as
//! `localhost:5002`.
//!
//! Each endpoint keeps its network namespace, but routes 127.0.0.0/8 to the switch instead of its loopback
//! interface. Every port belongs to one endpoint: listed ports belong to their nodes, and each endpoint gets
//! a separate range of ephemeral ports. So the switch finds the receiver by destination port, without
//! rewriting packets. The receiver's kernel refuses connections to closed ports, as on a real localhost.

use super::EndpointId;
use super::headers::Headers;
use super::netlink;
use nix::errno::Errno;
use std::collections::HashMap;
use std::io;
use std::ops::RangeInclusive;

/// Linux's default range of ephemeral ports, which is divided among the endpoints.
const EPHEMERAL: RangeInclusive<u16> = 32768..=60999;

/// The maximum size of an IP packet. This avoids fragments, which have no ports to route by.
const MTU: u32 = 65_535;

/// The routing table with the route to the switch.
const TABLE: u8 = 100;

/// Maps each port to the endpoint that owns it.
#[derive(Debug, Clone)]
pub struct PortOwners {
    listed: HashMap<u16, EndpointId>,
    endpoints: usize,
}

impl PortOwners {
    /// `ports` lists the ports of each node. The client is the last endpoint and has no listed ports.
    pub fn new(ports: &[Vec<u16>]) -> PortOwners {
        let owned = ports
            .iter()
            .enumerate()
            .flat_map(|(endpoint, ports)| ports.iter().map(move |port| (*port, endpoint)));
        PortOwners {
            listed: owned.collect(),
            endpoints: ports.len() + 1,
        }
    }

    fn ports_per_endpoint(&self) -> usize {
        EPHEMERAL.len() / self.endpoints
    }

    fn owner(&self, port: u16) -> Option<EndpointId> {
        let ephemeral =
            || Some(usize::from(port.checked_sub(*EPHEMERAL.start())?) / self.ports_per_endpoint());
        self.listed
            .get(&port)
            .copied()
            .or_else(ephemeral)
            .filter(|endpoint| *endpoint < self.endpoints)
    }

    /// The receiver of a packet to 127.0.0.0/8. A port without an owner is private to the sender.
    pub fn receiver(&self, sender: EndpointId, packet: &[u8]) -> EndpointId {
        const ICMP: u8 = 1;
        const ICMP_HEADER_BYTES: usize = 8;
        let headers = Headers::parse(packet);
        let port = match packet.get(9) {
            // An error such as "port unreachable" quotes the packet that caused it, and returns to its source.
            Some(&ICMP) => packet
                .get(headers.body.start + ICMP_HEADER_BYTES..)
                .and_then(quoted_source_port),
            _ => headers.ports.map(|(_, destination)| destination),
        };
        port.and_then(|port| self.owner(port)).unwrap_or(sender)
    }

    /// Configures the calling thread's network namespace for an endpoint. `interface` leads to the switch.
    pub fn configure(&self, endpoint: EndpointId, interface: &str) -> io::Result<()> {
        let first = usize::from(*EPHEMERAL.start()) + endpoint * self.ports_per_endpoint();
        let listed: Vec<String> = self.listed.keys().map(u16::to_string).collect();
        for (setting, value) in [
            (
                "ip_local_port_range",
                format!("{first} {}", first + self.ports_per_endpoint() - 1),
            ),
            ("ip_local_reserved_ports", listed.join(",")),
            // Closed connections would use up the small range.
            ("tcp_max_tw_buckets", "0".to_owned()),
            // As on a real loopback interface, every datagram to a closed port is refused, not only one per second.
            ("icmp_ratemask", "0".to_owned()),
            (&format!("conf/{interface}/route_localnet"), "1".to_owned()),
            (&format!("conf/{interface}/accept_local"), "1".to_owned()),
        ] {
            let path = format!("/proc/sys/net/ipv4/{setting}");
            std::fs::write(&path, value).map_err(|error| io::Error::other(format!("{path}: {error}")))?;
        }
        netlink::set_mtu(interface, MTU)?;
        netlink::add_localhost_route(TABLE, interface)?;
        // By default, the routing rule for local addresses comes first. Move it behind the new rule.
        netlink::add_rule(2, netlink::LOCAL_TABLE, None)?;
        netlink::add_rule(1, TABLE, Some("lo"))?;
        match netlink::delete_first_local_rule() {
            // An earlier network has already deleted the rule from the client's namespace.
            Err(Errno::ENOENT) => Ok(()),
            deleted => Ok(deleted?),
        }
    }
}

fn quoted_source_port(packet: &[u8]) -> Option<u16> {
    let header_bytes = usize::from(packet.first()? & 0x0f) * 4;
    Some(u16::from_be_bytes(*packet.get(header_bytes..)?.first_chunk()?))
}

#[cfg(test)]
mod tests {
    use super::super::headers::tests::udp;
    use super::*;

    #[test]
    fn every_port_has_at_most_one_owner() {
        let owners = PortOwners::new(&[vec![5001], vec![7002, 33000]]);
        let ports = [5001, 33000, 32768, 42178, 60997, 60999, 9000];
        let expected = [Some(0), Some(1), Some(0), Some(1), Some(2), None, None];
        assert_eq!(ports.map(|port| owners.owner(port)), expected);
        // From port 7001 to port 7002.
        assert_eq!(owners.receiver(0, &udp(b"x")), 1);
        assert_eq!(PortOwners::new(&[vec![], vec![]]).receiver(0, &udp(b"x")), 0);
    }
}
