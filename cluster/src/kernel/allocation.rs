//! Makes an allocation in a tracer abort, in debug builds. A tracer is cloned from a multi-threaded process, so another thread
//! may have held the allocator's lock. Without this check, such a mistake would be a rare deadlock.

use std::sync::atomic::{AtomicBool, Ordering};

static IS_FORBIDDEN: AtomicBool = AtomicBool::new(false);

/// Applies to the rest of this process.
pub fn forbid_allocation() {
    IS_FORBIDDEN.store(true, Ordering::Relaxed);
}

#[cfg(debug_assertions)]
mod checked {
    use super::IS_FORBIDDEN;
    use nix::libc;
    use std::alloc::{GlobalAlloc, Layout, System};

    struct Checked;

    #[global_allocator]
    static ALLOCATOR: Checked = Checked;

    /// The alignment of every block from `malloc`. Without optimisation, calling it directly is much faster than `System`.
    const ALIGNMENT: usize = 16;

    #[inline(always)]
    fn check() {
        // SAFETY: the flag changes only in a process with one thread.
        if unsafe { *(&raw const IS_FORBIDDEN).cast::<bool>() } {
            let _ = nix::unistd::write(std::io::stderr(), b"harness: a tracer has used the allocator\n");
            std::process::abort();
        }
    }

    // SAFETY: all blocks are from the C library, as with `System`.
    unsafe impl GlobalAlloc for Checked {
        #[inline(always)]
        unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
            check();
            // SAFETY: the caller's guarantees hold for both calls.
            unsafe {
                if layout.align() <= ALIGNMENT {
                    libc::malloc(layout.size()).cast()
                } else {
                    System.alloc(layout)
                }
            }
        }

        unsafe fn alloc_zeroed(&self, layout: Layout) -> *mut u8 {
            check();
            // SAFETY: the caller's guarantees hold.
            unsafe { System.alloc_zeroed(layout) }
        }

        unsafe fn realloc(&self, block: *mut u8, layout: Layout, size: usize) -> *mut u8 {
            check();
            // SAFETY: the caller's guarantees hold.
            unsafe { System.realloc(block, layout, size) }
        }

        #[inline(always)]
        unsafe fn dealloc(&self, block: *mut u8, _: Layout) {
            check();
            // SAFETY: the block is from the C library.
            unsafe { libc::free(block.cast()) }
        }
    }

    #[test]
    fn a_forbidden_allocation_aborts() {
        use crate::kernel::{clone_process, exit_now};
        let Some(child) = clone_process(nix::sched::CloneFlags::empty()).unwrap() else {
            let _ = nix::sys::prctl::set_dumpable(false);
            super::forbid_allocation();
            std::hint::black_box(vec![1]);
            exit_now(0)
        };
        let status = nix::sys::wait::waitpid(child, None).unwrap();
        assert!(
            matches!(status, nix::sys::wait::WaitStatus::Signaled(..)),
            "{status:?}"
        );
    }
}
