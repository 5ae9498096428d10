//! The durable state of a node: a [`log`] of recent changes, and a [`table`] of everything else.
//!
//! Every change is written to the log and synced before anything that depends on it leaves the node. When the
//! log reaches a size limit, a *checkpoint* moves its contents to the table:
//!
//! 1. The log continues in a new file.
//! 2. The state of every decree that has changed is written to the table, in one transaction.
//! 3. Once that transaction is durable, the old log files are deleted.
//!
//! As a result, neither the log nor the node's memory grows with the number of decrees.
//!
//! At startup, the log files are replayed on top of the table. An incomplete last batch was never
//! acknowledged and is dropped. Any other damage stops the node, with the file name and the offset, before
//! anything on disk is changed. The data that the node reads at startup may not be durable yet, so `rewrite`
//! writes it again. A running node locks its data directory.

pub mod batch;
pub mod log;
pub mod record;
mod rewrite;
pub mod table;

use crate::Error;
use crate::bug::{Bug, PlantedBug};
use crate::instance::DurableState;
use log::{Log, LogObserver};
use record::Record;
use std::collections::HashMap;
use std::fs::{File, TryLockError};
use std::path::{Path, PathBuf};
use std::sync::{Arc, mpsc};
use table::{Checkpoint, PeerProgress, Table, TableWriter};

/// The state that a node recovers when it starts.
#[derive(Debug, Default)]
pub struct Recovered {
    /// How many times the node has been started, including this start.
    pub start: u64,
    /// The decrees in the log. Decrees in the table are loaded on demand.
    pub decrees: HashMap<Arc<str>, DurableState>,
    /// The decisions that are only in the log, in learning order.
    pub learned: Vec<Arc<str>>,
    /// How far this node has caught up with each peer.
    pub peer_progress: Vec<(String, PeerProgress)>,
    /// The number of records in the log.
    pub records: usize,
    /// The number of log files.
    pub files: usize,
    /// The size of the incomplete last batch that was dropped.
    pub torn_bytes: usize,
}

/// The log and the table of a node.
#[derive(Debug)]
pub struct Storage {
    directory: PathBuf,
    /// Holds the lock on the data directory.
    _lock: File,
    /// The write-ahead log. All changes go there first.
    pub log: Log,
    /// The table, which checkpoints write.
    pub table: Table,
    planted: PlantedBug,
}

impl Storage {
    /// Opens a data directory, or creates it if it does not exist.
    ///
    /// # Errors
    /// If the directory is in use, or its files are damaged, missing or cannot be written.
    pub fn open(
        directory: &Path,
        cache_bytes: usize,
        planted: PlantedBug,
        observer: impl LogObserver,
    ) -> Result<(Storage, Recovered), Error> {
        std::fs::create_dir_all(directory).map_err(Error::at("create", directory))?;
        let lock = lock(directory)?;
        // Opening the table writes to it. Check the log first, because a log error must leave the disk
        // unchanged.
        let mut recovered = read_log(directory)?;
        rewrite_last(directory, recovered.torn_bytes)?;
        rewrite::renew_if_marked(directory, &directory.join(table::FILE))?;
        let table = Table::open(directory, cache_bytes)?;
        if recovered.files == 0 && !table.is_empty() {
            return Err(missing_log(directory, 1));
        }
        recovered.start += 1;
        recovered.peer_progress = table.peer_progress()?;
        // After a crash between the last two steps of a checkpoint, decisions are both in the log
        // and in the table.
        let mut only_in_log = Vec::new();
        for name in std::mem::take(&mut recovered.learned) {
            if table.get(&name)?.is_none_or(|state| state.learned.is_none()) {
                only_in_log.push(name);
            }
        }
        recovered.learned = only_in_log;
        let next = log::files(directory)?.last().map_or(1, |last| last + 1);
        let log = Log::begin(directory, next, recovered.start, planted, observer)?;
        let storage = Storage {
            directory: directory.to_owned(),
            _lock: lock,
            log,
            table,
            planted,
        };
        Ok((storage, recovered))
    }

    /// Begins a checkpoint: later records go to a new log file. The caller completes it with
    /// [`CheckpointWriter::write`] on a thread that may block.
    pub fn begin_checkpoint(&self) -> CheckpointWriter {
        CheckpointWriter {
            directory: self.directory.clone(),
            rotated: self.log.rotate(),
            table: self.table.writer(),
            planted: self.planted,
        }
    }
}

