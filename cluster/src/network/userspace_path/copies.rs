//! Receives packet copies from the nftables `log group` statement over netlink (NFLOG).

use crate::network::netlink::{attribute, request};
use crate::network::packet::PACKET_BYTES_MAX;
use nix::errno::Errno;
use nix::libc;
use nix::poll::{PollFd, PollFlags, ppoll};
use nix::sys::socket::{
    AddressFamily, MsgFlags, SockFlag, SockProtocol, SockType, recv, setsockopt, socket, sockopt,
};
use std::ops::Range;
use std::os::fd::{AsFd, AsRawFd, OwnedFd};
use std::time::Duration;

/// The NFLOG groups to try. A group can have only one subscriber, and firewalls usually use low numbers.
const GROUPS: Range<u16> = 26_000..26_032;
/// Size of the socket's receive buffer. The kernel drops copies when it is full.
const QUEUE_BYTES: usize = 16 << 20;
/// Netlink message types.
const CONFIGURE: u16 = (libc::NFNL_SUBSYS_ULOG << 8 | libc::NFULNL_MSG_CONFIG) as u16;
const PACKET: u16 = (libc::NFNL_SUBSYS_ULOG << 8 | libc::NFULNL_MSG_PACKET) as u16;

/// A subscription to a group.
pub struct Copies {
    socket: OwnedFd,
    group: u16,
    buffer: Vec<u8>,
}

impl Copies {
    /// Subscribes to a free group.
    pub fn subscribe() -> Result<Copies, Errno> {
        let protocol = SockProtocol::NetlinkNetFilter;
        let socket = socket(
            AddressFamily::Netlink,
            SockType::Raw,
            SockFlag::SOCK_CLOEXEC,
            protocol,
        )?;
        // Root in a user namespace cannot exceed the system-wide buffer limit.
        setsockopt(&socket, sockopt::RcvBufForce, &QUEUE_BYTES)
            .or_else(|_| setsockopt(&socket, sockopt::RcvBuf, &QUEUE_BYTES))?;
        // The kernel returns the same error for a group in use as for missing privileges.
        let mut last_error = Errno::EPERM;
        for group in GROUPS {
            match request(&socket, CONFIGURE, &subscription(group)) {
                Err(error) => last_error = error,
                Ok(()) => {
                    let buffer = vec![0; 2 * PACKET_BYTES_MAX];
                    return Ok(Copies {
                        socket,
                        group,
                        buffer,
                    });
                }
            }
        }
        Err(last_error)
    }

    pub fn group(&self) -> u16 {
        self.group
    }

    /// Waits up to `time_max` for packets.
    pub fn receive(&mut self, time_max: Duration) -> impl Iterator<Item = &[u8]> {
        let mut ready = [PollFd::new(self.socket.as_fd(), PollFlags::POLLIN)];
        // Ignore why the wait ended; the read below is non-blocking.
        let _ = ppoll(&mut ready, Some(time_max.into()), None);
        // Fails if there are no packets, and once after a buffer overflow.
        let bytes = recv(self.socket.as_raw_fd(), &mut self.buffer, MsgFlags::MSG_DONTWAIT);
        packets(&self.buffer[..bytes.unwrap_or(0)])
    }
}

/// Builds the request that subscribes to complete packets of a group, without batching.
fn subscription(group: u16) -> Vec<u8> {
    let mode = [
        &0xffff_u32.to_be_bytes()[..],
        &[libc::NFULNL_COPY_PACKET as u8, 0],
    ]
    .concat();
    [
        // struct nfgenmsg: family, version, group.
        [[0, 0], group.to_be_bytes()].concat(),
        attribute(libc::NFULA_CFG_CMD as u16, &[libc::NFULNL_CFG_CMD_BIND as u8]),
        attribute(libc::NFULA_CFG_MODE as u16, &mode),
        attribute(libc::NFULA_CFG_QTHRESH as u16, &1_u32.to_be_bytes()),
    ]
    .concat()
}

/// The packets in the messages of a datagram.
fn packets(datagram: &[u8]) -> impl Iterator<Item = &[u8]> {
    let message_length = |bytes: &[u8]| Some(u32::from_ne_bytes(*bytes.first_chunk()?) as usize);
    let attribute_length = |bytes: &[u8]| Some(usize::from(u16::from_ne_bytes(*bytes.first_chunk()?)));
    records(datagram, message_length)
        .filter(|message| message.get(4..6) == Some(&PACKET.to_ne_bytes()))
        // Skip the netlink and netfilter headers.
        .filter_map(|message| message.get(20..))
        .flat_map(move |attributes| records(attributes, attribute_length))
        .filter(|attribute| attribute[2..4] == (libc::NFULA_PAYLOAD as u16).to_ne_bytes())
        .map(|attribute| &attribute[4..])
}

/// Splits bytes into length-prefixed records of at least four bytes, each padded to a multiple of four.
fn records(mut rest: &[u8], length: impl Fn(&[u8]) -> Option<usize>) -> impl Iterator<Item = &[u8]> {
    std::iter::from_fn(move || {
        let record = rest.get(..length(rest).filter(|bytes| *bytes >= 4)?)?;
        rest = rest.get(record.len().next_multiple_of(4)..).unwrap_or_default();
        Some(record)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn message(kind: u16, packet: &[u8]) -> Vec<u8> {
        let attributes = [
            attribute(1, b"odd"),
            attribute(libc::NFULA_PAYLOAD as u16, packet),
        ]
        .concat();
        let length = (20 + attributes.len() as u32).to_ne_bytes();
        [&length[..], &kind.to_ne_bytes(), &[0; 14], &attributes].concat()
    }

    #[test]
    fn only_whole_packets_are_taken_from_a_datagram() {
        let datagram = [
            message(PACKET, b"first"),
            message(3, b"done"),
            message(PACKET, b"second"),
        ]
        .concat();
        let all: [&[u8]; 2] = [b"first", b"second"];
        assert_eq!(packets(&datagram).collect::<Vec<_>>(), all);
        for end in 0..datagram.len() {
            let some: Vec<&[u8]> = packets(&datagram[..end]).collect();
            assert!(some.len() < 2 && all.starts_with(&some), "{end}");
        }
        assert_eq!(packets(&[0; 64]).count(), 0);
    }
}
