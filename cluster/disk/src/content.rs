//! Tracks the unsynced content of one file, so that a power failure can undo it.
//!
//! Every change goes to the backing file immediately. The old bytes are saved first, unless they have already
//! changed since the last sync. The file as of its last sync is therefore always available alongside the
//! current file, and a power failure can choose between the two byte by byte:
//!
//! ```text
//!   synced size           current size
//!   |---------------|==========|         old bytes: of [2, 4) and [7, 9)
//!   0   ##   ##     15   ####  25        dirty:     [2, 4) [7, 9) [18, 22)
//! ```
//!
//! A sync discards the old bytes. A failed sync can lose data (Rebello et al., "Can Applications Recover from
//! fsync Failures?", ATC 2020): the kernel marks the pages clean although they never reached the disk, and no
//! later sync writes them. Such bytes are *dropped* until they are written again.
//!
//! If the [`UndoStore`] is full, the file counts as written back, as if by the kernel's background writeback.

use super::power::{Fate, FileChange, LossDraw};
use super::undo::{OldBytes, UndoStore};
use nix::errno::Errno;
use nix::fcntl::{FallocateFlags, fallocate};
use nix::unistd::{Whence, lseek};
use rangemap::RangeSet;
use std::collections::{BTreeMap, VecDeque};
use std::fs::File;
use std::io;
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::time::Instant;

/// Old bytes are saved in chunks of at most this size.
const CHUNK_BYTES: u64 = 1 << 20;

/// Writes above this size skip holes when old bytes are saved.
const WRITE_BYTES_MAX: u64 = 64 << 10;

/// Number of recent changes whose order is tracked. A power failure that keeps a prefix of these changes also
/// keeps all older changes.
const RECENT_MAX: usize = 4096;

/// Maximum number of ranges and chunks per file. Beyond this limit, the file counts as written back.
const RANGES_MAX: usize = 65_536;

/// A file's current and synced state.
#[derive(Debug)]
pub struct Content {
    size: u64,
    synced_size: u64,
    dirty: RangeSet<u64>,
    dropped: RangeSet<u64>,
    /// Saved chunks by offset, without overlaps. Dirty bytes that have no saved chunk were zero or beyond the
    /// end of the file.
    old_bytes: BTreeMap<u64, OldBytes>,
    recent: VecDeque<FileChange>,
    /// Size of the file before the first of the recent changes.
    size_before_recent: u64,
    /// Number of changes since the last sync.
    changes: u64,
    /// Time of the first change since the last sync.
    dirty_since: Option<Instant>,
    /// Unsynced parts of the inode.
    inode: Inode,
}

/// Which parts of a file's inode have changed since a sync last wrote the inode. On a journaling file system,
/// this determines whether a sync commits the journal.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
struct Inode {
    /// The size or the block layout. fdatasync also writes these, because they are needed to find the data.
    has_new_layout: bool,
    /// Timestamps, owner or permissions, which fdatasync skips.
    has_new_attributes: bool,
}

/// The data that one file lost in a power failure.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct ContentLoss {
    /// Number of unsynced changes, if any of them was lost.
    pub writes: u64,
    /// Bytes that were reverted or cut off.
    pub bytes: u64,
    /// Whether some of the unsynced changes survived.
    pub torn: bool,
}

impl Content {
    /// Creates the state of a fully synced file.
    pub fn new(size: u64) -> Content {
        Content {
            size,
            synced_size: size,
            dirty: RangeSet::new(),
            dropped: RangeSet::new(),
            old_bytes: BTreeMap::new(),
            recent: VecDeque::new(),
            size_before_recent: size,
            changes: 0,
            dirty_since: None,
            inode: Inode::default(),
        }
    }

    pub fn size(&self) -> u64 {
        self.size
    }

    /// Whether a power failure would lose nothing.
    pub fn is_synced(&self) -> bool {
        self.dirty.is_empty() && self.size == self.synced_size
    }

