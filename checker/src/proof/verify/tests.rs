//! The independent checker, compared with the definitions that it implements, on small random
//! calls. Includes invalid proofs, which the rest of the crate never produces.

use super::*;
use crate::Call;
use history::NEVER;
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use rustc_hash::FxHashSet;

/// A stock of items. Only items in stock can be taken.
struct Stock;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Op {
    Put(u32),
    Take(u32),
    Count,
}

impl SequentialSpec for Stock {
    type Input = Op;
    /// Number of items afterwards.
    type Output = u32;
    type State = u32;

    fn initial(&self) -> u32 {
        0
    }

    fn step(&self, stock: &u32, input: &Op, output: Option<&u32>) -> Option<u32> {
        let next = match input {
            Op::Put(count) => stock + count,
            Op::Take(count) => stock.checked_sub(*count)?,
            Op::Count => *stock,
        };
        output.is_none_or(|output| *output == next).then_some(next)
    }
}

type StockCall = Call<Op, u32>;

fn random_op(rng: &mut ChaCha8Rng) -> Op {
    match rng.random_range(0..3) {
        0 => Op::Put(rng.random_range(1..=2)),
        1 => Op::Take(1),
        _ => Op::Count,
    }
}

/// Random calls that may overlap, with random responses.
fn calls(count: u32, rng: &mut ChaCha8Rng) -> Vec<StockCall> {
    let mut events: Vec<u32> = (1..=2 * count).collect();
    let mut draw = || events.swap_remove(rng.random_range(0..events.len()));
    let mut spans: Vec<(u32, u32)> = (0..count).map(|_| (draw(), draw())).collect();
    for span in &mut spans {
        *span = (span.0.min(span.1), span.0.max(span.1));
    }
    spans.sort_unstable();
    let new_call = |((invoke, complete), number)| {
        let is_known = rng.random_bool(0.8);
        StockCall {
            input: random_op(rng),
            output: is_known.then(|| rng.random_range(0..=3)),
            invoke,
            complete: if is_known { complete } else { NEVER },
            number,
        }
    };
    spans.into_iter().zip(0..).map(new_call).collect()
}

/// The definition of a legal order, clause by clause.
fn is_legal_order(calls: &[StockCall], order: &[u32]) -> bool {
    let Some(ordered) = order
        .iter()
        .map(|index| calls.get(*index as usize))
        .collect::<Option<Vec<&StockCall>>>()
    else {
        return false;
    };
    let pairs = || (0..order.len()).flat_map(|then| (0..then).map(move |first| (first, then)));
    let is_once = pairs().all(|(first, then)| order[first] != order[then]);
    let keeps_time = pairs().all(|(first, then)| !ordered[then].precedes(ordered[first]));
    let all = (0u32..)
        .zip(calls)
        .all(|(index, call)| !call.is_required() || order.contains(&index));
    let final_stock = ordered.iter().try_fold(0, |stock, call| {
        Stock.step(&stock, &call.input, call.output.as_ref())
    });
    is_once && keeps_time && all && final_stock.is_some()
}

/// Every sequence of `length` numbers below `below`, repetitions included.
fn sequences(length: u32, below: u32) -> impl Iterator<Item = Vec<u32>> {
    (0..below.pow(length)).map(move |number| {
        (0..length)
            .map(|digit| number / below.pow(digit) % below)
            .collect()
    })
}

#[test]
fn an_order_is_accepted_if_and_only_if_it_is_legal() {
    let mut rng = ChaCha8Rng::seed_from_u64(1);
    let (mut legal, mut others) = (0, 0);
    for _ in 0..400 {
        let count = rng.random_range(1..=3);
        let calls = calls(count, &mut rng);
        // Includes an index out of range, and orders with too many calls.
        for order in (0..=count + 1).flat_map(|length| sequences(length, count + 1)) {
            let verdict = linearization(&Stock, &calls, &order);
            let expected = is_legal_order(&calls, &order);
            assert_eq!(verdict.is_ok(), expected, "{order:?} of {calls:?}: {verdict:?}");
            *(if expected { &mut legal } else { &mut others }) += 1;
        }
    }
    assert!(legal > 100 && others > 100, "{legal} legal, {others} others");
}

/// Decides whether the core has a legal order by trying every core call and every free update as the next
/// step. Memoizes only failures.
struct Definition<'a> {
    core: &'a [StockCall],
    free: &'a [(Op, u32)],
    failed: FxHashSet<(Vec<bool>, Vec<u32>, u32)>,
}

impl Definition<'_> {
    fn works(&mut self, placed: &[bool], used: &[u32], stock: u32) -> bool {
        let core = self.core;
        let is_pending = |index: usize| core[index].is_required() && !placed[index];
        if !(0..core.len()).any(is_pending) {
            return true;
        }
        if !self.failed.insert((placed.to_vec(), used.to_vec(), stock)) {
            return false;
        }
        for (index, call) in core.iter().enumerate() {
            let too_early = (0..core.len()).any(|other| is_pending(other) && core[other].precedes(call));
            if placed[index] || too_early {
                continue;
            }
            if let Some(next) = Stock.step(&stock, &call.input, call.output.as_ref()) {
                let mut placed = placed.to_vec();
                placed[index] = true;
                if self.works(&placed, used, next) {
                    return true;
                }
            }
        }
        for (group, (input, times)) in self.free.iter().enumerate() {
            if let Some(next) = Stock.step(&stock, input, None).filter(|_| used[group] < *times) {
                let mut used = used.to_vec();
                used[group] += 1;
                if self.works(placed, &used, next) {
                    return true;
                }
            }
        }
        false
    }
}

