//! Faults that switch on and off while they are in force: flapping partitions and restart storms.

use super::Task;
use history::Flap;
use std::time::Duration;
use tokio::time::Instant;

/// The state of a fault that has been installed, and is on. Without a [`Flap`] it stays on.
pub(super) struct Flapping {
    flap: Option<Flap>,
    end: Instant,
    is_on: bool,
    /// How many times the fault has been on, the first time included.
    pub times: u32,
}

/// The next change of a flapping fault.
pub(super) enum Switch {
    On,
    Off,
}

impl Flapping {
    pub(super) fn new(flap: Option<Flap>, end: Instant) -> Flapping {
        Flapping {
            flap,
            end,
            is_on: true,
            times: 1,
        }
    }
}

impl Task {
    /// Waits until the fault has to be switched on or off. Returns `None` at its end, or when the
    /// run stops; the fault then stays as it is until it is healed.
    pub(super) async fn next_switch(&mut self, flapping: &mut Flapping) -> Option<Switch> {
        let switch_at = match flapping.flap {
            None => flapping.end,
            Some(flap) => {
                let lasts_ms = match flapping.is_on {
                    true => flap.cut_ms,
                    false => flap.whole_ms,
                };
                // 0 would make this a busy loop. Schedule files cannot have it.
                Instant::now() + Duration::from_millis(lasts_ms.max(1))
            }
        };
        if self.stopped_before(switch_at.min(flapping.end)).await || switch_at >= flapping.end {
            return None;
        }
        flapping.is_on = !flapping.is_on;
        if flapping.is_on {
            flapping.times += 1;
            Some(Switch::On)
        } else {
            Some(Switch::Off)
        }
    }
}
