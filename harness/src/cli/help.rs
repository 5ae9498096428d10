//! The layout of the help: groups of commands, and the selection of options for `harness test -h`.
//!
//! The full text of each option is its doc comment, which `--help` prints.

use super::Cli;
use clap::{Arg, Command, CommandFactory};
use std::fmt::Write;

/// The visible commands by heading, in the order of `harness --help`.
const COMMAND_GROUPS: [(&str, &[&str]); 6] = [
    ("Test a system", &["test", "campaign", "check"]),
    ("Set up a system", &["init", "doctor", "pull", "heal"]),
    ("Investigate a violation", &["replay", "shrink", "export"]),
    ("Manage stored runs", &["list", "show", "report", "serve", "gc"]),
    ("Documentation", &["docs", "schema", "man", "completions"]),
    ("Tools for maintainers of the harness", &["scorecard", "bench"]),
];

/// The arguments that `harness test -h` shows, by id, each with a text that fits on one line.
const COMMON_TEST_OPTIONS: [(&str, &str); 16] = [
    ("system", "Built-in system or descriptor file"),
    ("node_count", "Number of nodes"),
    ("image", "Container image to run the nodes in, without Docker"),
    ("set", "Override a setting of the descriptor"),
    ("bug", "Plant a bug in the built-in Paxos"),
    ("workload", "Operations of the clients: register, set, queue, ..."),
    ("concurrency", "Number of clients; 2n means two per node"),
    ("rate", "Operations per second"),
    ("time_limit", "Duration of the load: 60, 90s, 5m"),
    ("client_timeout", "Timeout of each operation"),
    ("nemesis", "Faults to inject"),
    ("schedule", "Take the faults from a file or scenario"),
    ("fail_fast", "Stop at the first violation"),
    ("seed", "Seed of the operations and faults"),
    ("test_count", "Number of runs"),
    ("open", "Open the report in a browser after a violation"),
];

/// The definition of the command line, with the layout of its help.
pub fn command() -> Command {
    let command = Cli::command();
    let template = format!(
        "{{about}}\n\n{{usage-heading}} {{usage}}\n\n{}{}\n{{options}}{{after-help}}",
        grouped_commands(&command),
        heading(&command, "Options")
    );
    command
        .help_template(template)
        .mut_subcommand("test", |test| test.mut_args(with_short_help))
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

fn with_short_help(arg: Arg) -> Arg {
    let common = COMMON_TEST_OPTIONS.iter().find(|(id, _)| arg.get_id() == id);
    match (common, arg.get_help().cloned()) {
        (Some((_, short)), Some(long)) => arg.long_help(long).help(short),
        _ => arg.hide_short_help(true),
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
        assert!(help(&["harness", "-h"]).contains("Test a system:\n  test         Run a system"));
    }

    #[test]
    fn the_short_help_of_test_fits_on_one_screen_and_the_long_help_has_every_option() {
        let short = help(&["harness", "test", "-h"]);
        assert!(short.lines().count() <= 44, "{short}");
        for (_, text) in COMMON_TEST_OPTIONS {
            assert!(short.contains(text), "{text} is missing in\n{short}");
        }
        let long = help(&["harness", "test", "--help"]);
        let command = Cli::command();
        let options = command.find_subcommand("test").unwrap().get_arguments();
        for flag in options.filter(|it| !it.is_hide_set()).filter_map(Arg::get_long) {
            assert!(long.contains(&format!("--{flag}")), "{flag}");
        }
        let (_, maelstrom) = long.split_once("\nMaelstrom nodes:\n").unwrap();
        assert!(maelstrom.contains("--topology <NAME>"), "{maelstrom}");
    }
}
