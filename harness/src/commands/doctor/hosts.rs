//! `harness doctor --hosts`: which faults a test could inject on other machines, and why the rest are
//! unavailable. Injects no faults, but leaves a copy of the harness on each host.

use super::super::print;
use super::OPTIONAL;
use crate::cli::DoctorOptions;
use crate::plan::placement::load_hosts;
use crate::plan::systems;
use crate::process::{self, exit};
use anyhow::Result;
use cluster::hosts::AbilityKind;
use cluster::{Capabilities, Hosts, Placement, RemoteCapabilities};
use nemesis::availability;
use results::text::visible;
use std::process::ExitCode;

/// Maximum length of a message from a host.
const CHARS_MAX: usize = 400;

pub fn check(list: &str, options: &DoctorOptions) -> Result<ExitCode> {
    let list = load_hosts(list)?;
    let find = |name: &String| systems::find_configured(name, None, &options.set);
    let system = options.subject.as_ref().map(find).transpose()?;
    let nodes: Vec<String> = list.hosts.iter().map(|host| host.node.clone()).collect();
    let layout = system.as_ref().map(|system| system.layout(&nodes)).transpose()?;
    let ports = descriptor::all_ports(&layout.unwrap_or_default());
    let connected = Hosts::connect(&list, &nodes, &ports, &process::program()?, true)?;
    let (text, is_usable) = describe(&connected, &Placement::Hosts(list))?;
    print(&text);
    Ok(if is_usable {
        ExitCode::SUCCESS
    } else {
        ExitCode::from(exit::ERROR)
    })
}

/// Lists the hosts with their capabilities, and then the faults. Also returns whether a test can run.
fn describe(connected: &Hosts, placement: &Placement) -> Result<(String, bool)> {
    let (mut text, mut is_usable) = (String::new(), true);
    let examined = RemoteCapabilities::examine(connected)?;
    for (node, abilities) in &examined.0 {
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
    let all: [Option<&dyn Capabilities>; 3] = [
        Some(placement.backend().info()),
        placement.known_limits(),
        Some(&examined),
    ];
    for kind in &nemesis::package::KINDS {
        let packages = nemesis::parse(kind.name).expect("the name of a kind is a valid list");
        let obstacle = |capabilities| {
            availability::select(&packages, capabilities)
                .unavailable
                .into_iter()
                .next()
        };
        text += &match all.into_iter().flatten().find_map(obstacle) {
            None => format!("✓ {}: {}\n", kind.name, kind.summary),
            Some((_, reason)) => format!("{OPTIONAL} {}: {reason}\n", kind.name),
        };
    }
    Ok((text, is_usable))
}
