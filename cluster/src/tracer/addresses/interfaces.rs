//! Shows a program the interfaces of the switch, `lo` and `eth0`. Programs ask for them to learn their own address.
//!
//! See netdevice(7) and rtnetlink(7) for the formats.

use super::super::buffer::Buffer;
use crate::kernel::trace::Tracee;
use nix::errno::Errno;
use nix::libc;
use std::net::Ipv4Addr;

const GET_NAME: u32 = 0x8910;
const GET_LIST: u32 = 0x8912;
const GET_FLAGS: u32 = 0x8913;
const GET_ADDRESS: u32 = 0x8915;
const GET_BROADCAST: u32 = 0x8919;
const GET_MASK: u32 = 0x891b;
const GET_MTU: u32 = 0x8921;
const GET_HARDWARE: u32 = 0x8927;
const GET_INDEX: u32 = 0x8933;
pub const REQUESTS: [u32; 9] = [
    GET_NAME,
    GET_LIST,
    GET_FLAGS,
    GET_ADDRESS,
    GET_BROADCAST,
    GET_MASK,
    GET_MTU,
    GET_HARDWARE,
    GET_INDEX,
];

/// `struct ifreq` is a name and a value.
const NAME_BYTES: usize = 16;
const REQUEST_BYTES: usize = 40;
/// `struct nlmsghdr` has a length, a type, flags, and two numbers that identify the request.
const HEADER_BYTES: usize = 16;

struct Interface {
    index: u32,
    /// With its zero byte.
    name: &'static [u8],
    ip: Ipv4Addr,
    prefix_length: u8,
    scope: u8,
    hardware: u16,
    flags: i32,
    mtu: u32,
}

fn interfaces(ip: Ipv4Addr) -> [Interface; 2] {
    let up = libc::IFF_UP | libc::IFF_RUNNING | libc::IFF_LOWER_UP;
    [
        Interface {
            index: 1,
            name: b"lo\0",
            ip: Ipv4Addr::LOCALHOST,
            prefix_length: 8,
            scope: libc::RT_SCOPE_HOST,
            hardware: libc::ARPHRD_LOOPBACK,
            flags: up | libc::IFF_LOOPBACK,
            mtu: 65_536,
        },
        Interface {
            index: 2,
            name: b"eth0\0",
            ip,
            prefix_length: 24,
            scope: libc::RT_SCOPE_UNIVERSE,
            hardware: libc::ARPHRD_NONE,
            flags: up | libc::IFF_POINTOPOINT | libc::IFF_MULTICAST,
            mtu: 1500,
        },
    ]
}

/// Serves an `ioctl` of [`REQUESTS`]. Returns false if it is about another interface.
pub fn serve_request(thread: Tracee, request: u32, pointer: u64, ip: Ipv4Addr) -> Result<bool, Errno> {
    let all = interfaces(ip);
    if request == GET_LIST {
        return list(thread, pointer, &all).map(|()| true);
    }
    let asked = thread.read_bytes::<{ NAME_BYTES + 4 }>(pointer)?;
    let is_asked = |it: &&Interface| match request {
        GET_NAME => asked.ends_with(&it.index.to_ne_bytes()),
        _ => asked.starts_with(it.name),
    };
    let Some(interface) = all.iter().find(is_asked) else {
        return Ok(false);
    };
    let respond = |value: &[u8]| thread.write_bytes(pointer + NAME_BYTES as u64, value);
    let respond_with_ip = |ip| respond(&socket_address(libc::AF_INET as u16, ip));
    match request {
        GET_NAME => thread.write_bytes(pointer, interface.name),
        GET_FLAGS => respond(&(interface.flags as u16).to_ne_bytes()),
        GET_ADDRESS => respond_with_ip(interface.ip),
        GET_BROADCAST => respond_with_ip(Ipv4Addr::UNSPECIFIED),
        GET_MASK => respond_with_ip(Ipv4Addr::from_bits(u32::MAX << (32 - interface.prefix_length))),
        GET_MTU => respond(&interface.mtu.to_ne_bytes()),
        GET_HARDWARE => respond(&socket_address(interface.hardware, Ipv4Addr::UNSPECIFIED)),
        _ => respond(&interface.index.to_ne_bytes()),
    }?;
    Ok(true)
}

/// `struct ifconf` has a size and a pointer. Without the pointer, the program asks only for the size.
fn list(thread: Tracee, pointer: u64, all: &[Interface]) -> Result<(), Errno> {
    let room = u32::from_ne_bytes(thread.read_bytes(pointer)?) as usize / REQUEST_BYTES;
    let entries = u64::from_ne_bytes(thread.read_bytes(pointer + 8)?);
    let mut count = all.len();
    if entries != 0 {
        count = count.min(room);
        for (index, interface) in all[..count].iter().enumerate() {
            let mut entry = [0; REQUEST_BYTES];
            entry[..interface.name.len()].copy_from_slice(interface.name);
            entry[NAME_BYTES..][..16].copy_from_slice(&socket_address(libc::AF_INET as u16, interface.ip));
            thread.write_bytes(entries + (index * REQUEST_BYTES) as u64, &entry)?;
        }
    }
    thread.write_bytes(pointer, &((count * REQUEST_BYTES) as u32).to_ne_bytes())
}

