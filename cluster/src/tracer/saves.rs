//! The tracer's part in holding a sync or a change of a file: it asks the harness, and leaves the thread stopped.
//!
//! The thread stops before the kernel begins the call, so it owns no lock in the kernel, and a kill leaves the file as it
//! was. To its program, it is a thread that the scheduler has not run yet.
//!
//! Read next: `crate::saves` for the harness's part.

use super::calls::Call;
use super::file_calls::{self, Report};
use super::seccomp;
use crate::kernel::trace::{Registers, Tracee};
use crate::syscalls::{self, FILES, sys};
use nix::libc::{self, sock_filter};
use std::io;
use std::os::unix::net::UnixStream;

/// What a call does to an open file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Use {
    Write,
    Truncate,
    Sync,
    /// Later stores to memory change the file.
    Map,
    /// The kernel writes in the background. The descriptor is not an argument.
    Submit,
}

/// The calls that use an open file, each with the index of its descriptor.
const DESCRIPTOR_CALLS: [(u32, Use, usize); 15] = [
    (sys::write, Use::Write, 0),
    (sys::writev, Use::Write, 0),
    (sys::pwrite64, Use::Write, 0),
    (sys::pwritev, Use::Write, 0),
    (sys::pwritev2, Use::Write, 0),
    (sys::sendfile, Use::Write, 0),
    (sys::splice, Use::Write, 2),
    (sys::copy_file_range, Use::Write, 2),
    (sys::fallocate, Use::Write, 0),
    (sys::ftruncate, Use::Truncate, 0),
    (sys::fsync, Use::Sync, 0),
    (sys::fdatasync, Use::Sync, 0),
    (sys::sync_file_range, Use::Sync, 0),
    (sys::mmap, Use::Map, 4),
    (sys::io_submit, Use::Submit, 0),
];

/// The use of an open file by a call, and the descriptor.
pub fn descriptor_use(number: u32, arguments: &[u64; 6]) -> Option<(Use, i32)> {
    let (_, usage, index) = DESCRIPTOR_CALLS.iter().find(|it| it.0 == number)?;
    Some((*usage, arguments[*index] as i32))
}

/// Extends a filter, so that a program also stops where it uses an open file. That includes every write to a socket.
pub fn stopping_at_saves(filter: &[sock_filter]) -> Vec<sock_filter> {
    let [write, shared, anonymous] =
        [libc::PROT_WRITE, libc::MAP_SHARED, libc::MAP_ANONYMOUS].map(i32::cast_unsigned);
    let calls = DESCRIPTOR_CALLS.map(|(number, usage, _)| match usage {
        Use::Map => Call::work(number, &[(2, write, write), (3, shared | anonymous, shared)]),
        _ => Call::work(number, &[]),
    });
    let mut program = seccomp::filter(&calls);
    // The last instruction would allow all other calls.
    program.pop();
    [&program, filter].concat()
}

/// The harness's response to a call.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Ruling {
    Proceed,
    /// The thread stays stopped. After its release, the tracer asks again.
    Hold,
    /// The call succeeds without the kernel.
    Skip,
}

/// Returns a socket for [`Saves::harness`]. Until the socket is closed, a thread lets `rule` respond to each call.
pub fn serve(mut rule: impl FnMut(&Report) -> Ruling + Send + 'static) -> io::Result<UnixStream> {
    file_calls::serve_reports("saves", move |report| rule(report) as u8)
}

/// The state in the tracer.
#[derive(Default)]
pub struct Saves {
    /// `None` unless the harness watches the saves.
    pub harness: Option<UnixStream>,
    /// The harness holds at most one call of a node.
    pub held: Option<(Tracee, Registers)>,
}

impl Saves {
    pub fn ask(&self, thread: Tracee, registers: &Registers) -> Ruling {
        let Some(harness) = &self.harness else {
            return Ruling::Proceed;
        };
        let number = registers.call as u32;
        let is_relevant = match descriptor_use(number, &registers.arguments()) {
            Some((Use::Write, libc::STDOUT_FILENO | libc::STDERR_FILENO)) => false,
            Some(_) => true,
            None => syscalls::has_class(number, FILES) && file_calls::is_relevant(thread, registers),
        };
        let response = is_relevant.then(|| file_calls::ask(harness, thread, registers));
        [Ruling::Hold, Ruling::Skip]
            .into_iter()
            .find(|ruling| response == Some(Some(*ruling as u8)))
            .unwrap_or(Ruling::Proceed)
    }
}