/// The given number of updates for each operation.
fn updates(operations: &[(Op, u32)]) -> Vec<StockCall> {
    let each = operations
        .iter()
        .flat_map(|(input, times)| std::iter::repeat_n(*input, *times as usize));
    let relaxed = |(input, number)| StockCall {
        input,
        output: None,
        invoke: 0,
        complete: NEVER,
        number,
    };
    each.zip(100..).map(relaxed).collect()
}

#[test]
fn a_core_is_refuted_if_and_only_if_no_order_is_legal() {
    let mut rng = ChaCha8Rng::seed_from_u64(2);
    // Few and many combinations of updates, which the checker handles differently.
    for (rounds, most) in [(4000, 2), (150, 8)] {
        let (mut refuted, mut possible) = (0, 0);
        for _ in 0..rounds {
            let size = rng.random_range(1..=4);
            let mut core = calls(size, &mut rng);
            // Some responses cannot be reached.
            for output in core.iter_mut().filter_map(|call| call.output.as_mut()) {
                *output += rng.random_range(0..=1) * rng.random_range(0..=most * 4);
            }
            let mut free: Vec<(Op, u32)> = Vec::new();
            for input in [Op::Put(2), Op::Put(3), Op::Take(1), Op::Take(4)] {
                let times = rng.random_range(0..=most);
                if times > 0 {
                    free.push((input, times));
                }
            }
            let mut definition = Definition {
                core: &core,
                free: &free,
                failed: FxHashSet::default(),
            };
            let has_order = definition.works(&vec![false; core.len()], &vec![0; free.len()], 0);
            let verdict = no_order_works(&Stock, &core, &updates(&free));
            assert_eq!(verdict, Ok(!has_order), "{core:?} with {free:?}");
            let before = |first: usize, then: usize| core[first].precedes(&core[then]);
            let order = some_order(&Stock, &core, &updates(&free), &before).unwrap();
            assert_eq!(order.is_some(), has_order);
            if let Some(order) = order {
                // The order contains all required calls, and respects `before`.
                let all = |index: usize| order.contains(&index) || !core[index].is_required();
                assert!((0..core.len()).all(all), "{order:?} of {core:?}");
                let pairs = (0..order.len()).flat_map(|then| (0..then).map(move |first| (first, then)));
                assert!(
                    pairs
                        .into_iter()
                        .all(|(first, then)| !before(order[then], order[first]))
                );
            }
            *(if has_order { &mut possible } else { &mut refuted }) += 1;
        }
        assert!(
            refuted * 10 > rounds && possible * 10 > rounds,
            "{refuted}, {possible}"
        );
    }
}

fn count_call(stock: u32) -> StockCall {
    StockCall {
        input: Op::Count,
        output: Some(stock),
        invoke: 1,
        complete: 2,
        number: 0,
    }
}

#[test]
fn many_equal_updates_are_counted_if_repeating_them_would_never_end() {
    let free = updates(&[(Op::Put(1), 600)]);
    assert_eq!(no_order_works(&Stock, &[count_call(600)], &free), Ok(false));
    assert_eq!(no_order_works(&Stock, &[count_call(601)], &free), Ok(true));
    let never = count_call(STATES_MAX as u32 + 1);
    assert_eq!(no_order_works(&Stock, &[never], &free), Ok(true));
}

#[test]
fn too_large_searches_are_reported() {
    let core: Vec<StockCall> = (0..=CORE_MAX as u32)
        .map(|number| StockCall {
            number,
            ..count_call(1)
        })
        .collect();
    assert_eq!(no_order_works(&Stock, &core[..CORE_MAX], &[]), Ok(true));
    assert!(no_order_works(&Stock, &core, &[]).is_err());
    // With this many distinct updates they are not counted, which is enough to refute a core but
    // not to find an order.
    let free = |count: usize| -> Vec<StockCall> {
        let each = |amount| (Op::Put(amount), 1);
        updates(&(1..=count as u32).map(each).collect::<Vec<_>>())
    };
    assert!(no_order_works(&Stock, &[count_call(1)], &free(GROUPS_MAX + 1)).is_err());
    // Fewer updates, but with too many combinations.
    let never = count_call(STATES_MAX as u32 + 1);
    assert!(no_order_works(&Stock, &[never], &free(15)).is_err());
    let taken = StockCall {
        input: Op::Take(1),
        ..count_call(u32::MAX)
    };
    let takes = |count: u32| {
        updates(
            &(1..=count)
                .map(|amount| (Op::Take(amount), 1))
                .collect::<Vec<_>>(),
        )
    };
    assert_eq!(
        no_order_works(&Stock, &[taken], &takes(GROUPS_MAX as u32 + 1)),
        Ok(true)
    );
}
