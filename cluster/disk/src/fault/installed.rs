//! An installed fault: its random state, its counters, and its effect on bytes that are read.

use super::{BLOCK_BYTES, DiskFaultCounters, FileId};
use crate::lock;
use history::fault::DiskEffect;
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use regex::bytes::Regex;
use std::collections::HashMap;
use std::ops::Range;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Mutex, MutexGuard};
use std::time::Duration;

#[derive(Debug)]
pub(super) struct InstalledFault {
    pub(super) id: u64,
    pub(super) effect: DiskEffect,
    /// Corrupt and stale blocks occur only in files whose path matches this pattern.
    files: Option<Regex>,
    pub(super) seen: AtomicU64,
    pub(super) affected: AtomicU64,
    pub(super) delayed_ns: AtomicU64,
    pub(super) state: Mutex<FaultState>,
    /// The generator for per-block decisions.
    pub(super) blocks: ChaCha8Rng,
}

#[derive(Debug)]
pub(super) struct FaultState {
    pub(super) random: ChaCha8Rng,
    pub(super) stale: HashMap<(FileId, u64), Vec<u8>>,
}

impl InstalledFault {
    /// Creates a fault on a disk with this seed.
    pub(super) fn new(id: u64, effect: DiskEffect, files: Option<Regex>, seed: u64) -> InstalledFault {
        let mut random = ChaCha8Rng::seed_from_u64(seed);
        // Disk faults use even stream numbers, and power failures use odd stream numbers.
        random.set_stream(2 * id);
        let blocks = ChaCha8Rng::seed_from_u64(random.random());
        InstalledFault {
            id,
            effect,
            files,
            seen: AtomicU64::new(0),
            affected: AtomicU64::new(0),
            delayed_ns: AtomicU64::new(0),
            state: Mutex::new(FaultState {
                random,
                stale: HashMap::new(),
            }),
            blocks,
        }
    }

    /// Whether the fault's file pattern selects this path.
    pub(super) fn is_in(&self, path: impl Fn() -> String) -> bool {
        self.files
            .as_ref()
            .is_none_or(|files| files.is_match(path().as_bytes()))
    }

    pub(super) fn state(&self) -> MutexGuard<'_, FaultState> {
        lock(&self.state)
    }

    pub(super) fn count(&self, affected: bool) {
        self.seen.fetch_add(1, Relaxed);
        self.affected.fetch_add(u64::from(affected), Relaxed);
    }

    pub(super) fn counters(&self) -> DiskFaultCounters {
        DiskFaultCounters {
            seen: self.seen.load(Relaxed),
            affected: self.affected.load(Relaxed),
            delayed: Duration::from_nanos(self.delayed_ns.load(Relaxed)),
        }
    }

    /// Decides whether the fault affects a block. If so, returns a random number that selects one of the
    /// block's bits.
    pub(super) fn draw_block(&self, file: FileId, block: u64, per_mille: u16) -> Option<u64> {
        let mut random = self.blocks.clone();
        random.set_stream(file);
        // Four words of 32 bits per block: a f64 and a u64.
        random.set_word_pos(u128::from(block) * 4);
        let affects = random.random::<f64>() < f64::from(per_mille) / 1000.0;
        affects.then(|| random.random())
    }

    /// Flips a bit in every corrupt block that the range covers. Returns whether there
    /// was any.
    pub(super) fn flip_bits(
        &self,
        file: FileId,
        range: &Range<u64>,
        bytes: &mut [u8],
        per_mille: u16,
    ) -> bool {
        let mut is_wrong = false;
        for block in blocks(range) {
            let Some(number) = self.draw_block(file, block, per_mille) else {
                continue;
            };
            let at = block * BLOCK_BYTES + number / 8 % BLOCK_BYTES;
            let byte = at
                .checked_sub(range.start)
                .and_then(|at| bytes.get_mut(at as usize));
            if let Some(byte) = byte {
                *byte ^= 1 << (number % 8);
                is_wrong = true;
            }
        }
        is_wrong
    }

    /// Replaces stale blocks with their old content. Returns whether any byte changed.
    pub(super) fn restore_stale(&self, file: FileId, range: &Range<u64>, bytes: &mut [u8]) -> bool {
        let state = self.state();
        let mut is_wrong = false;
        for block in blocks(range) {
            let Some(old) = state.stale.get(&(file, block)) else {
                continue;
            };
            let start = block * BLOCK_BYTES;
            let (from, to) = (start.max(range.start), (start + BLOCK_BYTES).min(range.end));
            let to_index = |at: u64| usize::try_from(at).expect("it is within the buffer");
            let part = &mut bytes[to_index(from - range.start)..to_index(to - range.start)];
            // Bytes beyond the old end of the file read as zero.
            let before = (from - start..to - start).map(|at| old.get(to_index(at)).copied().unwrap_or(0));
            for (byte, before) in part.iter_mut().zip(before) {
                is_wrong |= *byte != before;
                *byte = before;
            }
        }
        is_wrong
    }
}

pub(super) fn blocks(range: &Range<u64>) -> Range<u64> {
    range.start / BLOCK_BYTES..range.end.div_ceil(BLOCK_BYTES)
}
