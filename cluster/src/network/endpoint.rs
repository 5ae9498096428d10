//! One endpoint of the switch: a network namespace with a TUN interface. The harness holds the TUN device
//! open.
//!
//! A TUN interface carries plain IP packets. There are no Ethernet addresses and no ARP, so a partition
//! cannot make neighbour entries expire.

use super::names::{CLIENT, SpareAddresses};
use super::netlink;
use super::refusals::Refusals;
use crate::error::{Error, failure};
use crate::kernel::{self, Interface};
use crate::sandbox::{TUN_DEVICE, bring_up_loopback, diagnose_tun};
use nix::fcntl::OFlag;
use nix::sched::{CloneFlags, setns, unshare};
use nix::sys::socket::{AddressFamily, SockFlag, SockType, SockaddrIn, bind, socket};
use std::fs::File;
use std::io;
use std::net::Ipv4Addr;
use std::os::fd::{AsRawFd, OwnedFd};
use std::os::unix::fs::OpenOptionsExt;

/// Name of the interface in each namespace. Container images expect this name.
pub const INTERFACE: &str = "eth0";

/// Packets that the kernel queues while the switch is busy. Longer than the default of 500, because
/// a full queue loses packets, and the harness must not cause losses that no rule asked for.
pub const QUEUE_PACKETS: u32 = 8192;

/// A configured endpoint, with its interface up.
pub struct Endpoint {
    pub namespace: OwnedFd,
    /// The non-blocking TUN device. Reads return packets from the endpoint, and writes deliver packets to it.
    pub device: File,
    /// `None` if the machine allows no raw sockets.
    pub refusals: Option<Refusals>,
}

impl Endpoint {
    /// Creates an endpoint in a new network namespace. This moves the calling thread into the namespace
    /// permanently, so use a throwaway thread.
    pub fn with_own_namespace(name: &str, address: Ipv4Addr) -> Result<Endpoint, Error> {
        let failed = |what| move |why: nix::errno::Errno| build_error(what, name, why.into());
        unshare(CloneFlags::CLONE_NEWNET).map_err(failed("create the network namespace"))?;
        bring_up_loopback().map_err(failed("enable the loopback interface"))?;
        // Connections in TIME_WAIT would keep a program without SO_REUSEADDR from restarting for a minute.
        if let Err(why) = std::fs::write("/proc/sys/net/ipv4/tcp_max_tw_buckets", "0") {
            tracing::debug!("TIME_WAIT stays enabled: {why}");
        }
        // As in Docker, nodes that do not run as root may also listen on ports below 1024.
        if let Err(why) = std::fs::write("/proc/sys/net/ipv4/ip_unprivileged_port_start", "0") {
            tracing::debug!("ports below 1024 stay privileged: {why}");
        }
        Endpoint::in_this_namespace(name, address)
    }

    /// Creates an endpoint in the calling thread's network namespace.
    pub fn in_this_namespace(name: &str, address: Ipv4Addr) -> Result<Endpoint, Error> {
        disable_ipv6();
        let failed = |what| move |why: nix::errno::Errno| build_error(what, name, why.into());
        let device = File::options()
            .read(true)
            .write(true)
            .custom_flags(OFlag::O_NONBLOCK.bits())
            .open(TUN_DEVICE)
            .map_err(|why| Error::lacking("build the network", diagnose_tun(&why)))?;
        kernel::create_tun(&device, INTERFACE).map_err(failed("create the interface"))?;
        let interface = Interface::open(INTERFACE).map_err(failed("configure the interface"))?;
        netlink::set_queue_length(INTERFACE, QUEUE_PACKETS).map_err(failed("set the queue length"))?;
        interface
            .set_address(address)
            .map_err(failed("set the address"))?;
        interface.bring_up().map_err(failed("enable the interface"))?;
        netlink::add_group_routes(INTERFACE).map_err(failed("add the routes for broadcast and multicast"))?;
        netlink::add_network(SpareAddresses::USUAL.network(), INTERFACE, name == CLIENT)
            .map_err(failed("add the route to the clients"))?;
        let namespace = File::open("/proc/thread-self/ns/net")
            .map_err(|why| build_error("open the network namespace", name, why))?;
        let refusals = Refusals::open()
            .inspect_err(|why| tracing::debug!("calls to closed loopback ports stay unnoticed: {why}"));
        Ok(Endpoint {
            refusals: refusals.ok(),
            namespace: namespace.into(),
            device,
        })
    }
}

/// Frees the ports of closed connections in a network namespace. Returns whether a program without SO_REUSEADDR still could
/// not listen on one of these TCP ports.
pub fn has_occupied_port(namespace: &OwnedFd, ports: &[u16]) -> bool {
    let try_bind = |port: &u16| {
        let socket = socket(
            AddressFamily::Inet,
            SockType::Stream,
            SockFlag::SOCK_CLOEXEC,
            None,
        )?;
        bind(socket.as_raw_fd(), &SockaddrIn::new(0, 0, 0, 0, *port))
    };
    let check = || {
        if setns(namespace, CloneFlags::CLONE_NEWNET).is_err() {
            return false;
        }
        if let Err(why) = super::time_wait::end_all() {
            tracing::debug!("cannot end the connections in TIME_WAIT: {why}");
        }
        ports
            .iter()
            .any(|port| try_bind(port) == Err(nix::errno::Errno::EADDRINUSE))
    };
    std::thread::scope(|scope| scope.spawn(check).join()).unwrap_or(false)
}

fn build_error(what: &'static str, endpoint: &str, source: io::Error) -> Error {
    failure!("cannot {what} for {endpoint}: {source}")
}

/// Keeps interfaces from searching for IPv6 neighbours, which do not exist. Fails where /proc/sys
/// is read-only, as in containers; the switch then counts those packets as strays.
fn disable_ipv6() {
    for scope in ["all", "default"] {
        let setting = format!("/proc/sys/net/ipv6/conf/{scope}/disable_ipv6");
        if let Err(why) = std::fs::write(&setting, "1") {
            tracing::debug!("IPv6 stays enabled: {setting}: {why}");
        }
    }
}
