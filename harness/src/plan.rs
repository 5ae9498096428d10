//! The plan of a run: everything that is fixed before the run starts, as a function of the configuration and
//! the seed.
//!
//! Read next: `config` for the configuration, `systems` and `workload` for the system and its operations,
//! `schedule` for the faults, `stepping` for stepped rounds, `placement` for the machines, `info` for the description of the run in its
//! files.

pub mod config;
pub mod final_limits;
mod info;
mod mix;
pub mod model;
pub mod network;
pub mod placement;
mod schedule;
pub mod shard;
pub mod stepping;
pub mod systems;
pub mod workload;

use crate::process;
use anyhow::{Context, Result, anyhow, bail};
use checker::Model;
use cluster::{Backend, Capabilities, Need, Placement, Site};
use config::{
    RunConfig, Seed, StepsChoice, check_consistency, parse_bug, parse_consistency, parse_consistency_models,
    parse_isolation,
};
use descriptor::{
    CommandLine, NodeInfo, NodeVariables, Operations, Redelivery, ServedBy, SubscriptionRecipe, System,
    WATCH, WATCH_ALL, WorkloadPromises, WorkloadRecipe,
};
use disk::DiskSpec;
use history::timeline::CATCH_UP_NS;
use mix::Mix;
use nemesis::availability::{self, Unsupported};
use nemesis::{Package, PlannedFault, Schedule};
use placement::FaultChoice;
use std::collections::BTreeMap;
use std::net::Ipv4Addr;
use std::sync::Arc;
use std::time::Duration;
use stepping::Stepping;
use workload::{Chosen, Workload};

pub const SUBSCRIBERS_PER_NODE: usize = 2;
/// Default time in which a broker delivers its remaining messages, without and with redelivery. The
/// descriptor can override it.
const DELIVERED_WITHIN: Duration = Duration::from_secs(1);
const REDELIVERED_WITHIN: Duration = Duration::from_secs(10);

/// The subscription recipes, by function name.
pub type Subscriptions = BTreeMap<String, Arc<SubscriptionRecipe>>;
/// Workloads whose objects have fixed names, or that involve all data of a cluster.
const NEEDS_NEW_CLUSTER: [&str; 3] = ["bank", "guarded", "watch"];

/// The system, the operations and the faults of a run. A plan is immutable plain data.
pub struct Plan {
    /// The configuration, with the seed and the network resolved, and with only the available faults.
    pub config: RunConfig,
    pub seed: u64,
    pub system: System,
    pub nodes: Vec<String>,
    /// The role, number and ports of each node.
    pub layout: Vec<NodeInfo>,
    /// The nodes that receive client requests.
    pub servers: Vec<String>,
    /// The versions that the cluster runs, in order.
    pub versions: Vec<String>,
    /// Number of clients in the main phase.
    pub workers: usize,
    pub readers: usize,
    /// Total number of clients: at least one per node, for the final reads.
    pub clients: usize,
    /// Number of clients that only subscribe.
    pub subscribers: usize,
    /// The subscription recipes, by function name. Empty for client programs, which implement subscriptions
    /// themselves.
    pub subscriptions: Subscriptions,
    pub workload_name: String,
    /// The section of the descriptor with the functions of the workload.
    pub section: String,
    pub kind: &'static workload::Kind,
    /// Whether all operations use one object, because no request contains a key.
    pub is_keyless: bool,
    /// Whether the nodes are reset for each decree; see [`crate::run`].
    pub has_rounds: bool,
    /// The stepped rounds that precede the main phase.
    pub stepping: Option<Stepping>,
    /// The isolation level that the workload's transactions must satisfy, if any.
    pub isolation: Option<isolation::Level>,
    /// The consistency model that the workload's objects must satisfy.
    pub consistency: checker::Consistency,
    pub workload: Arc<dyn Workload>,
    /// The workload's functions in the system's protocol.
    pub operations: Arc<Operations>,
    pub schedule: Schedule,
    /// Arguments that are added to each node's command, to plant a bug.
    pub extra_args: Vec<String>,
    pub placement: Placement,
    /// Notes for the user, for example about omitted faults.
    pub notes: Vec<String>,
    fault_choice: FaultChoice,
}

