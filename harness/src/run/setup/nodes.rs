//! Creates a cluster for a plan, and connects it to a recorder.

use crate::plan::Plan;
use crate::process;
use crate::recorder::Recorder;
use anyhow::Result;
use cluster::{ClockScope, Cluster, ClusterSpec, Site};
use descriptor::System;
use history::Note;
use nemesis::Journal;
use std::path::Path;
use std::sync::Arc;
use std::time::Instant;
use tokio::task::JoinHandle;

/// `system` has its programs in `dir`, the directory of the run. `clocks` are for timed faults.
pub fn create_cluster(
    plan: &Plan,
    system: System,
    dir: &Path,
    site: &Site,
    epoch: Instant,
    clocks: Option<ClockScope>,
) -> Result<Cluster> {
    let cluster = Cluster::new(ClusterSpec {
        system,
        nodes: plan.nodes.clone(),
        dir: dir.to_owned(),
        disks: plan.disks(),
        epoch,
        harness: process::program()?,
        seed: plan.seed,
        extra_args: plan.extra_args.clone(),
        clocks,
        site: site.clone(),
    })?;
    if let Some(latency) = plan.config.latency {
        let latency = plan.config.latency_dist.with_mean(latency);
        cluster.network().delay_servers(&latency)?;
    }
    Ok(cluster)
}

pub fn record_exits(cluster: &Arc<Cluster>, recorder: &Arc<Recorder>) -> JoinHandle<()> {
    let mut exits = cluster.exits();
    let recorder = Arc::clone(recorder);
    tokio::spawn(async move {
        while let Some(exit) = exits.recv().await {
            recorder.note(Note::Exit {
                node: exit.node,
                status: exit.status,
            });
        }
    })
}
