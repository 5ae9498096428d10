//! Setup of libfaketime, and a self-test of the behaviour that clock faults rely on.
//!
//! libfaketime keeps two files in shared memory for a process and its children: a lock, and the
//! *anchor*, the start time from which it computes all fake times. By default, each node has a
//! different anchor, which the harness does not know. Also, `kill -9` leaves the files in `/dev/shm`,
//! where they conflict with the next process that gets the same pid.
//!
//! So the sandbox gets a private `/dev/shm`, in which one process creates the two files once. Each
//! start of a node gets fresh copies, under a name that the harness chooses. All nodes then share one
//! anchor, and a node that is killed while it holds the lock blocks no other process. The harness
//! learns the anchor by reading a clock with rate 0, which always shows the anchor.
//!
//! The content of the files is treated as opaque; [`Library::prepare`] tests the result.

use super::compatibility::{self, LibraryTraits, Programs};
use super::discovery::{self, OVERRIDE};
use crate::clock::probe;
use crate::error::{Context, Error, Missing, failure};
use crate::sandbox::SHARED_MEMORY;
use descriptor::CommandLine;
use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::fs;
use std::io::{self, Read, Write};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// Control file for the self-test.
const TRIAL: &str = "/dev/shm/harness_trial_offset";

/// A tested libfaketime, ready for use.
#[derive(Debug)]
pub struct Library {
    file: String,
    traits: LibraryTraits,
    /// A `date` program that works with this library.
    date: PathBuf,
    /// The initial content of the lock and anchor files.
    shared_files: Vec<(SharedFile, Vec<u8>)>,
    anchor_ns: i128,
}

/// A file in shared memory: the prefix that libc adds to its name, and whether it is the lock or
/// the anchor.
#[derive(Debug)]
struct SharedFile {
    prefix: String,
    kind: &'static str,
}

impl Library {
    /// Finds and tests libfaketime. The process must have a private `/dev/shm`.
    ///
    /// # Errors
    /// Names the missing prerequisite and how to get it.
    pub fn prepare() -> Result<Library, Missing> {
        let (file, traits) = discovery::find_library(std::env::var_os(OVERRIDE).as_deref())?;
        let path = std::env::var_os("PATH").unwrap_or_default();
        let tool = |name: &str| {
            compatibility::check_program(&[name.to_owned()], Programs::on(&path), &traits)?;
            let found = compatibility::find_program(name, Programs::on(&path));
            Ok::<_, Missing>(found.expect("the check has found it"))
        };
        let (date, cat) = (tool("date")?, tool("cat")?);
        let mut library = Library {
            file,
            traits,
            date,
            shared_files: Vec::new(),
            anchor_ns: 0,
        };
        library.shared_files = library
            .capture_shared_files(&cat)
            .map_err(|error| unsuitable(&library.file, &error))?;
        library.anchor_ns = library
            .measure_anchor()
            .map_err(|error| unsuitable(&library.file, &error))?;
        Ok(library)
    }

    /// Checks that libfaketime works for the program of a command, which may be in a container image.
    ///
    /// # Errors
    /// Names the incompatibility; see [`compatibility`].
    pub fn check_command(&self, command: &CommandLine, image: Option<&Path>) -> Result<(), Missing> {
        let own = std::env::var_os("PATH").unwrap_or_default();
        let programs = programs_of(command, image, &own);
        compatibility::check_program(&command.argv, programs, &self.traits)
    }

    /// Returns the library's directory on this machine, and the library's path in an image where that
    /// directory is mounted at `directory`.
    pub fn moved_to(&self, directory: &str) -> (PathBuf, String) {
        let file = Path::new(&self.file);
        let name = file.file_name().unwrap_or_default().to_string_lossy();
        let own = file.parent().unwrap_or(Path::new("/")).to_owned();
        (own, format!("{directory}/{name}"))
    }

    /// The library's path and known problems, for a report.
    pub fn description(&self) -> String {
        let caution = self.traits.caution();
        format!("{}{caution}", self.file)
    }

