//! Decides whether a decision is older than its round.
//!
//! Nodes read many older files: their code, libraries and configurations. Such a file is *state* if the nodes work without it,
//! and then write it anew or decide otherwise. The trial therefore hides one file at a time.

use super::trial::{Attempt, Trial};
use super::{REMEDY, perhaps_in, shown};
use crate::analysis::RunAnalysis;
use crate::client::Client;
use crate::plan::Plan;
use crate::plan::workload::{Argument, PlannedOperation};
use anyhow::{Result, bail, ensure};
use futures_util::future::join_all;
use history::Outcome;
use results::text::visible;
use serde_json::Value;
use std::cmp::Reverse;
use std::collections::HashSet;
use std::fs::{self, File};
use std::io::Read;
use std::path::{Path, PathBuf};

/// The most files that are hidden in turn. Each takes a start of the nodes.
const FILES_MAX: usize = 8;
const CONTENT_BYTES_MAX: u64 = 1 << 20;
/// Programs keep no state in these directories.
const SYSTEM_DIRECTORIES: [&str; 7] = [
    "/bin",
    "/etc",
    "/lib",
    "/lib64",
    "/sbin",
    "/usr/lib",
    "/usr/share",
];

pub enum Suspicion {
    /// A round has returned a value that it has not proposed. Another round may have decided it.
    Unproposed { value: Value, is_earlier: bool },
    /// The nodes choose their own values, and have a violation or always the same value.
    OwnValues { key: u64, value: Value },
}

impl Suspicion {
    pub fn of(plan: &Plan, run: &RunAnalysis) -> Option<Suspicion> {
        let history = run.history();
        let results = || {
            let successes = history.operations.iter().filter(|it| it.outcome == Outcome::Ok);
            successes.filter(|it| !it.output.is_null())
        };
        if history.setup.own_values {
            let first = results().next()?;
            let is_suspect = !run.invalid_keys().is_empty() || results().all(|it| it.output == first.output);
            return is_suspect.then(|| Suspicion::OwnValues {
                key: *plan.workload.keys(1).start(),
                value: history.values.to_json(first.output),
            });
        } else if !plan.has_single_decree() || run.invalid_keys().is_empty() {
            return None;
        }
        let proposed: HashSet<_> = history.operations.iter().map(|it| (it.key, it.input)).collect();
        let first = results().find(|it| !proposed.contains(&(it.key, it.output)))?;
        Some(Suspicion::Unproposed {
            value: history.values.to_json(first.output),
            is_earlier: results().any(|it| {
                it.key != first.key && it.output == first.output && proposed.contains(&(it.key, it.output))
            }),
        })
    }
}

/// Fails if old state explains the suspicion.
pub async fn refuse(trial: &mut Trial<'_>, suspicion: Suspicion) -> Result<()> {
    let plan = trial.plan;
    let (key, value) = match &suspicion {
        Suspicion::Unproposed { value, .. } => (1, value),
        Suspicion::OwnValues { key, value } => (*key, value),
    };
    let decide = async |clients: &mut [Client]| decisions(clients, plan, key, value).await;
    let has_value = |attempt: &Attempt<Vec<Value>>| attempt.result.iter().flatten().any(|it| it == value);
    let first = trial.first(&decide).await;
    let text = visible(&value.to_string(), 60);
    let is_own = matches!(suspicion, Suspicion::OwnValues { .. });

    let mut state = Vec::new();
    if trial.cluster.sees_all_state() {
        let mut files = candidates(&first, value);
        // Without the value, the trial cannot show that a file is its source.
        files.retain(|path| is_own || has_value(&first) || has_text(path, value));
        let untested = files.split_off(files.len().min(FILES_MAX));
        for path in files {
            let attempt = trial.without(std::slice::from_ref(&path), &decide).await;
            let has_decided = attempt.result.as_ref().is_some_and(|it| !it.is_empty());
            let is_written = attempt.files.get(&path).is_some_and(|it| it.is_changed);
            let has_lost_value = !is_own && has_value(&first) && !has_value(&attempt);
            let is_only_value = attempt.result.is_some() && content(&path).trim() == plain(value);
            if has_decided && is_written || has_lost_value && (has_decided || is_only_value) {
                state.push(path);
            }
        }
        if !is_own && !state.is_empty() {
            let clean = trial.without(&state, &decide).await;
            let is_loaded = |path: &PathBuf| clean.files.get(path).is_some_and(|it| it.is_loaded);
            let unclear = untested.iter().filter(|it| first.files[*it].is_changed);
            if has_value(&clean) && !state.iter().chain(unclear).any(is_loaded) {
                return Ok(());
            }
        }
    } else if let Suspicion::Unproposed { is_earlier, .. } = suspicion {
        if is_earlier || has_value(&first) {
            bail!(
                "a node returned {text}, which is a value from before the nodes were reset, so it keeps state outside \
                 {{data}}{}; {REMEDY}, or use --no-rounds. If the nodes choose their own values instead, add own_values = \
                 true to [workload.decree]. If neither is the case, the program has a bug: it returns a value that no \
                 client has proposed",
                perhaps_in(&first.rewritten_files())
            );
        }
    } else {
        state = first.rewritten_files();
    }
    state.sort();
    ensure!(
        state.is_empty(),
        "the decision {text} may be from before the run, because the nodes load state outside {{data}} from {}; {REMEDY}",
        shown(&state, "and")
    );
    Ok(())
}

