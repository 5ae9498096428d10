//! The layout of the help: groups of commands, and the selection of options for `-h`.
//!
//! The full text of each option is its doc comment, which `--help` prints.

use super::Cli;
use clap::{Arg, Command, CommandFactory};
use std::fmt::Write;

/// The first commands of a new user, at the top of `harness --help`.
const FIRST_COMMANDS: &str = "
  harness test --bug accept-below-promise   see a bug in the built-in Paxos
  harness docs your-raft                    test your own Raft (or: your-paxos)
  harness doctor ./system.toml              check your descriptor
  harness test ./system.toml                search orders of messages, then inject faults
  harness check history.edn                 check a recorded history";

/// The visible commands by heading, in the order of `harness --help`.
const COMMAND_GROUPS: [(&str, &[&str]); 4] = [
    (
        "Everyday commands",
        &[
            "test", "init", "doctor", "check", "replay", "shrink", "list", "docs",
        ],
    ),
    ("Stored runs", &["show", "report", "export", "serve", "gc"]),
    (
        "Long tests, images and remote hosts",
        &["campaign", "pull", "heal"],
    ),
    ("Editors and shells", &["schema", "man", "completions"]),
];

/// The commands whose `-h` shows only the common arguments.
const SHORT_HELPS: [(&str, &[(&str, &str)]); 4] = [
    ("test", &COMMON_TEST_OPTIONS),
    ("check", &COMMON_CHECK_OPTIONS),
    ("report", &COMMON_REPORT_OPTIONS),
    ("export", &COMMON_EXPORT_OPTIONS),
];

/// Flags that do the same as another flag, by id. They work, but only the other flag has a place in the help.
const SYNONYMS: [&str; 2] = ["node", "nodes_file"];

/// The arguments that `harness test -h` shows, by id, each with a text that fits on one line.
const COMMON_TEST_OPTIONS: [(&str, &str); 19] = [
    ("system", "Built-in system or descriptor file"),
    ("node_count", "Number of nodes [default: the descriptor's, or 5]"),
    ("image", "Container image to run the nodes in, without Docker"),
    ("set", "Override a setting of the descriptor"),
    ("bug", "Plant a bug in the built-in Paxos"),
    ("workload", "Operations of the clients: register, set, queue, ..."),
    ("concurrency", "Number of clients; 2n means two per node"),
    ("rate", "Operations per second"),
    ("time_limit", "Duration of the test: 60, 90s, 5m"),
    ("client_timeout", "Timeout of each operation"),
    ("nemesis", "Faults to inject"),
    (
        "steps",
        "Search orders of messages for violations, stalls and crashes",
    ),
    ("round_limit", "End the search after N stepped rounds"),
    ("jobs", "Number of clusters that search at once"),
    (
        "schedule",
        "Replay a step file, regression suite, fault schedule or scenario",
    ),
    ("fail_fast", "Stop at the first violation"),
    ("seed", "Seed of the operations and faults"),
    ("test_count", "Number of runs"),
    ("open", "Open the report in a browser after a violation"),
];

const COMMON_REPORT_OPTIONS: [(&str, &str); 6] = [
    ("run", "Stored run, history file, or directory of a Jepsen run"),
    ("output", "File to write [default: FILE.html]"),
    ("open", "Open the report in a browser"),
    ("key", "Check a single object"),
    ("model", "Model to check, as for `harness check`"),
    ("redact", "Hide matches of this regular expression"),
];

const COMMON_CHECK_OPTIONS: [(&str, &str); 9] = [
    ("what", "Stored run, history file, or directory of a Jepsen run"),
    ("key", "Check a single object"),
    (
        "model",
        "Model to check: one of `harness list models`, or ./PROGRAM",
    ),
    ("initial", "Initial value of every register [default: null]"),
    ("isolation", "Isolation level of transactions, such as si"),
    ("consistency", "Weaker model to check, such as sequential"),
    ("checker_timeout", "Time limit of the checker"),
    ("map", "Translate a name in the file, as in op=f"),
    ("store", "Directory of the stored runs"),
];

const COMMON_EXPORT_OPTIONS: [(&str, &str); 4] = [
    ("format", "Output format"),
    ("what", "Stored run or history file"),
    ("output", "Output file [default: stdout]"),
    ("store", "Directory of the stored runs"),
];

