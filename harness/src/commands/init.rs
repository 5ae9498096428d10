//! `harness init`: creates the first files of a project. Existing files are never overwritten.
//!
//! Read next: `lang` for a descriptor with a client program, `protocol`, `grpc` and `text` for a descriptor that needs none,
//! `compose` for a descriptor from a Compose file, `ci` for a CI job, `questions` for the interactive
//! prompts, `check` for the check of the new descriptor.

mod check;
mod ci;
mod compose;
mod examples;
mod grpc;
mod lang;
mod own_model;
mod ports;
mod protocol;
mod questions;
mod start;
mod text;

use super::{print, refuse};
use crate::cli::{InitOptions, Language};
use crate::process::terminal;
use anyhow::{Context, Result, bail};
use std::fs::{File, Permissions};
use std::io::{ErrorKind, Write, stderr, stdin};
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::ExitCode;

const CHOICES: &str = "use --lang python, go, shell, rust or java for a descriptor and a client program, --lang http, \
     grpc, resp, sql, text, command or terminal for a descriptor alone, --compose FILE for one from a Compose file, \
     --ci github, gitlab or kubernetes for a CI job, or --examples for the files of the tutorials";

pub fn init(options: &InitOptions) -> Result<ExitCode> {
    if options.clients_do.is_some() && options.start.is_none() && options.compose.is_none() {
        return Ok(refuse("--clients-do needs --start or --compose"));
    }
    if options.examples {
        print(&examples::write(&options.directory)?);
        return Ok(ExitCode::SUCCESS);
    }
    if options.own_model {
        print(&own_model::create(options)?);
        return Ok(ExitCode::SUCCESS);
    }
    let is_complete = options.lang.is_some() || options.ci.is_some() || options.compose.is_some();
    let mut options = match (is_complete, terminal::is_interactive()) {
        (true, _) => options.clone(),
        (false, true) => questions::ask_missing(options, &mut stdin().lock(), &mut stderr())?,
        (false, false) => {
            let project = grpc::Project::find(&options.directory);
            let remedy = match (project.has_methods(), &options.start) {
                (true, Some(_)) => None,
                (true, None) => Some(format!("{}. Otherwise {CHOICES}", grpc::NEEDS_START)),
                (false, _) => Some(match project.lack_of_methods() {
                    Some(cause) => format!("{cause}; {CHOICES}"),
                    None => CHOICES.to_owned(),
                }),
            };
            if let Some(remedy) = remedy {
                eprint!("{}", project.warnings().trim_start());
                return Ok(refuse(format!("nothing to write: {remedy}")));
            }
            InitOptions {
                lang: Some(Language::Grpc),
                ..options.clone()
            }
        }
    };
    if let Err(error) = ci::check(&options) {
        return Ok(refuse(error));
    }
    if let Some(warning) = options.ci.and_then(|_| ci::warning(&options)) {
        eprintln!("{warning}");
    }
    if ci::needs_address(&options) && !options.print && terminal::is_interactive() {
        let address = questions::ask_repository(&mut stdin().lock(), &mut stderr())?;
        options.install = address.as_deref().map(ci::install_from);
    }
    options.programs = lang::program_directory(&options);
    print(&create(&options)?);
    match options.lang {
        // The image of a Compose file may have to be built or fetched first.
        Some(language) if !options.print && !options.no_check && options.compose.is_none() => {
            check::check(language, &options)
        }
        _ => Ok(ExitCode::SUCCESS),
    }
}

/// Writes the files and returns a summary for the user. With `--print`, returns the contents
/// instead.
fn create(options: &InitOptions) -> Result<String> {
    if let Some(file) = &options.compose {
        return compose::create(file, options);
    }
    let directory = &options.directory;
    match (options.ci, options.lang) {
        (Some(server), _) if options.print => {
            if let Some(hint) = ci::placeholder_hint(server, options) {
                eprintln!("{hint}");
            }
            ci::job(server, options)
        }
        (_, Some(language)) if options.print => lang::example(language, options),
        (Some(_), _) if !directory.is_dir() => {
            bail!("the directory {} does not exist", directory.display())
        }
        (Some(server), _) => ci::write(server, options),
        (None, Some(language)) => lang::write(language, options),
        (None, None) => bail!("nothing to write: use --lang or --ci"),
    }
}

/// Writes a new file, and makes it executable if it is a script. If the file exists, the error ends with
/// `hint`. After any other error the file is removed, because it would block the next attempt.
fn write_new(path: &Path, text: &str, hint: &str) -> Result<()> {
    let cannot_write = || format!("cannot write {}", path.display());
    let mut file = match File::create_new(path) {
        Ok(file) => file,
        Err(error) if error.kind() == ErrorKind::AlreadyExists => {
            bail!("{} exists already; {hint}", path.display())
        }
        Err(error) => return Err(error).with_context(cannot_write),
    };
    let mut written = file.write_all(text.as_bytes());
    if text.starts_with("#!") {
        written = written.and_then(|()| file.set_permissions(Permissions::from_mode(0o755)));
    }
    written
        .inspect_err(|_| drop(std::fs::remove_file(path)))
        .with_context(cannot_write)
}
