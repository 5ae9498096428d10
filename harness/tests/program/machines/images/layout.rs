//! Builds an image from this machine's programs, with the paths, user and configuration of another image.

use crate::place::{err, out};
use serde_json::Value;
use std::fs;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::Command;
use tempfile::TempDir;
use test_images::{Layer, TestImage};

pub struct Layout {
    /// The image's files, as symbolic links to this machine's files.
    links: TempDir,
    /// The files and links that this machine does not provide.
    own: Layer,
    config: Value,
}

impl Layout {
    /// An empty image. `config` has Docker's fields, such as `Volumes`.
    pub fn scratch(config: Value) -> Layout {
        let (links, own) = (tempfile::tempdir().unwrap(), Layer::new());
        Layout { links, own, config }
    }

    /// An image with BusyBox as its shell and utilities, as in Alpine. It starts as root, and `user` owns its volumes.
    pub fn alpine(user: &str, id: u32, config: Value) -> Layout {
        let mut image = Layout::scratch(config).program("busybox", "/bin");
        let users = format!("root:x:0:0::/root:/bin/sh\n{user}:x:{id}:{id}::/:/bin/sh\n");
        let groups = format!("root:x:0:\n{user}:x:{id}:\n");
        let mut own = image
            .own
            .file("etc/passwd", 0o644, &users)
            .file("etc/group", 0o644, &groups);
        let applets = out(&Command::new("busybox").arg("--list").output().unwrap());
        for applet in applets.lines().filter(|applet| *applet != "busybox") {
            own = own.symlink(&format!("bin/{applet}"), "busybox");
        }
        for volume in image.config["Volumes"]
            .as_object()
            .into_iter()
            .flat_map(|volumes| volumes.keys())
        {
            own = own.directory(&volume[1..], 0o755, id);
        }
        image.own = own;
        image
    }

    /// Adds a program, given by its path or by its name on the PATH, to a directory of the image.
    pub fn program(self, program: impl AsRef<Path>, directory: &str) -> Layout {
        let path = std::env::var_os("PATH").unwrap();
        let mut files = std::env::split_paths(&path).map(|directory| directory.join(&program));
        let file = files.find(|file| file.is_file()).unwrap();
        let in_image = Path::new(directory).join(file.file_name().unwrap());
        self.copy(&file, in_image)
            .libraries_of(file.canonicalize().unwrap())
    }

    /// Adds the shared libraries that a program or a library needs.
    pub fn libraries_of(mut self, file: impl AsRef<Path>) -> Layout {
        let listed = out(&Command::new("ldd").arg(file.as_ref()).output().unwrap());
        for line in listed.lines() {
            match line.split_whitespace().collect::<Vec<_>>()[..] {
                [name, "=>", library, _] if library.starts_with('/') => {
                    self = self.copy(library, Path::new("/usr/lib").join(name));
                }
                [loader, _] if loader.starts_with('/') => self = self.copy(loader, loader),
                _ => {}
            }
        }
        self
    }

    /// Adds a file or a directory of this machine, unless the image has this path already.
    pub fn copy(self, from: impl AsRef<Path>, to: impl AsRef<Path>) -> Layout {
        let link = self.links.path().join(to.as_ref().strip_prefix("/").unwrap());
        if !link.exists() {
            fs::create_dir_all(link.parent().unwrap()).unwrap();
            symlink(from, link).unwrap();
        }
        self
    }

    /// Adds files and links that this machine does not have.
    pub fn with(mut self, add: impl FnOnce(Layer) -> Layer) -> Layout {
        self.own = add(self.own);
        self
    }

    /// Writes the image as `docker save` does. Returns the path of the archive.
    pub fn save(self, directory: &Path) -> String {
        let mut image = TestImage::new(self.config);
        if fs::read_dir(self.links.path()).unwrap().next().is_some() {
            let mut tar = Command::new("tar");
            tar.args(["--create", "--dereference", "--directory"]);
            let packed = tar.arg(self.links.path()).arg(".").output().unwrap();
            // Status 1 means that tar skipped a dangling link, such as the link to the sources of Java.
            assert!(matches!(packed.status.code(), Some(0 | 1)), "{}", err(&packed));
            image = image.archive(packed.stdout);
        }
        let archive = directory.join("image.tar");
        image.layer(self.own).save(&archive).unwrap();
        archive.display().to_string()
    }
}

/// The last entry of a directory, by name, that starts with `prefix`.
pub fn newest(directory: &str, prefix: &str) -> PathBuf {
    let entries = fs::read_dir(directory).unwrap().flatten();
    let matching = entries.filter(|entry| entry.file_name().to_string_lossy().starts_with(prefix));
    matching.map(|entry| entry.path()).max().unwrap()
}
