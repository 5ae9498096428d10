//! A private view of the user's files, in which a reset discards every change.
//!
//! The view is a mount namespace with an overlay on each *root*: at first the project, the working directory and the
//! home directory. Changes go to a *layer* in memory. The harness only ever deletes layers, so no signal and no full
//! disk can make it harm a real file.
//!
//! The tracers report each call that names a file. A call that would change a real file is held, and the next reset adds
//! a root for that file. A call that an overlay would treat differently is held too, and ends the use of the view.
//!
//! Read next: `layout` for the roots, `layer` for the mounts, `limits` for the differences from real files, `builds`
//! for the files that a reset keeps.

mod builds;
mod layer;
mod layout;
mod limits;

pub use layer::LAYERS;
pub use layout::ViewLayout;

use crate::file_kinds::{is_log_name, is_runtime_file};
use crate::files::remove;
use crate::threads::lock;
use crate::tracer::caller::{Caller, Target};
use crate::tracer::file_calls::Effect;
use builds::Builds;
use history::text::visible;
use layer::{Layer, Memory};
use nix::libc;
use std::collections::{BTreeMap, BTreeSet};
use std::fs::Metadata;
use std::io;
use std::os::fd::OwnedFd;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use tokio::sync::watch;

/// The most real files whose changes by other programs are noticed.
const WATCHED_MAX: usize = 10_000;

/// Why the programs cannot go on in the private view.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ViewError {
    /// A program needs this path. After the next reset, the view includes it.
    #[error("the private view of the files does not include {} yet", shown(.0))]
    Incomplete(PathBuf),
    /// No private view can serve the programs.
    #[error("{0}")]
    Impossible(String),
}

/// The private view of one cluster; see [`crate::Cluster::begin_private_view`].
#[derive(Debug)]
pub struct View {
    run: PathBuf,
    /// The real directories that a reset empties.
    emptied: Vec<PathBuf>,
    state: Mutex<State>,
    /// The first error since the last reset. [`ViewError::Impossible`] stays.
    error: watch::Sender<Option<ViewError>>,
}

#[derive(Debug)]
struct State {
    layout: ViewLayout,
    /// The current mounts, or the reason why there are none.
    layer: Result<Layer, String>,
    memory: Result<Memory, String>,
    /// Whether the mounts no longer fit the layout or the real files.
    is_stale: bool,
    builds: Builds,
    /// The files that programs have created elsewhere in the run's directory.
    strays: BTreeSet<PathBuf>,
    /// The real files below the layer that programs have opened, each with its time of change.
    watched: BTreeMap<PathBuf, Option<(i64, i64)>>,
    /// The real logs that programs append to, where no root is possible.
    real_logs: BTreeSet<PathBuf>,
    meeting_point: Option<PathBuf>,
    is_enforced: bool,
}

/// The kind of file system that a path is on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Place {
    Layer,
    Real,
    /// The private `/tmp` or `/dev/shm` of a node.
    Node,
}

impl View {
    /// Creates a view for the run in this directory. With `inherited`, the view begins like another cluster's view.
    ///
    /// If the machine allows no overlay, the view has no roots, and still serves programs that write only to `emptied`.
    pub(crate) fn new(
        run: &Path,
        emptied: Vec<PathBuf>,
        project: &Path,
        inherited: Option<ViewLayout>,
    ) -> View {
        let memory = Memory::open(run, inherited.is_none());
        let builds = Builds::new(inherited.is_none());
        let mut state = State {
            layout: inherited.unwrap_or_else(|| ViewLayout::new(project, run)),
            layer: Err(String::new()),
            memory: memory.map_err(|error| error.to_string()),
            is_stale: false,
            builds,
            strays: BTreeSet::new(),
            watched: BTreeMap::new(),
            real_logs: BTreeSet::new(),
            meeting_point: None,
            is_enforced: true,
        };
        state.mount(run, &emptied);
        View {
            run: run.to_owned(),
            emptied,
            state: Mutex::new(state),
            error: watch::Sender::new(None),
        }
    }

    /// The mount namespace. It is valid until a reset returns true.
    pub(crate) fn mounts(&self) -> Option<Arc<OwnedFd>> {
        Some(Arc::clone(&lock(&self.state).layer.as_ref().ok()?.mounts))
    }

    /// What a further cluster needs to begin with the same files.
    pub fn layout(&self) -> ViewLayout {
        lock(&self.state).layout.clone()
    }

    /// Whether a call may proceed. A rename or a link has two targets.
    pub(crate) fn admits(&self, caller: &Caller, targets: &[Target]) -> bool {
        let state = &mut *lock(&self.state);
        if !state.is_enforced {
            return true;
        }
        let admitted = targets
            .iter()
            .try_for_each(|target| self.admit(state, caller, target));
        let admitted = admitted.and_then(|()| match (targets, &state.layer) {
            ([old, new], Ok(layer)) => limits::check_move(caller, old, new, layer).map_err(beyond_limits),
            _ => Ok(()),
        });
        admitted.map_err(|error| self.fail(error)).is_ok()
    }

