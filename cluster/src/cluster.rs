//! The nodes of a run and the network between them.
//!
//! A [`Cluster`] starts, kills, pauses and queries its nodes. Several tasks may use it concurrently. A node
//! is in one [`NodeState`] at a time, and an operation that the state does not allow returns an error. The
//! caller decides which node gets a fault, and when.
//!
//! An [`UnexpectedExit`] is reported if a node exits without having been stopped, if a killed node ends for
//! another reason than the SIGKILL, or if a node crashes during a restart, for example with a segmentation
//! fault.
//!
//! Read next: `lifecycle` for the states of a node; `transitions` for starts, stops and pauses; `reset` for
//! rounds; `stdio` for a node's input and output; `private_files` for the user's files; `versions` for
//! upgrades; `primary` and `member` for queries to nodes; [`crate::machine`] for where a node runs.

mod busy_machine;
mod database;
mod errors;
mod finishing;
mod hindrance;
mod hooks;
mod idle;
mod launchers;
mod lifecycle;
mod loopback_calls;
mod member;
mod named_paths;
mod node;
mod open_files;
mod outcome;
mod outside_files;
mod pause;
mod primary;
mod private_files;
mod programs;
mod proposers;
mod readiness;
mod rejections;
mod reset;
mod run_alias;
mod start;
mod start_time;
mod stdio;
mod stop;
mod transitions;
mod translations;
mod values;
mod versions;
mod virtual_time;
mod watchers;

pub use errors::{ReadinessError, StartError};
pub use hindrance::Hindrance;
pub use launchers::RunningProgram;
pub use lifecycle::NodeState;
pub use loopback_calls::LoopbackCall;
pub use outcome::{
    EndedBy, Killed, Paused, PowerLost, Resumed, SlowStart, Started, Terminated, UnexpectedExit,
};
pub use primary::{NotPrimary, PrimaryAnswer};
pub use private_files::forbid_changes;
pub use virtual_time::{RoundStart, VirtualClocks};

use crate::access::{self, Access};
use crate::error::{Context, Error, failure};
use crate::network::{Addressing, Network};
use crate::node_files::NodeFiles;
use crate::threads::lock;
use crate::tracer::Tracer;
use crate::view::{Method, View};
use descriptor::{NodeInfo, ReadyProbe, System};
use disk::DiskSpec;
use node::{Node, SharedFiles};

use crate::machine::local::guard::Guard;
use crate::machine::{NodeClock, NodeDisk};
use crate::site::Site;
use std::collections::BTreeSet;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Instant;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};

/// Configuration of a [`Cluster`].
#[derive(Debug, Clone)]
pub struct ClusterSpec {
    /// The system under test, which determines how nodes are started.
    pub system: System,
    /// Names of the nodes, in order.
    pub nodes: Vec<String>,
    /// Directory of the run. Each node gets `nodes/<name>/` in it, with `stdout.log`, `stderr.log`,
    /// `command.txt` and `data/`.
    pub dir: PathBuf,
    /// If set, a disk that can fail and lose power is mounted over each node's `data/`. The seed of each disk
    /// is derived from the seed given here. While the cluster exists, only the node should use its `data/`.
    pub disks: Option<DiskSpec>,
    /// Time zero of the run's clock.
    pub epoch: Instant,
    /// Path of the harness executable, for `{harness}`.
    pub harness: PathBuf,
    /// Seed of the random choices in network faults.
    pub seed: u64,
    /// Arguments appended to the command of every node.
    pub extra_args: Vec<String>,
    /// Gives each node adjustable clocks; see `clock`.
    pub clocks: Option<crate::ClockScope>,
    /// The machines of the nodes, and their network. The caller must have entered the sandbox if the site
    /// needs it, or else have started the reaper.
    pub site: Site,
    /// From [`crate::Placement::addressing`].
    pub addressing: Addressing,
}

