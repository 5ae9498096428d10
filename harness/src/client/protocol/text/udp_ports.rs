//! The local ports of UDP requests.
//!
//! Unless the response rules contain `{request}`, only its destination port ties a datagram to a request. The kernel
//! picks ports at random, so a late or repeated response could reach another operation. Here, ports rotate instead,
//! and rest between two requests. A sample of the resting ports stays open, to see whether responses repeat.
//!
//! On the switch, ports need no rest: before they run out, requests move on to the spare addresses of the client.

use crate::process::mutex::lock;
use cluster::network::{CLIENT, Network};
use std::collections::VecDeque;
use std::io;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::ops::RangeInclusive;
use std::sync::{LazyLock, Mutex, Once};
use std::time::Duration;
use tokio::net::UdpSocket;
use tokio::time::Instant;

/// How long a port stays unused after its response.
const REST: Duration = Duration::from_secs(60);
/// The same after a request without a response, and for all ports once a response has been repeated.
const QUARANTINE: Duration = Duration::from_secs(600);
/// One resting port is kept open in each such interval, up to a maximum. Then the oldest is closed.
const SAMPLE_INTERVAL: Duration = Duration::from_secs(1);
const SAMPLES_MAX: usize = 100;
const REMEDY: &str =
    "let the node repeat {request} in its response, and put {request} into the rules in `answers`";
/// Requests may catch up on this much idle time in a burst.
const BURST: Duration = Duration::from_millis(100);
/// Linux's default for `ip_local_port_range`.
const DEFAULT_RANGE: RangeInclusive<u16> = 32768..=60999;

static PORTS: LazyLock<Mutex<Ports>> = LazyLock::new(|| {
    let range = ephemeral_range().unwrap_or(DEFAULT_RANGE);
    let reserved = std::fs::read_to_string("/proc/sys/net/ipv4/ip_local_reserved_ports").unwrap_or_default();
    // With `localhost = true`, a response to a reserved port would go to the node that lists that port.
    let reserved = parse_ranges(&reserved);
    let usable = range.filter(|port| !reserved.iter().any(|it| it.contains(port)));
    Mutex::new(Ports::new(usable, Instant::now()))
});

/// With `localhost = true`, only this range is routed to the clients.
fn ephemeral_range() -> Option<RangeInclusive<u16>> {
    let text = std::fs::read_to_string("/proc/sys/net/ipv4/ip_local_port_range").ok()?;
    let (first, last) = text.trim().split_once(char::is_whitespace)?;
    Some(first.parse().ok()?..=last.trim().parse().ok()?)
}

/// Parses a list such as `5001,50051-50053`.
fn parse_ranges(list: &str) -> Vec<RangeInclusive<u16>> {
    let range = |text: &str| {
        let (first, last) = text.split_once('-').unwrap_or((text, text));
        Some(first.parse().ok()?..=last.parse().ok()?)
    };
    list.trim().split(',').filter_map(range).collect()
}

struct Ports {
    all: Vec<u16>,
    /// The number of requests that have used a spare address.
    spare_requests: usize,
    /// The least recently used port comes first.
    free: VecDeque<u16>,
    /// Ports with the end of their last request, in order.
    answered: VecDeque<(u16, Instant)>,
    unanswered: VecDeque<(u16, Instant)>,
    /// The open sockets of answered requests.
    samples: VecDeque<(u16, std::net::UdpSocket)>,
    next_sample: Instant,
    /// How long the port of an answered request rests.
    rest: Duration,
    /// With fewer free ports, requests are slowed down, so that the ports last until others have rested.
    reserve: usize,
    next_slot: Instant,
}

impl Ports {
    fn new(usable: impl Iterator<Item = u16>, now: Instant) -> Ports {
        let all = Vec::from_iter(usable);
        Ports {
            reserve: all.len() / 2,
            free: all.clone().into(),
            all,
            spare_requests: 0,
            answered: VecDeque::new(),
            unanswered: VecDeque::new(),
            samples: VecDeque::new(),
            next_sample: now,
            rest: REST,
            next_slot: now,
        }
    }