impl Plan {
    /// Finds the system, chooses the workload and draws the faults that `backend` supports.
    pub fn new(config: RunConfig, backend: Backend) -> Result<Plan> {
        // Report mistakes in the descriptor and the options first, because they are the same on every
        // machine.
        let plan = Plan::as_requested(config, backend)?;
        // The status line about the network already lists its limits, so they need no note.
        let (mut notes, had_steps) = (plan.notes.clone(), plan.stepping.is_some());
        let plan = plan.restricted_to(backend.info())?;
        if had_steps && plan.stepping.is_none() {
            notes.push(stepping::fallback(&format!(
                "the {} network cannot hold messages",
                backend.name()
            )));
        }
        let plan = Plan { notes, ..plan };
        plan.placement.check(&plan.system, &plan.nodes)?;
        plan.placement.check_transport(&plan.operations)?;
        match plan.placement.known_limits() {
            Some(limits) => plan.restricted_to(limits),
            None => Ok(plan),
        }
    }

    /// The plan with all requested faults, available or not.
    fn as_requested(mut config: RunConfig, backend: Backend) -> Result<Plan> {
        let mut system = systems::for_run(&config)?;
        let placement = placement::choose(&mut config, &mut system, backend)?;
        let fault_choice = FaultChoice::of(&config);
        let has_upgrades = schedule::has_upgrades(&config, &system);
        let versions = systems::versions::provide(&mut system, &mut config, has_upgrades)?;
        systems::require_installed(&system, &placement)?;
        let nodes = config.node_names()?;

        let layout = system.layout(&nodes).with_context(|| config.system.clone())?;
        let servers = layout.iter().filter(|node| node.serves_clients);
        let servers: Vec<String> = servers.map(|node| node.name.clone()).collect();
        let chosen = workload::choose(&config.system, config.workload.as_deref(), &system)?;
        system.need_values_only_for(&[chosen.section.as_str()]);
        systems::check_client_access(&system, &chosen.operations)?;
        let has_rounds = chosen.is_keyless() && chosen.kind.model == Model::Decree && !config.no_rounds;
        if chosen.operations.start_nodes() && !has_rounds {
            bail!("a proposal with `args` starts its node, so each decree needs new nodes; omit --no-rounds");
        }
        let seed = config.seed_number().unwrap_or_else(draw_seed);
        config.seed = Some(Seed::Number(seed));
        config.nemesis.packages = schedule::possible_packages(&config, &system, nodes.len(), has_rounds);
        schedule::add_upgrades(&mut config, &versions)?;
        config.nemesis_interval = schedule::interval(&config, &system);

        let lease = system.promises(&chosen.section).lease.map(|lease| lease.0);
        if lease.is_some_and(|lease| lease.is_zero()) && chosen.kind.model == Model::OwnedMutex {
            bail!(
                "{}: [workload.{}]: lease_ms = 0 checks only that fencing tokens increase, and only fenced-lock has tokens",
                config.system,
                chosen.section
            );
        }
        if chosen.has_locks() {
            let frees_locks = lease.is_some() || matches!(chosen.operations, Operations::Program(_));
            schedule::add_client_faults(&mut config, frees_locks);
        } else if config.hold.is_some() {
            bail!("--hold is for locks; use it with --workload lock, fenced-lock, jobs or fenced-jobs");
        }
        let mut notes = Vec::new();
        if has_rounds {
            notes.push(
                "no request contains {key}, so the nodes are reset for each decree (see --no-rounds)"
                    .to_owned(),
            );
        } else if chosen.is_keyless() {
            notes.push("no request contains {key}, so all operations use one object".to_owned());
        }
        let workers = config.concurrency.clients(servers.len());
        let isolation = isolation_level(&config, &chosen, &system)?;
        let consistency = consistency(&config, &chosen, &system)?;
        let rewrites = system.promises(&chosen.section).rewrites.unwrap_or(true);
        let subscriptions = subscriptions(&config, &chosen, &system)?;
        let Mix { workload, readers } =
            Mix::new(&config, &chosen, rewrites, &subscriptions, seed, servers.len())?;
        let inputs = stepping::Inputs {
            chosen: &chosen,
            consistency,
            has_rounds,
            has_primary: system.node.primary.is_some(),
            nodes: &nodes,
            script: schedule::script(&config, &system, &nodes)?,
        };
        let stepping = Stepping::new(&config, inputs)?;
        if config.steps == StepsChoice::Auto && stepping.as_ref().is_some_and(|it| !it.is_requested) {
            // The stored command line names its faults, so `auto` would not repeat this run.
            config.steps = StepsChoice::On;
        }
        let inputs = schedule::Inputs {
            system: &system,
            layout: &layout,
            versions: &versions,
            seed,
            lease,
            has_rounds,
            stepping: stepping.as_ref(),
        };
        let schedule = schedule::new(&config, &inputs)?;
        Ok(Plan {
            subscribers: match chosen.kind.model.variant() {
                Some(Model::Watch) => SUBSCRIBERS_PER_NODE * servers.len(),
                _ => 0,
            },
            subscriptions,
            seed,
            workers,
            readers,
            clients: workers.max(servers.len()),
            isolation,
            consistency,
            workload,
            is_keyless: chosen.is_keyless(),
            workload_name: chosen.name,
            kind: chosen.kind,
            schedule,
            section: chosen.section,
            operations: Arc::new(chosen.operations),
            extra_args: planted_bug(&config)?,
            placement,
            notes,
            fault_choice,
            nodes,
            layout,
            servers,
            has_rounds,
            stepping,
            versions,
            system,
            config,
        })
    }

