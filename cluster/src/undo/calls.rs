//! The system calls of x86-64 that name a file, and their way from a tracer to the undo log.

use crate::kernel::trace::Tracee;
use nix::libc;
use nix::sys::uio::{RemoteIoVec, process_vm_readv};
use nix::unistd::Pid;
use std::ffi::{CStr, OsString};
use std::io::{IoSliceMut, Read, Write};
use std::os::unix::ffi::OsStringExt;
use std::os::unix::net::UnixStream;
use std::path::PathBuf;

/// The calls of [`Report::request`].
pub const NUMBERS: [u32; 25] = [
    2, 49, 76, 82, 83, 84, 85, 86, 87, 88, 101, 132, 133, 235, 257, 258, 259, 261, 263, 264, 265, 266, 280,
    316, 437,
];

const WRITING_FLAGS: i32 = libc::O_WRONLY | libc::O_RDWR | libc::O_CREAT | libc::O_TRUNC;

/// Waits until the undo log has seen the thread's call, and returns whether the call may proceed. Does not allocate.
pub fn report(mut undo_log: &UnixStream, thread: Tracee) -> bool {
    let Ok(registers) = thread.registers() else {
        return true;
    };
    let arguments = registers.arguments();
    let is_read = registers.call == 257 && arguments[2] as i32 & WRITING_FLAGS == 0;
    if !NUMBERS.contains(&(registers.call as u32)) || is_read && names_no_state(thread, arguments[1]) {
        return true;
    }
    let mut words = [thread.id().as_raw() as u64, registers.call, 0, 0, 0, 0, 0, 0];
    words[2..].copy_from_slice(&arguments);
    let mut response = [0];
    let sent = undo_log.write_all(words.map(u64::to_ne_bytes).as_flattened());
    sent.and_then(|()| undo_log.read_exact(&mut response)).is_err() || response != [0]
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
        || ["/usr/lib", "/lib/", "/sys/"]
            .iter()
            .any(|start| path.starts_with(start))
        || [".pyc", ".so", ".class"].iter().any(|end| path.ends_with(end))
}

/// A call at which a thread is stopped.
pub struct Report {
    pub thread: Tracee,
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
    Read(Name),
    Change(Name, Effect),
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
        matches!(self, Effect::Read | Effect::Open(_) | Effect::Modify)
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
    pub fn receive(mut tracer: &UnixStream) -> Option<Report> {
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
    pub fn request(&self) -> Option<Request> {
        use Effect::{Create, Modify, Remove};
        use Request::{Change, Link, Rename, Symlink};
        let arguments = self.arguments;
        let name = |directory, address| {
            let path = self.path(address, libc::PATH_MAX as usize)?;
            Some(Name { directory, path })
        };
        let plain = |index: usize| name(libc::AT_FDCWD, arguments[index]);
        let at = |index: usize| name(arguments[index] as i32, arguments[index + 1]);
        let open = |name, flags: i32| match flags & WRITING_FLAGS {
            0 => Request::Read(name),
            _ => Change(name, Effect::Open(flags)),
        };
        Some(match self.number {
            2 => open(plain(0)?, arguments[1] as i32),
            85 => open(plain(0)?, libc::O_WRONLY | libc::O_CREAT | libc::O_TRUNC), // creat
            257 => open(at(0)?, arguments[2] as i32),
            437 => open(at(0)?, i32::from_ne_bytes(self.bytes(arguments[2])?)), // openat2
            76 | 132 | 235 => Change(plain(0)?, Modify),                        // truncate, utime, utimes
            261 | 280 => Change(at(0)?, Modify),                                // futimesat, utimensat
            83 | 133 => Change(plain(0)?, Create),                              // mkdir, mknod
            258 | 259 => Change(at(0)?, Create),
            84 | 87 => Change(plain(0)?, Remove), // rmdir, unlink
            263 => Change(at(0)?, Remove),
            82 => Rename(plain(0)?, plain(1)?),
            264 | 316 => Rename(at(0)?, at(2)?),
            86 => Link(plain(0)?, plain(1)?),
            265 => Link(at(0)?, at(2)?),
            88 => Symlink(plain(0)?.path, plain(1)?),
            266 => Symlink(plain(0)?.path, at(1)?),
            49 => Change(self.socket_name()?, Create), // bind
            101 => Request::Trace,
            _ => return None,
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
