//! Checks before a run that the programs and files of a system exist: on this machine, or in the nodes' image.

use super::find_on_path;
use anyhow::{Result, bail};
use cluster::Placement;
use cluster::sandbox::path_in_image;
use descriptor::{Image, NeededFile, NodeRecipe, System};
use results::text::visible;
use std::path::Path;

/// Checks the nodes' program, `needs` and `client_needs`.
///
/// # Errors
/// If a program or file is missing. The error names it and the remedy.
pub fn require_installed(system: &System, placement: &Placement) -> Result<()> {
    if placement.runs_installed_programs(&system.node) {
        if let Some(program) = program_name(system, &system.node)
            && find_on_path(Path::new(&program)).is_none()
        {
            let (name, hint) = (&system.name, install_hint(system));
            bail!("{name} needs the program `{program}`, which is not on the PATH{hint}");
        }
        require_on_machine(system, &system.needs)?;
    }
    let versions = system.versions.iter().map(|version| &version.node);
    for node in versions.chain([&system.node]) {
        // A descriptor that names an image was written for that image's files.
        if let (Some(image), None) = (&node.image, &node.image_name) {
            require_in_image(system, node, image)?;
        }
    }
    require_on_machine(system, &system.client_needs)
}

/// The nodes' program, if it is looked up on the PATH and the descriptor has an installation hint.
fn program_name(system: &System, node: &NodeRecipe) -> Option<String> {
    let program = node.command_words().into_iter().next();
    program.filter(|program| system.install.is_some() && !program.contains(['{', '/']))
}

fn install_hint(system: &System) -> String {
    let install = system.install.as_ref();
    install.map_or_else(String::new, |install| format!("; install it: {install}"))
}

fn require_on_machine(system: &System, needs: &[NeededFile]) -> Result<()> {
    let exists = |file: &str| {
        Path::new(file).exists() || !file.contains('/') && find_on_path(Path::new(file)).is_some()
    };
    match missing(needs, exists).first() {
        Some(file) => bail!(
            "{} needs {file}, which does not exist{}",
            system.name,
            install_hint(system)
        ),
        None => Ok(()),
    }
}

fn require_in_image(system: &System, node: &NodeRecipe, image: &Image) -> Result<()> {
    let has = |file: &Path| path_in_image(&image.root, &image.working_dir.join(file)).is_some();
    let is_on_path = |name: &str| {
        let mut directories = image.search_path().split(':');
        directories.any(|directory| has(&Path::new(directory).join(name)))
    };
    let exists = |file: &str| has(Path::new(file)) || !file.contains('/') && is_on_path(file);
    let program = program_name(system, node).filter(|program| !is_on_path(program));
    let missing: Vec<String> = program
        .into_iter()
        .chain(missing(&system.needs, exists))
        .collect();
    if !missing.is_empty() {
        bail!(
            "{} needs files that the image {} lacks: {}; choose another image (`harness docs images` lists the official \
             ones), or change `needs` in the descriptor",
            system.name,
            visible(&image.name, 200),
            missing.join(", ")
        );
    }
    Ok(())
}

/// The entries of which no alternative exists, formatted for an error.
fn missing(needs: &[NeededFile], exists: impl Fn(&str) -> bool) -> Vec<String> {
    let alternatives = needs.iter().map(|need| &need.alternatives);
    let absent = alternatives.filter(|files| !files.iter().any(|file| exists(file)));
    absent.map(|files| files.join(" or ")).collect()
}
