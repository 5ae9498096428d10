//! The threads and processes that a tracer follows, and access to their file descriptors.
//!
//! A process is named by its main thread, even after that thread has exited.

use super::seccomp::Filter;
use super::table::{insert, is_full, table, take};
use crate::kernel::trace::{self, Tracee};
use nix::fcntl::{OFlag, open};
use nix::sys::stat::Mode;
use nix::unistd::{Pid, read};
use std::io::Write;
use std::ops::Range;
use std::os::fd::{OwnedFd, RawFd};

pub struct Processes(Vec<Thread>);

#[derive(Clone, Copy)]
struct Thread {
    id: Tracee,
    process: Tracee,
    has_exited: bool,
    /// For a main thread, whether its process is known to have each [`Filter`].
    has_filter: [bool; 2],
}

impl Processes {
    pub fn new() -> Processes {
        Processes(table())
    }

    pub fn is_full(&self) -> bool {
        is_full(&self.0)
    }

    /// Records a thread that may be new.
    pub fn note_thread(&mut self, id: Tracee) {
        if self.of(id).is_some() {
            return;
        }
        // The parent is one of the known processes, so a filter that they all have is inherited.
        let has_filter =
            [Filter::Reads, Filter::Stats].map(|filter| self.all().all(|main| self.has_filter(main, filter)));
        let process = self.all().chain([id]).find(|main| id.belongs_to(*main));
        if let Some(process) = process {
            let thread = Thread {
                id,
                process,
                has_exited: false,
                has_filter: has_filter.map(|has_filter| has_filter && !self.0.is_empty()),
            };
            insert(&mut self.0, thread);
        }
    }

    /// An exec leaves one thread, with the ID of the main thread.
    pub fn note_exec(&mut self, process: Tracee) {
        let old = self.0.iter().find(|thread| thread.id == process);
        let main = Thread {
            id: process,
            process,
            has_exited: false,
            // An unknown process comes from the harness.
            has_filter: old.map_or([false; 2], |old| old.has_filter),
        };
        self.0.retain(|thread| thread.process != process);
        insert(&mut self.0, main);
    }

    /// Records that a thread is about to exit. Returns false if the files of its process become unreachable.
    pub fn note_exit(&mut self, id: Tracee) -> bool {
        for thread in self.0.iter_mut().filter(|thread| thread.id == id) {
            thread.has_exited = true;
        }
        self.of(id) != Some(id) || self.living_threads(id).next().is_none() || id.open_thread().is_ok()
    }

    /// Forgets a thread that has exited, and returns whether its process has ended with it.
    pub fn forget(&mut self, id: Tracee) -> bool {
        take(&mut self.0, |thread| thread.id == id).is_some_and(|thread| thread.process == id)
    }

    pub fn of(&self, id: Tracee) -> Option<Tracee> {
        Some(self.0.iter().find(|thread| thread.id == id)?.process)
    }

    /// Whether the process of a thread has another thread.
    pub fn has_sibling(&self, id: Tracee) -> bool {
        self.of(id)
            .is_some_and(|process| self.living_threads(process).any(|other| other != id))
    }

    /// May be false for a filter that the process has inherited.
    pub fn has_filter(&self, thread: Tracee, filter: Filter) -> bool {
        let process = self.of(thread);
        let mut mains = self.0.iter().filter(|main| Some(main.id) == process);
        mains.all(|main| main.has_filter[filter as usize])
    }

    pub fn note_filter(&mut self, thread: Tracee, filter: Filter) {
        let process = self.of(thread);
        for main in self.0.iter_mut().filter(|main| Some(main.id) == process) {
            main.has_filter[filter as usize] = true;
        }
    }

    /// The thread that has this ID in the PID namespace of its process.
    pub fn thread_known_as(&self, process: Tracee, inner_id: i32) -> Option<Tracee> {
        self.living_threads(process)
            .find(|thread| own_id_of(*thread) == Some(inner_id))
    }

    /// A copy of a file descriptor of this thread.
    pub fn file(&self, thread: Tracee, number: RawFd) -> Option<OwnedFd> {
        trace::copy_descriptor(&self.open(self.of(thread)?)?, number)
            .inspect_err(trace::note_error)
            .ok()
    }

    /// Copies of the file descriptors that have these numbers in any process.
    pub fn files(&self, numbers: Range<RawFd>) -> impl Iterator<Item = OwnedFd> {
        let owners = self.all().filter_map(|process| self.open(process));
        owners.flat_map(move |owner| {
            let numbers = numbers.clone();
            numbers.filter_map(move |number| trace::copy_descriptor(&owner, number).ok())
        })
    }

    /// A descriptor of a thread that still has the files of its process.
    fn open(&self, process: Tracee) -> Option<OwnedFd> {
        if self.living_threads(process).any(|thread| thread == process) {
            trace::open_process(process.id()).ok()
        } else {
            self.living_threads(process).next()?.open_thread().ok()
        }
    }

    fn all(&self) -> impl Iterator<Item = Tracee> {
        let mains = self.0.iter().filter(|thread| thread.id == thread.process);
        mains.map(|thread| thread.id)
    }

    fn living_threads(&self, process: Tracee) -> impl Iterator<Item = Tracee> {
        let is_living = move |thread: &&Thread| thread.process == process && !thread.has_exited;
        self.0.iter().filter(is_living).map(|thread| thread.id)
    }
}

/// The result of `gettid` in a thread.
fn own_id_of(thread: Tracee) -> Option<i32> {
    status_number(thread, b"NSpid:")
}

pub fn parent_of(process: Tracee) -> Option<Tracee> {
    Some(Tracee::new(Pid::from_raw(status_number(process, b"PPid:")?)))
}

/// The last number in a line of a thread's status. `None` if `/proc` belongs to another PID namespace than the tracer.
fn status_number(thread: Tracee, name: &[u8]) -> Option<i32> {
    let (mut path, mut status) = ([0; 32], [0; 4096]);
    write!(&mut path[..], "/proc/{}/status", thread.id()).ok()?;
    let path = std::ffi::CStr::from_bytes_until_nul(&path).ok()?;
    let length = read(open(path, OFlag::O_RDONLY, Mode::empty()).ok()?, &mut status).ok()?;
    let last_number = |name: &[u8]| {
        let mut lines = status[..length].split(|byte| *byte == b'\n');
        let numbers = str::from_utf8(lines.find_map(|line| line.strip_prefix(name))?).ok()?;
        numbers.split_ascii_whitespace().next_back()?.parse().ok()
    };
    last_number(name).filter(|_| last_number(b"TracerPid:") == Some(Pid::this().as_raw()))
}
