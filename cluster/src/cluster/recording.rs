//! Extends resets to the files outside the nodes' directories.
//!
//! A node in an image gets a new container. All other programs are traced for the undo log: by their stopped clock, or
//! else by an observer.

use super::{Cluster, Shared};
use crate::clock::Observer;
use crate::error::{Context, Error};
use crate::kernel::trace::Tracing;
use crate::threads::lock;
use crate::undo::UndoLog;
use std::path::{Path, PathBuf};
use std::sync::Arc;

#[derive(Debug)]
pub struct Recording {
    undo_log: Arc<UndoLog>,
    /// `None` once the recording has ended.
    observer: Option<Observer>,
}

impl Cluster {
    /// Makes each [reset](Cluster::reset) also undo the changes of nodes and hooks to files outside the nodes'
    /// directories. Call this before the first start. It needs [`crate::Need::StoppedClocks`], and clock faults do not
    /// reach the nodes until [`Cluster::end_recording`].
    ///
    /// # Errors
    /// If a tracer cannot be started.
    pub fn begin_recording(&self) -> Result<(), Error> {
        let node_dirs = self.shared.nodes.iter().map(|node| node.dir.clone()).collect();
        let undo_log = Arc::new(UndoLog::new(node_dirs, Path::new(&self.system().dir)));
        let observer = Some(Observer::start(&undo_log).context("cannot trace the nodes")?);
        *lock(&self.shared.recording) = Some(Recording { undo_log, observer });
        self.shared.update_observed_nodes();
        Ok(())
    }

    /// Lets later starts run without the tracer. All nodes must be down.
    pub fn end_recording(&self) {
        if let Some(recording) = &mut *lock(&self.shared.recording) {
            recording.observer = None;
        }
        self.shared.update_observed_nodes();
    }

    /// A file outside the nodes' directories that several nodes have written and read while their clocks were stopped.
    pub fn shared_file(&self) -> Option<PathBuf> {
        lock(&self.shared.recording).as_ref()?.undo_log.shared_file()
    }

    /// Checks that resets have been complete, and still can be.
    ///
    /// # Errors
    /// If a file could not be saved or restored. With stopped clocks, the thread that wants to change an unsaved file
    /// waits for ever.
    pub fn check_recording(&self) -> Result<(), Error> {
        lock(&self.shared.recording)
            .as_ref()
            .map_or(Ok(()), |it| it.undo_log.check())
    }
}

impl Shared {
    /// `None` outside a recording.
    pub(super) fn undo_log(&self) -> Option<Arc<UndoLog>> {
        let recording = lock(&self.recording);
        Some(Arc::clone(
            &recording.as_ref().filter(|it| it.observer.is_some())?.undo_log,
        ))
    }

    /// How a program on the true time gets traced. `None` outside a recording.
    pub(super) fn observer(&self) -> Option<Tracing> {
        Some(
            lock(&self.recording)
                .as_ref()?
                .observer
                .as_ref()?
                .tracing()
                .clone(),
        )
    }

    fn update_observed_nodes(&self) {
        let nodes = self
            .nodes
            .iter()
            .filter(|node| node.recipe(&self.spec).image.is_none());
        for devices in nodes.filter_map(|node| node.machine.devices()) {
            *lock(&devices.observer) = self.observer();
        }
    }
}
