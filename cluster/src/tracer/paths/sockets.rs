//! Decides which Unix socket a client program, a probe or a hook reaches. Nothing here allocates.
//!
//! Each node has its own `/tmp`, so several nodes may listen on one path. The program's [tag](crate::kernel::trace::Tracee::tag)
//! is the number of the node that it addresses.

use super::super::buffer::Buffer;
use super::super::table::{insert, table};
use super::map::Replacement;
use nix::errno::Errno;
use nix::unistd::{AccessFlags, access};
use std::hash::{DefaultHasher, Hasher};

/// The bit in the tag of a probe. A probe must not take the user's own server for a node that is ready.
pub const PROBE_TAG: u16 = 1 << 15;

/// Where one node has its sockets.
#[derive(Debug, Clone)]
pub struct NodeSockets {
    pub places: Vec<Replacement>,
    /// The words of the node's commands.
    pub texts: Vec<String>,
}

impl NodeSockets {
    /// Stores the real path for a private path. Returns whether that file exists.
    fn locate(&self, path: &[u8], real: &mut Buffer) -> Option<bool> {
        real.set(&self.places.iter().find_map(|place| place.real_path(path))?)
            .ok()?;
        Some(access(real.as_c_str(), AccessFlags::F_OK).is_ok())
    }

    fn names(&self, path: &[u8]) -> bool {
        self.texts
            .iter()
            .any(|text| text.as_bytes().windows(path.len()).any(|part| part == path))
    }
}

/// The hashes of the paths at which nodes have had a socket, each with the first such node. `None` stands for several nodes.
pub struct SocketOwners(Vec<(u64, Option<usize>)>);

impl SocketOwners {
    pub fn new() -> SocketOwners {
        SocketOwners(table())
    }

    /// Replaces a path that belongs to the nodes, and returns whether it has. A path that only one node uses leads to that
    /// node. Any other leads to the addressed node, even while that node has no socket.
    pub fn find(&mut self, nodes: &[NodeSockets], tag: u16, path: &mut Buffer) -> Result<bool, Errno> {
        let mut real = Buffer::EMPTY;
        let addressed = usize::from(tag & !PROBE_TAG).wrapping_sub(1);
        if nodes
            .get(addressed)
            .and_then(|node| node.locate(path, &mut real))
            .is_none()
        {
            return Ok(false);
        }
        let mut hasher = DefaultHasher::new();
        hasher.write(path);
        let hash = hasher.finish();
        for index in (0..nodes.len()).filter(|index| nodes[*index].locate(path, &mut real) == Some(true)) {
            match self.0.iter_mut().find(|(known, _)| *known == hash) {
                Some((_, owner)) => drop(owner.take_if(|first| *first != index)),
                None => insert(&mut self.0, (hash, Some(index))).ok_or(Errno::ENOMEM)?,
            }
        }
        let node = match self.0.iter().find(|(known, _)| *known == hash) {
            Some((_, Some(only))) if !(nodes[addressed].names(path) && nodes[*only].names(path)) => *only,
            None if tag & PROBE_TAG == 0 => return Ok(false),
            _ => addressed,
        };
        nodes[node].locate(path, &mut real);
        path.set(&[&real]).map(|()| true)
    }
}