    fn admit(&self, state: &mut State, caller: &Caller, target: &Target) -> Result<(), ViewError> {
        let path = &target.path;
        match (place_of(target, state.layer.as_ref().ok()), &state.layer) {
            (Place::Layer, Ok(layer)) => {
                if limits::is_channel(target) && !layer.has(path) {
                    state.is_stale = true;
                    state.layout.pass_through(path).map_err(beyond_limits)?;
                    return Err(ViewError::Incomplete(path.clone()));
                }
                let is_read = target.effect == Effect::Read || target.effect.opens_with(libc::O_RDWR);
                if is_read
                    && target.file.as_ref().is_some_and(Metadata::is_file)
                    && state.watched.len() < WATCHED_MAX
                {
                    state
                        .watched
                        .entry(path.clone())
                        .or_insert_with(|| change_time(path));
                }
                if target.is_changed() {
                    limits::check_change(target, layer).map_err(beyond_limits)?;
                    state.builds.note_write(caller, path);
                }
                Ok(())
            }
            (Place::Real, _) if path.starts_with(&self.run) || self.is_emptied(path) => {
                if target.is_changed()
                    && target.file.is_none()
                    && !self.is_emptied(path)
                    && !is_runtime_file(path)
                {
                    state.strays.insert(path.clone());
                }
                Ok(())
            }
            (Place::Real, _) => self.admit_real(state, target),
            _ => Ok(()),
        }
    }

    fn admit_real(&self, state: &mut State, target: &Target) -> Result<(), ViewError> {
        let path = &target.path;
        if !limits::is_system_service(path) && limits::is_channel(target) {
            state.meeting_point.get_or_insert_with(|| path.clone());
        }
        let reads_log = target.effect == Effect::Read && state.real_logs.contains(path);
        if !(reads_log || target.is_changed() && limits::is_permitted(target)) {
            return Ok(());
        }
        let covered = match &state.layer {
            Ok(layer) => layer
                .refusal(path)
                .map_or_else(|| state.layout.cover(path, &self.run), Err),
            Err(reason) => Err(reason.clone()),
        };
        let Err(reason) = covered else {
            state.is_stale = true;
            return Err(ViewError::Incomplete(path.clone()));
        };
        if target.effect.opens_with(libc::O_WRONLY | libc::O_APPEND) && is_log_name(path) {
            state.real_logs.insert(path.clone());
        } else if !is_runtime_file(path) {
            return Err(ViewError::Impossible(format!(
                "a program changes {}, which is outside {{data}} and can have no private view ({reason})",
                shown(path)
            )));
        }
        state.meeting_point.get_or_insert_with(|| path.clone());
        Ok(())
    }

    fn is_emptied(&self, path: &Path) -> bool {
        self.emptied.iter().any(|dir| path.starts_with(dir))
    }

    /// Notes a process that listens for connections.
    pub(crate) fn note_server(&self, caller: &Caller) {
        lock(&self.state).builds.note_server(caller);
    }

    /// Call this before the nodes are killed for a reset.
    pub(crate) fn note_running_processes(&self) {
        if self.check().is_ok() {
            lock(&self.state).builds.note_running_processes();
        }
    }

    /// Discards all changes except builds. Returns whether the view has new [mounts](View::mounts).
    pub(crate) fn reset(&self) -> bool {
        let state = &mut *lock(&self.state);
        for stray in std::mem::take(&mut state.strays) {
            // A program may have removed the file, or replaced a directory above it with a link.
            if stray
                .parent()
                .is_some_and(|dir| dir.canonicalize().is_ok_and(|real| real == dir))
            {
                let _ = remove(&stray);
            }
        }
        if let (Ok(layer), Ok(memory)) = (&state.layer, &state.memory) {
            state.is_stale |= !layer.is_empty() || state.outside_change().is_some();
            if let Err(error) = state.builds.keep(layer, memory, &mut state.layout) {
                tracing::warn!("cannot keep the built files: {error}");
            }
        }
        self.error
            .send_modify(|error| drop(error.take_if(|it| matches!(it, ViewError::Incomplete(_)))));
        let is_stale = state.is_stale;
        if is_stale {
            state.mount(&self.run, &self.emptied);
        }
        is_stale
    }

    /// Makes each later reset discard builds too. Returns whether any were kept.
    pub fn forget_builds(&self) -> bool {
        let state = &mut *lock(&self.state);
        let had_builds = !std::mem::take(&mut state.layout.builds).is_empty();
        if had_builds {
            (state.builds, state.is_stale) = (Builds::new(false), true);
        }
        had_builds
    }

