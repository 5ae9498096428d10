//! A node in a container image, in the sandbox. It sees the image, its volumes, the descriptor's directory and the
//! names of the other nodes. Each version of the system is a new container on the same volumes.

mod files;

use super::devices::Devices;
use super::{Machine, MachineSpec, NodeClock, NodeDisk, Paths, Sandboxed};
use crate::clock::Clock;
use crate::error::{Context, Error};
use crate::files::clear_dir;
use crate::kernel::UserMaps;
use crate::process::{OnExit, Process, ProcessSpec};
use crate::sandbox::{self, Files, Namespaces, Root};
use crate::threads::lock;
use descriptor::{CommandLine, Image, NodeRecipe, NodeVariables, host_files};
use files::{NodeFiles, fill_volumes};
use std::io;
use std::os::fd::OwnedFd;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

/// Parts of the errors with which `chown`, `setpriv`, `su-exec`, `gosu`, `runuser` and `chroot` fail to change to another
/// user.
const USER_CHANGE_ERRORS: [&str; 9] = [
    "chown",
    "setuid",
    "setgid",
    "setgroups",
    "setresuid",
    "setresgid",
    "failed switching to",
    "non-root users",
    "cannot change root directory",
];

/// Field order matters on drop: the disk is unmounted, the namespaces are closed, and then the files are
/// cleaned up.
#[derive(Debug)]
pub struct Container {
    number: usize,
    node_count: usize,
    paths: Paths,
    /// The ID of the user as which the programs start.
    user: u32,
    devices: Devices,
    network: Arc<OwnedFd>,
    /// The container of the current version. `None` until [`Machine::install`].
    current: Mutex<Option<(Arc<Namespaces>, Root)>>,
    files: Mutex<NodeFiles>,
}

impl Container {
    pub fn new(spec: &MachineSpec<'_>, sandboxed: Sandboxed) -> Result<Container, Error> {
        let (image, data) = (image(spec.recipe), spec.data());
        fill_volumes(image, &data).map_err(Error::directory(&data))?;
        Ok(Container {
            number: spec.number,
            node_count: spec.node_count,
            paths: spec.local_paths()?,
            user: image.user.user,
            devices: Devices::new(spec, sandboxed.clocks)?,
            network: sandboxed.network,
            current: Mutex::default(),
            files: Mutex::new(NodeFiles::new(spec.dir, &data)),
        })
    }

    fn data(&self) -> &Path {
        Path::new(&self.paths.data)
    }

    fn current(&self) -> (Arc<Namespaces>, Root) {
        lock(&self.current)
            .clone()
            .expect("`install` comes before the first start")
    }

    /// The root file system of a new container.
    fn root(&self, recipe: &NodeRecipe, variables: &NodeVariables<'_>) -> Root {
        let image = image(recipe);
        let mut directories = image.volumes(self.data());
        if !self.paths.descriptor.is_empty() {
            directories.push(Image::descriptor_directory(&self.paths.descriptor));
        }
        let certificates = self.data().with_file_name(descriptor::TLS_DIRECTORY);
        directories.extend(certificates.is_dir().then(|| Image::certificates(&certificates)));
        directories.extend(self.devices.clock.iter().flat_map(Clock::directories));
        let mut files = host_files(&variables.node.name, variables.hosts, &recipe.aliases);
        let own = recipe.files(variables).into_iter();
        files.extend(own.filter(|(path, _)| image.in_volume(path, self.data()).is_none()));
        Root {
            image: image.root.clone(),
            changes: lock(&self.files).next_changes(),
            directories,
            files,
            working_dir: image.working_dir.clone(),
            host_name: variables.node.name.clone(),
        }
    }
}

impl Machine for Container {
    fn paths(&self) -> &Paths {
        &self.paths
    }

    /// Files outside the volumes are written when the image is mounted.
    fn write_files(&self, recipe: &NodeRecipe, files: Vec<(PathBuf, String)>) -> Result<(), Error> {
        for (path, content) in files {
            if let Some((volume, below)) = image(recipe).in_volume(&path, self.data()) {
                let written = sandbox::write_in(&volume, &Path::new("/").join(below), &content);
                written.map_err(Error::directory(&path))?;
            }
        }
        Ok(())
    }

    fn clear_data(&self, recipe: &NodeRecipe) -> Result<(), Error> {
        let (image, data) = (image(recipe), self.data());
        // Keep the directories themselves, because they are mounted in the container.
        let cleared = image
            .volumes(data)
            .iter()
            .try_for_each(|volume| clear_dir(&volume.machine));
        cleared
            .and_then(|()| fill_volumes(image, data))
            .map_err(Error::directory(data))
    }

    fn install(
        &mut self,
        recipe: &NodeRecipe,
        variables: &NodeVariables<'_>,
        _: &[&CommandLine],
    ) -> Result<(), Error> {
        self.change_version(recipe, variables)
    }

    fn change_version(&self, recipe: &NodeRecipe, variables: &NodeVariables<'_>) -> Result<(), Error> {
        let root = self.root(recipe, variables);
        let user = &image(recipe).user;
        // Root needs no ID maps, because processes in the sandbox already run as root.
        let maps = Some((user.user, user.group))
            .filter(|ids| *ids != (0, 0))
            .map(UserMaps::new);
        let (network, files) = (Arc::clone(&self.network), Files::Image(root.clone()));
        let namespaces = Namespaces::new(self.number, self.node_count, network, &files, maps);
        let namespaces = namespaces.context(format_args!("cannot isolate {}", variables.node.name))?;
        *lock(&self.current) = Some((Arc::new(namespaces), root));
        Ok(())
    }

    fn spawn(&self, spec: &ProcessSpec<'_>, on_exit: OnExit) -> io::Result<Process> {
        self.devices.spawn(spec, &self.current().0, None, on_exit)
    }

    fn lose_memory(&self) -> io::Result<()> {
        let (namespaces, root) = self.current();
        namespaces.lose_memory(&Files::Image(root))
    }

    fn explain_exit(&self, output: &[String]) -> Option<String> {
        let changes_user = |line: &String| USER_CHANGE_ERRORS.iter().any(|error| line.contains(error));
        if !output.iter().any(changes_user) {
            return None;
        }
        let ids = "install `newuidmap` (apt-get install uidmap) and list a range of ids for yourself in /etc/subuid and \
                   /etc/subgid";
        match self.user {
            0 if sandbox::has_other_users() => None,
            0 => Some(format!(
                "the image may want to change to another user; name that user in `user` of [node], or {ids}"
            )),
            user => Some(format!(
                "the node started as user {user}, but the image may have to start as root to change its user; set \
                 `user = \"root\"` in [node]; unless root runs the harness, also {ids}"
            )),
        }
    }

    fn disk(&self) -> Option<&dyn NodeDisk> {
        Some(self.devices.disk.as_ref()?)
    }

    fn clock(&self) -> Option<&dyn NodeClock> {
        Some(self.devices.clock.as_ref()?)
    }

    fn init(&self) -> Option<nix::unistd::Pid> {
        Some(lock(&self.current).as_ref()?.0.init())
    }

    fn devices(&self) -> Option<&Devices> {
        Some(&self.devices)
    }
}

fn image(recipe: &NodeRecipe) -> &Image {
    recipe
        .image
        .as_deref()
        .expect("all versions of a system run in images, or none does")
}
