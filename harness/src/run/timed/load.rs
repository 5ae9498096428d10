//! The load of the main phase: each client performs one operation after another, at a shared rate.
//!
//! Two rules choose keys that are likely to reveal a violation. After an operation that was not *ok*, a
//! client usually returns to the same key through the same node. Many reads go to the key that another client
//! has just updated, before a stale node receives the update. See [`PlannedOperation`].
//!
//! A few clients only read, once after each update. An isolated leader may block every write and still serve
//! reads, which are then stale; clients that also write would all be stuck waiting for their writes.
//!
//! Read next: `pacer` for the start time of each operation; `updates` for the recent writes of all clients;
//! `around_primary` for systems with a primary, whose clients also test each new primary; `rereads` for
//! upgrades.

mod around_primary;
mod pacer;
mod rereads;
mod updates;

pub use around_primary::PrimaryView;
pub use pacer::Pacer;
pub use rereads::Rereads;

use crate::client::{Client, FaultControls};
use crate::plan::workload::PlannedOperation;
use crate::run::setup::clients::run_each;
use around_primary::Route;
use history::EventType;
use pacer::Slot;
use rereads::Reread;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::Instant;
use updates::RecentUpdates;

/// Mean pause of a client after a *fail*. Without it, a node that refuses immediately would get most of the
/// operations.
const PAUSE_AFTER_FAIL: Duration = Duration::from_millis(50);
/// The shortest and the longest pause, as multiples of the mean pause.
const PAUSE_RANGE: (f64, f64) = (0.7, 1.3);

/// The state shared by all clients during the main phase.
#[derive(Clone)]
pub struct Load {
    pub pacer: Arc<Pacer>,
    /// Becomes true when the load has to end.
    pub stop: watch::Receiver<bool>,
    pub paused: watch::Receiver<bool>,
    pub fault_controls: Arc<FaultControls>,
    /// How long clients hold a lock. By default, they hold it until their next operation.
    pub hold: Option<Duration>,
    /// Number of read-only clients, which are the first clients.
    pub readers: usize,
    /// The clients' view of the primary, if the system has one.
    pub primary: Option<PrimaryView>,
    /// Older keys that are read after an upgrade.
    pub rereads: Arc<Rereads>,
}

/// Lets all clients work until the pacer or a signal ends the load. Returns the clients.
pub async fn run(clients: Vec<Client>, load: &Load) -> Vec<Client> {
    let updates = Arc::new(RecentUpdates::default());
    let count = clients.len();
    let working = run_each(clients, |index, client| {
        let view = load.primary.as_ref();
        let worker = Worker {
            route: view.map(|view| Route::new(view, index, count, client.can_move())),
            client,
            load: load.clone(),
            updates: Arc::clone(&updates),
            seen_updates: (index < load.readers).then_some(0),
            retry_key: None,
            pause: pause_after_fail(index, count),
            pause_until: None,
        };
        worker.run()
    });
    tokio::pin!(working);
    let mut stop = load.stop.clone();
    let is_over = async {
        tokio::select! {
            _ = stop.wait_for(|stop| *stop) => {}
            () = tokio::time::sleep_until(load.pacer.end()) => {}
        }
    };
    tokio::select! {
        clients = &mut working => return clients,
        () = is_over => {}
    }
    // Faults may have stopped all clients.
    load.fault_controls.end_faults();
    working.await
}

/// The pause of client `index` out of `count` after a *fail*. With different pauses, some client is always
/// about to retry. With equal pauses, a new primary could go unnoticed until all clients retry at once.
fn pause_after_fail(index: usize, count: usize) -> Duration {
    let (min, max) = PAUSE_RANGE;
    PAUSE_AFTER_FAIL.mul_f64(min + (max - min) * index as f64 / count as f64)
}

enum Turn {
    /// An operation of the workload: its number, and a key that overrides the planned key.
    Operation(u64, Option<u64>),
    /// A read of a recently updated key.
    RecentRead,
    /// A read of an older key, after an upgrade.
    Reread(Reread),
}