    /// Returns the number of bytes written.
    pub fn write(&mut self, file: &File, store: &UndoStore, offset: u64, data: &[u8]) -> io::Result<usize> {
        let end = offset.checked_add(data.len() as u64).ok_or(Errno::EFBIG)?;
        // Must be checked before old bytes are read, which turns preallocated blocks into data.
        let is_in_place = self.inode.has_new_layout || is_data(file, offset..end)?;
        let has_room = self.save_old_bytes(file, store, offset..end, true)?;
        let written = file.write_at(data, offset)?;
        let end = offset + written as u64;
        self.size = self.size.max(end);
        self.inode.has_new_layout |= !is_in_place;
        self.record_change(store, offset..end, has_room);
        Ok(written)
    }

    pub fn truncate(&mut self, file: &File, store: &UndoStore, size: u64) -> io::Result<()> {
        let cut = size..self.size.max(size);
        let has_room = self.save_old_bytes(file, store, cut.clone(), false)?;
        file.set_len(size)?;
        self.inode.has_new_layout |= size != self.size;
        self.size = size;
        self.record_change(store, cut, has_room);
        Ok(())
    }

    /// Allocates or clears a range. The kernel forwards only fallocate modes that do not move bytes.
    pub fn allocate(
        &mut self,
        file: &File,
        store: &UndoStore,
        mode: FallocateFlags,
        range: Range<u64>,
    ) -> io::Result<()> {
        let clears =
            mode.intersects(FallocateFlags::FALLOC_FL_PUNCH_HOLE | FallocateFlags::FALLOC_FL_ZERO_RANGE);
        let cleared = if clears {
            range.start.min(self.size)..range.end.min(self.size)
        } else {
            range.start..range.start
        };
        let has_room = self.save_old_bytes(file, store, cleared.clone(), false)?;
        let signed = |value: u64| i64::try_from(value).map_err(|_| Errno::EFBIG);
        fallocate(file, mode, signed(range.start)?, signed(range.end - range.start)?)?;
        self.inode.has_new_layout = true;
        if !mode.contains(FallocateFlags::FALLOC_FL_KEEP_SIZE) {
            self.size = self.size.max(range.end);
        }
        self.record_change(store, cleared, has_room);
        Ok(())
    }

    /// Records that times, owner or permissions changed.
    pub fn mark_attributes_changed(&mut self) {
        self.inode.has_new_attributes = true;
    }

    /// Returns whether a sync that begins now has to write the inode too, and marks it as written.
    pub fn sync_inode(&mut self, data_only: bool) -> bool {
        let is_written = self.inode.has_new_layout || (self.inode.has_new_attributes && !data_only);
        if is_written {
            self.inode = Inode::default();
        }
        is_written
    }

    /// Syncs the whole file if its oldest unsynced change was made by `cutoff`, as Linux's writeback does.
    pub fn write_back(&mut self, store: &UndoStore, cutoff: Instant) {
        if self.dirty_since.is_some_and(|since| since <= cutoff) {
            self.sync(store);
        }
    }

    /// Marks everything as synced, except for dropped bytes.
    pub fn sync(&mut self, store: &UndoStore) {
        self.dirty_since = None;
        self.synced_size = self.size;
        if self.dropped.is_empty() {
            std::mem::take(&mut self.old_bytes)
                .into_values()
                .for_each(|old| store.release(old));
            self.dirty = RangeSet::new();
        } else {
            self.dirty = self.dropped.clone();
            self.keep_only_dropped(store);
        }
        self.recent.clear();
        self.size_before_recent = self.size;
        self.changes = self.dropped.iter().count() as u64;
    }

    /// Handles a failed sync: marks the dirty bytes as dropped, so that no later sync writes them.
    pub fn drop_unsynced(&mut self) {
        self.dropped = self.dirty.clone();
        self.recent.clear();
        self.size_before_recent = self.size;
    }

    /// Releases all old bytes, because the file is permanently deleted.
    pub fn forget(&mut self, store: &UndoStore) {
        self.dropped = RangeSet::new();
        self.sync(store);
    }

