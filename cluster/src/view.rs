//! A private view of the user's files, in which a reset discards every change.
//!
//! The view is a mount namespace with an overlay on each *root*: at first the project, the working directory and the
//! home directory. Changes go to a *layer* in the run's directory. The harness only ever deletes layers, so no signal and no full
//! disk can make it harm a real file.
//!
//! The tracers report each call that names a file. A call that would change a real file is held, and the next reset adds
//! a root for that file. A call that an overlay would treat differently is held too, and ends the use of the view.
//!
//! Read next: `layout` for the roots, `layer` for the mounts, `storage` for the place of the layers, `limits` for the
//! differences from real files, `inputs` for changes by other programs, `appends` for large logs. `named_overlays` uses the
//! same mounts for the named paths in `/tmp`, in all phases of a run.

mod appends;
mod inputs;
mod layer;
mod layout;
mod limits;
mod named_overlays;
mod storage;

pub use layout::ViewLayout;
pub(crate) use named_overlays::NamedOverlays;

use crate::file_kinds::{is_log_name, is_runtime_file, remedy_for_write};
use crate::files::remove;
use crate::threads::lock;
use crate::tracer::caller::{Caller, Target};
use crate::tracer::file_calls::Decision;
use appends::Appends;
use history::text::visible;
use inputs::Inputs;
use layer::Layer;
use std::collections::BTreeSet;
use std::fs::Metadata;
use std::os::fd::OwnedFd;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use storage::Storage;
use tokio::sync::watch;

const REAL_CHANGES_MAX: usize = 1000;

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
    storage: Result<Storage, String>,
    /// Whether the mounts no longer fit the layout or the real files.
    is_stale: bool,
    /// The files that programs have created elsewhere in the run's directory.
    strays: BTreeSet<PathBuf>,
    inputs: Inputs,
    appends: Appends,
    /// The most memory that a layer has taken.
    memory_bytes: u64,
    meeting_point: Option<PathBuf>,
    unsupported_call: Option<String>,
    is_enforced: bool,
    /// The real files that programs have changed, if they may do that.
    real_changes: Option<BTreeSet<PathBuf>>,
}

/// A regular file that programs have changed.
pub(crate) struct ChangedFile {
    pub path: PathBuf,
    /// The path by which the harness reaches the file.
    pub content: PathBuf,
    /// The old length of a large file that programs have only appended to, or else zero.
    pub old_length: u64,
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
    /// Creates a view for the run in this directory. With `inherited`, the view begins like another cluster's view,
    /// or is an error.
    ///
    /// If the machine allows no overlay, the view has no roots, and still serves programs that write only to `emptied`.
    pub(crate) fn new(
        run: &Path,
        emptied: Vec<PathBuf>,
        project: &Path,
        inherited: Option<ViewLayout>,
        memory_bytes: Option<u64>,
    ) -> Result<View, ViewError> {
        let expected = inherited.as_ref().map(|layout| layout.granted.clone());
        let mut state = State {
            layout: inherited.unwrap_or_else(|| ViewLayout::new(project, run)),
            layer: Err(String::new()),
            storage: Storage::create(run, ".layers", memory_bytes).map_err(|error| error.to_string()),
            is_stale: false,
            strays: BTreeSet::new(),
            inputs: Inputs::default(),
            appends: Appends::default(),
            memory_bytes: 0,

            meeting_point: None,
            unsupported_call: None,
            is_enforced: true,
            real_changes: None,
        };
        state.mount(run, &emptied);
        if expected.is_some_and(|expected| expected != state.layout.granted) {
            let reason = state
                .layer
                .err()
                .unwrap_or_else(|| "it has other overlays".to_owned());
            return Err(ViewError::Impossible(format!(
                "its private view of the files differs from the first cluster's view: {reason}"
            )));
        }
        Ok(View {
            run: run.to_owned(),
            emptied,
            state: Mutex::new(state),
            error: watch::Sender::new(None),
        })
    }

    /// The mount namespace. It is valid until a reset returns true.
    pub(crate) fn mounts(&self) -> Option<Arc<OwnedFd>> {
        Some(Arc::clone(&lock(&self.state).layer.as_ref().ok()?.mounts))
    }

    /// What a further cluster needs to begin with the same files.
    pub fn layout(&self) -> ViewLayout {
        lock(&self.state).layout.clone()
    }

