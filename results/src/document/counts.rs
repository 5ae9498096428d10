//! Counts and latencies of operations: in total, and by function, node and phase.

use crate::text::{count, visible};
use evidence::coverage::{Coverage, Tally};
use history::{History, Operation, Outcome};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Counts and latencies of operations.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Operations {
    /// All operations.
    pub total: usize,
    /// Operations that succeeded.
    pub ok: usize,
    /// Operations that certainly had no effect.
    pub fail: usize,
    /// Operations with an unknown outcome.
    pub info: usize,
    /// Counts by function.
    pub by_f: BTreeMap<String, FunctionRow>,
    /// Counts by the node that handled the operation.
    #[serde(default)]
    pub by_node: BTreeMap<String, FunctionRow>,
    /// Counts by the phase at the operation's start; empty for a history without phases.
    #[serde(default)]
    pub by_phase: BTreeMap<String, FunctionRow>,
    /// Operations per second in the main phase; 0 if the run has only stepped rounds.
    pub rate_per_s: f64,
    /// Latencies of the operations that succeeded in the main phase; null if none succeeded.
    #[serde(default)]
    pub latency_ms: Option<Latency>,
}

/// Operations of one function, node or phase.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct FunctionRow {
    /// Operations that succeeded.
    pub ok: usize,
    /// Operations that certainly had no effect.
    pub fail: usize,
    /// Operations with an unknown outcome.
    pub info: usize,
    /// Latencies of the operations that succeeded outside stepped rounds; null if there are none.
    pub latency_ms: Option<Latency>,
}

/// Latencies in milliseconds.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Latency {
    /// Minimum.
    pub min: f64,
    /// Median.
    pub p50: f64,
    /// 90th percentile.
    pub p90: f64,
    /// 99th percentile.
    pub p99: f64,
    /// Maximum.
    pub max: f64,
}

impl Operations {
    /// Removes the rate and the latencies, for a run in which the harness has decided all times.
    pub(super) fn remove_times(&mut self) {
        (self.rate_per_s, self.latency_ms) = (0.0, None);
        for rows in [&mut self.by_f, &mut self.by_node, &mut self.by_phase] {
            rows.values_mut().for_each(|row| row.latency_ms = None);
        }
    }

    /// `120 ok, 3 failed, 1 unknown`
    pub(crate) fn outcomes(&self) -> String {
        let [ok, fail, info] = [self.ok, self.fail, self.info].map(count);
        format!("{ok} ok, {fail} failed, {info} unknown")
    }
}

/// Counts the operations of a history. `main_s` is the length of its main phase.
pub fn operations(history: &History, coverage: &Coverage, main_s: f64) -> Operations {
    let phases = super::phases::named_phases(history);
    // Phases are consecutive, so an operation belongs to the last phase that began before it.
    let phase_of = |operation: &Operation| {
        let begun = phases.partition_point(|(_, start_ns, _)| *start_ns <= operation.start_ns);
        begun.checked_sub(1)
    };
    let phase_names = phases.iter().map(|(name, ..)| *name);
    let nodes = history.nodes.iter().map(String::as_str);
    let functions = history.functions.iter().map(String::as_str);
    let (main_start_ns, main_end_ns) = coverage.main_ns;
    let main = history
        .operations
        .iter()
        .filter(|operation| (main_start_ns..=main_end_ns).contains(&operation.start_ns));
    let mut latencies_ns: Vec<u64> = main.filter_map(|it| latency_ns(history, it)).collect();
    Operations {
        total: coverage.operations.total(),
        ok: coverage.operations.ok,
        fail: coverage.operations.fail,
        info: coverage.operations.info,
        by_f: by_group(history, functions, |operation| Some(usize::from(operation.f))),
        by_node: by_group(history, nodes, |operation| Some(usize::from(operation.node))),
        by_phase: by_group(history, phase_names, phase_of),
        rate_per_s: if main_s > 0.0 {
            coverage.main.total() as f64 / main_s
        } else {
            0.0
        },
        latency_ms: latency(&mut latencies_ns).filter(|_| history.has_times()),
    }
}

/// `None` unless the operation succeeded. In a stepped round, the harness decides how long an operation takes.
fn latency_ns(history: &History, operation: &Operation) -> Option<u64> {
    (operation.outcome == Outcome::Ok && !history.setup.is_stepped(history.keys[operation.key as usize]))
        .then(|| operation.end_ns.saturating_sub(operation.start_ns))
}

/// Counts operations by group. `group_of` returns the index of an operation's group in `names`.
///
/// Omits empty groups and operations without a group.
fn by_group<'a>(
    history: &History,
    names: impl Iterator<Item = &'a str>,
    group_of: impl Fn(&Operation) -> Option<usize>,
) -> BTreeMap<String, FunctionRow> {
    let mut groups = Vec::from_iter(names.map(|name| (name, Tally::default(), Vec::new())));
    for operation in &history.operations {
        if let Some((_, tally, latencies_ns)) = group_of(operation).and_then(|index| groups.get_mut(index)) {
            tally.add(operation.outcome);
            latencies_ns.extend(latency_ns(history, operation));
        }
    }
    groups.retain(|(_, tally, _)| tally.total() > 0);
    let row = |(name, tally, mut latencies_ns): (&str, Tally, Vec<u64>)| {
        let row = FunctionRow {
            ok: tally.ok,
            fail: tally.fail,
            info: tally.info,
            latency_ms: latency(&mut latencies_ns).filter(|_| history.has_times()),
        };
        (visible(name, 60), row)
    };
    groups.into_iter().map(row).collect()
}

fn latency(latencies_ns: &mut [u64]) -> Option<Latency> {
    latencies_ns.sort_unstable();
    let last = latencies_ns.len().checked_sub(1)?;
    let percentile_ms = |share: f64| {
        let index = (last as f64 * share).round() as usize;
        latencies_ns[index] as f64 / 1e6
    };
    Some(Latency {
        min: percentile_ms(0.0),
        p50: percentile_ms(0.5),
        p90: percentile_ms(0.9),
        p99: percentile_ms(0.99),
        max: percentile_ms(1.0),
    })
}
