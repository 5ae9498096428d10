//! The agent: the part of the harness on a host. It starts and stops the node there, or takes over a
//! service that runs already, and brings about faults.
//!
//! The agent only lives as long as its connection. It ends when the connection does, on any signal, and
//! when the harness has been silent for `SILENCE_MAX`. However it ends, the [`crate::process::reaper`] undoes
//! everything then, and the kernel lets all packets pass even without it. So no fault needs the agent to
//! be healed.
//!
//! Read next: `undo` for what is undone, `firewall`, `devices` and `service` for the faults.

mod devices;
mod firewall;
mod managed;
mod service;
mod undo;

use super::VERSION;
use super::protocol::{
    self, Ability, AbilityKind, Answer, Call, DeviceCall, Greeting, Healed, HostExit, Membership, Message,
    ProcessNumber, Request, SILENCE_MAX,
};
use crate::error::{Context, Error, failure};
use crate::files::clear_dir;
use crate::log::{LogStream, Watches};
use crate::process::reaper::{self, Reaper, TemporaryFolder};
use crate::process::{self, Exit, Isolation, Process, ProcessId, ProcessSpec};
use crate::threads::lock;
use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use descriptor::CommandLine;
use devices::Devices;
use firewall::Firewall;
use managed::Attached;
use nix::sys::signal::Signal;
use nix::unistd::Pid;
use std::collections::HashMap;
use std::fs::{self, File};
use std::io::{self, Write};
use std::os::unix::fs::PermissionsExt;
use std::os::unix::process::ExitStatusExt;
use std::path::{Component, Path, PathBuf};
use std::process::{Command, Output, Stdio};
use std::sync::mpsc::{SyncSender, sync_channel};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock};
use std::time::{Duration, Instant};
use undo::Record;

/// Messages that wait for a slow connection. Further lines of nodes are dropped.
const MESSAGES_MAX: usize = 10_000;
/// The folder of the node below that of the run.
pub const NODE: &str = "node";
/// Interval at which the faults of the network are confirmed.
const RENEWAL: Duration = Duration::from_secs(1);

struct Agent {
    folder: PathBuf,
    parent: PathBuf,
    epoch: Instant,
    output: SyncSender<Message>,
    runtime: tokio::runtime::Handle,
    record: Mutex<Record>,
    host: OnceLock<Membership>,
    temporary: OnceLock<TemporaryFolder>,
    firewall: Mutex<Option<Firewall>>,
    devices: Devices,
    processes: Mutex<HashMap<ProcessNumber, Managed>>,
    heard: Mutex<Instant>,
    /// Held while processes are being stopped. Otherwise some might be stopped just after all were resumed.
    pausing: Mutex<()>,
}

/// A process of the node.
#[derive(Clone)]
enum Managed {
    Own(Arc<Process>),
    Service(Attached),
}

/// Serves the harness on stdin and stdout until it ends. Call it first in `main`, before any thread
/// exists. `parent` is the folder on the host for everything that belongs to runs. `has_devices`
/// lets the node have a disk that fails and a wrong clock.
///
/// # Errors
/// If the agent cannot start. Then it has changed nothing.
pub fn run(parent: &Path, has_devices: bool) -> Result<(), Error> {
    let folder = undo::create_folder(parent).context(parent.display())?;
    let left = folder.clone();
    reaper::start_with(move || drop(undo::undo(&left))).context("cannot start the agent")?;
    let reaper = reaper::get().expect("it was started");
    // After the reaper, which has to see the folder without the disk.
    let devices = Devices::new(folder.join(NODE), has_devices);
    let machine = machine().context("cannot identify this machine")?;
    let record = Record {
        machine: machine.clone(),
        agent: ProcessId::of(Pid::this()).ok_or_else(|| failure!("cannot read /proc"))?,
        mark: reaper.run().to_owned(),
        table: format!("{}{}", firewall::TABLE_PREFIX, reaper.run().replace('-', "_")),
        has_table: false,
        paused: Vec::new(),
        killed: None,
    };
    record.save(&folder).context(folder.display())?;
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(2)
        .enable_all()
        .build();
    let runtime = runtime?;
    let program = std::env::current_exe()?;
    let greeting = Greeting {
        version: VERSION.to_owned(),
        machine,
        folder: folder.display().to_string(),
        program: program.display().to_string(),
    };
    let output = write_messages(&greeting);
    let agent = Arc::new(Agent {
        folder,
        parent: parent.to_owned(),
        epoch: Instant::now(),
        output,
        runtime: runtime.handle().clone(),
        record: Mutex::new(record),
        host: OnceLock::new(),
        temporary: OnceLock::new(),
        firewall: Mutex::new(None),
        devices,
        processes: Mutex::default(),
        heard: Mutex::new(Instant::now()),
        pausing: Mutex::default(),
    });
    let watchful = Arc::clone(&agent);
    std::thread::spawn(move || watchful.watch());
    agent.serve();
    let _no_more_pauses = lock(&agent.pausing);
    // The reaper would do it too, but the harness may wait for this process alone.
    agent.undo();
    std::process::exit(0)
}

