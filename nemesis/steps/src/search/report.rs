//! Fills the report of a search, and merges the reports of several clusters.

use history::search::{LogReport, ProgressReport, SearchReport};

use crate::search::coverage::Need;
use crate::search::merge::{Merge, merge_fields};
use crate::trace::Trace;

/// Adds a finished round to a report.
pub(crate) fn count_round(report: &mut SearchReport, trace: &Trace) {
    report.rounds += 1;
    report.rounds_with_messages += usize::from(trace.messages.iter().any(|m| m.from != m.to));
    report.rounds_compared += usize::from(trace.results() >= 2);
    for &node in &trace.spinning {
        *report
            .spinning_rounds
            .entry(trace.nodes[node].clone())
            .or_default() += 1;
    }
}

pub(crate) fn add_plan(
    report: &mut SearchReport,
    name: &str,
    obstacle: Option<Need>,
    is_reached: bool,
    is_played: bool,
) {
    let name = name.to_owned();
    match obstacle {
        Some(need) => drop(report.plans_skipped.insert(name, need.gap().reason)),
        None if is_reached => report.plans_reached.push(name),
        None if is_played => report.plans_missed.push(name),
        None => report.plans_not_played.push(name),
    }
}

impl Merge for SearchReport {
    fn merge(&mut self, before: &SearchReport, after: &SearchReport) {
        merge_fields!(self, before, after: rounds, rounds_with_messages, rounds_compared, spinning_rounds;
            except clusters, log, progress, has_too_many_stalls, ungrouped_findings, protocol, rules, plans_reached,
            plans_missed, plans_not_played, plans_skipped, contests, unstructured_rounds, restarts_without_data);
    }
}

impl Merge for LogReport {
    fn merge(&mut self, before: &LogReport, after: &LogReport) {
        merge_fields!(self, before, after: leader_changes, acknowledged_writes, writes_read_again, plans_begun;
            except is_leaderless, election_timeout_ms, response_time_ms);
    }
}

impl Merge for ProgressReport {
    fn merge(&mut self, before: &ProgressReport, after: &ProgressReport) {
        merge_fields!(self, before, after: passed, late, convergences, unproven_lags, undecided, excused);
    }
}
