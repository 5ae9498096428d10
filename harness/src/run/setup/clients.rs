//! The clients of a run before and after the main phase: creation, setup operations and recovery.
//!
//! Client `i` belongs to server `i % servers`. Read next: `load` for the main phase, `final_ops` for
//! the final operations.

use crate::client::{Client, ClientSpec, DecreeResults, KeyShift, Resources};
use crate::plan::Plan;
use crate::plan::workload::{self, Argument, PlannedOperation, Workload};
use crate::recorder::Recorder;
use anyhow::{Context, Result};
use checker::Model;
use cluster::Cluster;
use descriptor::{Operations, ServedBy, WorkloadRecipe};
use history::EventType;
use nemesis::Journal;
use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};
use tokio::sync::watch;
use tokio::task::JoinSet;

/// Time limit of the setup operations. Any that remain are skipped.
const SETUP_TIMEOUT: Duration = Duration::from_secs(20);
/// Pause between two probes of a node that is recovering.
const PROBE_PAUSE: Duration = Duration::from_millis(20);

/// The options shared by all clients of a run. `dir` is for client programs.
pub fn spec(plan: &Plan, cluster: &Arc<Cluster>, recorder: &Arc<Recorder>, dir: PathBuf) -> ClientSpec {
    let has_jobs = workload::JOBS.iter().any(|kind| kind.name == plan.kind.name);
    let work = plan.config.hold.unwrap_or(workload::jobs::WORK);
    ClientSpec {
        operations: Arc::clone(&plan.operations),
        recorder: Arc::clone(recorder),
        clients: plan.all_clients(),
        timeout: plan.config.client_timeout,
        dir,
        descriptor_dir: cluster.system().dir.clone(),
        workload: plan.section.clone(),
        keeps_exchanges: false,
        fences_reads: plan.kind.model != Model::Decree
            && plan.workload_recipe().is_some_and(|recipe| recipe.reads_may_lag),
        retried_functions: plan
            .workload_recipe()
            .map_or_default(WorkloadRecipe::retried_functions),
        backlog: Arc::default(),
        last_values: Arc::default(),
        framing: Arc::default(),
        resources: has_jobs.then(|| Arc::new(Resources::new(plan.kind.name == "fenced-jobs", work))),
        model: plan.kind.model,
        keeps_malformed_results: false,
        decrees: plan
            .workload_recipe()
            .filter(|_| plan.kind.model == Model::Decree)
            .map(|recipe| Arc::new(DecreeResults::new(recipe, cluster))),
        steps: None,
        terminals: Arc::default(),
        addresses: ClientSpec::addresses_in(cluster, &plan.section),
        access: ClientSpec::access_to(cluster),
        cluster: Arc::downgrade(cluster),
        keys: if plan.may_have_old_data() {
            KeyShift::unused(plan.kind.has_isolation())
        } else {
            KeyShift::default()
        },
    }
}

pub fn create(plan: &Plan, cluster: &Cluster, spec: &ClientSpec) -> Result<Vec<Client>> {
    if matches!(*plan.operations, Operations::Program(_)) || plan.operations.are_commands() {
        let dir = &spec.dir;
        std::fs::create_dir_all(dir).with_context(|| format!("cannot create {}", dir.display()))?;
    }
    let client = |number: usize| {
        let node = &plan.servers[number % plan.servers.len()];
        // Client 0 of a message network is the harness itself.
        let maelstrom = cluster.network().maelstrom_client(number as u64 + 1);
        Client::new(
            number as u64,
            node,
            &cluster.ip(node).to_string(),
            maelstrom,
            spec,
        )
    };
    (0..plan.clients).map(client).collect()
}

