//! Tests each kind of attempt separately, even with very few configurations. Its result must be correct or
//! inconclusive.

use super::sweep::Beam;
use super::{Attempt, Effort, Repeatable, values_of_unknown_writes};
use crate::models::register::op_table::OpTable;
use crate::models::register::tests::{generate, generate_any};
use crate::models::register::{Op, Register, Response};
use crate::proof::verify;
use crate::search::frontier;
use crate::{Budget, Call, Calls, Limits, Settings};
use history::{History, NEVER, Value};
use rand::SeedableRng;
use rand_chacha::ChaCha8Rng;

/// Small widths, so that pruning occurs even in short histories, and an unlimited width.
const WIDTHS: [usize; 4] = [1, 2, 5, usize::MAX];

/// All kinds of attempts.
fn efforts() -> impl Iterator<Item = Effort> {
    let repeatable = [
        Repeatable::None,
        Repeatable::Unknown,
        Repeatable::UnknownExcept(1),
        Repeatable::UnknownExcept(2),
        Repeatable::All,
    ];
    let flags = [false, true];
    WIDTHS.into_iter().flat_map(move |width| {
        repeatable.into_iter().flat_map(move |repeatable| {
            flags.into_iter().flat_map(move |backtracks| {
                flags.into_iter().map(move |on_demand| Effort {
                    width,
                    backtracks,
                    repeatable,
                    on_demand,
                })
            })
        })
    })
}

#[test]
#[ignore = "needs a long run"]
fn soak_every_result_is_right_and_exhaustive_attempts_always_decide() {
    let history = History::default();
    let register = Register::new(&history, &Settings::default()).unwrap();
    let budget = Budget::new(&Limits::default());
    let mut rng = ChaCha8Rng::seed_from_u64(14);
    // Counts of the outcomes: legal, exhaustive dead end, other dead end, and legal if calls may repeat.
    let mut counts = [0; 4];
    for number in 0..1_000 {
        // Some histories are so long that the search backtracks to events with pending calls. They
        // are all legal.
        let is_long = number % 5 == 0;
        let calls = if is_long {
            generate(&mut rng, 5, 80, [0.0, 0.03][number % 2], 0.0)
        } else {
            generate_any(&mut rng)
        };
        let calls = calls.as_slice();
        let is_legal = is_long || frontier::search(&register, calls, &budget).is_legal();
        let table = OpTable::new(calls, Value::NULL).unwrap();
        for effort in efforts().filter(|effort| !is_long || effort.width < usize::MAX) {
            let description = || format!("history {number}, {effort:?}: {calls:?}");
            let is_exhaustive = effort.width == usize::MAX && !effort.on_demand;
            let attempt = Beam::new(&table, effort, &budget).run(|_| None);
            let kind = match attempt {
                Attempt::Legal(order) => {
                    if let Err(problem) = verify::linearization(&register, calls, &order) {
                        panic!("{problem}, {}", description());
                    }
                    0
                }
                Attempt::Dead { exhaustive: true, .. } => {
                    assert!(!is_legal, "{}", description());
                    1
                }
                Attempt::Dead {
                    exhaustive: false, ..
                } => {
                    assert!(!is_exhaustive, "{}", description());
                    2
                }
                Attempt::LegalIfRepeated => {
                    assert!(effort.repeatable != Repeatable::None, "{}", description());
                    3
                }
                Attempt::Illegal(_) | Attempt::TooManyPending | Attempt::Unknown(_) => {
                    panic!("{attempt:?}, {}", description())
                }
            };
            counts[kind] += 1;
        }
    }
    assert!(counts.iter().all(|count| *count > 1_000), "{counts:?}");
}

/// Whether the calls have a legal order, according to the exhaustive attempt.
fn is_legal(calls: &Calls<Op, Response>) -> bool {
    let attempt = Effort::new(usize::MAX);
    let budget = Budget::new(&Limits::default());
    let table = OpTable::new(calls.as_slice(), Value::NULL).unwrap();
    match Beam::new(&table, attempt, &budget).run(|_| None) {
        Attempt::Legal(_) => true,
        Attempt::Dead { exhaustive: true, .. } => false,
        other => panic!("{other:?}"),
    }
}

