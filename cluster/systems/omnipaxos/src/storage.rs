//! Implements the library's `Storage` with one file, which grows until the next restart.
//!
//! Each line has a checksum and JSON. The first line holds the whole state, and each later line holds an
//! atomic list of changes. Every line is synced before the next is written, so a power failure can tear only
//! the last line.

use std::fs::{self, File};
use std::io::{ErrorKind, Write};
use std::path::Path;

use anyhow::{Context, Result, bail};
use omnipaxos::ballot_leader_election::Ballot;
use omnipaxos::storage::{StopSign, Storage, StorageOp, StorageResult};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::store::{Command, Snapshot};

pub struct FileStorage {
    file: File,
    state: State,
}

impl FileStorage {
    /// Recovers the state and writes it to a fresh file.
    ///
    /// Rewriting drops a torn line. It also makes a line durable whose sync failed before a restart: the page
    /// cache still returns such a line, but no later sync of the old file would write it.
    pub fn open(directory: &Path) -> Result<Self> {
        let (path, fresh) = (directory.join("log"), directory.join("log.new"));
        let state = match fs::read(&path) {
            Ok(bytes) => recover(&bytes)?,
            Err(error) if error.kind() == ErrorKind::NotFound => State::default(),
            Err(error) => return Err(error.into()),
        };
        let mut file = File::create(&fresh)?;
        write_line(&mut file, &state)?;
        fs::rename(fresh, path)?;
        File::open(directory)?.sync_all()?;
        Ok(Self { file, state })
    }
}

fn write_line(file: &mut File, content: &impl Serialize) -> Result<()> {
    let json = serde_json::to_string(content)?;
    file.write_all(format!("{:08x} {json}\n", crc32fast::hash(json.as_bytes())).as_bytes())?;
    Ok(file.sync_data()?)
}

fn parse_line<T: DeserializeOwned>(line: &[u8]) -> Option<T> {
    let (checksum, json) = str::from_utf8(line).ok()?.strip_suffix('\n')?.split_once(' ')?;
    let intact = u32::from_str_radix(checksum, 16) == Ok(crc32fast::hash(json.as_bytes()));
    serde_json::from_str(json).ok().filter(|_| intact)
}

fn recover(bytes: &[u8]) -> Result<State> {
    let mut lines = bytes.split_inclusive(|&byte| byte == b'\n').zip(1..).peekable();
    let first = lines.next().and_then(|(line, _)| parse_line(line));
    let mut state: State = first.context("line 1 is damaged")?;
    while let Some((line, number)) = lines.next() {
        match parse_line::<Vec<Change>>(line) {
            Some(changes) => changes.into_iter().for_each(|change| state.apply(change)),
            None if lines.peek().is_none() => eprintln!("dropped the torn line {number} of the log"),
            // If the node continued, it would forget promises or entries that it has acknowledged.
            None => bail!("line {number} is damaged"),
        }
    }
    Ok(state)
}

#[derive(Default, Serialize, Deserialize)]
struct State {
    /// The log from index `trimmed` on.
    entries: Vec<Command>,
    trimmed: usize,
    promise: Option<Ballot>,
    accepted_round: Option<Ballot>,
    decided: usize,
    compacted: usize,
    stop_sign: Option<StopSign>,
    snapshot: Option<Snapshot>,
}

impl State {
    fn apply(&mut self, Change(change): Change) {
        match change {
            StorageOp::AppendEntry(entry) => self.entries.push(entry),
            StorageOp::AppendEntries(entries) => self.entries.extend(entries),
            StorageOp::AppendOnPrefix(index, entries) => {
                self.entries.truncate(index - self.trimmed);
                self.entries.extend(entries);
            }
            StorageOp::Trim(index) => {
                // A snapshot from another node may reach beyond the end of this log.
                self.entries.drain(..self.entries.len().min(index - self.trimmed));
                self.trimmed = index;
            }
            StorageOp::SetPromise(ballot) => self.promise = Some(ballot),
            StorageOp::SetAcceptedRound(ballot) => self.accepted_round = Some(ballot),
            StorageOp::SetDecidedIndex(index) => self.decided = index,
            StorageOp::SetCompactedIdx(index) => self.compacted = index,
            StorageOp::SetStopsign(stop_sign) => self.stop_sign = stop_sign,
            StorageOp::SetSnapshot(snapshot) => self.snapshot = snapshot,
        }
    }

