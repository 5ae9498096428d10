//! Watches how a node saves its state, and holds one sync or change of a file, as the network holds a message.
//!
//! A file belongs to a *save* if the node reads, syncs or renames it, or rewrites it after its start. So diagnostic logs and
//! scratch files do not. Neither do the standard streams, locks, the caches of runtimes, and files without a name.
//!
//! Read next: `tracer::saves` for the stops.

use crate::clock::stopped::NodeTime;
use crate::file_kinds::{is_lock_name, is_log_name, is_runtime_file};
use crate::syscalls::sys;
use crate::threads::lock;
use crate::tracer::caller::{Caller, is_virtual};
use crate::tracer::file_calls::{Effect, Name, Report, Request};
use crate::tracer::saves::{self, Ruling, Use};
use nix::libc;
use std::collections::HashSet;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

/// The most calls that are noted in one step, and the most paths in one round.
const CALLS_MAX: usize = 2000;
const PATHS_MAX: usize = 100_000;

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

/// The saves of one node; see [`crate::StoppedClocks::watch_saves`].
pub struct SaveWatcher {
    time: NodeTime,
    state: Arc<Mutex<State>>,
}

#[derive(Default)]
struct State {
    selector: Option<Selector>,
    /// The held call, and the earlier calls of its step.
    held: Option<(FileCall, Vec<FileCall>)>,
    /// The calls of the current step, also on files that belong to no save.
    calls: Vec<FileCall>,
    saved: HashSet<PathBuf>,
    /// The files that the current step has opened in order to replace their content.
    rewritten: Vec<PathBuf>,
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

    /// The held call, and the earlier calls of its step that belong to saves.
    pub fn held(&self) -> Option<(FileCall, Vec<FileCall>)> {
        let state = lock(&self.state);
        let (call, mut earlier) = state.held.clone()?;
        earlier.retain(|it| state.saved.contains(&it.path));
        Some((call, earlier))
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

    /// Returns the calls of the step that belong to saves. A start writes many files only once, so it returns none.
    pub fn end_step(&self, is_start: bool) -> Vec<FileCall> {
        let state = &mut *lock(&self.state);
        let (mut calls, rewritten) = (
            std::mem::take(&mut state.calls),
            std::mem::take(&mut state.rewritten),
        );
        if is_start {
            return Vec::new();
        }
        rewritten.iter().for_each(|path| state.note_saved(path));
        calls.retain(|call| state.saved.contains(&call.path));
        calls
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
        let examined = match saves::descriptor_use(report.number, &report.arguments) {
            Some((usage, descriptor)) => self.examine_use(caller, usage, descriptor),
            None => report
                .request()
                .and_then(|it| self.examine_request(caller, &it, report.number)),
        };
        let Some((change, path)) = examined else {
            return false;
        };
        if matches!(change, Change::Sync | Change::SyncDirectory | Change::Rename(_)) {
            self.note_saved(&path);
        }
        let call = FileCall {
            change,
            path,
            thread: report.thread.id().as_raw(),
        };
        if self
            .selector
            .take_if(|selects| selects(&call, &self.calls))
            .is_some()
        {
            self.held = Some((call, self.calls.clone()));
            return true;
        }
        if self.calls.len() < CALLS_MAX {
            self.calls.push(call);
        }
        false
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
            Use::Write => return Some((Change::Write, path()?)),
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
            Request::Rename(old, new) => {
                let (old, new) = (stored_path(caller, old)?, stored_path(caller, new)?);
                self.note_saved(&new);
                return Some((Change::Rename(new), old));
            }
            _ => request.names().pop()?,
        };
        let path = stored_path(caller, name)?;
        // Loggers in Go open their files for reading too.
        let may_read =
            effect.opens_with(libc::O_RDWR) && !effect.opens_with(libc::O_EXCL) && !is_log_name(&path);
        if effect == Effect::Read || may_read {
            self.note_saved(&path);
        }
        let truncates = effect.opens_with(libc::O_TRUNC) || number == sys::truncate;
        if truncates && !is_log_name(&path) && self.rewritten.len() < CALLS_MAX {
            self.rewritten.push(path.clone());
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

    fn note_saved(&mut self, path: &Path) {
        if self.saved.len() < PATHS_MAX {
            self.saved.insert(path.to_owned());
        }
    }
}

/// `None` if the file cannot hold the node's state.
fn stored_path(caller: &Caller, name: &Name) -> Option<PathBuf> {
    let path = caller.absolute(name).ok()??;
    (!is_virtual(&path) && !is_runtime_file(&path) && !is_lock_name(&path)).then_some(path)
}
