//! Keeps the results of a build across resets, so that a start script builds its program only once.
//!
//! A *command* is a process that a start script has run to its end, with its descendants. A *build* is a command of the
//! first start that has written compiled code. A reset keeps everything that builds have written, including generated
//! sources and stamp files. It also keeps other compiled code, and the caches of tools, as `cargo run` and Python need.
//! It keeps no other file that a server has written.

use super::ViewLayout;
use super::layer::{Change, Layer, Memory, create_dir_like};
use crate::file_kinds::{CACHE_TAG, has_extension, is_cache_name, is_compiled};
use crate::tracer::caller::Caller;
use std::collections::{HashMap, HashSet};
use std::io;
use std::path::{Path, PathBuf};

/// The resets that may keep files. Client programs, and nodes that start with a proposal, first run in a round.
const KEEPING_RESETS: usize = 3;

#[derive(Debug, Default)]
pub struct Builds {
    resets_left: usize,
    /// The last process that has changed each path since the last reset.
    writers: HashMap<PathBuf, Process>,
    servers: HashSet<Process>,
    /// The processes that ran at the end of the round. `None` if the view has cut the round short.
    running: Option<HashSet<u32>>,
    pub rebuilt: Option<PathBuf>,
}

/// A process between two calls of `exec`.
#[derive(Debug, PartialEq, Eq, Hash)]
struct Process {
    ancestry: Vec<u32>,
    program: PathBuf,
}

impl Builds {
    pub fn new(keeps_files: bool) -> Builds {
        Builds {
            resets_left: if keeps_files { KEEPING_RESETS } else { 0 },
            ..Builds::default()
        }
    }

    fn identify(&self, caller: &Caller) -> Option<Process> {
        if self.resets_left == 0 {
            return None;
        }
        Some(Process {
            ancestry: caller.ancestry()?,
            program: caller.program()?,
        })
    }

    pub fn note_write(&mut self, caller: &Caller, path: &Path) {
        self.writers
            .extend(self.identify(caller).map(|process| (path.to_owned(), process)));
    }

    pub fn note_server(&mut self, caller: &Caller) {
        self.servers.extend(self.identify(caller));
    }

    pub fn note_running_processes(&mut self) {
        let mut known: HashSet<u32> = self
            .writers
            .values()
            .flat_map(|it| &it.ancestry)
            .copied()
            .collect();
        known.retain(|process| Path::new(&format!("/proc/{process}")).exists());
        self.running = Some(known);
    }

    /// Moves the files to keep from the mounted layer into a new layer of the layout.
    pub fn keep(&mut self, layer: &Layer, memory: &Memory, layout: &mut ViewLayout) -> io::Result<()> {
        let is_complete = self.running.is_some() && !(self.writers.is_empty() && self.servers.is_empty());
        let kept = if is_complete {
            self.select(layer, &layout.project)
        } else {
            Vec::new()
        };
        *self = Builds {
            resets_left: self.resets_left - usize::from(is_complete),
            rebuilt: self.rebuilt.take(),
            ..Builds::default()
        };
        if kept.is_empty() {
            return Ok(());
        }
        let dir = memory.create()?;
        for change in kept {
            let place = dir.join(&change.relative);
            if change.metadata.is_dir() {
                create_dir_like(&place, &change.metadata)?;
            } else {
                place.parent().map(std::fs::create_dir_all).transpose()?;
                std::fs::rename(&change.content, place)?;
            }
        }
        layout.builds.insert(0, dir);
        Ok(())
    }

    /// The entries to keep, after the directories that contain them.
    fn select(&mut self, layer: &Layer, project: &Path) -> Vec<Change> {
        let mut changes = Vec::from_iter(
            layer
                .changes()
                .filter(|it| it.metadata.is_file() || it.metadata.is_dir() || it.metadata.is_symlink()),
        );
        let is_code = |it: &Change| it.metadata.is_file() && is_compiled(&it.content);
        if let Some(again) = changes
            .iter()
            .find(|it| is_code(it) && layer.has_built(&it.path) && !is_cached(it, layer, project))
        {
            self.rebuilt = Some(again.path.clone());
            return Vec::new();
        }
        let products = changes
            .iter()
            .filter(|it| is_code(it) || has_extension(&it.path, &["js", "mjs"]));
        let builds: HashSet<u32> = products.filter_map(|it| self.command(self.writer(it)?)).collect();
        let is_kept = |change: &&Change| {
            let tool = self
                .writer(change)
                .filter(|writer| !self.servers.contains(writer));
            is_code(change)
                || has_extension(&change.path, &["pyc"])
                || tool.is_some_and(|tool| {
                    self.command(tool)
                        .is_some_and(|command| builds.contains(&command))
                        || !change.metadata.is_dir() && is_cached(change, layer, project)
                })
        };
        let kept = changes
            .iter()
            .filter(is_kept)
            .flat_map(|it| it.relative.ancestors());
        let kept: HashSet<PathBuf> = kept.map(Path::to_owned).collect();
        changes.retain(|it| kept.contains(&it.relative));
        changes
    }

    /// The files of a renamed directory count as written by the rename.
    fn writer(&self, change: &Change) -> Option<&Process> {
        change.path.ancestors().find_map(|path| self.writers.get(path))
    }

    /// The first process of the command that a process belongs to. Later rounds kill nodes, and so have no commands.
    fn command(&self, process: &Process) -> Option<u32> {
        if self.resets_left < KEEPING_RESETS {
            return None;
        }
        let ((_script, descendants), running) = (process.ancestry.split_last()?, self.running.as_ref()?);
        descendants
            .iter()
            .copied()
            .take_while(|it| !running.contains(it))
            .last()
    }
}

/// A cache does not count if the project is inside it.
fn is_cached(change: &Change, layer: &Layer, project: &Path) -> bool {
    let mut dirs = change
        .path
        .ancestors()
        .skip(1)
        .take_while(|dir| !project.starts_with(dir));
    dirs.any(|dir| {
        is_cache_name(dir) || layer.has(&dir.join(CACHE_TAG)) || layer.is_older(&dir.join(CACHE_TAG))
    })
}
