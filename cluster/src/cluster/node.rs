//! One node: its directory, its commands, and its place in the lifecycle.
//!
//! Creating a [`Node`] prepares everything for a start. The processes are started in `start`.

use super::lifecycle::{Event, Phase};
use super::programs::{Programs, make_program_absolute};
use super::readiness::Probes;
use super::values::Values;
use super::{ClusterSpec, NodeState, StartError};
use crate::error::{Error, failure};
use crate::log::Watches;
use crate::machine::{Machine, MachineSpec, NodeDisk};
use crate::network::Network;
use crate::process::{End, Exit, Process, ProcessSpec, Program, ProgramSpec, describe_status};
use crate::site::MachineFactory;
use crate::threads::lock;
use descriptor::{CommandLine, NodeInfo, NodeRecipe, PrimaryProbe};
use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddrV4;
use std::path::{Path, PathBuf};
use std::process::ExitStatus;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::{Duration, Instant};

#[derive(Debug)]
pub struct Node {
    pub name: String,
    pub dir: PathBuf,
    /// Position among all nodes, from 1.
    pub number: usize,
    pub info: NodeInfo,
    /// What it starts in each version of the system.
    programs: Vec<Programs>,
    /// Index of its version.
    version: AtomicUsize,
    /// The command that sets up the cluster. Only the first node that has one runs it.
    pub setup: Option<CommandLine>,
    pub readiness: Probes,
    /// How to ask whether it is the primary, if the descriptor says so.
    pub primary: Option<PrimaryProbe>,
    /// Held while SIGSTOP, SIGCONT or SIGTERM is sent and while a new process is spawned. Otherwise
    /// a pause could stop only some of the processes, or those of the next start.
    pub signal_lock: tokio::sync::Mutex<()>,
    pub machine: Box<dyn Machine>,
    /// Patterns that somebody waits for in its logs, across restarts.
    pub watches: Watches,
    /// Shared with callbacks that may outlive the node.
    pub lifecycle: Arc<Mutex<Lifecycle>>,
}

/// The changing part of a node: its phase, its process, and what is remembered between starts.
#[derive(Debug, Default)]
pub struct Lifecycle {
    pub phase: Phase,
    pub process: Option<Arc<Process>>,
    /// Whether it has ever been ready, also before the last restart.
    pub has_been_ready: bool,
    /// Whether its version has changed since it was last ready.
    pub has_new_version: bool,
    /// The first companion that has exited since the last start, and how.
    pub companion_exit: Option<(String, Exit)>,
    /// How often it has joined as a new member.
    pub joins: u32,
    /// Whether an exit is not worth reporting.
    pub may_exit: bool,
    /// When it exited unexpectedly, in nanoseconds on the run's clock. `None` once it is started again.
    pub unexpected_exit_ns: Option<u64>,
    /// Replaces the command once the node has become a new member.
    pub join_command: Option<CommandLine>,
    /// The members next to which it joined.
    joined: Option<Membership>,
}

/// The members that a new one knows, and how often each node has joined.
#[derive(Debug, Clone)]
pub struct Membership {
    pub members: Vec<NodeInfo>,
    pub joins: BTreeMap<String, u32>,
}

impl Membership {
    /// All nodes, of which none has joined later.
    pub fn all(layout: &[NodeInfo]) -> Membership {
        Membership {
            members: layout.to_vec(),
            joins: BTreeMap::new(),
        }
    }
}

impl Lifecycle {
    /// Whether `process` is the current process of the node.
    pub fn is_current(&self, process: &Arc<Process>) -> bool {
        self.process
            .as_ref()
            .is_some_and(|current| Arc::ptr_eq(current, process))
    }

    /// Why the main process had this exit: the exit of the companion of this name, or its own.
    pub fn cause_of(&self, exit: &Exit) -> (Option<String>, Exit) {
        match &self.companion_exit {
            // Otherwise the node ended by itself, and the companion only noticed it.
            Some((name, cause)) if exit.by_sigkill() => (Some(name.clone()), cause.clone()),
            _ => (None, exit.clone()),
        }
    }

    /// Applies an event that needs a process, and returns that process.
    ///
    /// # Errors
    /// The current state, if it does not allow the event.
    pub fn apply(&mut self, event: Event) -> Result<Arc<Process>, NodeState> {
        match (self.phase.next(event), &self.process) {
            (Some(next), Some(process)) => {
                self.phase = next;
                Ok(Arc::clone(process))
            }
            _ => Err(self.phase.state()),
        }
    }
}

