//! `harness doctor`: shows which faults this machine supports, how to enable the others, and the
//! limits of this machine.
//!
//! Read next: `system` for `harness doctor SYSTEM`, `command` for `--for`.

mod command;
mod hosts;
mod machine;
mod system;

use super::print;
use crate::cli::DoctorOptions;
use crate::plan::network::Decision;
use crate::process::exit;
use anyhow::Result;
use cluster::probe::Capability;
use std::process::ExitCode;

/// The kinds of fault that need an optional capability, with the capability's name in `cluster::probe`.
const NEEDS: [(&str, &str); 2] = [("disk", DISKS), ("clock", CLOCKS)];
const DISKS: &str = "private disks";
const CLOCKS: &str = "clock faults";

pub fn doctor(options: &DoctorOptions) -> Result<ExitCode> {
    if let Some(list) = &options.hosts {
        return hosts::check(list, options);
    }
    if options.subject.is_some() || options.maelstrom.is_some() {
        return system::check(options);
    }
    if let Some(command) = &options.for_command {
        return command::check(command);
    }

    let mut capabilities = cluster::probe::capabilities()?;
    if has_required(&capabilities) {
        capabilities.push(cluster::probe::clocks()?);
        capabilities.push(cluster::probe::localhost()?);
    }
    capabilities.push(cluster::probe::tracer());
    capabilities.extend(machine::capabilities());
    let proxies = cluster::probe::proxies();
    print(&describe(&capabilities, &proxies));
    Ok(if has_required(&capabilities) || proxies.ok.is_ok() {
        ExitCode::SUCCESS
    } else {
        ExitCode::from(exit::ERROR)
    })
}

/// Whether this machine has all capabilities that sandboxed runs require.
fn has_required(capabilities: &[Capability]) -> bool {
    let mut required = capabilities.iter().filter(|capability| capability.required);
    required.all(|capability| capability.ok.is_ok())
}

/// Marks a missing capability that only some tests need.
const OPTIONAL: char = '–';

/// Lists the capabilities, the network that a test would use, and the faults that it supports. A cross marks
/// a missing capability that every test needs, which makes this machine fail the check.
fn describe(capabilities: &[Capability], proxies: &Capability) -> String {
    let mut text = String::new();
    for capability in capabilities.iter().chain([proxies]) {
        text += &match &capability.ok {
            Ok(detail) => format!("✓ {}: {detail}\n", capability.name),
            Err(missing) => format!(
                "{} {}: {}\n  fix: {}\n",
                if capability.required && proxies.ok.is_err() {
                    '✗'
                } else {
                    OPTIONAL
                },
                capability.name,
                missing.reason,
                missing.fix
            ),
        };
    }
    let decision = Decision::from_capabilities(capabilities);
    let can_run = has_required(capabilities) || proxies.ok.is_ok();
    text += &format!("\n{} {decision}\n", if can_run { '✓' } else { '✗' });
    text += "\nFaults:\n";
    for kind in &nemesis::package::KINDS {
        let (kind, summary) = (kind.name, kind.summary);
        let packages = nemesis::parse(kind).expect("the name of a kind is a valid list");
        let selection = nemesis::availability::select(&packages, decision.backend.info());
        let need = NEEDS
            .iter()
            .find(|(fault, _)| *fault == kind)
            .map(|(_, name)| *name);
        let has = |name: &str| {
            capabilities
                .iter()
                .any(|capability| capability.name == name && capability.ok.is_ok())
        };
        text += &match (selection.available.first(), need) {
            _ if !can_run => format!("✗ {kind}: tests cannot run on this machine, see above\n"),
            (None, _) => format!("{OPTIONAL} {kind}: needs the switch, see above\n"),
            (_, Some(name)) if !has(name) => format!("{OPTIONAL} {kind}: needs {name}, see above\n"),
            (Some(forms), _) if !selection.unavailable.is_empty() => {
                format!("✓ {kind}: as timed faults, only {forms}\n")
            }
            _ => format!("✓ {kind}: {summary}\n"),
        };
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;
    use cluster::Missing;

    fn capability(name: &'static str, required: bool, is_present: bool) -> Capability {
        let missing = Missing {
            reason: "it is missing".to_owned(),
            fix: "install it".to_owned(),
        };
        let ok = is_present.then(|| "present".to_owned()).ok_or(missing);
        Capability { name, required, ok }
    }

    #[test]
    fn an_unsupported_fault_names_its_missing_capability() {
        let machine = |disks, clocks| {
            [
                capability("namespaces", true, true),
                capability(DISKS, false, disks),
                capability(CLOCKS, false, clocks),
            ]
        };
        let proxies = |is_present| capability("proxy network", false, is_present);
        let describe = |capabilities: &[Capability]| super::describe(capabilities, &proxies(true));
        assert!(!describe(&machine(true, true)).contains('✗'));
        assert!(describe(&machine(true, true)).contains("✓ network: switch\n"));
        let text = describe(&machine(false, true));
        assert!(text.contains("fix: install it\n"), "{text}");
        assert!(text.contains("– disk: needs private disks, see above"), "{text}");
        assert!(!text.contains('✗'), "the exit code is 0: {text}");
        assert!(text.contains("✓ kill: ") && text.contains("✓ clock: "), "{text}");
        assert!(
            has_required(&machine(false, false)),
            "the other faults still work"
        );
        let none = [capability("namespaces", true, false)];
        assert!(!has_required(&none));
        let text = super::describe(&none, &proxies(false));
        assert!(text.contains("✗ kill: tests cannot run"), "{text}");
        let text = describe(&none);
        assert!(text.contains("✓ network: proxy ("), "{text}");
        assert!(
            text.contains("✓ kill: ") && text.contains("– disk: needs the switch"),
            "{text}"
        );
    }

    #[test]
    fn needs_name_known_kinds_of_fault() {
        assert!(NEEDS.iter().all(|(kind, _)| nemesis::Kind::find(kind).is_some()));
    }
}
