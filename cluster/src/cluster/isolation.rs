//! What separates a node from the others, besides its network and its disk: its processes, its
//! shared memory and its temporary files.
//!
//! In the sandbox, [namespaces](crate::sandbox) do this. Elsewhere, a node has only a directory for
//! temporary files, and its processes carry a mark.

use super::node::{Node, clear_dir};
use super::{ClusterSpec, StartError, on_host};
use crate::error::{Error, failure};
use crate::kernel::UserMaps;
use crate::network::Network;
use crate::process::{self, End, Exit, Isolation};
use crate::reaper::TemporaryFolder;
use crate::sandbox::{self, Files, Namespaces, Needs, Root};
use crate::system::{CommandLine, Image, NodeRecipe};
use nix::unistd::geteuid;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

/// What programs write that may not change to another user.
const CHANGES_OF_USER: [&str; 5] = ["chown", "setuid", "setgid", "setgroups", "setresuid"];

/// Where nodes in the sandbox have their temporary files.
const TMP: &str = "/tmp";

/// The directory that a node gets in `TMPDIR`.
#[derive(Debug)]
pub enum TempDir {
    /// None: the node uses its own `/tmp` by default.
    Unset,
    /// The node's own `/tmp`, in place of the `TMPDIR` that the harness itself has.
    Private,
    /// A directory on the host.
    Host(TemporaryFolder),
}

impl TempDir {
    /// The value of `TMPDIR`, as the node sees it.
    pub fn path(&self) -> Option<&Path> {
        match self {
            TempDir::Unset => None,
            TempDir::Private => Some(Path::new(TMP)),
            TempDir::Host(folder) => Some(&folder.0),
        }
    }
}

/// Isolates the node with this number, from 1. `commands` are all commands that it will run, and `root` its
/// file system if it runs in the image of its `recipe`.
pub fn isolate(
    spec: &ClusterSpec,
    recipe: &NodeRecipe,
    dir: &Path,
    network: &Network,
    number: usize,
    commands: &[&CommandLine],
    root: Option<&Root>,
) -> Result<(Isolation, TempDir), Error> {
    let node = &spec.nodes[number - 1];
    if let Some(host) = on_host::connection(network, node) {
        return Ok((Isolation::Host(Arc::clone(host)), TempDir::Unset));
    }
    let Some(namespace) = network.shared_namespace(node) else {
        refuse_other_user(spec)?;
        let reaper = super::require_reaper()?;
        let folder = reaper.temporary_folder(node).map_err(Error::directory(dir))?;
        return Ok((Isolation::Mark(reaper.mark(node).into()), TempDir::Host(folder)));
    };
    let files = match root {
        Some(root) => Files::Image(root.clone()),
        None => Files::Machine(needs(spec, dir, commands)),
    };
    let user = match &recipe.image {
        Some(image) => maps_of_image_user(image),
        None => recipe.user.as_deref().map(maps_of_user).transpose()?,
    };
    let namespaces = Namespaces::new(number, spec.nodes.len(), namespace, &files, user);
    let namespaces = namespaces.map_err(|missing| Error::lacking(format_args!("isolate {node}"), missing))?;
    let temp_dir = match std::env::var_os("TMPDIR") {
        Some(_) if recipe.image.is_none() => TempDir::Private,
        _ => TempDir::Unset,
    };
    Ok((Isolation::Namespaces(Arc::new(namespaces)), temp_dir))
}

/// The id maps with which the programs of an image are its user. Root needs none: in the sandbox, everybody
/// is root.
fn maps_of_image_user(image: &Image) -> Option<UserMaps> {
    let ids = (image.user.user, image.user.group);
    (ids != (0, 0)).then(|| UserMaps::new(ids))
}

/// The id maps with which a node's programs are this user.
fn maps_of_user(name: &str) -> Result<UserMaps, Error> {
    let failed = |reason: String| failure!("cannot run the nodes as {name}: {reason}");
    match sandbox::maps_of_user(name) {
        Ok(Some(maps)) => Ok(maps),
        Ok(None) => Err(failed(
            "this machine has no such user; install the server, or name another one in `user` of [node], such as nobody"
                .to_owned(),
        )),
        Err(error) => Err(failed(error.to_string())),
    }
}

