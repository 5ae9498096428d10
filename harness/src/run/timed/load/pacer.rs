//! The pace of the load: which operation starts when.
//!
//! In a system with a primary, clients are refused or get no response whenever the role moves. In such
//! systems, an unsuccessful operation gives its key back, and a later operation uses it. Otherwise many keys
//! would never have an acknowledged update.

use crate::plan::workload::Workload;
use crate::process::mutex::lock;
use nemesis::random::stream;
use rand::RngExt;
use rand_chacha::ChaCha8Rng;
use std::collections::VecDeque;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::time::Instant;

/// A burst contains at most this many seconds' worth of operations.
const BURST_TIME_S: f64 = 1.0;

/// Random stream of the gaps between operations.
const STREAM_PACE: u64 = 101;

/// Hands out operation numbers, each with its start time.
pub struct Pacer {
    next: Mutex<NextOperation>,
    /// Mean time between two operations; zero for no limit.
    mean_gap: Duration,
    /// A burst is split after this many operations, so that a low rate stays low.
    burst_max: u64,
    pub workload: Arc<dyn Workload>,
    end: Instant,
    limit: Option<u64>,
}

struct NextOperation {
    number: u64,
    /// Number of operations so far that are not part of the workload.
    extras: u64,
    start: Instant,
    /// Number of operations of the burst so far.
    burst: u64,
    gap_rng: ChaCha8Rng,
    /// If `None`, operation `n` has the `n`th key of the workload.
    keys: Option<KeyQueue>,
}

/// The keys of the workload in their order, each as often as planned.
#[derive(Default)]
struct KeyQueue {
    /// Number of keys that were taken from the workload.
    taken: u64,
    /// Keys of operations that did not succeed.
    returned: VecDeque<u64>,
}

/// A client's next action.
#[derive(Debug, PartialEq)]
pub enum Slot {
    /// Start an operation of the workload.
    Operation {
        number: u64,
        /// A key that overrides the planned key.
        key: Option<u64>,
        start: Instant,
    },
    /// Start an operation outside the workload at this time.
    Extra(Instant),
    /// Stop: the next operation would start after the end.
    AfterEnd,
    /// Stop: all operations have been handed out.
    LimitReached,
}

impl Pacer {
    /// Starts `rate` operations per second on average, or as many as possible if `rate` is 0, until
    /// `end`. The operations of a burst start together. `limit` is the maximum number of
    /// operations.
    pub fn new(seed: u64, rate: f64, workload: Arc<dyn Workload>, end: Instant, limit: Option<u64>) -> Pacer {
        let (mean_gap, burst_max) = if rate > 0.0 {
            (
                Duration::from_secs_f64(1.0 / rate),
                (rate * BURST_TIME_S).max(1.0) as u64,
            )
        } else {
            (Duration::ZERO, u64::MAX)
        };
        Pacer {
            next: Mutex::new(NextOperation {
                number: 0,
                extras: 0,
                start: Instant::now(),
                burst: 0,
                gap_rng: stream(seed, STREAM_PACE),
                keys: None,
            }),
            mean_gap,
            burst_max,
            workload,
            end,
            limit,
        }
    }

    /// Makes unsuccessful operations give their keys back.
    pub fn with_returned_keys(self) -> Pacer {
        lock(&self.next).keys = Some(KeyQueue::default());
        self
    }

    pub fn end(&self) -> Instant {
        self.end
    }

    /// Returns the slot of the next operation of the workload.
    pub fn next_slot(&self) -> Slot {
        let mut next = lock(&self.next);
        let start = match self.next_start(&next) {
            Ok(start) => start,
            Err(end) => return end,
        };
        let number = next.number;
        next.number += 1;
        next.burst += 1;
        let ends_burst = |position: u64| self.workload.burst_ending_at(position).is_some();
        let (is_last, key) = match &mut next.keys {
            None => (ends_burst(number), None),
            Some(keys) => match keys.returned.pop_front() {
                Some(key) => (true, Some(key)),
                None => {
                    let position = keys.taken;
                    keys.taken += 1;
                    let key = (position != number).then(|| self.workload.operation(position).key);
                    (ends_burst(position), key)
                }
            },
        };
        // The gap after a burst is longer by the size of the burst, which preserves the mean rate.
        let gaps = if is_last || next.burst >= self.burst_max {
            next.gap_rng.random_range(0.0..2.0) * std::mem::take(&mut next.burst) as f64
        } else {
            0.0
        };
        next.start = start + self.mean_gap.mul_f64(gaps);
        Slot::Operation { number, key, start }
    }

    /// Returns the slot of an operation that is not part of the workload. It counts towards the rate
    /// and the limit.
    pub fn extra_slot(&self) -> Slot {
        let mut next = lock(&self.next);
        match self.next_start(&next) {
            Ok(start) => {
                next.extras += 1;
                next.start = start + self.mean_gap;
                Slot::Extra(start)
            }
            Err(end) => end,
        }
    }

