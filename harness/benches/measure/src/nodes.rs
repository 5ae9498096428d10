//! `measure nodes`: throughput and latency of the built-in Paxos, and its bottleneck.
//!
//! Each measurement starts real node processes on loopback. Closed-loop clients propose values, each for a
//! separate set of decrees (consensus instances). The nodes' counters, their CPU time, and the disk speed
//! measured right afterwards show the bottleneck. Compared systems take turns, so that other load on the
//! machine affects all of them.
//!
//! Read next: [`processes`] for the processes, [`load`] for the clients, [`disk`] and [`usage`] for the limits,
//! [`document`] for the results.

mod disk;
mod document;
mod load;
pub mod options;
mod processes;
mod system;
mod text;
mod usage;

use crate::stop::Stop;
use crate::{json, refuse};
use anyhow::{Context, Result, anyhow};
use document::{Comparison, Document, Measurement, Setup};
use load::Load;
use options::{BenchFormat, BenchOptions, BenchSystem};
use processes::Nodes;
use results::Store;
use std::path::Path;
use std::time::Duration;
use usage::Snapshot;

/// Time limit of each of the two disk measurements.
const DISK_TIME_MAX: Duration = Duration::from_secs(1);

pub async fn run(harness: &Path, options: &BenchOptions, mut stop: Stop) -> Result<u8> {
    if options.against == Some(options.system) {
        let name = options.system.name();
        return Ok(refuse(&anyhow!(
            "--against {name}: {name} cannot be compared with itself"
        )));
    }
    // Dropping the measurement stops the nodes and deletes their data.
    let document = tokio::select! {
        document = measure_all(harness, options) => document?,
        code = stop.wait() => return Ok(code),
    };
    match options.format {
        BenchFormat::Human => print!("{}", text::human(&document)),
        BenchFormat::Json => print!("{}", json(&document)),
    }
    Ok(0)
}

async fn measure_all(harness: &Path, options: &BenchOptions) -> Result<Document> {
    let systems: Vec<BenchSystem> = std::iter::once(options.system).chain(options.against).collect();
    for system in &systems {
        system::find(*system, harness)?;
    }
    let scratch = Store::at(&options.store).create_scratch("bench")?;
    let directory = scratch.path();
    let mut document = Document::new(options, disk::file_system(directory)?);
    if let Some(warning) = document.file_system.warning() {
        eprintln!("warning: {warning}");
    }
    for node_count in &options.node_count {
        for round in 1..=document.rounds {
            for system in &systems {
                let measurement = measure(harness, options, *system, *node_count, round, directory).await?;
                eprintln!("{}", text::line(&measurement));
                document.measurements.push(measurement);
            }
        }
    }
    if let Some(against) = options.against {
        let compare =
            |node_count: &u8| Comparison::new(&document.measurements, *node_count, options.system, against);
        document.comparisons = options.node_count.iter().map(compare).collect();
    }
    Ok(document)
}

async fn measure(
    harness: &Path,
    options: &BenchOptions,
    system: BenchSystem,
    node_count: u8,
    round: u16,
    directory: &Path,
) -> Result<Measurement> {
    let mut nodes = Nodes::start(harness, system, node_count, directory)
        .with_context(|| format!("cannot start {}", system.name()))?;
    nodes.wait_until_ready().await?;
    let load = Load::start(system, &nodes.client_addresses(), options.clients);
    tokio::time::sleep(options.warm_up).await;
    let before = Snapshot::take(&nodes).await?;
    let load = load.start_counting();
    tokio::time::sleep(options.time_limit).await;
    let time = load.stop_counting();
    let after = Snapshot::take(&nodes).await?;
    let stats = load.finish(time).await?;
    nodes.check_alive()?;
    let version = nodes.version().await;
    // The disk is measured after the nodes have stopped, in the same directory and with writes of the same
    // size.
    let data = nodes.stop();
    let usage = after.since(&before);
    let sync_bytes = usage.sync_bytes().unwrap_or(disk::USUAL_BYTES);
    let time = DISK_TIME_MAX.min(options.time_limit / 2);
    let disk = tokio::task::block_in_place(|| disk::measure(data.path(), sync_bytes, node_count, time))?;
    let setup = Setup {
        system,
        version,
        node_count,
        round,
    };
    Ok(Measurement::new(setup, options.clients, stats, &usage, disk))
}
