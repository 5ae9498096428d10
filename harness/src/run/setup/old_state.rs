//! Detects data from before the run, which would look like values that no client wrote.
//!
//! A program that ignores `{data}` keeps its state from run to run. Before the first update, clients therefore
//! read the first keys. Runs of rounds compare their rounds instead; see `client/workload/decree.rs`.

use crate::client::Client;
use crate::plan::workload::PlannedOperation;
use crate::plan::{Mode, Plan};
use anyhow::{Result, bail};
use descriptor::Operations;
use futures_util::future::join_all;
use results::text::{listed, visible};
use serde_json::Value;
use std::time::{Duration, Instant};
use tokio::sync::watch;

/// A key that no run reaches. It fits in 31 bits.
const UNUSED_KEY: u64 = 999_999_937;
/// The time that a new cluster gets for its first response, in addition to its failover time.
const ELECTION_TIME: Duration = Duration::from_secs(5);
const RETRY_PAUSE: Duration = Duration::from_millis(200);
const PATHS_MAX: usize = 3;

/// Reads the first keys, unless the nodes certainly begin without data.
///
/// # Errors
/// If a key has a value that an unused key does not have.
pub async fn check(clients: &mut [Client], plan: &Plan, stop: &watch::Sender<bool>) -> Result<()> {
    if !may_have_survived(plan) {
        return Ok(());
    }
    let Some((index, key, result)) = find_value(clients, plan, stop).await else {
        return Ok(());
    };
    let client = &mut clients[index];
    let has_no_key = plan.mode != Mode::Keys || plan.kind.has_isolation();
    // A system that returns the same for every key has a bug or another initial value, and gets a verdict.
    let unused = match plan.workload.read_only(UNUSED_KEY) {
        Some(_) if has_no_key => Some(Value::Null),
        Some(operation) => read(client, &operation).await,
        None => None,
    };
    if !unused.as_ref().is_some_and(is_blank) {
        return Ok(());
    }
    let object = if has_no_key {
        String::new()
    } else {
        format!(" for key {key}")
    };
    let paths = client.cluster().map(|it| it.possible_old_state(client.node()));
    let paths = paths.iter().flatten().take(PATHS_MAX);
    let paths = Vec::from_iter(paths.map(|it| visible(&it.to_string_lossy(), 200)));
    let place = if paths.is_empty() {
        String::new()
    } else {
        format!(", perhaps in {}", listed(&paths, "or"))
    };
    bail!(
        "{} returned {}{object} before the first update, so it keeps state outside {{data}}{place}; let the program write \
         to {{data}} (in an image: add its directory to `volumes`), or move that state away before each run",
        client.node(),
        visible(&result.to_string(), 60)
    )
}

/// Returns the index of a client, a key, and the value that the client has read from that key.
///
/// A failed read shows nothing, and a system with a leader fails all reads at first. So the clients try until one
/// of them is served, and that client repeats the failed reads of the others.
async fn find_value(
    clients: &mut [Client],
    plan: &Plan,
    stop: &watch::Sender<bool>,
) -> Option<(usize, u64, Value)> {
    let keys = plan
        .stepping
        .iter()
        .map(|it| it.key(1))
        .chain(plan.workload.keys(1));
    let reads = Vec::from_iter(keys.filter_map(|key| plan.workload.read_only(key)));
    let deadline = Instant::now() + wait_max(plan);
    let is_over = || Instant::now() >= deadline || *stop.borrow();
    let (served, results) = loop {
        // Any node may be the only one that serves.
        let operations = reads.iter().cycle().take(reads.len().max(plan.servers.len()));
        let attempts = clients.iter_mut().zip(operations);
        let results = join_all(attempts.map(|(client, operation)| read(client, operation))).await;
        match results.iter().position(Option::is_some) {
            Some(served) => break (served, results),
            None if results.is_empty() || is_over() => return None,
            None => tokio::time::sleep(RETRY_PAUSE).await,
        }
    };
    for (index, (result, operation)) in results.into_iter().zip(reads.iter().cycle()).enumerate() {
        let (index, result) = match result {
            None if !is_over() => (served, read(&mut clients[served], operation).await),
            result => (index, result),
        };
        if let Some(result) = result.filter(|result| !is_blank(result)) {
            return Some((index, operation.key, result));
        }
    }
    None
}

fn wait_max(plan: &Plan) -> Duration {
    // A learner fails every read until there is a value.
    if plan.kind.model == checker::Model::Decree
        && plan.workload_recipe().is_some_and(|recipe| recipe.reads_may_lag)
    {
        return Duration::ZERO;
    }
    let failover = plan.system.failover.map_or(Duration::ZERO, |failover| failover.0);
    (ELECTION_TIME + failover).min(plan.config.time_limit)
}

/// Whether the run could see, and recognise, the data of an earlier run.
fn may_have_survived(plan: &Plan) -> bool {
    let has_known_directories = crate::plan::systems::built_in::BUILT_IN
        .iter()
        .any(|system| system.name == plan.config.system);
    let is_maelstrom = matches!(*plan.operations, Operations::Maelstrom(_));
    // On a running cluster, each run has new keys.
    let begins_empty = has_known_directories || is_maelstrom || plan.may_have_old_data();
    !begins_empty && plan.mode != Mode::Rounds && plan.workload.setup_ops().is_empty()
}

async fn read(client: &mut Client, operation: &PlannedOperation) -> Option<Value> {
    client.perform(operation).await;
    client.last_result().cloned()
}

/// Whether a result shows no data. That includes a transaction whose steps, such as `["r", 3, null]`, show none.
fn is_blank(result: &Value) -> bool {
    match result {
        Value::Array(steps) => steps.iter().all(|step| step.get(2).is_some_and(is_blank)),
        other => other.is_null() || *other == 0 || *other == "",
    }
}