struct Worker {
    client: Client,
    load: Load,
    updates: Arc<RecentUpdates>,
    /// For a client that only reads, the number of updates before its last read.
    seen_updates: Option<u64>,
    /// Key of this client's last operation, unless that was *ok*.
    retry_key: Option<u64>,
    /// The length of this client's pauses after a *fail*.
    pause: Duration,
    /// The end of the pause after a *fail*.
    pause_until: Option<Instant>,
    /// In a system with a primary: the client's current node and the takeovers that it has tested.
    route: Option<Route>,
}

impl Worker {
    async fn run(mut self) -> Client {
        while let Some(turn) = self.next_turn().await {
            match turn {
                Turn::Operation(number, key) => {
                    let mut operation = self.load.pacer.workload.operation(number);
                    operation.key = key.unwrap_or(operation.key);
                    if let Some(key) = self.other_key(&operation) {
                        operation.key = key;
                    }
                    self.perform(&operation).await;
                    if let Some(hold) = self.load.hold
                        && self.client.holds_lock()
                    {
                        self.hold_lock(hold).await;
                    }
                }
                Turn::RecentRead => self.read_recent().await,
                Turn::Reread(reread) => self.reread(reread).await,
            }
        }
        self.updates.end();
        // Faults that outlast the load would only delay its end.
        self.load.fault_controls.end_faults();
        // Other clients may still be waiting for the lock.
        self.client.release_lock().await;
        if let Some(route) = &mut self.route {
            route.go_home(&mut self.client);
        }
        self.client
    }

    /// Holds a lock for `hold`, or until the load ends, and releases it.
    async fn hold_lock(&mut self, hold: Duration) {
        tokio::select! {
            _ = self.load.stop.wait_for(|stop| *stop) => {}
            () = tokio::time::sleep_until(self.load.pacer.end()) => {}
            () = self.client.keep_lock(hold) => {}
        }
        self.load.pacer.skip_slot();
        self.client.release_lock().await;
    }

    /// Waits for the start of the client's next operation. Returns `None` at the end of the load.
    async fn next_turn(&mut self) -> Option<Turn> {
        if let Some(pause_until) = self.pause_until.take() {
            self.wait(pause_until).await?;
        }
        tokio::select! {
            biased;
            _ = self.load.stop.wait_for(|stop| *stop) => return None,
            // A pause does not postpone the end of the load.
            _ = self.load.paused.wait_for(|is_paused| !*is_paused) => {}
            () = tokio::time::sleep_until(self.load.pacer.end()) => {}
        }
        if let Some(seen) = self.seen_updates {
            self.wait_for_update(seen).await?;
        }
        let extra = match self.next_reread() {
            Some(reread) => Some(Turn::Reread(reread)),
            None => (self.seen_updates.is_some() || self.reads_recent_next()).then_some(Turn::RecentRead),
        };
        let slot = match extra {
            Some(_) => self.load.pacer.extra_slot(),
            None => self.load.pacer.next_slot(),
        };
        let (start, turn) = match slot {
            Slot::Operation { number, key, start } => (start, Some(Turn::Operation(number, key))),
            Slot::Extra(start) => (start, extra),
            Slot::AfterEnd => (self.load.pacer.end(), None),
            Slot::LimitReached => return None,
        };
        self.wait(start).await?;
        turn
    }

    /// Waits until a time; see [`Worker::wait_for`].
    async fn wait(&mut self, until: Instant) -> Option<()> {
        self.wait_for(tokio::time::sleep_until(until)).await
    }

    /// Waits until there are more than `seen` updates; see [`Worker::wait_for`].
    async fn wait_for_update(&mut self, seen: u64) -> Option<()> {
        let updates = Arc::clone(&self.updates);
        let update = tokio::time::timeout_at(self.load.pacer.end(), updates.changed_since(seen));
        self.wait_for(update).await?.ok()
    }

    /// Waits for an event. Meanwhile the client tests each new primary. Returns `None` if the load has
    /// to end first.
    async fn wait_for<T>(&mut self, event: impl Future<Output = T>) -> Option<T> {
        tokio::pin!(event);
        loop {
            tokio::select! {
                biased;
                _ = self.load.stop.wait_for(|stop| *stop) => return None,
                () = takeover(self.route.as_mut()) => {}
                result = &mut event => return Some(result),
            }
            self.test_takeover().await;
        }
    }

