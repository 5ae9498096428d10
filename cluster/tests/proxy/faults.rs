//! The effects of rules on proxied TCP streams, as real sockets observe them, and their healing.

use crate::suite::{eventually, tests};
use crate::wire::{Wire, is_silent, link, receive_text, resets_new_connection, send_text};
use cluster::network::{LinkRule, Network, RuleId};
use cluster::{Capabilities, Need};
use history::fault::{Distribution, PacketEffect, PacketMatch};
use std::io::{ErrorKind, Read, Write};
use std::net::TcpStream;
use std::time::{Duration, Instant};

tests![
    a_cut_blocks_all_data_until_it_is_healed,
    a_one_way_cut_does_not_affect_the_other_direction,
    a_new_connection_hangs_in_a_cut_and_works_when_it_is_healed,
    no_data_arrives_while_the_syn_ack_is_blocked,
    a_connection_abandoned_during_a_cut_is_never_delivered,
    a_cut_blocks_data_in_flight,
    a_cut_blocks_the_fin,
    overlapping_cuts_each_count_and_block_until_the_last_is_healed,
    a_delay_slows_data_and_keeps_its_order,
    a_rate_limit_slows_the_stream,
    a_stuttering_stream_is_delayed_but_complete,
    held_data_arrives_in_order_when_the_rule_is_healed,
    holding_the_third_message_also_blocks_later_data,
    a_reset_reaches_both_ends,
    a_flipped_bit_reaches_the_program,
    client_links_can_be_cut_separately,
    unsupported_effects_are_refused_with_a_reason,
    random_choices_depend_on_the_seed,
];

fn rule(from: &str, to: &str, effect: PacketEffect) -> LinkRule {
    LinkRule {
        links: vec![link(from, to)],
        matching: None,
        effect: effect.into(),
    }
}

fn cut(network: &Network, links: &[(&str, &str)]) -> RuleId {
    let links: Vec<_> = links.iter().map(|(from, to)| link(from, to)).collect();
    network.cut(&links).unwrap()
}

fn dropped(network: &Network, rule: &RuleId) -> u64 {
    network.rule(rule).total(|link| link.dropped).packets
}

fn a_cut_blocks_all_data_until_it_is_healed() {
    let wire = Wire::new(11);
    let (mut ours, mut theirs) = wire.connection("n1");
    let rule = cut(&wire.network, &[("n1", "n2"), ("n2", "n1")]);
    send_text(&mut ours, "one ");
    send_text(&mut theirs, "back");
    eventually("both were dropped", || {
        let counters = wire.network.rule(&rule);
        counters.links.iter().all(|link| link.dropped.packets > 0)
    });
    send_text(&mut ours, "two");
    assert!(is_silent(&ours) && is_silent(&theirs));
    let counters = wire.network.heal(rule);
    assert!(counters.links.iter().all(|link| link.matched == link.dropped));
    assert_eq!(receive_text(&mut theirs, 7), "one two");
    assert_eq!(receive_text(&mut ours, 4), "back");
    let links = wire.network.links();
    let of = |from: &str| links.iter().find(|link| link.from == from && link.to != "client");
    assert!(of("n1").unwrap().dropped > 0 && of("n2").unwrap().dropped > 0);
}

fn a_one_way_cut_does_not_affect_the_other_direction() {
    let wire = Wire::new(12);
    let (mut ours, mut theirs) = wire.connection("n1");
    let rule = cut(&wire.network, &[("n1", "n2")]);
    send_text(&mut ours, "unheard");
    eventually("it was dropped", || dropped(&wire.network, &rule) > 0);
    send_text(&mut theirs, "heard");
    assert_eq!(receive_text(&mut ours, 5), "heard");
    assert!(is_silent(&theirs));
    wire.network.heal(rule);
    assert_eq!(receive_text(&mut theirs, 7), "unheard");
}

fn a_new_connection_hangs_in_a_cut_and_works_when_it_is_healed() {
    let wire = Wire::new(13);
    let rule = cut(&wire.network, &[("n1", "n2")]);
    let mut ours = wire.dial("n1");
    send_text(&mut ours, "anybody?");
    eventually("the question was dropped", || dropped(&wire.network, &rule) > 0);
    wire.server.set_nonblocking(true).unwrap();
    let nobody = wire.server.accept().unwrap_err();
    assert_eq!(nobody.kind(), ErrorKind::WouldBlock);
    wire.server.set_nonblocking(false).unwrap();
    assert!(is_silent(&ours), "it is neither refused nor reset");
    wire.network.heal(rule);
    let mut theirs = wire.accept();
    assert_eq!(receive_text(&mut theirs, 8), "anybody?");
    send_text(&mut theirs, "yes");
    assert_eq!(receive_text(&mut ours, 3), "yes");
}

