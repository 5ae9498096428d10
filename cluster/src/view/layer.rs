//! The mounts of a view, and the memory that holds their changes.
//!
//! A layer is a directory with a subdirectory for each root, named by the root's position. Nothing is ever unmounted
//! from a view: a reset builds a new mount namespace, and the kernel frees the old one with its last process.

use super::{ViewLayout, shown};
use crate::files::{path_of, walk};
use crate::kernel;
use crate::sandbox::{NONE, bind, has_own_mounts, mount_memory};
use crate::threads::on_new_thread;
use nix::fcntl::{OFlag, open};
use nix::mount::{MntFlags, MsFlags, mount, umount2};
use nix::sched::{CloneFlags, unshare};
use nix::sys::stat::Mode;
use nix::sys::statvfs::statvfs;
use nix::unistd::chdir;
use std::fs::{self, File, Metadata};
use std::io;
use std::os::fd::OwnedFd;
use std::os::unix::fs::{MetadataExt, chown};
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// The mount point of the layers in the run's directory.
pub const LAYERS: &str = ".layers";

/// A file system in memory, for the layers of all clusters of a run.
#[derive(Debug)]
pub struct Memory {
    dir: PathBuf,
    is_owner: bool,
    has_attributes: bool,
}

impl Memory {
    /// The owner mounts the file system. Any other cluster finds it mounted.
    pub fn open(run: &Path, is_owner: bool) -> io::Result<Memory> {
        if !has_own_mounts() {
            return Err(io::Error::other("this machine allows no mount namespace"));
        }
        let mut memory = Memory {
            dir: run.join(LAYERS),
            is_owner,
            has_attributes: false,
        };
        if is_owner {
            fs::create_dir_all(&memory.dir)?;
            mount_memory(&memory.dir, "mode=700,size=50%")?;
        }
        memory.has_attributes = kernel::set_attribute(&File::open(&memory.dir)?, c"user.harness").is_ok();
        Ok(memory)
    }

    /// Creates the directory of a layer.
    pub fn create(&self) -> io::Result<PathBuf> {
        let dir = self.dir.join(format!("{:x}", rand::random::<u64>()));
        fs::create_dir(&dir).map(|()| dir)
    }

    pub fn is_full(&self) -> bool {
        statvfs(&self.dir)
            .is_ok_and(|it| it.blocks_available() < it.blocks() / 100 || it.files_available() == 0)
    }
}

impl Drop for Memory {
    fn drop(&mut self) {
        if self.is_owner {
            // After an error, an empty directory stays in the run.
            let _ = umount2(&self.dir, MntFlags::MNT_DETACH);
            let _ = fs::remove_dir(&self.dir);
        }
    }
}

/// The mounted layer that receives the changes.
#[derive(Debug)]
pub struct Layer {
    pub mounts: Arc<OwnedFd>,
    /// Before Linux 6.6, a file system in memory lacks the extended attributes that mark replaced directories.
    pub has_attributes: bool,
    dir: PathBuf,
    builds: Vec<PathBuf>,
    /// Outer roots come before the roots inside them.
    overlays: Vec<Overlay>,
}

#[derive(Debug)]
struct Overlay {
    root: PathBuf,
    /// The name of its subdirectory in each layer.
    name: PathBuf,
    device: io::Result<u64>,
}

/// An entry of a layer.
pub struct Change {
    /// As programs see it.
    pub path: PathBuf,
    /// Below the directory of a layer.
    pub relative: PathBuf,
    /// As the harness reaches it.
    pub content: PathBuf,
    pub metadata: Metadata,
}

impl Layer {
    /// The directories in `real` stay as they are. So does a root on which the kernel refuses an overlay.
    pub fn mount(memory: &Memory, layout: &ViewLayout, real: &[&Path]) -> io::Result<Layer> {
        let dir = memory.create()?;
        on_new_thread(|| {
            unshare(CloneFlags::CLONE_NEWNS)?;
            // Disks that the harness mounts later propagate into this namespace, but not the other way.
            mount(NONE, "/", NONE, MsFlags::MS_REC | MsFlags::MS_SLAVE, NONE)?;
            // The overlays may hide all of these paths. Descriptors and relative paths also keep commas out of the options.
            chdir(&dir)?;
            let pin = |path: &Path| open(path, OFlag::O_PATH | OFlag::O_CLOEXEC, Mode::empty());
            let real = real
                .iter()
                .copied()
                .chain(layout.channels.iter().map(PathBuf::as_path));
            let real = Vec::from_iter(real.filter_map(|path| Some((path, pin(path).ok()?))));
            let mut roots = Vec::from_iter(
                layout
                    .roots
                    .iter()
                    .enumerate()
                    .map(|(index, root)| (root, index, pin(root))),
            );
            roots.sort_by_key(|(root, ..)| *root);
            let overlays = Vec::from_iter(roots.into_iter().map(|(root, index, lower)| {
                Overlay {
                    root: root.clone(),
                    name: index.to_string().into(),
                    device: lower
                        .map_err(io::Error::from)
                        .and_then(|lower| mount_overlay(root, index, &lower, &layout.builds)),
                }
            }));
            for (path, source) in real {
                if overlays
                    .iter()
                    .any(|it| it.device.is_ok() && path.starts_with(&it.root))
                {
                    bind(&path_of(&source), path)?;
                }
            }
            Ok(Layer {
                mounts: Arc::new(File::open("/proc/thread-self/ns/mnt")?.into()),
                has_attributes: memory.has_attributes,
                dir,
                builds: layout.builds.clone(),
                overlays,
            })
        })
    }