    /// Postpones the next operation, because a client performs another one out of turn.
    pub fn skip_slot(&self) {
        lock(&self.next).start += self.mean_gap;
    }

    /// The next start time, or the reason to stop.
    fn next_start(&self, next: &NextOperation) -> Result<Instant, Slot> {
        if self.limit.is_some_and(|limit| next.number + next.extras >= limit) {
            return Err(Slot::LimitReached);
        }
        // Operations that were late because all clients were waiting are not caught up. Otherwise a system
        // that was stuck would get all of them at once.
        let start = next.start.max(Instant::now() - self.mean_gap);
        if start >= self.end {
            Err(Slot::AfterEnd)
        } else {
            Ok(start)
        }
    }

    /// Takes back the key of an unsuccessful operation, if keys are reused.
    pub fn return_key(&self, key: u64) {
        if let Some(keys) = &mut lock(&self.next).keys {
            keys.returned.push_back(key);
        }
    }

    /// Number of operations so far whose keys have been used.
    pub fn operations(&self) -> u64 {
        let next = lock(&self.next);
        next.keys.as_ref().map_or(next.number, |keys| keys.taken)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::workload::Kind;
    use std::collections::BTreeMap;

    const HOUR: Duration = Duration::from_secs(3600);

    fn registers() -> Arc<dyn Workload> {
        Kind::find("register").unwrap().make(5, 12, 4, &|_| true)
    }

    fn pacer(limit: Option<u64>) -> Pacer {
        Pacer::new(5, 0.0, registers(), Instant::now() + HOUR, limit)
    }

    /// The number and the key of the next operation.
    fn next(pacer: &Pacer) -> (u64, u64) {
        match pacer.next_slot() {
            Slot::Operation { number, key, .. } => (
                number,
                key.unwrap_or_else(|| pacer.workload.operation(number).key),
            ),
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn keys_follow_the_workload_unless_operations_fail() {
        let workload = registers();
        for pacer in [pacer(None), pacer(None).with_returned_keys()] {
            for number in 0..500 {
                assert_eq!(next(&pacer), (number, workload.operation(number).key));
            }
            assert_eq!(pacer.operations(), 500);
        }
    }

    #[test]
    fn an_operation_that_fails_does_not_use_up_its_key() {
        let pacer = pacer(None).with_returned_keys();
        let mut succeeded: BTreeMap<u64, u32> = BTreeMap::new();
        for turn in 0..3_000 {
            let (number, key) = next(&pacer);
            assert_eq!(number, turn, "the values differ all the same");
            // Two in three operations are refused.
            match turn % 3 {
                0 => *succeeded.entry(key).or_default() += 1,
                _ => pacer.return_key(key),
            }
        }
        let workload = registers();
        let mut planned: BTreeMap<u64, u32> = BTreeMap::new();
        for position in 0..pacer.operations() {
            *planned.entry(workload.operation(position).key).or_default() += 1;
        }
        assert!((1_000..=1_001).contains(&pacer.operations()));
        let missing: u32 = planned.values().sum::<u32>() - succeeded.values().sum::<u32>();
        assert!(missing <= 1, "only the last one was not tried again");
        assert!(succeeded.iter().all(|(key, count)| *count <= planned[key]));
    }

    #[test]
    fn keys_are_not_returned_in_systems_without_a_primary() {
        let pacer = pacer(None);
        let (_, first) = next(&pacer);
        pacer.return_key(first + 1_000);
        assert_eq!(next(&pacer), (1, registers().operation(1).key));
    }

    #[test]
    fn a_low_rate_stays_low_with_long_bursts() {
        for ops_per_key in [1, 12, 100_000] {
            let workload = Kind::find("register").unwrap().make(7, ops_per_key, 1, &|_| true);
            let pacer = Pacer::new(7, 2.0, workload, Instant::now() + HOUR, None);
            let starts: Vec<Instant> = (0..400)
                .map(|_| match pacer.next_slot() {
                    Slot::Operation { start, .. } => start,
                    other => panic!("400 operations take 200 s: {other:?}"),
                })
                .collect();
            let took_s = starts[399].duration_since(starts[0]).as_secs();
            assert!((160..240).contains(&took_s), "{ops_per_key}: {took_s} s");
            let together = starts.iter().filter(|start| **start == starts[200]).count();
            assert!(together <= 2, "{ops_per_key}: {together} operations at once");
        }
    }

    #[test]
    fn other_operations_count_towards_the_limit() {
        let pacer = pacer(Some(3));
        next(&pacer);
        assert!(matches!(pacer.extra_slot(), Slot::Extra(_)));
        assert_eq!(next(&pacer).0, 1);
        assert_eq!(pacer.extra_slot(), Slot::LimitReached);
        assert_eq!(pacer.next_slot(), Slot::LimitReached);
    }
}