impl Node {
    /// Creates the machine, files and commands of the node with this number, from 1.
    pub fn new(
        spec: &ClusterSpec,
        run_dir: &Path,
        network: &Network,
        layout: &[NodeInfo],
        number: usize,
        create_machine: &MachineFactory<'_>,
    ) -> Result<Node, Error> {
        let info = &layout[number - 1];
        let (name, recipe) = (&info.name, spec.system.node.of(info));
        let dir = run_dir.join("nodes").join(name);
        let data = dir.join("data");
        std::fs::create_dir_all(&data).map_err(Error::directory(&data))?;
        let machine_spec = MachineSpec {
            system: &spec.system,
            recipe,
            node: name,
            number,
            node_count: spec.nodes.len(),
            dir: &dir,
            harness: &spec.harness,
            disk: spec.disks.map(|disks| disks.for_node(number)),
        };
        let mut machine = create_machine(&machine_spec, network)?;

        let values = Values::new(network, info, machine.paths(), &Membership::all(layout));
        let variables = values.variables();
        machine.write_files(recipe, recipe.files(&variables))?;
        let setup = machine.starts_programs().then(|| recipe.setup(&variables));
        let mut setup = setup.filter(|setup| !setup.argv.is_empty());
        setup.as_mut().map_or(Ok(()), make_program_absolute)?;
        let programs = recipes(spec).into_iter().map(|recipe| recipe.of(info));
        let programs = programs.map(|recipe| Programs::new(recipe, &variables, &spec.extra_args, &*machine));
        let programs: Vec<Programs> = programs.collect::<Result<_, _>>()?;
        let working_dir = Path::new(variables.data).parent().unwrap_or(&dir);
        programs[0].write_file(&dir, working_dir, network.messages().is_some())?;
        let commands: Vec<_> = programs.iter().flat_map(Programs::all).chain(&setup).collect();
        machine.install(recipe, &variables, &commands)?;

        let ip = network.ip(name);
        Ok(Node {
            name: name.clone(),
            dir,
            number,
            info: info.clone(),
            programs,
            version: AtomicUsize::new(0),
            setup,
            readiness: Probes {
                first_start: recipe.ready_probe(&variables, ip),
                restart: recipe
                    .ready
                    .restart_port(info)
                    .map(|port| SocketAddrV4::new(ip, port)),
            },
            primary: recipe.primary_probe(&variables, ip),
            signal_lock: tokio::sync::Mutex::new(()),
            machine,
            watches: Watches::default(),
            lifecycle: Arc::default(),
        })
    }

    pub fn disk(&self) -> Result<&dyn NodeDisk, Error> {
        let disk = self.machine.disk();
        disk.ok_or_else(|| failure!("the nodes of this run have no disks that can fail"))
    }

    /// The error for a node that exited before it was ready.
    pub fn exit_error(&self, exit: &Exit, after: Duration) -> StartError {
        let (companion, exit) = self.lock().cause_of(exit);
        let mut stderr = exit.stderr.clone();
        stderr.extend(
            self.machine
                .explain_exit(&stderr)
                .map(|hint| format!("[harness] {hint}")),
        );
        StartError::Exited {
            node: self.name.clone(),
            companion,
            status: match exit.end {
                End::Seen => describe_status(exit.status),
                _ => exit.ending().to_string(),
            },
            after,
            stderr,
        }
    }

    pub fn version(&self) -> usize {
        self.version.load(Ordering::Acquire)
    }

