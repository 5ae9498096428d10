//! Options of `harness scorecard`.

use super::values::{Jobs, parse_concurrency, parse_duration, parse_interval, parse_jobs, parse_rate};
use crate::plan::config::{Concurrency, Nemesis, RunConfig, StepsChoice, parse_bug, parse_nemesis};
use crate::ui::ProgressKind;
use anyhow::{Result, bail};
use clap::{Args, ValueEnum};
use std::path::PathBuf;
use std::time::Duration;

/// Options of `harness scorecard`.
#[derive(Clone, Debug, Args)]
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
    #[arg(long, value_name = "LIST", value_parser = parse_nemesis, help_heading = "Each run")]
    pub nemesis: Option<Nemesis>,

    /// Mean time between two changes of one kind of fault in the schedule `own`, as in `harness
    /// test`
    #[arg(long, value_name = "DUR", value_parser = parse_interval, help_heading = "Each run")]
    pub nemesis_interval: Option<nemesis::Interval>,

    /// Number of nodes [default: as in `harness test`]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u8).range(1..=99), help_heading = "Each run")]
    pub node_count: Option<u8>,

    /// Number of concurrent clients; `2n` means two per node [default: as in `harness test`]
    #[arg(long, value_name = "N", value_parser = parse_concurrency, help_heading = "Each run")]
    pub concurrency: Option<Concurrency>,

    /// Mean operations per second over all clients [default: as in `harness test`]
    #[arg(short, long, value_name = "HZ", value_parser = parse_rate, help_heading = "Each run")]
    pub rate: Option<f64>,

    /// Operations per decree before a new one replaces it [default: as in `harness test`]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=1_000_000), help_heading = "Each run")]
    pub ops_per_key: Option<u32>,

    /// Number of decrees in use at the same time [default: as in `harness test`]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=10_000), help_heading = "Each run")]
    pub key_count: Option<u32>,

    /// Timeout of each operation [default: as in `harness test`]
    #[arg(long, value_name = "DUR", value_parser = parse_duration, help_heading = "Each run")]
    pub client_timeout: Option<Duration>,

    /// Number of parallel runs, or auto; they slow each other down
    #[arg(short, long, value_name = "N", default_value = "1", value_parser = parse_jobs, help_heading = "Output")]
    pub jobs: Jobs,

    /// Directory of the stored runs; scorecards go to DIR/scorecards
    #[arg(long, value_name = "DIR", default_value = "store", help_heading = "Output")]
    pub store: PathBuf,

    /// Style of the progress display
    #[arg(long, default_value = "auto", value_name = "KIND", help_heading = "Output")]
    pub progress: ProgressKind,

    /// Output format
    #[arg(long, default_value = "human", value_name = "KIND", help_heading = "Output")]
    pub format: ScorecardFormat,

    /// Write the output to this file instead of stdout
    #[arg(long, value_name = "FILE", help_heading = "Output")]
    pub output: Option<PathBuf>,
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

store/scorecards/TIME-SEED/ keeps scorecard.json (see `harness schema scorecard`), scorecard.md,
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

    pub fn run_config(&self, schedule: ScheduleName) -> RunConfig {
        let mut config = RunConfig::default();
        let nemesis = |text: &str| parse_nemesis(text).expect("the names are valid");
        match schedule {
            // The scenario depends on the bug; `scorecard::plan` sets it.
            ScheduleName::Default | ScheduleName::Scenario => {}
            ScheduleName::Classic => {
                config.nemesis = nemesis("partition:random-halves");
                config.nemesis_interval = Duration::from_secs(10).into();
            }
            ScheduleName::None => config.nemesis = nemesis("none"),
            ScheduleName::Own => {
                config.nemesis = self.nemesis.clone().unwrap_or(config.nemesis);
                config.nemesis_interval = self.nemesis_interval.unwrap_or(config.nemesis_interval);
            }
        }
        config.time_limit = self.time_limit;
        config.fail_fast = true;
        // The scorecard compares timed faults.
        config.steps = StepsChoice::Off;
        config.node_count = self.node_count.unwrap_or(config.node_count);
        config.concurrency = self.concurrency.unwrap_or(config.concurrency);
        config.rate = self.rate.unwrap_or(config.rate);
        config.ops_per_key = self.ops_per_key.unwrap_or(config.ops_per_key);
        config.key_count = self.key_count.unwrap_or(config.key_count);
        config.client_timeout = self.client_timeout.unwrap_or(config.client_timeout);
        config
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::{Cli, Command};
    use clap::Parser;

    fn parse(arguments: &[&str]) -> ScorecardOptions {
        match Cli::try_parse_from(["harness", "scorecard"].iter().chain(arguments)) {
            Ok(Cli {
                command: Command::Scorecard(options),
                ..
            }) => *options,
            other => panic!("{other:?}"),
        }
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
    fn each_schedule_has_a_command_line() {
        let options = parse(&["--nemesis", "kill", "--rate", "50", "--time-limit", "9"]);
        let nodes = RunConfig::default().node_names().unwrap();
        let argv = |name| options.run_config(name).command_line(&nodes, 7).join(" ");
        assert_eq!(
            argv(ScheduleName::Classic),
            "test --nemesis partition:random-halves --rate 50 --time-limit 9s --nemesis-interval 10s --steps off --seed 7 --fail-fast"
        );
        assert!(argv(ScheduleName::None).contains("--nemesis none"));
        assert!(argv(ScheduleName::Own).contains("--nemesis kill"));
        assert!(argv(ScheduleName::Default).contains("--nemesis partition,kill,pause,packet"));
    }
}
