//! Executes a schedule: installs and heals each fault, and records every step with its evidence.
//!
//! Each fault runs in a separate task, so a slow restart does not delay other faults. A task is large, so it starts only
//! shortly before its fault. When the run stops, every task heals its fault immediately. A fault that cannot be injected before its end time, such as a
//! kill of a node that is down, is recorded as skipped.
//!
//! Read next: `links` and `late` for network faults and `effect` for their rules; `nodes` for process faults;
//! `upgrades`, `members`, `disk`, `clock` and `clients`; `flapping` for faults that toggle on and off;
//! `trigger`, `primary` and `group` for start conditions; `until` for faults that end on an event; `failover_wait` for
//! faults that last until the system serves;
//! `crash_points` for power failures at disk steps; `coordinator` for the state that all faults share.

mod clients;
mod clock;
mod coordinator;
mod crash_points;
mod disk;
mod effect;
mod error;
mod failover_wait;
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
pub use crash_points::Crash;
pub use error::StepError;
pub use failover_wait::FailoverWait;
pub use nodes::start_all;

use coordinator::FaultCoordinator;
use crash_points::{CrashLog, Recovery};
use failover_wait::Moment;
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
use tokio::task::{JoinError, JoinSet};
use tokio::time::Instant;

/// The run's recorder, which timestamps each step with the run's clock.
pub trait Journal: Send + Sync {
    /// Records an event that happened now.
    fn note(&self, note: Note);

    /// The number of operations invoked so far.
    fn operations(&self) -> u64;

    /// The most recent primary, if it is known without querying the nodes.
    fn primary(&self) -> Option<String> {
        None
    }

    /// Whether a connected majority has not served for so long that a change of the faults would leave a doubt.
    fn awaits_failover(&self) -> bool {
        false
    }

    /// Whether a correct system gets over this fault, however long the fault lasts.
    fn may_keep(&self, _fault: &Fault) -> bool {
        false
    }
}

/// The result of [`execute`].
#[derive(Clone, Debug)]
pub struct Execution {
    /// The schedule as executed. Each fault records which node was the primary when it began. Faults that
    /// target the primary keep the role and record their actual start time, so that a replay hits the node
    /// that is the primary at that time. An exploration of crash points is replaced by its power failures. A repeating
    /// schedule has all periods that have begun.
    pub schedule: Schedule,
    /// The disk steps of all nodes with their counts. Empty if the schedule has no crash points.
    pub steps: Vec<(::disk::DiskStep, u64)>,
    /// The power failures at crash points, in order.
    pub crashes: Vec<Crash>,
}

impl Execution {
    /// The result for a schedule about whose execution nothing is known.
    pub fn as_planned(schedule: &Schedule) -> Execution {
        Execution {
            schedule: schedule.clone(),
            steps: Vec::new(),
            crashes: Vec::new(),
        }
    }
}

/// Executes `schedule`, whose times are relative to `start`, until all faults are healed or `stop` becomes
/// true. It then heals all active faults and returns. The only lasting effects are nodes that fail to
/// restart; their faults are recorded as `failed`. `clients` is used for client faults; pass `()` if there
/// are no clients.
pub async fn execute(
    schedule: &Schedule,
    cluster: Arc<Cluster>,
    journal: Arc<dyn Journal>,
    clients: Arc<dyn ClientControl>,
    start: Instant,
    failover_wait: Option<Arc<FailoverWait>>,
    stop: watch::Receiver<bool>,
) -> Execution {
    let crash_log = Arc::new(CrashLog::start(schedule, &cluster));
    let coordinator = Arc::new(FaultCoordinator::default());
    let (mut tasks, mut executed, mut periods) = (JoinSet::new(), Vec::new(), 0);
    let mut period = schedule.period(0, 0);
    let mut stopping = stop.clone();
    'run: while !period.is_empty() {
        let groups = Group::all(&period, cluster.nodes());
        let group_of = |planned: &PlannedFault| planned.group.and_then(|number| groups.get(&number).cloned());
        // The faults of a group follow its first fault, wherever that begins.
        let begin_ms =
            |planned: &PlannedFault| group_of(planned).map_or(planned.start_ms, |group| group.start_ms);
        let mut order = Vec::from_iter(period.iter().map(begin_ms).zip(executed.len()..));
        order.sort_unstable();
        executed.append(&mut period);
        periods += 1;
        for (begin_ms, index) in order {
            let delay = failover_wait.as_ref().map_or(Duration::ZERO, |wait| wait.delay());
            let due = start + delay + Duration::from_millis(begin_ms).saturating_sub(LEAD_TIME);
            while Instant::now() < due {
                tokio::select! {
                    _ = stopping.wait_for(|stop| *stop) => break 'run,
                    () = tokio::time::sleep_until(due) => {}
                    Some(result) = tasks.join_next() => store(result, &mut executed),
                }
            }
            let task = Task {
                planned: executed[index].clone(),
                cluster: Arc::clone(&cluster),
                journal: Arc::clone(&journal),
                clients: Arc::clone(&clients),
                stop: stop.clone(),
                coordinator: Arc::clone(&coordinator),
                crash_log: Arc::clone(&crash_log),
                recovery: Recovery::Planned,
                start,
                failover_wait: failover_wait.clone(),
                delay: Duration::ZERO,
                hold: None,
                group: group_of(&executed[index]),
                primary: None,
                ended_by: Arc::default(),
                is_active: watch::Sender::default(),
                waits_for_end: false,
            };
            tasks.spawn(async move { (index, task.run().await) });
        }
        if schedule.every_ms.is_some() {
            period = schedule.period(periods, crash_log.reserve_ids(schedule));
        }
    }
    while let Some(result) = tasks.join_next().await {
        store(result, &mut executed);
    }
    crash_log.replace_explorations(&mut executed);
    Execution {
        schedule: schedule.with_periods(periods, executed),
        steps: crash_log.steps(&cluster, cluster.nodes()),
        crashes: crash_log.crashes(),
    }
}

