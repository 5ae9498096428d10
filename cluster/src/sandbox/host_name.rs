//! The host name of a node that sees the machine's files, and the names of all nodes in its `/etc/hosts`.

use super::private::{bind, mount_memory};
use crate::threads::on_new_thread;
use nix::mount::{MntFlags, umount2};
use nix::sched::{CloneFlags, unshare};
use nix::unistd::sethostname;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};

/// Covered by a file system in memory while the new files are written.
const SCRATCH: &str = "/tmp";

const HOSTS: &str = "/etc/hosts";

/// The name of a node, and its versions of the files about names.
#[derive(Debug, Clone, Default)]
pub struct HostName {
    pub name: String,
    /// Paths below `/etc`, each with its content.
    pub files: Vec<(PathBuf, String)>,
}

impl HostName {
    /// The files as the node sees them. A file that the machine lacks is skipped.
    pub fn contents(&self) -> impl Iterator<Item = (&Path, String)> {
        self.files
            .iter()
            .filter(|(path, _)| path.is_file())
            .map(|(path, own)| {
                let mut content = own.clone();
                if path == Path::new(HOSTS) {
                    // The machine's names stay valid. The first line with a name takes precedence. Nodes have no `::1`, and
                    // many servers bind every address of `localhost`.
                    let machine = fs::read(path).unwrap_or_default();
                    let is_usable = |line: &&str| line.split_ascii_whitespace().next() != Some("::1");
                    content.extend(
                        String::from_utf8_lossy(&machine)
                            .split_inclusive('\n')
                            .filter(is_usable),
                    );
                }
                (path.as_path(), content)
            })
    }

    /// Mounts the files over the machine's files, for the calling thread.
    pub(super) fn mount_files(&self) -> io::Result<()> {
        let scratch = fs::canonicalize(SCRATCH)?;
        mount_memory(&scratch, "mode=755")?;
        for (number, (path, content)) in self.contents().enumerate() {
            let copy = scratch.join(number.to_string());
            fs::write(&copy, content)?;
            bind(&copy, path)?;
        }
        Ok(umount2(&scratch, MntFlags::MNT_DETACH)?)
    }
}

/// Whether this process is in a sandbox in which `sethostname` is refused, as in Podman.
pub fn refuses_host_names() -> bool {
    super::is_inside()
        && on_new_thread(|| {
            unshare(CloneFlags::CLONE_NEWUTS)?;
            Ok(sethostname("trial")?)
        })
        .is_err()
}
