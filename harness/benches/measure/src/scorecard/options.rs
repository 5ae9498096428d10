//! Options of `measure scorecard`.

use crate::parse_duration;
use anyhow::{Context, Result, bail};
use clap::{Parser, ValueEnum};
use std::path::PathBuf;
use std::time::Duration;

/// Options of `measure scorecard`.
#[derive(Clone, Debug, Parser)]
#[command(after_help = AFTER_HELP, after_long_help = format!("{TABLE_HELP}\n\n{AFTER_HELP}"))]
pub struct ScorecardOptions {
    /// Bugs to plant, separated by commas (see `harness list bugs`) [default: all]
    #[arg(long, value_name = "LIST", value_delimiter = ',', value_parser = parse_bug, help_heading = "Scope")]
    pub bugs: Vec<paxos::Bug>,

    /// Fault schedules to compare, separated by commas [default: default,classic,none]
    #[arg(long, value_name = "LIST", value_delimiter = ',', help_heading = "Scope")]
    pub schedules: Vec<ScheduleName>,

    /// Number of seeds, and so of runs, for each bug and schedule
    #[arg(
        long,
        value_name = "N",
        default_value_t = 5,
        value_parser = clap::value_parser!(u32).range(1..=10_000),
        help_heading = "Scope"
    )]
    pub seeds: u32,

    /// First seed; the others follow it. Repeats the same tests [default: random, printed]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(..=1 << 53), help_heading = "Scope")]
    pub seed: Option<u64>,

    /// Maximum length of the main phase: 60, 90s, 5m
    #[arg(long, value_name = "DUR", default_value = "60", value_parser = parse_duration, help_heading = "Each run")]
    pub time_limit: Duration,

    /// Faults of the schedule `own`, as in `harness test`; the only schedule unless --schedules
    /// names others
    #[arg(long, value_name = "LIST", help_heading = "Each run")]
    pub nemesis: Option<String>,

    /// Mean time between two changes of one kind of fault in the schedule `own`, as in `harness
    /// test`
    #[arg(long, value_name = "DUR", help_heading = "Each run")]
    pub nemesis_interval: Option<String>,

    /// Further options of `harness test`, such as `-- --rate 300`
    #[arg(last = true, value_name = "OPTIONS", help_heading = "Each run")]
    pub test_options: Vec<String>,

    /// Number of parallel runs; they slow each other down
    #[arg(short, long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u16).range(1..), help_heading = "Output")]
    pub jobs: u16,

    /// Directory of the stored runs; scorecards go to DIR/scorecards
    #[arg(long, value_name = "DIR", default_value = "store", help_heading = "Output")]
    pub store: PathBuf,

    /// Output format
    #[arg(long, default_value = "human", value_name = "KIND", help_heading = "Output")]
    pub format: ScorecardFormat,
}

fn parse_bug(name: &str) -> Result<paxos::Bug> {
    let bug = paxos::Bug::ALL.iter().find(|bug| bug.name() == name);
    bug.copied().context("unknown bug; see `harness list bugs`")
}

const TABLE_HELP: &str = "\
The table:
  median, worst  Time from the start of the main phase, or of a step file's run, to the last
                 response in the counterexample
  operations     Number of operations that had started by then
  under          Kinds of fault that were active at that response, or up to two seconds earlier
  no progress    The system stopped serving although a connected majority was up
  no recovery    Nodes did not come back after all faults were healed

A run without progress or without recovery counts as a find, with the whole main phase as its time.
Other unknown runs and errors count as neither found nor clean. A run is unknown if --time-limit is
shorter than the interval of its faults. Violations in the correct system come first, because they
are defects of the harness or of its Paxos.

All bugs and schedules get the same seeds. A busy machine finds bugs later, and so does --jobs.

store/scorecards/TIME-SEED/ keeps scorecard.json, scorecard.md,
the fastest run for each bug, and all runs with a problem.";

const AFTER_HELP: &str = "\
Every seed is also run without a bug (`scenario` then takes the scenarios of all bugs in turn): the
correct system must be valid in every run.

Exit codes: 0 no violation in the correct system and no failed run, 1 violation in the correct
system, 2 a run of the correct system is unknown, 254 invalid arguments, 255 a run failed, 130 and
143 stopped.";

