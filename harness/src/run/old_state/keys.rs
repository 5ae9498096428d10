//! Finds keys that have a value before their first update: the first keys before the run, and the violated keys after it.

use super::trial::Trial;
use super::{REMEDY, is_possible, perhaps_in};
use crate::analysis::RunAnalysis;
use crate::client::Client;
use crate::plan::workload::{Argument, PlannedOperation};
use crate::plan::{Mode, Plan};
use crate::recorder::Recorder;
use anyhow::{Error, Result, anyhow};
use checker::{Family, Model};
use futures_util::future::join_all;
use results::text::visible;
use serde_json::Value;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::watch;

/// A key that no run reaches. It fits in 31 bits.
const UNUSED_KEY: u64 = 999_999_937;
/// The time that a new cluster gets for its first response, in addition to its failover time.
const ELECTION_TIME: Duration = Duration::from_secs(5);
const RETRY_PAUSE: Duration = Duration::from_millis(200);
/// The most keys that a trial reads.
const KEYS_MAX: usize = 256;

struct OldValue {
    /// The beginning of the error.
    finding: String,
    /// See [`cluster::Cluster::possible_old_state`].
    places: Vec<PathBuf>,
}

impl OldValue {
    /// `files` are the older files that the nodes have read and changed.
    fn error(&self, files: &[PathBuf], end: &str) -> Error {
        let place = perhaps_in(if files.is_empty() { &self.places } else { files });
        anyhow!(
            "{}, so it keeps state outside {{data}}{place}; {REMEDY}{end}",
            self.finding
        )
    }
}

/// Reads the first keys, unless the nodes certainly begin without data.
///
/// # Errors
/// If a key has a value that an unused key does not have. The nodes have then been reset.
pub async fn check_first_keys(
    clients: &mut [Client],
    plan: &Plan,
    recorder: &Arc<Recorder>,
    stop: &watch::Sender<bool>,
) -> Result<()> {
    if !is_possible(plan) || plan.mode == Mode::Rounds {
        return Ok(());
    }
    let keys = plan.stepping.iter().map(|it| it.key(1));
    let keys = keys.chain(plan.workload.keys(1));
    let reads = Vec::from_iter(keys.filter_map(|key| plan.workload.read_only(key)));
    let Some((_, old)) = find_old_value(clients, plan, &reads, || *stop.borrow()).await else {
        return Ok(());
    };
    let mut files = Vec::new();
    if let Some(cluster) = clients[0].cluster().filter(|_| plan.config.hosts.is_none()) {
        let mut trial = Trial::new(plan, cluster, Arc::clone(recorder));
        let attempt = trial.first(async |clients| read_and_update(clients, plan, &reads).await);
        files = attempt.await.rewritten_files();
    }
    Err(old.error(&files, ""))
}

/// The keys whose violations old values could explain. An old value does not make a system miss an update.
pub fn suspects(plan: &Plan, run: &RunAnalysis) -> Vec<u64> {
    let history = run.history();
    let only_misses_updates = run.families().all(|it| it.is_some_and(|it| it.misses_update));
    let is_decided_twice = plan.kind.model == Model::Decree && !has_unwritten_value(run);
    if plan.has_single_decree() || only_misses_updates || is_decided_twice {
        return Vec::new();
    }
    // The keys of transactions are in their steps.
    if plan.kind.has_isolation() {
        return plan
            .workload
            .keys(history.operations.len() as u64)
            .take(KEYS_MAX)
            .collect();
    }
    let keys = run.invalid_keys().iter().take(KEYS_MAX);
    keys.filter_map(|key| u64::try_from(history.keys[*key as usize].as_integer()?).ok())
        .collect()
}

pub fn has_unwritten_value(run: &RunAnalysis) -> bool {
    run.families().any(|it| it == Some(&Family::FROM_NOWHERE))
}

/// Fails if one of the keys has a value on a new cluster.
pub async fn refuse(trial: &mut Trial<'_>, run: &RunAnalysis, keys: &[u64]) -> Result<()> {
    let plan = trial.plan;
    let reads = Vec::from_iter(keys.iter().filter_map(|key| probe(plan, *key)));
    if reads.is_empty() {
        return Ok(());
    }
    let attempt = trial.first(async |clients| read_and_update(clients, plan, &reads).await);
    let attempt = attempt.await;
    match &attempt.result {
        Some(Some(old)) if trial.cluster.sees_all_state() => Err(old.error(&attempt.rewritten_files(), "")),
        // The new cluster may have the values of this run, which explain no other violation.
        Some(Some(old)) if has_unwritten_value(run) => Err(old.error(
            &attempt.rewritten_files(),
            ". If the keys were empty before the run, the program has a bug: it returns values that no client has written",
        )),
        _ => Ok(()),
    }
}

