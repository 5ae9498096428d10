//! Runs the search on simulated nodes, for `measure.py --simulated`.
//!
//! Reads one [`Job`] from each line of its input, and prints one result. With an argument, it lists the planted bugs.

#![expect(clippy::unwrap_used, dead_code, reason = "the simulators belong to the tests")]

#[path = "../../tests/logs"]
mod logs {
    pub mod cluster;
    pub mod multi_paxos;
    pub mod raft;
    pub mod registers;
    pub mod run;
    pub mod styles;
}

#[path = "../../tests/simulated"]
mod decrees {
    pub mod cluster;
    mod node;
    mod proposer;
    pub mod style;
    mod wire;
}

mod mutant;

use decrees::style::{Bug, Style};
use logs::cluster::{Cluster, Replica};
use logs::styles::{self, Setup};
use serde::Deserialize;
use serde_json::{Value, json};
use steps::{Fate, Finding, Options, Search, Stepper, Trace};

/// The work of starting all nodes and of a restart, in steps.
const START_WORK: usize = 25;
const RESTART_WORK: usize = 14;

#[derive(Deserialize)]
struct Job {
    subject: Subject,
    seed: u64,
    /// The search ends at the first of these limits.
    rounds: usize,
    work: usize,
    left_out: Vec<String>,
}

#[derive(Deserialize)]
#[serde(untagged)]
enum Subject {
    Planted(String),
    Mutant(mutant::Mutant),
}

fn planted_logs() -> impl Iterator<Item = (String, Setup)> {
    let others = [
        styles::CALLS_IN_TURN,
        styles::SILENT_RIVALS,
        styles::EARLY_LEADER,
        styles::DEADLINES,
        styles::SINGLE_PRE_VOTE,
        styles::RANKED,
        styles::SERVES_LATE,
        styles::OPERATED,
    ];
    let all = styles::STYLES.into_iter().chain(styles::HABITS).chain(others);
    all.flat_map(Setup::with_bugs)
        .map(|it| (format!("logs/{}/{}", it.name, it.bug), it))
}

fn planted_decrees() -> impl Iterator<Item = (String, Style, Bug)> {
    decrees::style::STYLES.into_iter().flat_map(|style| {
        let bugs = decrees::style::BUGS
            .into_iter()
            .filter(move |&bug| style.admits(bug));
        bugs.map(move |bug| (format!("decrees/{}/{bug:?}", style.name), style, bug))
    })
}

impl Job {
    fn run(&self) -> Value {
        let name = match &self.subject {
            Subject::Planted(name) => name,
            Subject::Mutant(mutant) => {
                let (setup, options) = mutant.load();
                return self.search_replicas::<mutant::Node>(setup, options);
            }
        };
        match planted_logs().find(|it| it.0 == *name) {
            Some((_, setup)) if setup.is_raft => {
                self.search_replicas::<logs::raft::Raft>(setup, logs::run::options(setup))
            }
            Some((_, setup)) => {
                self.search_replicas::<logs::multi_paxos::MultiPaxos>(setup, logs::run::options(setup))
            }
            None => {
                let (_, style, bug) = planted_decrees().find(|it| it.0 == *name).unwrap();
                let mut cluster = decrees::cluster::Cluster::new(style, Some(bug), self.seed);
                let options = self.reduce(cluster.search_options(style.needs_power_failure(bug)));
                self.search(&mut cluster, options, Finding::Violation)
            }
        }
    }

    fn reduce(&self, options: Options) -> Options {
        Options {
            left_out: self.left_out.clone(),
            ..options
        }
    }

    fn search_replicas<R: Replica>(&self, setup: Setup, options: Options) -> Value {
        let (mut cluster, options) = (
            Cluster::<R>::new(setup, self.seed, i64::MAX),
            self.reduce(options),
        );
        cluster.options = options.clone();
        // Some deep bugs only stall or crash.
        self.search(
            &mut cluster,
            options,
            if setup.has_operator {
                Finding::Stall
            } else {
                Finding::Violation
            },
        )
    }

    fn search(&self, cluster: &mut impl Stepper, options: Options, least: Finding) -> Value {
        let mut search = Search::new(options, self.seed);
        let (mut rounds, mut work, mut is_found) = (0, 0, false);
        while !is_found && rounds < self.rounds && work < self.work {
            search.run_round(cluster).unwrap();
            (rounds, work) = (rounds + 1, work + work_of(cluster.trace()));
            is_found = cluster.trace().finding() >= Some(least);
            if cluster.trace().has_finding() {
                search.end_progress_checks();
            }
        }
        json!({ "is_found": is_found, "rounds": rounds, "work": work, "rules": search.coverage() })
    }
}

/// A fill is one step, but has many calls and deliveries.
fn work_of(trace: &Trace) -> usize {
    let steps = || 0..trace.steps.len();
    START_WORK
        + RESTART_WORK * steps().filter(|&step| trace.is_restart(step)).count()
        + steps().filter(|&step| trace.delivered(step).is_none()).count()
        + trace
            .messages
            .iter()
            .filter(|it| matches!(it.fate, Fate::Delivered(_)))
            .count()
        + trace.calls.len()
}

fn main() {
    if std::env::args().len() > 1 {
        let names = planted_logs()
            .map(|it| it.0)
            .chain(planted_decrees().map(|it| it.0));
        return names.for_each(|name| println!("{name}"));
    }
    for line in std::io::stdin().lines() {
        println!("{}", serde_json::from_str::<Job>(&line.unwrap()).unwrap().run());
    }
}
