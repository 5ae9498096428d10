//! The effects of rules on real traffic, as the endpoints' kernels observe them, and their healing.

use crate::network::{PORT, in_namespace_of, is_empty, link, names, receive, udp_socket};
use crate::suite::{eventually, tests};
use cluster::network::{LinkRule, Network, RuleId, Traffic};
use history::fault::{Distribution, PacketEffect, PacketMatch};
use std::collections::BTreeSet;
use std::io::{ErrorKind, Read, Write};
use std::net::{TcpListener, TcpStream, UdpSocket};
use std::time::{Duration, Instant};

tests![
    losses_are_counted_and_the_same_for_the_same_seed,
    a_delay_affects_only_matching_packets,
    a_duplicate_arrives_twice,
    a_packet_that_is_held_back_is_overtaken,
    a_corrupted_packet_is_discarded_by_the_receiving_kernel,
    a_corruption_past_the_checksum_reaches_the_program,
    tcp_recovers_from_corruption_and_loss,
    a_rate_limit_delays_packets_and_drops_those_beyond_its_queue,
    a_stuttering_link_delays_some_packets_and_keeps_their_order,
    held_traffic_arrives_in_order_when_the_rule_is_healed,
    holding_the_third_message_notifies_a_subscriber,
    a_reset_reaches_both_ends,
    an_out_of_sequence_reset_reaches_both_ends,
    a_reset_during_the_handshake_refuses_the_connection,
    faults_work_on_links_of_the_client,
    delayed_fragments_are_reassembled,
];

fn rule(from: &str, to: &str, payload: Option<&str>, effect: PacketEffect) -> LinkRule {
    let matching = payload.map(|payload| PacketMatch {
        payload: payload.to_owned(),
        from: 1,
        count: None,
    });
    LinkRule {
        links: vec![link(from, to)],
        matching,
        effect: effect.into(),
    }
}

fn install(network: &Network, effect: PacketEffect) -> RuleId {
    network.install(&rule("n1", "n2", None, effect)).unwrap()
}

fn constant(ms: u64) -> PacketEffect {
    PacketEffect::Delay {
        mean_ms: ms,
        jitter_ms: 0,
        distribution: Distribution::Uniform,
    }
}

fn matched(network: &Network, rule: &RuleId) -> u64 {
    network.rule(rule).total(|link| link.matched).packets
}

/// A network of two nodes, each with a UDP socket.
fn pair(seed: u64) -> (Network, UdpSocket, UdpSocket) {
    let network = Network::start(&names(2), seed).unwrap();
    let [one, two] = ["n1", "n2"].map(|host| udp_socket(&network, host));
    one.connect((network.ip("n2"), PORT)).unwrap();
    (network, one, two)
}

/// Opens a TCP connection between two endpoints, and returns both ends.
fn connection(network: &Network, from: &str, to: &str) -> (TcpStream, TcpStream) {
    let ip = network.ip(to);
    let server = in_namespace_of(network, to, || TcpListener::bind((ip, 0)).unwrap());
    let address = server.local_addr().unwrap();
    let client = in_namespace_of(network, from, || TcpStream::connect(address).unwrap());
    let (server, _) = server.accept().unwrap();
    for end in [&client, &server] {
        end.set_nodelay(true).unwrap();
        end.set_read_timeout(Some(Duration::from_secs(20))).unwrap();
    }
    (client, server)
}

fn read(stream: &mut TcpStream, bytes: usize) -> String {
    let mut buffer = vec![0; bytes];
    stream.read_exact(&mut buffer).unwrap();
    String::from_utf8(buffer).unwrap()
}

/// Reads a counter of an endpoint's network stack, such as `Udp InCsumErrors`.
fn kernel_counter(network: &Network, host: &str, protocol: &str, counter: &str) -> u64 {
    let text = in_namespace_of(network, host, || {
        std::fs::read_to_string("/proc/thread-self/net/snmp").unwrap()
    });
    let mut lines = text
        .lines()
        .filter(|line| line.starts_with(&format!("{protocol}:")));
    let (names, values) = (lines.next().unwrap(), lines.next().unwrap());
    let mut pairs = names.split(' ').zip(values.split(' '));
    pairs
        .find(|(name, _)| *name == counter)
        .unwrap()
        .1
        .parse()
        .unwrap()
}

