//! The command line that repeats a stored run: its options, its seed and its recorded faults.
//!
//! The faults come from `schedule.json` instead of the seed, because a later version of the harness may
//! generate different ones. A run that has stored a stepped round repeats only that round.
//! The options come from `options.json`, which is untrusted: they may configure the
//! test, but not where files are written or which process is the parent.
//!
//! `commands/replay.rs` starts the replays.

use crate::cli::{Cli, Command, Part, RunArgs, first_line};
use crate::plan::config::RunConfig;
use anyhow::{Context, Result, bail};
use clap::parser::ValueSource;
use clap::{Arg, Args, CommandFactory, Parser};
use results::text::visible;
use results::{RunDir, RunInfo};
use std::ffi::OsStr;

/// Options that control what happens after a run's verdict. They are not allowed in a replay.
const AFTER_VERDICT: [&str; 2] = ["leave_db_running", "keep_data"];
/// Flags that the recorded schedule replaces.
const FAULT_FLAGS: [&str; 4] = ["--nemesis", "--nemesis-interval", "--schedule", "--steps"];

/// Returns the arguments of `harness` that repeat a run, or a part of it.
pub fn arguments(run: &RunDir, info: &RunInfo, part: Part) -> Result<Vec<String>> {
    let shown = run.path().display();
    let argv = validated(&info.argv)
        .with_context(|| format!("cannot replay {shown}: invalid `argv` in its options.json"))?;
    let steps = run.step_file();
    let schedule = steps.unwrap_or_else(|| run.file("schedule.json"));
    if !schedule.is_file() {
        bail!(
            "cannot replay {shown}: it has no schedule.json, because it ended before its faults were generated"
        );
    }
    let schedule = schedule
        .canonicalize()
        .with_context(|| format!("cannot replay {shown}: schedule.json"))?;
    let schedule = schedule
        .to_str()
        .with_context(|| format!("cannot replay {shown}: its path is not UTF-8"))?;
    let (own_args, node_args) = split(argv);
    let mut arguments = without(own_args, &FAULT_FLAGS);
    for (flag, value) in results::document::migration::implied_flags(info) {
        if flag == "--nodes" {
            arguments = without(&arguments, &["--node-count"]);
        }
        arguments.extend([flag.to_owned(), value]);
    }
    match part {
        Part::Operations => {
            // Without a schedule, the run might choose another workload.
            arguments = without(&arguments, &["--workload"]);
            arguments.extend(["--workload", &info.workload, "--nemesis", "none"].map(str::to_owned));
        }
        Part::All | Part::Faults => arguments.extend(["--schedule", schedule].map(str::to_owned)),
    }
    if part == Part::Faults {
        arguments = without(&arguments, &["--seed"]);
    }
    arguments.extend_from_slice(node_args);
    Ok(arguments)
}

/// Returns the system that a stored command line names, with its index. Runs write it right after
/// `test`.
pub fn system(arguments: &[String]) -> Option<(usize, &str)> {
    const INDEX: usize = 1;
    let name = arguments.get(INDEX).filter(|word| !word.starts_with('-'))?;
    Some((INDEX, name))
}

/// Splits a command line into the arguments of the harness, and `--` followed by the arguments of the nodes.
pub fn split<S: AsRef<OsStr>>(arguments: &[S]) -> (&[S], &[S]) {
    let is_end = |word: &S| word.as_ref() == "--";
    arguments.split_at(arguments.iter().position(is_end).unwrap_or(arguments.len()))
}

