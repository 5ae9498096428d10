//! One node: its directory, its commands, and its place in the lifecycle.
//!
//! Creating a [`Node`] prepares everything for a start. The processes are started in `start`.

use super::image::{self, NodeFiles};
use super::isolation::{self, TempDir};
use super::lifecycle::{Event, Phase};
use super::on_host;
use super::programs::{Programs, make_program_absolute};
use super::readiness::Probes;
use super::values::Values;
use super::{ClusterSpec, NodeState};
use crate::clock::{Clock, Library};
use crate::disk::Disk;
use crate::error::Error;
use crate::log::Watches;
use crate::network::{Backend, Network};
use crate::process::{Exit, Isolation, Process, ProcessSpec, Program, ProgramSpec};
use crate::sandbox::{self, Root};
use crate::system::{CommandLine, NodeRecipe, PrimaryProbe};
use crate::threads::lock;
use std::collections::BTreeMap;
use std::fs::File;
use std::io;
use std::net::SocketAddrV4;
use std::path::{Path, PathBuf};
use std::process::ExitStatus;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Instant;

#[derive(Debug)]
pub struct Node {
    pub name: String,
    pub dir: PathBuf,
    /// Position among the nodes, from 1. Descriptors call it `{index}`.
    pub number: usize,
    /// What it starts in each version of the system.
    programs: Vec<Programs>,
    /// Index of its version.
    version: AtomicUsize,
    /// The command that sets up the cluster, in the first node.
    pub setup: Option<CommandLine>,
    pub readiness: Probes,
    /// How to ask whether it is the primary, if the descriptor says so.
    pub primary: Option<PrimaryProbe>,
    /// Held while SIGSTOP, SIGCONT or SIGTERM is sent and while a new process is spawned. Otherwise
    /// a pause could stop only some of the processes, or those of the next start.
    pub signal_lock: tokio::sync::Mutex<()>,
    /// The disk mounted over its data directory, if it has one on this machine.
    pub disk: Option<Arc<Disk>>,
    /// Its adjustable clock, if it has one on this machine.
    pub clock: Option<Clock>,
    /// Patterns that somebody waits for in its logs, across restarts.
    pub watches: Watches,
    /// What its processes see. A version that is another container image has its own.
    surroundings: Mutex<Arc<Surroundings>>,
    /// What it leaves in its folder, if it runs in container images. Cleans up after the surroundings.
    files: Option<Mutex<NodeFiles>>,
    pub temp_dir: TempDir,
    /// Shared with callbacks that may outlive the node.
    pub lifecycle: Arc<Mutex<Lifecycle>>,
}

/// What the processes of a node see, and what separates them from those of other nodes.
#[derive(Debug)]
pub struct Surroundings {
    pub isolation: Isolation,
    /// Its file system, if it runs in a container image.
    pub root: Option<Root>,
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
    pub members: Vec<String>,
    pub joins: BTreeMap<String, u32>,
}

