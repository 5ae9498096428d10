//! The plan of a run: everything that is fixed before the run starts, as a function of the
//! configuration and the seed.
//!
//! Read next: `schedule` for the faults, `mix` for the share of reads, `machine` for faults that this
//! machine may not support, `info` for the description of the run in its files.

use super::mix::Mix;
use super::{final_ops, schedule, subscribers};
use crate::cli::{RunConfig, Seed, parse_bug, parse_consistency_models, parse_isolation};
use crate::client::Resources;
use crate::hosts;
use crate::network::{self, NetworkChoice};
use crate::systems;
use crate::workload::{self, Chosen, Workload, jobs};
use anyhow::{Result, anyhow, bail};
use checker::Model;
use cluster::system::{
    Operations, Redelivery, ServedBy, SubscriptionRecipe, WATCH, WATCH_ALL, WorkloadPromises,
};
use cluster::{Backend, DiskSpec, HostList, Hosts, System};
use history::timeline::CATCH_UP_NS;
use nemesis::{Package, PlannedFault, Schedule};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// Time in which a broker delivers its remaining messages, unless the descriptor says otherwise: if
/// it delivers each once, and if it delivers some again.
const DELIVERED_WITHIN: Duration = Duration::from_secs(1);
const REDELIVERED_WITHIN: Duration = Duration::from_secs(10);

/// How to subscribe, by function.
pub type Subscriptions = BTreeMap<String, Arc<SubscriptionRecipe>>;
/// Workloads whose objects have fixed names, or concern all data of a cluster.
const NEEDS_NEW_CLUSTER: [&str; 3] = ["bank", "guarded", "watch"];

/// The system, the operations and the faults of a run.
pub struct Plan {
    /// The configuration. The seed and the network are filled in once they are known.
    pub config: RunConfig,
    pub seed: u64,
    pub system: System,
    pub nodes: Vec<String>,
    /// The versions that the cluster has one after another.
    pub versions: Vec<String>,
    /// Number of clients in the main phase.
    pub workers: usize,
    pub readers: usize,
    /// Number of all clients: at least one per node, for the final reads.
    pub clients: usize,
    /// Number of clients that only subscribe.
    pub subscribers: usize,
    /// How to subscribe, by function. Client programs subscribe themselves.
    pub subscriptions: Subscriptions,
    pub workload_name: String,
    /// The section of the descriptor with the functions of the workload.
    pub section: String,
    pub kind: &'static workload::Kind,
    /// Whether all operations use one object, because no request contains a key.
    pub is_keyless: bool,
    /// Isolation level that the transactions of the workload have to satisfy, if they are checked at
    /// one.
    pub isolation: Option<isolation::Level>,
    pub workload: Arc<dyn Workload>,
    /// The workload's functions in the system's protocol.
    pub operations: Arc<Operations>,
    pub schedule: Schedule,
    /// Arguments that are added to each node's command, to plant a bug.
    pub extra_args: Vec<String>,
    /// The machines of the nodes, if they are others than this one.
    pub hosts: Option<HostList>,
    /// The same machines, once the harness is connected to them.
    pub agents: Option<Arc<Hosts>>,
}