    /// A program that a start has built although the view had it already.
    pub fn rebuilt_program(&self) -> Option<PathBuf> {
        lock(&self.state).builds.rebuilt.clone()
    }

    /// The first real file, socket or pipe that the programs of another cluster would use too.
    pub fn meeting_point(&self) -> Option<PathBuf> {
        lock(&self.state).meeting_point.clone()
    }

    /// Why the programs may have behaved differently than on the real files, although no call was held.
    pub fn doubt(&self) -> Option<String> {
        let state = lock(&self.state);
        if state.memory.as_ref().is_ok_and(Memory::is_full) {
            return Some("the private view of the files is full".to_owned());
        }
        let path = state.outside_change()?;
        Some(format!(
            "another program changed {} while the nodes had a private view of it",
            shown(path)
        ))
    }

    /// Whether a program has changed a file in the layer.
    pub fn has_changes(&self) -> bool {
        lock(&self.state)
            .layer
            .as_ref()
            .is_ok_and(|layer| !layer.is_empty())
    }

    /// The regular files that programs have changed, each with its path, and the place of its content.
    pub(crate) fn changed_files(&self) -> Vec<(PathBuf, PathBuf)> {
        let state = lock(&self.state);
        let changes = state.layer.iter().flat_map(Layer::changes);
        let files = changes.filter(|it| it.metadata.is_file() && !is_runtime_file(&it.path));
        let strays = state
            .strays
            .iter()
            .filter(|path| path.symlink_metadata().is_ok_and(|it| it.is_file()));
        files
            .map(|it| (it.path, it.content))
            .chain(strays.map(|path| (path.clone(), path.clone())))
            .collect()
    }

    pub(crate) fn is_layer(&self, device: u64) -> bool {
        lock(&self.state)
            .layer
            .as_ref()
            .is_ok_and(|layer| layer.has_device(device))
    }

    /// Holds no further call.
    pub(crate) fn stop_enforcing(&self) {
        lock(&self.state).is_enforced = false;
    }

    pub(crate) fn fail(&self, error: ViewError) {
        self.error
            .send_modify(|first| *first = first.take().or(Some(error)));
    }

    pub(crate) fn check(&self) -> Result<(), ViewError> {
        self.error.borrow().clone().map_or(Ok(()), Err)
    }

    /// Waits until the view holds a call.
    pub async fn failure(&self) -> ViewError {
        let mut errors = self.error.subscribe();
        let error = errors
            .wait_for(Option::is_some)
            .await
            .expect("the view owns the sender");
        error.clone().expect("there is an error")
    }

    /// Removes the mount point of the layers from the run's directory. The current mounts keep working.
    pub(crate) fn close(&self) {
        lock(&self.state).memory = Err("the view is closed".to_owned());
    }
}

impl State {
    fn mount(&mut self, run: &Path, emptied: &[PathBuf]) {
        if let Ok(layer) = &self.layer {
            layer.discard();
        }
        let temporary = emptied
            .iter()
            .map(PathBuf::as_path)
            .filter(|dir| !dir.starts_with(run));
        let real = Vec::from_iter(temporary.chain([run]));
        let mount =
            |memory| Layer::mount(memory, &self.layout, &real).map_err(|error: io::Error| error.to_string());
        self.layer = self.memory.as_ref().map_err(String::clone).and_then(mount);
        self.is_stale = false;
        self.watched.clear();
    }

    /// Locks do not reach through an overlay, and the kernel does not define the effect of a change below it.
    fn outside_change(&self) -> Option<&Path> {
        let mut changed = self
            .watched
            .iter()
            .filter(|(path, time)| change_time(path) != **time);
        changed.next().map(|(path, _)| path.as_path())
    }
}

fn place_of(target: &Target, layer: Option<&Layer>) -> Place {
    let is_real = |path: &Path, seen: &Metadata| {
        path.symlink_metadata()
            .is_ok_and(|real| (real.dev(), real.ino()) == (seen.dev(), seen.ino()))
    };
    let is_layer = |seen: &Metadata| layer.is_some_and(|layer| layer.has_device(seen.dev()));
    match &target.file {
        Some(file) if is_real(&target.path, file) => Place::Real,
        Some(root) if is_layer(root) => Place::Layer,
        _ if is_layer(&target.parent) => Place::Layer,
        _ if target
            .path
            .parent()
            .is_some_and(|parent| is_real(parent, &target.parent)) =>
        {
            Place::Real
        }
        _ => Place::Node,
    }
}

fn change_time(path: &Path) -> Option<(i64, i64)> {
    path.symlink_metadata()
        .ok()
        .map(|real| (real.ctime(), real.ctime_nsec()))
}

fn beyond_limits(action: String) -> ViewError {
    ViewError::Impossible(format!(
        "a program {action}, which the private view of the files does not support"
    ))
}

fn shown(path: &Path) -> String {
    visible(&path.to_string_lossy(), 160)
}
