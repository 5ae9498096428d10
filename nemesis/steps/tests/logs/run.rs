//! One search on a simulated system.

use super::cluster::{Cluster, Replica};
use super::styles::Setup;
use super::{multi_paxos, raft};
use steps::{Options, Quorums, RequestKind, Search, SearchReport, StepFile, Stepper, Store, Trace};

/// The work of the stepped part of a default minute, and of shrinking. See [`Cluster::budget`].
pub const SEARCH_BUDGET: i64 = 14_000;
/// Deep bugs get the work of about 250 rounds.
const DEEP_BUDGET: i64 = 150_000;
const SHRINK_BUDGET: i64 = 7000;

/// The result of a search.
pub struct Run {
    pub report: SearchReport,
    /// The round that ended in a stall.
    pub stall: Option<Trace>,
    /// The work until a violation, or until any finding of a deep bug. `None` without one.
    pub cost: Option<i64>,
    /// The last round, or the shrunk round.
    pub trace: Trace,
    /// Whether the step file of the trace has the finding.
    pub replays: bool,
}

pub fn options(setup: Setup) -> Options {
    let nodes = Vec::from_iter(0..setup.nodes);
    let request = |name: &str, names_member| RequestKind {
        name: name.to_owned(),
        names_member,
    };
    let (requests, removable) = if setup.has_operator {
        (
            vec![request("snapshot", false), request("transfer", true)],
            nodes.clone(),
        )
    } else {
        Default::default()
    };
    Options {
        requests,
        removable,
        store: Some(Store::Registers { has_cas: true }),
        proposers: nodes.clone(),
        readers: nodes.clone(),
        learners: Vec::new(),
        quorums: Some(Quorums {
            roles: vec![(nodes.clone(), setup.nodes / 2 + 1)],
            must_reconnect: true,
            ..Quorums::default()
        }),
        crashable: nodes,
        proposals_start_nodes: false,
        nodes_propose_unasked: false,
        may_reset: true,
        may_duplicate: true,
        may_kill: true,
        may_cut_power: setup.bug.contains("sync"),
        ..Options::default()
    }
}

pub fn run(setup: Setup, seed: u64, shrinks: bool) -> Run {
    if setup.is_raft {
        run_on::<raft::Raft>(setup, seed, shrinks)
    } else {
        run_on::<multi_paxos::MultiPaxos>(setup, seed, shrinks)
    }
}

pub fn run_on<R: Replica>(setup: Setup, seed: u64, shrinks: bool) -> Run {
    let budget = if setup.has_operator {
        DEEP_BUDGET
    } else {
        SEARCH_BUDGET
    };
    let is_found = |trace: &Trace| trace.is_violation || setup.has_operator && trace.has_finding();
    let mut cluster = Cluster::<R>::new(setup, seed, budget);
    let mut search = Search::new(options(setup), seed);
    let mut stall = None;
    while search.run_round(&mut cluster).is_ok() && !is_found(cluster.trace()) {
        if cluster.trace().has_finding() {
            // As in a real run, a stall must not hide a wrong answer.
            stall = Some(cluster.trace().clone());
            search.end_liveness_checks();
        }
    }
    let mut run = Run {
        report: search.report(),
        stall,
        cost: is_found(cluster.trace()).then_some(budget - cluster.budget),
        trace: cluster.trace().clone(),
        replays: false,
    };
    if shrinks && run.cost.is_some() {
        (cluster.is_repeating, cluster.budget) = (true, SHRINK_BUDGET);
        run.trace = steps::shrink(&run.trace, &mut cluster);
        cluster.budget = SHRINK_BUDGET;
        let file = StepFile::from_json(&StepFile::from_trace(&run.trace).to_json()).unwrap();
        run.replays = steps::replay(&file, &mut cluster)
            .unwrap()
            .first_difference()
            .is_none()
            && cluster.trace().has_finding();
    }
    run
}