    /// The base time for all of libfaketime's fake times, in nanoseconds of the machine's real-time clock.
    pub fn anchor_ns(&self) -> i128 {
        self.anchor_ns
    }

    /// Environment variables that make a program use a control file. `name` is the prefix of the lock and
    /// anchor files in shared memory; see [`Library::write_shared_files`].
    pub fn environment(&self, control: &str, name: &str, command: &CommandLine) -> BTreeMap<String, String> {
        Library::environment_with(&self.file, control, name, command, None)
    }

    /// Like `environment`, for a program that sees the library at the path `library` and may be in a
    /// container image.
    pub fn environment_with(
        library: &str,
        control: &str,
        name: &str,
        command: &CommandLine,
        image: Option<&Path>,
    ) -> BTreeMap<String, String> {
        let node_value = |key: &str| command.env.get(key).cloned();
        let own = node_value("LD_PRELOAD").unwrap_or_default();
        let path = std::env::var_os("PATH").unwrap_or_default();
        let uses_jemalloc = own.contains("jemalloc")
            || compatibility::uses_shared_jemalloc(&command.argv, programs_of(command, image, &path));
        // Preloading the C library makes its allocator take precedence over jemalloc, which is loaded later.
        let allocator = if uses_jemalloc { "libc.so.6" } else { "" };
        let preload = [library, allocator, &own];
        let preload: Vec<&str> = preload.into_iter().filter(|file| !file.is_empty()).collect();
        let preload = preload.join(":");
        let mut env: BTreeMap<String, String> = [
            ("LD_PRELOAD", preload.as_str()),
            ("FAKETIME_TIMESTAMP_FILE", control),
            // Read the file on every call, because the cache duration is in whole seconds.
            ("FAKETIME_NO_CACHE", "1"),
            // A machine's monotonic clock neither jumps nor strobes, and programs hang if it does.
            ("FAKETIME_DONT_FAKE_MONOTONIC", "1"),
            ("DONT_FAKE_MONOTONIC", "1"),
            // Otherwise the age of all files would change with the clock.
            ("NO_FAKE_STAT", "1"),
            ("FAKETIME_SHARED", &format!("/{name}_lock /{name}_anchor")),
            // libfaketime parses numbers in the program's locale.
            ("LC_NUMERIC", "C"),
        ]
        .map(|(key, value)| (key.to_owned(), value.to_owned()))
        .into();
        // LC_ALL would override LC_NUMERIC; LANG sets everything else to the same locale.
        let inherited = || std::env::var("LC_ALL").ok().filter(|_| command.inherits);
        if let Some(locale) = node_value("LC_ALL").or_else(inherited) {
            env.insert("LANG".to_owned(), locale);
            env.insert("LC_ALL".to_owned(), String::new());
        }
        env
    }

    /// Writes fresh, world-writable copies of the lock and anchor files to a shared memory directory, for a
    /// program that is about to start.
    pub fn write_shared_files(&self, shared_memory: &Path, name: &str) -> io::Result<()> {
        for (shared_file, bytes) in &self.shared_files {
            let file = shared_memory.join(format!("{}{name}_{}", shared_file.prefix, shared_file.kind));
            match fs::remove_file(&file) {
                Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
                _ => fs::write(&file, bytes)?,
            }
            fs::set_permissions(&file, fs::Permissions::from_mode(0o666))?;
        }
        Ok(())
    }

    /// Reads the time that a program with this environment sees; see [`probe::sample`].
    pub fn sample(&self, control: &str, name: &str) -> Result<probe::Sample, Error> {
        self.write_shared_files(Path::new(SHARED_MEMORY), name)
            .context(format_args!("{SHARED_MEMORY}"))?;
        let env = self.environment(control, name, &no_command());
        let mut date = Command::new(&self.date);
        date.env_clear().envs(env);
        probe::sample(date)
    }

