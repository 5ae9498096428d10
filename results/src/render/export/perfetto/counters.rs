//! Counters over time: operations per second, running nodes, and unknown outcomes.

use super::write::{Event, Trace};
use super::{RUN, Run};
use history::{Fault, Outcome};
use serde_json::json;
use std::collections::HashMap;
use std::io::{self, Write};

/// Minimum width of a throughput bin. A long run is divided into `BINS_MAX` bins.
const BIN_NS_MIN: u64 = 100_000_000;
const BINS_MAX: u64 = 5000;

pub fn write<W: Write>(run: &Run<'_>, trace: &mut Trace<'_, W>) -> io::Result<()> {
    throughput(run, trace)?;
    nodes_up(run, trace)?;
    unknown_outcomes(run, trace)
}

fn put<W: Write>(trace: &mut Trace<'_, W>, name: &str, at_ns: u64, value: f64) -> io::Result<()> {
    let mut event = Event::new("C", name, "counter", (RUN, RUN), at_ns);
    event.args = json!({"value": value});
    trace.put(&event)
}

fn throughput<W: Write>(run: &Run<'_>, trace: &mut Trace<'_, W>) -> io::Result<()> {
    let bin_ns = BIN_NS_MIN.max(run.history.end_ns() / BINS_MAX);
    let mut bins: Vec<u64> = Vec::new();
    for operation in &run.history.operations {
        let bin = (operation.start_ns / bin_ns).min(BINS_MAX + 1) as usize;
        if bin >= bins.len() {
            bins.resize(bin + 1, 0);
        }
        bins[bin] += 1;
    }
    for (bin, count) in (0..).zip(bins.iter().chain([&0])) {
        let per_second = *count as f64 / (bin_ns as f64 / 1e9);
        put(trace, "operations per second", bin * bin_ns, per_second)?;
    }
    Ok(())
}

fn nodes_up<W: Write>(run: &Run<'_>, trace: &mut Trace<'_, W>) -> io::Result<()> {
    let nodes = &run.history.nodes;
    if nodes.is_empty() {
        return Ok(());
    }
    let mut changes: Vec<(u64, bool, &str)> = Vec::new();
    for span in &run.coverage.faults {
        // A paused node is still up.
        let is_pause = matches!(span.fault, Fault::Pause { .. });
        let Some((start, end)) = span.active_ns(run.history.end_ns()).filter(|_| !is_pause) else {
            continue;
        };
        for node in span.fault.stopped().iter().filter(|node| nodes.contains(node)) {
            changes.extend([(start, true, node.as_str()), (end, false, node.as_str())]);
        }
    }
    changes.sort_unstable();
    // For each node, the number of active faults that stop it.
    let mut stops: HashMap<&str, i64> = HashMap::new();
    put(trace, "nodes up", 0, nodes.len() as f64)?;
    for (at_ns, is_stop, node) in changes {
        *stops.entry(node).or_default() += if is_stop { 1 } else { -1 };
        let down = stops.values().filter(|stops| **stops > 0).count();
        put(trace, "nodes up", at_ns, (nodes.len() - down) as f64)?;
    }
    Ok(())
}

fn unknown_outcomes<W: Write>(run: &Run<'_>, trace: &mut Trace<'_, W>) -> io::Result<()> {
    let operations = run.history.operations.iter();
    let unknown = operations.filter(|operation| operation.outcome == Outcome::Info);
    let mut starts_ns: Vec<u64> = unknown.map(|operation| operation.start_ns).collect();
    starts_ns.sort_unstable();
    put(trace, "unknown outcomes", 0, 0.0)?;
    for (number, start_ns) in (1u32..).zip(starts_ns) {
        put(trace, "unknown outcomes", start_ns, f64::from(number))?;
    }
    Ok(())
}