/// Writes messages to stdout on a thread of its own. The agent ends with the connection.
fn write_messages(greeting: &Greeting) -> SyncSender<Message> {
    let (output, messages) = sync_channel::<Message>(MESSAGES_MAX);
    let first = protocol::to_line(greeting);
    std::thread::spawn(move || {
        let mut stdout = io::stdout().lock();
        let mut written = stdout.write_all(&first).and_then(|()| stdout.flush());
        for message in messages {
            written = written
                .and_then(|()| stdout.write_all(&protocol::to_line(&message)))
                .and_then(|()| stdout.flush());
            if written.is_err() {
                std::process::exit(0);
            }
        }
    });
    output
}

/// Runs a program with this input, and collects its output.
fn run_with_input(command: &mut Command, input: &[u8]) -> io::Result<Output> {
    let piped = command.stdin(Stdio::piped()).stdout(Stdio::piped());
    let mut child = piped.stderr(Stdio::piped()).spawn()?;
    // Fails only if the program ends early, and then its own error says why.
    let _ = child.stdin.take().expect("it is a pipe").write_all(input);
    child.wait_with_output()
}

/// Identifies this machine since it was started, and this network namespace.
fn machine() -> io::Result<String> {
    let boot = fs::read_to_string("/proc/sys/kernel/random/boot_id")?;
    let network = fs::read_link("/proc/self/ns/net")?;
    Ok(format!("{} {}", boot.trim(), network.display()))
}

/// The same for the machine of the harness. `None` if it has no `/proc`.
pub fn this_machine() -> Option<String> {
    machine().ok()
}

impl Agent {
    /// Ends the agent after a long silence, and keeps the faults of the network in force.
    fn watch(&self) {
        let mut failures = 0;
        loop {
            std::thread::sleep(RENEWAL);
            if lock(&self.heard).elapsed() > SILENCE_MAX {
                std::process::exit(0);
            }
            // Without it, nobody would undo anything after a later kill.
            if !reaper::get().is_some_and(Reaper::is_alive) {
                self.undo();
                std::process::exit(1);
            }
            let renewed = lock(&self.firewall)
                .as_ref()
                .map_or(Ok(()), Firewall::renew_lease);
            failures = if renewed.is_err() { failures + 1 } else { 0 };
            // A fault that has ended by itself must not count as one in force.
            if failures == 3 {
                std::process::exit(1);
            }
        }
    }

    /// Undoes everything that this agent did.
    fn undo(&self) -> Healed {
        // Otherwise it would be renewed.
        lock(&self.firewall).take();
        self.devices.unmount();
        undo::undo(&self.folder)
    }

    fn serve(self: &Arc<Self>) {
        let mut stdin = io::stdin().lock();
        while let Ok(Some(line)) = protocol::read_line(&mut stdin) {
            *lock(&self.heard) = Instant::now();
            let Ok(Request { id, call }) = serde_json::from_slice(&line) else {
                return;
            };
            // These may take seconds. All others have to stay in order.
            if matches!(
                call,
                Call::Pause(_)
                    | Call::Resume(_)
                    | Call::Listening(_)
                    | Call::Leave
                    | Call::Heal
                    | Call::Examine { .. }
                    | Call::Device(_)
                    | Call::Start { command: None, .. }
            ) {
                let agent = Arc::clone(self);
                std::thread::spawn(move || agent.answer(id, call));
            } else {
                self.answer(id, call);
            }
        }
    }

