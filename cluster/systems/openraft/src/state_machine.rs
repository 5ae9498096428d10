//! The keys and values, in memory, and their latest snapshot, on disk.
//!
//! After a restart the library installs the snapshot and applies the committed entries after it.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::{fmt, io};

use futures_util::{Stream, TryStreamExt};
use openraft::storage::{EntryResponder, RaftStateMachine};
use openraft::type_config::alias::{LogIdOf, SnapshotMetaOf, SnapshotOf, StoredMembershipOf};
use openraft::{EntryPayload, RaftSnapshotBuilder, Snapshot, StoredMembership};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use tokio::sync::Mutex;

use crate::{Types, disk};

const FILE: &str = "snapshot";

/// The content of the store, and of a snapshot.
pub type Values = BTreeMap<String, Value>;

/// An update, as clients send it and as the log stores it.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Command {
    /// Sets the value.
    Write { key: String, value: Value },
    /// Sets the value if it is `old`. An absent key counts as null.
    Cas { key: String, old: Value, new: Value },
    /// Appends an element if the value is a list or absent.
    Append { key: String, value: Value },
}

impl Command {
    /// Returns false, and changes nothing, if the condition of the command does not hold.
    fn apply(self, values: &mut Values) -> bool {
        match self {
            Self::Cas { key, old, .. } if *values.get(&key).unwrap_or(&Value::Null) != old => return false,
            Self::Write { key, value } | Self::Cas { key, new: value, .. } => {
                values.insert(key, value);
            }
            Self::Append { key, value } => match values.entry(key).or_insert(Value::Array(Vec::new())) {
                Value::Array(list) => list.push(value),
                _ => return false,
            },
        }
        true
    }
}

impl fmt::Display for Command {
    fn fmt(&self, formatter: &mut fmt::Formatter) -> fmt::Result {
        write!(formatter, "{self:?}")
    }
}

/// The values after the log entry that `meta` names.
#[derive(Clone, Default, Serialize, Deserialize)]
struct State {
    meta: SnapshotMetaOf<Types>,
    values: Values,
}

impl State {
    /// Prints the line that `[[node.agreement]]` compares between the nodes.
    fn print(&self) {
        if let Some(id) = self.meta.last_log_id {
            let mut digest = DefaultHasher::new();
            self.values.hash(&mut digest);
            let voters = self.meta.last_membership.membership().get_joint_config();
            println!(
                "state {} {id} {:08x} {voters:?}",
                id.index,
                digest.finish() as u32
            );
        }
    }
}

/// A handle that the library and the API share.
#[derive(Clone)]
pub struct StateMachine {
    directory: PathBuf,
    live: Arc<Mutex<State>>,
    saved: Arc<Mutex<Option<State>>>,
}

impl StateMachine {
    /// Reads the snapshot in `directory`, if there is one.
    pub fn open(directory: &Path) -> io::Result<Self> {
        let saved = Arc::new(Mutex::new(disk::read(directory, FILE)?.pop()));
        Ok(Self {
            directory: directory.to_owned(),
            live: Arc::default(),
            saved,
        })
    }

    /// Returns this node's value, which may be stale.
    pub async fn get(&self, key: &str) -> Option<Value> {
        self.live.lock().await.values.get(key).cloned()
    }

    /// Returns the last membership that this node has applied.
    pub async fn members(&self) -> StoredMembershipOf<Types> {
        self.live.lock().await.meta.last_membership.clone()
    }

    async fn save(&self, state: &State) -> io::Result<()> {
        let mut saved = self.saved.lock().await;
        // A snapshot from the leader can overtake a snapshot that this node is building. The log may already
        // be purged up to the newer snapshot.
        if saved
            .as_ref()
            .is_none_or(|saved| saved.meta.last_log_id < state.meta.last_log_id)
        {
            disk::replace(&self.directory, FILE, state)?;
            *saved = Some(state.clone());
        }
        Ok(())
    }
}

impl RaftStateMachine<Types> for StateMachine {
    type SnapshotData = Values;
    type SnapshotBuilder = Self;

    async fn applied_state(&mut self) -> io::Result<(Option<LogIdOf<Types>>, StoredMembershipOf<Types>)> {
        let meta = self.live.lock().await.meta.clone();
        Ok((meta.last_log_id, meta.last_membership))
    }

    async fn apply<S>(&mut self, mut entries: S) -> io::Result<()>
    where
        S: Stream<Item = io::Result<EntryResponder<Types>>> + Unpin + Send,
    {
        while let Some((entry, responder)) = entries.try_next().await? {
            let mut state = self.live.lock().await;
            state.meta.last_log_id = Some(entry.log_id);
            let held = match entry.payload {
                EntryPayload::Blank => true,
                EntryPayload::Normal(command) => command.apply(&mut state.values),
                EntryPayload::Membership(members) => {
                    state.meta.last_membership = StoredMembership::new(Some(entry.log_id), members);
                    true
                }
            };
            state.print();
            if let Some(responder) = responder {
                responder.send(held);
            }
        }
        Ok(())
    }

    async fn get_snapshot_builder(&mut self) -> Self {
        let copy = self.live.lock().await.clone();
        Self {
            live: Arc::new(Mutex::new(copy)),
            ..self.clone()
        }
    }

    async fn install_snapshot(&mut self, meta: &SnapshotMetaOf<Types>, values: Values) -> io::Result<()> {
        let state = State {
            meta: meta.clone(),
            values,
        };
        self.save(&state).await?;
        state.print();
        *self.live.lock().await = state;
        Ok(())
    }

    async fn get_current_snapshot(&mut self) -> io::Result<Option<SnapshotOf<Types, Values>>> {
        let saved = self.saved.lock().await.clone();
        Ok(saved.map(|state| Snapshot {
            meta: state.meta,
            snapshot: state.values,
        }))
    }
}

impl RaftSnapshotBuilder<Types> for StateMachine {
    type SnapshotData = Values;

    async fn build_snapshot(&mut self) -> io::Result<SnapshotOf<Types, Values>> {
        let state = self.live.lock().await.clone();
        self.save(&state).await?;
        Ok(Snapshot {
            meta: state.meta,
            snapshot: state.values,
        })
    }
}
