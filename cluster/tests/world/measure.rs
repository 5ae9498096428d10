//! Benchmarks of the switch: round trips and packets per second, compared with a kernel bridge and plain
//! loopback in the same run. Also measures log throughput and how quickly nodes are stopped. The disk
//! benchmarks are in [`disk`].

mod bridge;
mod costs;
pub mod disk;
mod proxies;
mod reactions;

use crate::network::names;
use bridge::Bridge;
use cluster::network::Network;
use nix::sched::{CloneFlags, CpuSet, sched_setaffinity, setns};
use nix::unistd::Pid;
use std::io::{Read, Write};
use std::net::{Ipv4Addr, TcpListener, TcpStream, UdpSocket};
use std::os::fd::AsFd;
use std::process::ExitCode;
use std::time::{Duration, Instant};

const ROUNDS: usize = 3;
const ROUND_TRIPS: usize = 10_000;
const MESSAGE_BYTES: usize = 64;
const STREAM_BYTES: usize = 256 << 20;
const FLOOD: Duration = Duration::from_secs(1);

pub fn main() -> ExitCode {
    let begun = Instant::now();
    let network = Network::start(&names(5), 1).unwrap();
    println!(
        "network of five nodes      {:>9.1} ms",
        begun.elapsed().as_secs_f64() * 1e3
    );
    let begun = Instant::now();
    for _ in 0..1000 {
        let rule = network.cut(&[("n1".to_owned(), "n2".to_owned())]).unwrap();
        network.heal(rule);
    }
    println!(
        "cut or heal, until in use  {:>9.1} us",
        begun.elapsed().as_secs_f64() * 1e6 / 2000.0
    );
    compare(&network);
    costs::measure(&network);
    proxies::measure(&network);
    println!("{:?}", network.strays());
    log_lines();
    drop(network);
    reactions::measure();
    disk::disks();
    ExitCode::SUCCESS
}

/// A network path between two endpoints to measure.
struct Route<'a> {
    name: &'static str,
    from: &'a dyn AsFd,
    to: &'a dyn AsFd,
    ip: Ipv4Addr,
    figures: Figures,
}

/// The measurements, one value per round.
#[derive(Default)]
struct Figures {
    /// Round trips between two threads, pinned to one processor and to two. In a virtual machine, waking a
    /// thread on another idle processor takes longer than everything else together, so unpinned results would
    /// depend on the scheduler.
    tcp_us: [Vec<f64>; 2],
    udp_us: [Vec<f64>; 2],
    megabytes: Vec<f64>,
    packets: Vec<f64>,
}

/// Measures all paths in turn, several times, so that changes in machine load affect them equally.
fn compare(network: &Network) {
    let [one, two] = ["n1", "n2"].map(|host| network.namespace(host));
    let ip = network.ip("n2");
    let route = |name, from, to, ip| Route {
        name,
        from,
        to,
        ip,
        figures: Figures::default(),
    };
    let mut routes = vec![route("loopback", &two, &two, ip), route("switch", &one, &two, ip)];
    let bridge = Bridge::build();
    match &bridge {
        Ok(Bridge {
            hosts: [(from, _), (to, ip)],
        }) => routes.push(route("bridge", from, to, *ip)),
        Err(why) => println!("no kernel bridge to compare with: failed to {why}"),
    }
    for _ in 0..ROUNDS {
        routes.iter_mut().for_each(measure);
    }
    for route in &mut routes {
        route.print();
    }
    if let [_, switch, bridge] = routes.as_slice() {
        let ratio = |figures: fn(&Figures) -> &Vec<f64>| {
            median(figures(&switch.figures)) / median(figures(&bridge.figures))
        };
        println!(
            "switch to bridge: round trip together TCP {:.2}, UDP {:.2}; apart TCP {:.2}, UDP {:.2}; stream {:.2}, packets {:.2}",
            ratio(|figures| &figures.tcp_us[0]),
            ratio(|figures| &figures.udp_us[0]),
            ratio(|figures| &figures.tcp_us[1]),
            ratio(|figures| &figures.udp_us[1]),
            ratio(|figures| &figures.megabytes),
            ratio(|figures| &figures.packets),
        );
    }
}

impl Route<'_> {
    fn print(&self) {
        let Figures {
            tcp_us: [tcp, tcp_apart],
            udp_us: [udp, udp_apart],
            megabytes,
            packets,
        } = &self.figures;
        println!(
            "{:<9} round trip on one processor TCP {:>5.1} us, UDP {:>5.1} us, on two TCP {:>5.1} us, UDP {:>5.1} us; \
             stream {:>5.0} MB/s; flood {:>6.0} packets/s arrive",
            self.name,
            median(tcp),
            median(udp),
            median(tcp_apart),
            median(udp_apart),
            median(megabytes),
            median(packets)
        );
    }
}

fn median(figures: &[f64]) -> f64 {
    let mut sorted = figures.to_vec();
    sorted.sort_by(f64::total_cmp);
    sorted[sorted.len() / 2]
}

