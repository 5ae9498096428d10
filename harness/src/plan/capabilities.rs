//! Fits a plan to the capabilities of its machines and its network.

use super::config::StepsChoice;
use super::{Mode, Plan, schedule, stepping};
use crate::process;
use anyhow::{Context, Result};
use cluster::network::Addressing;
use cluster::{Backend, Capabilities, Need, Placement, Site};
use descriptor::{CommandLine, NodeVariables};
use nemesis::availability::{self, Unsupported};
use std::collections::BTreeMap;
use std::net::Ipv4Addr;

/// Workloads whose objects have fixed names, or that involve all data of a cluster.
const NEEDS_NEW_CLUSTER: [&str; 3] = ["bank", "guarded", "watch"];

/// The limits of nodes on the proxy network that have no tracer. `has_failed` is false if the machine has none.
struct Untraced {
    has_failed: bool,
}

impl Capabilities for Untraced {
    fn obstacle(&self, need: Need) -> Option<String> {
        match need {
            Need::VirtualTime if self.has_failed => Some("the nodes start only without the tracer".to_owned()),
            Need::Membership => Some(
                "all nodes must know a new member by the same address, but each reaches it through another proxy".to_owned(),
            ),
            _ => None,
        }
    }

    fn scope(&self) -> &'static str {
        "without the tracer"
    }
}

impl Plan {
    /// The plan without the faults that probing shows the site's machines not to support. Must be called
    /// before the process starts a thread or enters the sandbox.
    ///
    /// # Errors
    /// If the user requested such a fault. The error names the missing capability and how to get it.
    pub fn fitted_to(self, site: &Site) -> Result<Plan> {
        let capabilities = site.probe()?;
        self.restricted_to(&*capabilities)
    }

    /// The plan for nodes that do not start with translated addresses, if it can do without them.
    pub fn with_real_addresses(&self) -> Option<Plan> {
        let need = Placement::need_for_translation(&self.system, &self.layout, self.operations.use_udp());
        if self.addressing == Addressing::Real || need.is_some() {
            return None;
        }
        Plan {
            addressing: Addressing::Real,
            ..self.clone()
        }
        .restricted_to(&Untraced { has_failed: true })
        .ok()
    }

    /// The plan without the faults that its addresses do not allow.
    pub(super) fn restricted_to_addressing(self) -> Result<Plan> {
        if self.placement.backend() == Backend::Proxy && self.addressing == Addressing::Real {
            self.restricted_to(&Untraced { has_failed: false })
        } else {
            Ok(self)
        }
    }

    pub(super) fn restricted_to(self, capabilities: &dyn Capabilities) -> Result<Plan> {
        let (mut config, mut notes) = (self.config.clone(), self.notes.clone());
        let mut stepping = self.stepping.clone();
        let obstacle = stepping.as_ref().and_then(|it| it.obstacle(capabilities));
        let usable_steps = stepping.as_mut().filter(|_| obstacle.is_none());
        let note = self
            .fault_choice
            .restrict(&mut config.nemesis, capabilities, usable_steps)?;
        if let Some(reason) = &obstacle {
            if stepping.take().is_some_and(|stepping| stepping.is_requested) {
                let remedy = "use timed faults, without --steps or a step file";
                return Err(Unsupported::new("a stepped round", capabilities, reason, remedy).into());
            }
            config.steps = StepsChoice::Auto;
            notes.push(stepping::fallback(reason));
        }
        if let Some(stepping) = &mut stepping {
            stepping.restrict_further_faults(capabilities);
        }
        let inputs = self.schedule_inputs(stepping.as_ref());
        let schedule = if note.is_some() || obstacle.is_some() {
            schedule::new(&config, &inputs)?
        } else {
            self.schedule
        };

        notes.extend(note);
        let plan = Plan {
            config,
            notes,
            schedule,
            stepping,
            unstepped: obstacle.map(stepping::Unstepped::Unsupported).or(self.unstepped),
            ..self
        };
        plan.check_needs(capabilities)?;
        Ok(plan)
    }

    pub(super) fn schedule_inputs<'a>(
        &'a self,
        stepping: Option<&'a stepping::Stepping>,
    ) -> schedule::Inputs<'a> {
        schedule::Inputs {
            system: &self.system,
            layout: &self.layout,
            versions: &self.versions,
            seed: self.seed,
            lease: self.promises().lease.map(|lease| lease.0),
            mode: self.mode,
            model: self.kind.model,
            stepping,
        }
    }

    /// [`Plan::fitted_to`], unless that would need connections to other machines.
    pub fn fitted_without_connections(self) -> Result<Plan> {
        match self.placement.unopened_site() {
            Some(site) => self.fitted_to(&site),
            None => Ok(self),
        }
    }

    /// Checks that `capabilities` cover all needs of the schedule, the workload and the options.
    fn check_needs(&self, capabilities: &dyn Capabilities) -> Result<(), Unsupported> {
        availability::check_schedule(&self.schedule, capabilities)?;
        let require = |need, subject: &str, remedy| match capabilities.obstacle(need) {
            Some(reason) => Err(Unsupported::new(subject, capabilities, &reason, remedy)),
            None => Ok(()),
        };
        if self.config.leave_db_running {
            require(Need::LeaveRunning, "--leave-db-running", "omit the flag")?;
        }
        if self.mode != Mode::Keys {
            let subject = format!(
                "[workload.{}], in which no request contains {{key}},",
                self.section
            );
            require(Need::EmptyCluster, &subject, "add {key} to the requests")?;
        }
        if self.mode == Mode::Rounds {
            require(
                Need::Reset,
                "a run of rounds",
                "add --no-rounds, which tests without resets",
            )?;
        }
        if NEEDS_NEW_CLUSTER.contains(&self.kind.name) {
            let subject = format!(
                "--workload {}, which needs a cluster without data,",
                self.workload_name
            );
            require(Need::EmptyCluster, &subject, "choose another workload")?;
        }
        Ok(())
    }

    /// The command of the first node that serves clients, followed by the commands of its companions. Their
    /// addresses and directories are placeholders; only the programs are accurate.
    pub fn sample_commands(&self) -> Result<Vec<CommandLine>> {
        let harness = process::program()?;
        let hosts: Vec<_> = self
            .layout
            .iter()
            .map(|node| (node.clone(), Ipv4Addr::LOCALHOST))
            .collect();
        let variables = NodeVariables {
            node: self.info(&self.servers[0]),
            ip: Ipv4Addr::LOCALHOST,
            data: "/",
            harness: harness
                .to_str()
                .context("the path of the harness must be UTF-8")?,
            dir: &self.system.dir,
            hosts: &hosts,
            joins: &BTreeMap::new(),
        };
        let recipe = self.system.node.of(variables.node);
        let companions = recipe
            .companions(&variables)
            .into_iter()
            .map(|(_, command)| command);
        Ok(std::iter::once(recipe.command_line(&variables))
            .chain(companions)
            .collect())
    }
}
