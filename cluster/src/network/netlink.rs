//! Requests to the kernel over netlink.

use nix::errno::Errno;
use nix::libc;
use nix::net::if_::if_nametoindex;
use nix::sys::socket::{
    AddressFamily, MsgFlags, NetlinkAddr, SockFlag, SockProtocol, SockType, recv, sendto, socket,
};
use std::net::Ipv4Addr;
use std::os::fd::{AsRawFd, OwnedFd};

/// Sets the transmit queue length of an interface in the calling thread's network namespace. The older ioctl
/// for this needs system-wide privileges, which root in a user namespace lacks.
pub fn set_queue_length(interface: &str, packets: u32) -> Result<(), Errno> {
    set_link(interface, libc::IFLA_TXQLEN, packets)
}

pub fn set_mtu(interface: &str, bytes: u32) -> Result<(), Errno> {
    set_link(interface, libc::IFLA_MTU, bytes)
}

fn set_link(interface: &str, kind: u16, value: u32) -> Result<(), Errno> {
    let index = if_nametoindex(interface)?.to_ne_bytes();
    // struct ifinfomsg: family and padding, type, index, flags, change mask.
    let body = [
        &[0; 4][..],
        &index,
        &[0; 8],
        &attribute(kind, &value.to_ne_bytes()),
    ]
    .concat();
    request(&route_socket()?, libc::RTM_NEWLINK, &body)
}

/// The routing table for local addresses.
pub const LOCAL_TABLE: u8 = libc::RT_TABLE_LOCAL;

// From linux/fib_rules.h; missing in the libc crate.
const FRA_IIFNAME: u16 = 3;
const FRA_PRIORITY: u16 = 6;
const FR_ACT_TO_TBL: u8 = 1;

/// `ip route add 127.0.0.0/8 dev INTERFACE src 127.0.0.1 table TABLE`
pub fn add_localhost_route(table: u8, interface: &str) -> Result<(), Errno> {
    let source = attribute(libc::RTA_PREFSRC, &Ipv4Addr::LOCALHOST.octets());
    add_route(table, (Ipv4Addr::new(127, 0, 0, 0), 8), interface, &source)
}

/// Routes multicast and 255.255.255.255 to an interface. There is no default route, so that every other unknown
/// address stays unreachable at once.
pub fn add_group_routes(interface: &str) -> Result<(), Errno> {
    add_route(
        libc::RT_TABLE_MAIN,
        (Ipv4Addr::new(224, 0, 0, 0), 4),
        interface,
        &[],
    )?;
    add_route(libc::RT_TABLE_MAIN, (Ipv4Addr::BROADCAST, 32), interface, &[])
}

/// `ip route add NETWORK dev INTERFACE`, or `ip route add local …` if the addresses belong to this namespace.
pub fn add_network(network: (Ipv4Addr, u8), interface: &str, is_local: bool) -> Result<(), Errno> {
    let table = if is_local {
        LOCAL_TABLE
    } else {
        libc::RT_TABLE_MAIN
    };
    add_route(table, network, interface, &[])
}

fn add_route(
    table: u8,
    (network, prefix): (Ipv4Addr, u8),
    interface: &str,
    attributes: &[u8],
) -> Result<(), Errno> {
    let (scope, kind) = match table {
        LOCAL_TABLE => (libc::RT_SCOPE_HOST, libc::RTN_LOCAL),
        _ => (libc::RT_SCOPE_LINK, libc::RTN_UNICAST),
    };
    // struct rtmsg: family, prefix lengths, type of service, table, protocol, scope, type, flags.
    let header = [
        libc::AF_INET as u8,
        prefix,
        0,
        0,
        table,
        libc::RTPROT_STATIC,
        scope,
        kind,
    ];
    let body = [
        &header[..],
        &[0; 4],
        &attribute(libc::RTA_DST, &network.octets()),
        attributes,
        &attribute(libc::RTA_OIF, &if_nametoindex(interface)?.to_ne_bytes()),
    ];
    send(
        &route_socket()?,
        libc::RTM_NEWROUTE,
        libc::NLM_F_CREATE,
        &body.concat(),
    )
}

