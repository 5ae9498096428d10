//! Measures the search on the simulated systems of the tests.
//!
//! `rates logs|decrees [SEEDS] [FILTER] [finds|sizes|stories]`
//!
//! `SEEDS` is a range such as `1..11`. `FILTER` has parts of `STYLE/BUG`, separated by commas. `sizes` also shrinks each
//! finding, and `stories` prints its step file.

#![expect(clippy::unwrap_used, dead_code, reason = "the simulators belong to the tests")]

#[path = "../tests/logs"]
mod logs {
    mod cluster;
    mod multi_paxos;
    mod raft;
    mod registers;
    pub mod run;
    pub mod styles;
}

#[path = "../tests/simulated"]
mod decrees {
    pub mod cluster;
    mod node;
    mod proposer;
    pub mod style;
    mod wire;
}

use std::process::ExitCode;

use decrees::style::{Bug, Style};
use logs::styles::{
    CALLS_IN_TURN, DEADLINES, EARLY_LEADER, OPERATED, RANKED, SERVES_LATE, SILENT_RIVALS, SINGLE_PRE_VOTE,
    Setup,
};
use steps::{Script, Search, Stepper, Trace};

/// About as many rounds as a default run has.
const DECREE_ROUNDS: usize = 100;

enum Subject {
    Log(Setup),
    Decree(Style, Bug),
}

impl Subject {
    fn all(kind: &str) -> Option<Vec<Subject>> {
        let with_bugs = |style: Style| {
            let bugs = decrees::style::BUGS
                .into_iter()
                .filter(move |&bug| style.admits(bug));
            bugs.map(move |bug| Subject::Decree(style, bug))
        };
        match kind {
            "logs" => Some(
                logs::styles::STYLES
                    .into_iter()
                    .chain(logs::styles::HABITS)
                    .chain([
                        CALLS_IN_TURN,
                        SILENT_RIVALS,
                        EARLY_LEADER,
                        DEADLINES,
                        SINGLE_PRE_VOTE,
                        RANKED,
                        SERVES_LATE,
                        OPERATED,
                    ])
                    .flat_map(Setup::with_bugs)
                    .map(Subject::Log)
                    .collect(),
            ),
            "decrees" => Some(decrees::style::STYLES.into_iter().flat_map(with_bugs).collect()),
            _ => None,
        }
    }

    fn name(&self) -> String {
        match self {
            Subject::Log(setup) => format!("{}/{}", setup.name, setup.bug),
            Subject::Decree(style, bug) => format!("{}/{bug:?}", style.name),
        }
    }

    /// The number and the trace of the round with a violation.
    fn find(&self, seed: u64, shrinks: bool) -> Option<(usize, Trace)> {
        match *self {
            Subject::Log(setup) => {
                let run = logs::run::run(setup, seed, shrinks);
                run.cost.map(|_| (run.report.rounds, run.trace))
            }
            Subject::Decree(style, bug) => {
                let mut cluster = decrees::cluster::Cluster::new(style, Some(bug), seed);
                let mut search = Search::new(cluster.search_options(style.needs_power_failure(bug)), seed);
                let round = (1..=DECREE_ROUNDS)
                    .find(|_| search.run_round(&mut cluster).is_ok() && cluster.trace().is_violation)?;
                let trace = cluster.trace().clone();
                Some((
                    round,
                    if shrinks {
                        steps::shrink(&trace, &mut cluster)
                    } else {
                        trace
                    },
                ))
            }
        }
    }
}

fn main() -> ExitCode {
    let argument = |position, default: &str| std::env::args().nth(position).unwrap_or(default.to_owned());
    let (seeds, filter, mode) = (argument(2, "1..11"), argument(3, ""), argument(4, "finds"));
    let seeds = seeds
        .split_once("..")
        .and_then(|(first, end)| Some(first.parse::<u64>().ok()?..end.parse().ok()?));
    let (Some(mut subjects), Some(seeds), "finds" | "sizes" | "stories") =
        (Subject::all(&argument(1, "")), seeds, mode.as_str())
    else {
        eprintln!("usage: rates logs|decrees [FIRST_SEED..END] [STYLE/BUG,...] [finds|sizes|stories]");
        return ExitCode::FAILURE;
    };
    subjects.retain(|subject| filter.split(',').any(|part| subject.name().contains(part)));
    let (mut total, runs) = (0, seeds.clone().count());
    for subject in &subjects {
        let finds = Vec::from_iter(
            seeds
                .clone()
                .filter_map(|seed| subject.find(seed, mode != "finds")),
        );
        let round = median(finds.iter().map(|(round, _)| *round));
        let steps = median(finds.iter().map(|(_, trace)| trace.steps.len()));
        println!(
            "{:40} {:3} of {runs}; medians: round {round:3}, {steps:3} steps",
            subject.name(),
            finds.len()
        );
        for (_, trace) in finds.iter().filter(|_| mode == "stories") {
            println!("{}", Script::from_trace(trace).to_json());
        }
        total += finds.len();
    }
    println!("{total} of {}", runs * subjects.len());
    ExitCode::SUCCESS
}

fn median(numbers: impl Iterator<Item = usize>) -> usize {
    let mut numbers = Vec::from_iter(numbers);
    numbers.sort_unstable();
    numbers.get(numbers.len() / 2).copied().unwrap_or(0)
}