    /// Its recipe in its version.
    pub fn recipe<'a>(&self, spec: &'a ClusterSpec) -> &'a NodeRecipe {
        recipes(spec)[self.version()].of(&self.info)
    }

    /// What it starts in its version.
    pub fn programs(&self) -> &Programs {
        &self.programs[self.version()]
    }

    /// How a node that is down starts from now on: with this version, on its old data.
    ///
    /// # Errors
    /// If its files cannot be written, or its image cannot be mounted.
    pub fn change_version(
        &self,
        spec: &ClusterSpec,
        network: &Network,
        layout: &[NodeInfo],
        index: usize,
    ) -> Result<(), Error> {
        let (version, joined) = (&spec.system.versions[index], self.lock().joined.clone());
        let values = self.values(network, joined.as_ref().unwrap_or(&Membership::all(layout)));
        let (recipe, variables) = (version.node.of(&self.info), values.variables());
        self.machine.write_files(recipe, version.files(&variables))?;
        if self.version() != index {
            self.machine.change_version(recipe, &variables)?;
        }
        self.version.store(index, Ordering::Release);
        self.lock().has_new_version = true;
        if let Some(joined) = joined {
            let command = self.joining_command(spec, network, &joined)?;
            self.lock().join_command = Some(command);
        }
        Ok(())
    }

    /// Deletes the data of a node that is down, so that it starts as a new member next to others. Blocks; the
    /// time depends on the amount of data.
    ///
    /// # Errors
    /// If the data cannot be deleted, or the initial files cannot be written.
    pub fn reset_as_new_member(
        &self,
        spec: &ClusterSpec,
        network: &Network,
        joined: Membership,
    ) -> Result<(), Error> {
        self.restore_data(spec, network, &joined)?;
        let command = self.joining_command(spec, network, &joined)?;
        self.machine
            .lose_memory(&command)
            .map_err(Error::directory(&self.dir))?;
        let mut lifecycle = self.lock();
        lifecycle.join_command = Some(command);
        lifecycle.joined = Some(joined);
        // Probe it like a node that starts for the first time: it may listen before the others have
        // accepted it.
        lifecycle.has_been_ready = false;
        Ok(())
    }

    /// Returns the data directory to its state before the first start. Blocks.
    pub fn restore_data(
        &self,
        spec: &ClusterSpec,
        network: &Network,
        members: &Membership,
    ) -> Result<(), Error> {
        let recipe = self.recipe(spec);
        self.machine.clear_data(recipe)?;
        let files = recipe.files(&self.values(network, members).variables());
        self.machine.write_files(recipe, files)
    }

    /// The command of a node that has joined these members.
    fn joining_command(
        &self,
        spec: &ClusterSpec,
        network: &Network,
        joined: &Membership,
    ) -> Result<CommandLine, Error> {
        let recipe = self.recipe(spec);
        let mut command = recipe.joining_command_line(&self.values(network, joined).variables());
        command.argv.extend(spec.extra_args.iter().cloned());
        make_program_absolute(&mut command)?;
        self.machine.adapt_command(recipe, &mut command)?;
        Ok(command)
    }

    /// The values for templates when the node knows these members.
    pub fn values(&self, network: &Network, joined: &Membership) -> Values {
        Values::new(network, &self.info, self.machine.paths(), joined)
    }

    /// Runs a program that answers a question about the node with its exit status. What it writes to
    /// stderr goes to the log of that name.
    ///
    /// # Errors
    /// Why it cannot be run.
    pub async fn ask_program(
        &self,
        argv: &[String],
        question: &str,
        epoch: Instant,
    ) -> Result<ExitStatus, Error> {
        let mut program = Program::start(&ProgramSpec {
            argv: argv.to_vec(),
            dir: &self.dir,
            log: &self.dir.join(format!("{question}.log")),
            epoch,
            name: &format!("{} {question}?", self.name),
        })
        .map_err(|error| failure!("{}: {error}", argv[0]))?;
        // Dropping the program, as after a timeout, kills it.
        Ok(program.ended().await.status)
    }

    /// Runs a program in the node, as `docker exec` does. Its output goes to logs of that name.
    ///
    /// # Errors
    /// When it cannot be run.
    pub async fn execute(&self, argv: &[String], name: &str, epoch: Instant) -> io::Result<Exit> {
        let command = CommandLine {
            argv: argv.to_vec(),
            ..self.programs().command.clone()
        };
        let spec = ProcessSpec {
            watches: &Watches::default(),
            ..self.process_spec(&command, Some(name), epoch)
        };
        let process = KilledOnDrop(self.machine.spawn(&spec, Box::new(|_| {}))?);
        Ok(process.0.ended().await)
    }

    /// How to start the node's own process, or the companion of this name.
    pub fn process_spec<'a>(
        &'a self,
        command: &'a CommandLine,
        companion: Option<&'a str>,
        epoch: Instant,
    ) -> ProcessSpec<'a> {
        ProcessSpec {
            command,
            dir: &self.dir,

            epoch,
            node: &self.name,
            watches: &self.watches,
            companion,
            messages: None,
            has_stdin: false,
        }
    }

    pub fn state(&self) -> NodeState {
        self.lock().phase.state()
    }

    /// Locks the lifecycle. Hold it only briefly, and never across an `await`.
    pub fn lock(&self) -> MutexGuard<'_, Lifecycle> {
        lock(&self.lifecycle)
    }
}

/// A process that nobody waits for any more after a timeout.
struct KilledOnDrop(Process);

impl Drop for KilledOnDrop {
    fn drop(&mut self) {
        self.0.kill();
    }
}

/// The recipe of each version that nodes have in this run.
pub fn recipes(spec: &ClusterSpec) -> Vec<&NodeRecipe> {
    let versions = spec.system.versions.iter().map(|version| &version.node);
    match spec.system.versions.is_empty() {
        true => vec![&spec.system.node],
        false => versions.collect(),
    }
}
