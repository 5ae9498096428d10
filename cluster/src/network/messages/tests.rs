//! Tests of the message network, with pipes in place of nodes.

use super::super::Network;
use super::super::link_rule::LinkRule;
use history::fault::PacketEffect;
use serde_json::{Value, json};
use std::io::{BufRead, BufReader, PipeReader};
use std::time::{Duration, Instant};

/// A message network with pipes in place of nodes.
struct TestNetwork {
    network: Network,
    stdins: Vec<BufReader<PipeReader>>,
}

impl TestNetwork {
    fn new(names: &[&str]) -> TestNetwork {
        let names: Vec<String> = names.iter().map(|name| (*name).to_owned()).collect();
        let network = Network::start_messages(&names, 1).unwrap();
        let stdins = (0..names.len()).map(|node| {
            let (reader, stdin) = std::io::pipe().unwrap();
            network.messages().unwrap().attach(node, stdin).unwrap();
            BufReader::new(reader)
        });
        TestNetwork {
            stdins: stdins.collect(),
            network,
        }
    }

    fn write_line(&self, node: usize, line: &str) {
        self.network
            .messages()
            .unwrap()
            .receive_line(node, line.as_bytes());
    }

    fn send(&self, node: usize, src: &str, dest: &str, body: &Value) {
        self.write_line(node, &json!({"src": src, "dest": dest, "body": body}).to_string());
    }

    fn receive(&mut self, node: usize) -> Value {
        let mut line = String::new();
        self.stdins[node].read_line(&mut line).unwrap();
        serde_json::from_str(&line).unwrap()
    }

    /// Waits until a link has the expected numbers of delivered and dropped packets. Polling is needed
    /// because a message is counted only after its delivery.
    fn expect_carried(&self, from: &str, to: &str, expected: (u64, u64)) {
        let deadline = Instant::now() + Duration::from_secs(10);
        while self.carried(from, to) != expected && Instant::now() < deadline {
            std::thread::sleep(Duration::from_millis(1));
        }
        assert_eq!(self.carried(from, to), expected);
    }

    fn carried(&self, from: &str, to: &str) -> (u64, u64) {
        let mut links = self.network.links().into_iter();
        let link = links.find(|link| link.from == from && link.to == to).unwrap();
        (link.packets, link.dropped)
    }
}

fn link(from: &str, to: &str) -> (String, String) {
    (from.to_owned(), to.to_owned())
}

#[test]
fn a_message_arrives_at_its_destination_and_is_counted() {
    let mut test = TestNetwork::new(&["n1", "n2"]);
    test.send(0, "n1", "n2", &json!({"type": "hello"}));
    let received = test.receive(1);
    assert_eq!(
        (&received["src"], &received["body"]["type"]),
        (&json!("n1"), &json!("hello"))
    );
    test.send(0, "n1", "n1", &json!({"type": "myself"}));
    assert_eq!(test.receive(0)["body"]["type"], "myself");
    test.expect_carried("n1", "n2", (1, 0));
}

#[test]
fn a_cut_applies_to_the_writing_node_regardless_of_src() {
    let mut test = TestNetwork::new(&["n1", "n2", "n3"]);
    let cut = test.network.cut(&[link("n1", "n2")]).unwrap();
    test.send(0, "c7", "n2", &json!({"type": "forwarded"}));
    test.send(0, "n3", "n2", &json!({"type": "lied"}));
    test.send(2, "n1", "n2", &json!({"type": "arrives"}));
    assert_eq!(test.receive(1)["body"]["type"], "arrives");
    test.send(1, "n2", "n1", &json!({"type": "back"}));
    assert_eq!(
        test.receive(0)["body"]["type"],
        "back",
        "the other direction is another link"
    );
    let counters = test.network.heal(cut);
    assert_eq!(counters.total(|link| link.dropped).packets, 2);
    test.send(0, "n1", "n2", &json!({"type": "healed"}));
    assert_eq!(test.receive(1)["body"]["type"], "healed");
    test.expect_carried("n1", "n2", (1, 2));
}