    /// Simulates a power failure: turns the file into a state that a disk could hold.
    pub fn lose_unsynced(
        &mut self,
        file: &File,
        store: &UndoStore,
        draw: &mut LossDraw,
    ) -> io::Result<ContentLoss> {
        if self.is_synced() {
            return Ok(ContentLoss::default());
        }
        let fate = draw.fate(&self.recent, self.size_before_recent);
        let (mut lost, size) = match &fate {
            Fate::Lost => (self.dirty.clone(), self.synced_size),
            Fate::Kept => (RangeSet::new(), self.size),
            Fate::Prefix { lost, size } => (lost.clone(), *size),
            Fate::Sectors => {
                let sizes = self.recent.iter().map(|change| change.size);
                let sizes: Vec<u64> = [self.synced_size, self.size].into_iter().chain(sizes).collect();
                (draw.draw_sectors(&self.dirty), draw.choose(&sizes))
            }
        };
        lost.extend(self.dropped.iter().cloned());
        let before = self.size;
        // Truncate now, so that nothing is written beyond the new end, and set the final size afterwards.
        file.set_len(size.min(before))?;
        for range in lost.iter() {
            self.restore(file, store, range.start..range.end.min(size))?;
        }
        file.set_len(size)?;
        let cut = before.saturating_sub(size);
        let reverted = |range: &Range<u64>| range.end.min(size).saturating_sub(range.start.min(size));
        let bytes = cut + lost.iter().map(reverted).sum::<u64>();
        let anything_lost = bytes > 0 || size != before;
        let anything_kept = size != self.synced_size
            || self
                .dirty
                .iter()
                .any(|range| lost.gaps(range).any(|gap| gap.start < size));
        let loss = ContentLoss {
            writes: if anything_lost { self.changes.max(1) } else { 0 },
            bytes,
            torn: anything_lost && anything_kept,
        };
        self.size = size;
        self.forget(store);
        Ok(loss)
    }

    /// Restores the synced bytes of a range. The range must be within the file's new size.
    fn restore(&self, file: &File, store: &UndoStore, range: Range<u64>) -> io::Result<()> {
        if range.is_empty() {
            return Ok(());
        }
        let mut at = range.start;
        let before = self.old_bytes.range(..=range.start).next_back();
        let chunks = before
            .into_iter()
            .chain(self.old_bytes.range(range.start + 1..range.end));
        for (&start, old) in chunks {
            let (from, to) = (start.max(range.start), (start + old.len()).min(range.end));
            if from < to {
                fill_with_zeros(file, at..from)?;
                file.write_all_at(&store.read(old, from - start, to - from)?, from)?;
                at = to;
            }
        }
        fill_with_zeros(file, at..range.end)
    }

    /// Saves the old bytes of a range that is about to change, and marks the range dirty. Returns whether the
    /// undo store had room. The range stays dirty even if the change fails, because it must not be saved
    /// twice.
    fn save_old_bytes(
        &mut self,
        file: &File,
        store: &UndoStore,
        range: Range<u64>,
        is_overwrite: bool,
    ) -> io::Result<bool> {
        if range.is_empty() {
            return Ok(true);
        }
        let has_room = self.save_clean(file, store, range.clone(), is_overwrite)?;
        self.dirty.insert(range);
        Ok(has_room)
    }

    fn save_clean(
        &mut self,
        file: &File,
        store: &UndoStore,
        range: Range<u64>,
        is_overwrite: bool,
    ) -> io::Result<bool> {
        let synced = range.start..range.end.min(self.synced_size);
        if synced.is_empty() {
            return Ok(true);
        }
        let gaps: Vec<Range<u64>> = self.dirty.gaps(&synced).collect();
        for gap in gaps {
            for data in data_in(file, gap, is_overwrite)? {
                let mut bytes = vec![0; usize::try_from(data.end - data.start).expect("a chunk is small")];
                file.read_exact_at(&mut bytes, data.start)?;
                match store.keep(bytes)? {
                    Some(old) => release_replaced(store, self.old_bytes.insert(data.start, old)),
                    None => return Ok(false),
                }
            }
        }
        Ok(true)
    }

    /// Records a completed change. If there is no room to track it, the file counts as written back.
    fn record_change(&mut self, store: &UndoStore, range: Range<u64>, has_room: bool) {
        self.changes += 1;
        self.dirty_since.get_or_insert_with(Instant::now);
        self.inode.has_new_attributes = true;
        if !range.is_empty() {
            self.dropped.remove(range.clone());
        }
        if self.recent.len() == RECENT_MAX {
            let oldest = self.recent.pop_front().expect("it is full");
            self.size_before_recent = oldest.size;
        }
        self.recent.push_back(FileChange {
            range,
            size: self.size,
        });
        let too_many = self.old_bytes.len().max(self.dirty.len()) > RANGES_MAX;
        if !has_room || too_many {
            self.sync(store);
        }
    }

