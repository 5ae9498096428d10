//! Watches how a node saves its state, and holds one sync or change of a file, as the network holds a message.
//!
//! The watcher reports the calls on all files, and which files the node reads or keeps. The search decides from that which
//! files hold state. Only the standard streams, locks, the caches of runtimes, and files without a name are left out here.
//!
//! Read next: `tracer::saves` for the stops.

use crate::clock::virtual_time::NodeTime;
use crate::file_kinds::{is_lock_name, is_log_name, is_runtime_file};
use crate::syscalls::sys;
use crate::threads::lock;
use crate::tracer::caller::{Caller, is_virtual};
use crate::tracer::file_calls::{Effect, Name, Report, Request};
use crate::tracer::saves::{self, Ruling, Use};
use nix::fcntl::OFlag;
use nix::libc;
use std::collections::{HashMap, HashSet};
use std::io::{self, Read};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

/// The most calls that are noted in one step, and the most paths in one set.
const CALLS_MAX: usize = 2000;
const PATHS_MAX: usize = 100_000;
/// A larger write or file counts as new content, because reading it at every call would slow down the step.
const COMPARED_BYTES_MAX: u64 = 1 << 20;

/// The effect of a [`FileCall`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Change {
    /// Of a file, a directory or a link.
    Create,
    /// Also by opening the file.
    Truncate,
    /// Also by reserving space.
    Write,
    /// Of a regular file.
    Sync,
    /// Of a directory.
    SyncDirectory,
    /// To this path.
    Rename(PathBuf),
    /// Of a file or a directory.
    Remove,
}

/// A sync or a change of a file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FileCall {
    /// What the call does.
    pub change: Change,
    /// The path as the node sees it.
    pub path: PathBuf,
    /// The ID of the calling thread.
    pub thread: i32,
    /// Whether the node has created the file since its start, or does so with this call.
    pub is_new: bool,
    /// Whether the caller is the main thread of a process that took part in the node's start.
    pub is_on_main_thread: bool,
    /// Whether the call syncs what another thread has written.
    pub is_deferred_sync: bool,
    /// Whether a write or a rename is known to store the bytes that the file already has.
    pub keeps_content: bool,
}

/// What a node has done to files in one step.
#[derive(Debug, Default)]
pub struct StepFiles {
    /// Empty for a start, which writes many files only once.
    pub calls: Vec<FileCall>,
    /// The files that the node has read, has tried to read, or may have read.
    pub read: HashSet<PathBuf>,
    /// The files that the node has synced or opened with `O_SYNC`, or has renamed or rewritten after its start.
    pub kept: HashSet<PathBuf>,
}

/// A way of writing that the tracer cannot hold.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Bypass {
    /// A shared and writable mapping of this file.
    Mapping(PathBuf),
    /// `io_submit`.
    AsynchronousWrite,
}

/// Decides whether to hold a call, given the earlier calls of the step.
type Selector = Box<dyn Fn(&FileCall, &[FileCall]) -> bool + Send>;

/// The saves of one node; see [`crate::VirtualClocks::watch_saves`].
pub struct SaveWatcher {
    time: NodeTime,
    state: Arc<Mutex<State>>,
}

#[derive(Default)]
struct State {
    selector: Option<Selector>,
    /// The held call, and the earlier calls of its step.
    held: Option<(FileCall, Vec<FileCall>)>,
    step: StepFiles,
    /// The files that the current step has renamed, or opened in order to replace their content.
    replaced: HashSet<PathBuf>,
    /// The files that the node has created since its start, and not renamed or removed.
    created: HashSet<PathBuf>,
    /// The files with the name of a log that are open for reading too, until their first write.
    readable_logs: HashSet<PathBuf>,
    /// For each file, the thread of the last write since the last sync.
    writers: HashMap<PathBuf, i32>,
    /// The threads that have made calls in the current step, and whether each is the main thread of its process.
    threads: HashMap<i32, bool>,
    main_threads: HashSet<i32>,
    bypasses: Vec<Bypass>,
    is_suspended: bool,
}

impl SaveWatcher {
    /// With `skips_syncs`, a sync that is not held succeeds at once.
    pub(crate) fn start(time: NodeTime, skips_syncs: bool) -> io::Result<SaveWatcher> {
        let state = Arc::new(Mutex::new(State::default()));
        let (shared, has_own_numbers) = (Arc::clone(&state), crate::procfs::has_own_numbers());
        let socket = saves::serve(move |report| {
            let caller = Caller::new(report.thread, has_own_numbers);
            if caller.is_ok_and(|caller| lock(&shared).holds(&caller, report)) {
                Ruling::Hold
            } else if skips_syncs && matches!(report.number, sys::fsync | sys::fdatasync) {
                Ruling::Skip
            } else {
                Ruling::Proceed
            }
        })?;
        time.report_saves_to(Some(&socket))?;
        Ok(SaveWatcher { time, state })
    }

