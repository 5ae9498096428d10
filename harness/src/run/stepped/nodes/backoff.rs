//! The pauses between the tests for idle nodes. Nodes are rarely idle at once, and they need the processor.

use cluster::StoppedClocks;
use std::time::{Duration, Instant};

const PAUSE_MIN: Duration = Duration::from_micros(120);
const PAUSE_MAX: Duration = Duration::from_millis(2);
/// A thread does little between two short waits.
const PAUSE_AFTER_SHORT_WAIT: Duration = Duration::from_micros(40);

/// Pauses that grow while the nodes stay busy. They begin anew when a test has ended a short wait, because the node
/// was then waiting for the harness.
pub struct Backoff<'a> {
    clocks: &'a StoppedClocks,
    busy_since: Instant,
    short_waits: u32,
}

impl Backoff<'_> {
    pub fn new(clocks: &StoppedClocks) -> Backoff<'_> {
        Backoff {
            clocks,
            busy_since: Instant::now(),
            short_waits: clocks.ended_short_waits(),
        }
    }

    pub fn pause(&mut self) {
        if self.short_waits == self.clocks.ended_short_waits() {
            std::thread::sleep((self.busy_since.elapsed() / 4).clamp(PAUSE_MIN, PAUSE_MAX));
        } else {
            *self = Backoff::new(self.clocks);
            std::thread::sleep(PAUSE_AFTER_SHORT_WAIT);
        }
    }
}
