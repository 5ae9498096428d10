//! The system call in which a thread sleeps. It shows what can wake the thread.

use crate::syscalls::sys;
use nix::libc;
use std::os::fd::RawFd;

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
        let call: u32 = words.next()?.parse().ok()?;
        let mut argument =
            |skipped| Some(u64::from_str_radix(words.nth(skipped)?.get(2..)?, 16).ok()? as i32);
        let first = argument(0)?;
        Some(match call {
            sys::read | sys::recvfrom => Wait::Input(first),
            sys::epoll_wait | sys::epoll_pwait if argument(2)? < 0 => Wait::Input(first),
            sys::futex if argument(0)? & libc::FUTEX_PRIVATE_FLAG != 0 => Wait::Sibling,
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
            (sys::read, "0x1a 0x7f00 0x40 0x0", Wait::Input(26)),
            (sys::epoll_pwait, "0x3 0x7f00 0x6 0xffffffff", Wait::Input(3)),
            (sys::epoll_pwait, "0x3 0x7f00 0x6 0x10d", Wait::Other),
            (sys::futex, "0x7f00 0x89 0x1 0x0", Wait::Sibling),
            (sys::futex, "0x7f00 0x9 0x1 0x0", Wait::Other),
            (sys::write, "0x1 0x7f00 0x40 0x0", Wait::Other),
        ] {
            let text = format!("{call} {arguments} 0x0 0x0 0x7ffe 0x7f01\n");
            assert_eq!(Wait::parse(text.as_bytes()), Some(wait), "{text}");
        }
    }
}
