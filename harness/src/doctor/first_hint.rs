//! The doctor's first hint for the system of a run in which no operation succeeded.

use super::missing_rules::MissingRules;
use super::testbed::Testbed;
use super::{Report, Request, Target, check_workloads, start_all};
use crate::plan::Plan;
use anyhow::{Context, Result};
use cluster::{Placement, Site};
use std::time::Duration;

/// The time that the new nodes get to serve requests, in addition to their failover time.
const RECOVERY_TIME: Duration = Duration::from_secs(1);

/// Checks the workload of a run on new nodes, without any output. The nodes of the run must be gone. `None` if the
/// checks give no hint, or the nodes are on other machines.
pub async fn first_hint(plan: &Plan, site: &Site) -> Result<Option<String>> {
    if !matches!(plan.placement, Placement::Local(_)) || plan.system.maelstrom.is_some() {
        return Ok(None);
    }
    let request = Request {
        system: plan.config.system.clone(),
        program: None,
        image: None,
        set: Vec::new(),
        workload: Some(plan.workload_name.clone()),
        node_count: u8::try_from(plan.nodes.len()).ok(),
        client_timeout: plan.config.client_timeout,
        recovery_time: RECOVERY_TIME,
        devices: Vec::new(),
    };
    let mut target = Target::of_system(plan.system.clone(), &request, &plan.placement)?;
    let directory = tempfile::Builder::new().prefix("harness-doctor-").tempdir();
    let directory = directory.context("cannot create a temporary directory for the nodes")?;
    target.unpack(directory.path())?;
    let mut testbed = Testbed::new(
        &target.system,
        &plan.nodes,
        &target,
        directory.path().join("nodes"),
        site,
    )?;
    let mut report = Report::silent();
    if start_all(&testbed, &mut report).await {
        check_workloads(&target, &mut testbed, &mut report, &mut MissingRules::default()).await?;
    }
    let socket_hint = testbed.socket_hint(&plan.operations);
    testbed.cluster.stop_all().await;
    Ok(socket_hint.or(report.into_first_hint()))
}
