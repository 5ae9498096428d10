//! The addresses on which the processes of a node listen, as reported by the kernel.
//!
//! They help to explain why an expected port is closed. `process::tree` finds the processes.

use crate::kernel::trace::Tracee;
use nix::errno::Errno;
use nix::unistd::Pid;
use socket2::{Socket, Type};
use std::collections::BTreeSet;
use std::fs;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, SocketAddrV4};
use std::os::fd::RawFd;
use std::os::unix::fs::FileTypeExt;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

/// Maximum number of file descriptors inspected per process.
const DESCRIPTORS_MAX: usize = 10_000;

/// A protocol's socket tables in `/proc`, and the state code of a listening socket.
#[derive(Clone, Copy)]
pub struct Protocol {
    tables: [&'static str; 2],
    state: &'static str,
}

pub const TCP: Protocol = Protocol {
    tables: ["net/tcp", "net/tcp6"],
    state: "0A",
};
pub const UDP: Protocol = Protocol {
    tables: ["net/udp", "net/udp6"],
    state: "07",
};

/// Returns the listening addresses of these processes, given their directories in `/proc`. Processes that
/// have exited or are not readable count as not listening.
pub fn addresses(members: impl Iterator<Item = PathBuf>, protocol: Protocol) -> BTreeSet<SocketAddr> {
    members
        .flat_map(|entry| process_addresses(&entry, protocol))
        .collect()
}

/// Whether a process listens on a TCP port, or has bound a UDP port. `entry` is its directory in `/proc`.
///
/// Reading the TCP table takes milliseconds, so this examines the sockets themselves if the kernel allows that.
pub fn has_opened(pid: Pid, entry: &Path, port: u16) -> bool {
    let has_port = |address: &SocketAddr| address.port() == port;
    for (number, _) in sockets(entry) {
        match Tracee::new(pid).copy_descriptor(number).map(Socket::from) {
            Ok(socket) if served_address(&socket).as_ref().is_some_and(has_port) => return true,
            Ok(_) | Err(Errno::EBADF) => {}
            Err(_) => {
                let mut tables = [TCP, UDP].into_iter();
                return tables.any(|protocol| process_addresses(entry, protocol).iter().any(has_port));
            }
        }
    }
    false
}

/// The IPv4 addresses of all UDP sockets in this network namespace.
pub fn udp_addresses() -> Vec<SocketAddrV4> {
    let tables = UDP
        .tables
        .map(|name| fs::read_to_string(Path::new("/proc/self").join(name)).unwrap_or_default());
    let lines = tables.iter().flat_map(|table| table.lines());
    lines
        .filter_map(|line| to_ipv4(parse_address(line.split_ascii_whitespace().nth(1)?)?))
        .collect()
}

/// Whether any socket in this network namespace serves a local address.
pub fn is_served(address: SocketAddrV4, protocol: Protocol) -> bool {
    let tables = protocol
        .tables
        .map(|name| fs::read_to_string(Path::new("/proc/self").join(name)).unwrap_or_default());
    let mut servers = tables
        .iter()
        .flat_map(|table| table.lines())
        .filter_map(|line| listener(line, protocol));
    servers.any(|(own, _)| {
        to_ipv4(own) == Some(address) || own.ip().is_unspecified() && own.port() == address.port()
    })
}

/// The local and the remote address of each connection in TIME_WAIT, in the network namespace of the calling thread.
pub fn closed_connections() -> Vec<[SocketAddrV4; 2]> {
    let read = |name| fs::read_to_string(Path::new("/proc/thread-self").join(name)).unwrap_or_default();
    // Reading a table takes milliseconds.
    if read("net/sockstat").contains(" tw 0 ") {
        return Vec::new();
    }
    let parse = |line: &str| {
        let fields = Vec::from_iter(line.split_ascii_whitespace());
        // This timer also runs for a closed socket in FIN_WAIT2.
        fields.get(5).filter(|timer| timer.starts_with("03:"))?;
        Some([
            to_ipv4(parse_address(fields[1])?)?,
            to_ipv4(parse_address(fields[2])?)?,
        ])
    };
    TCP.tables.map(read).concat().lines().filter_map(parse).collect()
}

/// Also accepts the IPv4 address of an IPv6 socket.
pub fn to_ipv4(address: SocketAddr) -> Option<SocketAddrV4> {
    match address.ip().to_canonical() {
        IpAddr::V4(ip) => Some(SocketAddrV4::new(ip, address.port())),
        IpAddr::V6(_) => None,
    }
}

fn served_address(socket: &Socket) -> Option<SocketAddr> {
    let is_server = if socket.r#type().ok()? == Type::DGRAM {
        socket.peer_addr().is_err()
    } else {
        socket.is_listener().ok()?
    };
    socket.local_addr().ok()?.as_socket().filter(|_| is_server)
}

/// The paths at which a process has bound Unix sockets. `entry` is its directory in `/proc`.
pub fn unix_paths(entry: &Path) -> BTreeSet<PathBuf> {
    let own: BTreeSet<String> = sockets(entry).map(|(_, inode)| inode).collect();
    let bound = bound_unix_sockets(entry).into_iter();
    bound
        .filter_map(|(inode, path)| own.contains(&inode).then_some(path))
        .collect()
}