impl Plan {
    /// Finds the system, chooses the workload and draws the faults.
    pub fn new(mut config: RunConfig) -> Result<Plan> {
        let mut system = systems::for_run(&config)?;
        let hosts = config.hosts.as_deref().map(hosts::load).transpose()?;
        if hosts.as_ref().is_some_and(HostList::has_only_services) {
            system.node.attach();
        }
        let has_upgrades = schedule::has_upgrades(&config, &system);
        let versions = systems::versions::provide(&mut system, &mut config, has_upgrades)?;
        if hosts.is_none() {
            systems::require_installed(&system)?;
        }
        match &hosts {
            Some(list) => {
                let nodes: Vec<&str> = list.hosts.iter().map(|host| host.node.as_str()).collect();
                config.set_nodes_of_hosts(&nodes).map_err(anyhow::Error::msg)?;
            }
            None => config.set_default_nodes(&system.nodes.0),
        }
        let nodes = config.node_names().map_err(anyhow::Error::msg)?;
        let seed = config.seed_number().unwrap_or_else(draw_seed);
        config.seed = Some(Seed::Number(seed));
        config.nemesis.packages = schedule::possible_packages(&config, &system, nodes.len());
        schedule::add_upgrades(&mut config, &versions)?;
        let has_service = hosts.as_ref().is_some_and(HostList::has_service);
        if has_service {
            schedule::keep_reversible(&mut config)?;
        }
        config.nemesis_interval = schedule::interval(&config, &system);
        let chosen = workload::choose(&config.system, config.workload.as_deref(), &system)?;
        let lease = system.promises(&chosen.section).lease.map(|lease| lease.0);
        if lease.is_some_and(|lease| lease.is_zero()) && chosen.kind.model == Model::OwnedMutex {
            bail!(
                "{}: [workload.{}]: lease_ms = 0 promises growing fencing tokens alone, which only fenced-lock has",
                config.system,
                chosen.section
            );
        }
        if chosen.has_locks() {
            let frees_locks = lease.is_some() || matches!(chosen.operations, Operations::Program(_));
            schedule::add_faults_of_clients(&mut config, frees_locks);
        } else if config.hold.is_some() {
            bail!("--hold is for locks; use it with --workload lock, fenced-lock, jobs or fenced-jobs");
        }
        let workers = config.concurrency.clients(nodes.len());
        let isolation = isolation_level(&config, &chosen, &system)?;
        let rewrites = system.promises(&chosen.section).rewrites.unwrap_or(true);
        let subscriptions = subscriptions(&config, &chosen, &system)?;
        let Mix { workload, readers } =
            Mix::new(&config, &chosen, rewrites, &subscriptions, seed, nodes.len())?;
        let schedule = schedule::new(&config, &system, &nodes, &versions, seed, lease, has_service)?;
        Ok(Plan {
            subscribers: match chosen.kind.model {
                Model::Watch => subscribers::PER_NODE * nodes.len(),
                _ => 0,
            },
            subscriptions,
            seed,
            workers,
            readers,
            clients: workers.max(nodes.len()),
            isolation,
            workload,
            is_keyless: chosen.is_keyless(),
            workload_name: chosen.name,
            kind: chosen.kind,
            schedule,
            section: chosen.section,
            operations: Arc::new(chosen.operations),
            extra_args: planted_bug(&config)?,
            hosts,
            agents: None,
            nodes,
            versions,
            system,
            config,
        })
    }

    pub fn all_clients(&self) -> u64 {
        (self.clients + self.subscribers) as u64
    }

    /// The requested network. Maelstrom nodes and other machines only support one.
    pub fn network_choice(&self) -> NetworkChoice {
        match (&self.config.maelstrom, &self.hosts) {
            (Some(_), _) => NetworkChoice::Messages,
            (None, Some(_)) => NetworkChoice::Hosts,
            (None, None) => self.config.network,
        }
    }

    /// Sets the network, and removes default faults that it does not support.
    pub fn set_network(&mut self, backend: Backend) -> Result<()> {
        let before = self.config.nemesis.packages.clone();
        self.config.set_network(backend);
        if self.config.nemesis.packages != before {
            self.redraw_faults()?;
        }
        if self.config.leave_db_running && backend == Backend::Messages {
            bail!(
                "--leave-db-running does not work with --maelstrom: the nodes have no address, only the harness can reach \
                 them through stdin"
            );
        }
        if self.config.schedule.is_none() {
            nemesis::feasible::check_packages(&self.config.nemesis.packages, backend)?;
        }
        nemesis::feasible::check_schedule(&self.schedule, backend)?;
        if backend == Backend::Messages
            && let Some(name) = self
                .nodes
                .iter()
                .find(|name| cluster::maelstrom::is_reserved(name))
        {
            bail!(
                "node name {name} is reserved for Maelstrom's clients (c1) and services (lin-kv); rename the node"
            );
        }
        if backend == Backend::Proxy {
            cluster::network::check_ports_for_proxies(&self.system.node.ports)?;
        }
        if backend == Backend::Hosts {
            if self.system.node.ports.is_empty() {
                bail!(
                    "--hosts needs the ports that nodes use, because no others are disturbed: add them to the descriptor, as \
                     in [node] ports = [7000, 7001]"
                );
            }
            if self.config.leave_db_running {
                bail!(
                    "--leave-db-running does not work with --hosts: nothing stays behind there; attach to a service instead"
                );
            }
            cluster::hosts::check_descriptor(&self.system.node).map_err(anyhow::Error::msg)?;
            if self.has_service() && self.is_keyless {
                bail!(
                    "[workload.{}]: no request contains {{key}}, so the only object of a running service may hold earlier \
                     data; add {{key}} to the requests, or omit `attach` in the file for --hosts",
                    self.section
                );
            }
            if self.has_service() && NEEDS_NEW_CLUSTER.contains(&self.kind.name) {
                bail!(
                    "--workload {} needs a cluster without data, which a service that runs already may have; choose another \
                     workload, or omit `attach` in the file for --hosts",
                    self.workload_name
                );
            }
        }
        Ok(())
    }

