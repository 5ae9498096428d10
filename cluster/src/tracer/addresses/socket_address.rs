//! A `struct sockaddr_in` or `struct sockaddr_in6` in the memory of a program.

use crate::kernel::trace::Tracee;
use crate::listening::to_ipv4;
use nix::errno::Errno;
use nix::libc::{AF_INET, AF_INET6};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, SocketAddrV4};

/// The size of the larger structure.
pub const BYTES: usize = 28;

#[derive(Clone, Copy, PartialEq, Eq)]
pub struct SocketAddress(SocketAddr);

impl SocketAddress {
    pub const HIDDEN: SocketAddress = SocketAddress(SocketAddr::new(IpAddr::V6(Ipv6Addr::LOCALHOST), 0));

    /// `None` for a null pointer, and for another family.
    pub fn read(thread: Tracee, pointer: u64) -> Result<Option<SocketAddress>, Errno> {
        if pointer == 0 {
            return Ok(None);
        }
        let [first, second, high, low, ipv4 @ ..] = thread.read_bytes::<8>(pointer)?;
        let port = u16::from_be_bytes([high, low]);
        let ip = match i32::from(u16::from_ne_bytes([first, second])) {
            AF_INET => IpAddr::from(ipv4),
            AF_INET6 => IpAddr::from(thread.read_bytes::<16>(pointer + 8)?),
            // Linux takes this for IPv4 in `bind` and `sendto`, so some programs never set the family.
            nix::libc::AF_UNSPEC if port != 0 && thread.registers()?.call as u32 != super::sys::connect => {
                IpAddr::from(ipv4)
            }
            _ => return Ok(None),
        };
        Ok(Some(SocketAddress(SocketAddr::new(ip, port))))
    }

    pub fn is_ipv6_wildcard(self) -> bool {
        self.0.ip() == Ipv6Addr::UNSPECIFIED
    }

    pub fn to_ipv4(self) -> Option<SocketAddrV4> {
        to_ipv4(self.0).or(self
            .is_ipv6_wildcard()
            .then(|| SocketAddrV4::new(Ipv4Addr::UNSPECIFIED, self.0.port())))
    }

    pub fn new(address: SocketAddrV4, is_ipv6: bool) -> SocketAddress {
        SocketAddress(match *address.ip() {
            _ if !is_ipv6 => address.into(),
            Ipv4Addr::UNSPECIFIED => (Ipv6Addr::UNSPECIFIED, address.port()).into(),
            ip => (ip.to_ipv6_mapped(), address.port()).into(),
        })
    }

    /// Another address for the same kind of socket.
    pub fn with(self, address: SocketAddrV4) -> SocketAddress {
        SocketAddress::new(address, self.0.is_ipv6())
    }

    pub fn is_hidden(self) -> bool {
        self.0.ip() == SocketAddress::HIDDEN.0.ip()
    }

    /// Replaces the port 0.
    pub fn or_port_of(mut self, other: SocketAddress) -> SocketAddress {
        if self.0.port() == 0 {
            self.0.set_port(other.0.port());
        }
        self
    }

    pub fn write(self, thread: Tracee, pointer: u64) -> Result<(), Errno> {
        thread.write_scratch(pointer, &self.to_bytes())
    }

    /// Writes only the bytes that [`SocketAddress::read`] reads.
    pub fn write_start(self, thread: Tracee, pointer: u64) -> Result<(), Errno> {
        thread.write_bytes(pointer, &self.to_bytes()[..if self.0.is_ipv4() { 8 } else { 24 }])
    }

    fn to_bytes(self) -> [u8; BYTES] {
        let (mut bytes, family) = ([0; BYTES], if self.0.is_ipv4() { AF_INET } else { AF_INET6 });
        bytes[..2].copy_from_slice(&(family as u16).to_ne_bytes());
        bytes[2..4].copy_from_slice(&self.0.port().to_be_bytes());
        match self.0.ip() {
            IpAddr::V4(ip) => bytes[4..8].copy_from_slice(&ip.octets()),
            IpAddr::V6(ip) => bytes[8..24].copy_from_slice(&ip.octets()),
        }
        bytes
    }
}
