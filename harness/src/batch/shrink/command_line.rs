//! The command line of a run: the options of the original run plus the options that define a case.

use super::case::Case;
use crate::batch::replay::{split, without};
use crate::plan::{Mode, Plan};
use anyhow::Result;
use std::path::Path;

/// Flags that define a case, each with a value.
const CASE_FLAGS: [&str; 9] = [
    "--schedule",
    "--node",
    "--nodes",
    "--nodes-file",
    "--node-count",
    "--concurrency",
    "--rate",
    "--key-count",
    "--time-limit",
];

/// The largest value of `--concurrency`.
const CLIENTS_MAX: usize = 1000;

/// The options of the original run that stay the same.
#[derive(Clone, Debug)]
pub struct CommandLine {
    /// The arguments of the harness, without the case flags.
    own_args: Vec<String>,
    /// `--` and the arguments of the nodes.
    node_args: Vec<String>,
    workload: String,
    is_maelstrom: bool,
    pub seed: u64,
    pub mode: Mode,
}

impl CommandLine {
    /// Splits the arguments that repeat the original run into a command line and a case. With
    /// `stops_early`, runs end at the first violation.
    pub fn new(arguments: &[String], stops_early: bool) -> Result<(CommandLine, Case)> {
        let config = crate::batch::replay::config(arguments)?;
        let plan = Plan::new(config.clone(), config.backend())?;
        let (own_args, node_args) = split(arguments);
        let mut own_args = without(own_args, &CASE_FLAGS);
        // A capture only costs time, and a flag must not occur twice.
        own_args.retain(|word| word != "--capture" && (word != "--fail-fast" || !stops_early));
        // The search for further findings conflicts with --fail-fast.
        own_args.retain(|word| word != "--all-findings");
        if stops_early {
            own_args.push("--fail-fast".to_owned());
        }
        let command = CommandLine {
            own_args,
            node_args: node_args.to_vec(),
            workload: plan.workload_name.clone(),
            is_maelstrom: plan.config.maelstrom.is_some(),
            seed: plan.seed,
            mode: plan.mode,
        };
        let case = Case {
            faults: plan.schedule.faults,
            nodes: plan.nodes,
            time_limit_ms: plan.config.time_limit.as_millis() as u64,
            clients: plan.workers.min(CLIENTS_MAX) as u32,
            rate: plan.config.rate,
            key_count: plan.config.key_count,
            workload: plan.workload_name,
            is_round: false,
        };
        Ok((command, case))
    }

    /// Returns the arguments of `harness` for a case. The file `schedule` holds its faults.
    pub fn for_case(&self, case: &Case, schedule: &Path) -> Vec<String> {
        let mut words = self.own_args.clone();
        if case.workload != self.workload {
            words = without(&words, &["--workload"]);
            words.extend(["--workload".to_owned(), case.workload.clone()]);
        }
        let time_limit = format!("{}s", case.time_limit_ms as f64 / 1000.0);
        for (flag, value) in [
            self.nodes_option(case),
            ("--concurrency", case.clients.to_string()),
            ("--rate", case.rate.to_string()),
            ("--key-count", case.key_count.to_string()),
            ("--time-limit", time_limit),
            ("--schedule", schedule.display().to_string()),
        ] {
            words.extend([flag.to_owned(), value]);
        }
        words.extend_from_slice(&self.node_args);
        words
    }

    /// Returns the arguments of `harness` for stepped rounds on the nodes of a case, with further options.
    pub fn for_steps(&self, case: &Case, options: &[(&'static str, String)]) -> Vec<String> {
        let mut words = without(&self.own_args, &["--shrink-budget", "--workload"]);
        words.retain(|word| word != "--no-shrink" && word != "--fail-fast");
        // Without a schedule, the run might choose another workload.
        let workload = ("--workload", self.workload.clone());
        for (flag, value) in [self.nodes_option(case), workload].iter().chain(options) {
            words.extend([(*flag).to_owned(), value.clone()]);
        }
        words.extend_from_slice(&self.node_args);
        words
    }

    fn nodes_option(&self, case: &Case) -> (&'static str, String) {
        let mut names = case.nodes.iter().zip(1..);
        let are_numbered = names.all(|(name, number)| *name == format!("n{number}"));
        if are_numbered && !self.is_maelstrom {
            ("--node-count", case.nodes.len().to_string())
        } else {
            crate::plan::config::nodes::option(&case.nodes)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn words(text: &str) -> Vec<String> {
        text.split(' ').map(str::to_owned).collect()
    }

    #[test]
    fn a_case_replaces_its_own_options_and_keeps_the_others() {
        let original = words(
            "test --schedule q1-missed --rate 100 --time-limit 1 --bug decide-on-minority --seed 7 --capture",
        );
        let (command, mut case) = CommandLine::new(&original, true).unwrap();
        assert_eq!((case.faults.len(), case.clients, case.rate), (4, 60, 100.0));
        assert_eq!(command.seed, 7);
        case.nodes.truncate(3);
        case.clients = 4;
        case.time_limit_ms = 2_400;
        assert_eq!(
            command.for_case(&case, Path::new("s.json")).join(" "),
            "test --bug decide-on-minority --seed 7 --fail-fast --node-count 3 --concurrency 4 --rate 100 --key-count 8 \
             --time-limit 2.4s --schedule s.json"
        );
        // The generated command line can be parsed again.
        let again = command.for_case(&case, Path::new("q1-missed"));
        assert!(
            CommandLine::new(&again, true).is_err(),
            "a node of the scenario is missing"
        );
        case.nodes.extend(["n4", "n5"].map(str::to_owned));
        let again = command.for_case(&case, Path::new("q1-missed"));
        assert_eq!(CommandLine::new(&again, true).unwrap().1.clients, 4);
    }

    #[test]
    fn arguments_of_nodes_come_last() {
        let (mut command, mut case) =
            CommandLine::new(&words("test --seed 7 --nemesis none"), false).unwrap();
        command.node_args = words("-- -v");
        case.nodes = words("n2 n3");
        case.workload = "register".to_owned();
        let typed = command.for_case(&case, Path::new("s.json")).join(" ");
        assert!(typed.contains(" --workload register --nodes n2,n3 "), "{typed}");
        assert!(typed.ends_with(" --schedule s.json -- -v"), "{typed}");
    }
}