/// Replaces a planned fault with the result of its task.
fn store(result: Result<(usize, PlannedFault), JoinError>, executed: &mut [PlannedFault]) {
    match result {
        Ok((index, done)) => executed[index] = done,
        Err(error) => tracing::error!("the task of a fault panicked: {error}"),
    }
}

/// The task of a fault starts this long before the fault.
const LEAD_TIME: Duration = Duration::from_secs(1);

/// The default timeout for a trigger, longer than any run.
const TRIGGER_TIMEOUT: Duration = Duration::from_secs(30 * 24 * 3600);

/// The execution of one fault.
struct Task {
    planned: PlannedFault,
    cluster: Arc<Cluster>,
    journal: Arc<dyn Journal>,
    clients: Arc<dyn ClientControl>,
    stop: watch::Receiver<bool>,
    coordinator: Arc<FaultCoordinator>,
    crash_log: Arc<CrashLog>,
    /// How the crash points during the restart of a node are chosen.
    recovery: Recovery,
    /// The start of the main phase, moved by the waits before the fault.
    start: Instant,
    failover_wait: Option<Arc<FailoverWait>>,
    /// The total of the waits that the times of this task already include.
    delay: Duration,
    /// The packet, disk or updates that the trigger holds until the fault is active.
    hold: Option<Hold>,
    group: Option<Arc<Group>>,
    /// The primary that was found for this fault.
    primary: Option<String>,
    /// The event that ended the fault early.
    ended_by: Arc<OnceLock<String>>,
    /// Whether the fault is active.
    is_active: watch::Sender<bool>,
    /// Whether this task only waits for the event that ends the fault.
    waits_for_end: bool,
}

impl Task {
    /// A task for a part of this fault, in the same run.
    fn subtask(&self, planned: PlannedFault) -> Task {
        Task {
            planned,
            cluster: Arc::clone(&self.cluster),
            journal: Arc::clone(&self.journal),
            clients: Arc::clone(&self.clients),
            stop: self.stop.clone(),
            coordinator: Arc::clone(&self.coordinator),
            crash_log: Arc::clone(&self.crash_log),
            recovery: Recovery::Planned,
            start: self.start,
            failover_wait: self.failover_wait.clone(),
            delay: self.delay,
            hold: None,
            group: None,
            primary: self.primary.clone(),
            ended_by: Arc::default(),
            is_active: watch::Sender::default(),
            waits_for_end: false,
        }
    }

    /// Executes the fault and returns it as executed, but with its original roles instead of node names.
    async fn run(mut self) -> PlannedFault {
        let has_roles = self.planned.names_primary(self.cluster.nodes());
        let PlannedFault {
            when, until, fault, ..
        } = self.planned.clone();
        if let Some((end, evidence)) = self.begin().await {
            if self.planned.explore {
                self.explore(end).await;
            } else {
                self.execute(end, evidence).await;
            }
        }
        if has_roles {
            PlannedFault {
                when,
                until,
                fault,
                ..self.planned
            }
        } else {
            self.planned
        }
    }

