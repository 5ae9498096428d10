//! Lets the time pass that a runtime needs within a step: it sleeps for microseconds to let another thread run.
//!
//! A node that only computes gains no time, so it sees the same times on a fast and on a slow machine. A spin on the clock ends
//! through the time that its reads take, or in a later step.

use crate::clock::vdso::virtual_time::{Expiry, Status, VirtualClock};
use std::io;
use std::time::{Duration, Instant};

/// How often a node's short waits end before the node counts as idle. A program that polls never stops waiting.
const SHORT_WAITS_MAX: u32 = 16;
/// How many of those waits may end without the proof that the node is asleep.
const EARLY_WAITS_MAX: u32 = 2;

/// How often the short waits of a busy node end, because a running thread may spin until a waiting thread acts.
const BUSY_INTERVAL: Duration = Duration::from_millis(10);

/// What is known about whether all threads of a node wait.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Sleep {
    Unlikely,
    Likely,
    Certain,
}

/// The state since the node was last idle.
#[derive(Debug, Default)]
pub struct Assistance {
    short_waits: u32,
    /// The deadline of the short wait at which the node became idle. That wait is an ordinary timeout.
    polling_ns: Option<i128>,
    busy_since: Option<Instant>,
}

impl Assistance {
    pub fn ended_short_waits(&self) -> u32 {
        self.short_waits
    }

    pub fn has_early_short_wait(&self, status: &Status) -> bool {
        self.short_waits < EARLY_WAITS_MAX && self.short_wait_ns(status).is_some()
    }

    pub fn short_wait_ns(&self, status: &Status) -> Option<i128> {
        status
            .usage
            .deadlines
            .short_ns
            .filter(|ns| Some(*ns) != self.polling_ns)
    }

    /// Whether a node that may be busy has gone without assistance for long enough.
    pub fn is_due(&mut self) -> bool {
        self.busy_since.get_or_insert_with(Instant::now).elapsed() >= BUSY_INTERVAL
    }

    /// Returns whether the node is idle. With [`Sleep::Unlikely`], call it only if it [is due](Assistance::is_due).
    pub fn assist(&mut self, clock: &mut VirtualClock, status: &Status, sleep: Sleep) -> io::Result<bool> {
        let (usage, mut due_ns) = (&status.usage, self.short_wait_ns(status));
        // The node's own reads and short waits can pass the deadline of a timer.
        if usage.deadlines.timer_ns.is_some_and(|ns| ns <= status.now_ns) {
            return clock.expire(Expiry::Timers).map(|()| false);
        }
        match sleep {
            Sleep::Certain if due_ns.is_none() || self.short_waits == SHORT_WAITS_MAX => {
                *self = Assistance {
                    polling_ns: usage.deadlines.short_ns,
                    ..Assistance::default()
                };
                clock.renew_budget(usage);
                return Ok(true);
            }
            Sleep::Likely if !self.has_early_short_wait(status) => due_ns = None,
            Sleep::Certain | Sleep::Likely => {
                (self.short_waits, self.busy_since) = (self.short_waits + 1, None)
            }
            Sleep::Unlikely => self.busy_since = None,
        }
        if let Some(due_ns) = due_ns {
            clock.advance(due_ns - status.now_ns);
            clock.expire(Expiry::ShortWaits)?;
        }
        Ok(false)
    }
}
