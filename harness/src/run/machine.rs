//! Checks before a run that this machine supports the disk and clock faults of the plan.
//!
//! The probes are those of `harness doctor`, and nothing is left behind if one fails.
//! `crate::network` checks what every run requires.

use super::plan::Plan;
use crate::child;
use crate::cli::Nemesis;
use anyhow::{Context, Result, anyhow};
use cluster::probe::{self, Capability};
use cluster::system::{CommandLine, NodeVariables};
use cluster::{SandboxError, clock};
use std::net::Ipv4Addr;

/// Checks that this machine supports the faults of the plan. From `--nemesis all` it removes the
/// unsupported ones, and returns a note for the user. The network must be set: most have no such faults,
/// so there is nothing to check. Must be called before the process starts a thread.
///
/// # Errors
/// When an explicitly requested fault is not supported: what is missing, and how to install it.
pub fn check_faults(plan: &mut Plan) -> Result<Option<String>> {
    // `crate::hosts` asks those.
    if plan.hosts.is_some() {
        return Ok(crate::hosts::irreversible_note(plan));
    }
    if !plan.config.nemesis.is_all() || plan.config.schedule.is_some() {
        if plan.disks().is_some() {
            check_disks().context("cannot start a test with disk faults")?;
        }
        if plan.clocks() {
            check_clocks(plan).context("cannot start a test with clock faults")?;
        }
        return Ok(None);
    }
    let mut supported = Vec::new();
    let mut missing = Vec::new();
    for package in plan.config.nemesis.packages.clone() {
        let result = match package.kind() {
            "disk" => check_disks(),
            "clock" => check_clocks(plan),
            _ => Ok(()),
        };
        match result {
            Ok(()) => supported.push(package),
            Err(error) => missing.push(format!("{} ({error:#})", package.kind())),
        }
    }
    if missing.is_empty() {
        return Ok(None);
    }
    plan.config.nemesis = Nemesis::from_packages(supported);
    plan.redraw_faults()?;
    Ok(Some(format!(
        "--nemesis all leaves out {}",
        missing.join(" and ")
    )))
}

fn check_disks() -> Result<()> {
    require(probe::disks())
}

fn check_clocks(plan: &Plan) -> Result<()> {
    require(probe::clocks())?;
    for command in commands_of_first_node(plan)? {
        if let Some(image) = &plan.system.node.image {
            let path = command.env.get("PATH").map_or("", String::as_str);
            let checked = clock::check_program_in_image(&command.argv, path, &image.root);
            checked.map_err(|missing| anyhow!(missing))?;
            continue;
        }
        // The check uses the PATH of the harness, which does not apply to a command with its own.
        if !command.env.contains_key("PATH") {
            clock::check_program(&command.argv).map_err(|missing| anyhow!(missing))?;
        }
    }
    Ok(())
}

fn require(probed: Result<Capability, SandboxError>) -> Result<()> {
    probed?.ok.map(drop).map_err(|missing| anyhow!(missing))
}

/// Returns the command of the first node, then those of its companions. Addresses and directories
/// in them are placeholders; only the programs are right.
pub fn commands_of_first_node(plan: &Plan) -> Result<Vec<CommandLine>> {
    let harness = child::program()?;
    let hosts: Vec<_> = plan
        .nodes
        .iter()
        .map(|node| (node.clone(), Ipv4Addr::LOCALHOST))
        .collect();
    let variables = NodeVariables {
        node: &plan.nodes[0],
        index: 1,
        ip: Ipv4Addr::LOCALHOST,
        data: "/",
        harness: harness
            .to_str()
            .context("the path of the harness must be UTF-8")?,
        dir: &plan.system.dir,
        hosts: &hosts,
        joins: &std::collections::BTreeMap::new(),
    };
    let recipe = &plan.system.node;
    let mut commands = vec![recipe.command_line(&variables)];
    for (_, command) in recipe.companions(&variables) {
        commands.push(command);
    }
    Ok(commands)
}
