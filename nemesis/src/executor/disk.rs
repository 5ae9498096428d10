//! Disk faults other than power failures, which are kills.

use super::{StepError, Task};
use descriptor::compile_pattern;
use disk::DiskFaultCounters;
use futures_util::future::join_all;
use history::fault::DiskEffect;
use history::{Fault, FaultStep};
use std::sync::Arc;
use tokio::time::Instant;

impl Task {
    /// Injects disk faults until `end`, then restarts the nodes that saw an error, because stopping is a
    /// correct reaction to a disk error.
    pub(super) async fn disks(&mut self, fault: &Fault, nodes: &[String], effect: DiskEffect, end: Instant) {
        let cluster = Arc::clone(&self.cluster);
        let files = match self.planned.files.as_deref().map(compile_pattern).transpose() {
            Ok(files) => files,
            Err(error) => return self.step(FaultStep::Failed, fault, None, Some(error.to_string())),
        };
        self.coordinator.block_starts(nodes);
        let mut installed = Vec::new();
        for node in nodes {
            match cluster
                .disk(node)
                .and_then(|disk| Ok((disk, disk.install(effect, files.as_ref())?)))
            {
                Ok((disk, id)) => installed.push((node, disk, id)),
                Err(reason) => {
                    for (_, disk, id) in installed {
                        // An unreachable host heals its own faults.
                        let _ = disk.heal(id);
                    }
                    self.coordinator.allow_starts(nodes);
                    return self.step(FaultStep::Failed, fault, None, Some(reason.to_string()));
                }
            }
        }
        let evidence = files.map(|files| format!("in files that match {files}"));
        self.step(FaultStep::Installed, fault, None, evidence);
        self.stopped_before(end).await;
        self.step(FaultStep::Healing, fault, None, None);
        let mut evidence = Vec::new();
        let mut affected = Vec::new();
        for (node, disk, id) in installed {
            // The fault is installed, so healing fails only if a host is lost, which ends the run.
            let counters = disk.heal(id).unwrap_or_default();
            evidence.push(format!("{node}: {}", describe(effect, &counters)));
            if counters.affected > 0 {
                affected.push(node.clone());
            }
        }
        self.coordinator.allow_starts(nodes);
        let took_effect = !affected.is_empty();
        let mut step = FaultStep::Healed;
        // After an error, a node may have stopped, which is correct if it cannot persist its state.
        if took_effect && !matches!(effect, DiskEffect::Slow { .. }) {
            match self.restart_affected(&affected).await {
                Ok(started) => evidence.push(started),
                Err(reason) => {
                    step = FaultStep::Failed;
                    evidence.push(reason.to_string());
                }
            }
        }
        self.step(step, fault, Some(took_effect), Some(evidence.join("; ")));
    }

    /// Kills the nodes that still run, then starts all of `nodes`. If another fault has stopped a node, first
    /// waits for that fault to end. Returns the evidence.
    async fn restart_affected(&self, nodes: &[String]) -> Result<String, StepError> {
        join_all(nodes.iter().map(|node| async move {
            self.coordinator.claim_when_free(node).await;
            // An error means that the node has already exited.
            let _ = self.cluster.kill(node).await;
        }))
        .await;
        let started = self.coordinator.start(&self.cluster, nodes, None).await;
        nodes.iter().for_each(|node| self.coordinator.release(node));
        started
    }
}

fn describe(effect: DiskEffect, counters: &DiskFaultCounters) -> String {
    let DiskFaultCounters { seen, affected, .. } = counters;
    match effect {
        DiskEffect::Slow { .. } => format!(
            "{affected} of {seen} requests delayed by {} ms in total",
            counters.delayed.as_millis()
        ),
        DiskEffect::Full => format!("{affected} of {seen} requests failed with ENOSPC"),
        DiskEffect::SyncError { .. } | DiskEffect::WriteError { .. } | DiskEffect::ReadError { .. } => {
            format!("{affected} of {seen} requests failed with EIO")
        }
        DiskEffect::OpenError { .. } => format!("{affected} of {seen} opens failed with ENFILE"),
        DiskEffect::FlipBits { .. } => format!("{affected} of {seen} reads returned flipped bits"),
        DiskEffect::StaleBlocks { .. } => format!("{affected} of {seen} reads returned old blocks"),
    }
}