fn socket_address(family: u16, ip: Ipv4Addr) -> [u8; 16] {
    let mut address = [0; 16];
    address[..2].copy_from_slice(&family.to_ne_bytes());
    address[4..8].copy_from_slice(&ip.octets());
    address
}

/// The messages that a call has received from a netlink socket.
pub struct Received {
    pub pointer: u64,
    pub length: u64,
    pub capacity: u64,
}

/// Replaces a part of the kernel's list of interfaces or addresses, and returns its new length. The first part gets all
/// entries. `None` for other messages.
pub fn replace_list(thread: Tracee, received: &Received, is_listing: &mut bool, ip: Ipv4Addr) -> Option<u64> {
    let first = thread.read_bytes::<{ HEADER_BYTES + 8 }>(received.pointer).ok()?;
    let kind = u16::from_ne_bytes([first[4], first[5]]);
    let is_list =
        matches!(kind, libc::RTM_NEWLINK | libc::RTM_NEWADDR) && i32::from(first[6]) & libc::NLM_F_MULTI != 0;
    let begins_with_loopback = first.ends_with(&1_u32.to_ne_bytes());
    let was_listing = std::mem::take(is_listing);
    if !is_list || !(was_listing || begins_with_loopback) || received.length > received.capacity {
        return None;
    }
    let mut messages = Buffer::EMPTY;
    let mut add = |kind: u16, body: &[u8]| {
        let length = (HEADER_BYTES + body.len()) as u32;
        let parts = [
            &length.to_ne_bytes()[..],
            &kind.to_ne_bytes(),
            &first[6..HEADER_BYTES],
            body,
        ];
        parts.iter().try_for_each(|part| messages.push(part)).ok()
    };
    if was_listing || i32::from(first[HEADER_BYTES]) == libc::AF_INET6 {
        add(libc::NLMSG_NOOP as u16, &[])?;
    } else {
        for interface in interfaces(ip) {
            add(kind, &interface.describe(kind).ok()?)?;
        }
    }
    *is_listing = !ends_list(thread, received)?;
    if !*is_listing {
        add(libc::NLMSG_DONE as u16, &[0; 4])?;
    }
    let length = messages.len() as u64;
    (length <= received.capacity && thread.write_bytes(received.pointer, &messages).is_ok()).then_some(length)
}

/// Whether the messages describe one real interface, or say that it does not exist.
pub fn is_about_one_interface(thread: Tracee, received: &Received) -> bool {
    thread
        .read_bytes::<{ HEADER_BYTES + 4 }>(received.pointer)
        .is_ok_and(|first| match u16::from_ne_bytes([first[4], first[5]]) {
            // A notification answers no request, and a generic message begins with a command.
            libc::RTM_NEWLINK => {
                i32::from(first[6]) & libc::NLM_F_MULTI == 0
                    && first[8..12] != [0; 4]
                    && first[HEADER_BYTES] == 0
            }
            kind => i32::from(kind) == libc::NLMSG_ERROR && first.ends_with(&(-libc::ENODEV).to_ne_bytes()),
        })
}

fn ends_list(thread: Tracee, received: &Received) -> Option<bool> {
    let mut offset = 0;
    while offset < received.length {
        let [length @ .., low, high] = thread.read_bytes::<6>(received.pointer + offset).ok()?;
        if i32::from(u16::from_ne_bytes([low, high])) == libc::NLMSG_DONE {
            return Some(true);
        }
        offset += u64::from(u32::from_ne_bytes(length))
            .next_multiple_of(4)
            .max(HEADER_BYTES as u64);
    }
    Some(false)
}

impl Interface {
    /// A `struct ifinfomsg` or a `struct ifaddrmsg`, with its attributes.
    fn describe(&self, kind: u16) -> Result<Buffer, Errno> {
        let mut body = Buffer::EMPTY;
        let index = self.index.to_ne_bytes();
        let ip = self.ip.octets();
        let mtu = self.mtu.to_ne_bytes();
        let attributes: &[(u16, &[u8])] = if kind == libc::RTM_NEWLINK {
            body.set(&[
                &[0; 2],
                &self.hardware.to_ne_bytes(),
                &index,
                &self.flags.to_ne_bytes(),
                &[0; 4],
            ])?;
            &[(libc::IFLA_IFNAME, self.name), (libc::IFLA_MTU, &mtu)]
        } else {
            body.set(&[
                &[
                    libc::AF_INET as u8,
                    self.prefix_length,
                    libc::IFA_F_PERMANENT as u8,
                    self.scope,
                ],
                &index,
            ])?;
            &[
                (libc::IFA_ADDRESS, &ip),
                (libc::IFA_LOCAL, &ip),
                (libc::IFA_LABEL, self.name),
            ]
        };
        for (name, value) in attributes {
            body.push(
                [4 + value.len() as u16, *name]
                    .map(u16::to_ne_bytes)
                    .as_flattened(),
            )?;
            body.push(value)?;
            body.push(&[0; 3][..value.len().next_multiple_of(4) - value.len()])?;
        }
        Ok(body)
    }
}
