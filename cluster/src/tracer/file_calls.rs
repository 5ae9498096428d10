//! The system calls of x86-64 that name a file, and their way from a tracer to the harness.
//!
//! A tracer reports each such call before the kernel executes it, and a thread of the harness decides whether the call
//! may proceed. The tracer cannot decide that itself, because it cannot allocate.

use crate::kernel::trace::{Tracee, request_channel};
use nix::libc;
use nix::sys::uio::{RemoteIoVec, process_vm_readv};
use nix::unistd::Pid;
use std::ffi::{CStr, OsString};
use std::io::{self, IoSliceMut, Read, Write};
use std::os::unix::ffi::OsStringExt;
use std::os::unix::net::UnixStream;
use std::path::PathBuf;

pub const OPEN: u32 = 2;
pub const CONNECT: u32 = 42;
pub const OPENAT: u32 = 257;

type Decode = fn(&Report) -> Option<Request>;

/// The number, the name and the meaning of each call.
pub const FILE_CALLS: [(u32, &str, Decode); 28] = {
    use Effect::{Connect, Create, Modify, Open, Remove};
    use Request::{Access, Link, Rename, Symlink, Trace};
    const CREAT: i32 = libc::O_WRONLY | libc::O_CREAT | libc::O_TRUNC;
    [
        (OPEN, "open", |call| {
            Some(open(call.plain(0)?, call.arguments[1] as i32))
        }),
        (CONNECT, "connect", |call| {
            Some(Access(call.socket_name()?, Connect))
        }),
        (49, "bind", |call| Some(Access(call.socket_name()?, Create))),
        (76, "truncate", |call| Some(Access(call.plain(0)?, Modify))),
        (82, "rename", |call| Some(Rename(call.plain(0)?, call.plain(1)?))),
        (83, "mkdir", |call| Some(Access(call.plain(0)?, Create))),
        (84, "rmdir", |call| Some(Access(call.plain(0)?, Remove))),
        (85, "creat", |call| Some(Access(call.plain(0)?, Open(CREAT)))),
        (86, "link", |call| Some(Link(call.plain(0)?, call.plain(1)?))),
        (87, "unlink", |call| Some(Access(call.plain(0)?, Remove))),
        (88, "symlink", |call| {
            Some(Symlink(call.plain(0)?.path, call.plain(1)?))
        }),
        (90, "chmod", |call| Some(Access(call.plain(0)?, Modify))),
        (101, "ptrace", |_| Some(Trace)),
        (132, "utime", |call| Some(Access(call.plain(0)?, Modify))),
        (133, "mknod", |call| Some(Access(call.plain(0)?, Create))),
        (235, "utimes", |call| Some(Access(call.plain(0)?, Modify))),
        (OPENAT, "openat", |call| {
            Some(open(call.at(0)?, call.arguments[2] as i32))
        }),
        (258, "mkdirat", |call| Some(Access(call.at(0)?, Create))),
        (259, "mknodat", |call| Some(Access(call.at(0)?, Create))),
        (261, "futimesat", |call| Some(Access(call.at(0)?, Modify))),
        (263, "unlinkat", |call| Some(Access(call.at(0)?, Remove))),
        (264, "renameat", |call| Some(Rename(call.at(0)?, call.at(2)?))),
        (265, "linkat", |call| Some(Link(call.at(0)?, call.at(2)?))),
        (266, "symlinkat", |call| {
            Some(Symlink(call.plain(0)?.path, call.at(1)?))
        }),
        (268, "fchmodat", |call| Some(Access(call.at(0)?, Modify))),
        (280, "utimensat", |call| Some(Access(call.at(0)?, Modify))),
        (316, "renameat2", |call| Some(Rename(call.at(0)?, call.at(2)?))),
        (437, "openat2", |call| {
            Some(open(
                call.at(0)?,
                i32::from_ne_bytes(call.bytes(call.arguments[2])?),
            ))
        }),
    ]
};

const WRITING_FLAGS: i32 = libc::O_WRONLY | libc::O_RDWR | libc::O_CREAT | libc::O_TRUNC;

fn open(name: Name, flags: i32) -> Request {
    match flags & WRITING_FLAGS {
        0 => Request::Access(name, Effect::Read),
        _ => Request::Access(name, Effect::Open(flags)),
    }
}

/// The response to a reported call.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Decision {
    /// The thread stays stopped.
    Hold,
    Proceed,
    /// The call fails, as on a read-only file system.
    Deny,
}

/// Returns a socket for [`report`]. Until the socket is closed, a thread lets `decide` respond to each call.
pub fn serve(mut decide: impl FnMut(Tracee, Request) -> Decision + Send + 'static) -> io::Result<UnixStream> {
    let (mut socket, tracer_end) = request_channel()?;
    std::thread::Builder::new()
        .name("file calls".to_owned())
        .spawn(move || {
            while let Some(report) = Report::receive(&socket) {
                let response = report
                    .request()
                    .map_or(Decision::Proceed, |request| decide(report.thread, request));
                // If the tracer has exited, the next read ends the loop.
                let _ = socket.write_all(&[response as u8]);
            }
        })?;
    Ok(tracer_end)
}