    /// Releases all old bytes outside the dropped ranges.
    fn keep_only_dropped(&mut self, store: &UndoStore) {
        let mut remaining = BTreeMap::new();
        for (start, old) in std::mem::take(&mut self.old_bytes) {
            let whole = start..start + old.len();
            let parts: Vec<Range<u64>> = self.dropped.overlapping(&whole).cloned().collect();
            for part in parts {
                let (from, to) = (part.start.max(whole.start), part.end.min(whole.end));
                let kept = store
                    .read(&old, from - start, to - from)
                    .and_then(|bytes| store.keep(bytes));
                match kept {
                    Ok(Some(kept)) => release_replaced(store, remaining.insert(from, kept)),
                    // The range cannot be reverted without its old bytes, so it counts as written.
                    Ok(None) | Err(_) => {
                        self.dropped.remove(from..to);
                        self.dirty.remove(from..to);
                    }
                }
            }
            store.release(old);
        }
        self.old_bytes = remaining;
    }
}

fn release_replaced(store: &UndoStore, replaced: Option<OldBytes>) {
    if let Some(old) = replaced {
        store.release(old);
    }
}

/// Finds the data extents within a range, split into chunks.
fn data_in(file: &File, range: Range<u64>, is_overwrite: bool) -> io::Result<Vec<Range<u64>>> {
    let mut chunks = Vec::new();
    let mut at = range.start;
    while at < range.end {
        let mut end = range.end;
        // For small writes, the extra system calls are not worthwhile. In all other cases, skip holes:
        // reading preallocated blocks makes the kernel report them as data, which the node could observe.
        if range.end - range.start > WRITE_BYTES_MAX || !is_overwrite {
            match seek(file, at, Whence::SeekData) {
                Ok(data) if data < range.end => at = data,
                Ok(_) | Err(Errno::ENXIO) => break,
                Err(error) => return Err(error.into()),
            }
            end = seek(file, at, Whence::SeekHole)?.min(range.end);
        }
        while at < end {
            let chunk = at..end.min(at + CHUNK_BYTES);
            at = chunk.end;
            chunks.push(chunk);
        }
    }
    Ok(chunks)
}

/// Whether a range consists of data blocks, so that a write changes bytes but not the layout.
fn is_data(file: &File, range: Range<u64>) -> io::Result<bool> {
    match seek(file, range.start, Whence::SeekHole) {
        // The end of a file counts as a hole.
        Ok(hole) => Ok(hole >= range.end),
        Err(Errno::ENXIO) => Ok(range.is_empty()),
        Err(error) => Err(error.into()),
    }
}

/// Moves the file position. That is harmless, because all reads and writes use explicit offsets.
fn seek(file: &File, offset: u64, whence: Whence) -> Result<u64, Errno> {
    let offset = i64::try_from(offset).map_err(|_| Errno::EOVERFLOW)?;
    let position = lseek(file, offset, whence)?;
    Ok(u64::try_from(position).expect("positions are not negative"))
}

fn fill_with_zeros(file: &File, range: Range<u64>) -> io::Result<()> {
    if range.is_empty() {
        return Ok(());
    }
    let signed = |value: u64| i64::try_from(value).map_err(|_| Errno::EFBIG);
    let mode = FallocateFlags::FALLOC_FL_PUNCH_HOLE | FallocateFlags::FALLOC_FL_KEEP_SIZE;
    match fallocate(file, mode, signed(range.start)?, signed(range.end - range.start)?) {
        Err(Errno::EOPNOTSUPP) => (),
        done => return Ok(done?),
    }
    let zeros = vec![0; usize::try_from(CHUNK_BYTES).expect("a chunk is small")];
    let mut at = range.start;
    while at < range.end {
        let count = (range.end - at).min(CHUNK_BYTES);
        file.write_all_at(&zeros[..usize::try_from(count).expect("a chunk is small")], at)?;
        at += count;
    }
    Ok(())
}