fn losses_are_counted_and_the_same_for_the_same_seed() {
    let arrived = |seed| -> BTreeSet<String> {
        let (network, one, two) = pair(seed);
        let rule = install(
            &network,
            PacketEffect::Loss {
                percent: 30,
                burst: 1,
            },
        );
        for number in 0..200 {
            one.send(number.to_string().as_bytes()).unwrap();
        }
        eventually("all were seen", || matched(&network, &rule) == 200);
        let lost = network.heal(rule).links[0].dropped.packets;
        let arrived: BTreeSet<_> = (0..200 - lost).map(|_| receive(&two).1).collect();
        assert!(is_empty(&two));
        assert!((20..=120).contains(&lost), "{lost}");
        one.send(b"healed").unwrap();
        assert_eq!(receive(&two).1, "healed");
        arrived
    };
    let first = arrived(5);
    assert_eq!(first, arrived(5));
    assert_ne!(first, arrived(6));
}

fn a_delay_affects_only_matching_packets() {
    let (network, one, two) = pair(1);
    // Long enough to send the next packet, even if the machine stalls.
    let slow = rule("n1", "n2", Some("slow"), constant(2000));
    let slow = network.install(&slow).unwrap();
    let begun = Instant::now();
    one.send(b"slow").unwrap();
    one.send(b"fast").unwrap();
    assert_eq!(receive(&two).1, "fast");
    assert_eq!(receive(&two).1, "slow");
    assert!(begun.elapsed() >= Duration::from_millis(2000));
    let begun = Instant::now();
    one.send(b"slow and under way").unwrap();
    eventually("it is under way", || matched(&network, &slow) == 2);
    assert_eq!(network.heal(slow).links[0].delayed.packets, 2);
    one.send(b"slow no more").unwrap();
    assert_eq!(receive(&two).1, "slow no more");
    assert_eq!(receive(&two).1, "slow and under way");
    assert!(begun.elapsed() >= Duration::from_millis(2000));
}

fn a_duplicate_arrives_twice() {
    let (network, one, two) = pair(1);
    let rule = install(&network, PacketEffect::Duplicate { percent: 100 });
    one.send(b"twice").unwrap();
    assert_eq!([receive(&two).1, receive(&two).1], ["twice", "twice"]);
    let bytes = 20 + 8 + 5;
    assert_eq!(
        network.heal(rule).links[0].duplicated,
        Traffic { packets: 1, bytes }
    );
    one.send(b"once").unwrap();
    assert_eq!(receive(&two).1, "once");
    assert!(is_empty(&two));
}

fn a_packet_that_is_held_back_is_overtaken() {
    let (network, one, two) = pair(3);
    let effect = PacketEffect::Reorder {
        percent: 20,
        gap_packets: 3,
    };
    let rule = install(&network, effect);
    let sent: Vec<_> = (100..150).map(|number| number.to_string()).collect();
    for number in &sent {
        one.send(number.as_bytes()).unwrap();
    }
    let mut arrived: Vec<_> = sent.iter().map(|_| receive(&two).1).collect();
    assert_ne!(arrived, sent);
    assert!(network.heal(rule).links[0].reordered.packets > 0);
    arrived.sort();
    assert_eq!(arrived, sent);
}

fn corruption(percent: u8, past_checksum: bool) -> PacketEffect {
    PacketEffect::Corrupt {
        percent,
        past_checksum,
    }
}

fn a_corrupted_packet_is_discarded_by_the_receiving_kernel() {
    let (network, one, two) = pair(1);
    let rule = install(&network, corruption(100, false));
    for _ in 0..50 {
        one.send(b"some datagram").unwrap();
    }
    eventually("the kernel has found 50 wrong checksums", || {
        kernel_counter(&network, "n2", "Udp", "InCsumErrors") == 50
    });
    assert!(is_empty(&two));
    assert_eq!(network.heal(rule).links[0].corrupted.packets, 50);
    one.send(b"sound").unwrap();
    assert_eq!(receive(&two).1, "sound");
}

fn a_corruption_past_the_checksum_reaches_the_program() {
    let (network, one, two) = pair(1);
    let of_datagrams = rule("n1", "n2", Some("datagram"), corruption(100, true));
    let rule = install(&network, corruption(100, true));
    let sent = b"some datagram";
    one.send(sent).unwrap();
    let mut buffer = [0; 64];
    let bytes = two.recv(&mut buffer).unwrap();
    let flipped: u32 = buffer[..bytes]
        .iter()
        .zip(sent)
        .map(|(is, was)| (is ^ was).count_ones())
        .sum();
    assert_eq!((bytes, flipped), (sent.len(), 3));
    assert_eq!(kernel_counter(&network, "n2", "Udp", "InCsumErrors"), 0);
    network.heal(rule);
    let (mut client, mut server) = connection(&network, "n1", "n2");
    let rule = network.install(&of_datagrams).unwrap();
    client.write_all(sent).unwrap();
    server.read_exact(&mut buffer[..sent.len()]).unwrap();
    assert_ne!(&buffer[..sent.len()], sent, "TCP does not detect it either");
    assert!(network.heal(rule).links[0].corrupted.packets >= 1);
}