/// The values of `--schedules`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, ValueEnum)]
pub enum ScheduleName {
    /// Default timed faults of `harness test`, without its stepped rounds
    Default,
    /// Jepsen's classic: partitions into random halves, every 10 s
    Classic,
    /// No faults
    None,
    /// The scenario that was designed for each bug (see `harness list scenarios`)
    Scenario,
    /// Faults of --nemesis and --nemesis-interval
    Own,
}

impl ScheduleName {
    pub fn name(self) -> &'static str {
        match self {
            ScheduleName::Default => "default",
            ScheduleName::Classic => "classic",
            ScheduleName::None => "none",
            ScheduleName::Scenario => "scenario",
            ScheduleName::Own => "own",
        }
    }
}

/// The values of `--format`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum ScorecardFormat {
    /// Tables
    Human,
    /// scorecard.json
    Json,
    /// Tables in Markdown
    Markdown,
}

impl ScorecardOptions {
    /// Returns the schedules to compare, without duplicates.
    pub fn schedules(&self) -> Result<Vec<ScheduleName>> {
        let has_own = self.nemesis.is_some() || self.nemesis_interval.is_some();
        if self.schedules.contains(&ScheduleName::Own) && !has_own {
            bail!("--schedules own needs --nemesis or --nemesis-interval");
        }
        let mut names = match (self.schedules.as_slice(), has_own) {
            ([], true) => vec![ScheduleName::Own],
            ([], false) => vec![ScheduleName::Default, ScheduleName::Classic, ScheduleName::None],
            (selected, _) => selected.to_vec(),
        };
        if has_own {
            names.push(ScheduleName::Own);
        }
        let mut unique = Vec::new();
        for name in names {
            if !unique.contains(&name) {
                unique.push(name);
            }
        }
        Ok(unique)
    }

    /// The options of `harness test` that select the faults of a schedule. A scenario depends on the bug instead.
    pub fn fault_options(&self, schedule: ScheduleName) -> Vec<String> {
        let (nemesis, interval) = match schedule {
            ScheduleName::Scenario => return Vec::new(),
            ScheduleName::Default => (None, None),
            ScheduleName::Classic => (Some("partition:random-halves"), Some("10s")),
            ScheduleName::None => (Some("none"), None),
            ScheduleName::Own => (self.nemesis.as_deref(), self.nemesis_interval.as_deref()),
        };
        // The scorecard compares timed faults.
        let options = [
            ("--nemesis", nemesis),
            ("--nemesis-interval", interval),
            ("--steps", Some("off")),
        ];
        let given = options
            .into_iter()
            .filter_map(|(flag, value)| Some([flag, value?]));
        given.flatten().map(str::to_owned).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(arguments: &[&str]) -> ScorecardOptions {
        ScorecardOptions::parse_from(["scorecard"].iter().chain(arguments))
    }

    #[test]
    fn own_is_the_only_schedule_unless_others_are_named() {
        use ScheduleName::{Classic, Default, None, Own};
        assert_eq!(parse(&[]).schedules().unwrap(), vec![Default, Classic, None]);
        assert_eq!(parse(&["--nemesis", "kill"]).schedules().unwrap(), vec![Own]);
        let beside = parse(&["--nemesis", "kill", "--schedules", "none,default,none"]);
        assert_eq!(beside.schedules().unwrap(), vec![None, Default, Own]);
        assert!(
            parse(&["--schedules", "own"])
                .schedules()
                .unwrap_err()
                .to_string()
                .contains("--nemesis")
        );
    }

    #[test]
    fn each_schedule_has_its_faults() {
        let options = parse(&["--nemesis", "kill"]);
        let faults = |name| options.fault_options(name).join(" ");
        assert_eq!(
            faults(ScheduleName::Classic),
            "--nemesis partition:random-halves --nemesis-interval 10s --steps off"
        );
        assert_eq!(faults(ScheduleName::None), "--nemesis none --steps off");
        assert_eq!(faults(ScheduleName::Own), "--nemesis kill --steps off");
        assert_eq!(faults(ScheduleName::Default), "--steps off");
    }
}