/// The paths at which the machine's programs had bound Unix sockets at the first call. The sandbox hides these programs, so
/// that call has to come before it.
pub fn unix_paths_of_machine() -> &'static [PathBuf] {
    static PATHS: LazyLock<Vec<PathBuf>> = LazyLock::new(|| {
        let bound = bound_unix_sockets(Path::new("/proc/self")).into_iter();
        let paths = BTreeSet::from_iter(bound.map(|(_, path)| path)).into_iter();
        let sockets = paths.filter(|path| path.metadata().is_ok_and(|it| it.file_type().is_socket()));
        sockets.flat_map(fs::canonicalize).collect()
    });
    &PATHS
}

/// The inodes and the absolute paths of the Unix sockets in the network namespace of a process.
fn bound_unix_sockets(entry: &Path) -> Vec<(String, PathBuf)> {
    let table = fs::read(entry.join("net/unix")).unwrap_or_default();
    let parse = |line: &str| {
        let (fields, path) = line.split_at(line.find(" /")?);
        let inode = fields.split_ascii_whitespace().nth(6)?;
        Some((inode.to_owned(), PathBuf::from(&path[1..])))
    };
    String::from_utf8_lossy(&table)
        .lines()
        .filter_map(parse)
        .collect()
}

/// The descriptors and inodes of a process's sockets.
fn sockets(entry: &Path) -> impl Iterator<Item = (RawFd, String)> {
    let descriptors = fs::read_dir(entry.join("fd")).into_iter().flatten();
    descriptors.take(DESCRIPTORS_MAX).filter_map(|descriptor| {
        let descriptor = descriptor.ok()?;
        let target = fs::read_link(descriptor.path()).ok()?;
        let inode = target.to_str()?.strip_prefix("socket:[")?.strip_suffix(']')?;
        Some((descriptor.file_name().to_str()?.parse().ok()?, inode.to_owned()))
    })
}

fn process_addresses(entry: &Path, protocol: Protocol) -> Vec<SocketAddr> {
    // The socket table covers a whole network namespace. Without namespaces that is the entire
    // machine, so only sockets that the process has open count.
    let own: BTreeSet<String> = sockets(entry).map(|(_, inode)| inode).collect();
    // Reading a table takes milliseconds.
    if own.is_empty() {
        return Vec::new();
    }
    let tables = protocol
        .tables
        .map(|name| fs::read_to_string(entry.join(name)).unwrap_or_default());
    let sockets = tables.iter().flat_map(|table| table.lines());
    sockets
        .filter_map(|line| listener(line, protocol))
        .filter_map(|(address, inode)| own.contains(inode).then_some(address))
        .collect()
}

/// The local address and the inode in a line of the table, if the line describes a listening socket.
fn listener(line: &str, protocol: Protocol) -> Option<(SocketAddr, &str)> {
    let fields: Vec<&str> = line.split_ascii_whitespace().collect();
    let (address, state, inode) = (fields.get(1)?, fields.get(3)?, fields.get(9)?);
    (*state == protocol.state).then_some((parse_address(address)?, inode))
}

/// Parses `0100007F:1F90`: the address as 32-bit words in native byte order, then the port.
fn parse_address(text: &str) -> Option<SocketAddr> {
    let (ip, port) = text.split_once(':')?;
    let words = (0..ip.len()).step_by(8).map(|at| ip.get(at..at + 8));
    let words = words.map(|word| Some(u32::from_str_radix(word?, 16).ok()?.to_ne_bytes()));
    let bytes = words.collect::<Option<Vec<_>>>()?.concat();
    let ip = match bytes.len() {
        4 => IpAddr::from(Ipv4Addr::from(<[u8; 4]>::try_from(bytes).ok()?)),
        _ => IpAddr::from(Ipv6Addr::from(<[u8; 16]>::try_from(bytes).ok()?)),
    };
    Some(SocketAddr::new(ip, u16::from_str_radix(port, 16).ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::net::TcpListener;

    #[test]
    fn a_listener_is_found_until_it_is_closed() {
        let own_addresses = || addresses([PathBuf::from("/proc/self")].into_iter(), TCP);
        for loopback in ["127.0.0.1:0", "[::1]:0"] {
            let Ok(listener) = TcpListener::bind(loopback) else {
                assert_eq!(loopback, "[::1]:0", "only IPv6 may be absent");
                continue;
            };
            let address = listener.local_addr().unwrap();
            assert!(own_addresses().contains(&address), "{:?}", own_addresses());
            drop(listener);
            assert!(!own_addresses().contains(&address));
        }
    }

    #[test]
    fn only_the_port_of_a_server_is_open() {
        let is_open = |port| has_opened(Pid::this(), Path::new("/proc/self"), port);
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let datagrams = std::net::UdpSocket::bind("127.0.0.1:0").unwrap();
        let client = std::net::TcpStream::connect(listener.local_addr().unwrap()).unwrap();
        assert!(is_open(listener.local_addr().unwrap().port()));
        assert!(is_open(datagrams.local_addr().unwrap().port()));
        assert_eq!(served_address(&client.into()), None);
    }

    #[test]
    fn a_malformed_address_is_rejected() {
        for text in [
            "",
            "0100007F",
            "0100007F:",
            "010:1F90",
            "xxxxxxxx:1F90",
            "é100007F:1F90",
        ] {
            assert_eq!(parse_address(text), None, "{text}");
        }
    }
}
