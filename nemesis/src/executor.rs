//! Execution of a schedule: each fault is installed and healed, and every step is recorded with its
//! evidence.
//!
//! Each fault is a task of its own, so a slow restart delays no other fault. When the run stops,
//! every task heals its fault at once. A fault that is impossible until its end, such as the kill of
//! a node that is down, is recorded as skipped.
//!
//! Read next: `links` and `late` for network faults and `effect` for their rules, `nodes` for
//! process faults, `upgrades`, `members`, `disk`, `clock` and `clients`; `flapping` for faults that switch on and
//! off; `trigger`, `primary` and `group` for what a fault waits for; `until` for faults that end on an
//! event; `coordinator` for the state that all faults share.

mod clients;
mod clock;
mod coordinator;
mod disk;
mod effect;
mod error;
mod flapping;
mod group;
mod late;
mod links;
mod members;
mod nodes;
mod primary;
mod trigger;
mod until;
mod upgrades;

pub use clients::{ChosenClient, ClientControl, UpdateCount};
pub use error::StepError;
pub use nodes::start_all;

use coordinator::FaultCoordinator;
use group::Group;
use nodes::StopMethod;
use trigger::{Hold, NoEvent};
use upgrades::from_version;

use crate::{PlannedFault, Schedule, Trigger};
use cluster::Cluster;
use history::{Fault, FaultNote, FaultStep, Note};
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::Instant;

/// The recorder of a run, which stamps each step with the run's clock.
pub trait Journal: Send + Sync {
    /// Records an event that happened now.
    fn note(&self, note: Note);

    /// The number of operations that have begun.
    fn operations(&self) -> u64;

    /// The node that became the primary last, if it is known without asking the nodes.
    fn primary(&self) -> Option<String> {
        None
    }
}

/// Executes `schedule`, whose times count from `start`, until all faults are healed or `stop`
/// becomes true. It then heals all faults in force and returns. The only lasting effects are nodes
/// that do not start again; their faults are recorded as `failed`. `clients` are for faults of
/// clients; `()` has none.
///
/// Returns the schedule as it was executed. Faults have the name of the node that was the primary
/// when they began. Those of the primary keep its role and have the time at which they began, so
/// that a replay hits whoever is the primary then.
pub async fn execute(
    schedule: &Schedule,
    cluster: Arc<Cluster>,
    journal: Arc<dyn Journal>,
    clients: Arc<dyn ClientControl>,
    start: Instant,
    stop: watch::Receiver<bool>,
) -> Schedule {
    let coordinator = Arc::new(FaultCoordinator::default());
    let groups = Group::all(&schedule.faults, cluster.nodes());
    let mut tasks = JoinSet::new();
    for planned in &schedule.faults {
        let task = Task {
            planned: planned.clone(),
            cluster: Arc::clone(&cluster),
            journal: Arc::clone(&journal),
            clients: Arc::clone(&clients),
            stop: stop.clone(),
            coordinator: Arc::clone(&coordinator),
            start,
            hold: None,
            group: planned.group.and_then(|number| groups.get(&number).cloned()),
            primary: None,
            ended_by: Arc::default(),
            in_force: watch::Sender::default(),
            is_end: false,
        };
        tasks.spawn(task.run());
    }
    let mut executed = schedule.clone();
    while let Some(result) = tasks.join_next().await {
        match result {
            Ok(done) => {
                let mut faults = executed.faults.iter_mut();
                if let Some(planned) = faults.find(|planned| planned.id == done.id) {
                    *planned = done;
                }
            }
            Err(error) => tracing::error!("the task of a fault panicked: {error}"),
        }
    }
    executed.faults.sort_by_key(|planned| planned.start_ms);
    executed
}

/// The longest wait for a trigger: beyond the end of any run.
const WAIT_MAX: Duration = Duration::from_secs(30 * 24 * 3600);

