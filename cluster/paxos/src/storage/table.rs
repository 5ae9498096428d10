//! The table: on-disk storage, of any size, for the states that checkpoints have moved out of the log.
//!
//! It is an embedded copy-on-write B-tree (redb) with checksums, so it survives a crash at any time.

use crate::Error;
use crate::instance::DurableState;
use redb::{
    Database, Durability, ReadOnlyTable, ReadableDatabase, ReadableTable, TableDefinition, TableError,
};
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// The name of the table's file in the data directory.
pub const FILE: &str = "paxos.table";

/// The state of each decree, as JSON, by name.
const DECREES: TableDefinition<&str, &[u8]> = TableDefinition::new("decrees");
/// The names of decided decrees, numbered in learning order.
const LEARNED: TableDefinition<u64, &str> = TableDefinition::new("learned");
/// The [`PeerProgress`] with each peer, as `(start, known)`.
const PEER_PROGRESS: TableDefinition<&str, (u64, u64)> = TableDefinition::new("caught up");

/// How far a node has caught up with the decisions of a peer.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PeerProgress {
    /// The peer's start count under which it numbered the decisions.
    pub start: u64,
    /// The number of consecutive known decisions, counted from the peer's first decision.
    pub known: u64,
}

/// The open table. Reads see the last checkpoint.
#[derive(Debug)]
pub struct Table {
    path: PathBuf,
    database: Arc<Database>,
    /// `None` before the first checkpoint.
    decrees: Option<ReadOnlyTable<&'static str, &'static [u8]>>,
    /// `None` before the first checkpoint.
    learned: Option<ReadOnlyTable<u64, &'static str>>,
}

/// The data that a checkpoint writes to the table.
#[derive(Debug, Default)]
pub struct Checkpoint {
    /// The current state of each changed decree.
    pub decrees: Vec<(Arc<str>, DurableState)>,
    /// The number of the first decision in `learned`.
    pub first_learned: u64,
    /// The names of newly decided decrees, in learning order.
    pub learned: Vec<Arc<str>>,
    /// How far this node has caught up with each peer.
    pub peer_progress: Vec<(String, PeerProgress)>,
}

impl Table {
    /// Opens the table of a data directory, or creates it if it does not exist. Caches up to
    /// `cache_bytes`.
    ///
    /// # Errors
    /// If the table cannot be opened or is damaged.
    pub fn open(directory: &Path, cache_bytes: usize) -> Result<Table, Error> {
        let path = directory.join(FILE);
        let database = Database::builder()
            .set_cache_size(cache_bytes)
            .create(&path)
            .map_err(Error::at("open", &path))?;
        let mut table = Table {
            path,
            database: Arc::new(database),
            decrees: None,
            learned: None,
        };
        table.refresh()?;
        Ok(table)
    }

    /// Creates a writer for the thread that makes a checkpoint.
    pub fn writer(&self) -> TableWriter {
        TableWriter {
            path: self.path.clone(),
            database: Arc::clone(&self.database),
        }
    }

    /// Makes the last checkpoint visible to reads.
    ///
    /// # Errors
    /// If the table cannot be read.
    pub fn refresh(&mut self) -> Result<(), Error> {
        let snapshot = self.read(|| Ok(self.database.begin_read()?))?;
        self.decrees = self.read(|| if_exists(snapshot.open_table(DECREES)))?;
        self.learned = self.read(|| if_exists(snapshot.open_table(LEARNED)))?;
        Ok(())
    }

    /// Whether there has been no checkpoint yet.
    pub fn is_empty(&self) -> bool {
        self.decrees.is_none()
    }

    /// The state of a decree, if there is one.
    ///
    /// # Errors
    /// If the table cannot be read.
    pub fn get(&self, decree: &str) -> Result<Option<DurableState>, Error> {
        let Some(decrees) = &self.decrees else {
            return Ok(None);
        };
        let Some(json) = self.read(|| Ok(decrees.get(decree)?))? else {
            return Ok(None);
        };
        serde_json::from_slice(json.value())
            .map(Some)
            .map_err(Error::at("decode a record of", &self.path))
    }

