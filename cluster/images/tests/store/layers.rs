//! How several layers are merged into one directory.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use serde_json::json;
use test_images::{Layer, TestImage};

use super::{source, store, unpack};

/// All files below a directory, sorted.
fn files(root: &Path) -> Vec<String> {
    let mut files = Vec::new();
    let mut directories = vec![root.to_owned()];
    while let Some(directory) = directories.pop() {
        for entry in fs::read_dir(directory).unwrap() {
            let path = entry.unwrap().path();
            if path.is_dir() && !path.is_symlink() {
                directories.push(path);
            } else {
                files.push(path.strip_prefix(root).unwrap().display().to_string());
            }
        }
    }
    files.sort();
    files
}

#[test]
fn whiteouts_hide_only_files_of_earlier_layers() {
    let lower = Layer::new()
        .file("a/one", 0o644, "")
        .file("a/two", 0o644, "")
        .file("b/old", 0o644, "")
        .file("b/sub/old", 0o644, "")
        .file("c/deep/old", 0o644, "");
    let upper = Layer::new()
        .file("a/.wh.one", 0o644, "")
        .file("b/new", 0o644, "")
        .file("b/sub/new", 0o644, "")
        .file("b/.wh..wh..opq", 0o644, "")
        .file("a/three", 0o644, "")
        .file("a/.wh.three", 0o644, "")
        .file(".wh.c", 0o644, "")
        .file(".wh.missing", 0o644, "")
        .file(".wh..wh.plnk", 0o644, "");
    let (_directory, image) = unpack([lower, upper]);
    assert_eq!(
        files(&image.unwrap().root),
        ["a/three", "a/two", "b/new", "b/sub/new"]
    );
}

#[test]
fn later_layers_replace_files_and_follow_links() {
    let lower = Layer::new()
        .directory("run", 0o755, 0)
        .symlink("var/run", "/run")
        .symlink("var/lock", "../run/lock")
        .file("file", 0o644, "old")
        .file("was-directory/x", 0o644, "")
        .file("was-file", 0o644, "");
    let upper = Layer::new()
        .file("var/run/pid", 0o644, "1")
        .file("var/lock/held", 0o644, "")
        .file("file", 0o600, "new")
        .hard_link("same", "file")
        .file("was-directory", 0o644, "")
        .directory("was-file", 0o755, 0);
    let (_directory, image) = unpack([lower, upper]);
    let root = image.unwrap().root;
    assert_eq!(fs::read_to_string(root.join("run/pid")).unwrap(), "1");
    assert!(root.join("run/lock/held").is_file());
    assert!(root.join("was-directory").is_file() && root.join("was-file").is_dir());
    assert_eq!(fs::read_to_string(root.join("same")).unwrap(), "new");
}

#[test]
fn files_are_accessible_to_the_owner_and_setuid_is_dropped() {
    let layer = Layer::new()
        .directory("closed", 0o000, 0)
        .file("closed/secret", 0o000, "")
        .directory("tmp", 0o1777, 0)
        .file("su", 0o4755, "");
    let (_directory, image) = unpack([layer]);
    let root = image.unwrap().root;
    let mode = |path: &str| fs::metadata(root.join(path)).unwrap().permissions().mode() & 0o7777;
    assert_eq!(
        ["closed", "closed/secret", "tmp", "su"].map(mode),
        [0o700, 0o400, 0o1777, 0o755]
    );
    let modified = fs::metadata(root.join("su")).unwrap().modified().unwrap();
    assert_eq!(
        modified.duration_since(std::time::UNIX_EPOCH).unwrap().as_secs(),
        1_700_000_000
    );
}

#[test]
fn volumes_exist_and_have_their_recorded_owner() {
    let directory = tempfile::tempdir().unwrap();
    let config = json!({ "Volumes": { "/data": {}, "/var/lib/new": {}, "/link/data": {} } });
    let image = TestImage::new(config)
        .layer(
            Layer::new()
                .directory("data", 0o755, 0)
                .directory("srv/data", 0o755, 7)
                .symlink("link", "/srv"),
        )
        .layer(Layer::new().directory("data", 0o755, 999));
    let archive = directory.path().join("image.tar");
    image.save(&archive).unwrap();
    let image = store(directory.path())
        .fetch(&source(&archive), None, &())
        .unwrap();
    let owners: Vec<(&str, u32)> = image
        .config
        .volumes
        .iter()
        .map(|volume| (volume.path.as_str(), volume.user))
        .collect();
    assert_eq!(owners, [("/data", 999), ("/link/data", 7), ("/var/lib/new", 0)]);
    assert!(image.root.join("var/lib/new").is_dir());
}