/// The nodes and the network of a run. Dropping it kills all nodes.
#[derive(Debug)]
pub struct Cluster {
    shared: Arc<Shared>,
    exits: Mutex<Option<UnboundedReceiver<UnexpectedExit>>>,
    loopback_calls: Mutex<loopback_calls::LoopbackCalls>,
}

#[derive(Debug)]
struct Shared {
    spec: ClusterSpec,
    network: Arc<Network>,
    layout: Vec<NodeInfo>,
    start_groups: Vec<Vec<String>>,
    nodes: Vec<Node>,
    exit_sender: UnboundedSender<UnexpectedExit>,
    failed_restarts: Mutex<Option<UnboundedSender<history::exit::ExitRecord>>>,
    /// Set by [`Cluster::allow_finishing`].
    may_finish_at_first_start: std::sync::OnceLock<bool>,
    /// Whether the `setup` hooks have succeeded.
    is_set_up: AtomicBool,
    /// Whether [`Cluster::finish_setup`] has succeeded.
    is_setup_finished: AtomicBool,
    view: Arc<View>,
    observation: Mutex<Option<private_files::Observation>>,
    /// For client programs, probes and hooks, if nothing can redirect their changes.
    client_guard: Option<Guard>,
    /// Empty before [`Cluster::start_all_watched`].
    watchers: Mutex<watchers::Watchers>,
    shims: crate::process::Shims,
    skips_shims: AtomicBool,
    node_files: Arc<NodeFiles>,
    /// Translates the addresses and paths of client programs, probes and hooks that are not observed.
    translator: Option<Tracer>,
    /// Held for reading by each start of several nodes, which goes on even if its caller has given up.
    starts: Arc<tokio::sync::RwLock<()>>,
    /// The threads of the harness and its descendants.
    activity: Mutex<crate::process::Activity>,
    start_time: start_time::StartTime,
}

impl Cluster {
    /// Creates the directories and the network of a run. Starts no node.
    ///
    /// # Errors
    /// If the network or a directory cannot be created. With clocks, also if this machine cannot
    /// change them for a node's program.
    pub fn new(spec: ClusterSpec) -> Result<Cluster, Error> {
        let dir = std::path::absolute(&spec.dir).map_err(Error::directory(&spec.dir))?;
        let recipe = &spec.system.node;
        let create_machine = spec.site.machines(recipe, spec.disks.is_some(), spec.clocks)?;
        let layout = spec.system.layout(&spec.nodes).context(&spec.system.name)?;
        let mut start_groups = spec.system.start_groups(&layout).context(&spec.system.name)?;
        proposers::exclude(&mut start_groups, &spec.system, &layout);
        let network = Arc::new(
            spec.site
                .start_network(&spec.system, &layout, spec.addressing, spec.seed)?,
        );
        std::fs::create_dir_all(&dir).map_err(Error::directory(&dir))?;
        let real_dir = dir.canonicalize().map_err(Error::directory(&dir))?;
        let method = Method::choose(&spec.system, &network, &real_dir)?;
        let files = SharedFiles {
            run_dir: &dir,
            method: &method,
        };
        let nodes: Vec<Node> = (1..)
            .zip(access::create(&spec.system, &layout, &network, &dir)?)
            .map(|(number, access)| {
                Node::new(&spec, files, &network, &layout, number, access, &create_machine)
            })
            .collect::<Result<_, _>>()?;
        drop(create_machine);
        let view = private_files::create_view(method.clone(), &spec.system, &real_dir, &nodes)?;
        let client_guard = match method {
            Method::Guard => Guard::start("a hook or a client", view.real_directories().to_vec())
                .context("cannot protect your files")?,
            _ => None,
        };
        let data = nodes.iter().map(|node| node.dir.join("data"));
        let node_files = Arc::new(NodeFiles::new(data, method));
        let (exit_sender, exits) = unbounded_channel();
        let translator = Some(translations::of_clients(&network, &nodes, &view))
            .filter(|it| it.is_needed())
            .map(Tracer::start_translator)
            .transpose()
            .context("cannot trace the clients")?;
        let shared = Arc::new(Shared {
            shims: launchers::learn_shims(&nodes, &network, spec.epoch),
            skips_shims: AtomicBool::new(true),
            spec,
            network,
            layout,
            start_groups,
            nodes,
            exit_sender,
            failed_restarts: Mutex::default(),
            may_finish_at_first_start: std::sync::OnceLock::new(),
            is_set_up: AtomicBool::new(false),
            is_setup_finished: AtomicBool::new(false),
            view: Arc::new(view),
            observation: Mutex::default(),
            client_guard,
            watchers: Mutex::default(),
            node_files,
            translator,
            starts: Arc::default(),
            activity: Mutex::default(),
            start_time: start_time::StartTime::default(),
        });
        shared.reset_hooks();
        shared.show_view()?;
        Ok(Cluster {
            shared,
            exits: Mutex::new(Some(exits)),
            loopback_calls: Mutex::default(),
        })
    }

