//! Disk breakpoints, for faults that hit a program in the middle of its work. A breakpoint is reached when a
//! directory entry changes and a given number of further requests have then modified or synced the disk.
//!
//! The disk can *freeze* at a breakpoint: it serves no further request until the breakpoint is dropped or the
//! power is cut. The fault then sees the disk in exactly that state, however long the fault takes to start.

use super::lock;
use super::power::PowerSupply;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::{Arc, Mutex};
use tokio::sync::watch;

/// Progress towards a breakpoint.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, serde::Serialize, serde::Deserialize)]
pub enum Progress {
    /// No directory entry has changed yet.
    Waiting,
    /// A directory entry has changed, and requests are being counted.
    Begun,
    /// All requests have been counted.
    Reached,
}

/// A breakpoint on a disk. Dropping it unfreezes the disk.
#[derive(Debug)]
pub struct Breakpoint {
    pending: Arc<PendingBreakpoint>,
    breakpoints: Arc<Breakpoints>,
}

impl Breakpoint {
    /// Waits until the breakpoint has made at least this much progress.
    pub async fn wait_for(&self, progress: Progress) {
        let mut receiver = self.pending.progress.subscribe();
        // Cannot fail, because `self` keeps the sender alive.
        let _ = receiver.wait_for(|current| *current >= progress).await;
    }

    /// The current progress.
    pub fn progress(&self) -> Progress {
        *self.pending.progress.borrow()
    }
}

impl Drop for Breakpoint {
    fn drop(&mut self) {
        let mut all = lock(&self.breakpoints.all);
        all.retain(|other| !Arc::ptr_eq(other, &self.pending));
        self.breakpoints.any.store(!all.is_empty(), Relaxed);
        drop(all);
        if let Some(supply) = lock(&self.pending.remaining).frozen_supply.take() {
            supply.thaw();
        }
    }
}

#[derive(Debug)]
struct PendingBreakpoint {
    freeze: bool,
    remaining: Mutex<Remaining>,
    progress: watch::Sender<Progress>,
}

#[derive(Debug)]
struct Remaining {
    requests: u32,
    /// The power supply that froze when the breakpoint was reached.
    frozen_supply: Option<Arc<PowerSupply>>,
}

impl PendingBreakpoint {
    fn count_request(&self, is_name: bool, supply: &Arc<PowerSupply>) {
        let mut remaining = lock(&self.remaining);
        let progress = *self.progress.borrow();
        match progress {
            Progress::Waiting if !is_name => return,
            Progress::Reached => return,
            Progress::Waiting => {}
            Progress::Begun => remaining.requests -= 1,
        }
        let now = match remaining.requests {
            0 => Progress::Reached,
            _ => Progress::Begun,
        };
        if now == Progress::Reached && self.freeze {
            supply.freeze();
            remaining.frozen_supply = Some(Arc::clone(supply));
        }
        drop(remaining);
        if now != progress {
            self.progress.send_replace(now);
        }
    }
}

#[derive(Debug, Default)]
pub struct Breakpoints {
    any: AtomicBool,
    all: Mutex<Vec<Arc<PendingBreakpoint>>>,
}

impl Breakpoints {
    /// Sets a breakpoint `then_requests` requests after the next change of a directory entry.
    pub fn add(self: &Arc<Self>, then_requests: u32, freeze: bool) -> Breakpoint {
        let pending = Arc::new(PendingBreakpoint {
            freeze,
            remaining: Mutex::new(Remaining {
                requests: then_requests,
                frozen_supply: None,
            }),
            progress: watch::Sender::new(Progress::Waiting),
        });
        let mut all = lock(&self.all);
        all.push(Arc::clone(&pending));
        self.any.store(true, Relaxed);
        Breakpoint {
            pending,
            breakpoints: Arc::clone(self),
        }
    }

    /// Counts a request that modified or synced the disk. `is_name` is true if the request changed a
    /// directory entry. `supply` is the power supply to freeze.
    pub fn count_request(&self, is_name: bool, supply: &Arc<PowerSupply>) {
        if self.any.load(Relaxed) {
            lock(&self.all)
                .iter()
                .for_each(|pending| pending.count_request(is_name, supply));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use nix::errno::Errno;

    /// Simulates one request per letter: `n` changes a directory entry, and `w` is any other request.
    fn progress(
        breakpoint: &Breakpoint,
        breakpoints: &Breakpoints,
        supply: &Arc<PowerSupply>,
        steps: &str,
    ) -> Progress {
        steps
            .chars()
            .for_each(|step| breakpoints.count_request(step == 'n', supply));
        breakpoint.progress()
    }

    #[test]
    fn a_breakpoint_counts_requests_after_a_directory_change() {
        let (breakpoints, supply) = (Arc::new(Breakpoints::default()), Arc::default());
        for (then_requests, steps, expected) in [
            (0, "ww", Progress::Waiting),
            (0, "wn", Progress::Reached),
            (2, "wn", Progress::Begun),
            (2, "nw", Progress::Begun),
            (2, "nwn", Progress::Reached),
            (2, "nwwww", Progress::Reached),
        ] {
            let breakpoint = breakpoints.add(then_requests, false);
            let reached = progress(&breakpoint, &breakpoints, &supply, steps);
            assert_eq!(reached, expected, "{then_requests} after {steps}");
        }
        assert!(lock(&breakpoints.all).is_empty(), "all were removed");
    }

    #[test]
    fn a_disk_is_frozen_until_the_breakpoint_is_dropped_or_power_is_cut() {
        let (breakpoints, supply) = (Arc::new(Breakpoints::default()), Arc::new(PowerSupply::default()));
        let breakpoint = breakpoints.add(0, true);
        progress(&breakpoint, &breakpoints, &supply, "w");
        assert!(supply.hold().is_ok(), "not yet");
        progress(&breakpoint, &breakpoints, &supply, "n");
        let request = {
            let supply = Arc::clone(&supply);
            std::thread::spawn(move || supply.hold().map(drop))
        };
        assert!(supply.is_frozen());
        drop(breakpoint);
        assert_eq!(request.join().unwrap(), Ok(()));
        assert!(!supply.is_frozen());

        let breakpoint = breakpoints.add(0, true);
        progress(&breakpoint, &breakpoints, &supply, "n");
        let request = {
            let supply = Arc::clone(&supply);
            std::thread::spawn(move || supply.hold().map(drop))
        };
        supply.cut();
        assert_eq!(request.join().unwrap(), Err(Errno::EIO));
    }
}
