//! The system call in which a thread of the harness sleeps. It shows what can wake the thread.

use nix::libc::{self, c_long};
use std::os::fd::RawFd;

/// Other architectures have only `epoll_pwait`.
#[cfg(target_arch = "x86_64")]
const EPOLL_WAIT: c_long = libc::SYS_epoll_wait;
#[cfg(not(target_arch = "x86_64"))]
const EPOLL_WAIT: c_long = libc::SYS_epoll_pwait;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Wait {
    /// The thread waits until this descriptor is readable.
    Input(RawFd),
    /// The thread waits for another thread of its process, or for a timeout.
    Sibling,
    Other,
}

impl Wait {
    /// Parses the file `syscall` of a thread.
    pub fn parse(text: &[u8]) -> Option<Wait> {
        let mut words = str::from_utf8(text).ok()?.split(' ');
        let call: c_long = words.next()?.parse().ok()?;
        let mut argument =
            |skipped| Some(u64::from_str_radix(words.nth(skipped)?.get(2..)?, 16).ok()? as i32);
        let first = argument(0)?;
        Some(match call {
            libc::SYS_read | libc::SYS_recvfrom => Wait::Input(first),
            EPOLL_WAIT if argument(2)? < 0 => Wait::Input(first),
            libc::SYS_futex if argument(0)? & libc::FUTEX_PRIVATE_FLAG != 0 => Wait::Sibling,
            _ => Wait::Other,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_wait_that_can_end_in_another_way_is_not_classified() {
        for (call, arguments, wait) in [
            (libc::SYS_read, "0x1a 0x7f00 0x40 0x0", Wait::Input(26)),
            (EPOLL_WAIT, "0x3 0x7f00 0x6 0xffffffff", Wait::Input(3)),
            (EPOLL_WAIT, "0x3 0x7f00 0x6 0x10d", Wait::Other),
            (libc::SYS_futex, "0x7f00 0x89 0x1 0x0", Wait::Sibling),
            (libc::SYS_futex, "0x7f00 0x9 0x1 0x0", Wait::Other),
            (libc::SYS_write, "0x1 0x7f00 0x40 0x0", Wait::Other),
        ] {
            let text = format!("{call} {arguments} 0x0 0x0 0x7ffe 0x7f01\n");
            assert_eq!(Wait::parse(text.as_bytes()), Some(wait), "{text}");
        }
    }
}