fn tcp_recovers_from_corruption_and_loss() {
    let network = Network::start(&names(2), 9).unwrap();
    let (mut client, mut server) = connection(&network, "n1", "n2");
    let corrupt = install(&network, corruption(5, false));
    let loss = install(&network, PacketEffect::Loss { percent: 5, burst: 2 });
    let text: Vec<u8> = (0..300_000_u32).flat_map(u32::to_be_bytes).collect();
    let expected = text.clone();
    let sender = std::thread::spawn(move || {
        client.write_all(&text).unwrap();
        client
    });
    let mut arrived = vec![0; expected.len()];
    server.read_exact(&mut arrived).unwrap();
    assert!(arrived == expected, "what arrives is what was sent");
    drop(sender.join().unwrap());
    let corrupted = network.heal(corrupt).links[0].corrupted.packets;
    let lost = network.heal(loss).links[0].dropped.packets;
    assert!(corrupted > 0 && lost > 0, "{corrupted} corrupted, {lost} lost");
    assert!(kernel_counter(&network, "n1", "Tcp", "RetransSegs") > 0);
    assert!(kernel_counter(&network, "n2", "Tcp", "InCsumErrors") > 0);
}

fn a_rate_limit_delays_packets_and_drops_those_beyond_its_queue() {
    let (network, one, two) = pair(1);
    let rule = install(
        &network,
        PacketEffect::Rate {
            kilobytes_per_second: 2,
        },
    );
    let begun = Instant::now();
    for _ in 0..100 {
        one.send(&[b'x'; 72]).unwrap();
    }
    eventually("all were seen", || matched(&network, &rule) == 100);
    let counters = network.rule(&rule);
    let (late, dropped) = (counters.links[0].delayed, counters.links[0].dropped);
    assert!(
        late.packets > 0 && late.packets + dropped.packets < 100,
        "some pass at once"
    );
    assert!(dropped.packets > 0, "10000 bytes do not fit into half a second");
    for _ in 0..100 - dropped.packets {
        receive(&two);
    }
    assert!(begun.elapsed() >= Duration::from_secs_f64(late.bytes as f64 / 2_000.0));
    network.heal(rule);
    one.send(b"free").unwrap();
    assert_eq!(receive(&two).1, "free");
}

fn a_stuttering_link_delays_some_packets_and_keeps_their_order() {
    let (network, one, two) = pair(1);
    let (stalled_ms, flowing_ms) = (20, 20);
    let rule = install(
        &network,
        PacketEffect::Stutter {
            stalled_ms,
            flowing_ms,
        },
    );
    for number in 0..100 {
        one.send(number.to_string().as_bytes()).unwrap();
        std::thread::sleep(Duration::from_millis(2));
    }
    for number in 0..100 {
        assert_eq!(receive(&two).1, number.to_string());
    }
    let counters = network.heal(rule);
    let (seen, late) = (
        counters.links[0].matched.packets,
        counters.links[0].delayed.packets,
    );
    assert_eq!(seen, 100);
    assert!(late > 0 && late < 100, "{late} of {seen} were late");
    one.send(b"free").unwrap();
    assert_eq!(receive(&two).1, "free");
}

fn held_traffic_arrives_in_order_when_the_rule_is_healed() {
    let (network, one, two) = pair(1);
    let rule = install(&network, PacketEffect::Hold);
    for number in 0..10 {
        one.send(number.to_string().as_bytes()).unwrap();
    }
    eventually("all are held", || network.rule(&rule).links[0].held.packets == 10);
    assert!(is_empty(&two));
    two.send_to(b"back", (network.ip("n1"), PORT)).unwrap();
    assert_eq!(receive(&one).1, "back");
    assert_eq!(network.heal(rule).links[0].held.packets, 10);
    for number in 0..10 {
        assert_eq!(receive(&two).1, number.to_string());
    }
}

