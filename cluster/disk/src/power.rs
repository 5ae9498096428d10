//! The power supply of a disk, and the random choice of which changes a power failure loses.

use super::lock;
use nix::errno::Errno;
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use std::ops::Range;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering::Relaxed};
use std::sync::{Condvar, Mutex, PoisonError, RwLock, RwLockReadGuard};
use std::time::Duration;

/// Maximum time that a frozen disk blocks a request, even if the breakpoint is never dropped.
const FREEZE_MAX: Duration = Duration::from_secs(1);

/// The power supply of a disk. Once cut it stays off; a new disk gets a new supply.
#[derive(Debug)]
pub struct PowerSupply {
    /// Whether there is power. Read-locked by each request that is being served.
    on: RwLock<bool>,
    /// Whether the disk may be frozen. This flag can be read without taking a lock.
    frozen: AtomicBool,
    /// Number of requests that wait for the end of a freeze.
    held: AtomicU32,
    state: Mutex<SupplyState>,
    changed: Condvar,
}

/// The state that blocked requests wait on.
#[derive(Debug)]
struct SupplyState {
    on: bool,
    /// Number of breakpoints that keep the disk frozen.
    freezes: u32,
}

impl Default for PowerSupply {
    fn default() -> PowerSupply {
        PowerSupply {
            on: RwLock::new(true),
            frozen: AtomicBool::new(false),
            held: AtomicU32::new(0),
            state: Mutex::new(SupplyState { on: true, freezes: 0 }),
            changed: Condvar::new(),
        }
    }
}

impl PowerSupply {
    /// Waits while the disk is frozen, then returns a guard that keeps the power on. Fails with EIO
    /// without power.
    pub fn hold(&self) -> Result<RwLockReadGuard<'_, bool>, Errno> {
        if self.is_frozen() {
            self.held.fetch_add(1, Relaxed);
            let waited = self.wait_while(FREEZE_MAX, |state| state.on && state.freezes > 0);
            self.held.fetch_sub(1, Relaxed);
            waited?;
        }
        let on = self.on.read().unwrap_or_else(PoisonError::into_inner);
        if *on { Ok(on) } else { Err(Errno::EIO) }
    }

    /// Sleeps for this long, or until the power is cut.
    pub fn wait(&self, delay: Duration) -> Result<(), Errno> {
        if delay.is_zero() {
            return Ok(());
        }
        self.wait_while(delay, |state| state.on)
    }

    /// Freezes the disk until [`PowerSupply::thaw`] or until the power is cut. Requests that are
    /// already being served continue.
    pub fn freeze(&self) {
        lock(&self.state).freezes += 1;
        self.frozen.store(true, Relaxed);
    }

    /// Ends one freeze.
    pub fn thaw(&self) {
        let mut state = lock(&self.state);
        state.freezes = state.freezes.saturating_sub(1);
        self.frozen.store(state.freezes > 0, Relaxed);
        self.changed.notify_all();
    }

    /// Whether the disk may be frozen.
    pub fn is_frozen(&self) -> bool {
        self.frozen.load(Relaxed)
    }

    /// Whether the disk is frozen, and a request waits for the end of the freeze.
    pub fn holds_request(&self) -> bool {
        self.is_frozen() && self.held.load(Relaxed) > 0
    }

    fn wait_while(&self, longest: Duration, condition: impl Fn(&SupplyState) -> bool) -> Result<(), Errno> {
        let result = self
            .changed
            .wait_timeout_while(lock(&self.state), longest, |state| condition(state));
        let (state, _) = result.unwrap_or_else(PoisonError::into_inner);
        if state.on { Ok(()) } else { Err(Errno::EIO) }
    }

    /// Cuts the power. Waits for requests that are being served, but not for sleeping requests.
    pub fn cut(&self) {
        lock(&self.state).on = false;
        self.changed.notify_all();
        *self.on.write().unwrap_or_else(PoisonError::into_inner) = false;
    }
}

