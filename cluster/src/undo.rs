//! The undo log, with which a reset reaches the files that nodes and hooks change outside the nodes' directories.
//!
//! A tracer reports each system call that names a file, before the kernel executes the call. A thread of the harness
//! then saves the file. The tracer cannot do that itself, because it cannot allocate.
//!
//! Read next: `calls` for the system calls, `paths` for the file that a call means, `saved` for the copies, `writers`
//! for files that other processes write, `sharing` for files that several nodes write.

pub mod calls;
mod paths;
mod saved;
mod sharing;
mod writers;

use crate::error::{Error, failure};
use crate::kernel::trace::request_channel;
use crate::threads::lock;
use calls::{Effect, Report, Request};
use paths::Scope;
use saved::SavedFiles;
use sharing::Sharing;
use std::io::{self, Write};
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, OnceLock};

#[derive(Debug)]
pub struct UndoLog {
    scope: Scope,
    files: Mutex<SavedFiles>,
    sharing: Mutex<Sharing>,
    /// The first reason why a reset is incomplete.
    obstacle: OnceLock<String>,
}

/// The fate of a change that cannot be undone.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum IfUnsaved {
    Proceed,
    /// The thread stays stopped, so a reset is still complete.
    Block,
}

impl UndoLog {
    /// `node_dirs` are the directories that a reset empties anyway.
    pub fn new(node_dirs: Vec<PathBuf>, descriptor_dir: &Path) -> UndoLog {
        UndoLog {
            scope: Scope::new(node_dirs, descriptor_dir),
            files: Mutex::default(),
            sharing: Mutex::default(),
            obstacle: OnceLock::new(),
        }
    }

    /// Returns a socket for [`calls::report`]. A thread serves the socket until it is closed. `node` is the
    /// only node that the tracer serves, if there is one.
    pub fn connect(self: &Arc<Self>, if_unsaved: IfUnsaved, node: Option<String>) -> io::Result<UnixStream> {
        let (log, (mut socket, tracer_end)) = (Arc::clone(self), request_channel()?);
        std::thread::Builder::new()
            .name("undo log".to_owned())
            .spawn(move || {
                while let Some(report) = Report::receive(&socket) {
                    let saved = log.record(&report, if_unsaved, node.as_deref());
                    let may_proceed = log.note_obstacle(saved) || if_unsaved == IfUnsaved::Proceed;
                    // If the tracer has exited, the next read ends the loop.
                    let _ = socket.write_all(&[may_proceed.into()]);
                }
            })?;
        Ok(tracer_end)
    }

    fn record(&self, report: &Report, if_unsaved: IfUnsaved, node: Option<&str>) -> Result<(), Error> {
        let note = |path: &Path, effect| {
            if let Some(node) = node {
                lock(&self.sharing).note(node, path, effect);
            }
        };
        let locate = |name, follows_link| self.scope.locate(report.thread, name, follows_link);
        let save = |name, effect: Effect| match locate(name, effect.follows_link()) {
            Some(path) => {
                note(&path, effect);
                lock(&self.files).save(&path, effect)
            }
            None => Ok(()),
        };
        match &report.request() {
            Some(Request::Read(name)) => {
                let may_be_log = lock(&self.files).note_read(&name.path);
                if may_be_log {
                    save(name, Effect::Read)
                } else {
                    Ok(())
                }
            }
            Some(Request::Change(name, effect)) => save(name, *effect),
            Some(Request::Link(old, new)) => {
                save(old, Effect::Modify).and_then(|()| save(new, Effect::Create))
            }
            Some(Request::Symlink(target, new)) => {
                self.scope.note_link(target);
                save(new, Effect::Create)
            }
            Some(Request::Rename(old, new)) => {
                let paths = Vec::from_iter([old, new].into_iter().filter_map(|name| locate(name, false)));
                paths.iter().for_each(|path| note(path, Effect::Replace));
                let mut files = lock(&self.files);
                let saved = files.save_rename(&paths);
                if saved.is_err() && if_unsaved == IfUnsaved::Proceed {
                    // Removing the new name would delete the only copy.
                    *files = SavedFiles::default();
                }
                saved
            }
            Some(Request::Trace) if if_unsaved == IfUnsaved::Proceed => {
                Err(failure!("a node or a hook uses ptrace"))
            }
            Some(Request::Trace) | None => Ok(()),
        }
    }

    /// Restores all saved files. No node may be running. [`UndoLog::check`] reports a failure.
    pub fn undo(&self) {
        self.note_obstacle(lock(&self.files).restore());
    }

    /// A file in which several nodes seem to keep their state.
    pub fn shared_file(&self) -> Option<PathBuf> {
        lock(&self.sharing).shared_file(|path| lock(&self.files).may_be_read(path))
    }

    /// Returns whether there was none.
    fn note_obstacle(&self, result: Result<(), Error>) -> bool {
        result
            .map_err(|error| self.obstacle.set(error.to_string()))
            .is_ok()
    }

    /// Fails once a change could not be saved or undone.
    pub fn check(&self) -> Result<(), Error> {
        self.obstacle
            .get()
            .map_or(Ok(()), |obstacle| Err(failure!("{obstacle}")))
    }
}