fn holding_the_third_message_notifies_a_subscriber() {
    let network = Network::start(&names(2), 1).unwrap();
    let (mut client, mut server) = connection(&network, "n1", "n2");
    let mut third = rule("n1", "n2", None, PacketEffect::Hold);
    third.matching = Some(PacketMatch {
        payload: "acc[a-z]+t".to_owned(),
        from: 3,
        count: Some(1),
    });
    let rule = network.install(&third).unwrap();
    let mut matches = network.matched(&rule);
    for message in ["accept 1", "accept 2"] {
        client.write_all(message.as_bytes()).unwrap();
        assert_eq!(read(&mut server, 8), message);
    }
    assert_eq!(*matches.borrow_and_update(), 0);
    client.write_all(b"accept 3").unwrap();
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_time()
        .build()
        .unwrap();
    runtime.block_on(async {
        let matched_once = matches.wait_for(|packets| *packets >= 1);
        tokio::time::timeout(Duration::from_secs(10), matched_once)
            .await
            .unwrap()
            .unwrap();
    });
    // TCP keeps retransmitting the message, and each retransmission is held too.
    eventually("a retransmission is held too", || {
        network.rule(&rule).links[0].held.packets >= 2
    });
    server.set_nonblocking(true).unwrap();
    assert_eq!(
        server.read(&mut [0; 8]).unwrap_err().kind(),
        ErrorKind::WouldBlock
    );
    server.set_nonblocking(false).unwrap();
    server.write_all(b"are you there?").unwrap();
    assert_eq!(read(&mut client, 14), "are you there?");
    network.heal(rule);
    assert_eq!(read(&mut server, 8), "accept 3");
    assert!(
        runtime
            .block_on(matches.wait_for(|packets| *packets > 1_000_000))
            .is_err()
    );
}

fn a_reset_reaches_both_ends() {
    let network = Network::start(&names(2), 1).unwrap();
    let (mut client, mut server) = connection(&network, "n1", "n2");
    let (mut other_client, mut other_server) = connection(&network, "n1", "n2");
    let rule = network
        .install(&rule(
            "n1",
            "n2",
            Some("bye"),
            PacketEffect::Reset { percent: 100 },
        ))
        .unwrap();
    client.write_all(b"bye").unwrap();
    for end in [&mut client, &mut server] {
        assert_eq!(
            end.read(&mut [0; 8]).unwrap_err().kind(),
            ErrorKind::ConnectionReset
        );
    }
    assert_eq!(network.rule(&rule).links[0].reset.packets, 1);
    other_client.write_all(b"hello").unwrap();
    assert_eq!(read(&mut other_server, 5), "hello", "the other connection lives");
    network.heal(rule);
    other_client.write_all(b"bye").unwrap();
    assert_eq!(read(&mut other_server, 3), "bye");
}

fn an_out_of_sequence_reset_reaches_both_ends() {
    let network = Network::start(&names(2), 1).unwrap();
    let (mut client, mut server) = connection(&network, "n1", "n2");
    let drop = network
        .install(&rule("n1", "n2", Some("lost"), PacketEffect::Drop))
        .unwrap();
    client.write_all(b"lost").unwrap();
    eventually("it is lost", || network.rule(&drop).links[0].dropped.packets > 0);
    let reset = network
        .install(&rule(
            "n1",
            "n2",
            Some("bye"),
            PacketEffect::Reset { percent: 100 },
        ))
        .unwrap();
    client.write_all(b"bye").unwrap();
    for end in [&mut client, &mut server] {
        assert_eq!(
            end.read(&mut [0; 8]).unwrap_err().kind(),
            ErrorKind::ConnectionReset
        );
    }
    network.heal(drop);
    network.heal(reset);
}

fn a_reset_during_the_handshake_refuses_the_connection() {
    let network = Network::start(&names(2), 1).unwrap();
    let ip = network.ip("n2");
    let _server = in_namespace_of(&network, "n2", || TcpListener::bind((ip, PORT)).unwrap());
    let rule = install(&network, PacketEffect::Reset { percent: 100 });
    let refused = in_namespace_of(&network, "n1", || TcpStream::connect((ip, PORT)).unwrap_err());
    assert_eq!(refused.kind(), ErrorKind::ConnectionRefused);
    network.heal(rule);
    in_namespace_of(&network, "n1", || TcpStream::connect((ip, PORT)).unwrap());
}

fn faults_work_on_links_of_the_client() {
    let network = Network::start(&names(1), 1).unwrap();
    let (mut client, mut server) = connection(&network, "client", "n1");
    let hold = rule("n1", "client", Some("answer"), PacketEffect::Hold);
    let hold = network.install(&hold).unwrap();
    client.write_all(b"question").unwrap();
    assert_eq!(read(&mut server, 8), "question");
    server.write_all(b"answer").unwrap();
    eventually("the answer is held", || {
        network.rule(&hold).links[0].held.packets > 0
    });
    network.heal(hold);
    assert_eq!(read(&mut client, 6), "answer");
}

fn delayed_fragments_are_reassembled() {
    let (network, one, two) = pair(1);
    let delay = install(&network, constant(5));
    let twice = install(&network, PacketEffect::Duplicate { percent: 50 });
    let sent: Vec<u8> = (0..5000_u32).map(|number| number as u8).collect();
    one.send(&sent).unwrap();
    let mut buffer = vec![0; 6000];
    let bytes = two.recv(&mut buffer).unwrap();
    assert!(buffer[..bytes] == sent);
    assert_eq!(network.heal(delay).links[0].delayed.packets, 4);
    network.heal(twice);
}
