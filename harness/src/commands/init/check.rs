//! Checks a new descriptor like `harness doctor`, if it can work as it is.

use super::super::{doctor, print};
use super::lang;
use crate::cli::{InitOptions, Language, options_of};
use crate::plan::systems;
use anyhow::{Context, Result, bail};
use results::text::{command, visible};
use std::path::Path;
use std::process::ExitCode;

/// Checks the new descriptor. A missing program is not an error yet, so this only prints its name.
pub fn check(language: Language, options: &InitOptions) -> Result<ExitCode> {
    let arguments = doctor_arguments(options);
    let shown = visible(&command(&arguments), 400);
    if let Some(missing) = find_missing(language, options)? {
        print(&format!("\nNot checked yet: {missing}.\n"));
        return Ok(ExitCode::SUCCESS);
    }
    print(&format!("\nChecking the descriptor: harness {shown}\n\n"));
    doctor::doctor(&options_of(&arguments[1..]))
}

/// Returns the arguments of `harness` for the check. The example server runs on a single node.
fn doctor_arguments(options: &InitOptions) -> Vec<String> {
    let descriptor = lang::descriptor_path(options).display().to_string();
    let mut arguments = vec!["doctor".to_owned(), descriptor];
    if options.start.is_none() {
        arguments.extend(["--node-count", "1"].map(str::to_owned));
    }
    arguments
}

/// Builds the client program if necessary. Returns the reason why the check cannot succeed yet, if any.
///
/// # Errors
/// When the build fails.
fn find_missing(language: Language, options: &InitOptions) -> Result<Option<String>> {
    let descriptor = lang::descriptor_path(options);
    let system = systems::find(&descriptor.display().to_string())?;
    let words = system.node.command_words();
    let program = words[0].replace("{dir}", &options.directory.display().to_string());
    // Other variables have values only when a node starts.
    if !program.contains('{') && !is_installed(&program) {
        return Ok(Some(format!(
            "the program of the nodes, {}, does not exist",
            visible(&program, 200)
        )));
    }
    // Redis commands and SQL statements fit any server of their protocol.
    if options.start.is_some() && !matches!(language, Language::Resp | Language::Sql) {
        return Ok(Some("first adapt the requests to your system".to_owned()));
    }
    let Some(build) = lang::build_command(language) else {
        return Ok(None);
    };
    let compiler = build.split(' ').next().unwrap_or_default();
    if !is_installed(compiler) {
        return Ok(Some(format!(
            "{compiler}, which builds the client program, is not on the PATH"
        )));
    }
    let path = lang::build_directory(options);
    let directory = path.display();
    let status = std::process::Command::new("sh")
        .args(["-c", build])
        .current_dir(&path)
        .status()
        .with_context(|| format!("cannot build the client program in {directory}: {build}"))?;
    if !status.success() {
        bail!("cannot build the client program in {directory}: {build} ended with {status}");
    }
    Ok(None)
}

/// Whether a program exists, at its path or on the PATH.
fn is_installed(program: &str) -> bool {
    if program.contains('/') {
        return Path::new(program).is_file();
    }
    systems::find_on_path(Path::new(program)).is_some()
}
