//! Human-readable results: a line after each measurement, and tables at the end.

use super::document::{Bound, Document, Measurement};
use crate::table::for_terminal;
use std::collections::BTreeSet;

/// Maximum width of the tables, in columns.
const WIDTH: u16 = 120;

pub fn line(measured: &Measurement) -> String {
    let errors = match (&measured.first_error, measured.errors) {
        (Some(first), count @ 1..) => format!(", {count} errors ({first})"),
        _ => String::new(),
    };
    format!(
        "{}, {} nodes, round {}: {:.0} decrees/s, p50 {:.2} ms, p99 {:.2} ms{errors}",
        measured.system,
        measured.node_count,
        measured.round,
        measured.decrees_per_s,
        measured.latency_ms.p50,
        measured.latency_ms.p99
    )
}

pub fn human(document: &Document) -> String {
    let mut text = format!(
        " BENCH  {} clients in closed loops, {} s after {} s of warm-up; data on {}\n\n",
        document.clients, document.time_limit_s, document.warm_up_s, document.file_system.kind
    );
    text += &document
        .file_system
        .warning()
        .map_or_else(String::new, |warning| format!(" WARNING: {warning}\n\n"));
    text += &speed(&document.measurements);
    text += "\n Disk: every decree waits for consecutive syncs (Paxos: promise, acceptance; etcd: log entry). The limit is\n \
             clients / (consecutive syncs x time of a sync), if each sync has the records of all clients. The time was\n \
             measured on this disk right afterwards, with as many concurrent writers as there are nodes.\n\n";
    text += &disk(&document.measurements);
    text += "\n Processors: the limit assumes that nodes and clients have all processors to themselves, with the same CPU\n \
             time per decree.\n\n";
    text += &processors(&document.measurements);
    text += "\n";
    let bottlenecks: BTreeSet<String> = document.measurements.iter().map(bottleneck).collect();
    text.extend(bottlenecks.iter().map(|line| format!(" {line}\n")));
    for compared in &document.comparisons {
        let ratios: Vec<String> = compared
            .ratios
            .iter()
            .map(|ratio| format!("{ratio:.2}"))
            .collect();
        text += &format!(
            "\n {} nodes: the throughput of {} is {:.2} times that of {} (median of {})\n",
            compared.node_count,
            compared.system,
            compared.median,
            compared.against,
            ratios.join(", ")
        );
    }
    text
}

fn speed(measurements: &[Measurement]) -> String {
    let header = [
        "system",
        "nodes",
        "round",
        "decrees/s",
        "p50 ms",
        "p90 ms",
        "p99 ms",
        "max ms",
        "errors",
    ];
    let row = |measured: &Measurement| {
        let latency = measured.latency_ms;
        let mut row = key_cells(measured);
        row.push(format!("{:.0}", measured.decrees_per_s));
        row.extend([latency.p50, latency.p90, latency.p99, latency.max].map(|ms| format!("{ms:.2}")));
        row.push(measured.errors.to_string());
        row
    };
    for_terminal(&header, measurements.iter().map(row), 1..header.len(), WIDTH)
}

fn disk(measurements: &[Measurement]) -> String {
    let header = [
        "system",
        "nodes",
        "round",
        "syncs per decree",
        "bytes per sync",
        "ms per sync",
        "log busy",
        "disk alone",
        "disk shared",
        "limit",
        "reached",
    ];
    let row = |measured: &Measurement| {
        let mut row = key_cells(measured);
        row.push(format!("{:.2}", measured.log.syncs_per_decree));
        row.push(
            measured
                .log
                .bytes_per_sync
                .map_or("?".to_owned(), |bytes| format!("{bytes:.0}")),
        );
        row.push(format!("{:.2}", measured.log.sync_ms));
        row.push(percent(measured.log.busy));
        row.push(format!("{:.0}/s", measured.disk.alone_per_s));
        row.push(format!("{:.0}/s", measured.disk.side_by_side_per_s));
        row.push(format!("{:.0}/s", measured.limits.sync_decrees_per_s));
        row.push(percent(measured.limits.sync_ratio));
        row
    };
    for_terminal(&header, measurements.iter().map(row), 1..header.len(), WIDTH)
}

fn processors(measurements: &[Measurement]) -> String {
    let header = [
        "system",
        "nodes",
        "round",
        "nodes",
        "clients",
        "limit",
        "reached",
        "other load",
    ];
    let row = |measured: &Measurement| {
        let mut row = key_cells(measured);
        row.push(format!("{:.0} µs/decree", measured.processor.nodes_us_per_decree));
        row.push(format!(
            "{:.0} µs/decree",
            measured.processor.clients_us_per_decree
        ));
        row.push(format!("{:.0}/s", measured.limits.processor_decrees_per_s));
        row.push(percent(measured.limits.processor_ratio));
        row.push(percent(measured.processor.busy_others));
        row
    };
    for_terminal(&header, measurements.iter().map(row), 1..header.len(), WIDTH)
}

fn key_cells(measured: &Measurement) -> Vec<String> {
    vec![
        measured.system.clone(),
        measured.node_count.to_string(),
        measured.round.to_string(),
    ]
}

fn percent(part: f64) -> String {
    format!("{:.1} %", part * 100.0)
}

fn bottleneck(measured: &Measurement) -> String {
    let name = format!("{}, {} nodes:", measured.system, measured.node_count);
    match measured.limits.bound_by {
        Bound::Processor => format!("{name} the processors are the bottleneck, not the disk."),
        Bound::Sync => format!("{name} the disk is the bottleneck: the logs sync all the time."),
        Bound::Neither => {
            format!(
                "{name} neither disk nor processors are saturated; more clients would increase the throughput."
            )
        }
    }
}
