//! Benchmarks of the proxies, compared with the switch and plain loopback in the same run.

use super::{ROUNDS, median, stream, tcp_round_trips, within};
use cluster::network::{LinkRule, Network};
use history::fault::{PacketEffect, PacketMatch};
use std::net::{TcpListener, TcpStream};
use std::time::Instant;

const PORT: u16 = 7001;

/// A path to measure: a listener, a function that connects to it, and the measurements.
struct Route<'a> {
    name: &'static str,
    server: TcpListener,
    dial: Box<dyn Fn() -> TcpStream + 'a>,
    trip_us: [Vec<f64>; 2],
    megabytes: Vec<f64>,
    connect_us: Vec<f64>,
}

impl Route<'_> {
    fn new<'a>(name: &'static str, server: TcpListener, dial: impl Fn() -> TcpStream + 'a) -> Route<'a> {
        Route {
            name,
            server,
            dial: Box::new(dial),
            trip_us: Default::default(),
            megabytes: Vec::new(),
            connect_us: Vec::new(),
        }
    }

    fn measure(&mut self) {
        for (place, trips) in self.trip_us.iter_mut().enumerate() {
            trips.push(tcp_round_trips(place, &self.server, (self.dial)()));
        }
        self.megabytes.push(stream(&self.server, (self.dial)()));
        let begun = Instant::now();
        for _ in 0..100 {
            let _dialled = (self.dial)();
            self.server.accept().unwrap();
        }
        self.connect_us.push(begun.elapsed().as_secs_f64() * 1e6 / 100.0);
    }

    fn print(&self) {
        println!(
            "{:<24} TCP round trip on one processor {:>5.1} us, on two {:>5.1} us; stream {:>5.0} MB/s; \
             dialled and accepted {:>5.0} us",
            self.name,
            median(&self.trip_us[0]),
            median(&self.trip_us[1]),
            median(&self.megabytes),
            median(&self.connect_us)
        );
    }
}

pub fn measure(switch: &Network) {
    let nodes = ["n1", "n2", "n3"].map(str::to_owned);
    let proxies = Network::start_proxies(
        &nodes,
        &vec![vec![PORT]; nodes.len()],
        cluster::network::Addressing::Real,
        1,
    )
    .unwrap();
    let matching = PacketMatch {
        payload: "accept.*ballot=[0-9]+".to_owned(),
        from: 1,
        count: None,
    };
    // On the links of n3 only.
    let links = [("n3", "n2"), ("n2", "n3")];
    let rule = LinkRule {
        links: links.map(|(from, to)| (from.to_owned(), to.to_owned())).into(),
        matching: Some(matching),
        effect: PacketEffect::Drop.into(),
    };
    let rule = proxies.install(&rule).unwrap();
    let behind = |port| TcpListener::bind((proxies.address("n2", "n2"), port)).unwrap();
    let loopback = behind(0);
    let loopback_address = loopback.local_addr().unwrap();
    let switched = within(&switch.namespace("n2"), || {
        TcpListener::bind((switch.ip("n2"), 0)).unwrap()
    });
    let switched_address = switched.local_addr().unwrap();
    let namespace = switch.namespace("n1");
    let proxied = behind(PORT);
    proxies.open("n2");
    let through = |viewer: &str| (proxies.address(viewer, "n2"), PORT);
    let (clear, ruled) = (through("n1"), through("n3"));
    let mut routes = [
        Route::new("loopback", loopback, || {
            TcpStream::connect(loopback_address).unwrap()
        }),
        Route::new("switch", switched, || {
            within(&namespace, || TcpStream::connect(switched_address).unwrap())
        }),
        Route::new("proxy", proxied.try_clone().unwrap(), || {
            TcpStream::connect(clear).unwrap()
        }),
        Route::new("proxy, regular expression", proxied, || {
            TcpStream::connect(ruled).unwrap()
        }),
    ];
    for _ in 0..ROUNDS {
        routes.iter_mut().for_each(Route::measure);
    }
    routes.iter().for_each(Route::print);
    proxies.heal(rule);
}