/// The execution of one fault.
struct Task {
    planned: PlannedFault,
    cluster: Arc<Cluster>,
    journal: Arc<dyn Journal>,
    clients: Arc<dyn ClientControl>,
    stop: watch::Receiver<bool>,
    coordinator: Arc<FaultCoordinator>,
    /// The start of the main phase.
    start: Instant,
    /// What the trigger holds until the fault is in force.
    hold: Option<Hold>,
    group: Option<Arc<Group>>,
    /// The primary that was found for this fault.
    primary: Option<String>,
    /// The event that ended the fault before its time.
    ended_by: Arc<OnceLock<String>>,
    /// Whether the fault is in force.
    in_force: watch::Sender<bool>,
    /// Whether this task only waits for the event that ends the fault.
    is_end: bool,
}

impl Task {
    /// Executes the fault, and returns it as it was executed, with the roles that it began with.
    async fn run(mut self) -> PlannedFault {
        let has_roles = self.planned.names_primary(self.cluster.nodes());
        let PlannedFault {
            when, until, fault, ..
        } = self.planned.clone();
        if let Some((end, evidence)) = self.begin().await {
            self.execute(end, evidence).await;
        }
        match has_roles {
            true => PlannedFault {
                when,
                until,
                fault,
                ..self.planned
            },
            false => self.planned,
        }
    }

    /// Waits for the start, the trigger and the primary. Returns the end of the fault and the
    /// evidence so far; `None` if the fault cannot happen. That is recorded, unless the run ended
    /// before the start.
    async fn begin(&mut self) -> Option<(Instant, Vec<String>)> {
        let lasts_ms = self.planned.end_ms.saturating_sub(self.planned.start_ms);
        let lasts = Duration::from_millis(lasts_ms);
        match self.group.clone() {
            None => self.begin_alone(lasts).await,
            Some(group) if group.first == self.planned.id => self.lead(&group, lasts).await,
            Some(group) => self.follow(&group, lasts).await,
        }
    }

    /// Begins a fault that does not wait for another one.
    async fn begin_alone(&mut self, lasts: Duration) -> Option<(Instant, Vec<String>)> {
        let start = self.start + Duration::from_millis(self.planned.start_ms);
        if self.stopped_before(start).await {
            return None;
        }
        let cluster = Arc::clone(&self.cluster);
        let mut end = start + lasts;
        let mut evidence = Vec::new();
        if !self.planned.names_primary(cluster.nodes())
            && let Some(primary) = self.journal.primary()
        {
            evidence.extend(self.exchange_primary(&primary));
        }
        if self.planned.waits_for_primary(cluster.nodes()) {
            evidence.push(self.find_primary().await?);
        }
        if let Some(trigger) = self.planned.when.clone() {
            evidence.push(self.wait_for(&trigger).await?);
            end = Instant::now() + lasts;
        }
        if self.planned.names_primary(cluster.nodes()) || self.group_needs_primary() {
            evidence.push(self.find_primary().await?);
            end = Instant::now() + lasts;
            if self.planned.when.is_none() {
                self.planned.start_ms = self.start.elapsed().as_millis() as u64;
                self.planned.end_ms = self.planned.start_ms + lasts.as_millis() as u64;
            }
        }
        Some((end, evidence))
    }

    /// Waits for the trigger, or until the patience of the fault ends. Returns the evidence; `None`
    /// if the fault does not happen, which is recorded.
    async fn wait_for(&mut self, trigger: &Trigger) -> Option<String> {
        let patience = self.planned.patience_ms.map_or(WAIT_MAX, Duration::from_millis);
        let group = self.group.clone();
        let outcome = tokio::select! {
            biased;
            outcome = tokio::time::timeout(patience, self.triggered(trigger)) => outcome,
            () = group::skipped(group.as_deref()) => return self.skip(group::SKIPPED),
        };
        let (step, reason) = match outcome {
            Ok(Ok(evidence)) => return Some(evidence),
            Ok(Err(NoEvent::Stopped)) => (FaultStep::Skipped, "trigger did not fire".to_owned()),
            Ok(Err(NoEvent::Impossible(reason))) => (FaultStep::Failed, reason),
            Err(_) => {
                let reason = format!("trigger did not fire within {}", milliseconds(patience));
                if !self.planned.give_up {
                    return Some(reason);
                }
                if let Some(group) = &group {
                    group.skip();
                }
                (FaultStep::Skipped, reason)
            }
        };
        self.step(step, &self.planned.fault.clone(), None, Some(reason));
        None
    }

