//! Lets a thread of the harness announce that it waits for input, so that the idle test needs no system call for it.
//!
//! The input stays unread until the thread has ended the announcement. So if the descriptor has no input at some moment
//! during one announcement, the thread has nothing to do at that moment.

use crate::threads::lock;
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use nix::unistd::gettid;
use std::collections::BTreeMap;
use std::os::fd::{AsFd, AsRawFd, RawFd};
use std::sync::atomic::{AtomicI32, AtomicU64, Ordering::SeqCst};
use std::sync::{Arc, Mutex, Weak};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Announcement {
    /// Tells the waits of a thread apart.
    number: u64,
    pub input: RawFd,
}

/// The announcements of one thread.
#[derive(Debug, Default)]
pub struct Announcer {
    /// Grows at the start and at the end of each wait, so it is odd during a wait.
    number: AtomicU64,
    input: AtomicI32,
}

static THREADS: Mutex<BTreeMap<u32, Weak<Announcer>>> = Mutex::new(BTreeMap::new());

thread_local! {
    static OWN: Arc<Announcer> = {
        let own = Arc::default();
        let mut threads = lock(&THREADS);
        threads.retain(|_, thread| thread.strong_count() > 0);
        threads.insert(gettid().as_raw().unsigned_abs(), Arc::downgrade(&own));
        own
    };
}

impl Announcer {
    /// `None` before the thread's first announcement.
    pub fn of(thread: u32) -> Option<Arc<Announcer>> {
        lock(&THREADS).get(&thread)?.upgrade()
    }

    pub fn current(&self) -> Option<Announcement> {
        let number = self.number.load(SeqCst);
        (number % 2 == 1).then(|| Announcement {
            number,
            input: self.input.load(SeqCst),
        })
    }
}

/// `wait` must block until the descriptor is readable, and must leave it readable.
pub fn announce_wait<T>(input: impl AsFd, wait: impl FnOnce() -> T) -> T {
    OWN.with(|own| {
        own.input.store(input.as_fd().as_raw_fd(), SeqCst);
        own.number.fetch_add(1, SeqCst);
        let result = wait();
        own.number.fetch_add(1, SeqCst);
        result
    })
}

/// Call this before a blocking read.
pub fn await_input(input: impl AsFd) {
    let mut request = [PollFd::new(input.as_fd(), PollFlags::POLLIN)];
    // After an error the read blocks, and the idle test examines the thread like any other.
    let _ = announce_wait(&input, || poll(&mut request, PollTimeout::NONE));
}

static BUSY_THREADS: AtomicU64 = AtomicU64::new(0);

/// Lets no idle test succeed while the calling thread waits for a process that the test does not examine.
pub fn while_busy<T>(wait: impl FnOnce() -> T) -> T {
    BUSY_THREADS.fetch_add(1, SeqCst);
    let result = wait();
    BUSY_THREADS.fetch_sub(1, SeqCst);
    result
}

pub fn is_any_busy() -> bool {
    BUSY_THREADS.load(SeqCst) > 0
}