/// Runs a task for each client concurrently. Returns the clients in their original order.
pub async fn run_each<F, T>(clients: Vec<Client>, mut task: F) -> Vec<Client>
where
    F: FnMut(usize, Client) -> T,
    T: Future<Output = Client> + Send + 'static,
{
    let mut tasks = JoinSet::new();
    for (index, client) in clients.into_iter().enumerate() {
        let task = task(index, client);
        tasks.spawn(async move { (index, task.await) });
    }
    let mut clients = tasks.join_all().await;
    clients.sort_by_key(|(index, _)| *index);
    clients.into_iter().map(|(_, client)| client).collect()
}

/// Performs the setup operations of the workload until `stop` becomes true. Failed operations are not
/// retried; the history shows them.
pub async fn run_setup_ops(clients: Vec<Client>, plan: &Plan, stop: &watch::Sender<bool>) -> Vec<Client> {
    let operations = Arc::new(plan.workload.setup_ops());
    let (count, deadline) = (clients.len(), Instant::now() + SETUP_TIMEOUT);
    run_each(clients, |index, mut client| {
        let (operations, stop) = (Arc::clone(&operations), stop.subscribe());
        async move {
            for operation in operations.iter().skip(index).step_by(count) {
                if *stop.borrow() || Instant::now() > deadline {
                    break;
                }
                client.perform(operation).await;
            }
            client
        }
    })
    .await
}

/// Waits until every node that has not crashed serves an operation (any node, if only the primary serves),
/// and until some node serves an update, because reads may succeed while updates do not. Gives up after the
/// recovery time, or when the recorder has failed. `operations` is the number of operations so far.
pub async fn wait_for_recovery(
    clients: Vec<Client>,
    plan: &Plan,
    operations: u64,
    crashed: &BTreeSet<String>,
    recorder: &Recorder,
) -> Vec<Client> {
    // The last fault may have hit the leader.
    let failover = plan.system.failover.map_or(Duration::ZERO, |failover| failover.0);
    let deadline = Instant::now() + failover + plan.config.recovery_time;
    let is_one_enough = plan.served_by() == ServedBy::Primary;
    let is_any_served = Arc::new(AtomicBool::new(false));
    // Every client may have reserved a number for an operation that it did not start.
    let unused = recorder.operations() + plan.clients as u64;
    // Eventually consistent nodes accept updates even when isolated.
    let needs_updates = !plan.kind.model.needs_final_reads();
    let updates = Arc::new(UpdateProbes::new(&plan.workload, unused, needs_updates));
    run_each(clients, |index, mut client| {
        let probe = plan.workload.probe(operations, index as u64);
        let (failed, is_any_served) = (recorder.failed(), Arc::clone(&is_any_served));
        let (workload, updates) = (Arc::clone(&plan.workload), Arc::clone(&updates));
        // Only one client per node probes.
        let has_node = plan
            .servers
            .get(index)
            .is_some_and(|node| !crashed.contains(node));
        async move {
            let mut is_served = false;
            while has_node && Instant::now() < deadline && !*failed.borrow() {
                if !is_served {
                    is_served = if client.serves(probe.f) {
                        succeeds(&mut client, &probe, &*workload).await
                    } else {
                        serves_its_part(&mut client, &updates).await
                    };
                    is_any_served.fetch_or(is_served, Ordering::AcqRel);
                }
                if is_served
                    && let Some(update) = updates.next()
                    && succeeds(&mut client, &update, &*workload).await
                {
                    updates.end();
                }
                let is_enough = is_served || is_one_enough && is_any_served.load(Ordering::Acquire);
                if is_enough && updates.are_over() {
                    break;
                }
                tokio::time::sleep(PROBE_PAUSE).await;
            }
            client.release_lock().await;
            client
        }
    })
    .await
}

/// Performs an operation. Returns whether it succeeded.
async fn succeeds(client: &mut Client, operation: &PlannedOperation, workload: &dyn Workload) -> bool {
    if client.perform(operation).await != EventType::Ok {
        return false;
    }
    // The final operations do not cover an object that only a probe has changed, so read it now.
    if operation.is_update()
        && let Some(read) = workload.read_only(operation.key)
    {
        client.perform(&read).await;
    }
    true
}