impl Membership {
    /// All nodes, of which none has joined later.
    pub fn all(spec: &ClusterSpec) -> Membership {
        Membership {
            members: spec.nodes.clone(),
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
    /// Creates the directories, files and commands of a node.
    pub fn new(
        spec: &ClusterSpec,
        run_dir: &Path,
        network: &Network,
        number: usize,
        name: &str,
        library: Option<&Arc<Library>>,
    ) -> Result<Node, Error> {
        let dir = run_dir.join("nodes").join(name);
        let data = dir.join("data");
        std::fs::create_dir_all(&data).map_err(Error::directory(&data))?;
        if let Some(image) = &spec.system.node.image {
            image::fill_volumes(image, &data).map_err(Error::directory(&data))?;
        }
        let host = on_host::connection(network, name);
        let disk = match spec.disks.filter(|_| host.is_none()) {
            Some(disks) => {
                let disk = Disk::mount(&data, &dir.join("removed"), disks.for_node(number))?;
                Some(Arc::new(disk))
            }
            None => None,
        };
        let has_service = host.is_some_and(|host| host.has_service());
        let values = Values::new(spec, network, number, &dir, &Membership::all(spec))?;
        let variables = values.variables();
        let recipe = &spec.system.node;
        match host {
            Some(_) if has_service => {}
            Some(host) => on_host::write_files(host, recipe.files(&variables))?,
            None => write_files(recipe, recipe.files(&variables), &data)?,
        }
        // A service that runs already is set up.
        let setup = (number == 1 && !has_service).then(|| recipe.setup(&variables));
        let mut setup = setup.filter(|setup| !setup.argv.is_empty());
        setup.as_mut().map_or(Ok(()), make_program_absolute)?;
        let clock = library.map(|library| Clock::new(name, Arc::clone(library)));
        let clock = clock.transpose().map_err(Error::directory(&dir))?;
        let mut programs = Vec::new();
        for recipe in recipes(spec) {
            let mut of_version = Programs::new(recipe, &variables, &spec.extra_args)?;
            if let (Some(clock), Some(library)) = (&clock, library) {
                let image = recipe.image.as_ref().map(|image| image.root.as_path());
                of_version.install_clock(clock, library, image)?;
            }
            if has_service {
                of_version.companions.clear();
            }
            programs.push(of_version);
        }
        let working_dir = Path::new(variables.data).parent().unwrap_or(&dir).to_owned();
        programs[0].write_file(&dir, &working_dir, spec.network == Backend::Messages)?;
        let ip = network.ip(name);
        let readiness = Probes {
            first_start: recipe.ready_probe(&variables, ip),
            restart: recipe.ready.restart_port.map(|port| SocketAddrV4::new(ip, port)),
        };
        let primary = recipe.primary_probe(&variables, ip);
        let commands: Vec<_> = programs.iter().flat_map(Programs::all).chain(&setup).collect();
        if let Some(host) = host.filter(|_| !has_service) {
            on_host::copy_files(host, spec, variables.dir, commands.iter().copied())?;
            on_host::create_devices(host, spec, number)?;
        }
        // Also cleans up if the node cannot be isolated.
        let mut files = recipe.image.as_ref().map(|_| NodeFiles::new(&dir, &data));
        let changes = files.as_mut().map(NodeFiles::next_changes);
        let root = changes.and_then(|changes| image::root(spec, recipe, changes, &variables, clock.as_ref()));
        let (isolation, temp_dir) =
            isolation::isolate(spec, recipe, &dir, network, number, &commands, root.as_ref())?;
        let surroundings = Surroundings { isolation, root };
        Ok(Node {
            name: name.to_owned(),
            dir,
            number,
            programs,
            version: AtomicUsize::new(0),
            setup,
            readiness,
            primary,
            signal_lock: tokio::sync::Mutex::new(()),
            disk,
            clock,
            watches: Watches::default(),
            surroundings: Mutex::new(Arc::new(surroundings)),
            files: files.map(Mutex::new),
            temp_dir,
            lifecycle: Arc::default(),
        })
    }

    pub fn version(&self) -> usize {
        self.version.load(Ordering::Acquire)
    }

    /// What it starts in its version.
    pub fn programs(&self) -> &Programs {
        &self.programs[self.version()]
    }

    /// Every command of every version.
    pub fn commands(&self) -> impl Iterator<Item = &CommandLine> {
        self.programs.iter().flat_map(Programs::all)
    }

    pub fn surroundings(&self) -> Arc<Surroundings> {
        Arc::clone(&lock(&self.surroundings))
    }

    /// How a node that is down starts from now on: with this version, on its old data.
    ///
    /// # Errors
    /// If its files cannot be written, or its image cannot be mounted.
    pub fn change_version(&self, spec: &ClusterSpec, network: &Network, index: usize) -> Result<(), Error> {
        let (version, joined) = (&spec.system.versions[index], self.lock().joined.clone());
        let values = self.values(spec, network, joined.as_ref().unwrap_or(&Membership::all(spec)))?;
        let (recipe, variables) = (&version.node, values.variables());
        match on_host::connection(network, &self.name) {
            Some(host) => on_host::write_files(host, version.files(&variables))?,
            None => write_files(recipe, version.files(&variables), &self.data())?,
        }
        // Nodes on hosts have no images.
        if let Some(files) = self.files.as_ref().filter(|_| self.version() != index) {
            let changes = lock(files).next_changes();
            let root = image::root(spec, recipe, changes, &variables, self.clock.as_ref());
            let (isolation, _) =
                isolation::isolate(spec, recipe, &self.dir, network, self.number, &[], root.as_ref())?;
            *lock(&self.surroundings) = Arc::new(Surroundings { isolation, root });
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
        let data = self.data();
        let recipe = recipes(spec)[self.version()];
        let files = recipe.files(&self.values(spec, network, &joined)?.variables());
        if let Some(host) = on_host::connection(network, &self.name) {
            on_host::clear_data(host)?;
            on_host::write_files(host, files)?;
            return self.join_as_new(spec, network, joined);
        }
        let volumes = recipe.image.as_ref().map(|image| image.volumes(&data));
        match volumes.as_deref() {
            // The folders themselves have to stay, because the node has mounted them.
            Some(volumes) => volumes.iter().try_for_each(|volume| clear_dir(&volume.machine)),
            None => clear_dir(&data),
        }
        .map_err(Error::directory(&data))?;
        if let Some(image) = &recipe.image {
            image::fill_volumes(image, &data).map_err(Error::directory(&data))?;
        }
        write_files(recipe, files, &data)?;
        self.join_as_new(spec, network, joined)
    }

    /// Lets a node without data start next to other members.
    fn join_as_new(&self, spec: &ClusterSpec, network: &Network, joined: Membership) -> Result<(), Error> {
        let command = self.joining_command(spec, network, &joined)?;
        self.lose_memory(spec, &command)
            .map_err(Error::directory(&self.dir))?;
        let mut lifecycle = self.lock();
        lifecycle.join_command = Some(command);
        lifecycle.joined = Some(joined);
        // Probe it like a node that starts for the first time: it may listen before the others have
        // accepted it.
        lifecycle.has_been_ready = false;
        Ok(())
    }

    /// The command of a node that has joined these members.
    fn joining_command(
        &self,
        spec: &ClusterSpec,
        network: &Network,
        joined: &Membership,
    ) -> Result<CommandLine, Error> {
        let recipe = recipes(spec)[self.version()];
        let mut command = recipe.joining_command_line(&self.values(spec, network, joined)?.variables());
        command.argv.extend(spec.extra_args.iter().cloned());
        make_program_absolute(&mut command)?;
        if let Some(clock) = &self.clock {
            let image = recipe.image.as_ref().map(|image| image.root.as_path());
            command.env.extend(clock.environment(&command, image));
        }
        Ok(command)
    }

    /// The values for templates when the node knows these members.
    pub fn values(
        &self,
        spec: &ClusterSpec,
        network: &Network,
        joined: &Membership,
    ) -> Result<Values, Error> {
        Values::new(spec, network, self.number, &self.dir, joined)
    }

    fn data(&self) -> PathBuf {
        self.dir.join("data")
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
    ) -> Result<ExitStatus, String> {
        let mut program = Program::start(&ProgramSpec {
            argv: argv.to_vec(),
            dir: &self.dir,
            log: &self.dir.join(format!("{question}.log")),
            epoch,
            name: &format!("{} {question}?", self.name),
        })
        .map_err(|error| format!("{}: {error}", argv[0]))?;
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
        let process = KilledOnDrop(Process::start(&spec, |_| {})?);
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
            isolation: self.surroundings().isolation.clone(),
            temporary: self.temp_dir.path(),
            epoch,
            node: &self.name,
            watches: &self.watches,
            companion,
            messages: None,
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

fn write_files(recipe: &NodeRecipe, files: Vec<(PathBuf, String)>, data: &Path) -> Result<(), Error> {
    for (path, content) in files {
        let written = match &recipe.image {
            // Files outside of volumes are written into the image when it is mounted.
            Some(image) => match image.in_volume(&path, data) {
                Some((volume, below)) => sandbox::write_in(&volume, &Path::new("/").join(below), &content),
                None => Ok(()),
            },
            None => write_durably(&path, &content, data),
        };
        written.map_err(Error::directory(&path))?;
    }
    Ok(())
}

/// Deletes everything in a directory and syncs it, so that a power failure does not undo that.
pub fn clear_dir(dir: &Path) -> io::Result<()> {
    for entry in std::fs::read_dir(dir)? {
        let entry = entry?;
        match entry.file_type()?.is_dir() {
            true => std::fs::remove_dir_all(entry.path())?,
            false => std::fs::remove_file(entry.path())?,
        }
    }
    File::open(dir)?.sync_all()
}

/// Writes a file below `data` and syncs it and its directories. It then survives a power failure
/// before the node's own first sync.
fn write_durably(path: &Path, content: &str, data: &Path) -> io::Result<()> {
    let below = path.strip_prefix(data).map_err(io::Error::other)?;
    // The node may have put links there.
    sandbox::write_in(data, &Path::new("/").join(below), content)?;
    let parents = below.ancestors().skip(1);
    parents
        .map(|parent| data.join(parent))
        .try_for_each(|dir| File::open(dir)?.sync_all())
}