/// Waits until the harness has seen the thread's call, and returns whether the thread may go on. Does not allocate.
pub fn report(mut harness: &UnixStream, thread: Tracee) -> bool {
    let Ok(mut registers) = thread.registers() else {
        return true;
    };
    let arguments = registers.arguments();
    let is_relevant = match registers.call as u32 {
        OPENAT if arguments[2] as i32 & WRITING_FLAGS == 0 => !names_no_state(thread, arguments[1]),
        CONNECT => thread
            .read(arguments[1])
            .is_ok_and(|start| i32::from(start as u16) == libc::AF_UNIX),
        call => FILE_CALLS.iter().any(|(number, ..)| *number == call),
    };
    if !is_relevant {
        return true;
    }
    let mut words = [thread.id().as_raw() as u64, registers.call, 0, 0, 0, 0, 0, 0];
    words[2..].copy_from_slice(&arguments);
    let mut response = [0];
    let sent = harness.write_all(words.map(u64::to_ne_bytes).as_flattened());
    if sent.and_then(|()| harness.read_exact(&mut response)).is_err() {
        return true;
    }
    if response == [Decision::Deny as u8] {
        (registers.call, registers.result) = (u64::MAX, -libc::EROFS as u64);
        return thread.set_registers(registers).is_ok();
    }
    response == [Decision::Proceed as u8]
}

/// Whether the path at this address is certainly no file with state. Runtimes open hundreds of those while they load.
fn names_no_state(thread: Tracee, address: u64) -> bool {
    let mut bytes = [0; 256];
    let remote = [RemoteIoVec {
        base: address as usize,
        len: bytes.len(),
    }];
    let length = process_vm_readv(thread.id(), &mut [IoSliceMut::new(&mut bytes)], &remote).unwrap_or(0);
    let path = CStr::from_bytes_until_nul(&bytes[..length]).map(CStr::to_str);
    let Ok(Ok(path)) = path else {
        return false;
    };
    path == "."
        || ["/usr/lib", "/lib/", "/sys/", "/proc/", "/etc/"]
            .iter()
            .any(|start| path.starts_with(start))
        || [".pyc", ".so", ".class"].iter().any(|end| path.ends_with(end))
}

/// A call at which a thread is stopped.
pub struct Report {
    thread: Tracee,
    number: u64,
    arguments: [u64; 6],
}

/// A path as a program has passed it.
pub struct Name {
    /// The descriptor of the directory at which a relative path begins, or `AT_FDCWD`.
    pub directory: i32,
    pub path: PathBuf,
}

pub enum Request {
    Access(Name, Effect),
    Link(Name, Name),
    Symlink(PathBuf, Name),
    Rename(Name, Name),
    /// The program wants to trace another program, which cannot have a second tracer.
    Trace,
}

/// The effect of a call on one path.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Effect {
    Read,
    /// To a Unix socket.
    Connect,
    /// With these flags.
    Open(i32),
    Modify,
    /// Fails if the path exists.
    Create,
    Remove,
    Replace,
}

impl Effect {
    pub fn follows_link(self) -> bool {
        matches!(
            self,
            Effect::Read | Effect::Connect | Effect::Open(_) | Effect::Modify
        )
    }

    pub fn may_create(self) -> bool {
        matches!(self, Effect::Create | Effect::Replace) || self.opens_with(libc::O_CREAT)
    }

    pub fn opens_with(self, wanted: i32) -> bool {
        matches!(self, Effect::Open(flags) if flags & wanted == wanted)
    }
}

impl Report {
    /// `None` once the tracer has exited.
    fn receive(mut tracer: &UnixStream) -> Option<Report> {
        let mut words = [[0; 8]; 8];
        tracer.read_exact(words.as_flattened_mut()).ok()?;
        let [thread, number, arguments @ ..] = words.map(u64::from_ne_bytes);
        let thread = Tracee::new(Pid::from_raw(thread as i32));
        Some(Report {
            thread,
            number,
            arguments,
        })
    }

    /// `None` if the call names no file, or the thread has been killed.
    fn request(&self) -> Option<Request> {
        let (.., decode) = FILE_CALLS
            .iter()
            .find(|(number, ..)| u64::from(*number) == self.number)?;
        decode(self)
    }

    /// The path in this argument.
    fn plain(&self, index: usize) -> Option<Name> {
        let path = self.path(self.arguments[index], libc::PATH_MAX as usize)?;
        Some(Name {
            directory: libc::AT_FDCWD,
            path,
        })
    }

    /// The directory in this argument, and the path in the next.
    fn at(&self, index: usize) -> Option<Name> {
        Some(Name {
            directory: self.arguments[index] as i32,
            ..self.plain(index + 1)?
        })
    }

    fn socket_name(&self) -> Option<Name> {
        let [_, address, length, ..] = self.arguments;
        self.bytes(address)
            .filter(|family| i32::from(u16::from_ne_bytes(*family)) == libc::AF_UNIX)?;
        let path = self.path(address + 2, usize::from(length as u8).checked_sub(2)?)?;
        Some(Name {
            directory: libc::AT_FDCWD,
            path,
        })
    }

    fn path(&self, address: u64, bytes_max: usize) -> Option<PathBuf> {
        // An aligned block does not reach into the next page, which may be unmapped.
        const BLOCK: usize = 256;
        let mut path = Vec::new();
        while path.len() < bytes_max && !path.contains(&0) {
            let next = address + path.len() as u64;
            let skipped = next % BLOCK as u64;
            path.extend_from_slice(&self.bytes::<BLOCK>(next - skipped)?[skipped as usize..]);
        }
        path.truncate(memchr::memchr(0, &path).unwrap_or(bytes_max).min(bytes_max));
        Some(OsString::from_vec(path).into())
    }

    fn bytes<const COUNT: usize>(&self, address: u64) -> Option<[u8; COUNT]> {
        let (mut bytes, base) = ([0; COUNT], address as usize);
        let remote = [RemoteIoVec { base, len: COUNT }];
        process_vm_readv(self.thread.id(), &mut [IoSliceMut::new(&mut bytes)], &remote).ok()?;
        Some(bytes)
    }
}
