//! Resolves the paths of the calls that the tracers report, and passes them to the view and to the nodes' files.

use crate::kernel::trace::Tracee;
use crate::node_files::NodeFiles;
use crate::tracer::caller::{Caller, is_virtual};
use crate::tracer::file_calls::{self, Decision, Effect, Request};
use crate::view::{View, ViewError};
use std::io;
use std::os::unix::fs::MetadataExt;
use std::os::unix::net::UnixStream;
use std::path::{Component, Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

#[derive(Debug)]
pub struct FileReports {
    pub view: Arc<View>,
    node_files: Arc<NodeFiles>,
    /// The data directories, with and without their symbolic links.
    data: Vec<PathBuf>,
    /// Whether a symbolic link may lead out of a data directory. Otherwise paths in these directories are not resolved,
    /// because a simulated disk may be frozen.
    has_outward_link: AtomicBool,
}

impl FileReports {
    pub fn new(view: View, node_files: Arc<NodeFiles>, data: Vec<PathBuf>) -> FileReports {
        let real = Vec::from_iter(data.iter().filter_map(|dir| dir.canonicalize().ok()));
        FileReports {
            view: Arc::new(view),
            node_files,
            data: [data, real].concat(),
            has_outward_link: AtomicBool::new(false),
        }
    }

    /// Returns the socket for a tracer. `node` is the only node that the tracer serves, if there is one.
    pub fn serve(self: &Arc<Self>, node: Option<usize>) -> io::Result<UnixStream> {
        let reports = Arc::clone(self);
        file_calls::serve(move |thread, request| {
            reports.decide(node, thread, request).unwrap_or(Decision::Proceed)
        })
    }

    /// `None` if the call is of no interest, or its thread has been killed.
    fn decide(&self, node: Option<usize>, thread: Tracee, request: Request) -> Option<Decision> {
        let caller = Caller::new(thread)?;
        let names = match request {
            Request::Access(name, effect) => vec![(name, effect)],
            Request::Link(old, new) => vec![(old, Effect::Modify), (new, Effect::Create)],
            Request::Rename(old, new) => vec![(old, Effect::Remove), (new, Effect::Replace)],
            Request::Symlink(target, new) => {
                if goes_up(&target) || target.is_absolute() && !self.is_data(&target) && !is_virtual(&target)
                {
                    self.has_outward_link.store(true, Ordering::Relaxed);
                }
                vec![(new, Effect::Create)]
            }
            Request::Unsupported(name) => {
                self.view.note_unsupported_call(name);
                return None;
            }
            Request::Unreadable => {
                let reason = "the kernel hides the paths of a program from its tracer (PR_SET_DUMPABLE)";
                self.view.fail(ViewError::Impossible(reason.to_owned()));
                return Some(Decision::Hold);
            }
            Request::Trace if node.is_some() => return None,
            Request::Trace => {
                self.view.fail(ViewError::Impossible(
                    "a node, a hook or a client uses ptrace".to_owned(),
                ));
                return None;
            }
        };
        let paths = Vec::from_iter(
            names
                .iter()
                .filter_map(|(name, effect)| Some((caller.absolute(name, *effect)?, *effect))),
        );
        if paths.iter().all(|(path, _)| self.is_data(path)) && !self.has_outward_link.load(Ordering::Relaxed)
        {
            return None;
        }
        let root = Arc::new(caller.root()?);
        let targets = Vec::from_iter(
            paths
                .into_iter()
                .filter_map(|(path, effect)| root.resolve(path, effect)),
        );
        if let Some(node) = node {
            targets.iter().for_each(|target| {
                self.node_files
                    .note(node, target, &root, self.view.is_layer(target.parent.dev()))
            });
        }
        Some(self.view.decide(&caller, &targets))
    }

    fn is_data(&self, path: &Path) -> bool {
        self.data.iter().any(|dir| path.starts_with(dir)) && !goes_up(path)
    }
}

fn goes_up(path: &Path) -> bool {
    path.components().any(|part| part == Component::ParentDir)
}
