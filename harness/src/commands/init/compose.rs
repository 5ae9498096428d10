//! `harness init --compose`: converts a Compose file to a descriptor with `descriptor::compose`, writes it,
//! and reports the parts that could not be converted.

mod built_in;
mod operations;

use super::lang;
use crate::cli::InitOptions;
use anyhow::{Context, Result};
use descriptor::compose::{Conversion, Remarks};
use operations::Operations;
use std::path::Path;

/// Writes the descriptor, and a client program if `--lang` needs one. Returns a summary for the user, or with
/// `--print` the descriptor.
///
/// # Errors
/// If the file has no system that can be tested, or one of the new files exists.
pub fn create(file: &Path, options: &InitOptions) -> Result<String> {
    let mut remarks = Remarks::default();
    let created = convert(file, options, &mut remarks);
    eprint!("{}", remarks.text(file));
    let (text, operations) = created.with_context(|| format!("cannot use {}", file.display()))?;
    if options.print {
        return Ok(text);
    }
    let mut files = vec![("system.toml", text)];
    files.extend(
        operations
            .programs
            .iter()
            .map(|(name, text)| (*name, (*text).to_owned())),
    );
    lang::write_files(options, &files)?;
    Ok(next_steps(&files, operations.are_written, options))
}

/// Returns the text of the descriptor and its operations.
fn convert(path: &Path, options: &InitOptions, remarks: &mut Remarks) -> Result<(String, Operations)> {
    let conversion = Conversion::read(path, &options.service, &options.directory, remarks)?;
    let operations = operations::operations(options, &conversion)?;
    let name = lang::system_name(&options.directory);
    Ok((conversion.descriptor(&name, &operations.sections)?, operations))
}

/// Describes the new files, and the commands to run next.
fn next_steps(files: &[(&str, String)], has_operations: bool, options: &InitOptions) -> String {
    let written = lang::list_files(files, options, |file| match file {
        "system.toml" => "the descriptor: how to start the nodes".to_owned(),
        _ if options.lang.is_none() => "the client program".to_owned(),
        _ => "the client program, for registers over HTTP; adapt it to your system".to_owned(),
    });
    let first = if has_operations {
        "Check the descriptor:"
    } else {
        "Write the operations of the clients at its end, then check it:"
    };
    format!("{written}\n{first}\n{}", lang::doctor_and_test(options))
}