/// Which unsynced changes a power failure loses. Synced changes are never lost.
#[derive(Debug, Clone, Copy, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub enum LossPolicy {
    /// All changes that no sync has made durable.
    Everything,
    /// A random subset, as with real disks and file systems.
    ///
    /// Each file loses all changes, no changes, everything after some write (which may be torn), or has each
    /// sector as of a random moment, so that a later write can survive while an earlier write to another sector
    /// is lost. A new size may survive without the bytes it covers, which are then zero. A truncation is
    /// atomic. Directories lose everything after some change, as with journaling file systems. A rename may
    /// survive without the content of the renamed file.
    Random,
}

/// The changes that a power failure lost.
#[derive(Debug, Clone, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Lost {
    /// Unsynced writes and truncations, in files that lost something.
    pub writes: u64,
    /// Bytes that were reverted or cut off.
    pub bytes: u64,
    /// New files, directories and links that are gone.
    pub files: u64,
    /// Renames that were undone.
    pub renames: u64,
    /// Removals that were undone, including replacements by a rename.
    pub removals: u64,
    /// Files that lost some of their unsynced changes and kept others.
    pub torn: u64,
    /// The last names of the files that lost `writes`. Removed files have none.
    pub contents: std::collections::BTreeSet<String>,
    /// The names whose creation, rename or removal was undone. Of a rename, only the new name.
    pub entries: std::collections::BTreeSet<String>,
}

impl Lost {
    /// Whether anything was lost.
    pub fn anything(&self) -> bool {
        *self != Lost::default()
    }
}

/// Which writes of one file had reached the disk when the power failed. A moment is a number of changes.
#[derive(Debug, Clone, Copy)]
pub enum Fate {
    /// The changes before `moment`, and the next write up to the offset `border`, a sector boundary.
    Prefix { moment: usize, border: u64 },
    /// The inode as of this moment, and each sector as of its own random moment.
    Sectors { inode: usize },
}

/// The random decisions of one power failure.
#[derive(Debug)]
pub struct LossDraw {
    random: Option<ChaCha8Rng>,
    sector: u64,
}

impl LossDraw {
    /// `failure` is the number of earlier power failures.
    pub fn new(policy: LossPolicy, seed: u64, failure: u64) -> LossDraw {
        if policy == LossPolicy::Everything {
            return LossDraw {
                random: None,
                sector: 512,
            };
        }
        let mut random = ChaCha8Rng::seed_from_u64(seed);
        // Power failures use odd stream numbers, and disk faults use even stream numbers.
        random.set_stream(2 * failure + 1);
        let sector = if random.random() { 512 } else { 4096 };
        LossDraw {
            random: Some(random),
            sector,
        }
    }

    /// Picks how many of the directory changes are kept.
    pub fn kept_changes(&mut self, changes: usize) -> usize {
        match &mut self.random {
            None => 0,
            Some(random) => random.random_range(0..=changes),
        }
    }

    /// The unit that the device writes atomically.
    pub fn sector_bytes(&self) -> u64 {
        self.sector
    }

    /// Picks the fate of a file with at least one change. `range_of` returns the bytes of a change.
    pub fn fate(&mut self, changes: usize, range_of: impl Fn(usize) -> Range<u64>) -> Fate {
        let whole = |moment| Fate::Prefix { moment, border: 0 };
        let Some(random) = &mut self.random else {
            return whole(0);
        };
        match random.random_range(0..6) {
            0 => whole(0),
            1 => whole(changes),
            2 | 3 => {
                let moment = random.random_range(0..changes);
                let range = range_of(moment);
                let last = range.end.saturating_sub(1).max(range.start);
                let border =
                    random.random_range(range.start / self.sector..=last / self.sector) * self.sector;
                Fate::Prefix { moment, border }
            }
            _ => Fate::Sectors {
                inode: self.moment(changes),
            },
        }
    }

    /// Picks a moment from 0 to `changes`. Both ends are likely, however many changes lie between them.
    pub fn moment(&mut self, changes: usize) -> usize {
        let Some(random) = &mut self.random else {
            return 0;
        };
        match random.random_range(0..3) {
            0 => 0,
            1 => changes,
            _ => random.random_range(0..=changes),
        }
    }
}
