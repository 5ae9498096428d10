//! Says whether a test of a decree or a register will have stepped rounds, and what their search recognises.

use super::Target;
use super::report::{Evidence, Report};
use super::session::Workload;
use super::testbed::Testbed;
use crate::plan::Plan;
use crate::plan::config::{Origin, RunConfig, StepsChoice};
use crate::plan::stepping::fallback;
use crate::recorder::Recorder;
use crate::run::stepped::{Trial, trial};
use anyhow::{Context, Result};
use checker::Model;
use results::text::visible;
use std::sync::Arc;
use tokio::sync::mpsc;

/// Plays a few stepped rounds, which deletes the data of the nodes. A system that cannot be stepped fails no check.
pub fn check(target: &Target, testbed: &Testbed, report: &mut Report) {
    let primary = target.system.node.primary.as_ref();
    let is_decree = |it: &&Workload| it.kind.model == Model::Decree;
    let is_store = |it: &&Workload| {
        ["register", "cas-register"].contains(&it.kind.name)
            && !(it.is_keyless || it.may_be_stale || primary.is_some_and(|primary| primary.is_fixed))
    };
    let workloads = || target.workloads.iter();
    let workload = workloads().find(is_decree).or_else(|| workloads().find(is_store));
    let Some(workload) = workload.filter(|_| target.nodes.len() > 1 && target.system.steps != Some(false))
    else {
        return;
    };
    report.heading("stepped rounds");
    if is_decree(&workload) && !workload.is_keyless && primary.is_some() {
        return report.note(&fallback(
            "the system has keys and a primary; --steps on adds them",
        ));
    }
    match tokio::task::block_in_place(|| play(target, testbed, workload)) {
        Ok(trial) => describe(&trial, report),
        Err(obstacle) => report.note(&fallback(&visible(&format!("{obstacle:#}"), 300))),
    }
}

fn play(target: &Target, testbed: &Testbed, workload: &Workload) -> Result<Trial> {
    let mut config = RunConfig {
        workload: Some(workload.name.clone()),
        nodes: target.nodes.clone(),
        steps: StepsChoice::Only,
        ..target.run.clone()
    };
    if !target.system.has_fixed_nodes() {
        config.origins.insert("nodes".to_owned(), Origin::CommandLine);
    }
    // A program without stable storage would end the search at its first crash.
    config.nemesis.packages.retain(|package| package.kind() != "kill");
    let mut plan = Plan::new(config, testbed.cluster.network().backend())?;
    // The programs of a built-in system are in the doctor's directory.
    (plan.system, plan.operations) = (target.system.clone(), Arc::clone(&workload.operations));
    let dir = testbed.dir.join("stepped");
    std::fs::create_dir_all(&dir).with_context(|| format!("cannot create {}", dir.display()))?;
    let header = plan.header(&plan.run_info(None, jiff::Timestamp::now()));
    let (promises, notes) = (
        (plan.history_promises(), plan.history_setup()),
        mpsc::unbounded_channel().0,
    );
    let recorder = Recorder::create(
        &dir.join("history.jsonl"),
        &header,
        promises,
        testbed.epoch,
        notes,
    );
    let recorder = recorder.context("cannot record the operations")?;
    trial(&plan, &testbed.cluster, &Arc::new(recorder), dir.join("clients"))
}

fn describe(trial: &Trial, report: &mut Report) {
    let search = &trial.report;
    report.pass("the nodes become idle with held messages and stopped clocks");
    let summary = visible(&search.summary(), 300);
    if trial.has_finding {
        report.note("a stepped round has already ended in a violation or a crash; `harness test` shows it");
    } else if let Some(shortfall) = search.shortfall() {
        let reason = fallback(&search.explain(shortfall));
        // Many stores have no leader that could change.
        return match search.log {
            Some(_) => report.note(&reason),
            None => report.warn(&reason, &Evidence::default()),
        };
    }
    if search.protocol.is_some() || search.log.is_some_and(|log| log.leader_changes > 0) {
        report.pass(&format!("the search can aim: {summary}"));
    } else if !trial.has_finding {
        report.note("the search has not recognised the two phases of Paxos, so it will take random steps");
    }
}