    /// Waits for the start time, the trigger and the primary. Returns the fault's end time and the evidence
    /// so far, or `None` if the fault cannot happen. The reason is recorded, unless the run ended before the
    /// start time.
    async fn begin(&mut self) -> Option<(Instant, Vec<String>)> {
        let duration_ms = self.planned.end_ms.saturating_sub(self.planned.start_ms);
        let duration = Duration::from_millis(duration_ms);
        match self.group.clone() {
            None => self.begin_alone(duration).await,
            Some(group) if group.first == self.planned.id => self.lead(&group, duration).await,
            Some(group) => self.follow(&group, duration).await,
        }
    }

    /// Begins a fault that does not wait for another fault.
    async fn begin_alone(&mut self, duration: Duration) -> Option<(Instant, Vec<String>)> {
        let offset = Duration::from_millis(self.planned.start_ms);
        let delay = self.reach(Moment::Begin, self.start + offset).await?;
        self.start += delay;
        let cluster = Arc::clone(&self.cluster);
        let mut end = self.start + offset + duration;
        let mut evidence = Vec::new();
        if !self.planned.names_primary(cluster.nodes())
            && let Some(primary) = self.journal.primary()
        {
            evidence.extend(self.swap_primary(&primary));
        }
        if self.planned.waits_for_primary(cluster.nodes()) {
            evidence.push(self.find_primary().await?);
        }
        if let Some(trigger) = self.planned.when.clone() {
            evidence.push(self.wait_for(&trigger).await?);
            end = Instant::now() + duration;
        }
        if self.planned.names_primary(cluster.nodes()) || self.group_needs_primary() {
            evidence.push(self.find_primary().await?);
            end = Instant::now() + duration;
            if self.planned.when.is_none() {
                self.planned.start_ms = self.start.elapsed().as_millis() as u64;
                self.planned.end_ms = self.planned.start_ms + duration.as_millis() as u64;
            }
        }
        Some((end, evidence))
    }

    /// Waits until the trigger fires or times out (`patience_ms`). Returns the evidence. If the fault will
    /// not happen, records the reason and returns `None`.
    async fn wait_for(&mut self, trigger: &Trigger) -> Option<String> {
        let trigger_timeout = self
            .planned
            .patience_ms
            .map_or(TRIGGER_TIMEOUT, Duration::from_millis);
        let group = self.group.clone();
        let outcome = tokio::select! {
            biased;
            outcome = tokio::time::timeout(trigger_timeout, self.triggered(trigger)) => outcome,
            () = group::skipped(group.as_deref()) => return self.skip(group::SKIPPED),
        };
        let (step, reason) = match outcome {
            Ok(Ok(evidence)) => return Some(evidence),
            Ok(Err(NoEvent::Stopped)) => (FaultStep::Skipped, "trigger did not fire".to_owned()),
            Ok(Err(NoEvent::Impossible(reason))) => (FaultStep::Failed, reason),
            Err(_) => {
                let reason = format!("trigger did not fire within {}", milliseconds(trigger_timeout));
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
        self.forget_waits();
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
                let method = if *power {
                    StopMethod::PowerFailure
                } else {
                    StopMethod::Kill
                };
                self.restart_nodes(fault, nodes, method, end).await
            }
            Fault::Terminate { nodes } => self.restart_nodes(fault, nodes, StopMethod::Terminate, end).await,
            Fault::Member { nodes } => self.replace_members(fault, nodes, None, end).await,
            Fault::Upgrade {
                nodes, to, replace, ..
            } => {
                let fault = &from_version(fault, self.version_of(nodes));
                if *replace {
                    self.replace_members(fault, nodes, Some(to), end).await;
                } else {
                    self.upgrade(fault, nodes, to, end).await;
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

    /// Records that the fault was skipped before it began.
    fn skip<T>(&mut self, reason: &str) -> Option<T> {
        let fault = self.planned.fault.clone();
        self.step(FaultStep::Skipped, &fault, None, Some(reason.to_owned()));
        None
    }

    /// Records a step. `took_effect` is `None` while the effect is unknown.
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
            self.is_active.send_replace(true);
        }
        if matches!(
            step,
            FaultStep::Installed | FaultStep::Skipped | FaultStep::Failed
        ) {
            self.release_hold();
        }
    }

    /// Waits until `deadline`. Returns true if the run stopped first.
    async fn stopped_before(&mut self, deadline: Instant) -> bool {
        self.unless_stopped(tokio::time::sleep_until(deadline))
            .await
            .is_err()
    }

    /// Waits for an event, unless the run stops first.
    async fn unless_stopped<T>(&mut self, event: impl Future<Output = T>) -> Result<T, NoEvent> {
        // `wait_for` also returns if the sender is gone, which means that the run is over.
        tokio::select! {
            result = event => Ok(result),
            _ = self.stop.wait_for(|stop| *stop) => Err(NoEvent::Stopped),
        }
    }
}

/// A copy of the fault that lists only the nodes that were actually hit.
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