#[test]
fn a_value_that_returns_more_often_than_it_may_have_been_written_is_refuted_by_counting() {
    let mut calls = Calls::new();
    calls.invoke(Op::Write(value(1)));
    calls.invoke(Op::Cas(value(3), value(1)));
    // The first two reads each use one of the two calls with an unknown outcome, so none is left for the
    // third.
    for _ in 0..3 {
        let write = calls.invoke(Op::Write(value(2)));
        calls.ok(write, Response::Done);
        read(&mut calls, value(1));
    }
    let table = OpTable::new(calls.as_slice(), Value::NULL).unwrap();
    let budget = Budget::new(&Limits::default());
    let attempt = |repeatable| {
        let effort = Effort {
            repeatable,
            ..Effort::new(usize::MAX)
        };
        Beam::new(&table, effort, &budget).run(|_| None)
    };
    assert!(matches!(attempt(Repeatable::Unknown), Attempt::LegalIfRepeated));
    let [one] = values_of_unknown_writes(&table)[..] else {
        panic!("only 1 may have been written")
    };
    let counted = attempt(Repeatable::UnknownExcept(one));
    assert!(
        matches!(counted, Attempt::Dead { exhaustive: true, .. }),
        "{counted:?}"
    );
}

fn value(number: i64) -> Value {
    Value::integer(number).unwrap()
}

/// Adds a read that completes at once.
fn read(calls: &mut Calls<Op, Response>, value: Value) {
    let read = calls.invoke(Op::Read);
    calls.ok(read, Response::Value(value));
}

#[test]
fn a_pending_write_may_be_hidden_by_one_of_unknown_outcome() {
    for has_unknown in [true, false] {
        let mut calls = Calls::new();
        let hidden = calls.invoke(Op::Write(value(1)));
        if has_unknown {
            calls.invoke(Op::Write(value(2)));
        } else {
            calls.invoke(Op::Cas(Value::NULL, value(2)));
        }
        read(&mut calls, value(2));
        calls.ok(hidden, Response::Done);
        read(&mut calls, value(2));
        assert_eq!(is_legal(&calls), has_unknown, "a swap of null hides nothing");
    }
}

#[test]
fn a_pending_write_may_be_hidden_by_one_that_repeats_the_value_of_a_swap() {
    for again in [1, 7] {
        let mut calls = Calls::new();
        let first = calls.invoke(Op::Write(value(1)));
        calls.ok(first, Response::Done);
        let hidden = calls.invoke(Op::Write(value(9)));
        let same = calls.invoke(Op::Write(value(again)));
        let swap = calls.invoke(Op::Cas(value(1), value(2)));
        calls.ok(swap, Response::Done);
        calls.ok(hidden, Response::Done);
        calls.ok(same, Response::Done);
        read(&mut calls, value(2));
        assert_eq!(is_legal(&calls), again == 1, "{again}");
    }
}

#[test]
fn more_served_reads_do_not_outweigh_a_used_unknown_write() {
    for count in [1, 2] {
        let mut calls = Calls::new();
        let early = [calls.invoke(Op::Read), calls.invoke(Op::Read)];
        let write = calls.invoke(Op::Write(value(2)));
        calls.invoke(Op::Write(value(1)));
        read(&mut calls, value(2));
        calls.ok(write, Response::Done);
        for _ in 0..count {
            // The early reads return the same value, and its only write takes effect now.
            read(&mut calls, value(1));
            if count == 2 {
                read(&mut calls, value(2));
            }
        }
        for early in early {
            calls.ok(early, Response::Value(value(1)));
        }
        assert_eq!(is_legal(&calls), count == 1, "{count}");
    }
}

/// A fixed pseudorandom generator, so that the history does not change with the version of `rand`.
struct Numbers(u64);

impl Numbers {
    fn below(&mut self, end: u64) -> u64 {
        const MULTIPLIER: u64 = 6_364_136_223_846_793_005;
        const INCREMENT: u64 = 1_442_695_040_888_963_407;
        self.0 = self.0.wrapping_mul(MULTIPLIER).wrapping_add(INCREMENT);
        (self.0 >> 33) % end
    }
}

