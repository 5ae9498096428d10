//! The mounts of a view, and the layer that holds their changes.
//!
//! A layer is a directory with a subdirectory for each root, named by the root's position. Nothing is ever unmounted
//! from a view: a reset builds a new mount namespace, and the kernel frees the old one with its last process.

use super::storage::{Features, Storage, discard};
use super::{ViewLayout, shown};
use crate::files::{copy_permissions, path_of, walk};
use crate::sandbox::{NONE, bind};
use crate::threads::on_new_thread;
use nix::fcntl::{OFlag, open};
use nix::mount::{MsFlags, mount};
use nix::sched::{CloneFlags, unshare};
use nix::sys::stat::Mode;
use nix::unistd::chdir;
use std::fs::{self, File, Metadata, Permissions};
use std::io;
use std::os::fd::{AsRawFd, OwnedFd};
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// The mounted layer that receives the changes.
#[derive(Debug)]
pub struct Layer {
    pub mounts: Arc<OwnedFd>,
    pub features: Features,
    dir: PathBuf,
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
    /// As the harness reaches it.
    pub content: PathBuf,
    pub metadata: Metadata,
}

impl Layer {
    /// The directories in `real` stay as they are. So does a root on which the kernel refuses an overlay.
    pub fn mount(storage: &mut Storage, layout: &ViewLayout, real: &[&Path]) -> io::Result<Layer> {
        let dir = storage.create_layer()?;
        on_new_thread(|| {
            enter_new_mounts(&dir)?;
            // The overlays may hide all of these paths.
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
            let overlays = Vec::from_iter(roots.into_iter().map(|(root, index, lower)| Overlay {
                root: root.clone(),
                name: index.to_string().into(),
                device: lower.map_err(io::Error::from).and_then(|lower| {
                    fill_layer(root, index, &path_of(&lower), layout)?;
                    mount_overlay(root, index, &lower)
                }),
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
                features: storage.features,
                dir,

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

    /// Whether an overlay takes the changes of a path.
    pub fn covers(&self, path: &Path) -> bool {
        self.overlay_of(path).is_some_and(|it| it.device.is_ok())
    }

    /// The roots on which the kernel has mounted an overlay.
    pub fn mounted_roots(&self) -> Vec<PathBuf> {
        let mounted = self.overlays.iter().filter(|it| it.device.is_ok());
        mounted.map(|it| it.root.clone()).collect()
    }

    /// Whether programs have created, changed or removed a path since the last reset.
    pub fn has(&self, path: &Path) -> bool {
        let locate = |it: &Overlay| Some(self.dir.join(&it.name).join(path.strip_prefix(&it.root).ok()?));
        self.overlay_of(path)
            .and_then(locate)
            .is_some_and(|it| it.symlink_metadata().is_ok())
    }

    /// Parents come first.
    pub fn changes(&self) -> impl Iterator<Item = Change> {
        self.overlays.iter().flat_map(move |overlay| {
            walk(&self.dir.join(&overlay.name)).map(move |(below, metadata)| Change {
                path: overlay.root.join(&below),

                content: self.dir.join(&overlay.name).join(below),
                metadata,
            })
        })
    }

    pub fn is_empty(&self) -> bool {
        self.changes().next().is_none()
    }

    pub fn discard(&self) {
        discard(&self.dir);
    }
}

/// Gives the calling thread a new mount namespace, and the layer as its working directory. Descriptors and relative
/// paths keep commas out of the options of a mount.
pub fn enter_new_mounts(layer: &Path) -> io::Result<()> {
    unshare(CloneFlags::CLONE_NEWNS)?;
    // Disks that the harness mounts later propagate into this namespace, but not the other way.
    mount(NONE, "/", NONE, MsFlags::MS_REC | MsFlags::MS_SLAVE, NONE)?;
    Ok(chdir(layer)?)
}

/// Creates the subdirectory for a root, with the [placeholders](super::appends). `real` leads to the real root.
fn fill_layer(root: &Path, index: usize, real: &Path, layout: &ViewLayout) -> io::Result<()> {
    let upper = PathBuf::from(index.to_string());
    fs::create_dir(&upper)?;
    copy_permissions(&real.metadata()?, &upper)?;
    for file in layout
        .placeholders
        .iter()
        .filter(|file| layout.root_of(file) == Some(root))
    {
        let mut below = PathBuf::new();
        for name in file.iter().skip(root.iter().count()) {
            below.push(name);
            let entry = upper.join(&below);
            // Another program may have removed or replaced the file.
            let Ok(model) = real.join(&below).symlink_metadata() else {
                break;
            };
            if model.is_dir() {
                fs::create_dir_all(&entry)?;
            } else if model.is_file() && root.join(&below) == *file {
                File::create_new(&entry)?.set_len(model.len())?;
            } else {
                break;
            }
            copy_permissions(&model, &entry)?;
        }
    }
    Ok(())
}

/// Mounts the subdirectory `index` of the working directory over `real`. Returns the device of the overlay.
pub fn mount_overlay(root: &Path, index: usize, real: &impl AsRawFd) -> io::Result<u64> {
    let work = PathBuf::from(format!("work-{index}"));
    fs::create_dir(&work)?;
    // Without `volatile`, the end of each round would sync the whole disk.
    let options = format!(
        "lowerdir={},upperdir={index},workdir={},userxattr,volatile",
        path_of(real).display(),
        work.display()
    );
    mount(
        Some("overlay"),
        root,
        Some("overlay"),
        MsFlags::empty(),
        Some(options.as_str()),
    )?;
    // The kernel creates these without any permission, so the user could not delete a killed run.
    for (entry, _) in walk(&work) {
        fs::set_permissions(work.join(entry), Permissions::from_mode(0o700))?;
    }
    Ok(root.metadata()?.dev())
}