    fn answer(self: &Arc<Self>, id: u64, call: Call) {
        let result = self.perform(call).map_err(|error| error.to_string());
        // Fails only when the connection has ended.
        let _ = self.output.send(Message::Answer { id, result });
    }

    fn perform(self: &Arc<Self>, call: Call) -> Result<Answer, Error> {
        match call {
            Call::Ping => return Ok(Answer::Time(self.now_ns())),
            Call::Join(host) => self.join(host)?,
            Call::Examine { argv } => return Ok(Answer::Abilities(self.examine(argv.as_deref()))),
            Call::Write {
                path,
                content,
                is_more,
                is_program,
            } => self.write(&path, &content, is_more, is_program)?,
            Call::ClearData => {
                let data = self.devices.data();
                let cleared = match self.devices.covers(&data) {
                    true => self.devices.clear(),
                    false => fs::remove_dir_all(&data).and_then(|()| fs::create_dir(&data)),
                };
                cleared.context(format_args!("cannot empty {}", data.display()))?;
            }
            Call::Start {
                process,
                command,
                companion,
            } => {
                return match command {
                    Some(command) => self.start(process, command, companion.as_deref()),
                    None => self.attach(process),
                };
            }
            Call::Kill(process) => match self.process(process)? {
                Managed::Own(own) => own.kill(),
                Managed::Service(service) => {
                    let killed = self.host()?.service.clone();
                    // A kill begins with a stop, after which this process may end.
                    let stopped = service.roots().to_vec();
                    self.note(|record| (record.killed, record.paused) = (killed, stopped))?;
                    service.kill();
                }
            },
            Call::Release(process) => match self.process(process)? {
                Managed::Own(own) => own.release(),
                Managed::Service(service) => service.release(),
            },
            Call::Terminate { process, signal } => {
                let signal = Signal::try_from(signal).map_err(|_| failure!("there is no such signal"))?;
                match self.process(process)? {
                    Managed::Own(own) => own.terminate(signal),
                    Managed::Service(service) => {
                        let ended = self.host()?.service.clone();
                        self.note(|record| record.killed = ended)?;
                        service.process().terminate(signal);
                    }
                }
            }
            Call::Pause(process) => return self.pause(process),
            Call::Resume(process) => return self.resume(process),
            Call::Listening(process) => {
                let process = self.process(process)?;
                let addresses = self.runtime.block_on(process.process().listening());
                return Ok(Answer::Addresses(addresses));
            }
            Call::Disturb { faults, seed } => {
                let mut firewall = self.firewall()?;
                let firewall = firewall.as_mut().expect("it was just created");
                return firewall.disturb(faults, seed).map(Answer::Packets);
            }
            Call::Count => {
                let firewall = self.firewall()?;
                let firewall = firewall.as_ref().expect("it was just created");
                return firewall.count().map(Answer::Packets);
            }
            Call::Device(call) => {
                if let (DeviceCall::LosePower(_), Some(temporary)) = (&call, self.temporary.get()) {
                    clear_dir(&temporary.0).context("cannot empty TMPDIR")?;
                }
                let _in_the_runtime = self.runtime.enter();
                return self.devices.perform(&self.host()?.node, call);
            }
            Call::Leave => {
                let _no_more_pauses = lock(&self.pausing);
                return Ok(Answer::Healed(self.undo()));
            }
            Call::Heal => {
                let healed = undo::undo_all(&self.parent, &lock(&self.record).machine, &self.folder);
                return Ok(Answer::Healed(healed));
            }
        }
        Ok(Answer::Done)
    }

    fn now_ns(&self) -> u64 {
        u64::try_from(self.epoch.elapsed().as_nanos()).unwrap_or(u64::MAX)
    }

