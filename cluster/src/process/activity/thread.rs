//! Whether one thread sleeps, according to `/proc`.

use super::wait::Wait;
use crate::kernel;
use crate::procfs::Stat;
use crate::threads::announcement::{Announcement, Announcer};
use nix::sched::sched_getcpu;
use nix::sys::resource::{Resource, getrlimit};
use nix::sys::time::TimeSpec;
use nix::time::ClockId;
use std::fs::File;
use std::io;
use std::os::fd::{AsRawFd, RawFd};
use std::os::unix::fs::FileExt;
use std::path::PathBuf;
use std::sync::{Arc, LazyLock};

/// Enough for `status`, and for a list of several hundred children.
const FILE_BYTES_MAX: usize = 4096;

/// Some kernels lack the file, and some show only zeros in it.
static HAS_SCHEDSTAT: LazyLock<bool> =
    LazyLock::new(|| std::fs::read("/proc/self/schedstat").is_ok_and(|text| text != b"0 0 0\n"));

/// Why a thread does not run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Sleep {
    /// It waits for input, a timer, a signal, another thread or its tracer.
    Waiting,
    /// It waits for a disk or a lock in the kernel.
    Uninterruptible,
    Exited,
}

#[derive(Debug)]
pub struct Thread {
    directory: PathBuf,
    stat: ProcFile,
    /// Opened when it is first needed.
    syscall: Option<ProcFile>,
    counter: RunCounter,
    /// The recorded value of the counter.
    runs: Option<Runs>,
    /// Set if the thread is known to have left its processor since it last ran.
    wait: Option<Wait>,
}

/// A value that changes whenever a thread runs.
#[derive(Debug)]
enum RunCounter {
    File(ProcFile),
    /// A thread of the harness.
    Own {
        id: u32,
        announcer: Option<Arc<Announcer>>,
    },
}

#[derive(Debug, PartialEq, Eq)]
enum Runs {
    Text(Vec<u8>),
    ProcessorTime(TimeSpec),
    Announced(Announcement),
}

impl RunCounter {
    /// `None` if the thread is gone.
    fn read(&self) -> Option<Runs> {
        match self {
            RunCounter::File(file) => file.read(|text| Runs::Text(text.to_vec())),
            RunCounter::Own { id, announcer } => {
                if let Some(announcement) = announcer.as_ref().and_then(|it| it.current()) {
                    return Some(Runs::Announced(announcement));
                }
                // As in `pthread_getcpuclockid`.
                let clock = ClockId::from_raw((!id.cast_signed() << 3) | 6);
                clock.now().ok().map(Runs::ProcessorTime)
            }
        }
    }
}

impl Thread {
    /// `own_id` is the ID of the thread, if it belongs to the harness.
    pub fn open(directory: PathBuf, own_id: Option<u32>) -> io::Result<Thread> {
        let counter = match own_id {
            Some(id) => RunCounter::Own {
                id,
                announcer: Announcer::of(id),
            },
            None if *HAS_SCHEDSTAT => RunCounter::File(ProcFile::open(directory.join("schedstat"))?),
            // This file is slower, but every kernel has it.
            None => RunCounter::File(ProcFile::open(directory.join("status"))?),
        };
        Ok(Thread {
            counter,
            stat: ProcFile::open(directory.join("stat"))?,
            syscall: None,
            directory,
            runs: None,
            wait: None,
        })
    }

    /// Returns whether the thread has run since the last call, or `None` if it is gone.
    pub fn record_runs(&mut self) -> Option<bool> {
        if let RunCounter::Own {
            id,
            announcer: announcer @ None,
        } = &mut self.counter
        {
            *announcer = Announcer::of(*id);
        }
        let runs = self.counter.read()?;
        if self.runs.as_ref() == Some(&runs) {
            return Some(false);
        }
        self.wait = match runs {
            Runs::Announced(announcement) => Some(Wait::Input(announcement.input)),
            _ => None,
        };
        self.runs = Some(runs);
        Some(true)
    }

    /// Whether the thread has run or vanished since [`Thread::record_runs`].
    pub fn has_run(&self) -> bool {
        self.runs.is_none() || self.counter.read() != self.runs
    }

    pub fn forget_runs(&mut self) {
        self.runs = None;
    }

    pub fn is_runnable(&self) -> bool {
        self.state() == Some('R')
    }

