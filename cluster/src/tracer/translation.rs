//! What a tracer shows a node in place of the namespaces that the machine refuses.
//!
//! Read next: `addresses` for the network, `paths` for private directories.

use super::addresses;
use super::calls::Call;
use super::paths::{self, PathMap};
use crate::kernel::trace::Tracee;
use crate::network::Router;
use crate::syscalls::sys;
use nix::errno::Errno;

/// The size of each field of `struct utsname`. The host name is the second.
const NAME_BYTES: usize = 65;

/// The default changes nothing.
#[derive(Debug, Clone, Default)]
pub struct Translation {
    pub router: Option<Router>,
    pub paths: PathMap,
    pub host_name: Option<String>,
}

impl Translation {
    /// For a node with namespaces. It needs its host name from a tracer only in Podman.
    pub fn in_sandbox(node: &str) -> Translation {
        Translation {
            host_name: crate::sandbox::refuses_host_names().then(|| node.to_owned()),
            ..Translation::default()
        }
    }

    pub fn is_needed(&self) -> bool {
        self.router.is_some() || self.paths.changes_paths() || self.host_name.is_some()
    }

    /// The calls at which a program has to stop.
    pub(super) fn calls(&self) -> Vec<Call> {
        let mut calls = Vec::new();
        if self.router.is_some() {
            calls.extend(addresses::calls());
        }
        if self.paths.changes_paths() {
            calls.extend(paths::calls());
        }
        if self.paths.copies.is_some() {
            calls.extend(paths::descriptor_calls());
            // A router has these too, but not every program has a router.
            calls
                .extend([sys::bind, sys::connect, sys::io_uring_setup].map(|number| Call::work(number, &[])));
        }
        if self.host_name.is_some() {
            calls.push(Call::work(sys::uname, &[]));
        }
        calls
    }
}

/// Corrects the result of `uname`, which is at `pointer`.
pub fn show_host_name(thread: Tracee, pointer: u64, name: &str) -> Result<(), Errno> {
    let mut field = [0; NAME_BYTES];
    let length = name.len().min(NAME_BYTES - 1);
    field[..length].copy_from_slice(&name.as_bytes()[..length]);
    thread.write_bytes(pointer + NAME_BYTES as u64, &field)
}