    fn host(&self) -> Result<&Membership, Error> {
        self.host
            .get()
            .ok_or_else(|| failure!("the host has joined no run"))
    }

    fn process(&self, number: ProcessNumber) -> Result<Managed, Error> {
        let processes = lock(&self.processes);
        processes
            .get(&number)
            .cloned()
            .ok_or_else(|| failure!("the process has ended"))
    }

    /// Notes an effect before it begins.
    fn note(&self, change: impl FnOnce(&mut Record)) -> Result<(), Error> {
        let mut record = lock(&self.record);
        change(&mut record);
        record.save(&self.folder).context("cannot note how to undo it")
    }

    fn join(&self, host: Membership) -> Result<(), Error> {
        // Faults recognize hosts by their address, so it has to be the host's own.
        if let Err(error) = std::net::UdpSocket::bind((host.address, 0)) {
            return Err(failure!(
                "{} is no address of this host ({error}); set `address` to the one that the other hosts see",
                host.address
            ));
        }
        self.host
            .set(host)
            .map_err(|_| failure!("the host has joined a run already"))
    }

    fn examine(&self, argv: Option<&[String]>) -> Vec<Ability> {
        let ability = |kind, result: Result<String, Error>| Ability {
            kind,
            result: result.map_err(|error| error.to_string()),
        };
        let Ok(host) = self.host() else { return Vec::new() };
        let packets = Firewall::examine(host).map(|()| "nftables".to_owned());
        let delay = Firewall::examine_detour(host).map(|()| String::new());
        let mut abilities = vec![
            ability(AbilityKind::Packets, packets),
            ability(AbilityKind::Delay, delay),
            ability(AbilityKind::Disk, self.devices.examine_disk()),
            ability(AbilityKind::Clock, self.devices.examine_clock(argv)),
        ];
        let Some(service) = &host.service else {
            return abilities;
        };
        let found = service::find(service);
        let protected = found.as_ref().ok().and_then(service::is_protected);
        let kill = match (&protected, &service.start) {
            (Some(reason), _) => Err(failure!("{reason}")),
            (None, None) => Err(failure!(
                "nothing would start the service again; add `start` to `attach`"
            )),
            (None, Some(_)) => Ok("the service is started again".to_owned()),
        };
        let pause = protected.map_or(Ok(String::new()), |reason| Err(failure!("{reason}")));
        abilities.push(ability(AbilityKind::Pause, pause));
        abilities.push(ability(AbilityKind::Kill, kill));
        let runs = found.map(|tree| format!("process {} runs already", tree.leader));
        abilities.push(ability(AbilityKind::Node, runs));
        abilities
    }

