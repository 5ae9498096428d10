//! The Raft log, the vote and the commit position, kept in memory and in a file of changes.
//!
//! Every change is durable before it becomes visible. The library could replicate entries while they are
//! being synced, which would be faster, but this approach is easier to get right.

use std::collections::BTreeMap;
use std::fs::File;
use std::io;
use std::ops::RangeBounds;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use openraft::storage::{IOFlushed, RaftLogStorage};
use openraft::type_config::alias::{EntryOf, LogIdOf, VoteOf};
use openraft::{LogIdOptionExt, LogState, RaftLogReader};
use serde::{Deserialize, Serialize};
use tokio::sync::Mutex;

use crate::{Types, disk};

const FILE: &str = "log";

#[derive(Clone, Default, Serialize, Deserialize)]
struct Log {
    vote: Option<VoteOf<Types>>,
    committed: Option<LogIdOf<Types>>,
    purged: Option<LogIdOf<Types>>,
    entries: BTreeMap<u64, EntryOf<Types>>,
}

/// A line of the file. The first is always a checkpoint.
#[derive(Serialize, Deserialize)]
enum Change {
    Checkpoint(Log),
    Vote(VoteOf<Types>),
    Commit(Option<LogIdOf<Types>>),
    Append(Vec<EntryOf<Types>>),
    TruncateFrom(u64),
}

impl Log {
    fn apply(&mut self, change: Change) {
        match change {
            Change::Checkpoint(log) => *self = log,
            Change::Vote(vote) => self.vote = Some(vote),
            Change::Commit(committed) => self.committed = committed,
            Change::Append(entries) => self
                .entries
                .extend(entries.into_iter().map(|e| (e.log_id.index, e))),
            Change::TruncateFrom(first) => self.entries.retain(|&index, _| index < first),
        }
    }
}

/// The only writer of the log.
pub struct LogStore {
    directory: PathBuf,
    file: File,
    log: Arc<Mutex<Log>>,
}

impl LogStore {
    /// Recovers the log from `directory`, or starts an empty log.
    pub fn open(directory: &Path) -> io::Result<Self> {
        let mut log = Log::default();
        for change in disk::read(directory, FILE)? {
            log.apply(change);
        }
        // Rewriting the file removes a torn tail. It also makes lines durable that were only in the page
        // cache; after a failed sync, syncing the old file again would not do that.
        let file = disk::replace(directory, FILE, &Change::Checkpoint(log.clone()))?;
        Ok(Self {
            directory: directory.to_owned(),
            file,
            log: Arc::new(Mutex::new(log)),
        })
    }

    async fn save(&mut self, change: Change) -> io::Result<()> {
        disk::append(&mut self.file, &change)?;
        self.log.lock().await.apply(change);
        Ok(())
    }
}

impl RaftLogStorage<Types> for LogStore {
    type LogReader = LogReader;

    async fn get_log_state(&mut self) -> io::Result<LogState<Types>> {
        let log = self.log.lock().await;
        let last = log.entries.values().next_back().map(|entry| entry.log_id);
        Ok(LogState {
            last_purged_log_id: log.purged,
            last_log_id: last.or(log.purged),
        })
    }

    async fn get_log_reader(&mut self) -> LogReader {
        LogReader(self.log.clone())
    }

    async fn save_vote(&mut self, vote: &VoteOf<Types>) -> io::Result<()> {
        self.save(Change::Vote(*vote)).await
    }

    // Optional in the library, but without it a restarted leader may serve reads from its snapshot.
    async fn save_committed(&mut self, committed: Option<LogIdOf<Types>>) -> io::Result<()> {
        self.save(Change::Commit(committed)).await
    }

    async fn read_committed(&mut self) -> io::Result<Option<LogIdOf<Types>>> {
        Ok(self.log.lock().await.committed)
    }

    async fn append<I>(&mut self, entries: I, flushed: IOFlushed<Types>) -> io::Result<()>
    where
        I: IntoIterator<Item = EntryOf<Types>> + Send,
    {
        self.save(Change::Append(entries.into_iter().collect())).await?;
        flushed.io_completed(Ok(()));
        Ok(())
    }

    async fn truncate_after(&mut self, last: Option<LogIdOf<Types>>) -> io::Result<()> {
        self.save(Change::TruncateFrom(last.next_index())).await
    }

    async fn purge(&mut self, last: LogIdOf<Types>) -> io::Result<()> {
        let mut log = self.log.lock().await.clone();
        log.purged = Some(last);
        log.entries.retain(|&index, _| index > last.index);
        self.file = disk::replace(&self.directory, FILE, &Change::Checkpoint(log.clone()))?;
        *self.log.lock().await = log;
        Ok(())
    }
}

/// A view of the log for the tasks that replicate and apply it.
pub struct LogReader(Arc<Mutex<Log>>);

impl RaftLogReader<Types> for LogReader {
    async fn try_get_log_entries<R>(&mut self, range: R) -> io::Result<Vec<EntryOf<Types>>>
    where
        R: RangeBounds<u64> + Send,
    {
        Ok(self
            .0
            .lock()
            .await
            .entries
            .range(range)
            .map(|(_, entry)| entry.clone())
            .collect())
    }

    async fn read_vote(&mut self) -> io::Result<Option<VoteOf<Types>>> {
        Ok(self.0.lock().await.vote)
    }
}