    /// The plan without the faults that probing shows the site's machines not to support. Must be called
    /// before the process starts a thread or enters the sandbox.
    ///
    /// # Errors
    /// If the user requested such a fault. The error names the missing capability and how to get it.
    pub fn fitted_to(self, site: &Site) -> Result<Plan> {
        let capabilities = site.probe(&self.system.node, self.sample_commands()?)?;
        self.restricted_to(&*capabilities)
    }

    fn restricted_to(self, capabilities: &dyn Capabilities) -> Result<Plan> {
        let (mut config, mut notes) = (self.config.clone(), self.notes.clone());
        let note = self.fault_choice.restrict(&mut config.nemesis, capabilities)?;
        let mut stepping = self.stepping.clone();
        let obstacle = stepping.as_ref().and_then(|it| it.obstacle(capabilities));
        if let Some(reason) = &obstacle {
            if stepping.take().is_some_and(|stepping| stepping.is_requested) {
                let remedy = "use timed faults, without --steps or a step file";
                return Err(Unsupported::new("a stepped round", capabilities, reason, remedy).into());
            }
            config.steps = StepsChoice::Auto;
            notes.push(stepping::fallback(reason));
        }
        let inputs = schedule::Inputs {
            system: &self.system,
            layout: &self.layout,
            versions: &self.versions,
            seed: self.seed,
            lease: self.promises().lease.map(|lease| lease.0),
            has_rounds: self.has_rounds,
            stepping: stepping.as_ref(),
        };
        let schedule = match note.is_some() || obstacle.is_some() {
            true => schedule::new(&config, &inputs)?,
            false => self.schedule,
        };

        notes.extend(note);
        let plan = Plan {
            config,
            notes,
            schedule,
            stepping,
            ..self
        };
        plan.check_needs(capabilities)?;
        Ok(plan)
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
        if self.is_keyless {
            let subject = format!(
                "[workload.{}], in which no request contains {{key}},",
                self.section
            );
            require(Need::EmptyCluster, &subject, "add {key} to the requests")?;
        }
        if self.has_rounds {
            require(Need::Reset, "a run of rounds", "add --no-rounds")?;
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

    /// The role, number and ports of a node.
    pub fn info(&self, node: &str) -> &NodeInfo {
        self.layout
            .iter()
            .find(|info| info.name == node)
            .expect("the node is one of the plan")
    }

    /// The ports of all nodes.
    pub fn ports(&self) -> Vec<u16> {
        descriptor::all_ports(&self.layout)
    }

    /// The section of the descriptor for the workload. A Maelstrom program has none.
    pub fn workload_recipe(&self) -> Option<&WorkloadRecipe> {
        self.system.workloads.get(&self.section)
    }

    /// Whether the nodes may hold the data of earlier runs.
    pub fn may_have_old_data(&self) -> bool {
        self.placement
            .known_limits()
            .is_some_and(|limits| limits.obstacle(Need::EmptyCluster).is_some())
    }

    /// Whether the nodes may need disks that fail or adjustable clocks.
    pub fn needs_devices(&self) -> bool {
        self.disks().is_some() || self.kinds().iter().any(|kind| kind == "disk" || kind == "clock")
    }

    pub fn all_clients(&self) -> u64 {
        (self.clients + self.subscribers) as u64
    }

    /// The system's guarantees for the queues or locks of the workload.
    pub fn promises(&self) -> WorkloadPromises {
        self.system.promises(&self.section)
    }

    /// How long queues are polled for missing messages at the end of the run.
    pub fn redelivered_within(&self) -> Duration {
        if self.kind.name != "queue" {
            return Duration::ZERO;
        }
        let promises = self.promises();
        let default = match promises.redelivery {
            None | Some(Redelivery::Never) => DELIVERED_WITHIN,
            Some(Redelivery::Announced | Redelivery::Always) => REDELIVERED_WITHIN,
        };
        promises.redelivered_within.map_or(default, |within| within.0)
    }

    /// How long the final operations on a key are retried while no node serves them. If only the primary
    /// serves requests, an election looks like the usual refusals, so the whole recovery time is added.
    pub fn election_time_max(&self) -> Duration {
        let failover = self.system.failover.map_or(Duration::ZERO, |failover| failover.0);
        match self.served_by() {
            ServedBy::Primary => failover + self.config.recovery_time,
            ServedBy::EveryNode => failover,
        }
    }

    /// How much longer than usual the final operations may take, to empty queues, wait for an election, or
    /// let lagging nodes catch up.
    pub fn final_ops_delay_max(&self) -> Duration {
        let drain_time = match self.kind.name {
            "queue" => final_limits::drain_time_max(self.redelivered_within()),
            _ => Duration::ZERO,
        };
        drain_time + self.election_time_max() + self.config.recovery_time
    }

    /// Whether the run has more than stepped rounds.
    pub fn has_main_phase(&self) -> bool {
        self.stepping
            .as_ref()
            .is_none_or(|stepping| !stepping.is_whole_run)
    }

    /// The length of the main phase, after stepped rounds have taken this long.
    pub fn main_time(&self, stepped_time: Duration) -> Duration {
        let planned = self.stepping.as_ref().map_or(Duration::ZERO, Stepping::time);
        // Only a schedule of rounds covers the whole time limit.
        self.config.time_limit
            - if self.has_rounds {
                planned.min(stepped_time)
            } else {
                planned
            }
    }

    /// The kinds of timed faults.
    pub fn kinds(&self) -> Vec<String> {
        let kinds: Vec<&str> = match &self.config.schedule {
            _ if !self.has_main_phase() => Vec::new(),
            Some(_) => self.schedule.kinds(),
            None => self.config.nemesis.packages.iter().map(Package::kind).collect(),
        };
        kinds.into_iter().map(str::to_owned).collect()
    }

    /// Options of the nodes' simulated disks, if a fault needs them.
    pub fn disks(&self) -> Option<DiskSpec> {
        let needs = self.schedule.faults.iter().any(PlannedFault::needs_disks)
            || self
                .stepping
                .as_ref()
                .is_some_and(|it| it.cuts_power(&self.config));
        needs.then_some(DiskSpec {
            seed: self.seed,
            // Syncs take real time, so a power failure can interrupt them.
            sync_backing: true,
            directories: self.system.node.directory_sync,
        })
    }

    /// The clocks that the faults change, if any.
    pub fn clocks(&self) -> Option<cluster::ClockScope> {
        let scope = |planned: &PlannedFault| match planned.monotonic {
            true => cluster::ClockScope::WallAndMonotonic,
            false => cluster::ClockScope::Wall,
        };
        let faults = self.schedule.faults.iter();
        faults.filter(|planned| planned.needs_clocks()).map(scope).max()
    }

    /// Quiet period before the final reads, in which nodes that may return stale state catch up.
    pub fn catch_up_time(&self) -> Duration {
        /// More than the checker requires, since clients may finish late.
        const SHORTEST: Duration = Duration::from_nanos(CATCH_UP_NS * 6 / 5);
        let model = self.kind.model;
        let may_be_stale = match self.isolation {
            Some(level) => !level.respects_real_time(),
            None => model == Model::Bank,
        };
        let has_replicas = self.nodes.len() > 1 && self.served_by() != ServedBy::Primary;
        if model.needs_final_reads() || may_be_stale && has_replicas {
            self.config.recovery_time
        } else if self.isolation.is_some() || may_be_stale {
            SHORTEST
        } else {
            Duration::ZERO
        }
    }

    pub fn served_by(&self) -> ServedBy {
        self.workload_recipe()
            .map_or(ServedBy::EveryNode, |recipe| recipe.served_by)
    }
}

/// The subscription recipes of the workload. Empty unless it is the watch workload.
fn subscriptions(config: &RunConfig, chosen: &Chosen, system: &System) -> Result<Subscriptions> {
    if chosen.kind.model != Model::Watch {
        if config.promises.is_some() {
            bail!("--promises is for subscriptions; use it with --workload watch");
        }
        return Ok(BTreeMap::new());
    }
    let recipe = system.workloads.get(&chosen.section);
    let recipes = recipe
        .map(|recipe| recipe.subscriptions.clone())
        .unwrap_or_default();
    if let Operations::Program(program) = &chosen.operations {
        if ![WATCH, WATCH_ALL].iter().any(|f| program.has_optional(f)) {
            bail!(
                "{}: [workload.{}]: the client program cannot subscribe; if it can, add functions = [\"watch\"] or \
                 [\"watch-all\"]",
                config.system,
                chosen.section
            );
        }
        return Ok(BTreeMap::new());
    }
    if recipes.is_empty() {
        bail!(
            "{}: [workload.{}.watch] is missing; describe how to subscribe to a key, or with watch-all to all keys",
            config.system,
            chosen.section
        );
    }
    let database = system.node.database.as_ref();
    let checked = recipes.into_iter().map(|(name, recipe)| {
        let place = || format!("{}: [workload.{}.{name}]", config.system, chosen.section);
        recipe
            .check(database)
            .map_err(|problem| anyhow!("{}: {problem}", place()))?;
        Ok((name, Arc::new(recipe)))
    });
    checked.collect()
}

/// The consistency model of a workload: from `--consistency`, or else from the descriptor.
fn consistency(config: &RunConfig, chosen: &Chosen, system: &System) -> Result<checker::Consistency> {
    let checked = |consistency| check_consistency(consistency, chosen.kind.model).map(|()| consistency);
    if let Some(consistency) = config.consistency {
        return checked(consistency).map_err(|error| anyhow!("--workload {}: {error}", chosen.name));
    }
    let recipe = system.workloads.get(&chosen.section);
    let Some(name) = recipe.and_then(|recipe| recipe.consistency.as_deref()) else {
        return Ok(checker::Consistency::default());
    };
    let consistency = parse_consistency(name).and_then(checked);
    consistency.map_err(|error| anyhow!("{}: [workload.{}]: {error}", config.system, chosen.section))
}

/// The isolation level at which a workload's transactions are checked: from `--isolation` or
/// `--consistency-models`, or else from the descriptor. `None` for workloads without transactions.
fn isolation_level(config: &RunConfig, chosen: &Chosen, system: &System) -> Result<Option<isolation::Level>> {
    if !chosen.kind.has_isolation() {
        if config.isolation.is_some() {
            bail!(
                "--isolation is for transactions, not for --workload {}; use txn, rw-register or long-fork",
                chosen.name
            );
        }
        return Ok(None);
    }
    if let Some(level) = config.isolation {
        return Ok(Some(level));
    }
    if let Some(models) = &config.consistency_models {
        return parse_consistency_models(models)
            .map(Some)
            .map_err(|error| anyhow!("--consistency-models: {error}"));
    }
    let Some(name) = system.isolation(&chosen.section) else {
        return Ok(Some(isolation::Level::default()));
    };
    let level = parse_isolation(name);
    let level = level.map_err(|error| anyhow!("[workload.{}]: isolation: {error}", chosen.section))?;
    Ok(Some(level))
}

/// The default fault options of a configuration, by option ID. They depend on the system, the workload and
/// the network. Empty if the configuration is invalid.
pub fn chosen_defaults(config: RunConfig) -> Vec<(&'static str, String)> {
    let plan = network::decide(config.network).and_then(|network| Plan::new(config.clone(), network.backend));
    let faults = |plan: Plan| {
        let mut defaults = vec![("nemesis", plan.config.nemesis.text)];
        if plan.config.nemesis_interval != config.nemesis_interval {
            defaults.push(("nemesis_interval", plan.config.nemesis_interval.to_string()));
        }
        defaults
    };
    plan.map(faults).unwrap_or_default()
}

/// Draws a random seed. It has seven digits, so that it is easy to type and read aloud.
pub fn draw_seed() -> u64 {
    rand::random_range(1_000_000..10_000_000)
}

/// Returns the node arguments that plant the bug of `--bug`.
fn planted_bug(config: &RunConfig) -> Result<Vec<String>> {
    let Some(bug) = &config.bug else {
        return Ok(Vec::new());
    };
    if config.system != "paxos" {
        bail!(
            "--bug only works with the built-in Paxos, not with {}",
            config.system
        );
    }
    parse_bug(bug)?;
    Ok(vec!["--bug".to_owned(), bug.clone()])
}