    /// The table of nftables, which is created when it is first needed.
    fn firewall(&self) -> Result<MutexGuard<'_, Option<Firewall>>, Error> {
        let mut firewall = lock(&self.firewall);
        if firewall.is_none() {
            self.note(|record| record.has_table = true)?;
            let table = lock(&self.record).table.clone();
            *firewall = Some(Firewall::create(&table, self.host()?)?);
        }
        Ok(firewall)
    }

    fn write(&self, path: &str, content: &str, is_more: bool, is_program: bool) -> Result<(), Error> {
        let relative = Path::new(path);
        if !relative
            .components()
            .all(|part| matches!(part, Component::Normal(_)))
        {
            return Err(failure!("{path:?} is not in the run's folder"));
        }
        let path = self.folder.join(relative);
        let content = BASE64_STANDARD.decode(content).context("invalid content")?;
        let written = || -> io::Result<()> {
            if self.devices.covers(&path) {
                return self.devices.write(&path, &content, is_more);
            }
            fs::create_dir_all(path.parent().expect("it is in the folder"))?;
            let mut file = File::options()
                .create(true)
                .write(true)
                .append(is_more)
                .truncate(!is_more)
                .open(&path)?;
            file.write_all(&content)?;
            let mode = if is_program { 0o755 } else { 0o644 };
            file.set_permissions(fs::Permissions::from_mode(mode))
        };
        written().context(format_args!("cannot write {}", path.display()))
    }

    fn start(
        self: &Arc<Self>,
        number: ProcessNumber,
        mut command: CommandLine,
        companion: Option<&str>,
    ) -> Result<Answer, Error> {
        self.devices.add_clock(&mut command, companion.is_none())?;
        let host = self.host()?;
        let reaper = reaper::get().expect("it was started first");
        if self.temporary.get().is_none() {
            let folder = reaper.temporary_folder(&host.node)?;
            // Calls that start processes come one after another.
            let _ = self.temporary.set(folder);
        }
        let (dir, output) = (self.folder.join(NODE), self.output.clone());
        let data = self.devices.data();
        if !self.devices.covers(&data) {
            fs::create_dir_all(data)?;
        }
        let watches = Watches::with_sink(move |stream, line, at| {
            // A connection that is too slow must not slow down the node.
            let _ = output.try_send(Message::Line {
                process: number,
                is_stderr: stream == LogStream::Stderr,
                at_ns: u64::try_from(at.as_nanos()).unwrap_or(u64::MAX),
                text: BASE64_STANDARD.encode(line),
            });
        });
        let spec = ProcessSpec {
            command: &command,
            dir: &dir,

            epoch: self.epoch,
            node: &host.node,
            watches: &watches,
            companion,
            messages: None,
            has_stdin: false,
        };
        let isolation = Isolation::Mark(reaper.mark(&host.node).into());
        let temporary = self.temporary.get().map(|folder| folder.0.as_path());
        let agent = Arc::clone(self);
        let on_exit = Box::new(move |exit: &Exit| agent.ended(number, exit));
        // Held until the process is known, so that its end comes after its start.
        let mut processes = lock(&self.processes);
        let in_the_runtime = self.runtime.enter();
        let process = Process::start(&spec, &isolation, temporary, on_exit)?;
        drop(in_the_runtime);
        let pid = process.pid();
        processes.insert(number, Managed::Own(Arc::new(process)));
        Ok(Answer::Started { pid })
    }

    fn ended(&self, number: ProcessNumber, exit: &Exit) {
        lock(&self.processes).remove(&number);
        let seen = exit.end == process::End::Seen;
        let _ = self.output.send(Message::Ended {
            process: number,
            exit: HostExit {
                status: seen.then(|| exit.status.into_raw()),
                at_ns: u64::try_from(exit.at.as_nanos()).unwrap_or(u64::MAX),
                out_of_memory: exit.out_of_memory,
                stderr: exit.stderr.clone(),
            },
        });
    }

    /// Takes over the service that runs already, or starts it after a kill.
    fn attach(self: &Arc<Self>, number: ProcessNumber) -> Result<Answer, Error> {
        let service = self
            .host()?
            .service
            .clone()
            .ok_or_else(|| failure!("there is no service to attach to"))?;
        let was_killed = lock(&self.record).killed.is_some();
        let tree = match was_killed {
            true => service::start(&service)?,
            false => service::find(&service)?,
        };
        self.note(|record| record.killed = None)?;
        let agent = Arc::clone(self);
        let mut processes = lock(&self.processes);
        let attached = Attached::new(tree, self.epoch, move |exit| agent.ended(number, exit));
        let pid = attached.process().pid();
        processes.insert(number, Managed::Service(attached));
        Ok(Answer::Started { pid })
    }

    fn pause(&self, number: ProcessNumber) -> Result<Answer, Error> {
        let process = self.process(number)?;
        let _pausing = lock(&self.pausing);
        if let Managed::Service(service) = &process {
            let paused = service.roots().to_vec();
            self.note(|record| record.paused = paused)?;
        }
        self.runtime
            .block_on(process.process().pause())
            .map(Answer::Counted)
    }

    fn resume(&self, number: ProcessNumber) -> Result<Answer, Error> {
        let process = self.process(number)?;
        let resumed = self.runtime.block_on(process.process().resume())?;
        self.note(|record| record.paused.clear())?;
        Ok(Answer::Counted(resumed))
    }
}

impl Managed {
    fn process(&self) -> &Process {
        match self {
            Managed::Own(process) => process,
            Managed::Service(service) => service.process(),
        }
    }
}
