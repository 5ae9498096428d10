//! Protects the user's files in `/tmp` and `/dev/shm` from a node that has neither namespaces nor a tracer.
//!
//! The kernel notifies a thread of each call that may change a file. A notification cannot change a path, so the node uses the
//! machine's directories. It may create entries there. A call that would change any other entry fails, and so does the run.

use crate::error::{Error, failure};
use crate::file_kinds::is_runtime_file;
use crate::kernel::notification::{self, Listener};
use crate::kernel::trace::{self, Tracing, Watcher};
use crate::limit::Limit;
use crate::threads::lock;
use crate::tracer::caller::{Caller, Target};
use crate::tracer::file_calls::{Effect, Report, Request};
use crate::tracer::paths::Replacement;
use crate::tracer::seccomp;
use history::text::visible;
use nix::errno::Errno;
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use std::collections::BTreeMap;
use std::io;
use std::os::fd::AsFd;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::net::UnixStream;
use std::path::PathBuf;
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
    directories: Vec<Replacement>,
    has_own_numbers: bool,
    /// The first file that the node was not allowed to change.
    refused: OnceLock<String>,
    limit: OnceLock<Limit>,
}

impl Guard {
    /// `None` if the kernel has no notifications; see [`crate::probe::has_guard`].
    pub fn start(node: &str, directories: Vec<Replacement>) -> io::Result<Option<Guard>> {
        if !notification::is_available() {
            return Ok(None);
        }
        let (channel, program_end) = trace::request_channel()?;
        let state = Arc::new(State {
            node: node.to_owned(),
            directories,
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
        self.state.refused.get().map_or(Ok(()), |file| {
            Err(failure!(
                "{} wanted to change {file}, and was stopped: without namespaces and a tracer, nodes have no private /tmp \
                 and /dev/shm; let the program write to {{data}} or $TMPDIR, or move your files away",
                self.state.node
            ))
        })
    }

    pub fn limit(&self) -> Option<Limit> {
        self.state.limit.get().copied()
    }
}

impl State {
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
            Ok(Some(path)) if self.directories.iter().any(|it| it.shown == path) => return false,
            Ok(Some(path)) => visible(&path.to_string_lossy(), 160),
            Err(_) if report.thread.is_gone() => return false,
            Err(error) => format!("an unknown file ({error})"),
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
        let Some(directory) = self
            .directories
            .iter()
            .find(|it| it.covers(path.as_os_str().as_bytes()).is_some())
        else {
            return true;
        };
        let mut created = lock(&CREATED);
        let is_new_entry = target.file.is_none() && path.parent() == Some(&directory.shown);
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