    /// `None` unless the thread sleeps now.
    pub fn sleep(&mut self) -> Option<Sleep> {
        if let Some(Runs::Announced(announcement)) = self.runs {
            return kernel::lack_input([announcement.input].into_iter()).then_some(Sleep::Waiting);
        }
        let (state, processor) = self
            .stat
            .read(|line| (Stat::state_of(line), processor_of(line)))?;
        // The time of another process includes a thread's current turn only after that turn. So a thread on another
        // processor may have done its work and be entering its next wait, while that time is still unchanged.
        let is_elsewhere = processor.is_none_or(|processor| sched_getcpu() != Ok(processor));
        if is_elsewhere && matches!(self.counter, RunCounter::File(_)) && (!*HAS_SCHEDSTAT || self.has_run())
        {
            self.wait = None;
        }
        match state? {
            'S' | 'T' | 't' => {
                self.wait = self.wait.or_else(|| self.read_wait());
                self.wait.map(|_| Sleep::Waiting)
            }
            'D' => Some(Sleep::Uninterruptible),
            'Z' => Some(Sleep::Exited),
            _ => None,
        }
    }

    /// The descriptor for which a thread of the harness waits, unless it [has run](Thread::has_run).
    pub fn awaited_input(&self) -> Option<RawFd> {
        match self.wait {
            Some(Wait::Input(descriptor)) => Some(descriptor),
            _ => None,
        }
    }

    /// Whether another process may have woken the thread, other than through its [input](Thread::awaited_input).
    pub fn may_be_woken(&self) -> bool {
        self.wait
            .is_none_or(|wait| wait == Wait::Other && self.state() != Some('S'))
    }

    pub fn children(&self) -> Vec<u32> {
        ProcFile::open(self.directory.join("children")).map_or_else(|_| Vec::new(), |file| file.numbers())
    }

    fn state(&self) -> Option<char> {
        // The state follows the ID and a name of at most 64 bytes.
        self.stat.read_start::<96, _>(Stat::state_of)?
    }

    /// A thread has a sleeping state before it leaves its processor: it may be preempted on its way into a wait
    /// that will end at once, or before it has notified its tracer. Only `syscall` shows the difference.
    /// That file cannot replace `stat`, because it shows a thread as blocked while another processor is waking it.
    fn read_wait(&mut self) -> Option<Wait> {
        if self.syscall.is_none() {
            self.syscall = ProcFile::open(self.directory.join("syscall")).ok();
        }
        let parse = |call: &[u8]| match (call, &self.counter) {
            (b"running\n", _) => None,
            (_, RunCounter::Own { .. }) => Wait::parse(call).or(Some(Wait::Other)),
            (_, RunCounter::File(_)) => Some(Wait::Other),
        };
        // Reading the file needs the permission to trace the thread.
        let wait = self.syscall.as_ref().and_then(|file| file.read(parse));
        wait.unwrap_or(Some(Wait::Other))
    }
}

/// The processor on which a thread has last run, from its `stat`.
fn processor_of(stat: &[u8]) -> Option<usize> {
    const FIELDS_AFTER_NAME: usize = 37;
    let mut fields = stat[memchr::memrchr(b')', stat)?..].split(|byte| *byte == b' ');
    str::from_utf8(fields.nth(FIELDS_AFTER_NAME)?).ok()?.parse().ok()
}

/// A small file that is read many times. It stays open while the harness has plenty of descriptors left.
#[derive(Debug)]
pub enum ProcFile {
    Open(File),
    Closed(PathBuf),
}

impl ProcFile {
    pub fn open(path: PathBuf) -> io::Result<ProcFile> {
        let file = File::open(&path)?;
        // A new descriptor has the lowest free number.
        let has_plenty = (file.as_raw_fd() as u64) < getrlimit(Resource::RLIMIT_NOFILE)?.0 / 2;
        Ok(if has_plenty {
            ProcFile::Open(file)
        } else {
            ProcFile::Closed(path)
        })
    }

    /// `None` if the thread is gone.
    pub fn read<T>(&self, parse: impl FnOnce(&[u8]) -> T) -> Option<T> {
        self.read_start::<FILE_BYTES_MAX, T>(parse)
    }

    /// Like [`ProcFile::read`], for the first bytes.
    pub fn read_start<const BYTES: usize, T>(&self, parse: impl FnOnce(&[u8]) -> T) -> Option<T> {
        let mut buffer = [0; BYTES];
        let length = match self {
            ProcFile::Open(file) => file.read_at(&mut buffer, 0),
            ProcFile::Closed(path) => File::open(path).and_then(|file| file.read_at(&mut buffer, 0)),
        };
        Some(parse(&buffer[..length.ok()?]))
    }

    /// The numbers in a list of children.
    pub fn numbers(&self) -> Vec<u32> {
        let parse = |text: &[u8]| {
            let text = String::from_utf8_lossy(text);
            text.split_ascii_whitespace()
                .filter_map(|word| word.parse().ok())
                .collect()
        };
        self.read(parse).unwrap_or_default()
    }
}