/// A checkpoint in progress.
#[derive(Debug)]
pub struct CheckpointWriter {
    directory: PathBuf,
    /// Receives the number of the new log file.
    rotated: mpsc::Receiver<Result<u64, Error>>,
    table: TableWriter,
    planted: PlantedBug,
}

impl CheckpointWriter {
    /// Writes the checkpoint and deletes the old log files.
    ///
    /// `checkpoint` must contain every decree that changed before [`Storage::begin_checkpoint`].
    ///
    /// # Errors
    /// If the checkpoint cannot be made durable. The old log files then still exist.
    pub fn write(self, checkpoint: &Checkpoint) -> Result<(), Error> {
        let writer_stopped = |_| Error::of_log("the writer has stopped");
        let current = self.rotated.recv().map_err(writer_stopped)??;
        if self.planted.is(Bug::ReplaceNotAtomically) {
            delete_older(&self.directory, current)?;
            return self.table.write(checkpoint);
        }
        rewrite::mark(&self.directory)?;
        self.table.write(checkpoint)?;
        rewrite::unmark(&self.directory)?;
        delete_older(&self.directory, current)
    }
}

/// Deletes all log files before `current`.
fn delete_older(directory: &Path, current: u64) -> Result<(), Error> {
    for number in log::files(directory)? {
        if number < current {
            let path = log::path(directory, number);
            std::fs::remove_file(&path).map_err(Error::at("delete", &path))?;
        }
    }
    sync_directory(directory)
}

/// Locks a data directory against other processes.
fn lock(directory: &Path) -> Result<File, Error> {
    let file = File::open(directory).map_err(Error::at("open", directory))?;
    match file.try_lock() {
        Ok(()) => Ok(file),
        Err(TryLockError::WouldBlock) => Err(Error::at("use", directory)(
            "it is in use by another process; give every node its own data directory",
        )),
        Err(TryLockError::Error(source)) => Err(Error::at("lock", directory)(source)),
    }
}

/// Reads all log files in order, without changing anything.
fn read_log(directory: &Path) -> Result<Recovered, Error> {
    let mut recovered = Recovered::default();
    let numbers = log::files(directory)?;
    for (index, number) in numbers.iter().enumerate() {
        if index > 0 && numbers[index - 1] + 1 != *number {
            return Err(missing_log(directory, number - 1));
        }
        let path = log::path(directory, *number);
        let bytes = std::fs::read(&path).map_err(Error::at("read", &path))?;
        let is_last = index + 1 == numbers.len();
        let end = batch::read(&bytes, &path, is_last, |record| recovered.apply(record))?;
        recovered.torn_bytes = bytes.len() - end;
    }
    recovered.files = numbers.len();
    Ok(recovered)
}

fn missing_log(directory: &Path, number: u64) -> Error {
    Error::damaged(
        &log::path(directory, number),
        "it is missing, but later data exists",
    )
}

impl Recovered {
    /// Applies the next record of the log.
    fn apply(&mut self, record: Record<'_>) {
        self.records += 1;
        match record {
            Record::Start(start) => self.start = self.start.max(start),
            Record::Decree { name, state } | Record::ShortDecree(name, state) => {
                let name: Arc<str> = name.into();
                let has_learned = state.learned.is_some();
                let previous = self.decrees.insert(Arc::clone(&name), state.into_owned());
                if has_learned && previous.is_none_or(|previous| previous.learned.is_none()) {
                    self.learned.push(name);
                }
            }
        }
    }
}

/// Rewrites the last log file without its torn tail, because its contents may not be durable. Earlier files
/// are durable, because each was complete before the next file was created.
fn rewrite_last(directory: &Path, torn_bytes: usize) -> Result<(), Error> {
    let Some(last) = log::files(directory)?.pop() else {
        return Ok(());
    };
    let path = log::path(directory, last);
    let bytes = std::fs::read(&path).map_err(Error::at("read", &path))?;
    rewrite::rewrite(&path, &bytes[..bytes.len() - torn_bytes])
}

/// Makes file creations, renames and deletions durable. Syncing a file does not sync its directory entry.
fn sync_directory(directory: &Path) -> Result<(), Error> {
    let file = File::open(directory).map_err(Error::at("open", directory))?;
    file.sync_all().map_err(Error::at("sync", directory))
}

#[cfg(test)]
mod tests;
