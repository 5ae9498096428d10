//! Advice about the load: the clients, rate and timeout that fit the measured latency and throughput.

use super::causes::Dominant;
use super::options::{Flag, round_down, round_up};
use super::{AdviceRow, Run};
use crate::text::{counted, seconds, took};
use evidence::misses::TIMEOUT_MARGIN;
use history::Operation;

/// The share of the measured throughput to ask for.
const UTILISATION: f64 = 0.8;
/// Enough clients for operations to overlap.
const CLIENTS_MIN: f64 = 4.0;
/// Enough operations for every function to be called.
const OPERATIONS_MIN: f64 = 100.0;

fn latency_s(operation: &Operation) -> f64 {
    seconds(operation.known_end_ns().saturating_sub(operation.start_ns))
}

/// The highest number of successes within a second.
fn throughput(run: &Run<'_>) -> f64 {
    let mut ends: Vec<u64> = run.successes().map(Operation::known_end_ns).collect();
    ends.sort_unstable();
    let within_second =
        |(first, end_ns): (usize, &u64)| ends.partition_point(|it| *it < end_ns + 1_000_000_000) - first;
    ends.iter().enumerate().map(within_second).max().unwrap_or(1) as f64
}

/// The load at which operations that have timed out would succeed.
pub fn for_overload(run: &Run<'_>, timeouts: &Dominant<'_>) -> Option<AdviceRow> {
    let options = &run.options;
    let (clients, timeout_s) = (
        options.value(Flag::CONCURRENCY)?,
        options.value(Flag::CLIENT_TIMEOUT)?,
    );
    let nodes = run.history.nodes.len().max(1) as f64;
    let fewest = (CLIENTS_MIN / nodes).ceil() * nodes;
    // The clients of a round wait for each other.
    let least = if run.history.setup.rounds {
        clients
    } else {
        fewest.min(clients)
    };
    let timed_out = format!("{} timed out after {}", timeouts.share(run), took(timeout_s));
    if !timeouts.has_worked(run) {
        // Nothing shows how long these operations need.
        let longer_s = round_up((10.0 * timeout_s).max(2.0));
        let flags = options.set(&[(Flag::CONCURRENCY, least), (Flag::CLIENT_TIMEOUT, longer_s)])?;
        let remedy = format!("{flags}; if operations still time out, {}", options.inspection());
        return Some(AdviceRow::new("overload", timed_out + ".", remedy));
    }
    let mut latencies: Vec<f64> = run.successes().map(latency_s).collect();
    latencies.sort_by(f64::total_cmp);
    let percentile = |percent: usize| latencies.get(latencies.len() * percent / 100).copied();
    let (fastest_s, median_s) = (percentile(5)?, percentile(50)?);
    let per_second = throughput(run);
    // By Little's law, a client waits for the operations of all other clients.
    let fitting = (per_second * timeout_s / TIMEOUT_MARGIN).min(clients / 2.0);
    let fewer = ((fitting / nodes).floor() * nodes).max(least);
    let needed_s = TIMEOUT_MARGIN * (fewer / per_second).max(fastest_s);
    // Timeouts hide the slowest operations, so the timeout grows unless much load goes away.
    let needed_s = if fewer * 4.0 > clients {
        needed_s.max(TIMEOUT_MARGIN * timeout_s)
    } else {
        needed_s
    };
    let rate = round_down(UTILISATION * per_second);
    let limit = options.value(Flag::RATE).filter(|now| *now > 0.0);
    let longer_s = if needed_s > timeout_s {
        round_up(needed_s)
    } else {
        timeout_s
    };
    let flags = options.set(&[
        (Flag::CONCURRENCY, fewer),
        (Flag::RATE, limit.map_or(rate, |now| now.min(rate))),
        (Flag::CLIENT_TIMEOUT, longer_s),
    ])?;
    let finding = format!(
        "{timed_out}. At most {per_second} a second succeeded, with a median latency of {}.",
        took(median_s)
    );
    Some(AdviceRow::new("overload", finding, flags))
}

/// The load at which enough operations meet on one object.
pub fn for_overlap(run: &Run<'_>) -> Option<AdviceRow> {
    let options = &run.options;
    let operations = run
        .history
        .operations
        .iter()
        .filter(|it| run.is_in_main_phase(it));
    let busy_s: f64 = operations.map(latency_s).sum();
    let mean_s = busy_s / run.coverage.main.total().max(1) as f64;
    let (clients, rate) = (options.value(Flag::CONCURRENCY)?, options.value(Flag::RATE)?);
    let in_flight = busy_s / run.results.duration_s.max(f64::EPSILON);
    let enough = clients.max(CLIENTS_MIN).max(2.0 * run.history.nodes.len() as f64);
    // One operation in flight half of the time, on one of two keys, overlaps about every fourth other one.
    let needed_rate = round_up(0.5 / mean_s.max(1e-4));
    let flags = options.set(&[
        (Flag::CONCURRENCY, enough),
        (Flag::RATE, if rate > 0.0 { rate.max(needed_rate) } else { rate }),
        (Flag::KEY_COUNT, options.value(Flag::KEY_COUNT)?.min(2.0)),
    ])?;
    let finding = format!("On average, {in_flight:.2} operations were in flight.");
    Some(AdviceRow::new("weak-load", finding, flags))
}

/// Advice for a main phase in which some function was never called.
pub fn for_too_few_operations(run: &Run<'_>) -> Option<AdviceRow> {
    let options = &run.options;
    let (rate, time_s) = (options.value(Flag::RATE)?, options.value(Flag::TIME_LIMIT)?);
    let is_rate_limited =
        rate > 0.0 && rate * time_s < OPERATIONS_MIN && options.has_effect(Flag::TIME_LIMIT);
    let faster = options.set(&[(Flag::RATE, round_up(OPERATIONS_MIN / time_s))]);
    let remedy = faster
        .filter(|_| is_rate_limited)
        .or_else(|| options.longer_run(1.0))?;
    let finding = format!(
        "The main phase had {}.",
        counted(run.coverage.main.total(), "operation")
    );
    Some(AdviceRow::new("too-few-operations", finding, remedy))
}
