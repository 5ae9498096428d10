//! The timers of a node, ordered by time.

use crate::instance::RequestId;
use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// The purpose of a timer. Each timer belongs to a decree.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Timer {
    /// The timer of an instance. Ignored if the instance has set a later timer.
    Instance {
        /// The number of the timer.
        number: u64,
    },
    /// The deadline of a client request.
    Deadline {
        /// The request.
        request: RequestId,
    },
}

/// All pending timers.
#[derive(Debug, Default)]
pub struct Timers {
    heap: BinaryHeap<Reverse<(Instant, Timer, Arc<str>)>>,
}

impl Timers {
    /// Sets a timer for a decree.
    pub fn set(&mut self, after: Duration, decree: &Arc<str>, timer: Timer) {
        self.heap
            .push(Reverse((Instant::now() + after, timer, Arc::clone(decree))));
    }

    /// The expiry time of the next timer.
    pub fn next_at(&self) -> Option<Instant> {
        self.heap.peek().map(|Reverse((at, _, _))| *at)
    }

    /// Removes and returns a timer that has fired by `now`.
    pub fn pop_fired(&mut self, now: Instant) -> Option<(Arc<str>, Timer)> {
        if self.next_at()? > now {
            return None;
        }
        let Reverse((_, timer, decree)) = self.heap.pop()?;
        Some((decree, timer))
    }
}
