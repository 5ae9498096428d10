//! The first page of a file as shared memory. No function allocates, so all of them work in a clone.
//!
//! Another process may truncate the file, and an access then raises SIGBUS. A handler replaces the mapping with private
//! zeros, so the accessing thread must not block that signal.

use nix::errno::Errno;
use nix::libc::{self, c_int, c_void};
use nix::sys::signal::{SaFlags, SigAction, SigHandler, SigSet, Signal, raise, sigaction};
use std::cell::Cell;
use std::fs::File;
use std::os::fd::AsRawFd;
use std::sync::atomic::{AtomicI64, Ordering, compiler_fence};

const BYTES: usize = 4096;
const PROTECTION: c_int = libc::PROT_READ | libc::PROT_WRITE;

thread_local! {
    /// The address of the mapping that this thread is accessing.
    static ACCESSED: Cell<Option<usize>> = const { Cell::new(None) };
}

/// Offsets are in bytes. Each word is atomic, and other processes see the accesses in their order.
#[derive(Debug)]
pub struct SharedWords {
    address: usize,
}

impl SharedWords {
    pub fn map(file: &File) -> Result<SharedWords, Errno> {
        let action = SigAction::new(
            SigHandler::SigAction(on_bus_error),
            SaFlags::SA_ONSTACK,
            SigSet::empty(),
        );
        // SAFETY: the handler only reads a constant-initialised thread-local, and makes system calls.
        unsafe { sigaction(Signal::SIGBUS, &action) }?;
        // SAFETY: the kernel chooses an unused address.
        let start = unsafe {
            libc::mmap(
                std::ptr::null_mut(),
                BYTES,
                PROTECTION,
                libc::MAP_SHARED,
                file.as_raw_fd(),
                0,
            )
        };
        Ok(SharedWords {
            address: Errno::result(start)? as usize,
        })
    }

    pub fn read<const COUNT: usize>(&self, offset: u64) -> [i128; COUNT] {
        self.access(offset, |words| {
            std::array::from_fn(|index| words[index].load(Ordering::Acquire).into())
        })
    }

    /// Values above the range of a word become its maximum.
    pub fn write(&self, offset: u64, values: &[i128]) {
        self.access(offset, |words| {
            for (word, value) in words.iter().zip(values) {
                word.store((*value).min(i64::MAX.into()) as i64, Ordering::Release);
            }
        });
    }

    fn access<T>(&self, offset: u64, act: impl FnOnce(&[AtomicI64]) -> T) -> T {
        // SAFETY: the page is aligned, and stays mapped while `self` lives. Any content is valid.
        let words = unsafe { &*(self.address as *const [AtomicI64; BYTES / 8]) };
        ACCESSED.set(Some(self.address));
        compiler_fence(Ordering::SeqCst);
        let result = act(&words[offset as usize / 8..]);
        compiler_fence(Ordering::SeqCst);
        ACCESSED.set(None);
        result
    }
}

impl Drop for SharedWords {
    fn drop(&mut self) {
        // SAFETY: no reference into the mapping outlives an access.
        unsafe { libc::munmap(self.address as *mut c_void, BYTES) };
    }
}

extern "C" fn on_bus_error(_: c_int, info: *mut libc::siginfo_t, _: *mut c_void) {
    // SAFETY: the kernel passes a valid pointer.
    let page = unsafe { (*info).si_addr() } as usize / BYTES * BYTES;
    let flags = libc::MAP_FIXED | libc::MAP_PRIVATE | libc::MAP_ANONYMOUS;
    // SAFETY: the call replaces only the page of a live `SharedWords`.
    let replace = || unsafe { libc::mmap(page as *mut c_void, BYTES, PROTECTION, flags, -1, 0) };
    if ACCESSED.get() != Some(page) || replace() == libc::MAP_FAILED {
        // The process dies as it would without this handler.
        let _ = super::reset_signal(Signal::SIGBUS);
        let _ = raise(Signal::SIGBUS);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_are_shared_and_become_zero_if_the_file_is_truncated() {
        let file = tempfile::tempfile().unwrap();
        file.set_len(BYTES as u64).unwrap();
        let [writer, reader] = [(); 2].map(|()| SharedWords::map(&file).unwrap());
        writer.write(16, &[-1, i128::MAX]);
        assert_eq!(reader.read(8), [0, -1, i64::MAX.into()]);
        file.set_len(0).unwrap();
        writer.write(16, &[5]);
        assert_eq!(reader.read(16), [0]);
    }
}