/// Refuses `user` where only the sandbox could provide it. An ordinary user needs none: the nodes do
/// not run as root then.
fn refuse_other_user(spec: &ClusterSpec) -> Result<(), Error> {
    match &spec.system.node.user {
        Some(user) if geteuid().is_root() => Err(failure!(
            "cannot run the nodes as {user}: without the sandbox, nodes run as the user who runs the harness, which is \
             root; run the harness as an ordinary user, or with --network switch"
        )),
        _ => Ok(()),
    }
}

impl Node {
    /// Empties the node's `/tmp` and `/dev/shm`, as a power failure does. The node must be down.
    /// `command` is the one that it will start with.
    pub fn lose_memory(&self, spec: &ClusterSpec, command: &CommandLine) -> io::Result<()> {
        let surroundings = self.surroundings();
        match (&surroundings.isolation, &self.temp_dir) {
            (Isolation::Namespaces(namespaces), _) => {
                let files = match &surroundings.root {
                    Some(root) => Files::Image(root.clone()),
                    None => Files::Machine(self.needs(spec, command)),
                };
                namespaces.lose_memory(&files)
            }
            (_, TempDir::Host(folder)) => clear_dir(&folder.0),
            _ => Ok(()),
        }
    }

    /// The error for a node that exited before it was ready. Adds a hint if the node did not find a
    /// file that exists only in the host's `/tmp` or `/dev/shm`.
    pub fn exit_error(&self, spec: &ClusterSpec, exit: &Exit, after: Duration) -> StartError {
        let (companion, exit) = self.lock().cause_of(exit);
        let mut stderr = exit.stderr.clone();
        let surroundings = self.surroundings();
        if let Isolation::Namespaces(_) = surroundings.isolation
            && surroundings.root.is_none()
            && let Some(path) = sandbox::hidden_path(&stderr, &self.needs(spec, &self.programs().command))
        {
            let path = path.display();
            let dir = match path.to_string().starts_with(TMP) {
                true => TMP,
                false => sandbox::SHARED_MEMORY,
            };
            stderr.push(format!(
                "[harness] {path} exists on this machine, but each node has its own {dir}; to share the file, name it \
                 in `command` or `env` of the descriptor"
            ));
        }
        if let Some(image) = &spec.system.node.image
            && image.user.user == 0
            && !sandbox::has_other_users()
            && stderr
                .iter()
                .any(|line| CHANGES_OF_USER.iter().any(|sign| line.contains(sign)))
        {
            stderr.push(
                "[harness] the image may want to change to another user; name that user in `user` of [node], or install \
                 `newuidmap` (apt-get install uidmap) and list a range of ids for yourself in /etc/subuid and /etc/subgid"
                    .to_owned(),
            );
        }
        StartError::Exited {
            node: self.name.clone(),
            companion,
            status: match exit.end {
                End::Seen => process::describe_status(exit.status),
                _ => exit.describe(),
            },
            after,
            stderr,
        }
    }

    fn needs(&self, spec: &ClusterSpec, command: &CommandLine) -> Needs {
        // Those of all versions: an upgrade keeps the node's /tmp.
        let commands = self.commands().chain([command]);
        needs(spec, &self.dir, &commands.collect::<Vec<_>>())
    }
}

/// Determines which entries of the host's `/tmp` and `/dev/shm` a node needs: those that its
/// commands and their environment mention.
fn needs(spec: &ClusterSpec, dir: &Path, commands: &[&CommandLine]) -> Needs {
    let mut texts: Vec<String> = [dir, &spec.harness]
        .map(|path| path.to_string_lossy().into_owned())
        .into();
    if !spec.system.dir.is_empty() {
        texts.push(spec.system.dir.clone());
    }
    for command in commands {
        texts.extend(command.argv.iter().cloned());
        // An inherited TMPDIR is the harness's own, not the node's.
        let is_relevant = |name: &str| name != "TMPDIR" || command.env.contains_key(name);
        let variables = process::environment(command).filter(|(name, _)| is_relevant(name));
        texts.extend(variables.map(|(_, value)| value));
    }
    Needs {
        texts,
        folder: PathBuf::from(&spec.system.dir),
        has_user: spec.system.node.user.is_some(),
    }
}