/// The definition of the command line, with the layout of its help.
pub fn command() -> Command {
    let command = Cli::command();
    let template = format!(
        "{{about}}\n{FIRST_COMMANDS}\n\n{{usage-heading}} {{usage}}\n\n{}{{after-help}}\n\n{}\n{{options}}",
        grouped_commands(&command).trim_end(),
        heading(&command, "Options")
    );
    let shorten = |command: Command, (name, common)| {
        command.mut_subcommand(name, |it| it.mut_args(|arg| with_short_help(arg, common)))
    };
    SHORT_HELPS
        .into_iter()
        .fold(command.help_template(template), shorten)
}

fn heading(command: &Command, text: &str) -> String {
    let style = command.get_styles().get_header();
    format!("{style}{text}:{style:#}")
}

/// Lists the commands under their headings, because clap has only one heading for all commands.
fn grouped_commands(command: &Command) -> String {
    let style = command.get_styles().get_literal();
    let mut text = String::new();
    for (title, names) in COMMAND_GROUPS {
        let _ = writeln!(text, "{}", heading(command, title));
        for name in names {
            let about = command.find_subcommand(name).and_then(Command::get_about);
            let about = about.map(ToString::to_string).unwrap_or_default();
            let _ = writeln!(text, "  {style}{name:<12}{style:#} {about}");
        }
        text.push('\n');
    }
    text
}

fn with_short_help(arg: Arg, common: &[(&str, &'static str)]) -> Arg {
    let common = common.iter().find(|(id, _)| arg.get_id() == id);
    let is_synonym = SYNONYMS.contains(&arg.get_id().as_str());
    match (common, arg.get_help().cloned()) {
        (Some(&(_, short)), Some(long)) => arg.long_help(long).help(short),
        _ => arg.hide_short_help(true).hide_long_help(is_synonym),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn help(words: &[&str]) -> String {
        command().try_get_matches_from(words).unwrap_err().to_string()
    }

    #[test]
    fn every_visible_command_is_in_one_group() {
        let command = Cli::command();
        let visible = command.get_subcommands().filter(|it| !it.is_hide_set());
        let mut visible: Vec<&str> = visible.map(Command::get_name).collect();
        let mut grouped = COMMAND_GROUPS.map(|(_, names)| names).concat();
        visible.sort_unstable();
        grouped.sort_unstable();
        assert_eq!(grouped, visible);
        assert!(help(&["harness", "-h"]).contains("Everyday commands:\n  test         Run a system"));
    }

    #[test]
    fn the_help_begins_with_valid_commands_and_ends_with_the_options() {
        let text = help(&["harness", "--help"]);
        let parts = [FIRST_COMMANDS, "Everyday commands:", "Exit codes:", "Options:"];
        assert!(parts.map(|part| text.find(part).unwrap()).is_sorted(), "{text}");
        for line in FIRST_COMMANDS.trim().lines() {
            let (example, _) = line.trim().split_once("  ").unwrap();
            command().try_get_matches_from(example.split(' ')).unwrap();
        }
    }

    #[test]
    fn the_short_helps_fit_on_one_screen_and_the_long_helps_name_every_option() {
        let command = Cli::command();
        for (name, common) in SHORT_HELPS {
            let short = help(&["harness", name, "-h"]);
            assert!(short.lines().count() <= 49, "{short}");
            for (_, text) in common {
                assert!(short.contains(text), "{text} is missing in\n{short}");
            }
            let long = help(&["harness", name, "--help"]);
            let options = command.find_subcommand(name).unwrap().get_arguments();
            for flag in options.filter(|it| !it.is_hide_set()).filter_map(Arg::get_long) {
                assert!(long.contains(&format!("--{flag}")), "{flag}");
            }
        }
        let long = help(&["harness", "test", "--help"]);
        assert!(!long.contains("--nodes-file <FILE>"), "{long}");
        let (_, maelstrom) = long.split_once("\nMaelstrom nodes:\n").unwrap();
        assert!(maelstrom.contains("--topology <NAME>"), "{maelstrom}");
    }

    #[test]
    fn both_helps_group_the_options_of_the_search() {
        for flag in ["-h", "--help"] {
            let text = help(&["harness", "test", flag]);
            let (_, rest) = text.split_once("\nSearch:\n").unwrap();
            let (group, _) = rest.split_once("\nFaults:\n").unwrap();
            for option in ["--steps <", "--round-limit <", "--jobs <"] {
                assert!(group.contains(option), "{option} is missing in\n{group}");
            }
        }
    }
}
