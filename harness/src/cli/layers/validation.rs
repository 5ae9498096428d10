//! Checks the keys and values that do not come from the command line, and so were not checked by clap.

use super::names::{commands, configurable_args, key};
use crate::cli::config_file::{ConfigFile, Entry};
use crate::cli::first_line;
use anyhow::{Result, anyhow, bail};
use clap::error::ErrorKind;
use clap::{Arg, ArgAction, Command};
use descriptor::suggest;

/// Checks the keys and values of all commands, not only of the current one, so that mistakes show
/// up at once.
pub fn check_file(base: &Command, file: &ConfigFile) -> Result<()> {
    for entry in &file.entries {
        check_entry(base, entry).map_err(|error| anyhow!("{}:{}: {error}", file.name, entry.line))?;
    }
    Ok(())
}

fn check_entry(base: &Command, entry: &Entry) -> Result<()> {
    let table = entry.table.as_deref();
    if let Some(table) = table
        && !commands(base).any(|command| command.get_name() == table)
    {
        let names = commands(base).map(|command| command.get_name());
        bail!(suggest::unknown("command", table, names));
    }
    let mut known: Vec<String> = Vec::new();
    let mut is_known = false;
    let addressed = commands(base).filter(|command| table.is_none_or(|table| command.get_name() == table));
    for command in addressed {
        for arg in configurable_args(base, command) {
            if key(arg) == entry.key {
                is_known = true;
                check_values(base, command.get_name(), arg, &entry.values)
                    .map_err(|error| anyhow!("{}: {error}", entry.key))?;
            }
            known.push(key(arg));
        }
    }
    if is_known {
        return Ok(());
    }
    known.sort();
    known.dedup();
    let kind = table.map_or("key".to_owned(), |table| format!("key of [{table}]"));
    Err(suggest::unknown(&kind, &entry.key, &known).into())
}

/// Checks the values of an argument by parsing a command line with them. Returns clap's message.
pub fn check_values(base: &Command, command: &str, arg: &Arg, values: &[String]) -> Result<()> {
    let mut words = vec!["harness".to_owned(), command.to_owned()];
    match (arg.get_long(), arg.get_action()) {
        (Some(_), ArgAction::SetTrue) => match values {
            [value] if value == "true" || value == "false" => return Ok(()),
            _ => bail!("expected true or false"),
        },
        (Some(_), ArgAction::Count) => match values {
            [value] if value.parse::<u8>().is_ok() => return Ok(()),
            _ => bail!("expected a number from 0 to 255"),
        },
        (Some(_), ArgAction::Set) if values.len() != 1 && arg.get_value_delimiter().is_none() => {
            bail!("expected a single value");
        }
        (Some(long), _) => words.extend(values.iter().map(|value| format!("--{long}={value}"))),
        (None, _) => words.extend(values.iter().cloned()),
    }
    let Err(error) = base.clone().try_get_matches_from(&words) else {
        return Ok(());
    };
    match error.kind() {
        // These depend on the other arguments, not on this value.
        ErrorKind::MissingRequiredArgument | ErrorKind::ArgumentConflict => Ok(()),
        _ => bail!(first_line(&error)),
    }
}
