//! The store of runs: one directory per run, with links to the current and the latest run.
//!
//! ```text
//! store/
//!   index.jsonl                     one line per finished run
//!   current -> paxos/<id>           set when a run starts
//!   latest  -> paxos/<id>           set when a run has its results
//!   paxos/latest -> <id>
//!   paxos/<id>/                     start time in UTC, then seed
//!   campaigns/<id>/paxos/<id>/      a run that a campaign has kept
//!   shrink-<random>/                scratch directory of a running command
//! ```
//!
//! A killed run has a history but no `results.json`. The `latest` link never points to such a run, and never
//! moves back to an older run that is checked again. On the command line, however, `latest` also resolves to
//! a killed run if that is the newest, so that `harness check latest` gives it a verdict.
//!
//! Runs are deleted only on request.
//!
//! Read next: `names` for how a run is found, `index` for lists, `lock` for runs in progress, `retention` for
//! deletion, `disks` for the nodes' data, `scratch` for the files of running commands, `version` for runs
//! from newer versions.

mod disks;
mod index;
mod lock;
mod names;
mod replays;
mod retention;
mod scratch;
mod version;

pub use crate::document::{STEPS_FILE, TRACE_FILE};
pub use disks::{CLUSTERS_DIR, FINDING_DIR};
pub use index::{RunFilter, RunRow, VerdictFilter};
pub use lock::RunLock;
pub use retention::{DeletionPlan, Retention};
pub use scratch::Scratch;
pub use version::OPTIONS_SCHEMA;

use crate::document::{Results, RunInfo};
use crate::files;
use serde::Serialize;
use std::collections::HashSet;
use std::fs;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use walkdir::{DirEntry, WalkDir};

/// A directory that contains runs.
#[derive(Clone, Debug)]
pub struct Store {
    root: PathBuf,
}

/// The directory of one run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RunDir {
    path: PathBuf,
}

/// A store error.
#[derive(Debug, thiserror::Error)]
pub enum StoreError {
    /// A file operation failed.
    #[error("cannot {action} {path}: {source}")]
    Io {
        /// Verb for the operation, such as `write`.
        action: &'static str,
        /// Path of the file or directory.
        path: PathBuf,
        /// The operating system's error.
        source: io::Error,
    },
    /// A newer version of the harness wrote the run.
    #[error(
        "cannot read {path}: its format is {found}, and this version of harness reads {understood}; use the version that wrote it"
    )]
    Version {
        /// Path of the document.
        path: PathBuf,
        /// Format of the document.
        found: String,
        /// Format that this version reads.
        understood: &'static str,
    },
    /// A name is invalid, or does not identify exactly one run.
    #[error("{0}")]
    Name(String),
}

impl StoreError {
    /// Whether a run with this identifier already exists.
    pub fn is_taken(&self) -> bool {
        matches!(self, StoreError::Io { source, .. } if source.kind() == io::ErrorKind::AlreadyExists)
    }
}

/// The copy of the descriptor in a run's directory. The files that it names are next to it, so its `{dir}` works.
pub const DESCRIPTOR_FILE: &str = "system/descriptor.toml";
/// The subdirectory of a store with its campaigns.
pub const CAMPAIGNS_DIR: &str = "campaigns";
/// Maximum document size to read. The harness writes far smaller documents.
const DOCUMENT_MIB_MAX: u64 = 256;

fn json_line(value: &impl Serialize) -> String {
    serde_json::to_string(value).expect("a row is plain data") + "\n"
}

/// The entries of a directory. Empty if the directory cannot be read.
fn entries(directory: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    let entries = fs::read_dir(directory).into_iter().flatten().flatten();
    entries.map(|entry| entry.path())
}

/// The subdirectories of a directory. Symbolic links are skipped, because they are aliases of runs or could
/// point outside a run.
fn directories(directory: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    entries(directory).filter(|path| is_directory(path))
}

/// Whether `path` is a directory, and not a symbolic link to one.
fn is_directory(path: &Path) -> bool {
    fs::symlink_metadata(path).is_ok_and(|metadata| metadata.is_dir())
}

/// All non-directory entries below a directory, without following links. Skips the entries that were deleted in the
/// meantime, or cannot be accessed.
fn walk(directory: &Path) -> Vec<(PathBuf, fs::Metadata)> {
    let entries = WalkDir::new(directory).min_depth(1).into_iter().flatten();
    let files = entries.filter(|entry| !entry.file_type().is_dir());
    let with_metadata = |file: DirEntry| Some((file.path().to_owned(), file.path().symlink_metadata().ok()?));
    files.filter_map(with_metadata).collect()
}

