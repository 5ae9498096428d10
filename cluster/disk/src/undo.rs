//! Stores the old bytes of overwritten ranges until the new bytes are synced. They go to memory up to a
//! limit, then to an overflow file; when that is full too, they are not stored.
//!
//! The overflow file is unlinked right after its creation, so that it never outlives the harness.

use crate::lock;
use nix::errno::Errno;
use nix::fcntl::{OFlag, openat};
use nix::sys::stat::Mode;
use nix::unistd::{UnlinkatFlags, unlinkat};
use std::fs::File;
use std::io;
use std::os::fd::{AsFd, OwnedFd};
use std::os::unix::fs::FileExt;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};

/// Overhead of an entry in memory: a tree node, a pointer and an allocation.
const ENTRY_BYTES: u64 = 96;

/// Limits per disk. When both are reached, a file counts as written back (see [`super::content`]).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct UndoLimits {
    /// Bytes in memory.
    pub memory: u64,
    /// Bytes in the file.
    pub file: u64,
}

impl Default for UndoLimits {
    fn default() -> UndoLimits {
        UndoLimits {
            memory: 64 << 20,
            file: 1 << 30,
        }
    }
}

/// A stored piece of old bytes.
#[derive(Debug)]
pub enum OldBytes {
    Memory(Box<[u8]>),
    /// In the overflow file.
    File {
        at: u64,
        len: u64,
    },
}

impl OldBytes {
    pub fn len(&self) -> u64 {
        match self {
            OldBytes::Memory(bytes) => bytes.len() as u64,
            OldBytes::File { len, .. } => *len,
        }
    }
}

/// The old bytes of one disk.
#[derive(Debug)]
pub struct UndoStore {
    limits: UndoLimits,
    in_memory: AtomicU64,
    overflow: Mutex<Overflow>,
}

#[derive(Debug)]
struct Overflow {
    dir: Arc<OwnedFd>,
    file: Option<File>,
    /// The offset for the next write.
    end: u64,
    /// How many of the bytes before `end` are still needed.
    live: u64,
}

impl UndoStore {
    /// Creates a store. The overflow file is created in `dir` on demand.
    pub fn new(dir: Arc<OwnedFd>, limits: UndoLimits) -> UndoStore {
        UndoStore {
            limits,
            in_memory: AtomicU64::new(0),
            overflow: Mutex::new(Overflow {
                dir,
                file: None,
                end: 0,
                live: 0,
            }),
        }
    }

    /// Stores bytes. Returns `None` if there is no room.
    pub fn keep(&self, bytes: Vec<u8>) -> io::Result<Option<OldBytes>> {
        let cost = bytes.len() as u64 + ENTRY_BYTES;
        let fits = |used: u64| (used + cost <= self.limits.memory).then_some(used + cost);
        let (relaxed, memory) = (Ordering::Relaxed, &self.in_memory);
        if memory.try_update(relaxed, relaxed, fits).is_ok() {
            return Ok(Some(OldBytes::Memory(bytes.into_boxed_slice())));
        }
        lock(&self.overflow).keep(&bytes, self.limits.file)
    }

    /// Reads `len` bytes of a stored piece, starting at `from`.
    pub fn read(&self, old: &OldBytes, from: u64, len: u64) -> io::Result<Vec<u8>> {
        let start = usize::try_from(from).expect("a stored piece is small");
        let count = usize::try_from(len).expect("a stored piece is small");
        match old {
            OldBytes::Memory(bytes) => Ok(bytes[start..start + count].to_vec()),
            OldBytes::File { at, .. } => {
                let mut bytes = vec![0; count];
                let overflow = lock(&self.overflow);
                let file = overflow.file.as_ref().expect("it has the stored bytes");
                file.read_exact_at(&mut bytes, at + from)?;
                Ok(bytes)
            }
        }
    }

    /// Releases a piece.
    pub fn release(&self, old: OldBytes) {
        match old {
            OldBytes::Memory(bytes) => {
                self.in_memory
                    .fetch_sub(bytes.len() as u64 + ENTRY_BYTES, Ordering::Relaxed);
            }
            OldBytes::File { len, .. } => lock(&self.overflow).release(len),
        }
    }
}

impl Overflow {
    fn keep(&mut self, bytes: &[u8], max: u64) -> io::Result<Option<OldBytes>> {
        let len = bytes.len() as u64;
        if self.end + len > max {
            return Ok(None);
        }
        if self.file.is_none() {
            self.file = Some(unnamed_file(&self.dir)?);
        }
        let file = self.file.as_ref().expect("it was created above");
        file.write_all_at(bytes, self.end)?;
        let at = self.end;
        self.end += len;
        self.live += len;
        Ok(Some(OldBytes::File { at, len }))
    }

    /// The file grows until none of its bytes are needed, and is then truncated.
    fn release(&mut self, len: u64) {
        self.live -= len;
        if self.live == 0 {
            self.end = 0;
            if let Some(file) = &self.file
                && let Err(error) = file.set_len(0)
            {
                tracing::warn!("cannot truncate a disk's file of old bytes: {error}");
            }
        }
    }
}

fn unnamed_file(dir: &OwnedFd) -> Result<File, Errno> {
    let name = "overwritten";
    let flags = OFlag::O_RDWR | OFlag::O_CREAT | OFlag::O_EXCL | OFlag::O_NOFOLLOW | OFlag::O_CLOEXEC;
    let file = openat(dir.as_fd(), name, flags, Mode::from_bits_truncate(0o600))?;
    unlinkat(dir.as_fd(), name, UnlinkatFlags::NoRemoveDir)?;
    Ok(File::from(file))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn store(memory: u64, file: u64) -> (tempfile::TempDir, UndoStore) {
        let dir = tempfile::tempdir().unwrap();
        let fd = Arc::new(OwnedFd::from(File::open(dir.path()).unwrap()));
        (dir, UndoStore::new(fd, UndoLimits { memory, file }))
    }

    #[test]
    fn bytes_go_to_memory_then_to_a_file_until_both_are_full() {
        let (dir, store) = store(200, 150);
        let first = store.keep(vec![1; 100]).unwrap().unwrap();
        let second = store.keep(vec![2; 100]).unwrap().unwrap();
        assert!(matches!(first, OldBytes::Memory(_)), "{first:?}");
        assert!(matches!(second, OldBytes::File { .. }), "{second:?}");
        assert!(store.keep(vec![3; 100]).unwrap().is_none());
        assert_eq!(store.read(&first, 10, 2).unwrap(), [1, 1]);
        assert_eq!(store.read(&second, 98, 2).unwrap(), [2, 2]);
        assert_eq!(
            std::fs::read_dir(dir.path()).unwrap().count(),
            0,
            "it has no name"
        );
        store.release(second);
        assert!(matches!(
            store.keep(vec![3; 150]).unwrap(),
            Some(OldBytes::File { at: 0, .. })
        ));
        store.release(first);
        assert!(matches!(
            store.keep(vec![4; 100]).unwrap(),
            Some(OldBytes::Memory(_))
        ));
    }
}