    async fn execute(&mut self, end: Instant, evidence: Vec<String>) {
        let fault = self.planned.fault.clone();
        let evidence = (!evidence.is_empty()).then(|| evidence.join("; "));
        self.step(FaultStep::Requested, &fault, None, evidence);
        match self.planned.until.clone() {
            None => self.inject(&fault, end).await,
            Some(event) => self.inject_until(&event, &fault, end).await,
        }
    }

    /// Installs the fault, and heals it at `end` or when the run stops.
    async fn inject(&mut self, fault: &Fault, end: Instant) {
        match fault {
            Fault::Partition { cut, .. } => self.partition(fault, cut, end).await,
            Fault::Kill { nodes, power, .. } => {
                let method = match power {
                    true => StopMethod::PowerFailure,
                    false => StopMethod::Kill,
                };
                self.restart_nodes(fault, nodes, method, end).await
            }
            Fault::Terminate { nodes } => self.restart_nodes(fault, nodes, StopMethod::Terminate, end).await,
            Fault::Member { nodes } => self.replace_members(fault, nodes, None, end).await,
            Fault::Upgrade {
                nodes, to, replace, ..
            } => {
                let fault = &from_version(fault, self.version_of(nodes));
                match replace {
                    true => self.replace_members(fault, nodes, Some(to), end).await,
                    false => self.upgrade(fault, nodes, to, end).await,
                }
            }
            Fault::Pause { nodes } => self.pause(fault, nodes, end).await,
            Fault::Packet {
                links,
                effect,
                matching,
            } => self.packets(fault, links, *effect, matching.as_ref(), end).await,
            Fault::Disk { nodes, effect } => self.disks(fault, nodes, *effect, end).await,
            Fault::Clock { nodes, effect } => self.clocks(fault, nodes, *effect, end).await,
            Fault::ClientPause { clients } | Fault::ClientKill { clients } => {
                self.stop_clients(fault, clients, end).await
            }
        }
    }

    /// Records that the fault is skipped before it has begun.
    fn skip<T>(&mut self, reason: &str) -> Option<T> {
        let fault = self.planned.fault.clone();
        self.step(FaultStep::Skipped, &fault, None, Some(reason.to_owned()));
        None
    }

    /// Records a step. `took_effect` is `None` as long as that is unknown.
    fn step(&mut self, step: FaultStep, fault: &Fault, took_effect: Option<bool>, evidence: Option<String>) {
        let evidence = match step {
            FaultStep::Healing => evidence.or_else(|| self.ended_by.get().cloned()),
            _ => evidence,
        };
        let note = FaultNote {
            id: self.planned.id,
            step,
            fault: fault.clone(),
            felt: took_effect,
            evidence,
        };
        self.journal.note(Note::Fault(note));
        if step == FaultStep::Installed {
            self.in_force.send_replace(true);
        }
        if matches!(
            step,
            FaultStep::Installed | FaultStep::Skipped | FaultStep::Failed
        ) {
            self.release_hold();
        }
    }

    /// Waits until `deadline`. Returns true if the run stopped before.
    async fn stopped_before(&mut self, deadline: Instant) -> bool {
        self.unless_stopped(tokio::time::sleep_until(deadline))
            .await
            .is_err()
    }

    /// Waits for an event, unless the run stops before.
    async fn unless_stopped<T>(&mut self, event: impl Future<Output = T>) -> Result<T, NoEvent> {
        // `wait_for` also returns if the sender is gone, which means that the run is over.
        tokio::select! {
            result = event => Ok(result),
            _ = self.stop.wait_for(|stop| *stop) => Err(NoEvent::Stopped),
        }
    }
}

/// The fault as it is recorded if it has hit only these nodes.
fn on_nodes(fault: &Fault, hit: &[String]) -> Fault {
    let mut fault = fault.clone();
    if let Some(nodes) = fault.node_list_mut() {
        *nodes = hit.to_vec();
    }
    fault
}

fn milliseconds(duration: Duration) -> String {
    format!("{} ms", duration.as_millis())
}
