//! Lets a thread of the harness announce that it waits for input, so that the idle test needs no system call for it.
//!
//! The input stays unread until the thread has ended the announcement. So if the descriptor has no input at some moment
//! during one announcement, the thread has nothing to do at that moment.

use crate::threads::lock;
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use nix::unistd::gettid;
use std::collections::BTreeMap;
use std::os::fd::{AsFd, AsRawFd, RawFd};
use std::sync::{Arc, Mutex, Weak};

/// The latest announcement of a thread.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Announcement {
    /// Tells the waits of a thread apart.
    number: u64,
    /// `None` once the wait has ended.
    pub input: Option<RawFd>,
}

static THREADS: Mutex<BTreeMap<u32, Weak<Mutex<Announcement>>>> = Mutex::new(BTreeMap::new());

thread_local! {
    static OWN: Arc<Mutex<Announcement>> = {
        let own = Arc::default();
        let mut threads = lock(&THREADS);
        threads.retain(|_, thread| thread.strong_count() > 0);
        threads.insert(gettid().as_raw().unsigned_abs(), Arc::downgrade(&own));
        own
    };
}

/// `None` unless the thread is in an announced wait.
pub fn of(thread: u32) -> Option<Announcement> {
    let shared = lock(&THREADS).get(&thread)?.upgrade()?;
    let announcement = *lock(&shared);
    announcement.input.is_some().then_some(announcement)
}

/// `wait` must block until the descriptor is readable, and must leave it readable.
pub fn announce_wait<T>(input: impl AsFd, wait: impl FnOnce() -> T) -> T {
    OWN.with(|own| {
        let number = lock(own).number + 1;
        *lock(own) = Announcement {
            number,
            input: Some(input.as_fd().as_raw_fd()),
        };
        let result = wait();
        lock(own).input = None;
        result
    })
}

/// Call this before a blocking read.
pub fn await_input(input: impl AsFd) {
    let mut request = [PollFd::new(input.as_fd(), PollFlags::POLLIN)];
    // After an error the read blocks, and the idle test examines the thread like any other.
    let _ = announce_wait(&input, || poll(&mut request, PollTimeout::NONE));
}
