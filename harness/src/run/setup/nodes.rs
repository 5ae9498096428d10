//! Creates a cluster for a plan, and connects it to a recorder.

use crate::plan::{Mode, Plan};
use crate::process;
use crate::recorder::Recorder;
use anyhow::Result;
use cluster::{ClockScope, Cluster, ClusterSpec, Site};
use descriptor::System;
use history::exit::ExitRecord;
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
        addressing: plan.addressing,
    })?;
    if let Some(latency) = plan.config.latency {
        let latency = plan.config.latency_dist.with_mean(latency);
        cluster.network().delay_servers(&latency)?;
    }
    if plan.mode == Mode::Rounds {
        cluster.allow_finishing(plan.operations.only_observe());
    }
    Ok(cluster)
}

pub fn record_exits(cluster: &Arc<Cluster>, recorder: &Arc<Recorder>) -> JoinHandle<()> {
    let (mut exits, mut failed_restarts) = (cluster.exits(), cluster.failed_restarts());
    let (recorder, cluster) = (Arc::clone(recorder), Arc::downgrade(cluster));
    tokio::spawn(async move {
        loop {
            tokio::select! {
                Some(exit) = exits.recv() => {
                    let may_be_finished = cluster.upgrade().is_some_and(|it| it.may_be_finished(&exit));
                    let record = ExitRecord::new(&exit.node, Some(exit.status), false, &exit.stderr);
                    if may_be_finished {
                        recorder.defer_exit(exit.at_ns, record);
                    } else {
                        recorder.note_exit(record);
                    }
                }
                Some(exit) = failed_restarts.recv() => recorder.note_failed_restart(exit),
                else => break,
            }
        }
    })
}
