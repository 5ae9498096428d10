//! Tracks the unsynced changes of one file, so that a power failure can undo them.
//!
//! Every change goes to the backing file immediately, and into a log with the bytes that it replaced. So every
//! version that a sector has had since the last sync can be restored. A sync empties the log.
//!
//! A failed sync can lose data (Rebello et al., "Can Applications Recover from fsync Failures?", ATC 2020):
//! the kernel marks the pages clean although they never reached the disk, and no later sync writes them. The
//! writes are *dropped*, and stay in the log until another change makes their pages dirty again.
//!
//! If the log or the [`UndoStore`] is full, the file counts as written back, as if by the kernel's background
//! writeback.
//!
//! Read next: `survival` for the states that a power failure can leave, `backing` for the saved bytes.

mod backing;
mod survival;

use super::power::LossDraw;
use super::undo::UndoStore;
use backing::{Saved, fill_with_zeros, is_data};
use nix::errno::Errno;
use nix::fcntl::{FallocateFlags, fallocate};
use rangemap::RangeSet;
use std::fs::File;
use std::io;
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::time::Instant;
use survival::{BLOCK_BYTES, Survival, round_out};

/// Maximum number of changes in the log of a file. It bounds the memory of a file that is never synced: beyond it,
/// the changes become durable, as after a writeback.
const CHANGES_MAX: usize = 65_536;

/// A file's current and synced state.
#[derive(Debug, Default)]
pub struct Content {
    size: u64,
    synced_size: u64,
    /// The changes that can be undone, oldest first.
    changes: Vec<FileChange>,
    /// Time of the first change since the last sync.
    dirty_since: Option<Instant>,
    /// Unsynced parts of the inode.
    inode: Inode,
    /// See [`Content::take_required_position`].
    required_position: u64,
}

#[derive(Debug)]
struct FileChange {
    kind: Kind,
    /// The changed bytes. Empty for a change that only makes the file longer.
    range: Range<u64>,
    /// Size of the file after the change.
    size: u64,
    /// See [`Target::position`].
    position: u64,
    replaced: Saved,
}

#[derive(Debug, PartialEq, Eq)]
enum Kind {
    /// A write to allocated blocks within the file, which needs no change of the inode.
    Overwrite,
    /// A write beyond the end of the file, or into a hole.
    Allocation,
    /// A write before a failed sync, with the parts that no later sync has written.
    Dropped(Vec<Range<u64>>),
    /// A truncation or an fallocate. It changes only the inode, and so it is atomic.
    Layout,
}