/// Returns a stored command line if it is a `harness test` command with only options that define the run.
pub fn validated(argv: &[String]) -> Result<&[String]> {
    let base = Cli::command();
    let words = std::iter::once("harness").chain(argv.iter().map(String::as_str));
    let matches = base.clone().try_get_matches_from(words).map_err(|error| {
        let reason = visible(&first_line(&error), 200);
        anyhow::anyhow!("this version does not support it: {reason}")
    })?;
    let Some(("test", test)) = matches.subcommand() else {
        bail!("it is not the command line of a test");
    };
    let command = base.find_subcommand("test").expect("clap found it");
    let is_from_command_line =
        |arg: &&Arg| test.value_source(arg.get_id().as_str()) == Some(ValueSource::CommandLine);
    let config = RunArgs::augment_args(clap::Command::new("test"));
    let defines_run = |arg: &Arg| {
        let id = arg.get_id();
        config.get_arguments().any(|known| known.get_id() == id) && !AFTER_VERDICT.contains(&id.as_str())
    };
    let all = command.get_arguments().chain(base.get_arguments());
    if let Some(other) = all.filter(is_from_command_line).find(|arg| !defines_run(arg)) {
        // `Display` panics for arguments that clap has not built yet.
        let name = other.get_long().unwrap_or(other.get_id().as_str());
        bail!("--{name} is not allowed in a stored run; remove it from the file");
    }
    Ok(argv)
}

/// The configuration of a stored command line.
pub fn config(arguments: &[String]) -> Result<RunConfig> {
    let words = std::iter::once("harness").chain(arguments.iter().map(String::as_str));
    match Cli::try_parse_from(words).map(|cli| cli.command) {
        Ok(Command::Test(test)) => Ok(test.run.into_config()),
        _ => bail!("the stored command line is not that of a test"),
    }
}

/// Removes flags with their values, which runs write as separate words.
pub fn without(argv: &[String], flags: &[&str]) -> Vec<String> {
    let mut kept = Vec::new();
    let mut words = argv.iter();
    while let Some(word) = words.next() {
        if flags.contains(&word.as_str()) {
            words.next();
        } else {
            kept.push(word.clone());
        }
    }
    kept
}

#[cfg(test)]
mod tests {
    use super::*;

    fn words(text: &str) -> Vec<String> {
        text.split(' ').map(str::to_owned).collect()
    }

    fn error(text: &str) -> String {
        format!("{:#}", validated(&words(text)).unwrap_err())
    }

    #[test]
    fn a_test_is_valid_and_its_fault_flags_can_be_removed() {
        let typed = words(
            "test ./db.toml --nemesis kill --nemesis-interval 2s --rate 10 --bug x --capture --seed 7 --fail-fast",
        );
        assert_eq!(validated(&typed).unwrap(), typed);
        assert_eq!(
            without(&typed, &FAULT_FLAGS),
            words("test ./db.toml --rate 10 --bug x --capture --seed 7 --fail-fast")
        );
    }

    #[test]
    fn arguments_of_nodes_are_separate() {
        let typed = words("test --maelstrom ./node --workload lin-kv --seed 7 -- --store x --nemesis all");
        assert_eq!(validated(&typed).unwrap(), typed);
        let (own_args, node_args) = split(&typed);
        assert_eq!(
            own_args,
            words("test --maelstrom ./node --workload lin-kv --seed 7")
        );
        assert_eq!(node_args, words("-- --store x --nemesis all"));
        assert!(split(&words("test --seed 7")).1.is_empty());
    }

    #[test]
    fn the_system_is_the_word_after_test() {
        assert_eq!(system(&words("test ./db.toml --rate 10")), Some((1, "./db.toml")));
        assert_eq!(system(&words("test --workload register")), None);
        assert_eq!(system(&words("test")), None);
    }

    #[test]
    fn flags_that_do_not_configure_the_test_are_refused() {
        for extra in [
            "--junit /home/me/.profile",
            "--markdown x",
            "--store /",
            "--config x.toml",
            "--die-with 1",
            "--test-count 9",
            "--open",
            "--leave-db-running",
        ] {
            let message = error(&format!("test --seed 7 {extra}"));
            let flag = extra.split(' ').next().unwrap();
            assert!(
                message.contains("is not allowed in a stored run") && message.contains(flag),
                "{message}"
            );
        }
        assert!(error("gc --keep 1").contains("not the command line of a test"));
        assert!(error("test --no-such-flag").contains("this version does not support it"));
    }
}
