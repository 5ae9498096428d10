//! `--hosts`: which machines the nodes run on, the question before the first fault, and what the
//! machines allow.
//!
//! The machines themselves are in `cluster::hosts`. Read next: `commands/heal.rs` and
//! `commands/doctor/hosts.rs` for the commands about hosts alone.

use crate::cli::{Nemesis, read_text};
use crate::run::{self, Plan};
use crate::{child, terminal};
use anyhow::{Context, Result, anyhow, bail, ensure};
use cluster::hosts::{Ability, AbilityKind, OwnProgram};
use cluster::system::NodeRecipe;
use cluster::{HostList, Hosts};
use history::Fault;
use history::fault::PacketEffect;
use results::text::{counted, listed, visible};
use std::fs::File;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

/// Whether the user has agreed to disturb the hosts, also in child processes.
static IS_CONFIRMED: AtomicBool = AtomicBool::new(false);
const FILE_BYTES_MAX: u64 = 1 << 20;
/// Faults, and what a host needs for them.
const NEEDS: [(&str, AbilityKind); 8] = [
    ("partition", AbilityKind::Packets),
    ("packet", AbilityKind::Packets),
    ("packet", AbilityKind::Delay),
    ("disk", AbilityKind::Disk),
    ("clock", AbilityKind::Clock),
    ("pause", AbilityKind::Pause),
    ("kill", AbilityKind::Kill),
    ("terminate", AbilityKind::Kill),
];

/// Reads the value of `--hosts`: a file, or names separated by commas.
pub fn load(option: &str) -> Result<HostList> {
    let shown = visible(option, 200);
    let path = Path::new(option);
    if path.is_file() || option.ends_with(".toml") {
        let text = read_text(path, FILE_BYTES_MAX).with_context(|| format!("--hosts {shown}"))?;
        return HostList::parse(&text).map_err(|error| anyhow!("--hosts {shown}: {error}"));
    }
    let names = option.split(',').map(str::trim).filter(|name| !name.is_empty());
    HostList::of_names(names).map_err(|error| anyhow!("--hosts {shown}: {error}; or name a file"))
}

/// Starts an agent on the host of each node. Call it before other threads exist, after the reaper.
///
/// # Errors
/// Every host that cannot take part, with the reason.
pub fn connect(list: &HostList, nodes: &[String], ports: &[u16], has_devices: bool) -> Result<Hosts> {
    let path = child::program()?;
    let digest = match list.program {
        Some(_) => String::new(),
        None => {
            File::open(&path)
                .and_then(run::digest)
                .with_context(|| format!("cannot read {}", path.display()))?
                .1
        }
    };
    let own = OwnProgram {
        path: &path,
        digest: &digest,
    };
    Hosts::connect(list, nodes, ports, &own, has_devices)
        .map_err(|error| anyhow!("cannot use the hosts:\n{error}"))
}

/// Whether the nodes of a plan may need disks that fail or wrong clocks.
pub fn needs_devices(plan: &Plan) -> bool {
    kinds(plan).iter().any(|kind| kind == "disk" || kind == "clock")
}

/// The kinds of fault in a plan. A power failure is a kill that needs a disk.
fn kinds(plan: &Plan) -> Vec<String> {
    let mut kinds = plan.kinds();
    if plan.disks().is_some() && !kinds.iter().any(|kind| kind == "disk") {
        kinds.push("disk".to_owned());
    }
    kinds
}

/// Asks each host what it can do with the nodes of a recipe.
///
/// # Errors
/// If a host does not answer.
pub fn examine(hosts: &Hosts, recipe: Option<&NodeRecipe>) -> Result<Vec<(String, Vec<Ability>)>> {
    // A program that the harness brings is not there yet.
    let argv = recipe.map(NodeRecipe::command_words);
    let argv = argv.filter(|argv| argv.first().is_some_and(|program| !program.contains('{')));
    hosts.examine(argv.as_deref()).map_err(|error| anyhow!(error))
}

/// Whether child processes may disturb hosts without asking again.
pub fn is_confirmed() -> bool {
    IS_CONFIRMED.load(Ordering::Relaxed)
}

/// Shows what will be done to which hosts, and asks whether that is right. Asks only once.
///
/// # Errors
/// If the user does not agree, or cannot be asked.
pub fn confirm(plan: &Plan, is_agreed: bool) -> Result<()> {
    let Some(list) = &plan.hosts else { return Ok(()) };
    if !is_agreed && !is_confirmed() {
        ask(&describe(plan, list))?;
    }
    IS_CONFIRMED.store(true, Ordering::Relaxed);
    Ok(())
}

/// The same for a stored command line that will be executed again, perhaps often.
pub fn confirm_repetition(arguments: &[String], is_agreed: bool) -> Result<()> {
    let mut words = arguments.iter();
    let Some(hosts) = words.find(|word| *word == "--hosts").and_then(|_| words.next()) else {
        return Ok(());
    };
    if !is_agreed {
        let list = load(hosts)?;
        let names: Vec<&str> = list.hosts.iter().map(|host| host.name.as_str()).collect();
        ask(&format!(
            "The run will be repeated on {}, with its faults.\n",
            listed(&names, "and")
        ))?;
    }
    IS_CONFIRMED.store(true, Ordering::Relaxed);
    Ok(())
}

