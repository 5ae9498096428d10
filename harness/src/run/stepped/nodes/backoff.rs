//! The pauses between the tests for idle nodes. Nodes are rarely idle at once, and they need the processor.

use cluster::VirtualClocks;
use std::cell::Cell;
use std::time::{Duration, Instant};

const PAUSE_MIN: Duration = Duration::from_micros(120);
const PAUSE_MAX: Duration = Duration::from_millis(2);
/// A thread does little between two short waits.
const PAUSE_AFTER_SHORT_WAIT: Duration = Duration::from_micros(40);

/// No other thread has run during a shorter yield.
const EMPTY_YIELD: Duration = Duration::from_micros(8);
/// The scheduler does not switch in every yield, so a pause ends only after this many empty yields in a row.
const EMPTY_YIELDS: u32 = 3;
/// Yields that take longer have met a long computation or another program. A sleep gets the processor back sooner then.
const YIELDS_MAX: Duration = Duration::from_millis(2);
/// After such yields, the thread only sleeps for this many times as long, which bounds the loss on a busy machine.
const SLEEP_FACTOR: u32 = 10;

thread_local! {
static NEXT_YIELD: Cell<Instant> = Cell::new(Instant::now());
}

/// Lets the other threads on this processor run, and returns whether any did. If the cluster has one processor, that
/// usually ends just when the nodes are idle, whereas a sleep interrupts them or ends late.
fn yield_processor() -> bool {
    let start = Instant::now();
    if start < NEXT_YIELD.get() {
        return false;
    }
    let mut has_switched = false;
    let mut empty_yields = 0;
    while empty_yields < EMPTY_YIELDS {
        let before = Instant::now();
        std::thread::yield_now();
        empty_yields += 1;
        if before.elapsed() > EMPTY_YIELD {
            has_switched = true;
            empty_yields = 0;
        }
        if start.elapsed() > YIELDS_MAX {
            NEXT_YIELD.set(Instant::now() + SLEEP_FACTOR * start.elapsed());
            break;
        }
    }
    has_switched
}

/// Pauses that grow while the nodes stay busy. They begin anew when a test has ended a short wait, because the node
/// was then waiting for the harness.
pub struct Backoff<'a> {
    clocks: &'a VirtualClocks,
    busy_since: Instant,
    short_waits: u32,
}

impl Backoff<'_> {
    pub fn new(clocks: &VirtualClocks) -> Backoff<'_> {
        Backoff {
            clocks,
            busy_since: Instant::now(),
            short_waits: clocks.ended_short_waits(),
        }
    }

    pub fn pause(&mut self) {
        let pause = if self.short_waits == self.clocks.ended_short_waits() {
            (self.busy_since.elapsed() / 4).clamp(PAUSE_MIN, PAUSE_MAX)
        } else {
            *self = Backoff::new(self.clocks);
            PAUSE_AFTER_SHORT_WAIT
        };
        if self.busy_since.elapsed() > YIELDS_MAX || !yield_processor() {
            std::thread::sleep(pause);
        }
    }
}
