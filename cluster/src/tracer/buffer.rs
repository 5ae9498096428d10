//! Bytes of a bounded length, for paths and messages. The tracer cannot allocate.

use crate::kernel::trace::{self, Tracee};
use nix::errno::Errno;
use std::ffi::CStr;
use std::ops::Deref;
use std::os::fd::BorrowedFd;

/// `PATH_MAX`, which includes a zero byte.
pub const CAPACITY: usize = 4096;

/// A function that would exceed the capacity fails with `ENAMETOOLONG`.
pub struct Buffer {
    /// A zero byte follows the content.
    bytes: [u8; CAPACITY],
    length: usize,
}

impl Buffer {
    pub const EMPTY: Buffer = Buffer {
        bytes: [0; CAPACITY],
        length: 0,
    };

    pub fn push(&mut self, bytes: &[u8]) -> Result<(), Errno> {
        let end = self.length + bytes.len();
        if end >= CAPACITY {
            return Err(Errno::ENAMETOOLONG);
        }
        self.bytes[self.length..end].copy_from_slice(bytes);
        self.end_at(end);
        Ok(())
    }

    /// Replaces the content with these parts.
    pub fn set(&mut self, parts: &[&[u8]]) -> Result<(), Errno> {
        self.end_at(0);
        parts.iter().try_for_each(|part| self.push(part))
    }

    pub fn end_at(&mut self, length: usize) {
        self.length = length;
        self.bytes[length] = 0;
    }

    pub fn as_c_str(&self) -> &CStr {
        CStr::from_bytes_until_nul(&self.bytes).expect("a zero byte follows the content")
    }

    /// Replaces the content with the target of a symbolic link.
    pub fn read_link(&mut self, directory: BorrowedFd<'_>, path: &CStr) -> Result<(), Errno> {
        let length = trace::read_link(directory, path, &mut self.bytes)?;
        self.end_at(length % CAPACITY);
        if length < CAPACITY {
            Ok(())
        } else {
            Err(Errno::ENAMETOOLONG)
        }
    }

    /// Replaces the content with a string of a thread, which ends at a zero byte or after `bytes_max`.
    pub fn read_string(&mut self, thread: Tracee, address: u64, bytes_max: usize) -> Result<(), Errno> {
        // An aligned block does not reach into the next page, which may be unmapped.
        const BLOCK: usize = 512;
        self.end_at(0);
        while self.length < bytes_max {
            let next = address.wrapping_add(self.length as u64);
            let skipped = next as usize % BLOCK;
            let block = thread.read_bytes::<BLOCK>(next - skipped as u64)?;
            let part = &block[skipped..BLOCK.min(skipped + bytes_max - self.length)];
            if let Ok(last) = CStr::from_bytes_until_nul(part) {
                return self.push(last.to_bytes());
            }
            self.push(part)?;
        }
        Ok(())
    }
}

impl Deref for Buffer {
    type Target = [u8];

    fn deref(&self) -> &[u8] {
        &self.bytes[..self.length]
    }
}