/// A register with five values and 20 clients. After two thirds of the calls, some compare-and-sets are
/// acknowledged although they found a different value. Failed compare-and-sets are omitted.
fn acknowledged_though_refused(seed: u64) -> Vec<Call<Op, Response>> {
    const CALLS: u64 = 900;
    let mut numbers = Numbers(seed);
    let mut calls: Vec<Call<Op, Response>> = Vec::new();
    let mut pending: Vec<Option<(usize, Option<Response>)>> = vec![None; 20];
    let mut failed = Vec::new();
    let (mut state, mut event) = (Value::NULL, 0);
    while (calls.len() as u64) < CALLS || pending.iter().any(Option::is_some) {
        let client = numbers.below(20) as usize;
        event += 1;
        match pending[client].take() {
            None if calls.len() as u64 == CALLS => {}
            None => {
                let [old, new] = [(); 2].map(|()| Value::integer(numbers.below(5) as i64).unwrap());
                let input = match numbers.below(3) {
                    0 => Op::Read,
                    1 => Op::Write(old),
                    _ => Op::Cas(old, new),
                };
                pending[client] = Some((calls.len(), None));
                calls.push(Call {
                    input,
                    output: None,
                    invoke: event,
                    complete: NEVER,
                    number: calls.len() as u32,
                });
            }
            Some((call, None)) => {
                let response = match calls[call].input {
                    Op::Read => Response::Value(state),
                    Op::Write(new) => {
                        state = new;
                        Response::Done
                    }
                    Op::Cas(old, new) if old == state => {
                        state = new;
                        Response::Done
                    }
                    Op::Cas(old, new)
                        if calls.len() as u64 >= CALLS * 2 / 3 && old != new && numbers.below(4) == 0 =>
                    {
                        Response::Done
                    }
                    Op::Cas(..) => Response::Failed,
                };
                // The outcome of a few calls stays unknown.
                if numbers.below(200) != 0 {
                    pending[client] = Some((call, Some(response)));
                }
            }
            Some((call, Some(Response::Failed))) => failed.push(call as u32),
            Some((call, Some(response))) => {
                (calls[call].output, calls[call].complete) = (Some(response), event);
            }
        }
    }
    calls.retain(|call| !failed.contains(&call.number));
    calls
}

#[test]
fn a_relaxed_search_refutes_wrong_responses_with_many_clients() {
    const STATES_MAX: usize = 100_000;
    for seed in [1, 2, 4, 7] {
        let calls = acknowledged_though_refused(seed);
        let table = OpTable::new(&calls, Value::NULL).unwrap();
        let budget = Budget::new(&Limits::default());
        let (name, judged) = super::judge(&table, &budget, &|_, _| None).unwrap();
        assert!(judged.is_illegal(), "{seed}, {name}");
        assert_eq!(name, "relaxed frontier", "{seed}");
        assert!(budget.states() < STATES_MAX, "{seed}: {}", budget.states());
    }
}

/// The unknown write has to take effect before the write of 3 completes, although only a later completion
/// needs it.
#[test]
fn backtracking_places_an_unknown_write_before_the_completing_call() {
    let [one, three] = [1, 3].map(|number| Value::integer(number).unwrap());
    let mut calls = Calls::new();
    calls.invoke(Op::Write(one));
    let (write, read) = (calls.invoke(Op::Write(three)), calls.invoke(Op::Read));
    calls.ok(write, Response::Done);
    calls.ok(read, Response::Value(one));
    let later = calls.invoke(Op::Read);
    calls.ok(later, Response::Value(three));
    let table = OpTable::new(calls.as_slice(), Value::NULL).unwrap();
    let budget = Budget::new(&Limits::default());
    let finds_order = |backtracks: bool| {
        let effort = Effort {
            backtracks,
            on_demand: true,
            ..Effort::new(1)
        };
        matches!(
            Beam::new(&table, effort, &budget).run(|_| None),
            Attempt::Legal(_)
        )
    };
    assert!(finds_order(true) && !finds_order(false));
}
