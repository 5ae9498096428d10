//! Finds the ports that the programs of an endpoint have called in vain on loopback or at their own address, on the switch.
//!
//! Such packets never leave their namespace, so the switch cannot see them. But the kernel responds to a call of a
//! closed port with a TCP reset or an ICMP error. A raw socket gets a copy of these responses, and keeps it until it is
//! read, so no thread is needed.

use etherparse::Ipv4HeaderSlice;
use nix::libc::{
    BPF_ABS, BPF_B, BPF_IND, BPF_JEQ, BPF_JMP, BPF_K, BPF_LD, BPF_LDX, BPF_MISC, BPF_MSH, BPF_RET, BPF_TAX,
    BPF_W, BPF_X, SOCK_RAW,
};
use socket2::{Domain, Protocol, SockFilter, Socket, Type};
use std::io::{self, Read};
use std::net::Ipv4Addr;

/// Enough for the headers of an ICMP error, and of the packet that it quotes.
const COPIED_BYTES: usize = 160;
/// Ends a read although a program keeps calling.
const PACKETS_PER_READ_MAX: usize = 1024;

const SOURCE_OFFSET: u32 = 12;
const DESTINATION_OFFSET: u32 = 16;
const TCP_FLAGS_OFFSET: u32 = 13;
const TCP_RESET_AND_ACK: u32 = 0x14;
const ICMP_UNREACHABLE: u32 = 3;
const ICMP_HEADER_BYTES: usize = 8;

#[derive(Debug)]
pub struct Refusals {
    resets: Socket,
    errors: Socket,
}

impl Refusals {
    /// Observes the network namespace of the calling thread.
    pub fn open() -> io::Result<Refusals> {
        Ok(Refusals {
            resets: raw_socket(Protocol::TCP, TCP_FLAGS_OFFSET, TCP_RESET_AND_ACK)?,
            errors: raw_socket(Protocol::ICMPV4, 0, ICMP_UNREACHABLE)?,
        })
    }

    /// The ports that were refused since the last call.
    pub fn take(&self) -> Vec<u16> {
        let connections = packets(&self.resets).filter_map(|it| port_of_reset(&it));
        let datagrams = packets(&self.errors).filter_map(|it| port_of_error(&it));
        connections.chain(datagrams).collect()
    }
}

/// A socket for the packets to 127.0.0.1, or to their own source, that have `value` in the byte at `offset` after the IP header.
fn raw_socket(protocol: Protocol, offset: u32, value: u32) -> io::Result<Socket> {
    let socket = Socket::new(Domain::IPV4, Type::from(SOCK_RAW).nonblocking(), Some(protocol))?;
    let instruction =
        |code: u32, skipped_if_false, operand| SockFilter::new(code as u16, 0, skipped_if_false, operand);
    socket.attach_filter(&[
        instruction(BPF_LD | BPF_W | BPF_ABS, 0, SOURCE_OFFSET),
        instruction(BPF_MISC | BPF_TAX, 0, 0),
        instruction(BPF_LD | BPF_W | BPF_ABS, 0, DESTINATION_OFFSET),
        SockFilter::new((BPF_JMP | BPF_JEQ | BPF_X) as u16, 1, 0, 0),
        instruction(BPF_JMP | BPF_JEQ | BPF_K, 4, Ipv4Addr::LOCALHOST.to_bits()),
        instruction(BPF_LDX | BPF_B | BPF_MSH, 0, 0),
        instruction(BPF_LD | BPF_B | BPF_IND, 0, offset),
        instruction(BPF_JMP | BPF_JEQ | BPF_K, 1, value),
        instruction(BPF_RET | BPF_K, 0, COPIED_BYTES as u32),
        instruction(BPF_RET | BPF_K, 0, 0),
    ])?;
    Ok(socket)
}

fn packets(mut socket: &Socket) -> impl Iterator<Item = Vec<u8>> {
    let next = move || {
        let mut packet = [0; COPIED_BYTES];
        let length = socket.read(&mut packet).ok()?;
        Some(packet[..length].to_vec())
    };
    std::iter::from_fn(next).take(PACKETS_PER_READ_MAX)
}

fn after_ip_header(packet: &[u8]) -> Option<&[u8]> {
    packet.get(Ipv4HeaderSlice::from_slice(packet).ok()?.slice().len()..)
}

/// Only the reset of a closed port has the sequence number 0. Other resets end a connection.
fn port_of_reset(packet: &[u8]) -> Option<u16> {
    let [high, low, _, _, sequence @ ..] = *after_ip_header(packet)?.first_chunk::<8>()?;
    (sequence == [0; 4]).then_some(u16::from_be_bytes([high, low]))
}

/// The destination port of the datagram that an ICMP error quotes.
fn port_of_error(packet: &[u8]) -> Option<u16> {
    let quoted = after_ip_header(packet)?.get(ICMP_HEADER_BYTES..)?;
    let [_, _, high, low] = *after_ip_header(quoted)?.first_chunk()?;
    Some(u16::from_be_bytes([high, low]))
}