    /// The key to use instead of the planned one, if any.
    fn other_key(&mut self, operation: &PlannedOperation) -> Option<u64> {
        match self.retry_key.take() {
            Some(key) if operation.retries_key => {
                self.load.pacer.return_key(operation.key);
                return Some(key);
            }
            Some(key) => self.load.pacer.return_key(key),
            None => {}
        }
        if operation.follows_update {
            self.updates.latest()
        } else {
            None
        }
    }

    async fn perform(&mut self, operation: &PlannedOperation) {
        let is_update = operation.is_update();
        if is_update {
            self.load
                .fault_controls
                .update_gate
                .begin(self.client.number())
                .await;
        }
        let outcome = self.client.perform(operation).await;
        let is_acknowledged = outcome == EventType::Ok && self.client.last_was_update();
        if is_update {
            let gate = &self.load.fault_controls.update_gate;
            gate.end(self.client.number(), is_acknowledged);
        }
        if is_acknowledged {
            self.updates.add(operation.key);
        }
        if outcome != EventType::Ok {
            self.retry_key = Some(operation.key);
        }
        self.completed(outcome, false);
    }

    /// Whether the next operation is a read of a recently updated key.
    fn reads_recent_next(&self) -> bool {
        let is_readable = |key| self.load.pacer.workload.read_only(key).is_some();
        self.route.as_ref().is_some_and(Route::reads_recent_next)
            && self.updates.latest().is_some_and(is_readable)
    }

    /// The key that this client's node has to return after an upgrade.
    fn next_reread(&self) -> Option<Reread> {
        let reread = self.load.rereads.next(self.client.node(), &self.updates)?;
        self.load.pacer.workload.read_only(reread.key).map(|_| reread)
    }

    async fn reread(&mut self, reread: Reread) {
        let Some(read) = self.load.pacer.workload.read_only(reread.key) else {
            return;
        };
        let outcome = self.client.perform(&read).await;
        if outcome != EventType::Ok {
            self.load.rereads.failed(self.client.node(), reread);
        }
        self.completed(outcome, false);
    }

    /// Reads recently updated keys. A read-only client reads the latest key. Other clients read several keys
    /// at a node that did not serve their last operation.
    async fn read_recent(&mut self) {
        let keys = match &mut self.seen_updates {
            Some(seen) => {
                *seen = self.updates.changes();
                Vec::from_iter(self.updates.latest())
            }
            None => {
                let (recent, older) = (self.updates.all(), self.updates.older());
                let route = self.route.as_ref();
                route.map_or_else(Vec::new, |route| route.recent_keys_to_read(&recent, &older))
            }
        };
        if let Some(outcome) = self.read_while_served(&keys, true).await {
            self.completed(outcome, true);
        }
    }

    /// Reads recently updated keys at the new primary or at the former one.
    async fn test_takeover(&mut self) {
        let Some(route) = &mut self.route else { return };
        let keys = route.test_takeover(&mut self.client, &self.updates.all(), &self.updates.older());
        self.read_while_served(&keys, false).await;
        if let Some(route) = &mut self.route {
            route.follow(&mut self.client);
        }
    }

    /// Reads keys one after another, until a read is not *ok*. A node that starts to serve may return stale
    /// data for only a few milliseconds. `has_slot` is true if the pacer has already allowed the first read.
    /// Returns the last outcome.
    async fn read_while_served(&mut self, keys: &[u64], mut has_slot: bool) -> Option<EventType> {
        let mut last = None;
        for key in keys {
            let read = self.load.pacer.workload.read_only(*key)?;
            let is_allowed =
                std::mem::take(&mut has_slot) || matches!(self.load.pacer.extra_slot(), Slot::Extra(_));
            if !is_allowed {
                break;
            }
            let outcome = self.client.perform(&read).await;
            last = Some(outcome);
            if outcome != EventType::Ok {
                break;
            }
        }
        last
    }

    fn completed(&mut self, outcome: EventType, is_recent_read: bool) {
        if outcome == EventType::Fail {
            self.pause_until = Some(Instant::now() + self.pause);
        }
        if let Some(route) = &mut self.route {
            route.completed(outcome, is_recent_read, &mut self.client);
        }
    }
}

/// Waits until another node becomes the primary. Never completes in a system without a primary.
async fn takeover(route: Option<&mut Route>) {
    match route {
        Some(route) => route.takeover().await,
        None => std::future::pending().await,
    }
}