    /// Holds the next call for which `selector` returns true. It also gets the earlier calls of the step. No call may be held.
    pub fn hold(&self, selector: impl Fn(&FileCall, &[FileCall]) -> bool + Send + 'static) {
        lock(&self.state).selector = Some(Box::new(selector));
    }

    /// The held call, and the earlier calls of its step.
    pub fn held(&self) -> Option<(FileCall, Vec<FileCall>)> {
        lock(&self.state).held.clone()
    }

    /// Whether a call is held or awaited.
    pub fn is_holding(&self) -> bool {
        let state = lock(&self.state);
        state.selector.is_some() || state.held.is_some()
    }

    /// Holds no further call, and completes the held call. The node is then busy.
    pub fn complete(&self) {
        let mut state = lock(&self.state);
        state.selector = None;
        if state.held.take().is_some() {
            // The tracer asks about the call again.
            drop(state);
            // An error means that the tracer has died, which the exit of its node reports.
            let _ = self.time.release_save();
        }
    }

    /// Ignores all calls until [`SaveWatcher::forget_process`]. A frozen disk would block their examination.
    pub fn suspend(&self) {
        lock(&self.state).is_suspended = true;
    }

    /// Call this when the node is down.
    pub fn forget_process(&self) {
        let mut state = lock(&self.state);
        (state.selector, state.held, state.is_suspended) = (None, None, false);
    }

    /// Call this after each step, and after each start of the node.
    pub fn end_step(&self, is_start: bool) -> StepFiles {
        let state = &mut *lock(&self.state);
        let mut step = std::mem::take(&mut state.step);
        let replaced = std::mem::take(&mut state.replaced);
        let threads = std::mem::take(&mut state.threads);
        if is_start {
            step.calls.clear();
            state.created.clear();
            state.writers.clear();
            let main_threads = threads.into_iter().filter(|(_, is_main)| *is_main);
            state.main_threads.extend(main_threads.map(|(thread, _)| thread));
        } else {
            step.kept.extend(replaced);
        }
        step
    }

    /// The writes so far that cannot be held.
    pub fn bypasses(&self) -> Vec<Bypass> {
        lock(&self.state).bypasses.clone()
    }
}

impl Drop for SaveWatcher {
    fn drop(&mut self) {
        // Fails only if the tracer has died.
        let _ = self.time.report_saves_to(None);
    }
}

impl State {
    /// Notes a call, and returns whether to hold it.
    fn holds(&mut self, caller: &Caller, report: &Report) -> bool {
        if self.is_suspended {
            return false;
        }
        let thread = report.thread.id().as_raw();
        let is_main = || report.thread.belongs_to(report.thread);
        self.threads.entry(thread).or_insert_with(is_main);
        let examined = match saves::descriptor_use(report.number, &report.arguments) {
            Some((usage, descriptor)) => self.examine_use(caller, usage, descriptor),
            None => report
                .request()
                .and_then(|it| self.examine_request(caller, &it, report.number)),
        };
        let Some((change, path)) = examined else {
            return false;
        };
        let is_sync = matches!(change, Change::Sync | Change::SyncDirectory);
        if is_sync {
            note(&mut self.step.kept, &path);
        }
        let call = FileCall {
            is_new: change == Change::Create || self.created.contains(&path),
            is_on_main_thread: self.main_threads.contains(&thread),
            is_deferred_sync: is_sync && self.writers.get(&path).is_some_and(|writer| *writer != thread),
            keeps_content: keeps_content(caller, report, &change, &path) == Some(true),
            change,
            path,
            thread,
        };
        if self
            .selector
            .take_if(|selects| selects(&call, &self.step.calls))
            .is_some()
        {
            self.held = Some((call, self.step.calls.clone()));
            return true;
        }
        self.record(call);
        false
    }

    /// Notes a call that proceeds.
    fn record(&mut self, call: FileCall) {
        match call.change {
            Change::Create => note(&mut self.created, &call.path),
            Change::Write if self.writers.len() < PATHS_MAX => {
                self.writers.insert(call.path.clone(), call.thread);
            }
            Change::Sync => drop(self.writers.remove(&call.path)),
            Change::Rename(_) | Change::Remove => {
                self.created.remove(&call.path);
                self.writers.remove(&call.path);
            }
            Change::Write | Change::Truncate | Change::SyncDirectory => {}
        }
        if self.step.calls.len() < CALLS_MAX {
            self.step.calls.push(call);
        }
    }