    /// Returns a port and the time from which it may be used, unless that is after the deadline.
    fn take(&mut self, now: Instant, deadline: Instant) -> Option<(u16, Instant)> {
        let mut slot = self.next_slot.max(now.checked_sub(BURST).unwrap_or(now));
        if self.free.is_empty() {
            slot = slot.max(self.next_return()?);
        }
        if slot > deadline {
            return None;
        }
        for (resting, rest) in [
            (&mut self.answered, self.rest),
            (&mut self.unanswered, QUARANTINE),
        ] {
            let rested = resting.partition_point(|(_, end)| *end + rest <= now.max(slot));
            self.free.extend(resting.drain(..rested).map(|(port, _)| port));
        }
        let port = self.free.pop_front()?;
        self.next_slot = slot;
        if let Some(next) = self.next_return().filter(|_| self.free.len() < self.reserve) {
            self.next_slot += next.saturating_duration_since(slot) / (self.free.len() as u32 + 1);
        }
        Some((port, slot))
    }

    /// The number of a spare address, and a port that no request has used there. `None` while the usual address has
    /// enough free ports.
    fn take_spare(&mut self) -> Option<(usize, u16)> {
        if self.free.len() > self.reserve {
            return None;
        }
        self.spare_requests += 1;
        let address = 1 + self.spare_requests.checked_div(self.all.len())?;
        Some((address, self.all[self.spare_requests % self.all.len()]))
    }

    /// A port for a request that recognises its own response, and therefore needs no rested port.
    fn take_any(&mut self) -> Option<u16> {
        self.free.pop_front().or_else(|| {
            let resting = self.answered.pop_front().or_else(|| self.unanswered.pop_front());
            resting.map(|(port, _)| port)
        })
    }

    /// The time at which the next port has rested.
    fn next_return(&self) -> Option<Instant> {
        let answered = self.answered.front().map(|(_, end)| *end + self.rest);
        let unanswered = self.unanswered.front().map(|(_, end)| *end + QUARANTINE);
        answered.into_iter().chain(unanswered).min()
    }

    fn give_back(&mut self, port: u16, awaits_response: bool, now: Instant) {
        if awaits_response {
            self.unanswered.push_back((port, now));
        } else {
            self.answered.push_back((port, now));
        }
    }

    /// Keeps the non-blocking socket of an answered request open, and examines the earlier samples.
    fn sample(&mut self, port: u16, socket: std::net::UdpSocket, now: Instant) {
        self.next_sample = now + SAMPLE_INTERVAL;
        self.samples.push_back((port, socket));
        if self
            .samples
            .iter()
            .any(|(_, socket)| socket.recv(&mut [0]).is_ok())
        {
            self.rest = QUARANTINE;
        }
        if self.samples.len() > SAMPLES_MAX
            && let Some((port, _)) = self.samples.pop_front()
        {
            self.give_back(port, false, now);
        }
    }
}

/// A port that is reserved for one request until it is dropped.
#[derive(Default)]
pub(super) struct PortLease {
    /// `None` once the port has become a sample, and on a spare address.
    port: Option<u16>,
    /// Whether a request was sent, and its response has not arrived.
    pub awaits_response: bool,
}

impl PortLease {
    /// Ends a request that has got its response.
    pub fn finish(mut self, socket: UdpSocket) {
        self.awaits_response = false;
        let (mut ports, now) = (lock(&PORTS), Instant::now());
        if now >= ports.next_sample
            && let Ok(socket) = socket.into_std()
            && let Some(port) = self.port.take()
        {
            ports.sample(port, socket, now);
        }
    }
}

impl Drop for PortLease {
    fn drop(&mut self) {
        if let Some(port) = self.port {
            lock(&PORTS).give_back(port, self.awaits_response, Instant::now());
        }
    }
}

/// Opens a socket that no late response can reach, unless the request `identifies_response`. The socket is not
/// connected, because some servers respond from another port.
pub(super) async fn bind(
    network: &Network,
    identifies_response: bool,
    deadline: Instant,
) -> io::Result<(PortLease, UdpSocket)> {
    let spare = network.spare_addresses();
    // A socket without an address would also get the late responses to spare addresses.
    let usual = spare.map_or(Ipv4Addr::UNSPECIFIED, |_| network.ip(CLIENT));
    loop {
        let unused = spare.filter(|_| !identifies_response).and_then(|spare| {
            let (number, port) = lock(&PORTS).take_spare()?;
            Some((spare.nth(number), port))
        });
        let (lease, address) = match unused {
            Some(address) => (PortLease::default(), address),
            None => {
                let (lease, port) = lease_port(identifies_response, deadline).await?;
                (lease, (usual, port))
            }
        };
        let address = SocketAddrV4::new(address.0, address.1);
        let address = network
            .router(CLIENT)
            .map_or(Ok(address), |router| router.bind(address))?;
        match UdpSocket::bind(address).await {
            Err(error) if error.kind() == io::ErrorKind::AddrInUse => {}
            socket => return Ok((lease, socket?)),
        }
    }
}

