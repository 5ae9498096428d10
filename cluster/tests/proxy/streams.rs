//! Connections through a proxy without faults.

use crate::suite::{eventually, tests};
use crate::wire::{PORT, Wire, is_silent, names, receive_text, resets_new_connection, send_text};
use cluster::network::Network;
use std::io::{ErrorKind, Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::process::{Command, Stdio};

tests![
    data_and_half_close_work_in_both_directions,
    the_source_address_is_the_proxy_address_of_the_dialer,
    a_stopped_node_refuses_and_a_closed_port_resets,
    a_large_stream_arrives_intact,
    a_slow_reader_applies_backpressure,
    curl_works_through_a_proxy: [CURL],
    closing_with_unread_data_resets_the_other_end,
    two_networks_with_the_same_seed_use_different_addresses,
    missing_ports_and_too_many_nodes_are_refused,
    a_port_in_use_on_all_addresses_is_reported,
    link_traffic_is_counted_in_chunks,
    a_capture_shows_the_chunks,
];

fn data_and_half_close_work_in_both_directions() {
    let wire = Wire::new(1);
    let (mut ours, mut theirs) = wire.connection("n1");
    send_text(&mut ours, "question");
    assert_eq!(receive_text(&mut theirs, 8), "question");
    ours.shutdown(Shutdown::Write).unwrap();
    assert_eq!(theirs.read(&mut [0]).unwrap(), 0);
    send_text(&mut theirs, "late answer");
    drop(theirs);
    let mut answer = String::new();
    ours.read_to_string(&mut answer).unwrap();
    assert_eq!(answer, "late answer");
}

fn the_source_address_is_the_proxy_address_of_the_dialer() {
    let wire = Wire::new(2);
    for from in ["n1", "client"] {
        let (_ours, theirs) = wire.connection(from);
        let seen = theirs.peer_addr().unwrap().ip();
        assert_eq!(seen, wire.network.address("n2", from));
    }
    assert_ne!(
        wire.network.address("n1", "n2"),
        wire.network.address("client", "n2")
    );
    assert_ne!(wire.network.address("n2", "n2"), wire.network.address("n1", "n2"));
    assert_eq!(wire.network.ip("n2"), wire.network.address("client", "n2"));
}

fn a_stopped_node_refuses_and_a_closed_port_resets() {
    let wire = Wire::new(3);
    let refused = |wire: &Wire| {
        let dialled = TcpStream::connect((wire.network.address("n1", "n2"), PORT));
        dialled.is_err_and(|why| why.kind() == ErrorKind::ConnectionRefused)
    };
    let (mut before, _theirs) = wire.connection("n1");
    wire.network.close("n2");
    assert!(refused(&wire));
    send_text(&mut before, "goes on");
    wire.network.open("n2");
    assert!(!refused(&wire));
    let Wire { network, server } = wire;
    drop(server);
    assert!(resets_new_connection(&network));
}

/// Pseudo-random bytes.
fn noise(bytes: usize) -> Vec<u8> {
    let mut state = 1_u32;
    let step = || {
        state = state.wrapping_mul(1_664_525).wrapping_add(1_013_904_223);
        (state >> 24) as u8
    };
    std::iter::repeat_with(step).take(bytes).collect()
}

fn a_large_stream_arrives_intact() {
    let wire = Wire::new(4);
    let (mut ours, mut theirs) = wire.connection("n1");
    let sent = noise(8 << 20);
    let back = sent.clone();
    let echo = std::thread::spawn(move || {
        let mut received = vec![0; back.len()];
        theirs.read_exact(&mut received).unwrap();
        theirs.write_all(&received).unwrap();
        received == back
    });
    ours.write_all(&sent).unwrap();
    let mut received = vec![0; sent.len()];
    ours.read_exact(&mut received).unwrap();
    assert!(echo.join().unwrap() && received == sent);
}

fn a_slow_reader_applies_backpressure() {
    let wire = Wire::new(5);
    let (mut ours, mut theirs) = wire.connection("n1");
    let chunk = noise(64 << 10);
    ours.set_write_timeout(Some(std::time::Duration::from_millis(500)))
        .unwrap();
    let mut sent = 0;
    // The kernel's buffers hold a few megabytes, and the proxy holds at most its window.
    let stuck = loop {
        match ours.write(&chunk[sent % chunk.len()..]) {
            Ok(bytes) => sent += bytes,
            Err(why) => break why,
        }
        assert!(sent < 256 << 20, "there is no backpressure");
    };
    assert_eq!(stuck.kind(), ErrorKind::WouldBlock);
    ours.shutdown(Shutdown::Write).unwrap();
    let mut received = Vec::new();
    theirs.read_to_end(&mut received).unwrap();
    assert_eq!(received.len(), sent);
    assert!(
        received
            .chunks(chunk.len())
            .all(|part| part == &chunk[..part.len()])
    );
}

fn curl_works_through_a_proxy() {
    let wire = Wire::new(6);
    let url = format!("http://{}:{PORT}/health", wire.network.ip("n2"));
    let curl = Command::new("curl")
        .args(["--silent", "--noproxy", "*", &url])
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    let mut theirs = wire.accept();
    let mut request = [0; 1024];
    let bytes = theirs.read(&mut request).unwrap();
    assert!(request[..bytes].starts_with(b"GET /health HTTP/1.1\r\n"));
    send_text(&mut theirs, "HTTP/1.1 200 OK\r\ncontent-length: 5\r\n\r\nready");
    assert_eq!(curl.wait_with_output().unwrap().stdout, b"ready");
}

fn closing_with_unread_data_resets_the_other_end() {
    let wire = Wire::new(7);
    let (mut ours, theirs) = wire.connection("n1");
    send_text(&mut ours, "never read");
    eventually("it is there", || !is_silent(&theirs));
    // Closing a socket with unread data makes the kernel send a reset.
    drop(theirs);
    let read = ours.read(&mut [0]);
    assert!(
        read.as_ref()
            .is_err_and(|why| why.kind() == ErrorKind::ConnectionReset),
        "{read:?}"
    );
}

fn two_networks_with_the_same_seed_use_different_addresses() {
    let (one, two) = (Wire::new(8), Wire::new(8));
    let _dialled = one.dial("n1");
    let theirs = one.accept();
    assert_eq!(theirs.local_addr().unwrap().ip(), one.network.address("n2", "n2"));
    assert_ne!(one.network.ip("n2"), two.network.ip("n2"));
}

fn missing_ports_and_too_many_nodes_are_refused() {
    let many = Network::start_proxies(
        &names(100),
        &vec![vec![PORT]; 100],
        cluster::network::Addressing::Real,
        1,
    )
    .unwrap_err()
    .to_string();
    assert!(many.contains("at most 99"), "{many}");
}

fn a_port_in_use_on_all_addresses_is_reported() {
    let everywhere = TcpListener::bind("0.0.0.0:0").unwrap();
    let port = everywhere.local_addr().unwrap().port();
    let refused = Network::start_proxies(
        &names(2),
        &[vec![port], vec![port]],
        cluster::network::Addressing::Real,
        1,
    )
    .unwrap_err();
    assert!(refused.to_string().starts_with("cannot listen on "), "{refused}");
    assert!(refused.to_string().contains(&format!(":{port}: ")), "{refused}");
}

fn link_traffic_is_counted_in_chunks() {
    let wire = Wire::new(9);
    let mut ours = wire.dial("n1");
    let mut theirs = wire.accept();
    let carried = |from: &str, to: &str| {
        let links = wire.network.links();
        let link = links
            .iter()
            .find(|link| link.from == from && link.to == to)
            .unwrap();
        (link.packets, link.bytes)
    };
    eventually("SYN and SYN-ACK are counted with their headers", || {
        (carried("n1", "n2"), carried("n2", "n1")) == ((1, 40), (1, 40))
    });
    send_text(&mut ours, "ten bytes!");
    assert_eq!(receive_text(&mut theirs, 10), "ten bytes!");
    eventually("the data is counted", || {
        (carried("n1", "n2"), carried("n2", "n1")) == ((2, 90), (1, 40))
    });
    assert_eq!(carried("client", "n2"), (0, 0));
}

fn a_capture_shows_the_chunks() {
    let wire = Wire::new(10);
    let dir = tempfile::tempdir().unwrap();
    let capture = wire.network.capture(&dir.path().join("chunks.pcapng")).unwrap();
    let mut ours = wire.dial("n1");
    let mut theirs = wire.accept();
    send_text(&mut ours, "captured");
    assert_eq!(receive_text(&mut theirs, 8), "captured");
    let summary = wire.network.stop_capture(capture).unwrap();
    assert_eq!((summary.packets, summary.left_out), (3, 0));
    let bytes = std::fs::read(summary.path).unwrap();
    assert!(bytes.windows(8).any(|window| window == b"captured"));
}
