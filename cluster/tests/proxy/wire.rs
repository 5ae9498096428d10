//! Test helpers for both ends of a connection through a proxy.

use cluster::network::Network;
use std::io::{Read, Write};
use std::net::{TcpListener, TcpStream};
use std::time::Duration;

pub const PORT: u16 = 7001;

pub fn names(count: usize) -> Vec<String> {
    (1..=count).map(|i| format!("n{i}")).collect()
}

pub fn link(from: &str, to: &str) -> (String, String) {
    (from.to_owned(), to.to_owned())
}

/// A proxy network with two nodes and the client, and a listener in place of the second node.
pub struct Wire {
    pub network: Network,
    pub server: TcpListener,
}

impl Wire {
    pub fn new(seed: u64) -> Wire {
        let network = Network::start_proxies(
            &names(2),
            &[vec![PORT], vec![PORT]],
            cluster::network::Addressing::Real,
            seed,
        )
        .unwrap();
        let server = TcpListener::bind((network.address("n2", "n2"), PORT)).unwrap();
        network.open("n2");
        Wire { network, server }
    }

    /// Connects from the endpoint `from` to the second node.
    pub fn dial(&self, from: &str) -> TcpStream {
        with_timeout(TcpStream::connect((self.network.address(from, "n2"), PORT)).unwrap())
    }

    pub fn accept(&self) -> TcpStream {
        with_timeout(self.server.accept().unwrap().0)
    }

    /// Opens a connection, and returns the dialer's end and the second node's end. It first sends a byte each
    /// way, because `connect` returns as soon as the proxy has accepted, before the connection is complete.
    pub fn connection(&self, from: &str) -> (TcpStream, TcpStream) {
        let mut ours = self.dial(from);
        let mut theirs = self.accept();
        send_text(&mut ours, "?");
        assert_eq!(receive_text(&mut theirs, 1), "?");
        send_text(&mut theirs, "!");
        assert_eq!(receive_text(&mut ours, 1), "!");
        (ours, theirs)
    }
}

fn with_timeout(stream: TcpStream) -> TcpStream {
    stream.set_nodelay(true).unwrap();
    stream.set_read_timeout(Some(Duration::from_secs(20))).unwrap();
    stream
}

pub fn send_text(stream: &mut TcpStream, words: &str) {
    stream.write_all(words.as_bytes()).unwrap();
}

pub fn receive_text(stream: &mut TcpStream, bytes: usize) -> String {
    let mut received = vec![0; bytes];
    stream.read_exact(&mut received).unwrap();
    String::from_utf8(received).unwrap()
}

/// Whether there is nothing to read, and the connection is open.
pub fn is_silent(stream: &TcpStream) -> bool {
    stream.set_nonblocking(true).unwrap();
    let peeked = stream.peek(&mut [0]);
    stream.set_nonblocking(false).unwrap();
    peeked.is_err_and(|why| why.kind() == std::io::ErrorKind::WouldBlock)
}

/// Whether a new connection from n1 to n2 is reset, which may happen before `connect` returns.
pub fn resets_new_connection(network: &Network) -> bool {
    let stream = TcpStream::connect((network.address("n1", "n2"), PORT));
    let read = stream.and_then(|stream| with_timeout(stream).read(&mut [0]));
    read.is_err_and(|why| why.kind() == std::io::ErrorKind::ConnectionReset)
}