/// Size of a directory in bytes, not counting link targets.
fn size(directory: &Path) -> u64 {
    walk(directory).iter().map(|(_, metadata)| metadata.len()).sum()
}

fn io_error(action: &'static str, path: &Path) -> impl FnOnce(io::Error) -> StoreError {
    let path = path.to_owned();
    move |source| StoreError::Io { action, path, source }
}

impl Store {
    /// Returns the store at `root`. The directory is created with the first run.
    pub fn at(root: &Path) -> Store {
        Store {
            root: root.to_owned(),
        }
    }

    /// Creates the directory of a new run with its `options.json`, and points `current` to it. `group` is the
    /// name of the system, or the value of `--name`.
    pub fn create_run_named(&self, group: &str, info: &RunInfo) -> Result<RunDir, StoreError> {
        for name in [group, &info.id] {
            let is_plain = |c: char| c.is_ascii_alphanumeric() || c == '-' || c == '_';
            if name.is_empty() || !name.chars().all(is_plain) {
                let name = crate::text::visible(name, 60);
                let problem = format!("invalid directory name `{name}`; use only letters, digits, - and _");
                return Err(StoreError::Name(problem));
            }
        }
        self.delete_abandoned();
        let directory = self.root.join(group);
        fs::create_dir_all(&directory).map_err(io_error("create", &directory))?;
        let path = directory.join(&info.id);
        fs::create_dir(&path).map_err(io_error("create", &path))?;
        let run = RunDir { path };
        run.write_info(info)?;
        link(&self.root.join("current"), &Path::new(group).join(&info.id))?;
        Ok(run)
    }

    /// Moves a run from another store into this store.
    pub fn adopt(&self, run: &RunDir) -> Result<RunDir, StoreError> {
        let directory = self.root.join(index::group(&run.path));
        fs::create_dir_all(&directory).map_err(io_error("create", &directory))?;
        let path = directory.join(id_of(&run.path));
        fs::rename(&run.path, &path).map_err(io_error("move a run to", &path))?;
        Ok(RunDir { path })
    }

    /// Adds a run with results to the index, and points the `latest` links to it unless they point
    /// to a newer run.
    pub fn finish(&self, run: &RunDir, info: &RunInfo, results: &Results) -> Result<(), StoreError> {
        // Canonicalise, because the path may go through `current` or `latest`.
        let run = &RunDir::at(&run.path.canonicalize().unwrap_or_else(|_| run.path.clone()));
        let group = index::group(&run.path);
        // A run outside this store, such as a scorecard run, is not added.
        if self.root.join(&group).join(&info.id).canonicalize().ok().as_ref() != Some(&run.path) {
            return Ok(());
        }
        let latest = self.root.join("latest");
        if is_older(&latest, &info.id) {
            link(&latest, &Path::new(&group).join(&info.id))?;
        }
        let latest_of_group = self.root.join(&group).join("latest");
        if is_older(&latest_of_group, &info.id) {
            link(&latest_of_group, Path::new(&info.id))?;
        }
        self.add_to_index(run, info, results)
    }

    /// Whether a campaign has kept this run of the store, and refers to it.
    fn is_of_campaign(&self, run: &Path) -> bool {
        run.ancestors().nth(3) == Some(&self.root.join(CAMPAIGNS_DIR))
    }

    /// Path of the store.
    pub fn root(&self) -> &Path {
        &self.root
    }

    /// The directories of all runs that have a history or results, newest first.
    fn runs(&self) -> Vec<PathBuf> {
        let runs_in = |root: PathBuf| {
            let groups = directories(&root).filter(|group| !scratch::is_scratch(group));
            let paths = groups.flat_map(|group| directories(&group));
            paths.filter(|path| path.join("history.jsonl").exists() || path.join("results.json").exists())
        };
        let mut runs = Vec::from_iter(runs_in(self.root.clone()));
        // A merged campaign has copies of the runs of its shards.
        let mut names = HashSet::new();
        let kept = directories(&self.root.join(CAMPAIGNS_DIR)).flat_map(runs_in);
        runs.extend(kept.filter(|path| names.insert((index::group(path), id_of(path)))));
        // Identifiers have a resolution of one second, so break ties by the modification time of
        // `options.json`.
        runs.sort_by_cached_key(|path| {
            let id = id_of(path);
            let written = fs::metadata(path.join("options.json")).and_then(|it| it.modified());
            std::cmp::Reverse((start_time(&id).to_owned(), written.ok(), id))
        });
        runs
    }
}