    /// Starts a program under libfaketime and collects the lock and anchor files that it creates.
    fn capture_shared_files(&self, cat: &Path) -> Result<Vec<(SharedFile, Vec<u8>)>, Error> {
        fs::write(TRIAL, "+0\n").context(TRIAL)?;
        let mut env = self.environment(TRIAL, "none", &no_command());
        env.remove("FAKETIME_SHARED");
        let mut child = Command::new(cat)
            .env_clear()
            .envs(env)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .spawn()
            .context("start cat")?;
        let mut exchange_byte = || -> io::Result<()> {
            let (input, output) = (child.stdin.as_mut(), child.stdout.as_mut());
            let (Some(input), Some(output)) = (input, output) else {
                return Ok(());
            };
            // The echoed byte proves that the program is running, so the library has been initialised.
            input.write_all(b"\n")?;
            output.read_exact(&mut [0])
        };
        let exchanged = exchange_byte();
        let pid = child.id();
        // Kill the program so that it cannot remove its files.
        let killed = child.kill().and_then(|()| child.wait());
        exchanged
            .and(killed.map(drop))
            .context("exchange a byte with cat")?;
        take_shared_files(pid).context(SHARED_MEMORY)
    }

    /// Reads the anchor from a clock with rate 0, and checks that offsets work as expected.
    fn measure_anchor(&self) -> Result<i128, Error> {
        let sample_with = |line: &str| -> Result<probe::Sample, Error> {
            fs::write(TRIAL, line).context(format_args!("{TRIAL}"))?;
            self.sample(TRIAL, "harness_trial")
        };
        let (first, second) = (sample_with("+0 x0\n")?, sample_with("+0 x0\n")?);
        if first.shown_ns != second.shown_ns {
            return Err(failure!("two programs use different anchors"));
        }
        let hour_ms = 3_600_000.0;
        for (line, expected_ms) in [("+3600\n", hour_ms), ("-3600\n", -hour_ms), ("+0\n", 0.0)] {
            let sample = sample_with(line)?;
            let error_ms = sample.offset_ns() as f64 / 1e6 - expected_ms;
            if error_ms.abs() > 1.0 + sample.uncertainty_ns() as f64 / 1e6 {
                return Err(failure!(
                    "an offset of {:?} is applied with an error of {error_ms:.1} ms",
                    line.trim()
                ));
            }
        }
        Ok(first.shown_ns)
    }
}

/// Reads and removes the lock and anchor files of a process. Their names end in its pid.
fn take_shared_files(pid: u32) -> io::Result<Vec<(SharedFile, Vec<u8>)>> {
    let names = [
        (format!("faketime_sem_{pid}"), "lock"),
        (format!("faketime_shm_{pid}"), "anchor"),
    ];
    let mut taken = Vec::new();
    for entry in fs::read_dir(SHARED_MEMORY)? {
        let file = entry?.path();
        let name = file.file_name().and_then(OsStr::to_str).unwrap_or_default();
        let known = names
            .iter()
            .find_map(|(suffix, kind)| Some((name.strip_suffix(suffix.as_str())?, *kind)));
        if let Some((prefix, kind)) = known {
            let shared_file = SharedFile {
                prefix: prefix.to_owned(),
                kind,
            };
            taken.push((shared_file, fs::read(&file)?));
            fs::remove_file(&file)?;
        }
    }
    if taken.len() != names.len() {
        return Err(io::Error::other(
            "a killed program under libfaketime leaves no lock and anchor",
        ));
    }
    Ok(taken)
}

/// The search path for a command: its own `PATH` if set, or else the harness's `PATH`.
fn programs_of<'a>(command: &'a CommandLine, image: Option<&'a Path>, own_path: &'a OsStr) -> Programs<'a> {
    let path = command.env.get("PATH").map_or(own_path, OsStr::new);
    Programs { path, image }
}

fn no_command() -> CommandLine {
    CommandLine {
        argv: Vec::new(),
        env: BTreeMap::new(),
        inherits: true,
        working_dir: None,
    }
}

fn unsuitable(file: &str, error: &dyn std::fmt::Display) -> Missing {
    Missing {
        reason: format!("{file} is unsuitable for clock faults: {error}"),
        fix: format!("set {OVERRIDE} to another libfaketime, or test without clock faults"),
    }
}
