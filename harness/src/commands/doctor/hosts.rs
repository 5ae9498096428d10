//! `harness doctor --hosts`: what a test could do on other machines, and why not. Injects no faults, but
//! leaves a copy of the harness there.

use super::super::print;
use super::OPTIONAL;
use crate::cli::DoctorOptions;
use crate::{exit, hosts, systems};
use anyhow::Result;
use cluster::hosts::AbilityKind;
use cluster::system::NodeRecipe;
use cluster::{Backend, Hosts};
use nemesis::reversible;
use results::text::visible;
use std::process::ExitCode;

/// Maximum length of what a host says.
const CHARS_MAX: usize = 400;

pub fn check(list: &str, options: &DoctorOptions) -> Result<ExitCode> {
    let list = hosts::load(list)?;
    let find = |name: &String| systems::find_configured(name, None, &options.set);
    let recipe = options
        .subject
        .as_ref()
        .map(find)
        .transpose()?
        .map(|system| system.node);
    let ports = recipe.as_ref().map(|recipe| recipe.ports.as_slice());
    let nodes: Vec<String> = list.hosts.iter().map(|host| host.node.clone()).collect();
    cluster::reaper::start()?;
    let connected = hosts::connect(&list, &nodes, ports.unwrap_or_default(), true)?;
    let (text, is_usable) = describe(&connected, recipe.as_ref(), list.has_service())?;
    print(&text);
    Ok(match is_usable {
        true => ExitCode::SUCCESS,
        false => ExitCode::from(exit::ERROR),
    })
}

/// Lists the hosts with their abilities, and then the faults. Also returns whether a test can run.
fn describe(connected: &Hosts, recipe: Option<&NodeRecipe>, has_service: bool) -> Result<(String, bool)> {
    let (mut text, mut is_usable) = (String::new(), true);
    let examined = hosts::examine(connected, recipe)?;
    for (node, abilities) in &examined {
        let address = connected
            .address(node)
            .map_or(String::new(), |address| address.to_string());
        let uncertainty = connected.uncertainty(node).unwrap_or_default().as_secs_f64() * 1000.0;
        text += &format!("✓ {node}: {address}, its clock is known to {uncertainty:.2} ms\n");
        for ability in abilities {
            let is_required = ability.kind == AbilityKind::Node;
            is_usable &= ability.result.is_ok() || !is_required;
            text += &match &ability.result {
                Ok(detail) if detail.is_empty() => format!("  ✓ {}\n", ability.kind.name()),
                Ok(detail) => format!("  ✓ {}: {}\n", ability.kind.name(), visible(detail, CHARS_MAX)),
                Err(reason) => {
                    let mark = if is_required { '✗' } else { OPTIONAL };
                    format!(
                        "  {mark} {}: {}\n",
                        ability.kind.name(),
                        visible(reason, CHARS_MAX)
                    )
                }
            };
        }
    }
    text += "\nFaults:\n";
    for kind in &nemesis::package::KINDS {
        let packages = nemesis::parse(kind.name).expect("the name of a kind is a valid list");
        let refusal = nemesis::feasible::check_packages(&packages, Backend::Hosts).err();
        let refusal = match has_service && !reversible::is_reversible(kind.name) {
            true => Some(format!("not with `attach`: {}", reversible::REASON)),
            false => refusal.map(|error| error.to_string()),
        };
        text += &match refusal.or_else(|| hosts::obstacle_to(kind.name, &examined, true)) {
            None => format!("✓ {}: {}\n", kind.name, kind.summary),
            Some(reason) => format!("{OPTIONAL} {}: {reason}\n", kind.name),
        };
    }
    Ok((text, is_usable))
}