    pub fn has_device(&self, device: u64) -> bool {
        self.overlays
            .iter()
            .any(|it| it.device.as_ref().ok() == Some(&device))
    }

    fn overlay_of(&self, path: &Path) -> Option<&Overlay> {
        self.overlays.iter().rfind(|it| path.starts_with(&it.root))
    }

    pub fn root_of(&self, path: &Path) -> Option<&Path> {
        Some(&self.overlay_of(path)?.root)
    }

    /// Why a real file is not in the layer although it is below a root.
    pub fn refusal(&self, path: &Path) -> Option<String> {
        let overlay = self.overlay_of(path)?;
        Some(match &overlay.device {
            Ok(_) => "the program bypasses the overlay".to_owned(),
            Err(error) => format!("cannot mount an overlay on {}: {error}", shown(&overlay.root)),
        })
    }

    /// Where a layer would have a path.
    fn locate(&self, layer: &Path, path: &Path) -> Option<PathBuf> {
        let overlay = self.overlay_of(path)?;
        Some(
            layer
                .join(&overlay.name)
                .join(path.strip_prefix(&overlay.root).ok()?),
        )
    }

    /// Whether programs have created, changed or removed a path since the last reset.
    pub fn has(&self, path: &Path) -> bool {
        self.locate(&self.dir, path)
            .is_some_and(|it| it.symlink_metadata().is_ok())
    }

    /// Whether an earlier reset has kept a path.
    pub fn has_built(&self, path: &Path) -> bool {
        self.builds
            .iter()
            .filter_map(|layer| self.locate(layer, path))
            .any(|it| it.symlink_metadata().is_ok())
    }

    /// Whether a path existed at the last reset.
    pub fn is_older(&self, path: &Path) -> bool {
        path.symlink_metadata().is_ok() || self.has_built(path)
    }

    /// Parents come first.
    pub fn changes(&self) -> impl Iterator<Item = Change> {
        self.overlays.iter().flat_map(move |overlay| {
            walk(&self.dir.join(&overlay.name)).map(move |(below, metadata)| Change {
                path: overlay.root.join(&below),
                relative: overlay.name.join(&below),
                content: self.dir.join(&overlay.name).join(below),
                metadata,
            })
        })
    }

    pub fn is_empty(&self) -> bool {
        self.changes().next().is_none()
    }

    /// Frees the memory. No overlay is mounted in the namespace of the harness, so this cannot reach a real file.
    pub fn discard(&self) {
        if let Err(error) = fs::remove_dir_all(&self.dir) {
            tracing::debug!("cannot discard a layer: {error}");
        }
    }
}

/// The working directory is the layer. Returns the device of the overlay.
fn mount_overlay(root: &Path, index: usize, real: &OwnedFd, builds: &[PathBuf]) -> io::Result<u64> {
    let (upper, work) = (index.to_string(), format!("work-{index}"));
    create_dir_like(Path::new(&upper), &path_of(real).metadata()?)?;
    fs::create_dir(&work)?;
    let builds = builds
        .iter()
        .filter_map(|layer| Some(Path::new("..").join(layer.file_name()?).join(&upper)));
    let lower = builds.filter(|dir| dir.exists()).chain([path_of(real)]);
    let lower = Vec::from_iter(lower.map(|dir| dir.display().to_string())).join(":");
    let options = format!("lowerdir={lower},upperdir={upper},workdir={work},userxattr");
    mount(
        Some("overlay"),
        root,
        Some("overlay"),
        MsFlags::empty(),
        Some(options.as_str()),
    )?;
    Ok(root.metadata()?.dev())
}

/// Creates a directory with the permissions of another, and if possible with its owner.
pub fn create_dir_like(dir: &Path, model: &Metadata) -> io::Result<()> {
    fs::create_dir_all(dir)?;
    // Fails if the owner has no ID in the sandbox.
    let _ = chown(dir, Some(model.uid()), Some(model.gid()));
    fs::set_permissions(dir, model.permissions())
}