/// Waits for a port of the usual address.
async fn lease_port(identifies_response: bool, deadline: Instant) -> io::Result<(PortLease, u16)> {
    static NOTE: Once = Once::new();
    let taken = if identifies_response {
        lock(&PORTS).take_any().map(|port| (port, Instant::now()))
    } else {
        lock(&PORTS).take(Instant::now(), deadline)
    };
    let (port, slot) = taken.ok_or_else(|| {
        io::Error::other(format!(
            "no local UDP port is free, because late responses may still arrive; lower --rate, or \
                 {REMEDY}"
        ))
    })?;
    let lease = PortLease {
        port: Some(port),
        awaits_response: false,
    };
    if slot > Instant::now() {
        NOTE.call_once(|| {
            crate::ui::log::println(&format!(
                "note: UDP requests slow down, because their ports rest in case of late responses; to \
                     avoid that, {REMEDY}"
            ));
        });
        tokio::time::sleep_until(slot).await;
    }
    Ok((lease, port))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Makes requests as fast as possible. Checks the rest of each port, and returns the longest wait for a port.
    fn rotate(ports: &mut Ports, start: Instant, answered_rest: Duration) -> Duration {
        let (mut now, mut last_use, mut longest) = (start, [None; 1001], Duration::ZERO);
        while now < start + 2 * QUARANTINE {
            let (port, slot) = ports.take(now, now + QUARANTINE).unwrap();
            longest = longest.max(slot.saturating_duration_since(now));
            now = now.max(slot);
            let is_unanswered = port % 10 == 0;
            if let Some(earlier) = last_use[usize::from(port)].replace(now) {
                let rest = if is_unanswered { QUARANTINE } else { answered_rest };
                assert!(now - earlier >= rest, "{port} after {:?}", now - earlier);
            }
            ports.give_back(port, is_unanswered, now);
        }
        assert!(last_use[10].unwrap() >= start + QUARANTINE);
        longest
    }

    #[test]
    fn a_port_returns_only_after_its_rest_and_requests_never_stall() {
        let start = Instant::now();
        assert!(rotate(&mut Ports::new(1..=1000, start), start, REST) < REST / 100);
    }

    #[test]
    fn a_repeated_response_lengthens_the_rest_of_all_ports() {
        let start = Instant::now();
        let mut ports = Ports::new(1..=1000, start);
        let open = || std::net::UdpSocket::bind("127.0.0.1:0").unwrap();
        let (quiet, repeated) = (open(), open());
        quiet.set_nonblocking(true).unwrap();
        ports.sample(2000, quiet, start);
        assert_eq!(ports.rest, REST);
        open().send_to(b"again", repeated.local_addr().unwrap()).unwrap();
        ports.sample(2001, repeated, start);
        rotate(&mut ports, start, QUARANTINE);
    }

    #[test]
    fn only_a_request_that_recognises_its_response_gets_a_resting_port() {
        let now = Instant::now();
        let mut ports = Ports::new(1..=1, now);
        let (port, _) = ports.take(now, now).unwrap();
        ports.give_back(port, true, now);
        assert_eq!(ports.take(now + REST, now + QUARANTINE / 2), None);
        assert_eq!(ports.take_any(), Some(port));
    }

    #[test]
    fn with_spare_addresses_no_request_waits_or_repeats_a_source() {
        let now = Instant::now();
        let (mut ports, mut used) = (Ports::new(1..=10, now), std::collections::HashSet::new());
        for _ in 0..1000 {
            let source = ports.take_spare().unwrap_or_else(|| {
                let (port, _) = ports.take(now, now).unwrap();
                ports.give_back(port, true, now);
                (0, port)
            });
            assert!(used.insert(source), "{source:?}");
        }
    }

    #[test]
    fn reserved_ports_are_single_or_ranges() {
        assert_eq!(parse_ranges("1,5-7\n"), [1..=1, 5..=7]);
        assert_eq!(parse_ranges("\n"), []);
    }
}