fn no_data_arrives_while_the_syn_ack_is_blocked() {
    let wire = Wire::new(14);
    let rule = cut(&wire.network, &[("n2", "n1")]);
    let mut ours = wire.dial("n1");
    send_text(&mut ours, "do it");
    let mut theirs = wire.accept();
    eventually("the answer was dropped", || dropped(&wire.network, &rule) > 0);
    assert!(is_silent(&theirs));
    wire.network.heal(rule);
    assert_eq!(receive_text(&mut theirs, 5), "do it");
}

fn a_connection_abandoned_during_a_cut_is_never_delivered() {
    let wire = Wire::new(15);
    let rule = cut(&wire.network, &[("n1", "n2")]);
    let mut gave_up = wire.dial("n1");
    send_text(&mut gave_up, "do it");
    eventually("it was dropped", || dropped(&wire.network, &rule) > 0);
    drop(gave_up);
    // The next connection is dialled after the first was closed, so its dropped SYN shows that the proxy has
    // seen the close.
    let mut next = wire.dial("n1");
    eventually("it was dropped too", || dropped(&wire.network, &rule) > 1);
    wire.network.heal(rule);
    send_text(&mut next, "or not");
    let mut theirs = wire.accept();
    assert_eq!(receive_text(&mut theirs, 6), "or not");
}

fn a_cut_blocks_data_in_flight() {
    let wire = Wire::new(16);
    let (mut ours, mut theirs) = wire.connection("n1");
    // Long enough to install the cut, even if the machine stalls.
    let late = wire.network.install(&rule("n1", "n2", delay(3000, 0))).unwrap();
    send_text(&mut ours, "under way");
    eventually("the data is delayed", || {
        wire.network.rule(&late).total(|link| link.delayed).packets > 0
    });
    let swallow = cut(&wire.network, &[("n1", "n2")]);
    eventually("it was dropped", || dropped(&wire.network, &swallow) > 0);
    assert!(is_silent(&theirs));
    wire.network.heal(late);
    wire.network.heal(swallow);
    assert_eq!(receive_text(&mut theirs, 9), "under way");
}

fn a_cut_blocks_the_fin() {
    let wire = Wire::new(17);
    let (ours, mut theirs) = wire.connection("n1");
    let rule = cut(&wire.network, &[("n1", "n2")]);
    drop(ours);
    eventually("its end was dropped", || dropped(&wire.network, &rule) > 0);
    assert!(is_silent(&theirs));
    wire.network.heal(rule);
    assert_eq!(theirs.read(&mut [0]).unwrap(), 0);
}

fn overlapping_cuts_each_count_and_block_until_the_last_is_healed() {
    let wire = Wire::new(18);
    let (mut ours, mut theirs) = wire.connection("n1");
    let first = cut(&wire.network, &[("n1", "n2")]);
    let second = cut(&wire.network, &[("n1", "n2"), ("n2", "n1")]);
    send_text(&mut ours, "wait");
    eventually("both counted it", || {
        dropped(&wire.network, &first) > 0 && dropped(&wire.network, &second) > 0
    });
    wire.network.heal(first);
    assert!(is_silent(&theirs));
    wire.network.heal(second);
    assert_eq!(receive_text(&mut theirs, 4), "wait");
}

fn delay(mean_ms: u64, jitter_ms: u64) -> PacketEffect {
    PacketEffect::Delay {
        mean_ms,
        jitter_ms,
        distribution: Distribution::Uniform,
    }
}

fn a_delay_slows_data_and_keeps_its_order() {
    let wire = Wire::new(19);
    let (mut ours, mut theirs) = wire.connection("n1");
    let slow = wire.network.install(&rule("n1", "n2", delay(200, 0))).unwrap();
    let begun = Instant::now();
    send_text(&mut ours, "slow");
    assert_eq!(receive_text(&mut theirs, 4), "slow");
    assert!(begun.elapsed() >= Duration::from_millis(200));
    send_text(&mut theirs, "fast");
    assert_eq!(receive_text(&mut ours, 4), "fast");
    assert_eq!(wire.network.heal(slow).total(|link| link.delayed).packets, 1);
    // Each chunk gets a different delay, but the stream must stay in order.
    let jitter = wire.network.install(&rule("n1", "n2", delay(10, 10))).unwrap();
    let words: String = (100..200).map(|number| number.to_string()).collect();
    for word in words.as_bytes().chunks(3) {
        ours.write_all(word).unwrap();
    }
    assert_eq!(receive_text(&mut theirs, words.len()), words);
    assert!(wire.network.heal(jitter).total(|link| link.delayed).packets > 0);
}