fn measure(route: &mut Route) {
    let (ip, figures) = (route.ip, &mut route.figures);
    let server = within(route.to, || TcpListener::bind((ip, 0)).unwrap());
    let address = server.local_addr().unwrap();
    let connect = || within(route.from, || TcpStream::connect(address).unwrap());
    for (place, figures) in figures.tcp_us.iter_mut().enumerate() {
        figures.push(tcp_round_trips(place, &server, connect()));
    }
    figures.megabytes.push(stream(&server, connect()));
    let receiver = within(route.to, || UdpSocket::bind((ip, 0)).unwrap());
    let address = receiver.local_addr().unwrap();
    let sender = within(route.from, || UdpSocket::bind("0.0.0.0:0").unwrap());
    sender.connect(address).unwrap();
    for (place, figures) in figures.udp_us.iter_mut().enumerate() {
        figures.push(udp_round_trips(place, &receiver, &sender));
    }
    figures.packets.push(flood(&receiver, &sender));
}

/// Runs a closure in a network namespace.
pub fn within<T: Send>(namespace: &dyn AsFd, act: impl FnOnce() -> T + Send) -> T {
    let namespace = namespace.as_fd();
    std::thread::scope(|scope| {
        let there = scope.spawn(move || {
            setns(namespace, CloneFlags::CLONE_NEWNET).unwrap();
            act()
        });
        there.join().unwrap()
    })
}

/// Measures how many short lines per second can be written to a log.
fn log_lines() {
    const LINES: usize = 2_000_000;
    let dir = tempfile::tempdir().unwrap();
    let file = cluster::log::open(&dir.path().join("stderr.log")).unwrap();
    let (stream, mut end) = std::io::pipe().unwrap();
    let begun = Instant::now();
    let done = cluster::log::follow(
        stream,
        file,
        begun,
        "measured",
        cluster::log::LINE_BYTES_MAX,
        |_, _| (),
    )
    .unwrap();
    let block = "accepted decree=147 ballot=4.n1 value=17 by n3\n".repeat(1000);
    (0..LINES / 1000).for_each(|_| end.write_all(block.as_bytes()).unwrap());
    drop(end);
    done.blocking_recv().unwrap();
    println!(
        "log                        {:>9.0} lines/s",
        LINES as f64 / begun.elapsed().as_secs_f64()
    );
}

/// Pins the calling thread to a processor.
fn pin_to_processor(processor: usize) {
    let mut set = CpuSet::new();
    set.set(processor).unwrap();
    if let Err(why) = sched_setaffinity(Pid::from_raw(0), &set) {
        println!("no processor {processor}: {why}; the thread is not pinned");
    }
}

fn tcp_round_trips(place: usize, server: &TcpListener, mut client: TcpStream) -> f64 {
    let (mut peer, _) = server.accept().unwrap();
    peer.set_nodelay(true).unwrap();
    client.set_nodelay(true).unwrap();
    std::thread::scope(|scope| {
        scope.spawn(move || {
            pin_to_processor(place);
            let mut message = [0; MESSAGE_BYTES];
            while peer.read_exact(&mut message).is_ok() {
                peer.write_all(&message).unwrap();
            }
        });
        let client = scope.spawn(move || {
            pin_to_processor(0);
            median_us(|| {
                let mut message = [1; MESSAGE_BYTES];
                client.write_all(&message).unwrap();
                client.read_exact(&mut message).unwrap();
            })
        });
        client.join().unwrap()
    })
}

/// The median round trip of a datagram between two threads, in microseconds. If `place` is 0, both threads
/// run on the same processor.
fn udp_round_trips(place: usize, receiver: &UdpSocket, sender: &UdpSocket) -> f64 {
    sender.set_read_timeout(Some(Duration::from_secs(5))).unwrap();
    std::thread::scope(|scope| {
        scope.spawn(move || {
            pin_to_processor(place);
            let mut message = [0; MESSAGE_BYTES];
            while let Ok((bytes @ 1.., from)) = receiver.recv_from(&mut message) {
                receiver.send_to(&message[..bytes], from).unwrap();
            }
        });
        let client = scope.spawn(move || {
            pin_to_processor(0);
            let us = median_us(|| {
                let mut message = [1; MESSAGE_BYTES];
                sender.send(&message).unwrap();
                sender.recv(&mut message).unwrap();
            });
            sender.send(&[]).unwrap();
            us
        });
        client.join().unwrap()
    })
}

fn median_us(mut round_trip: impl FnMut()) -> f64 {
    let times: Vec<f64> = (0..ROUND_TRIPS)
        .map(|_| {
            let begun = Instant::now();
            round_trip();
            begun.elapsed().as_secs_f64() * 1e6
        })
        .collect();
    median(&times)
}

/// Throughput of a TCP stream, in megabytes per second.
fn stream(server: &TcpListener, mut client: TcpStream) -> f64 {
    let (mut peer, _) = server.accept().unwrap();
    let begun = Instant::now();
    let sender = std::thread::spawn(move || client.write_all(&vec![0; STREAM_BYTES]).unwrap());
    let received = std::io::copy(&mut peer, &mut std::io::sink()).unwrap();
    sender.join().unwrap();
    received as f64 / 1e6 / begun.elapsed().as_secs_f64()
}

/// Packets received per second while sending as fast as possible.
fn flood(receiver: &UdpSocket, sender: &UdpSocket) -> f64 {
    receiver
        .set_read_timeout(Some(Duration::from_millis(200)))
        .unwrap();
    std::thread::scope(|scope| {
        scope.spawn(|| {
            let begun = Instant::now();
            while sender.send(&[0; MESSAGE_BYTES]).is_ok() && begun.elapsed() < FLOOD {}
        });
        let received = std::iter::from_fn(|| receiver.recv_from(&mut [0; MESSAGE_BYTES]).ok()).count();
        received as f64 / FLOOD.as_secs_f64()
    })
}