    /// Decides about a call. A rename or a link has two targets.
    pub(crate) fn decide(&self, caller: &Caller, targets: &[Target]) -> Decision {
        let state = &mut *lock(&self.state);
        if !state.is_enforced {
            return Decision::Proceed;
        }
        let admitted = targets
            .iter()
            .try_for_each(|target| self.admit(state, caller, target));
        let admitted = admitted.and_then(|()| match (targets, &state.layer) {
            ([old, new], Ok(layer)) => limits::check_move(caller, old, new, layer).map_err(beyond_limits),
            _ => Ok(()),
        });
        match admitted {
            Ok(()) => Decision::Proceed,
            // A runtime does without a file that it cannot write.
            Err(ViewError::Impossible(_)) if targets.iter().all(|it| is_runtime_file(&it.path)) => {
                Decision::Deny
            }
            Err(error) => {
                state.is_stale = true;
                self.fail(error);
                Decision::Hold
            }
        }
    }

    fn admit(&self, state: &mut State, caller: &Caller, target: &Target) -> Result<(), ViewError> {
        let path = &target.path;
        match (place_of(target, state.layer.as_ref().ok()), &state.layer) {
            (Place::Layer, Ok(layer)) => {
                if limits::is_channel(target) && !layer.has(path) {
                    state.layout.pass_through(path).map_err(beyond_limits)?;
                    return Err(ViewError::Incomplete(path.clone()));
                }
                let is_older = !layer.has(path);
                state.inputs.note(caller, target, is_older);
                if target.is_changed() {
                    limits::check_change(target, layer).map_err(beyond_limits)?;
                }
                state.appends.note(target, is_older, &mut state.layout)?;
                if let (Ok(storage), true) = (&state.storage, is_older && target.is_changed()) {
                    limits::check_copy(target, storage).map_err(beyond_limits)?;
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
        if !(target.is_changed() && limits::is_permitted(target)) {
            return Ok(());
        }
        if let Some(changes) = &mut state.real_changes {
            if changes.len() < REAL_CHANGES_MAX && !is_runtime_file(path) {
                changes.insert(path.clone());
            }
            return Ok(());
        }
        let covered = match &state.layer {
            Ok(layer) => layer
                .refusal(path)
                .map_or_else(|| state.layout.cover(path, &self.run), Err),
            Err(reason) => Err(reason.clone()),
        };
        Err(match covered {
            Ok(()) => ViewError::Incomplete(path.clone()),
            Err(reason) => ViewError::Impossible(format!(
                "a program changes {}, which is outside {{data}} and has no private view here ({reason}); {}",
                shown(path),
                remedy_for_write(path)
            )),
        })
    }

    fn is_emptied(&self, path: &Path) -> bool {
        self.emptied.iter().any(|dir| path.starts_with(dir))
    }

    /// Discards all changes. Returns whether the view has new [mounts](View::mounts).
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
        state.measure_memory();
        if let Ok(layer) = &state.layer {
            state.is_stale |= !layer.is_empty() || state.inputs.outside_change().is_some();
        }
        self.error
            .send_modify(|error| drop(error.take_if(|it| matches!(it, ViewError::Incomplete(_)))));
        let is_stale = state.is_stale;
        if is_stale {
            state.mount(&self.run, &self.emptied);
        }
        is_stale
    }

    /// The first socket or pipe that the programs of another cluster would use too.
    pub fn meeting_point(&self) -> Option<PathBuf> {
        lock(&self.state).meeting_point.clone()
    }

    pub(crate) fn note_unsupported_call(&self, name: String) {
        lock(&self.state).unsupported_call = Some(name);
    }

    /// The last system call since the previous query that has failed only because the tracer does not support it.
    pub fn take_unsupported_call(&self) -> Option<String> {
        lock(&self.state).unsupported_call.take()
    }

    /// Whether a write may have failed only in the view.
    pub fn is_full(&self) -> bool {
        let state = lock(&self.state);
        state.storage.as_ref().is_ok_and(Storage::is_full)
            && state.layer.as_ref().is_ok_and(|it| !it.is_empty())
    }

    /// A real file that the programs have read, and that another program has changed meanwhile.
    pub fn outside_change(&self) -> Option<String> {
        lock(&self.state).inputs.outside_change().map(shown)
    }

    /// The largest file that programs have written since the last reset, except logs, with the number of its new bytes.
    pub fn largest_output(&self) -> Option<(String, u64)> {
        let new_bytes = |it: ChangedFile| {
            Some((
                shown(&it.path),
                it.content.metadata().ok()?.len().saturating_sub(it.old_length),
            ))
        };
        self.changed_files()
            .into_iter()
            .filter(|it| !is_log_name(&it.path) && !is_runtime_file(&it.path))
            .filter_map(new_bytes)
            .max_by_key(|(_, bytes)| *bytes)
    }

    /// The most memory that the changes of a round have taken. Zero for layers on a disk.
    pub(crate) fn memory_bytes(&self) -> u64 {
        lock(&self.state).measure_memory()
    }

    /// The regular files that programs have changed.
    pub(crate) fn changed_files(&self) -> Vec<ChangedFile> {
        let state = lock(&self.state);
        let changes = state.layer.iter().flat_map(Layer::changes);
        let files = changes
            .filter(|it| it.metadata.is_file())
            .map(|it| (it.path, it.content));
        let strays = state
            .strays
            .iter()
            .filter(|path| path.symlink_metadata().is_ok_and(|it| it.is_file()));
        files
            .chain(strays.map(|path| (path.clone(), path.clone())))
            .map(|(path, content)| ChangedFile {
                old_length: state.appends.old_length(&path),
                path,
                content,
            })
            .collect()
    }

    /// Whether an overlay of the view takes the changes of a path.
    fn covers(&self, path: &Path) -> bool {
        lock(&self.state)
            .layer
            .as_ref()
            .is_ok_and(|layer| layer.covers(path))
    }

    pub(crate) fn is_layer(&self, device: u64) -> bool {
        lock(&self.state)
            .layer
            .as_ref()
            .is_ok_and(|layer| layer.has_device(device))
    }

    /// Lets programs change the real files that the view does not cover, instead of waiting for a reset.
    pub fn allow_real_changes(&self) {
        lock(&self.state).real_changes.get_or_insert_default();
    }

    /// The real files that programs have changed since [`View::allow_real_changes`].
    pub fn real_changes(&self) -> BTreeSet<PathBuf> {
        lock(&self.state).real_changes.clone().unwrap_or_default()
    }

    pub(crate) fn protects_real_files(&self) -> bool {
        let state = lock(&self.state);
        state.is_enforced && state.real_changes.is_none()
    }

    /// Holds no further call.
    pub(crate) fn stop_enforcing(&self) {
        lock(&self.state).is_enforced = false;
    }

    pub(crate) fn fail(&self, error: ViewError) {
        self.error
            .send_modify(|first| *first = first.take().or(Some(error)));
    }

    /// # Errors
    /// If the view holds a call.
    pub fn check(&self) -> Result<(), ViewError> {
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

    /// Deletes the layers. No program may run in the view afterwards.
    pub(crate) fn close(&self) {
        lock(&self.state).storage = Err("the view is closed".to_owned());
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
        self.layer = match &mut self.storage {
            Ok(storage) => Layer::mount(storage, &self.layout, &real).map_err(|error| error.to_string()),
            Err(reason) => Err(reason.clone()),
        };
        self.layout.granted = self
            .layer
            .as_ref()
            .ok()
            .map(|it| (it.features, it.mounted_roots()));
        self.is_stale = false;
        self.appends = Appends::new(&self.layout);
        self.inputs.clear();
    }

    fn measure_memory(&mut self) -> u64 {
        if self.storage.as_ref().is_ok_and(Storage::is_in_memory) {
            let changes = self.layer.iter().flat_map(Layer::changes);
            self.memory_bytes = self
                .memory_bytes
                .max(changes.map(|it| it.metadata.blocks() * 512).sum());
        }
        self.memory_bytes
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
        Some(root) if root.is_dir() && target.path.metadata().is_ok_and(|real| real.dev() != root.dev()) => {
            Place::Node
        }
        // The file may be real unless the harness sees another file system there.
        _ if real_device(&target.path).is_some_and(|real| real != target.parent.dev()) => Place::Node,
        _ => Place::Real,
    }
}

/// The real file system that would hold a new file at this path.
fn real_device(path: &Path) -> Option<u64> {
    path.ancestors()
        .skip(1)
        .find_map(|dir| Some(dir.metadata().ok()?.dev()))
}

fn beyond_limits(action: String) -> ViewError {
    ViewError::Impossible(format!(
        "a program {action}, which the private view of the files does not support"
    ))
}

fn shown(path: &Path) -> String {
    visible(&path.to_string_lossy(), 160)
}