    /// The number of learned decisions.
    ///
    /// # Errors
    /// If the table cannot be read.
    pub fn learned_count(&self) -> Result<u64, Error> {
        let Some(learned) = &self.learned else {
            return Ok(0);
        };
        let last = self.read(|| Ok(learned.last()?))?;
        Ok(last.map_or(0, |(number, _)| number.value() + 1))
    }

    /// The names of up to `count` learned decisions, from number `first` on.
    ///
    /// # Errors
    /// If the table cannot be read.
    pub fn learned_from(&self, first: u64, count: usize) -> Result<Vec<String>, Error> {
        let Some(learned) = &self.learned else {
            return Ok(Vec::new());
        };
        self.read(|| {
            let range = learned.range(first..)?.take(count);
            range.map(|entry| Ok(entry?.1.value().to_owned())).collect()
        })
    }

    /// How far this node has caught up with each peer.
    ///
    /// # Errors
    /// If the table cannot be read.
    pub fn peer_progress(&self) -> Result<Vec<(String, PeerProgress)>, Error> {
        self.read(|| {
            let Some(table) = if_exists(self.database.begin_read()?.open_table(PEER_PROGRESS))? else {
                return Ok(Vec::new());
            };
            let mut all = Vec::new();
            for entry in table.iter()? {
                let (peer, progress) = entry?;
                let (start, known) = progress.value();
                all.push((peer.value().to_owned(), PeerProgress { start, known }));
            }
            Ok(all)
        })
    }

    fn read<T>(&self, read: impl FnOnce() -> Result<T, redb::Error>) -> Result<T, Error> {
        read().map_err(Error::at("read", &self.path))
    }
}

/// Writes checkpoints to the table.
#[derive(Debug)]
pub struct TableWriter {
    /// The path of the table, for error messages.
    pub(super) path: PathBuf,
    pub(super) database: Arc<Database>,
}

impl TableWriter {
    /// Writes a checkpoint in one transaction, which is durable when this returns.
    ///
    /// # Errors
    /// If the table cannot be written.
    pub fn write(&self, checkpoint: &Checkpoint) -> Result<(), Error> {
        self.write_all(checkpoint).map_err(Error::at("write", &self.path))
    }

    fn write_all(&self, checkpoint: &Checkpoint) -> Result<(), redb::Error> {
        let mut transaction = self.database.begin_write()?;
        transaction.set_durability(Durability::Immediate)?;
        // Lets the table open after a kill without scanning the whole file.
        transaction.set_quick_repair(true);
        {
            let mut decrees = transaction.open_table(DECREES)?;
            // Insert in key order, so that adjacent keys find their page already cached and copied.
            let mut changed: Vec<_> = checkpoint.decrees.iter().collect();
            changed.sort_unstable_by(|(a, _), (b, _)| a.cmp(b));
            for (name, state) in changed {
                let json = serde_json::to_vec(state).expect("states are always serializable");
                decrees.insert(&**name, json.as_slice())?;
            }
            let mut learned = transaction.open_table(LEARNED)?;
            for (number, name) in (checkpoint.first_learned..).zip(&checkpoint.learned) {
                learned.insert(number, &**name)?;
            }
            let mut peer_progress = transaction.open_table(PEER_PROGRESS)?;
            for (peer, progress) in &checkpoint.peer_progress {
                peer_progress.insert(peer.as_str(), (progress.start, progress.known))?;
            }
        }
        Ok(transaction.commit()?)
    }
}

/// Returns `None` for a table that no checkpoint has written yet.
fn if_exists<T>(table: Result<T, TableError>) -> Result<Option<T>, redb::Error> {
    match table {
        Ok(table) => Ok(Some(table)),
        Err(TableError::TableDoesNotExist(_)) => Ok(None),
        Err(error) => Err(error.into()),
    }
}
