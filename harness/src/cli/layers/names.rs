//! The options that have other sources than the command line, and the names of their variables and keys.

use clap::{Arg, Command};
use descriptor::suggest;
use std::ffi::OsString;

const PREFIX: &str = "HARNESS_";
/// Flags that select or show the sources and therefore have no other source themselves.
const FLAG_ONLY: [&str; 4] = ["config", "print_config", "help", "version"];

/// The commands for users, which have other sources than the command line.
pub fn commands(base: &Command) -> impl Iterator<Item = &Command> {
    base.get_subcommands().filter(|command| !command.is_hide_set())
}

/// The arguments of a command that have a variable and a key, including the global ones.
pub fn configurable_args<'a>(base: &'a Command, command: &'a Command) -> impl Iterator<Item = &'a Arg> {
    let own = command.get_arguments();
    own.chain(base.get_arguments()).filter(|arg| {
        let is_flag = arg.get_long().is_some() || arg.get_id() == "system";
        is_flag && !arg.is_hide_set() && !FLAG_ONLY.contains(&arg.get_id().as_str())
    })
}

pub fn key(arg: &Arg) -> String {
    arg.get_long()
        .map_or_else(|| arg.get_id().to_string(), str::to_owned)
}

pub fn variable(arg: &Arg) -> String {
    format!("{PREFIX}{}", key(arg).to_uppercase().replace('-', "_"))
}

/// Returns a note for each variable that looks like a misspelt option. Other programs may use the
/// prefix too, so only names that are close to a known one count.
pub fn misspelt_variables(base: &Command) -> Vec<String> {
    if variables_set().is_empty() {
        return Vec::new();
    }
    let mut known: Vec<String> = vec![format!("{PREFIX}CONFIG")];
    for command in commands(base) {
        known.extend(configurable_args(base, command).map(variable));
    }
    let names = std::env::vars_os().filter_map(|(name, _)| name.into_string().ok());
    let unknown = names.filter(|name| name.starts_with(PREFIX) && !known.contains(name));
    let note = |name: String| {
        let nearest = suggest::typo_of(
            &name[PREFIX.len()..],
            known.iter().map(|variable| &variable[PREFIX.len()..]),
        )?;
        Some(format!(
            "unknown environment variable {name}; did you mean {PREFIX}{nearest}?"
        ))
    };
    unknown.filter_map(note).collect()
}

/// All variables that could set an option, to be removed for child processes whose command line is
/// complete.
pub fn variables_set() -> Vec<OsString> {
    let names = std::env::vars_os().map(|(name, _)| name);
    names
        .filter(|name| name.to_string_lossy().starts_with(PREFIX))
        .collect()
}