/// Proposes any value but `avoided` through each node, and then reads. Returns all decisions.
async fn decisions(clients: &mut [Client], plan: &Plan, key: u64, avoided: &Value) -> Vec<Value> {
    let values = plan.workload_recipe().map_or_default(|it| it.values.clone());
    let other = [101, 102]
        .map(|number| values.nth(number))
        .into_iter()
        .find(|it| it != avoided);
    let proposal = PlannedOperation::new(key, "propose", Argument::Fixed(other.unwrap_or(values.nth(1))));
    let read = PlannedOperation::new(key, "read", Argument::NONE);
    let perform = async |client: &mut Client, operation: &PlannedOperation| {
        if !plan.operations.has(operation.f) || !client.serves(operation.f) {
            return None;
        }
        client.perform(operation).await;
        client.last_result().filter(|it| !it.is_null()).cloned()
    };
    let mut results = Vec::new();
    // Concurrent proposals may duel. But a node that starts with its proposal needs the other nodes.
    if plan.operations.start_nodes() {
        results = join_all(clients.iter_mut().map(|client| perform(client, &proposal))).await;
    } else {
        for client in &mut *clients {
            results.push(perform(client, &proposal).await);
        }
    }
    results.extend(join_all(clients.iter_mut().map(|client| perform(client, &read))).await);
    results.into_iter().flatten().collect()
}

/// The older files that the programs have read, the most likely state first: a program writes its state after it was built.
fn candidates<T>(attempt: &Attempt<T>, value: &Value) -> Vec<PathBuf> {
    let is_system = |path: &Path| SYSTEM_DIRECTORIES.iter().any(|it| path.starts_with(it));
    let loaded = attempt
        .files
        .iter()
        .filter(|(path, it)| it.is_loaded && !is_system(path));
    let mut paths = Vec::from_iter(loaded.map(|(path, _)| path.clone()));
    paths.sort_by_cached_key(|path| {
        let modified = path.symlink_metadata().and_then(|it| it.modified()).ok();
        Reverse((attempt.files[path].is_changed, has_text(path, value), modified))
    });
    paths
}

fn has_text(path: &Path, value: &Value) -> bool {
    content(path).contains(&plain(value))
}

/// The start of a file, or the target of a link. Empty if it cannot be read.
fn content(path: &Path) -> String {
    if let Ok(target) = fs::read_link(path) {
        return target.to_string_lossy().into_owned();
    }
    let mut bytes = Vec::new();
    let _ = File::open(path).and_then(|it| it.take(CONTENT_BYTES_MAX).read_to_end(&mut bytes));
    String::from_utf8_lossy(&bytes).into_owned()
}

/// A value without the quotes of JSON.
fn plain(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}
