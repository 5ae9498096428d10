//! Runs the commands: one file per command, and the output functions that they share.

mod campaign;
mod check;
mod completions;
mod docs;
mod doctor;
mod export;
mod gc;
mod group_file;
mod heal;
mod init;
mod list;
mod man;
mod paxos_node;
mod pull;
mod replay;
mod report;
mod schema;
mod serve;
mod show;
mod shrink;
mod test;

use crate::cli::{Cli, Command};
use crate::process::stdout::{self, print};
use crate::process::{error_text, exit};
use crate::ui::Format;
use cluster::hosts::agent;
use results::{BlockOptions, Results, RunDir, Store};
use std::path::{Path, PathBuf};
use std::process::ExitCode;

pub fn run(cli: Cli) -> ExitCode {
    cli.global.apply_color();
    if !cli.global.quiet {
        for note in &cli.global.notes {
            crate::ui::print_note(&results::text::visible(note, 300));
        }
    }
    let is_quiet = cli.global.quiet;
    // The exit code of these commands is their verdict, which must be kept even if their output is lost.
    let has_verdict = matches!(
        cli.command,
        Command::Test(_) | Command::Check(_) | Command::Replay(_) | Command::Campaign(_)
    );
    exit::catch_panics(move || {
        let code = match cli.command {
            Command::Test(options) => test::test(*options),
            Command::Check(options) => check::check(&options, is_quiet),
            Command::Replay(options) => replay::replay(&options),
            Command::Shrink(options) => shrink::shrink(&options, is_quiet),
            Command::Report(options) => report::report(&options),
            Command::List(options) => Ok(list::list(&options)),
            Command::Show(options) => show::show(&options),
            Command::Serve(options) => serve::serve(&options),
            Command::Gc(options) => gc::gc(&options),
            Command::Pull { images } => pull::pull(&images),
            Command::Completions { shell } => Ok(completions::completions(shell)),
            Command::Man { output } => man::man(output.as_deref()),
            Command::Doctor(options) => doctor::doctor(&options),
            Command::Campaign(options) => campaign::campaign(&options),
            Command::Heal { hosts } => heal::heal(&hosts),
            Command::Agent { directory, devices } => Ok(exit::of_service(agent::run(&directory, devices))),
            Command::Export(options) => export::export(&options),
            Command::Init(options) => init::init(&options),
            Command::Schema { format } => Ok(schema::schema(format)),
            Command::Docs { page } => Ok(docs::docs(page.as_deref())),
            Command::PaxosNode(options) => Ok(paxos_node::run(options)),
        };
        let code = code.unwrap_or_else(|error| fail(&error).into());
        if has_verdict {
            code
        } else {
            stdout::exit_code(code)
        }
    })
}

pub fn print_text(text: &str) -> ExitCode {
    print(text);
    ExitCode::SUCCESS
}

/// Whether output on stdout may have colours, according to `--color`, the environment and the
/// terminal.
fn has_color() -> bool {
    anstream::AutoStream::choice(&std::io::stdout()) != anstream::ColorChoice::Never
}

/// Prints a usage error and returns the exit code for bad arguments.
fn refuse(message: impl std::fmt::Display) -> ExitCode {
    eprintln!("error: {message}");
    ExitCode::from(exit::BAD_ARGUMENTS)
}

fn json(document: &impl serde::Serialize) -> String {
    serde_json::to_string_pretty(document).expect("documents are plain JSON") + "\n"
}

/// Prints the results in the selected format and returns their exit code. `typed` has the user's arguments, which
/// replace the stored arguments of the run.
fn print_results(results: &Results, directory: Option<&str>, format: Format, typed: Option<&[String]>) -> u8 {
    match format {
        Format::Json => print(&json(results)),
        Format::Human => {
            let (color, width) = (has_color(), crate::ui::text_width(std::io::stdout()));
            print(&results::final_block_of_command(
                results,
                directory,
                BlockOptions {
                    color,
                    width,
                    is_verbose: crate::ui::is_verbose(),
                    is_brief: !crate::ui::is_summary_full(),
                },
                typed,
            ));
        }
        // `Events::finish` has printed the last event.
        Format::Ndjson => {}
    }
    results.exit_code
}

/// Prints an error with its causes.
fn print_error(error: &anyhow::Error) {
    // Error texts may quote files and nodes, so they must not control the terminal.
    let is_unsafe = |c: char| c.is_control() && c != '\n';
    eprintln!("error: {}", error_text(error).replace(is_unsafe, "\u{fffd}"));
}

/// Prints an error and returns the exit code for errors.
fn fail(error: &anyhow::Error) -> u8 {
    print_error(error);
    exit::ERROR
}

/// Returns the history file that the user names, and its run if it belongs to a stored one.
fn find_history(what: &str, store: &Store) -> anyhow::Result<(PathBuf, Option<RunDir>)> {
    if let Some(file) = history_file(Path::new(what)) {
        return Ok((file, None));
    }
    let run = store.find(what)?;
    Ok((run.file("history.jsonl"), Some(run)))
}

/// Returns the history file that a path names: the path itself, which may be a pipe; stdin for `-`; or the
/// history in the directory of a Jepsen or Maelstrom run. Returns `None` for runs of the harness.
fn history_file(path: &Path) -> Option<PathBuf> {
    if path == Path::new("-") {
        return Some(PathBuf::from("/dev/stdin"));
    }
    if path.exists() && !path.is_dir() {
        return Some(path.to_owned());
    }
    let own = path.join("history.jsonl");
    if own.is_file() {
        // Results are written into a run. Any other directory may have the user's files of the same names.
        let run = RunDir::at(path);
        let is_run = run.file("harness.log").exists()
            || run.check_version().is_err()
            || run.info().is_some()
            || run.results().is_some();
        let has_other_files = path
            .read_dir()
            .is_ok_and(|entries| entries.count() > 1 + usize::from(run.file("model.jsonl").exists()));
        return (!is_run && has_other_files).then_some(own);
    }
    let candidates = ["history.edn", "history.txt"].map(|name| path.join(name));
    candidates.into_iter().find(|file| file.is_file())
}
