//! Lets the tracer end a *nap* by itself: a short sleep, with which a thread waits for the other threads of its node.
//!
//! The monitor thread of Go naps whenever another thread works, so nearly every step and every tick has a nap. If the
//! harness ends it, that takes a test for idle threads and a request. But the tracer can see the likely end of the
//! work, which is the start of a long wait. A wrong guess only makes the thread take another nap, which the harness ends.

use crate::clock_setting::NS;

const MS: i128 = NS / 1000;
/// The most naps in a millisecond of the node's clock. Each step has its own millisecond.
const NAPS_MAX: u32 = 2;

#[derive(Default)]
pub struct Naps {
    /// Whether a long wait has begun, and none has ended since.
    pub is_work_over: bool,
    millisecond: i128,
    ended: u32,
}

impl Naps {
    /// Returns whether a nap with this deadline ends now, and counts it.
    pub fn end(&mut self, deadline_ns: i128, now_ns: i128) -> bool {
        if self.millisecond != now_ns / MS {
            (self.millisecond, self.ended) = (now_ns / MS, 0);
        }
        // A nap from an earlier step belongs to a thread that polls. It is an ordinary timeout.
        let ends = self.is_work_over && self.ended < NAPS_MAX && deadline_ns / MS >= self.millisecond;
        self.ended += u32::from(ends);
        ends
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_few_new_naps_end_and_only_after_the_work() {
        let mut naps = Naps::default();
        assert!(!naps.end(5 * MS + 20, 5 * MS));
        naps.is_work_over = true;
        assert!(!naps.end(5 * MS - 20, 5 * MS), "the nap is from an earlier step");
        assert_eq!(
            [20, 40, 60].map(|ns| naps.end(5 * MS + ns, 5 * MS)),
            [true, true, false]
        );
        assert!(naps.end(6 * MS + 20, 6 * MS));
    }
}