    /// Returns `None` unless the log has all entries of the interval.
    fn entries(&self, from: usize, to: usize) -> Option<&[Command]> {
        self.entries
            .get(from.checked_sub(self.trimmed)?..to.checked_sub(self.trimmed)?)
    }
}

#[derive(Serialize, Deserialize)]
struct Change(#[serde(with = "StorageOpFormat")] StorageOp<Command>);

/// A serde mirror of `StorageOp`, which the library does not make serialisable.
#[derive(Serialize, Deserialize)]
#[serde(remote = "StorageOp<Command>")]
enum StorageOpFormat {
    AppendEntry(Command),
    AppendEntries(Vec<Command>),
    AppendOnPrefix(usize, Vec<Command>),
    Trim(usize),
    SetPromise(Ballot),
    SetAcceptedRound(Ballot),
    SetDecidedIndex(usize),
    SetCompactedIdx(usize),
    SetStopsign(Option<StopSign>),
    SetSnapshot(Option<Snapshot>),
}

impl Storage<Command> for FileStorage {
    /// After an error, the line may or may not be durable. That is safe because the library then panics
    /// before it sends a message, and `open` recovers either the whole line or none of it.
    fn write_atomically(&mut self, ops: Vec<StorageOp<Command>>) -> StorageResult<()> {
        let changes: Vec<_> = ops.into_iter().map(Change).collect();
        write_line(&mut self.file, &changes)?;
        changes.into_iter().for_each(|change| self.state.apply(change));
        Ok(())
    }

    fn append_entry(&mut self, entry: Command) -> StorageResult<()> {
        self.write_atomically(vec![StorageOp::AppendEntry(entry)])
    }

    fn append_entries(&mut self, entries: Vec<Command>) -> StorageResult<()> {
        // The library also flushes empty batches, which need no sync.
        if entries.is_empty() {
            return Ok(());
        }
        self.write_atomically(vec![StorageOp::AppendEntries(entries)])
    }

    fn append_on_prefix(&mut self, from: usize, entries: Vec<Command>) -> StorageResult<()> {
        self.write_atomically(vec![StorageOp::AppendOnPrefix(from, entries)])
    }

    fn trim(&mut self, index: usize) -> StorageResult<()> {
        self.write_atomically(vec![StorageOp::Trim(index)])
    }

    fn set_promise(&mut self, ballot: Ballot) -> StorageResult<()> {
        self.write_atomically(vec![StorageOp::SetPromise(ballot)])
    }

    fn set_accepted_round(&mut self, ballot: Ballot) -> StorageResult<()> {
        self.write_atomically(vec![StorageOp::SetAcceptedRound(ballot)])
    }

    fn set_decided_idx(&mut self, index: usize) -> StorageResult<()> {
        self.write_atomically(vec![StorageOp::SetDecidedIndex(index)])
    }

    fn set_compacted_idx(&mut self, index: usize) -> StorageResult<()> {
        self.write_atomically(vec![StorageOp::SetCompactedIdx(index)])
    }

    fn set_stopsign(&mut self, stop_sign: Option<StopSign>) -> StorageResult<()> {
        self.write_atomically(vec![StorageOp::SetStopsign(stop_sign)])
    }

    fn set_snapshot(&mut self, snapshot: Option<Snapshot>) -> StorageResult<()> {
        self.write_atomically(vec![StorageOp::SetSnapshot(snapshot)])
    }

    fn get_entries(&self, from: usize, to: usize) -> StorageResult<Vec<Command>> {
        Ok(self.state.entries(from, to).unwrap_or_default().to_vec())
    }

    fn get_suffix(&self, from: usize) -> StorageResult<Vec<Command>> {
        self.get_entries(from, self.state.trimmed + self.state.entries.len())
    }

    fn get_log_len(&self) -> StorageResult<usize> {
        Ok(self.state.entries.len())
    }

    fn get_promise(&self) -> StorageResult<Option<Ballot>> {
        Ok(self.state.promise)
    }

    fn get_accepted_round(&self) -> StorageResult<Option<Ballot>> {
        Ok(self.state.accepted_round)
    }

    fn get_decided_idx(&self) -> StorageResult<usize> {
        Ok(self.state.decided)
    }

    fn get_compacted_idx(&self) -> StorageResult<usize> {
        Ok(self.state.compacted)
    }

    fn get_stopsign(&self) -> StorageResult<Option<StopSign>> {
        Ok(self.state.stop_sign.clone())
    }

    fn get_snapshot(&self) -> StorageResult<Option<Snapshot>> {
        Ok(self.state.snapshot.clone())
    }
}