/// Probes a node that serves only updates or only reads: a new update, then a read of its object.
async fn serves_its_part(client: &mut Client, updates: &UpdateProbes) -> bool {
    let Some(update) = updates.draw() else {
        return false;
    };
    let mut is_served = client.perform(&update).await == EventType::Ok && client.serves(update.f);
    if let Some(read) = updates.workload.read_only(update.key) {
        // A learner may hear of the decision later than the proposer does.
        tokio::time::sleep(PROBE_PAUSE).await;
        is_served |= client.perform(&read).await == EventType::Ok && client.serves(read.f);
    }
    is_served
}

/// Updates that the main phase has not used, to test whether the system still accepts updates.
struct UpdateProbes {
    workload: Arc<dyn Workload>,
    /// The number of the next operation.
    next: AtomicU64,
    are_over: AtomicBool,
}

impl UpdateProbes {
    /// Number of operations among which to look for an update.
    const LOOK_AHEAD: usize = 32;

    /// Creates probes that start at operation number `first`. They are unnecessary if the workload's regular
    /// probe is already an update.
    fn new(workload: &Arc<dyn Workload>, first: u64, are_needed: bool) -> UpdateProbes {
        let are_needed = are_needed && !workload.probe(first, 0).is_update();
        UpdateProbes {
            workload: Arc::clone(workload),
            next: AtomicU64::new(first),
            are_over: AtomicBool::new(!are_needed),
        }
    }

    /// The next update, unless one has succeeded or the workload has none.
    fn next(&self) -> Option<PlannedOperation> {
        if self.are_over() {
            return None;
        }
        let update = self.draw();
        if update.is_none() {
            self.end();
        }
        update
    }

    fn draw(&self) -> Option<PlannedOperation> {
        let mut operations = (0..Self::LOOK_AHEAD).map(|_| {
            let number = self.next.fetch_add(1, Ordering::Relaxed);
            self.workload.operation(number)
        });
        // A compare-and-set may fail because of its condition.
        let is_plain = |operation: &PlannedOperation| matches!(operation.argument, Argument::Fixed(_));
        operations.find(|operation| operation.is_update() && is_plain(operation))
    }

    fn end(&self) {
        self.are_over.store(true, Ordering::Release);
    }

    fn are_over(&self) -> bool {
        self.are_over.load(Ordering::Acquire)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::workload::{Kind, ReadShare};

    fn workload(name: &str) -> Arc<dyn Workload> {
        Kind::find(name).unwrap().make(5, 12, 8, &|_| true)
    }

    #[test]
    fn every_probe_is_another_update_until_one_succeeds() {
        let probes = UpdateProbes::new(&workload("cas-register"), 1_000, true);
        let updates: Vec<PlannedOperation> = (0..20).filter_map(|_| probes.next()).collect();
        assert_eq!(updates.len(), 20);
        assert!(updates.iter().all(|update| update.f == "write"), "a cas may fail");
        for (index, update) in updates.iter().enumerate() {
            assert!(
                updates[..index]
                    .iter()
                    .all(|other| other.argument != update.argument)
            );
        }
        probes.end();
        assert_eq!(probes.next(), None);
    }

    #[test]
    fn a_workload_without_updates_or_with_updates_as_probes_needs_no_others() {
        let only_reads: Arc<dyn Workload> = Arc::new(ReadShare::new(workload("register"), 5, 1.0));
        let probes = UpdateProbes::new(&only_reads, 0, true);
        assert!(!probes.are_over() && probes.next().is_none() && probes.are_over());
        for name in ["queue", "lock", "jobs", "unique-ids"] {
            assert!(UpdateProbes::new(&workload(name), 0, true).are_over(), "{name}");
        }
        assert!(UpdateProbes::new(&workload("set"), 0, false).are_over());
    }
}