fn a_rate_limit_slows_the_stream() {
    let wire = Wire::new(20);
    let (mut ours, mut theirs) = wire.connection("n1");
    let slow = PacketEffect::Rate {
        kilobytes_per_second: 100,
    };
    let slow = wire.network.install(&rule("n1", "n2", slow)).unwrap();
    let begun = Instant::now();
    let sent = vec![b'x'; 50_000];
    ours.write_all(&sent).unwrap();
    assert_eq!(receive_text(&mut theirs, sent.len()).as_bytes(), sent);
    assert!(
        begun.elapsed() >= Duration::from_millis(450),
        "{:?}",
        begun.elapsed()
    );
    assert!(wire.network.heal(slow).total(|link| link.delayed).packets > 20);
    eventually("the data is faster than the rate", || {
        let begun = Instant::now();
        ours.write_all(&sent).unwrap();
        assert_eq!(receive_text(&mut theirs, sent.len()).as_bytes(), sent);
        begun.elapsed() < Duration::from_millis(450)
    });
}

fn a_stuttering_stream_is_delayed_but_complete() {
    let wire = Wire::new(22);
    let (mut ours, mut theirs) = wire.connection("n1");
    let stutter = PacketEffect::Stutter {
        stalled_ms: 20,
        flowing_ms: 20,
    };
    let stutter = wire.network.install(&rule("n1", "n2", stutter)).unwrap();
    let words: String = (100..200).map(|number| number.to_string()).collect();
    for word in words.as_bytes().chunks(3) {
        ours.write_all(word).unwrap();
        std::thread::sleep(Duration::from_millis(2));
    }
    assert_eq!(receive_text(&mut theirs, words.len()), words);
    let counters = wire.network.heal(stutter);
    assert!(counters.total(|link| link.delayed).packets > 0);
}

fn held_data_arrives_in_order_when_the_rule_is_healed() {
    let wire = Wire::new(21);
    let (mut ours, mut theirs) = wire.connection("n1");
    let hold = wire
        .network
        .install(&rule("n1", "n2", PacketEffect::Hold))
        .unwrap();
    let held = |chunks| {
        eventually("they are held", || {
            wire.network.rule(&hold).total(|link| link.held).packets == chunks
        });
    };
    send_text(&mut ours, "one ");
    held(1);
    send_text(&mut ours, "two ");
    held(2);
    assert!(is_silent(&theirs));
    wire.network.heal(hold);
    assert_eq!(receive_text(&mut theirs, 8), "one two ");
}

fn holding_the_third_message_also_blocks_later_data() {
    let wire = Wire::new(22);
    let (mut ours, mut theirs) = wire.connection("n1");
    let third = LinkRule {
        links: vec![link("n1", "n2")],
        matching: Some(PacketMatch {
            payload: "acc.pt".to_owned(),
            from: 3,
            count: Some(1),
        }),
        effect: PacketEffect::Hold.into(),
    };
    let third = wire.network.install(&third).unwrap();
    let matches = wire.network.matched(&third);
    for number in 1..=2 {
        send_text(&mut ours, &format!("accept {number};"));
        assert_eq!(receive_text(&mut theirs, 9), format!("accept {number};"));
    }
    assert!(!matches.has_changed().unwrap_or(false) || *matches.borrow() == 0);
    send_text(&mut ours, "accept 3;");
    eventually("it is held", || *matches.borrow() == 1);
    send_text(&mut ours, "other;");
    eventually("the later data has passed the rules", || {
        let links = wire.network.links();
        links
            .iter()
            .any(|link| link.from == "n1" && link.to == "n2" && link.packets == 5)
    });
    assert!(is_silent(&theirs), "a stream has an order");
    wire.network.heal(third);
    assert_eq!(receive_text(&mut theirs, 15), "accept 3;other;");
}