fn ask(description: &str) -> Result<()> {
    if !terminal::is_interactive() {
        bail!("{description}cannot ask for confirmation without a terminal; add --yes if that is right");
    }
    ensure!(
        terminal::agrees_to(&format!("{description}Continue?"))?,
        "nothing was done"
    );
    Ok(())
}

/// What a run does to its hosts.
fn describe(plan: &Plan, list: &HostList) -> String {
    let mut text = format!(
        "{} will be disturbed for {} s:\n",
        counted(plan.nodes.len(), "host"),
        plan.config.time_limit.as_secs()
    );
    for host in list.hosts.iter().filter(|host| plan.nodes.contains(&host.node)) {
        let action = match &host.service {
            Some(service) => format!("uses {}", service.found_by),
            None => "starts a node".to_owned(),
        };
        text += &format!(
            "  {:<12} {:<24} {action}\n",
            host.node,
            list.command(&host.name).join(" ")
        );
    }
    let ports: Vec<String> = plan.system.node.ports.iter().map(u16::to_string).collect();
    let faults = match kinds(plan) {
        kinds if kinds.is_empty() => "none".to_owned(),
        kinds => kinds.join(", "),
    };
    let devices = match needs_devices(plan) {
        true => "Only the nodes see the failing disks and wrong clocks.\n",
        false => "",
    };
    text + &format!(
        "Faults: {faults}. Packets are disturbed only between these hosts and this machine, on the ports {}.\n\
         {devices}All of it is undone at the end, or within 10 s if the connection breaks.\n",
        listed(&ports, "and")
    )
}

/// Checks that the hosts allow the faults of a plan. Of the default faults and of `all`, those remain
/// that they do, and a note says why.
///
/// # Errors
/// If an explicitly requested fault is not possible: why, and what is.
pub fn check_faults(plan: &mut Plan, hosts: &Hosts) -> Result<Option<String>> {
    let abilities = examine(hosts, Some(&plan.system.node))?;
    if let Some(reason) = obstacle(&abilities, AbilityKind::Node) {
        bail!("cannot test the services of the hosts: {reason}");
    }
    let only_loses = |effect| matches!(effect, PacketEffect::Drop | PacketEffect::Loss { .. });
    let delays = plan.schedule.faults.iter().any(|planned| {
        matches!(&planned.fault, Fault::Packet { effect, matching, .. } if matching.is_some() || !only_loses(*effect))
    });
    let with_obstacle = |kind: String| obstacle_to(&kind, &abilities, delays).map(|reason| (kind, reason));
    let missing: Vec<(String, String)> = kinds(plan).into_iter().filter_map(with_obstacle).collect();
    let Some((fault, reason)) = missing.first() else {
        return Ok(None);
    };
    let mut packages = plan.config.nemesis.packages.clone();
    packages.retain(|package| missing.iter().all(|(kind, _)| *kind != package.kind()));
    let possible = Nemesis::from_packages(packages);
    let may_leave_out = plan.config.nemesis_is_default || plan.config.nemesis.is_all();
    if plan.config.schedule.is_some() || !may_leave_out {
        bail!(
            "{fault} is not possible: {reason}; or use --nemesis {}",
            possible.text
        );
    }
    plan.config.nemesis = possible;
    plan.redraw_faults()?;
    let left_out: Vec<String> = missing
        .iter()
        .map(|(kind, reason)| format!("{kind} ({reason})"))
        .collect();
    Ok(Some(format!("the faults leave out {}", listed(&left_out, "and"))))
}

/// A note on the kinds of fault that `--nemesis all` lacks because a node is an attached service.
pub fn irreversible_note(plan: &Plan) -> Option<String> {
    let mut kinds = history::fault::KINDS.to_vec();
    kinds.retain(|kind| !nemesis::reversible::is_reversible(kind));
    let is_all = plan.config.nemesis.is_all() && plan.config.schedule.is_none();
    (is_all && plan.has_service()).then(|| {
        format!(
            "with `attach`, --nemesis all leaves out {}, which the harness could not undo",
            listed(&kinds, "and")
        )
    })
}

/// Why a host does not allow a kind of fault, if one does not. `delays` tells whether packets suffer more
/// than losses.
pub fn obstacle_to(fault: &str, hosts: &[(String, Vec<Ability>)], delays: bool) -> Option<String> {
    let mut needs = NEEDS
        .iter()
        .filter(|(kind, need)| *kind == fault && (delays || *need != AbilityKind::Delay));
    needs.find_map(|(_, need)| obstacle(hosts, *need))
}

/// Why a host cannot do something, if one cannot.
fn obstacle(hosts: &[(String, Vec<Ability>)], needed: AbilityKind) -> Option<String> {
    hosts.iter().find_map(|(node, abilities)| {
        let ability = abilities.iter().find(|ability| ability.kind == needed)?;
        let reason = ability.result.as_ref().err()?;
        Some(format!("{node}: {}", visible(reason, 400)))
    })
}

/// Undoes everything that a run did to its hosts, and warns if something is left.
pub async fn leave(hosts: Arc<Hosts>) {
    let healed = tokio::task::spawn_blocking(move || hosts.leave())
        .await
        .unwrap_or_default();
    for (node, healed) in healed {
        let left = match healed {
            Ok(healed) if healed.left.is_empty() => continue,
            Ok(healed) => healed.left.join("; "),
            // The agent undoes everything when its connection ends.
            Err(reason) => reason,
        };
        crate::log::println_always(&format!(
            "warning: {node} may not be as before: {}; check it with `harness heal --hosts`",
            visible(&left, 400)
        ));
    }
}