/// The last component of a path. For a run's directory, that is the run's identifier.
fn id_of(path: &Path) -> String {
    path.file_name()
        .map_or_default(|name| name.to_string_lossy().into_owned())
}

/// Start time in an identifier: the part before the seed.
fn start_time(id: &str) -> &str {
    id.split_once('-').map_or(id, |(time, _)| time)
}

/// Whether a link is missing or broken, or points to a run that started no later than the run `id`.
fn is_older(link: &Path, id: &str) -> bool {
    let target = fs::read_link(link).ok().filter(|_| link.exists());
    target.is_none_or(|target| start_time(&id_of(&target)) <= start_time(id))
}

impl RunDir {
    /// Returns the run at `path`, which need not be in a store.
    pub fn at(path: &Path) -> RunDir {
        RunDir {
            path: path.to_owned(),
        }
    }

    /// Path of the run's directory.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Path of a file in the run's directory.
    pub fn file(&self, name: &str) -> PathBuf {
        self.path.join(name)
    }

    /// Reads `options.json`. `None` if it is missing, or this version cannot read it.
    pub fn info(&self) -> Option<RunInfo> {
        let info = serde_json::from_slice(&self.document("options.json", OPTIONS_SCHEMA)?).ok()?;
        let descriptor = files::read(&self.file(DESCRIPTOR_FILE), DOCUMENT_MIB_MAX).unwrap_or_default();
        Some(RunInfo {
            descriptor_text: String::from_utf8_lossy(&descriptor).into_owned(),
            ..info
        })
    }

    /// Reads `results.json`. `None` if it is missing, or this version cannot read it.
    pub fn results(&self) -> Option<Results> {
        Results::from_json(&self.document("results.json", crate::document::SCHEMA)?).ok()
    }

    fn document(&self, name: &str, known_schema: &str) -> Option<Vec<u8>> {
        let bytes = files::read(&self.file(name), DOCUMENT_MIB_MAX).ok()?;
        match version::unknown_schema(&bytes, known_schema) {
            Some(_) => None,
            None => Some(bytes),
        }
    }

    /// Appends a value as a line of JSON. The file is created if needed.
    fn append(&self, name: &str, value: &impl Serialize) -> Result<(), StoreError> {
        let path = self.file(name);
        let file = fs::File::options().create(true).append(true).open(&path);
        file.and_then(|mut file| file.write_all(json_line(value).as_bytes()))
            .map_err(io_error("write", &path))
    }

    /// Writes a file atomically.
    pub fn write(&self, name: &str, contents: &[u8]) -> Result<(), StoreError> {
        let path = self.file(name);
        let temporary = self.file(&format!(".{name}.new"));
        let written = fs::write(&temporary, contents).and_then(|()| fs::rename(&temporary, &path));
        written.map_err(|source| {
            // An incomplete file is useless.
            let _ = fs::remove_file(&temporary);
            io_error("write", &path)(source)
        })
    }

    /// Writes a value as indented JSON, atomically.
    pub fn write_json(&self, name: &str, value: &impl Serialize) -> Result<(), StoreError> {
        let json = serde_json::to_vec_pretty(value);
        let mut json = json.map_err(|error| io_error("write", &self.file(name))(error.into()))?;
        json.push(b'\n');
        self.write(name, &json)
    }
}

/// Points a link to a target, atomically.
fn link(link: &Path, target: &Path) -> Result<(), StoreError> {
    // `--store .` may have a file of the user with this name.
    if link.symlink_metadata().is_ok_and(|it| it.is_file()) {
        return Ok(());
    }
    // Concurrent runs share the link, so each needs a temporary name of its own.
    let directory = link.parent().unwrap_or(Path::new("."));
    tempfile::Builder::new()
        .make_in(directory, |path| std::os::unix::fs::symlink(target, path))
        .and_then(|temporary| Ok(temporary.persist(link)?))
        .map_err(io_error("link", link))
}

#[cfg(test)]
mod tests;
