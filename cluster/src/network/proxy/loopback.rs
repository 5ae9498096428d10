//! The addresses of proxies and nodes: a block of 127.0.0.0/8 that no other run on this machine
//! uses.
//!
//! ```text
//!   127.x.0.i     where node i listens
//!   127.x.j.i     where node j reaches node i: the proxy of the link from j to i
//!   127.x.254.i   where the client reaches node i
//!   127.x.253.i   with translated addresses: where node i listens for itself only
//!   127.x.j.253   with translated addresses: the proxies that node j reaches as 127.0.0.1
//! ```
//!
//! A proxy connects to node i from 127.x.i.j, so that i sees node j at the address at which it
//! would reach j itself.

use super::super::EndpointId;
use super::super::headers::Protocol;
use super::entrances::bind;
use crate::error::{Error, failure};
use std::net::{Ipv4Addr, SocketAddrV4};
use std::os::linux::net::SocketAddrExt;
use std::os::unix::net::{SocketAddr, UnixDatagram};

/// Number of the client in addresses. Node numbers start at 1.
const CLIENT: u8 = 254;

/// The number that stands for 127.0.0.1.
const LOCAL: u8 = 253;

/// Largest number of nodes. The number of sockets grows with its square: each pair of nodes has two
/// links, with a socket for each port.
pub const NODES_MAX: usize = 99;

/// After this many occupied blocks, a program probably listens on all addresses. The proxies then report that.
const OCCUPIED_BLOCKS_MAX: usize = 8;

/// A claimed block of addresses. It is released on drop, or when the process exits for any reason.
#[derive(Debug)]
pub struct Block {
    /// Second byte of all addresses.
    second: u8,
    nodes: usize,
    /// Holds an abstract socket name that contains the block's number. Only one process can bind that name.
    _claim: UnixDatagram,
}

impl Block {
    /// Claims a free block. `seed` selects where the search begins.
    ///
    /// # Errors
    /// When there are too many nodes, or all blocks are in use.
    pub fn claim(nodes: usize, seed: u64) -> Result<Block, Error> {
        if nodes > NODES_MAX {
            return Err(failure!(
                "too many nodes for --network proxy: {nodes}, and at most {NODES_MAX} fit; lower --node-count, or use \
                 --network switch"
            ));
        }
        // Skip 127.0.0.0/16, which other programs use, and 127.255.0.0/16.
        let blocks = (0..254).map(|step| 1 + ((seed % 254 + step) % 254) as u8);
        let mut last = None;
        for second in blocks {
            let name = format!("harness network 127.{second}");
            let claimed =
                SocketAddr::from_abstract_name(name).and_then(|name| UnixDatagram::bind_addr(&name));
            match claimed {
                Ok(claim) => {
                    return Ok(Block {
                        second,
                        nodes,
                        _claim: claim,
                    });
                }
                Err(why) => last = Some(why),
            }
        }
        Err(failure!(
            "cannot find loopback addresses that no other run uses: {}",
            last.expect("there are 254 blocks")
        ))
    }

    /// Like [`Block::claim`], but avoids blocks in which a program listens on a port of a node. The nodes of a killed run
    /// outlive its claim for a moment.
    ///
    /// # Errors
    /// As [`Block::claim`].
    pub fn claim_vacant(nodes: usize, ports: &[u16], seed: u64) -> Result<Block, Error> {
        let mut occupied = Vec::new();
        loop {
            let block = Block::claim(nodes, seed)?;
            let is_vacant = |node| {
                ports
                    .iter()
                    .all(|&port| bind(Protocol::Tcp, SocketAddrV4::new(block.own(node), port)).is_ok())
            };
            if occupied.len() == OCCUPIED_BLOCKS_MAX || (0..nodes).all(is_vacant) {
                return Ok(block);
            }
            occupied.push(block);
        }
    }

