//! Where the nodes of a run are placed, and which of the requested faults are available there.

use super::config::{Nemesis, RunConfig};
use super::stepping::Stepping;
use anyhow::{Context, Result};
use cluster::{Backend, Capabilities, HostList, Need, Placement};
use descriptor::System;
use descriptor::text_file::read_text;
use nemesis::availability::{self, Unsupported};
use results::text::visible;
use std::path::Path;

const HOSTS_FILE_BYTES_MAX: u64 = 1 << 20;

/// The packet faults that stepped rounds have on every network.
const STEPPED_PACKET_FAULTS: [&str; 3] = ["packet:loss", "packet:reorder", "packet:duplicate"];

/// Reads the value of `--hosts`: a file, `pods:` and a label selector, or names separated by commas.
pub fn load_hosts(option: &str) -> Result<HostList> {
    let context = || format!("--hosts {}", visible(option, 200));
    if let Some(selector) = option.strip_prefix("pods:") {
        return HostList::of_pods(selector).map_err(|error| anyhow::anyhow!("{}: {error}", context()));
    }
    let path = Path::new(option);
    if path.is_file() || option.ends_with(".toml") {
        let text = read_text(path, HOSTS_FILE_BYTES_MAX).with_context(context)?;
        return HostList::parse(&text).with_context(context);
    }
    let names = option.split(',').map(str::trim).filter(|name| !name.is_empty());
    HostList::of_names(names).map_err(|error| anyhow::anyhow!("{}: {error}; or name a file", context()))
}

/// Chooses the machines, and takes the default node names from the hosts or from the descriptor.
pub(super) fn choose(config: &mut RunConfig, system: &mut System, backend: Backend) -> Result<Placement> {
    config.network = Some(backend);
    let Some(list) = config.hosts.as_deref().map(load_hosts).transpose()? else {
        config.set_default_nodes(&system.default_nodes(), system.has_fixed_nodes());
        return Ok(Placement::Local(backend));
    };
    if list.has_only_services() {
        system.node.attach();
    }
    let nodes: Vec<&str> = list.hosts.iter().map(|host| host.node.as_str()).collect();
    config.set_nodes_of_hosts(&nodes)?;
    Ok(Placement::Hosts(list))
}

/// How the user chose the faults, which determines whether an unavailable fault is an error.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum FaultChoice {
    Named,
    Default,
    All,
    Schedule,
}

impl FaultChoice {
    pub fn of(config: &RunConfig) -> FaultChoice {
        match config {
            RunConfig {
                schedule: Some(_), ..
            } => FaultChoice::Schedule,
            RunConfig {
                nemesis_is_default: true,
                ..
            } => FaultChoice::Default,
            _ if config.nemesis.is_all() => FaultChoice::All,
            _ => FaultChoice::Named,
        }
    }

    /// Removes the unavailable faults from the list. Returns a note about them for the user. A run whose stepped rounds
    /// have to inject a requested fault can no longer do without them.
    ///
    /// # Errors
    /// If the user explicitly requested a fault that no phase can inject. Upgrades always count as requested, because
    /// they are in the list only if the user named a version.
    pub fn restrict(
        self,
        nemesis: &mut Nemesis,
        capabilities: &dyn Capabilities,
        stepping: Option<&mut Stepping>,
    ) -> Result<Option<String>, Unsupported> {
        let selection = availability::select(&nemesis.packages, capabilities);
        let takes_any_form = nemesis.has_plain_packet() && selection.has("packet");
        let may_omit = |fault: &str| {
            self != FaultChoice::Named && fault != "upgrade" || takes_any_form && fault.starts_with("packet:")
        };
        let is_stepped = |fault: &str| stepping.is_some() && STEPPED_PACKET_FAULTS.contains(&fault);
        let can_step = capabilities.obstacle(Need::HeldMessages).is_none();
        let checked = selection.check(capabilities, |fault| may_omit(fault) || is_stepped(fault));
        checked.map_err(|error| {
            let faults = if can_step { &STEPPED_PACKET_FAULTS[..] } else { &[] };
            error.with_remedy_for(faults, "pass --steps on, because stepped rounds have this fault")
        })?;
        if selection.unavailable.is_empty() {
            return Ok(None);
        }
        let omitted = selection.describe_unavailable();
        if let Some(stepping) =
            stepping.filter(|_| selection.unavailable.iter().any(|(fault, _)| !may_omit(fault)))
        {
            stepping.is_requested = true;
            // The text stays, because a repetition of the run needs these faults too.
            nemesis.packages = selection.available;
            let duplicates = selection
                .unavailable
                .iter()
                .any(|(fault, _)| fault == "packet:duplicate");
            let limit = if duplicates {
                "; they duplicate only UDP datagrams"
            } else {
                ""
            };
            return Ok(Some(format!("only the stepped rounds inject {omitted}{limit}")));
        }
        *nemesis = nemesis.with_packages(selection.available);
        Ok(match self {
            FaultChoice::Default => Some(format!("the default faults leave out {omitted}")),
            FaultChoice::All => Some(format!("--nemesis all leaves out {omitted}")),
            FaultChoice::Named => Some(format!("`packet` leaves out {omitted}")),
            FaultChoice::Schedule => None,
        })
    }
}