    /// Draws the faults again, after the kinds of fault have changed.
    pub fn redraw_faults(&mut self) -> Result<()> {
        let lease = self.promises().lease.map(|lease| lease.0);
        let (config, system) = (&self.config, &self.system);
        self.schedule = schedule::new(
            config,
            system,
            &self.nodes,
            &self.versions,
            self.seed,
            lease,
            self.has_service(),
        )?;
        Ok(())
    }

    /// Whether the nodes are services that run already, and may have the data of earlier runs.
    pub fn has_service(&self) -> bool {
        self.hosts.as_ref().is_some_and(HostList::has_service)
    }

    /// Checks that the harness is still connected to the hosts. Without that, nobody knows what happened
    /// there, and a verdict would be a guess.
    ///
    /// # Errors
    /// Which connection is lost, and why.
    pub fn require_hosts(&self) -> Result<()> {
        let lost = self.agents.as_ref().and_then(|hosts| hosts.lost_now());
        lost.map_or(Ok(()), |reason| {
            Err(anyhow!("{reason}; the host undoes all faults by itself"))
        })
    }

    /// What the system promises about the queues or locks of the workload.
    pub fn promises(&self) -> WorkloadPromises {
        self.system.promises(&self.section)
    }

    /// How long queues are polled at the end for messages that are missing.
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

    /// How long the final operations on a key are repeated while no node serves them. If only the primary
    /// serves, an election cannot be told from the usual refusals, so it gets the whole time of a recovery.
    pub fn election_time_max(&self) -> Duration {
        let failover = self.system.failover.map_or(Duration::ZERO, |failover| failover.0);
        match self.served_by() {
            ServedBy::Primary => failover + self.config.recovery_time,
            ServedBy::EveryNode => failover,
        }
    }

    /// How much longer than usual the final operations may take, to empty queues or wait for an election.
    pub fn final_ops_delay_max(&self) -> Duration {
        let drain_time = match self.kind.name {
            "queue" => final_ops::drain_time_max(self.redelivered_within()),
            _ => Duration::ZERO,
        };
        drain_time + self.election_time_max()
    }

    /// The shared numbers of a workload with jobs.
    pub fn resources(&self) -> Option<Resources> {
        let is_job = workload::JOBS.iter().any(|kind| kind.name == self.kind.name);
        let work = self.config.hold.unwrap_or(jobs::WORK);
        is_job.then(|| Resources::new(self.kind.name == "fenced-jobs", work))
    }

    pub fn kinds(&self) -> Vec<String> {
        let kinds: Vec<&str> = match &self.config.schedule {
            Some(_) => self.schedule.kinds(),
            None => self.config.nemesis.packages.iter().map(Package::kind).collect(),
        };
        kinds.into_iter().map(str::to_owned).collect()
    }

    /// Options of the nodes' simulated disks, if a fault needs them.
    pub fn disks(&self) -> Option<DiskSpec> {
        let needs = self.schedule.faults.iter().any(PlannedFault::needs_disks);
        needs.then_some(DiskSpec {
            seed: self.seed,
            // Syncs take real time, so a power failure can interrupt them.
            sync_backing: true,
            directories: self.system.node.directory_sync,
        })
    }

    pub fn clocks(&self) -> bool {
        self.schedule.faults.iter().any(PlannedFault::needs_clocks)
    }

    /// Time without updates before the final reads, in which nodes that may return old states catch up.
    pub fn catch_up_time(&self) -> Duration {
        /// More than the checker asks for, since clients may end late.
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
        let recipe = self.system.workloads.get(&self.section);
        recipe.map_or(ServedBy::EveryNode, |recipe| recipe.served_by)
    }
}

/// How to subscribe to changes, for the workload that does.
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

/// The level at which the transactions of a workload are checked: that of `--isolation`, else that of
/// the descriptor. `None` for other workloads.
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

/// The faults of a configuration that sets none, by option id: they depend on the system, the workload
/// and the network. Empty if the configuration is invalid.
pub fn chosen_defaults(config: &RunConfig) -> Vec<(&'static str, String)> {
    let plan = Plan::new(config.clone()).and_then(|mut plan| {
        let network = network::decide(plan.network_choice())?;
        plan.set_network(network.backend)?;
        Ok(plan)
    });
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
    parse_bug(bug).map_err(anyhow::Error::msg)?;
    Ok(vec!["--bug".to_owned(), bug.clone()])
}