fn is_reset(stream: &mut TcpStream) -> bool {
    let read = stream.read(&mut [0]);
    read.is_err_and(|why| why.kind() == ErrorKind::ConnectionReset)
}

fn a_reset_reaches_both_ends() {
    let wire = Wire::new(23);
    let (mut ours, mut theirs) = wire.connection("n1");
    let (mut other, mut other_theirs) = wire.connection("client");
    let reset = rule("n1", "n2", PacketEffect::Reset { percent: 100 });
    let reset = wire.network.install(&reset).unwrap();
    send_text(&mut ours, "boom");
    assert!(is_reset(&mut ours) && is_reset(&mut theirs));
    assert!(
        resets_new_connection(&wire.network),
        "a new connection is refused"
    );
    assert_eq!(wire.network.heal(reset).total(|link| link.reset).packets, 2);
    send_text(&mut other, "unharmed");
    assert_eq!(receive_text(&mut other_theirs, 8), "unharmed");
    let (mut ours, mut theirs) = wire.connection("n1");
    send_text(&mut ours, "healed");
    assert_eq!(receive_text(&mut theirs, 6), "healed");
}

fn a_flipped_bit_reaches_the_program() {
    let wire = Wire::new(24);
    let (mut ours, mut theirs) = wire.connection("n1");
    let flip = PacketEffect::Corrupt {
        percent: 100,
        past_checksum: true,
    };
    let flip = wire.network.install(&rule("n1", "n2", flip)).unwrap();
    ours.write_all(&[0; 100]).unwrap();
    let mut received = [0; 100];
    theirs.read_exact(&mut received).unwrap();
    let flipped: u32 = received.iter().map(|byte| byte.count_ones()).sum();
    let corrupted = wire.network.heal(flip).total(|link| link.corrupted).packets;
    assert_eq!((flipped, corrupted), (3, 1));
}

fn client_links_can_be_cut_separately() {
    let wire = Wire::new(25);
    let (mut ours, mut theirs) = wire.connection("n1");
    let (mut client, mut client_theirs) = wire.connection("client");
    let rule = cut(&wire.network, &[("client", "n2")]);
    send_text(&mut client, "unheard");
    eventually("it was dropped", || dropped(&wire.network, &rule) > 0);
    send_text(&mut ours, "heard");
    assert_eq!(receive_text(&mut theirs, 5), "heard");
    assert!(is_silent(&client_theirs));
    wire.network.heal(rule);
    assert_eq!(receive_text(&mut client_theirs, 7), "unheard");
}

fn unsupported_effects_are_refused_with_a_reason() {
    let wire = Wire::new(26);
    let impossible = [
        (
            PacketEffect::Loss {
                percent: 50,
                burst: 1,
            },
            "losses",
        ),
        (PacketEffect::Duplicate { percent: 50 }, "twice"),
        (
            PacketEffect::Reorder {
                percent: 50,
                gap_packets: 1,
            },
            "reordered",
        ),
        (
            PacketEffect::Corrupt {
                percent: 50,
                past_checksum: false,
            },
            "checksum",
        ),
    ];
    for (effect, word) in impossible {
        let reason = wire
            .network
            .backend()
            .info()
            .obstacle(Need::PacketEffect(effect))
            .unwrap();
        assert!(reason.contains(word), "{reason}");
        let refused = wire.network.install(&rule("n1", "n2", effect)).unwrap_err();
        assert!(refused.to_string().contains("--network switch"), "{refused}");
    }
}

fn random_choices_depend_on_the_seed() {
    /// For each message, whether it arrived. The other messages caused a reset.
    fn delivered(seed: u64) -> Vec<bool> {
        let wire = Wire::new(seed);
        let mut reset = rule("n1", "n2", PacketEffect::Reset { percent: 30 });
        reset.matching = Some(PacketMatch {
            payload: "x".to_owned(),
            from: 1,
            count: None,
        });
        let reset = wire.network.install(&reset).unwrap();
        let comes_through = |_| {
            let (mut ours, mut theirs) = wire.connection("n1");
            send_text(&mut ours, "x");
            theirs.read_exact(&mut [0]).is_ok()
        };
        let delivered: Vec<_> = (0..30).map(comes_through).collect();
        let resets = wire.network.heal(reset).total(|link| link.reset).packets;
        assert_eq!(
            resets,
            delivered.iter().filter(|through| !**through).count() as u64
        );
        delivered
    }
    assert_eq!(delivered(31), delivered(31));
    assert_ne!(delivered(31), delivered(32));
}
