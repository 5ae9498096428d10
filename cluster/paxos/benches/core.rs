//! Benchmarks of the parts of a node: a decree in the pure core, encoding and decoding, and group
//! commit.
//!
//! Run them with `cargo bench -p paxos --bench core`. `harness bench paxos` measures whole nodes.

#![expect(clippy::unwrap_used, reason = "a failed benchmark panics")]

use paxos::acceptor::Acceptor;
use paxos::ballot::{Ballot, NodeId};
use paxos::bug::PlantedBug;
use paxos::config::Config;
use paxos::instance::{DurableState, Input, Instance, Outcome, Output, Request};
use paxos::message::{Message, Proposal};
use paxos::node::peers::frame::Frame;
use paxos::storage::batch;
use paxos::storage::log::{Log, LogObserver};
use paxos::storage::record::Record;
use paxos::value::Value;
use std::borrow::Cow;
use std::collections::VecDeque;
use std::hint::black_box;
use std::path::Path;
use std::sync::mpsc;
use std::time::Duration;
use test_support::measure;

fn configs(count: u64) -> Vec<Config> {
    let acceptors: Vec<NodeId> = (1..=count).map(|node| NodeId::new(&format!("n{node}"))).collect();
    let config = |id: &NodeId| Config {
        id: id.clone(),
        acceptors: acceptors.clone().into(),
        start: 1,
        resends_max: 3,
        planted: PlantedBug::default(),
    };
    acceptors.iter().map(config).collect()
}

/// Runs one decree from the proposal until every node has learned the value. All messages arrive in
/// order, and every state is durable at once.
fn decide(configs: &[Config], value: &Value) -> Vec<Instance> {
    let mut instances = vec![Instance::default(); configs.len()];
    let mut inputs = VecDeque::from([(0, Input::Request(1, Request::Propose(value.clone())))]);
    let mut outputs = Vec::new();
    let index_of = |node: &NodeId| configs.iter().position(|config| config.id == *node).unwrap();
    while let Some((node, input)) = inputs.pop_front() {
        let config = &configs[node];
        instances[node].step(config, input, &mut outputs);
        for output in outputs.drain(..) {
            match output {
                Output::Send(to, message) => {
                    inputs.push_back((index_of(&to), Input::Message(config.id.clone(), message)));
                }
                Output::Broadcast(message) => inputs.extend(
                    (0..configs.len()).map(|to| (to, Input::Message(config.id.clone(), message.clone()))),
                ),
                Output::Reply(_, outcome) => assert_eq!(outcome, Outcome::Decided(value.clone())),
                Output::Persist(_) | Output::PersistLater(_) | Output::SetTimer(_) => {}
            }
        }
    }
    instances
}

fn bench_core() {
    for count in [3, 5] {
        let (configs, value) = (configs(count), Value::from_number(17));
        let has_learned = |instance: &Instance| instance.chosen() == Some(&value);
        assert!(
            decide(&configs, &value).iter().all(has_learned),
            "every node has learned"
        );
        measure(&format!("decree: {count} nodes"), || {
            decide(black_box(&configs), &value)
        });
    }
}

fn proposal() -> Proposal {
    let ballot = Ballot {
        round: 1,
        node: NodeId::new("n1"),
        start: 1,
    };
    let value = Value::from_number(1234);
    Proposal { ballot, value }
}

fn accepted() -> DurableState {
    DurableState {
        acceptor: Acceptor {
            promised: Some(proposal().ballot),
            accepted: Some(proposal()),
        },
        learned: None,
    }
}

fn encode_record(state: &DurableState, bytes: &mut Vec<u8>) {
    let (name, state) = (Cow::Borrowed("17-1234"), Cow::Borrowed(state));
    Record::Decree { name, state }.encode(bytes);
}

fn bench_encoding() {
    let state = accepted();
    let mut bytes = Vec::new();
    encode_record(&state, &mut bytes);
    let mut buffer = Vec::new();
    measure("record: encode", || {
        buffer.clear();
        encode_record(black_box(&state), &mut buffer);
    });
    let on_record = |record: Record<'_>| drop(black_box(record));
    let file = [&batch::header(0, &bytes)[..], &bytes].concat();
    measure("record: decode", || {
        batch::read(black_box(&file), Path::new("log"), false, on_record).unwrap()
    });

    let message = Message::Accept { proposal: proposal() };
    let decree = "17-1234".into();
    let frame = Frame::Paxos { decree, message };
    let line = frame.encode();
    measure("frame: encode", || black_box(&frame).encode());
    measure("frame: decode", || {
        serde_json::from_slice::<Frame>(black_box(&line)).unwrap()
    });
}

struct NoObserver;

impl LogObserver for NoObserver {
    fn synced(&self, _: usize, _: usize, _: Duration) {}
    fn failed(&self, error: &paxos::Error) {
        panic!("{error}");
    }
}

fn bench_group_commit() {
    let mut record = Vec::new();
    encode_record(&accepted(), &mut record);
    // The default directory for temporary files may be in memory.
    let directory = tempfile::tempdir_in(env!("CARGO_MANIFEST_DIR")).unwrap();
    let log = Log::begin(directory.path(), 1, 1, PlantedBug::default(), NoObserver).unwrap();
    for waiting in [1, 8, 64] {
        measure(&format!("log: {waiting} waiting"), || {
            let (sender, results) = mpsc::channel();
            for _ in 0..waiting {
                let sender = sender.clone();
                log.append(record.clone(), move |result| sender.send(result).unwrap());
            }
            drop(sender);
            results.iter().for_each(|result| result.unwrap());
        });
    }
}

fn main() {
    bench_core();
    bench_encoding();
    bench_group_commit();
}