#[test]
fn a_held_message_of_any_size_arrives_when_the_rule_is_healed() {
    let mut test = TestNetwork::new(&["n1", "n2"]);
    let rule = LinkRule {
        links: vec![link("n1", "n2")],
        matching: None,
        effect: PacketEffect::Hold.into(),
    };
    let rule = test.network.install(&rule).unwrap();
    let long = "x".repeat(200_000);
    test.send(0, "n1", "n2", &json!({"type": "large", "text": long}));
    while test.network.rule(&rule).total(|link| link.held).packets == 0 {
        std::thread::yield_now();
    }
    // The message is larger than the buffer of a pipe, so it has to be read in parallel.
    std::thread::scope(|scope| {
        let network = &test.network;
        scope.spawn(move || network.heal(rule));
        let mut line = String::new();
        test.stdins[1].read_line(&mut line).unwrap();
        assert!(line.contains(&long));
    });
}

#[tokio::test(flavor = "multi_thread")]
async fn a_client_receives_only_the_response_to_its_request() {
    let mut test = TestNetwork::new(&["n1"]);
    let client = test.network.maelstrom_client(3).unwrap();
    let request = protocols::maelstrom::object(json!({"type": "read", "key": 1}));
    let body = request.clone();
    let exchange = tokio::spawn(async move {
        let answer = client.ask("n1", body, Duration::from_secs(60)).await;
        (client, answer)
    });
    let received = tokio::task::block_in_place(|| test.receive(0));
    assert_eq!(received["src"], "c3");
    let number = received["body"]["msg_id"].as_u64().unwrap();
    test.send(0, "n1", "c3", &json!({"type": "read_ok", "value": 1}));
    test.send(
        0,
        "n1",
        "c3",
        &json!({"type": "read_ok", "value": 2, "in_reply_to": number + 1}),
    );
    test.send(
        0,
        "n1",
        "c4",
        &json!({"type": "read_ok", "value": 3, "in_reply_to": number}),
    );
    test.send(
        0,
        "n1",
        "c3",
        &json!({"type": "read_ok", "value": 4, "in_reply_to": number}),
    );
    let (client, answer) = exchange.await.unwrap();
    assert_eq!(answer.unwrap()["value"], 4);
    let unanswered = client.ask("n1", request.clone(), Duration::from_millis(20)).await;
    assert_eq!(unanswered.unwrap_err().to_string(), "no response within 20 ms");
    test.network.close("n1");
    let refused = client.ask("n1", request, Duration::from_secs(60)).await.unwrap();
    assert_eq!((&refused["type"], &refused["code"]), (&json!("error"), &json!(1)));
}

#[test]
fn requests_and_responses_of_services_pass_the_rules() {
    let mut test = TestNetwork::new(&["n1", "n2"]);
    let write = json!({"type": "write", "key": "x", "value": 5, "msg_id": 1});
    test.send(0, "n1", "lin-kv", &write);
    assert_eq!(
        test.receive(0)["body"],
        json!({"type": "write_ok", "in_reply_to": 1})
    );
    let cut = test.network.cut(&[link("n2", "client")]).unwrap();
    test.send(1, "n2", "lin-kv", &write);
    while test.network.rule(&cut).total(|link| link.dropped).packets == 0 {
        std::thread::yield_now();
    }
    test.network.heal(cut);
    test.send(
        1,
        "n2",
        "lin-kv",
        &json!({"type": "read", "key": "x", "msg_id": 9}),
    );
    let answer = test.receive(1);
    assert_eq!(
        (&answer["src"], &answer["body"]["value"]),
        (&json!("lin-kv"), &json!(5))
    );
    assert_eq!(
        answer["body"]["in_reply_to"], 9,
        "the write was dropped and got no answer"
    );
}

#[test]
fn lines_that_cannot_be_sent_are_counted_and_skipped() {
    let mut test = TestNetwork::new(&["n1", "n2"]);
    test.write_line(0, "Listening \u{1b}[2J on port 80");
    test.write_line(0, "");
    test.send(0, "n1", "n9", &json!({}));
    test.network.close("n2");
    test.send(0, "n1", "n2", &json!({}));
    test.send(0, "n1", "n1", &json!({"type": "still here"}));
    assert_eq!(test.receive(0)["body"]["type"], "still here");
    while test.network.strays().undeliverable == 0 {
        std::thread::yield_now();
    }
    let strays = test.network.strays();
    assert_eq!(
        (strays.not_ipv4, strays.unroutable, strays.undeliverable),
        (1, 1, 1)
    );
    assert_eq!(test.carried("n1", "n2"), (0, 0));
}

#[test]
fn nodes_cannot_have_the_names_of_clients_or_services() {
    for name in ["c3", "lin-kv", "lin-tso"] {
        let refused = Network::start_messages(&[name.to_owned()], 1)
            .unwrap_err()
            .to_string();
        assert!(refused.contains(" is reserved for "), "{refused}");
    }
}