/// `ip rule add priority PRIORITY [iif INTERFACE] lookup TABLE`. Packets of local programs come from `lo`.
pub fn add_rule(priority: u32, table: u8, from_interface: Option<&str>) -> Result<(), Errno> {
    let mut body = rule(priority, table);
    if let Some(name) = from_interface {
        body.extend(attribute(FRA_IIFNAME, format!("{name}\0").as_bytes()));
    }
    send(&route_socket()?, libc::RTM_NEWRULE, libc::NLM_F_CREATE, &body)
}

/// `ip rule delete priority 0 lookup local`
pub fn delete_first_local_rule() -> Result<(), Errno> {
    request(&route_socket()?, libc::RTM_DELRULE, &rule(0, LOCAL_TABLE))
}

fn rule(priority: u32, table: u8) -> Vec<u8> {
    // struct fib_rule_hdr: family, prefix lengths, type of service, table, padding, action, flags.
    let header = [
        libc::AF_INET as u8,
        0,
        0,
        0,
        table,
        0,
        0,
        FR_ACT_TO_TBL,
        0,
        0,
        0,
        0,
    ];
    [&header[..], &attribute(FRA_PRIORITY, &priority.to_ne_bytes())].concat()
}

fn route_socket() -> Result<OwnedFd, Errno> {
    socket(
        AddressFamily::Netlink,
        SockType::Raw,
        SockFlag::SOCK_CLOEXEC,
        SockProtocol::NetlinkRoute,
    )
}

/// Sends a message of this type, and waits for its acknowledgement.
pub fn request(socket: &OwnedFd, kind: u16, body: &[u8]) -> Result<(), Errno> {
    send(socket, kind, 0, body)
}

fn send(socket: &OwnedFd, kind: u16, flags: libc::c_int, body: &[u8]) -> Result<(), Errno> {
    let length = (16 + body.len() as u32).to_ne_bytes();
    let flags = ((libc::NLM_F_REQUEST | libc::NLM_F_ACK | flags) as u16).to_ne_bytes();
    // struct nlmsghdr: length, type, flags, sequence number, sender.
    let message = [&length[..], &kind.to_ne_bytes(), &flags, &[0; 8], body].concat();
    sendto(
        socket.as_raw_fd(),
        &message,
        &NetlinkAddr::new(0, 0),
        MsgFlags::empty(),
    )?;
    let mut reply = [0; 256];
    let bytes = recv(socket.as_raw_fd(), &mut reply, MsgFlags::empty())?;
    parse_acknowledgement(&reply[..bytes])
}

/// An attribute of a message, with its padding.
pub fn attribute(kind: u16, value: &[u8]) -> Vec<u8> {
    let length = (4 + value.len() as u16).to_ne_bytes();
    let mut bytes = [&length[..], &kind.to_ne_bytes(), value].concat();
    bytes.resize(bytes.len().next_multiple_of(4), 0);
    bytes
}

/// Parses the kernel's reply: a header and a negative error number, or zero for success.
fn parse_acknowledgement(reply: &[u8]) -> Result<(), Errno> {
    let field = |at: usize| {
        reply
            .get(at..at + 4)
            .and_then(|bytes| bytes.try_into().ok())
            .map(i32::from_ne_bytes)
    };
    match field(16) {
        Some(0) => Ok(()),
        Some(error) => Err(Errno::from_raw(error.wrapping_neg())),
        None => Err(Errno::EBADMSG),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_zero_is_an_acknowledgement() {
        let reply = |error: i32| [vec![0; 16], error.to_ne_bytes().to_vec()].concat();
        assert_eq!(parse_acknowledgement(&reply(0)), Ok(()));
        assert_eq!(parse_acknowledgement(&reply(-libc::EPERM)), Err(Errno::EPERM));
        assert_eq!(parse_acknowledgement(&reply(0)[..18]), Err(Errno::EBADMSG));
    }
}
