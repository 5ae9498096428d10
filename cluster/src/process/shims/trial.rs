//! Runs a shim under ptrace, and kills its program before that program's first instruction.

use super::super::ProcessSpec;
use super::is_shim;
use crate::kernel;
use crate::kernel::trace::{self, Tracee};
use crate::threads::on_new_thread;
use descriptor::CommandLine;
use nix::libc;
use nix::sys::signal::Signal;
use nix::unistd::Pid;
use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::io;
use std::path::Path;
use std::process::Stdio;
use std::time::{Duration, Instant};

/// Follows the arguments, so that no helper of the shim has the same ones by chance.
const LAST_ARGUMENT: &str = "--harness-trial";
const TIME_MAX: Duration = Duration::from_secs(60);
const POLL_INTERVAL: Duration = Duration::from_micros(500);
/// The key of the program's path in the auxiliary vector.
const AT_EXECFN: u64 = 31;

/// What a shim starts.
#[derive(Debug)]
pub struct Launch {
    /// The program, and any arguments that the shim adds before the given ones.
    pub words: Vec<String>,
    /// The variables that the shim sets or changes.
    pub env: BTreeMap<String, String>,
}

/// The stack of a program before its first instruction.
struct NewProgram {
    /// For a script, the path of the script.
    path: String,
    argv: Vec<String>,
    env: BTreeMap<String, String>,
}

/// `command` begins with the shim, and runs like the command of `spec`.
pub fn run(command: &CommandLine, spec: &ProcessSpec<'_>) -> io::Result<Launch> {
    let spec = ProcessSpec {
        command,
        messages: spec.messages.clone(),
        ..*spec
    };
    let mut process = spec.to_command(None);
    process
        .arg(LAST_ARGUMENT)
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(Stdio::null());
    trace::trace_from_exec(&mut process);
    kernel::isolate(&mut process, None, None);
    let arguments = [&command.argv[1..], &[LAST_ARGUMENT.to_owned()]].concat();
    let name = Path::new(&command.argv[0]).file_name();
    let is_final = |program: &NewProgram| {
        let path = Path::new(&program.path);
        let words = program.words(&arguments);
        !is_shim(path)
            && path.is_absolute()
            && words.is_some_and(|words| words.len() == 1 || path.file_name() == name)
    };
    // A tracer is a thread, and this one must not collect the other children of the harness.
    let (before, program) = on_new_thread(|| {
        let mut threads = vec![Tracee::new(Pid::from_raw(process.spawn()?.id() as i32))];
        let found = follow(&mut threads, is_final);
        kill(threads);
        found
    })?;
    let stem = |name: Option<&OsStr>| {
        name.and_then(OsStr::to_str)?
            .split(|c: char| c.is_ascii_digit())
            .next()
            .map(str::to_owned)
    };
    if stem(name) != stem(Path::new(&program.path).file_name()) {
        return Err(io::Error::other(
            "it starts a program with another name, as a start script does",
        ));
    }
    if let Some(name) = before.keys().find(|name| !program.env.contains_key(*name)) {
        return Err(io::Error::other(format!("it removes the variable {name}")));
    }
    Ok(Launch {
        words: program
            .words(&arguments)
            .expect("the program has these arguments"),
        env: program
            .env
            .into_iter()
            .filter(|(name, value)| before.get(name) != Some(value))
            .collect(),
    })
}

/// Returns the first environment, and the final program. `threads` has the live threads, at first only the shim.
fn follow(
    threads: &mut Vec<Tracee>,
    is_final: impl Fn(&NewProgram) -> bool,
) -> io::Result<(BTreeMap<String, String>, NewProgram)> {
    let (shim, deadline) = (threads[0], Instant::now() + TIME_MAX);
    let mut first_env = None;
    while threads.contains(&shim) && Instant::now() < deadline {
        let Some((thread, status)) = Tracee::next_event_of_thread() else {
            std::thread::sleep(POLL_INTERVAL);
            continue;
        };
        let is_new = !threads.contains(&thread);
        threads.retain(|it| *it != thread);
        if !libc::WIFSTOPPED(status) {
            continue;
        }
        threads.push(thread);
        let mut signal = 0;
        if first_env.is_none() {
            thread.follow_descendants()?;
            first_env = Some(NewProgram::read(thread)?.env);
        } else if status >> 16 == libc::PTRACE_EVENT_EXEC {
            let program = NewProgram::read(thread)?;
            if is_final(&program) {
                return Ok((first_env.unwrap_or_default(), program));
            }
        } else if status >> 16 == 0 && !is_new {
            signal = libc::WSTOPSIG(status);
        }
        // Fails if the thread was killed meanwhile.
        let _ = thread.resume(signal);
    }
    Err(io::Error::other(
        "it has started no program with the given arguments",
    ))
}

/// Kills and reaps all processes of the trial, also those that have not reported yet.
fn kill(threads: Vec<Tracee>) {
    // Fails if the thread has exited.
    let kill = |thread: Tracee| thread.signal(Signal::SIGKILL).unwrap_or_default();
    threads.into_iter().for_each(kill);
    while let Some((thread, status)) = Tracee::await_event_of_thread() {
        if libc::WIFSTOPPED(status) {
            kill(thread);
        }
    }
}

impl NewProgram {
    fn read(thread: Tracee) -> io::Result<NewProgram> {
        let mut words = (thread.registers()?.stack + 8..)
            .step_by(8)
            .map(|address| thread.read(address));
        let mut next = || words.next().expect("the range is endless");
        let mut strings = || {
            let mut strings = Vec::new();
            while let address @ 1.. = next()? {
                strings.push(read_string(thread, address)?);
            }
            io::Result::Ok(strings)
        };
        let argv = strings()?;
        let variables = strings()?;
        let env = variables.iter().filter_map(|it| it.split_once('='));
        let env = env
            .map(|(name, value)| (name.to_owned(), value.to_owned()))
            .collect();
        loop {
            match (next()?, next()?) {
                (AT_EXECFN, address) => {
                    return Ok(NewProgram {
                        path: read_string(thread, address)?,
                        argv,
                        env,
                    });
                }
                (0, _) => return Err(io::Error::other("the kernel does not name the program")),
                _ => {}
            }
        }
    }

    /// The words that start this program before `arguments`. `None` if it has other arguments.
    fn words(&self, arguments: &[String]) -> Option<Vec<String>> {
        let before = self.argv.strip_suffix(arguments)?;
        // The kernel has put the interpreter of a script before its path.
        let own = before
            .iter()
            .take(3)
            .skip(1)
            .position(|word| *word == self.path)
            .map_or(1, |index| index + 2);
        Some([std::slice::from_ref(&self.path), before.get(own..)?].concat())
    }
}

fn read_string(thread: Tracee, address: u64) -> io::Result<String> {
    // An aligned block does not reach into the next page, which may be unmapped.
    const BLOCK: usize = 256;
    let mut bytes = Vec::new();
    loop {
        let next = address + bytes.len() as u64;
        let skipped = next as usize % BLOCK;
        let block = &thread.read_bytes::<BLOCK>(next - skipped as u64)?[skipped..];
        let end = memchr::memchr(0, block);
        bytes.extend(&block[..end.unwrap_or(block.len())]);
        if end.is_some() {
            return String::from_utf8(bytes).map_err(io::Error::other);
        }
    }
}