/// What a change of a file works on.
#[derive(Debug, Clone, Copy)]
pub struct Target<'a> {
    pub file: &'a File,
    pub store: &'a UndoStore,
    /// The position in the volume's journal that must be durable before this change can be part of the inode.
    pub position: u64,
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
            ..Content::default()
        }
    }

    pub fn size(&self) -> u64 {
        self.size
    }

    /// Whether a power failure would lose nothing.
    pub fn is_synced(&self) -> bool {
        self.changes.is_empty()
    }

    /// Returns the number of bytes written.
    pub fn write(&mut self, target: Target<'_>, offset: u64, data: &[u8]) -> io::Result<usize> {
        let end = offset.checked_add(data.len() as u64).ok_or(Errno::EFBIG)?;
        if data.is_empty() {
            return Ok(0);
        }
        // Must be checked before old bytes are read, which turns preallocated blocks into data.
        let is_in_place = end <= self.size && is_data(target.file, offset..end)?;
        let kind = if is_in_place {
            Kind::Overwrite
        } else {
            Kind::Allocation
        };
        let mut written = 0;
        self.change(target, kind, offset..end, |size| {
            written = target.file.write_at(data, offset)?;
            let end = offset + written as u64;
            Ok((offset..end, size.max(end)))
        })?;
        self.inode.has_new_layout |= !is_in_place;
        Ok(written)
    }

    pub fn truncate(&mut self, target: Target<'_>, size: u64) -> io::Result<()> {
        let (cut, is_resized) = (size..self.size.max(size), size != self.size);
        self.change(target, Kind::Layout, cut.clone(), |_| {
            target.file.set_len(size)?;
            Ok((cut, size))
        })?;
        self.inode.has_new_layout |= is_resized;
        Ok(())
    }

    /// Allocates or clears a range. The kernel forwards only fallocate modes that do not move bytes.
    pub fn allocate(
        &mut self,
        target: Target<'_>,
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
        self.change(target, Kind::Layout, cleared.clone(), |size| {
            let signed = |value: u64| i64::try_from(value).map_err(|_| Errno::EFBIG);
            fallocate(
                target.file,
                mode,
                signed(range.start)?,
                signed(range.end - range.start)?,
            )?;
            let keeps_size = mode.contains(FallocateFlags::FALLOC_FL_KEEP_SIZE);
            Ok((cleared, if keeps_size { size } else { size.max(range.end) }))
        })?;
        self.inode.has_new_layout = true;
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

    /// Marks everything as synced, except for dropped writes in blocks that have not changed since.
    pub fn sync(&mut self, store: &UndoStore) {
        self.dirty_since = None;
        self.synced_size = self.size;
        let is_dropped = |change: &FileChange| matches!(change.kind, Kind::Dropped(_));
        let has_dropped = self.changes.iter().any(is_dropped);
        let mut written = RangeSet::new();
        for mut change in std::mem::take(&mut self.changes).into_iter().rev() {
            if change.kind != Kind::Overwrite {
                self.required_position = self.required_position.max(change.position);
            }
            if let Kind::Dropped(parts) = &mut change.kind {
                *parts = parts.iter().flat_map(|part| written.gaps(part)).collect();
                if !parts.is_empty() {
                    (change.size, change.position) = (self.size, 0);
                    self.changes.push(change);
                    continue;
                }
            } else if has_dropped {
                written.extend(round_out(&change.range, BLOCK_BYTES));
            }
            change.replaced.release(store);
        }
        self.changes.reverse();
    }

    /// Returns the journal position that the changes synced since the last call depend on, or 0. The volume
    /// must commit its journal up to that position.
    pub fn take_required_position(&mut self) -> u64 {
        std::mem::take(&mut self.required_position)
    }

    /// Handles a failed sync: marks the unsynced writes as dropped.
    pub fn drop_unsynced(&mut self) {
        for change in &mut self.changes {
            if matches!(change.kind, Kind::Overwrite | Kind::Allocation) {
                change.kind = Kind::Dropped(vec![change.range.clone()]);
            }
        }
    }

    /// Empties the log, including dropped writes.
    pub fn forget(&mut self, store: &UndoStore) {
        self.sync(store);
        for change in self.changes.drain(..) {
            change.replaced.release(store);
        }
    }

    /// Simulates a power failure: turns the file into a state that a disk could hold. `journal_end` is the
    /// position up to which the journal survives, if the file system has a single journal.
    pub fn lose_unsynced(
        &mut self,
        file: &File,
        store: &UndoStore,
        draw: &mut LossDraw,
        journal_end: Option<u64>,
    ) -> io::Result<ContentLoss> {
        let Survival {
            size,
            lost,
            keeps_some,
        } = Survival::draw(&self.changes, self.synced_size, journal_end, draw);
        file.set_len(size)?;
        // Each byte gets the value that its oldest lost change replaced.
        let (mut reverted, mut zeros) = (RangeSet::new(), RangeSet::new());
        for (change, ranges) in self.changes.iter().zip(&lost) {
            let gaps: Vec<Range<u64>> = ranges.iter().flat_map(|range| reverted.gaps(range)).collect();
            for gap in gaps {
                zeros.insert(gap.clone());
                change.replaced.restore(file, store, &gap, &mut zeros)?;
                reverted.insert(gap);
            }
        }
        for range in zeros {
            fill_with_zeros(file, range)?;
        }
        let reverted: u64 = reverted.iter().map(|range| range.end - range.start).sum();
        let loses_some = reverted > 0 || size != self.size;
        let loss = ContentLoss {
            writes: if loses_some { self.changes.len() as u64 } else { 0 },
            bytes: self.size.saturating_sub(size) + reverted,
            torn: loses_some && keeps_some,
        };
        self.size = size;
        self.forget(store);
        Ok(loss)
    }

    /// Saves the bytes of `range`, applies a change, and logs it. `apply` gets the size of the file, and
    /// returns the changed range and the new size.
    fn change(
        &mut self,
        target: Target<'_>,
        kind: Kind,
        range: Range<u64>,
        apply: impl FnOnce(u64) -> io::Result<(Range<u64>, u64)>,
    ) -> io::Result<()> {
        let Target {
            file,
            store,
            position,
        } = target;
        let mut replaced = Saved::default();
        let applied = replaced
            .save(
                file,
                store,
                range.start..range.end.min(self.size),
                kind != Kind::Layout,
            )
            .and_then(|has_room| Ok((has_room, apply(self.size)?)));
        let (has_room, (range, size)) = match applied {
            Ok(applied) => applied,
            Err(error) => {
                replaced.release(store);
                return Err(error);
            }
        };
        self.inode.has_new_attributes = true;
        if range.is_empty() && size == self.size {
            replaced.release(store);
            return Ok(());
        }
        self.size = size;
        self.dirty_since.get_or_insert_with(Instant::now);
        // Concurrent requests may have read the journal's position in another order.
        let position = position.max(self.changes.last().map_or(0, |last| last.position));
        self.changes.push(FileChange {
            kind,
            range,
            size,
            position,
            replaced,
        });
        if !has_room || self.changes.len() > CHANGES_MAX {
            self.forget(store);
        }
        Ok(())
    }
}
