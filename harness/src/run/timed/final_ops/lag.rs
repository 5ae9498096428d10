//! Tells lost writes from late ones.
//!
//! The checker calls a write lost, or nodes divergent, if the last reads say so. A lagging system has not
//! caught up by the first final reads, so such keys are read again until they are right or the recovery time
//! is over. The earlier reads stay in the history, and count as stale.

use crate::analysis::complete_settings;
use crate::client::Client;
use crate::plan::Plan;
use crate::plan::workload::{PlannedOperation, Repeat};
use anyhow::Result;
use checker::{Finding, Limits, Model, Settings, Severity, ShrinkBudget};
use futures_util::future::join_all;
use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;
use tokio::time::Instant;

/// The pause before the first repetition. It doubles each time.
const FIRST_PAUSE: Duration = Duration::from_millis(250);
/// Time limit of each check. A history that needs longer keeps its first final reads.
const CHECK_TIME_MAX: Duration = Duration::from_secs(10);

/// A client with the keys of its final operations. The checker looks at the last read of each client, so the
/// same client has to repeat a read.
pub struct Reader {
    pub client: Client,
    pub keys: Vec<u64>,
}

/// Repeats the final reads of invalid keys while data seems lost. The last reads begin at `end`.
pub async fn read_again(readers: &mut [Reader], plan: &Plan, history: &Path, end: Instant) {
    let mut pause = FIRST_PAUSE;
    loop {
        let (file, model) = (history.to_owned(), plan.kind.model);
        let limits = Limits {
            time: Some(CHECK_TIME_MAX.min(plan.config.checker_timeout)),
            memory_bytes: Some(plan.config.checker_memory),
        };
        // The check at the end of the run reports any error.
        let Ok(Ok(keys)) = tokio::task::spawn_blocking(move || suspects(&file, model, limits)).await else {
            return;
        };
        let reads: Vec<Vec<PlannedOperation>> = (0..readers.len())
            .map(|index| reads_of(index, readers, &keys, plan))
            .collect();
        if reads.iter().all(Vec::is_empty) {
            return;
        }
        tokio::time::sleep_until(end.min(Instant::now() + pause)).await;
        pause = pause.saturating_mul(2);
        let is_last = Instant::now() >= end;
        let deadline = Instant::now() + crate::plan::final_limits::TIMEOUT;
        let tasks = readers.iter_mut().zip(reads).map(async |(reader, reads)| {
            for read in reads.iter().take_while(|_| Instant::now() < deadline) {
                reader.client.perform(read).await;
            }
        });
        join_all(tasks).await;
        if is_last {
            return;
        }
    }
}

/// The invalid keys of the history so far, if any of them seems to have lost data.
fn suspects(file: &Path, model: Model, limits: Limits) -> Result<BTreeSet<u64>> {
    let history = history::read_file(file)?;
    let mut settings = complete_settings(Settings::default(), &history);
    (settings.limits, settings.shrink) = (limits, ShrinkBudget::Nothing);
    let analysis = model.check(&history, &settings)?;
    let may_be_lag = |finding: &Finding| {
        model.family(finding).is_some_and(|family| {
            family.severity == Severity::DataLost && !family.is_final
                || *family == checker::Family::MISSED_OR_FAILED
        })
    };
    if !analysis.findings.iter().any(may_be_lag) {
        return Ok(BTreeSet::new());
    }
    let keys = analysis.invalid_keys.iter();
    Ok(keys
        .filter_map(|key| history.key_name(*key).parse().ok())
        .collect())
}

/// The reads that one reader repeats. A key that only the probes of the recovery have used goes to all readers.
fn reads_of(
    index: usize,
    readers: &[Reader],
    suspects: &BTreeSet<u64>,
    plan: &Plan,
) -> Vec<PlannedOperation> {
    let last_key = readers.iter().flat_map(|reader| &reader.keys).max();
    let later_keys = suspects.iter().filter(|key| Some(*key) > last_key);
    let keys = readers[index].keys.iter().chain(later_keys);
    keys.map(|key| plan.workload.final_ops(*key))
        .filter(|ops| ops.repeat == Repeat::Never && !ops.operation.is_update())
        .map(|ops| ops.operation)
        .filter(|read| suspects.contains(&read.key))
        .collect()
}
