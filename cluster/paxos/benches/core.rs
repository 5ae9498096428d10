//! Benchmarks of the parts of a node: a decree in the pure core, encoding and decoding, and group
//! commit.
//!
//! Run them with `cargo bench -p paxos --bench core`. `harness bench paxos` measures whole nodes.

#![expect(clippy::unwrap_used, reason = "a failed benchmark panics")]

use criterion::{BatchSize, BenchmarkId, Criterion, Throughput};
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

fn bench_core(criterion: &mut Criterion) {
    let mut group = criterion.benchmark_group("decree");
    for count in [3, 5] {
        let (configs, value) = (configs(count), Value::from_number(17));
        let has_learned = |instance: &Instance| instance.chosen() == Some(&value);
        assert!(
            decide(&configs, &value).iter().all(has_learned),
            "every node has learned"
        );
        group.bench_with_input(BenchmarkId::new("nodes", count), &configs, |bencher, configs| {
            bencher.iter(|| decide(black_box(configs), &value));
        });
    }
    group.finish();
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

fn bench_encoding(criterion: &mut Criterion) {
    let state = accepted();
    let mut bytes = Vec::new();
    encode_record(&state, &mut bytes);
    let mut group = criterion.benchmark_group("record");
    group.throughput(Throughput::Bytes(bytes.len() as u64));
    group.bench_function("encode", |bencher| {
        let mut buffer = Vec::new();
        bencher.iter(|| {
            buffer.clear();
            encode_record(black_box(&state), &mut buffer);
        });
    });
    group.bench_function("decode", |bencher| {
        let on_record = |record: Record<'_>| drop(black_box(record));
        let file = [&batch::header(0, &bytes)[..], &bytes].concat();
        bencher.iter(|| batch::read(black_box(&file), Path::new("log"), false, on_record).unwrap());
    });
    group.finish();

    let message = Message::Accept { proposal: proposal() };
    let decree = "17-1234".into();
    let frame = Frame::Paxos { decree, message };
    let line = frame.encode();
    let mut group = criterion.benchmark_group("frame");
    group.throughput(Throughput::Bytes(line.len() as u64));
    group.bench_function("encode", |bencher| bencher.iter(|| black_box(&frame).encode()));
    group.bench_function("decode", |bencher| {
        bencher.iter(|| serde_json::from_slice::<Frame>(black_box(&line)).unwrap());
    });
    group.finish();
}

struct NoObserver;

impl LogObserver for NoObserver {
    fn synced(&self, _: usize, _: usize, _: Duration) {}
    fn failed(&self, error: &paxos::Error) {
        panic!("{error}");
    }
}

fn bench_group_commit(criterion: &mut Criterion) {
    let mut record = Vec::new();
    encode_record(&accepted(), &mut record);
    // The default directory for temporary files may be in memory.
    let directory = tempfile::tempdir_in(env!("CARGO_MANIFEST_DIR")).unwrap();
    let log = Log::begin(directory.path(), 1, 1, PlantedBug::default(), NoObserver).unwrap();
    let mut group = criterion.benchmark_group("log");
    for waiting in [1_u32, 8, 64] {
        group.throughput(Throughput::Elements(waiting.into()));
        group.bench_function(BenchmarkId::new("waiting", waiting), |bencher| {
            let records = || vec![record.clone(); waiting as usize];
            let make_durable = |records: Vec<Vec<u8>>| {
                let (sender, results) = mpsc::channel();
                for record in records {
                    let sender = sender.clone();
                    log.append(record, move |result| sender.send(result).unwrap());
                }
                drop(sender);
                results.iter().for_each(|result| result.unwrap());
            };
            bencher.iter_batched(records, make_durable, BatchSize::PerIteration);
        });
    }
    group.finish();
}

fn main() {
    let mut criterion = Criterion::default()
        .warm_up_time(Duration::from_millis(500))
        .measurement_time(Duration::from_secs(2))
        .sample_size(20)
        .configure_from_args();
    bench_core(&mut criterion);
    bench_encoding(&mut criterion);
    bench_group_commit(&mut criterion);
    criterion.final_summary();
}
