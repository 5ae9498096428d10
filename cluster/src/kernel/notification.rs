//! Lets a thread decide about the system calls of other processes, without ptrace (`seccomp_unotify(2)`).

use super::trace::Tracee;
use super::tracing::add_filter;
use nix::errno::Errno;
use nix::libc::{self, c_long};
use nix::unistd::Pid;
use std::os::fd::{AsRawFd, FromRawFd, OwnedFd, RawFd};
use std::os::unix::net::UnixStream;

const RECEIVE: c_long = 0xc050_2100;
const SEND: c_long = 0xc018_2101;

/// Receives the notifications of one filter.
pub struct Listener(pub OwnedFd);

/// Whether a notified call can proceed, which needs Linux 5.5. A machine can also have used the only listener itself.
pub fn is_available() -> bool {
    let allow = [libc::sock_filter {
        code: libc::BPF_RET as u16,
        jt: 0,
        jf: 0,
        k: libc::SECCOMP_RET_ALLOW,
    }];
    // The filter ends with its thread.
    let trial = move || Listener::of_new_filter(&allow)?.send(0, true);
    std::thread::spawn(trial)
        .join()
        .is_ok_and(|sent| sent == Err(Errno::ENOENT))
}

impl Listener {
    /// Adds a filter to the calling thread. Does not allocate.
    pub fn of_new_filter(filter: &[libc::sock_filter]) -> Result<Listener, Errno> {
        let flags = libc::SECCOMP_FILTER_FLAG_NEW_LISTENER;
        // From Linux 5.19 on, most signals need not interrupt a call.
        let number = add_filter(filter, flags | libc::SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV)
            .or_else(|_| add_filter(filter, flags))?;
        // SAFETY: the kernel has just opened it for us.
        Ok(Listener(unsafe { OwnedFd::from_raw_fd(number as RawFd) }))
    }

    /// Sends the listener to [`super::trace::receive_byte`]. The wrapper in nix allocates.
    pub fn pass_to(self, channel: &UnixStream) -> Result<(), Errno> {
        #[repr(C)]
        struct Rights(libc::cmsghdr, RawFd);
        let mut byte = 0_u8;
        let mut buffer = libc::iovec {
            iov_base: (&raw mut byte).cast(),
            iov_len: 1,
        };
        // SAFETY: all-zero bytes are valid for both structs, which hold only integers and pointers.
        let (mut message, mut rights): (libc::msghdr, Rights) = unsafe { std::mem::zeroed() };
        rights.0.cmsg_len = (size_of::<libc::cmsghdr>() + size_of::<RawFd>()) as _;
        rights.0.cmsg_level = libc::SOL_SOCKET;
        rights.0.cmsg_type = libc::SCM_RIGHTS;
        rights.1 = self.0.as_raw_fd();
        message.msg_iov = &raw mut buffer;
        message.msg_iovlen = 1;
        message.msg_control = (&raw mut rights).cast();
        message.msg_controllen = size_of::<Rights>() as _;
        // SAFETY: the message points to live buffers, and has their sizes.
        Errno::result(unsafe { libc::sendmsg(channel.as_raw_fd(), &raw const message, libc::MSG_NOSIGNAL) })
            .map(drop)
    }

    /// Lets the next call proceed, or fail as on a read-only file system. `allows` gets its thread, number and arguments.
    pub fn respond(&self, allows: impl FnOnce(Tracee, u32, [u64; 6]) -> bool) -> Result<(), Errno> {
        // SAFETY: all-zero bytes are valid for the struct, which holds only integers.
        let mut call: libc::seccomp_notif = unsafe { std::mem::zeroed() };
        // SAFETY: the request stores this struct at the pointer.
        Errno::result(unsafe {
            libc::syscall(
                libc::SYS_ioctl,
                c_long::from(self.0.as_raw_fd()),
                RECEIVE,
                &raw mut call,
            )
        })?;
        let thread = Tracee::new(Pid::from_raw(call.pid as i32));
        self.send(call.id, allows(thread, call.data.nr as u32, call.data.args))
    }

    fn send(&self, id: u64, may_proceed: bool) -> Result<(), Errno> {
        let (error, flags) = if may_proceed {
            (0, libc::SECCOMP_USER_NOTIF_FLAG_CONTINUE as u32)
        } else {
            (-libc::EROFS, 0)
        };
        let response = libc::seccomp_notif_resp {
            id,
            val: 0,
            error,
            flags,
        };
        // SAFETY: the request reads this struct at the pointer.
        Errno::result(unsafe {
            libc::syscall(
                libc::SYS_ioctl,
                c_long::from(self.0.as_raw_fd()),
                SEND,
                &raw const response,
            )
        })
        .map(drop)
    }
}