    /// The start groups, in startup order. The nodes of a group start together, and must be ready before the
    /// next group starts.
    pub fn start_groups(&self) -> &[Vec<String>] {
        &self.shared.start_groups
    }

    /// The directory that contains `nodes`.
    pub fn directory(&self) -> &std::path::Path {
        &self.shared.spec.dir
    }

    /// The name of the signal that [`Cluster::terminate`] sends, such as `SIGTERM`.
    pub fn stop_signal(&self) -> &'static str {
        self.shared.spec.system.node.stop_signal().name()
    }

    /// Runs the `ready` hooks. Then executes the `setup` statements of `[node.database]`, each on the first
    /// node that accepts it. Call this when all nodes are ready. Further calls do nothing until a reset.
    ///
    /// # Errors
    /// If a hook does not succeed, or no node accepts a statement.
    pub async fn finish_setup(&self) -> Result<(), Error> {
        if self.shared.is_setup_finished.load(Ordering::Acquire) {
            return Ok(());
        }
        let hooks = self.shared.run_ready_hooks().await;
        hooks.map_err(|error| failure!("{error}"))?;
        self.shared.set_up_database().await?;
        self.shared.is_setup_finished.store(true, Ordering::Release);
        Ok(())
    }

    /// The current state of a node.
    ///
    /// # Panics
    /// If there is no such node.
    pub fn state(&self, node: &str) -> NodeState {
        self.node(node).state()
    }

    /// A number that changes with each start of the node. `None` while the node is stopping or down.
    ///
    /// # Panics
    /// If there is no such node.
    pub fn life(&self, node: &str) -> Option<u64> {
        let lifecycle = self.node(node).lock();
        let has_stopped = matches!(lifecycle.phase.state(), NodeState::Stopping | NodeState::Down);
        (!has_stopped).then_some(lifecycle.starts)
    }

    /// The time of the node's unexpected exit, in nanoseconds on the run's clock. `None` if there was no
    /// such exit since the node's last start.
    ///
    /// # Panics
    /// If there is no such node.
    pub fn unexpected_exit_ns(&self, node: &str) -> Option<u64> {
        self.node(node).lock().unexpected_exit_ns
    }

    /// The TCP addresses on which a node listens, as the kernel reports them. Empty if the node has
    /// no process.
    ///
    /// # Panics
    /// If there is no such node.
    pub async fn listening(&self, node: &str) -> BTreeSet<SocketAddr> {
        let process = self.node(node).lock().process.clone();
        match process {
            Some(process) => self.shared.listening(&process).await,
            None => BTreeSet::new(),
        }
    }

    /// Asks all nodes concurrently whether they are the primary, as defined by `[node.primary]` in the
    /// descriptor. Returns one result per node; nodes that are not up are not queried.
    pub async fn ask_for_primary(&self) -> Vec<PrimaryAnswer> {
        self.shared.ask_for_primary().await
    }

    /// Asks one node whether it is the primary. Returns `None` if the node is not up or does not respond.
    ///
    /// # Panics
    /// If there is no such node.
    pub async fn ask_if_primary(&self, node: &str) -> Option<bool> {
        match self.shared.is_primary(self.node(node).number - 1).await {
            Ok(()) => Some(true),
            Err(NotPrimary::Denied(_)) => Some(false),
            Err(NotPrimary::Silent(_)) => None,
        }
    }

    /// Returns the channel on which unexpected exits are reported.
    ///
    /// # Panics
    /// If called twice: there is only one receiver.
    pub fn exits(&self) -> UnboundedReceiver<UnexpectedExit> {
        lock(&self.exits).take().expect("exits() is called once")
    }

    /// Returns a channel that reports each failed start of a single node from now on. The start returns an error too.
    pub fn failed_restarts(&self) -> UnboundedReceiver<history::exit::ExitRecord> {
        let (sender, receiver) = unbounded_channel();
        *lock(&self.shared.failed_restarts) = Some(sender);
        receiver
    }

    /// Whether the node at this position in [`Cluster::nodes`] has several processes, or its process has ever had a second
    /// thread. `None` if the node is down, or on another machine.
    ///
    /// # Panics
    /// If there is no such node.
    pub fn has_had_threads(&self, node: usize) -> Option<bool> {
        let process = self.shared.nodes[node].lock().process.clone();
        process?.has_had_threads()
    }

    /// The disk of a node.
    ///
    /// # Errors
    /// If the run has no disks that can fail.
    ///
    /// # Panics
    /// If there is no such node.
    pub fn disk(&self, node: &str) -> Result<&dyn NodeDisk, Error> {
        self.node(node).disk()
    }

    /// The clock of a node.
    ///
    /// # Errors
    /// If the run has no adjustable clocks.
    ///
    /// # Panics
    /// If there is no such node.
    pub fn clock(&self, node: &str) -> Result<&dyn NodeClock, Error> {
        let clock = self.node(node).machine.clock();
        clock.ok_or_else(|| failure!("the nodes of this run have no adjustable clocks"))
    }

    /// The system under test.
    pub fn system(&self) -> &System {
        &self.shared.spec.system
    }

    /// The path of the harness executable.
    pub fn harness(&self) -> &std::path::Path {
        &self.shared.spec.harness
    }

    /// The machines of the nodes.
    pub fn site(&self) -> &Site {
        &self.shared.spec.site
    }

    /// The network between the nodes.
    pub fn network(&self) -> &Network {
        &self.shared.network
    }

    /// The names of the nodes, in order.
    pub fn nodes(&self) -> &[String] {
        &self.shared.spec.nodes
    }

    /// The roles, numbers and ports of the nodes, in order.
    pub fn layout(&self) -> &[NodeInfo] {
        &self.shared.layout
    }

    /// A node's address as seen by clients.
    ///
    /// # Panics
    /// If there is no such node.
    pub fn ip(&self, node: &str) -> Ipv4Addr {
        self.shared.network.ip(node)
    }

    /// The TLS and login settings for connections to a node.
    ///
    /// # Panics
    /// If there is no such node.
    pub fn access(&self, node: &str) -> &Arc<Access> {
        &self.node(node).access
    }

    /// The readiness probe for a node's first start.
    ///
    /// # Panics
    /// If there is no such node.
    pub fn ready_probe(&self, node: &str) -> &ReadyProbe {
        &self.node(node).readiness.first_start
    }

    fn index_of(&self, node: &str) -> Option<usize> {
        self.nodes().iter().position(|name| name == node)
    }

    fn node(&self, name: &str) -> &Node {
        let index = self.index_of(name).unwrap_or_else(|| panic!("no node {name:?}"));
        &self.shared.nodes[index]
    }

    fn known_index(&self, node: &str) -> Result<usize, Error> {
        self.index_of(node)
            .ok_or_else(|| failure!("there is no node {node:?}"))
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        self.shared.kill_all();
        self.shared.close_view();
    }
}

/// Runs a future to completion, even if the caller stops waiting for it.
async fn run_to_completion<T: Send + 'static>(work: impl Future<Output = T> + Send + 'static) -> T {
    crate::threads::joined(tokio::spawn(work)).await
}