    /// Address on which an endpoint listens.
    pub fn own(&self, endpoint: EndpointId) -> Ipv4Addr {
        Ipv4Addr::new(127, self.second, 0, self.number(endpoint))
    }

    /// Another endpoint's address as seen by `viewer`, which is the address of the link's proxy.
    pub fn seen(&self, viewer: EndpointId, endpoint: EndpointId) -> Ipv4Addr {
        Ipv4Addr::new(127, self.second, self.number(viewer), self.number(endpoint))
    }

    /// The address of an endpoint's sockets on 127.0.0.1.
    pub fn private(&self, endpoint: EndpointId) -> Ipv4Addr {
        Ipv4Addr::new(127, self.second, LOCAL, self.number(endpoint))
    }

    /// The address of the proxies that `viewer` takes for sockets on 127.0.0.1.
    pub fn seen_locally(&self, viewer: EndpointId) -> Ipv4Addr {
        Ipv4Addr::new(127, self.second, self.number(viewer), LOCAL)
    }

    /// An address at which no program of the run listens.
    pub fn unused(&self) -> Ipv4Addr {
        Ipv4Addr::new(127, self.second, LOCAL, LOCAL)
    }

    pub fn contains(&self, address: Ipv4Addr) -> bool {
        address.octets()[..2] == [127, self.second]
    }

    /// The endpoint that an address of the block stands for. `None` if it stands for 127.0.0.1.
    pub fn endpoint_at(&self, address: Ipv4Addr) -> Option<EndpointId> {
        let [.., third, last] = address.octets();
        self.endpoints()
            .find(|endpoint| third != LOCAL && self.number(*endpoint) == last)
    }

    pub fn endpoints(&self) -> std::ops::RangeInclusive<EndpointId> {
        0..=self.client()
    }

    pub fn client(&self) -> EndpointId {
        self.nodes
    }

    fn number(&self, endpoint: EndpointId) -> u8 {
        if endpoint == self.nodes {
            CLIENT
        } else {
            u8::try_from(endpoint + 1).expect("there are at most NODES_MAX nodes")
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    #[test]
    fn a_block_has_one_owner_and_can_be_claimed_again() {
        let (one, two) = (Block::claim(3, 77).unwrap(), Block::claim(3, 77).unwrap());
        assert_ne!(one.second, two.second);
        let freed = one.second;
        drop(one);
        // Another test may have claimed the block in the meantime, so this may get a different one.
        let again = Block::claim(3, u64::from(freed) - 1).unwrap();
        assert_ne!(again.second, two.second);
    }

    #[test]
    fn a_block_with_a_listener_of_an_earlier_run_is_avoided() {
        let earlier = Block::claim(3, 177).unwrap();
        let listener = std::net::TcpListener::bind((earlier.own(1), 0)).unwrap();
        let (second, port) = (earlier.second, listener.local_addr().unwrap().port());
        drop(earlier);
        let block = Block::claim_vacant(3, &[port], u64::from(second) - 1).unwrap();
        assert_ne!(block.second, second);
    }

    #[test]
    fn every_link_has_its_own_address() {
        let block = Block::claim(5, 1).unwrap();
        let own = (0..=5).map(|endpoint| block.own(endpoint));
        let seen = (0..=5).flat_map(|viewer| (0..=5).map(move |endpoint| (viewer, endpoint)));
        let seen = seen.map(|(viewer, endpoint)| block.seen(viewer, endpoint));
        let all: Vec<_> = own.chain(seen).collect();
        assert_eq!(all.iter().collect::<BTreeSet<_>>().len(), all.len());
        assert!(all.iter().all(|ip| ip.octets()[..2] == [127, block.second]));
        assert_eq!(block.seen(5, 0).octets()[2..], [254, 1]);
    }

    #[test]
    fn too_many_nodes_are_refused() {
        let refused = Block::claim(100, 1).unwrap_err().to_string();
        assert!(refused.contains("--network switch"), "{refused}");
    }
}
