//! Protects the user's files from a program that has neither namespaces nor a tracer.
//!
//! The kernel notifies a thread of each call that may change a file. A notification cannot change a path, so the program uses
//! the machine's directories. It may create entries in `/tmp` and `/dev/shm`, which a reset removes. A call that would change
//! any other file fails, and so does the run.

use crate::error::{Error, failure};
use crate::file_kinds::is_runtime_file;
use crate::kernel::notification::{self, Listener};
use crate::kernel::trace::{self, Tracing, Watcher};
use crate::limit::{CHANGED_USER_REMEDY, Limit};
use crate::sandbox::{Needs, private_directories};
use crate::threads::lock;
use crate::tracer::caller::{Caller, Target};
use crate::tracer::file_calls::{Effect, Report, Request};
use crate::tracer::seccomp;
use crate::view::{REMEDY, is_permitted};
use history::text::visible;
use nix::errno::Errno;
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use std::collections::BTreeMap;
use std::io;
use std::os::fd::AsFd;
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, OnceLock};

/// The paths that the nodes of this process have created, each with its node.
static CREATED: Mutex<BTreeMap<PathBuf, String>> = Mutex::new(BTreeMap::new());

/// The guard of one node. Its thread ends with the last copy of `tracing`.
#[derive(Debug)]
pub struct Guard {
    pub tracing: Tracing,
    state: Arc<State>,
}

#[derive(Debug)]
struct State {
    node: String,
    /// The directories in which programs may create entries.
    open: Vec<PathBuf>,
    /// The directories that programs may change.
    kept: Vec<PathBuf>,
    has_own_numbers: bool,
    /// What the node was first not allowed to change, with the reason and the remedy.
    refused: OnceLock<String>,
    limit: OnceLock<Limit>,
}

impl Guard {
    /// `None` if the kernel has no notifications; see [`crate::probe::has_guard`].
    pub fn start(node: &str, kept: Vec<PathBuf>) -> io::Result<Option<Guard>> {
        if !notification::is_available() {
            return Ok(None);
        }
        let (channel, program_end) = trace::request_channel()?;
        let state = Arc::new(State {
            node: node.to_owned(),
            open: private_directories(&Needs::default()),
            kept,
            has_own_numbers: crate::procfs::has_own_numbers(),
            refused: OnceLock::new(),
            limit: OnceLock::new(),
        });
        let shared = Arc::clone(&state);
        std::thread::Builder::new()
            .name("guard".to_owned())
            .spawn(move || shared.serve(&channel))?;
        let tracing = Tracing::new(Watcher::Guard(Arc::new(program_end)), seccomp::guard_filter());
        Ok(Some(Guard { tracing, state }))
    }

    pub fn check(&self) -> Result<(), Error> {
        let refused = self.state.refused.get();
        refused.map_or(Ok(()), |what| {
            Err(failure!("{} wanted to change {what}", self.state.node))
        })
    }

    /// Removes the entries that the node has created in the machine's directories. The node must be down.
    pub fn remove_new_entries(&self) {
        let mut created = lock(&CREATED);
        let own = Vec::from_iter(created.extract_if(.., |_, node| *node == self.state.node));
        for (path, _) in own.iter().rev() {
            // A directory stays if another program has put a file into it.
            let _ = std::fs::remove_file(path).or_else(|_| std::fs::remove_dir(path));
        }
    }

    pub fn limit(&self) -> Option<Limit> {
        self.state.limit.get().copied()
    }
}

impl Drop for Guard {
    fn drop(&mut self) {
        self.remove_new_entries();
    }
}

impl State {
    fn is_open_directory(&self, path: &Path) -> bool {
        self.open.iter().any(|it| it == path)
    }

    /// Each new program sends its listener through the channel. Once the listeners are closed, all guarded calls fail.
    fn serve(&self, channel: &UnixStream) -> Result<(), Errno> {
        let mut listeners: Vec<Listener> = Vec::new();
        loop {
            let sources = listeners.iter().map(|it| it.0.as_fd()).chain([channel.as_fd()]);
            let mut sources = Vec::from_iter(sources.map(|it| PollFd::new(it, PollFlags::POLLIN)));
            match poll(&mut sources, PollTimeout::NONE) {
                Err(Errno::EINTR) => continue,
                polled => polled?,
            };
            let mut events = Vec::from_iter(sources.iter().map(PollFd::revents)).into_iter();
            let mut next_events = || events.next().flatten().unwrap_or(PollFlags::empty());
            listeners.retain(|listener| {
                let events = next_events();
                if events.contains(PollFlags::POLLIN) {
                    // Fails if a signal has ended the call meanwhile.
                    let _ = listener.respond(|thread, number, arguments| {
                        self.allows(&Report {
                            thread,
                            number,
                            arguments,
                        })
                    });
                }
                !events.contains(PollFlags::POLLHUP)
            });
            if !next_events().is_empty() {
                let Some((_, listener)) = trace::receive_byte(channel)? else {
                    return Ok(());
                };
                listeners.extend(listener.map(Listener));
            }
        }
    }

    fn allows(&self, report: &Report) -> bool {
        let refused = match self.find_protected(report) {
            Ok(None) => return true,
            // A runtime does without a file that it cannot write.
            Ok(Some(path)) if is_runtime_file(&path) => return false,
            // Programs remove the empty parents of their directories, until that fails.
            Ok(Some(path)) if self.is_open_directory(&path) => return false,
            Ok(Some(path)) => format!(
                "{}, and was stopped, because programs have no private view of the files without namespaces and a tracer; \
                 {REMEDY}",
                visible(&path.to_string_lossy(), 160)
            ),
            Err(_) if report.thread.is_gone() => return false,
            Err(error) => format!(
                "a file whose name the harness cannot read ({error}), and was stopped; {CHANGED_USER_REMEDY}"
            ),
        };
        self.refused.get_or_init(|| refused);
        false
    }

    fn find_protected(&self, report: &Report) -> io::Result<Option<PathBuf>> {
        let request = match report.request() {
            Some(Request::Unreadable(reason)) => return Err(io::Error::other(reason)),
            Some(request) if !request.only_reads() => request,
            _ => return Ok(None),
        };
        let caller = Caller::new(report.thread, self.has_own_numbers)?;
        let root = caller.root()?;
        for (name, effect) in request.names() {
            if let Some(path) = caller.absolute(name)?
                && let Some(target) = caller.target(&root, name, &path, effect)?
                && target.is_changed()
                && !self.admit(&target)
            {
                return Ok(Some(target.path));
            }
        }
        Ok(None)
    }

    fn admit(&self, target: &Target) -> bool {
        let path = &target.path;
        // The kernel refuses such a change by itself.
        if self.kept.iter().any(|it| path.starts_with(it)) || !is_permitted(target) {
            return true;
        }
        let mut created = lock(&CREATED);
        let is_new_entry =
            target.file.is_none() && path.parent().is_some_and(|it| self.is_open_directory(it));
        if !is_new_entry && !path.ancestors().any(|it| created.contains_key(it)) {
            return false;
        }
        let creator = created.entry(path.clone()).or_insert_with(|| self.node.clone());
        if *creator != self.node
            && matches!(target.effect, Effect::Open(_) | Effect::Replace)
            && !is_runtime_file(path)
        {
            self.limit.get_or_init(|| Limit::SharedFile);
        }
        true
    }
}
