//! `harness init --compose`: a descriptor from the Compose file of a system. What cannot be carried over is
//! said on stderr, with its line.
//!
//! Read next: `file` and `interpolate` for the file, `choice` for the services that become nodes, `service` for
//! what is read of each, `recipe` for what they have in common, `descriptor` for the result.

mod choice;
mod clients;
mod command;
mod companion;
mod descriptor;
mod env_file;
mod environment;
mod file;
mod files;
mod health;
mod hosts;
mod image;
mod interpolate;
mod merge;
mod mounts;
mod operations;
mod order;
mod own_names;
mod part;
mod ports;
mod program;
mod recipe;
mod remarks;
mod same_image;
mod service;
mod setup;
mod template;
mod unsupported;
mod words;

use super::lang;
use crate::cli::{InitOptions, read_text};
use anyhow::{Context, Result};
use cluster::System;
use env_file::Variables;
use image::Image;
use operations::ClientFile;
use recipe::Recipe;
use remarks::Remarks;
use results::text::visible;
use service::Reader;
use std::path::Path;

/// The maximum size of the file in bytes.
const BYTES_MAX: u64 = 1 << 20;

/// Writes the descriptor, and a client program if `--lang` needs one. Returns a summary for the user, or with
/// `--print` the descriptor.
///
/// # Errors
/// When the file has no system that can be tested, or one of the new files exists.
pub fn create(file: &Path, options: &InitOptions) -> Result<String> {
    let mut remarks = Remarks::default();
    let created = convert(file, options, &mut remarks);
    eprint!("{}", remarks.text(file));
    let (text, client) = created.with_context(|| format!("cannot use {}", file.display()))?;
    if options.print {
        return Ok(text);
    }
    let mut files = vec![("system.toml", text)];
    files.extend(client.map(|(name, text)| (name, text.to_owned())));
    lang::write_files(&options.directory, &files)?;
    Ok(next_steps(&files, options))
}

/// Returns the text of the descriptor and the client program.
fn convert(path: &Path, options: &InitOptions, remarks: &mut Remarks) -> Result<(String, ClientFile)> {
    let text = read_text(path, BYTES_MAX)?;
    let folder = path.parent().unwrap_or(Path::new(""));
    let mut file = file::parse(&text)?;
    let variables = Variables::of_folder(folder)?;
    variables.fill(&mut file, remarks)?;
    unsupported::remark_top_level(&file, remarks);
    let mut reader = Reader {
        folder,
        variables: &variables,
        remarks,
    };
    let cluster = choice::choose(choice::services(&file)?, &options.service, &mut reader)?;
    let first = cluster.nodes[0].name.clone();
    let image = Image::new(&cluster.yaml, &first, folder, &options.directory, remarks);
    let recipe = Recipe::new(cluster, &image.name, remarks)?;
    let operations = operations::operations(options, &recipe, &image.name)?;
    let file_name = path.file_name().unwrap_or_default().to_string_lossy();
    let name = lang::system_name(&options.directory);
    let description = visible(&format!("{} as in {file_name}", recipe.nodes.join(", ")), 200);
    let text = descriptor::write(&name, &description, &image, &recipe, &operations);
    System::parse(&text, "the new descriptor")?;
    Ok((text, operations.client))
}

/// Describes the new files, and the commands to run next.
fn next_steps(files: &[(&str, String)], options: &InitOptions) -> String {
    let written = lang::list_files(files, options, |file| match file {
        "system.toml" => "the descriptor: how to start the nodes".to_owned(),
        _ => "the client program, for registers over HTTP; adapt it to your system".to_owned(),
    });
    let first = match options.lang {
        None => "Write the operations of the clients at its end, then check it:",
        Some(_) => "Check the descriptor:",
    };
    format!("{written}\n{first}\n{}", lang::doctor_and_test(options))
}
