//! Adds the options to a JVM with which a replay repeats its times and its random numbers.
//!
//! Each read of a virtual clock takes time, and the JVM's compilers read the clock as often as the scheduler lets them run. So
//! the JVM only interprets, which also makes the start of a small program cheaper. The program's own threads can still race
//! for the clock, so an agent, `java/HarnessSeeds.java`, gives the JDK's generators seeds that do not come from the clock.
//!
//! The options become the first arguments of `java`, so the user's own options win. `JAVA_TOOL_OPTIONS` would add a line to
//! the program's output, and start scripts overwrite that variable.

use super::new_programs::insert_arguments;
use crate::kernel::trace::{self, Tracee};
use nix::fcntl::AT_FDCWD;
use nix::unistd::{AccessFlags, access};
use std::ffi::CStr;
use std::io::Write;

/// The jar of the agent.
pub const AGENT: &[u8] = include_bytes!("java/seeds.jar");

const PATH_BYTES: usize = 1024;

/// Whether a program that has not begun is the launcher `java`. A script of that name has its interpreter as its first argument.
pub fn is_launcher(thread: Tracee) -> bool {
    let has_name = || {
        let address = thread.read(thread.registers().ok()?.stack + 8).ok()?;
        let mut name = [0; PATH_BYTES];
        for (word, address) in name.as_chunks_mut().0.iter_mut().zip((address..).step_by(8)) {
            *word = thread.read(address).ok()?.to_ne_bytes();
            if word.contains(&0) {
                break;
            }
        }
        let name = CStr::from_bytes_until_nul(&name).ok()?.to_bytes();
        Some(name == b"java" || name.ends_with(b"/java"))
    };
    has_name() == Some(true)
}

/// `agent` is the path at which the program finds [`AGENT`].
pub fn add_options(thread: Tracee, agent: &str, seed: u64) -> Option<()> {
    let mut buffer = [0; 256];
    let mut free = &mut buffer[..];
    // Without its performance counters, the JVM does not read the clock for each class that it loads.
    write!(free, "-Xint\0-XX:-UsePerfData\0").ok()?;
    if supports_agents(thread) == Some(true) {
        write!(
            free,
            "-Xbootclasspath/a:{agent}\0-javaagent:{agent}={seed:016x}\0"
        )
        .ok()?;
    }
    let unused = free.len();
    insert_arguments(thread, &buffer[..buffer.len() - unused])
}

/// A runtime that `jlink` has built without the module `java.instrument` would refuse to start. Java 8 has another layout.
fn supports_agents(thread: Tracee) -> Option<bool> {
    let (mut path, mut program) = ([0; PATH_BYTES], [0; PATH_BYTES]);
    write!(&mut path[..], "/proc/{}/exe\0", thread.id()).ok()?;
    let length = trace::read_link(AT_FDCWD, CStr::from_bytes_until_nul(&path).ok()?, &mut program).ok()?;
    let home = str::from_utf8(program[..length].strip_suffix(b"/bin/java")?).ok()?;
    write!(
        &mut path[..],
        "/proc/{}/root{home}/lib/libinstrument.so\0",
        thread.id()
    )
    .ok()?;
    Some(access(CStr::from_bytes_until_nul(&path).ok()?, AccessFlags::F_OK).is_ok())
}