/// An operation that shows the state of a key. It may change the key.
fn probe(plan: &Plan, key: u64) -> Option<PlannedOperation> {
    let has_result = plan.kind.model == Model::Decree || plan.kind.name == "queue";
    let final_operation = || has_result.then(|| plan.workload.final_ops(key).operation);
    match plan.kind.model {
        // A read of a learner may lag.
        Model::Decree => final_operation(),
        _ => plan.workload.read_only(key).or_else(final_operation),
    }
}

/// The update lets the nodes change their files, which tells these from the files that they only read.
async fn read_and_update(
    clients: &mut [Client],
    plan: &Plan,
    reads: &[PlannedOperation],
) -> Option<OldValue> {
    let (key, old) = find_old_value(clients, plan, reads, || false).await?;
    if let Some(update) = plan.workload.update(0) {
        let update = PlannedOperation { key, ..update };
        join_all(clients.iter_mut().map(|client| client.perform(&update))).await;
    }
    Some(old)
}

/// Returns a key with a value that an unused key does not have.
async fn find_old_value(
    clients: &mut [Client],
    plan: &Plan,
    reads: &[PlannedOperation],
    is_stopped: impl Fn() -> bool,
) -> Option<(u64, OldValue)> {
    let (index, key, result) = find_value(clients, plan, reads, is_stopped).await?;
    let client = &mut clients[index];
    let mut object = String::new();
    if plan.mode == Mode::Keys && !plan.kind.has_isolation() {
        // A system that returns the same for every key has a bug or another initial value, and gets a verdict.
        let unused = plan
            .workload
            .read_only(UNUSED_KEY)
            .filter(|_| reads[0].f == "read");
        let unused = unused.or_else(|| probe(plan, UNUSED_KEY))?;
        read(client, &unused).await.filter(is_blank)?;
        object = format!(" for key {key}");
    }
    let (node, result) = (client.node(), visible(&result.to_string(), 60));
    let old = OldValue {
        finding: format!("{node} returned {result}{object} before the first update"),
        places: client.cluster().map_or_default(|it| it.possible_old_state(node)),
    };
    Some((key, old))
}

/// Returns the index of a client, a key, and the value that the client has read from that key.
///
/// A failed read shows nothing, and a system with a leader fails all reads at first. So the clients try until one
/// of them is served, and that client repeats the failed reads of the others.
async fn find_value(
    clients: &mut [Client],
    plan: &Plan,
    reads: &[PlannedOperation],
    is_stopped: impl Fn() -> bool,
) -> Option<(usize, u64, Value)> {
    let deadline = Instant::now() + wait_max(plan, reads.first()?);
    let is_over = || Instant::now() >= deadline || is_stopped();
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
    let count = results.len().max(reads.len());
    let results = results.into_iter().chain(std::iter::repeat(None)).take(count);
    for (index, (result, operation)) in results.zip(reads.iter().cycle()).enumerate() {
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

fn wait_max(plan: &Plan, read: &PlannedOperation) -> Duration {
    // A learner fails every read until there is a value.
    if (plan.kind.model, read.f) == (Model::Decree, "read")
        && plan.workload_recipe().is_some_and(|recipe| recipe.reads_may_lag)
    {
        return Duration::ZERO;
    }
    let failover = plan.system.failover.map_or(Duration::ZERO, |failover| failover.0);
    (ELECTION_TIME + failover).min(plan.config.time_limit)
}

/// A proposal that wins shows no data.
async fn read(client: &mut Client, operation: &PlannedOperation) -> Option<Value> {
    client.perform(operation).await;
    let result = client.last_result()?;
    let has_won =
        matches!(&operation.argument, Argument::Fixed(own) if own == result && operation.f == "propose");
    Some(if has_won { Value::Null } else { result.clone() })
}

/// Whether a result shows no data. That includes a transaction whose steps, such as `["r", 3, null]`, show none.
fn is_blank(result: &Value) -> bool {
    match result {
        Value::Array(steps) => steps.iter().all(|step| step.get(2).is_some_and(is_blank)),
        other => other.is_null() || *other == 0 || *other == "",
    }
}
