//! The power supply of a disk, and the random choice of which changes a power failure loses.

use super::lock;
use nix::errno::Errno;
use rand::{Rng, RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use rangemap::RangeSet;
use std::collections::VecDeque;
use std::ops::Range;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::{Condvar, Mutex, PoisonError, RwLock, RwLockReadGuard};
use std::time::Duration;

/// One change of a file, for power failures that keep only a prefix of the changes.
#[derive(Debug, Clone)]
pub struct FileChange {
    /// The changed bytes.
    pub range: Range<u64>,
    /// Size of the file after the change.
    pub size: u64,
}

/// Maximum time that a frozen disk blocks a request, even if the breakpoint is never dropped.
const FREEZE_MAX: Duration = Duration::from_secs(1);

/// The power supply of a disk. Once cut it stays off; a new disk gets a new supply.
#[derive(Debug)]
pub struct PowerSupply {
    /// Whether there is power. Read-locked by each request that is being served.
    on: RwLock<bool>,
    /// Whether the disk may be frozen. This flag can be read without taking a lock.
    frozen: AtomicBool,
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
            self.wait_while(FREEZE_MAX, |state| state.on && state.freezes > 0)?;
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
    /// All unsynced changes: every file and directory reverts to its last sync.
    Everything,
    /// A random subset, as with real disks and file systems.
    ///
    /// Each file loses all changes, no changes, everything after some write (which may be torn), or random
    /// sectors, so that a later write can survive while an earlier write is lost. A new size may survive
    /// without the bytes it covers, which are then zero. Directories lose everything after some change, as
    /// with journaling file systems. A rename may survive without the content of the renamed file.
    Random,
}

/// Counts of the changes that a power failure lost.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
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
}

impl Lost {
    /// Whether anything was lost.
    pub fn anything(&self) -> bool {
        *self != Lost::default()
    }
}

/// The effect of a power failure on the unsynced changes of one file.
#[derive(Debug)]
pub enum Fate {
    Lost,
    Kept,
    /// Only a prefix of the changes is kept.
    Prefix {
        /// Bytes to revert.
        lost: RangeSet<u64>,
        /// Resulting size.
        size: u64,
    },
    /// Each sector is lost or kept at random.
    Sectors,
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

    /// Picks the fate of a file, given its recent changes (oldest first) and its size before them.
    pub fn fate(&mut self, changes: &VecDeque<FileChange>, size_before: u64) -> Fate {
        let sector = self.sector;
        let Some(random) = &mut self.random else {
            return Fate::Lost;
        };
        match random.random_range(0..6) {
            0 => Fate::Lost,
            1 => Fate::Kept,
            2 | 3 if !changes.is_empty() => keep_prefix(random, sector, changes, size_before),
            _ => Fate::Sectors,
        }
    }

    /// Picks the sectors of these ranges that are lost.
    pub fn draw_sectors(&mut self, ranges: &RangeSet<u64>) -> RangeSet<u64> {
        let sector = self.sector;
        let random = self.random.as_mut().expect("a random policy has a generator");
        let mut lost = RangeSet::new();
        for range in ranges.iter() {
            let mut at = range.start;
            while at < range.end {
                let end = next_sector(at, sector).min(range.end);
                if random.random() {
                    lost.insert(at..end);
                }
                at = end;
            }
        }
        lost
    }

    /// Picks a random element of `values`, which must not be empty.
    pub fn choose(&mut self, values: &[u64]) -> u64 {
        let random = self.random.as_mut().expect("a random policy has a generator");
        values[random.random_range(0..values.len())]
    }
}

/// Keeps a prefix of the changes, and possibly part of the next change.
fn keep_prefix(random: &mut impl Rng, sector: u64, changes: &VecDeque<FileChange>, size_before: u64) -> Fate {
    let kept = random.random_range(0..changes.len());
    let mut size = if kept == 0 {
        size_before
    } else {
        changes[kept - 1].size
    };
    let torn = &changes[kept];
    let mut lost: RangeSet<u64> = changes
        .iter()
        .skip(kept)
        .map(|change| change.range.clone())
        .filter(|range| !range.is_empty())
        .collect();
    // A truncation cannot be torn, nor can a write within one sector.
    let is_write = torn.size >= torn.range.end;
    // A change that only grows the file has an empty range, which may start at a sector boundary.
    let borders = (torn.range.end.saturating_sub(1) / sector).saturating_sub(torn.range.start / sector);
    if is_write && !torn.range.is_empty() && borders > 0 {
        let border = (torn.range.start / sector + random.random_range(0..=borders)) * sector;
        let part: Range<u64> = torn.range.start..border.max(torn.range.start);
        if !part.is_empty()
            && !changes
                .iter()
                .skip(kept + 1)
                .any(|later| overlap(&later.range, &part))
        {
            lost.remove(part.clone());
            size = size.max(part.end);
        }
    }
    Fate::Prefix { lost, size }
}

fn overlap(one: &Range<u64>, other: &Range<u64>) -> bool {
    one.start < other.end && other.start < one.end
}

fn next_sector(at: u64, sector: u64) -> u64 {
    (at / sector + 1) * sector
}