    fn examine_use(&mut self, caller: &Caller, usage: Use, descriptor: i32) -> Option<(Change, PathBuf)> {
        let path = || {
            stored_path(
                caller,
                &Name {
                    directory: descriptor,
                    path: PathBuf::new(),
                },
            )
        };
        let bypass = match usage {
            Use::Write => {
                let path = path()?;
                // The tracer does not stop at reads, but a read moves the position of its descriptor.
                if self.readable_logs.remove(&path) && caller.position(descriptor).is_some_and(|it| it > 0) {
                    note(&mut self.step.read, &path);
                }
                return Some((Change::Write, path));
            }
            Use::Truncate => return Some((Change::Truncate, path()?)),
            Use::Sync => {
                let (path, is_directory) = (path()?, caller.open_file(descriptor).ok()?.is_dir());
                return Some((
                    if is_directory {
                        Change::SyncDirectory
                    } else {
                        Change::Sync
                    },
                    path,
                ));
            }
            Use::Map => Bypass::Mapping(path()?),
            Use::Submit => Bypass::AsynchronousWrite,
        };
        if self.bypasses.len() < CALLS_MAX && !self.bypasses.contains(&bypass) {
            self.bypasses.push(bypass);
        }
        None
    }

    /// `None` also for a call that will change nothing, such as the removal of a missing file.
    fn examine_request(
        &mut self,
        caller: &Caller,
        request: &Request,
        number: u32,
    ) -> Option<(Change, PathBuf)> {
        let (name, effect) = match request {
            Request::Rename(old, new, _) => {
                let (old, new) = (stored_path(caller, old)?, stored_path(caller, new)?);
                note(&mut self.replaced, &old);
                note(&mut self.replaced, &new);
                return Some((Change::Rename(new), old));
            }
            _ => request.names().pop()?,
        };
        let path = stored_path(caller, name)?;
        let may_read = effect.opens_with(libc::O_RDWR) && !effect.opens_with(libc::O_EXCL);
        if may_read && is_log_name(&path) {
            // Loggers in Go open their files for reading too.
            note(&mut self.readable_logs, &path);
        } else if may_read || effect == Effect::Read {
            note(&mut self.step.read, &path);
        }
        // `O_SYNC` includes this flag.
        if effect.opens_with(libc::O_DSYNC) {
            note(&mut self.step.kept, &path);
        }
        let truncates = effect.opens_with(libc::O_TRUNC) || number == sys::truncate;
        if truncates && !is_log_name(&path) {
            note(&mut self.replaced, &path);
        }
        let exists = || Some(caller.root().ok()?.metadata(&path).is_some());
        let change = match effect {
            Effect::Remove if exists()? => Change::Remove,
            _ if effect.may_create() && !exists()? => Change::Create,
            _ if truncates => Change::Truncate,
            _ => return None,
        };
        Some((change, path))
    }
}

/// `None` if the old and the new bytes cannot be compared.
fn keeps_content(caller: &Caller, report: &Report, change: &Change, path: &Path) -> Option<bool> {
    let [descriptor, address, length, offset, ..] = report.arguments;
    match change {
        Change::Write
            if matches!(report.number, sys::write | sys::pwrite64) && length <= COMPARED_BYTES_MAX =>
        {
            let offset = (report.number == sys::pwrite64).then_some(offset);
            let old = caller.overwritten(descriptor as i32, offset, length as usize)?;
            let mut new = vec![0; old.len()];
            report.thread.read_into(address, &mut new).ok()?;
            Some(new == old)
        }
        Change::Rename(target) => {
            let root = caller.root().ok()?;
            let size = |path: &Path| {
                let file = root.metadata(path).filter(std::fs::Metadata::is_file)?;
                Some(file.len()).filter(|&size| size <= COMPARED_BYTES_MAX)
            };
            let content = |path: &Path| {
                let mut bytes = Vec::new();
                root.open(path, OFlag::O_RDONLY)
                    .ok()?
                    .read_to_end(&mut bytes)
                    .ok()?;
                Some(bytes)
            };
            Some(size(path)? == size(target)? && content(path)? == content(target)?)
        }
        _ => None,
    }
}

fn note(paths: &mut HashSet<PathBuf>, path: &Path) {
    if paths.len() < PATHS_MAX {
        paths.insert(path.to_owned());
    }
}

/// `None` if the file cannot hold the node's state.
fn stored_path(caller: &Caller, name: &Name) -> Option<PathBuf> {
    let path = caller.absolute(name).ok()??;
    (!is_virtual(&path) && !is_runtime_file(&path) && !is_lock_name(&path)).then_some(path)
}
