//! Tests that a few timeouts add little work. `depth` compares the verdicts of the searches.

use crate::{Budget, Call, Limits, NEVER, SequentialSpec};
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use rustc_hash::FxHashSet;
use std::sync::Mutex;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Op {
    ReadAll,
    Read(usize),
    /// Returns whether the source had enough.
    Transfer(usize, usize, u16),
    /// Returns the previous value, as the `add` and `remove` of a set do.
    Swap(usize, u16),
    Write(usize, u16),
}

type Cells = Vec<u16>;
type Workload = fn(&mut ChaCha8Rng) -> Op;
type Transition = (Cells, Op, Option<Cells>);

fn execute(cells: &mut Cells, op: Op) -> Cells {
    match op {
        Op::ReadAll => cells.clone(),
        Op::Read(cell) => vec![cells[cell]],
        Op::Transfer(from, _, amount) if cells[from] < amount => vec![0],
        Op::Transfer(from, to, amount) => {
            cells[from] -= amount;
            cells[to] += amount;
            vec![1]
        }
        Op::Swap(cell, value) => vec![std::mem::replace(&mut cells[cell], value)],
        Op::Write(cell, value) => {
            cells[cell] = value;
            Vec::new()
        }
    }
}

/// Collects its distinct steps, each of which would be a request to a model program.
#[derive(Default)]
struct Store(Mutex<FxHashSet<Transition>>);

impl SequentialSpec for Store {
    type Input = Op;
    type Output = Cells;
    type State = Cells;

    fn initial(&self) -> Cells {
        vec![100; 50]
    }

    fn step(&self, cells: &Cells, op: &Op, output: Option<&Cells>) -> Option<Cells> {
        self.0
            .lock()
            .unwrap()
            .insert((cells.clone(), *op, output.cloned()));
        let mut next = cells.clone();
        let result = execute(&mut next, *op);
        output.is_none_or(|output| *output == result).then_some(next)
    }

    fn is_pure(&self, op: &Op, _: Option<&Cells>) -> bool {
        matches!(op, Op::ReadAll | Op::Read(_))
    }
}

fn bank(rng: &mut ChaCha8Rng) -> Op {
    let transfer = Op::Transfer(
        rng.random_range(0..5),
        rng.random_range(0..5),
        rng.random_range(1..20),
    );
    if rng.random() { transfer } else { Op::ReadAll }
}

fn set(rng: &mut ChaCha8Rng) -> Op {
    let member = rng.random_range(0..50);
    [Op::Read(member), Op::Swap(member, 1), Op::Swap(member, 100)][rng.random_range(0..3)]
}

fn set_without_results(rng: &mut ChaCha8Rng) -> Op {
    match set(rng) {
        Op::Swap(member, value) => Op::Write(member, value),
        read => read,
    }
}

/// The distinct steps of a search on a legal history. Half of the calls that time out take effect.
fn requests(workload: Workload, seed: u64, clients: usize, timeout_share: f64) -> Option<usize> {
    let (mut rng, store) = (ChaCha8Rng::seed_from_u64(seed), Store::default());
    let (mut cells, mut calls) = (store.initial(), Vec::<Call<Op, Cells>>::new());
    let mut open: Vec<Option<usize>> = vec![None; clients];
    for event in 1..9_000 {
        let slot = &mut open[rng.random_range(0..clients)];
        let Some(index) = *slot else {
            *slot = Some(calls.len());
            calls.push(Call {
                input: workload(&mut rng),
                output: None,
                invoke: event,
                complete: NEVER,
                number: event,
            });
            continue;
        };
        let call = &mut calls[index];
        if rng.random::<f64>() < timeout_share / 2.0 {
            (call.output, *slot) = (None, None);
        } else if call.output.is_none() {
            call.output = Some(execute(&mut cells, call.input));
        } else {
            (call.complete, *slot) = (event, None);
        }
    }
    for (index, event) in open.into_iter().flatten().zip(9_000..) {
        let call = &mut calls[index];
        call.output.get_or_insert_with(|| execute(&mut cells, call.input));
        call.complete = event;
    }
    let result = store.search(&calls, &Budget::new(&Limits::default()).at_most_steps(1_000_000));
    result.is_legal().then(|| store.0.into_inner().unwrap().len())
}

#[test]
fn a_few_timeouts_at_most_triple_the_requests() {
    for workload in [bank, set, set_without_results] {
        for seed in 0..3 {
            let [without, with] = [0.0, 0.01].map(|share| requests(workload, seed, 5, share).unwrap());
            assert!(with <= 3 * without, "seed {seed}: {with} and {without}");
        }
    }
}
