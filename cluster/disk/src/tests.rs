//! Effects of a power failure on a volume, one statement per test. No mount is needed. [`model`]
//! has random operations.

mod journaled;
mod model;

use super::journal::Id;
use super::power::{LossDraw, LossPolicy, Lost};
use super::undo::UndoLimits;
use super::volume::{Attributes, Kind, Owner, ROOT, Volume};
use super::{DirectorySync, DiskSpec};
use nix::errno::Errno;
use nix::fcntl::RenameFlags;
use std::ffi::OsStr;
use std::fs::File;
use std::os::fd::OwnedFd;
use std::path::{Path, PathBuf};
use std::sync::Arc;

const OWNER: Owner = Owner { uid: 0, gid: 0 };

struct Scene {
    dir: tempfile::TempDir,
    volume: Volume,
}

fn open(path: &Path) -> Arc<OwnedFd> {
    std::fs::create_dir_all(path).unwrap();
    Arc::new(File::open(path).unwrap().into())
}

impl Scene {
    fn new(limits: UndoLimits) -> Scene {
        let dir = tempfile::tempdir().unwrap();
        let volume = volume(dir.path(), limits, DirectorySync::Posix);
        Scene { dir, volume }
    }

    fn data(&self) -> PathBuf {
        self.dir.path().join("data")
    }

    /// Creates a file with this content and opens it.
    fn file(&self, dir: Id, name: &str, content: &[u8]) -> Id {
        let id = self
            .volume
            .create(dir, name.as_ref(), Kind::File(0o644), owner())
            .unwrap()
            .id;
        self.volume.write(id, 0, content).unwrap();
        id
    }

    fn lose_everything(&self) -> Lost {
        self.volume
            .lose_unsynced(&mut LossDraw::new(LossPolicy::Everything, 0, 0))
            .unwrap()
    }

    fn content(&self, name: &str) -> Option<String> {
        std::fs::read_to_string(self.data().join(name)).ok()
    }
}

fn volume(dir: &Path, limits: UndoLimits, directories: DirectorySync) -> Volume {
    let spec = DiskSpec {
        seed: 0,
        sync_backing: false,
        directories,
    };
    Volume::new(open(&dir.join("data")), open(&dir.join("removed")), limits, spec).unwrap()
}

fn owner() -> Owner {
    Owner {
        uid: nix::unistd::geteuid().as_raw(),
        gid: nix::unistd::getegid().as_raw(),
    }
}

fn name(text: &str) -> &OsStr {
    text.as_ref()
}

#[test]
fn unsynced_writes_are_lost() {
    let scene = Scene::new(UndoLimits::default());
    let id = scene.file(ROOT, "log", b"synced");
    scene.volume.sync(id, true).unwrap();
    scene.volume.sync_dir(ROOT).unwrap();
    scene.volume.write(id, 3, b"over the end").unwrap();
    let lost = scene.lose_everything();
    assert_eq!(scene.content("log").unwrap(), "synced");
    assert_eq!((lost.writes, lost.bytes, lost.torn), (1, 12, 0));
}

#[test]
fn a_synced_file_is_lost_if_its_directory_was_not_synced() {
    let scene = Scene::new(UndoLimits::default());
    let id = scene.file(ROOT, "log", b"synced");
    scene.volume.sync(id, false).unwrap();
    assert_eq!(
        scene.lose_everything(),
        Lost {
            files: 1,
            ..Lost::default()
        }
    );
    assert_eq!(scene.content("log"), None);
}

#[test]
fn a_rename_that_survives_without_its_content_leaves_an_empty_file() {
    let scene = Scene::new(UndoLimits::default());
    let old = scene.file(ROOT, "state", b"old");
    scene.volume.sync(old, false).unwrap();
    scene.volume.sync_dir(ROOT).unwrap();
    scene.file(ROOT, "state.new", b"new");
    scene
        .volume
        .rename(
            (ROOT, name("state.new")),
            (ROOT, name("state")),
            RenameFlags::empty(),
        )
        .unwrap();
    scene.volume.sync_dir(ROOT).unwrap();
    assert_eq!(scene.lose_everything().bytes, 3);
    assert_eq!(scene.content("state").unwrap(), "");
}

#[test]
fn undoing_a_rename_restores_the_replaced_file() {
    let scene = Scene::new(UndoLimits::default());
    let old = scene.file(ROOT, "state", b"old");
    let new = scene.file(ROOT, "state.new", b"new");
    scene.volume.sync(old, false).unwrap();
    scene.volume.sync(new, false).unwrap();
    scene.volume.sync_dir(ROOT).unwrap();
    scene
        .volume
        .rename(
            (ROOT, name("state.new")),
            (ROOT, name("state")),
            RenameFlags::empty(),
        )
        .unwrap();
    assert_eq!(scene.content("state").unwrap(), "new");
    let lost = scene.lose_everything();
    assert_eq!((lost.renames, lost.removals), (1, 1));
    assert_eq!(
        (
            scene.content("state").unwrap(),
            scene.content("state.new").unwrap()
        ),
        ("old".into(), "new".into())
    );
}

#[test]
fn undoing_a_removal_restores_the_synced_content() {
    let scene = Scene::new(UndoLimits::default());
    let id = scene.file(ROOT, "wal", b"synced");
    scene.volume.sync(id, false).unwrap();
    scene.volume.sync_dir(ROOT).unwrap();
    scene
        .volume
        .set_attributes(
            id,
            &Attributes {
                size: Some(0),
                ..Attributes::default()
            },
        )
        .unwrap();
    scene.volume.remove(ROOT, name("wal"), false).unwrap();
    assert_eq!(scene.content("wal"), None);
    assert_eq!(scene.lose_everything().removals, 1);
    assert_eq!(scene.content("wal").unwrap(), "synced");
}

#[test]
fn a_synced_removal_is_final_and_frees_its_space() {
    let scene = Scene::new(UndoLimits::default());
    let id = scene.file(ROOT, "wal", b"synced");
    scene.volume.sync_dir(ROOT).unwrap();
    scene.volume.remove(ROOT, name("wal"), false).unwrap();
    let removed = || {
        std::fs::read_dir(scene.dir.path().join("removed"))
            .unwrap()
            .count()
    };
    scene.volume.sync_dir(ROOT).unwrap();
    assert_eq!(removed(), 1, "it is still open");
    let mut buffer = [0; 6];
    assert_eq!(scene.volume.read(id, 0, &mut buffer).unwrap(), 6);
    scene.volume.release(id);
    scene.volume.forget(id, 1);
    assert_eq!(removed(), 0);
    assert_eq!(scene.lose_everything(), Lost::default());
}

#[test]
fn an_unsynced_directory_is_lost_with_its_synced_entries() {
    let scene = Scene::new(UndoLimits::default());
    let dir = scene
        .volume
        .create(ROOT, name("d"), Kind::Directory(0o755), owner())
        .unwrap()
        .id;
    let inner = scene
        .volume
        .create(dir, name("e"), Kind::Directory(0o755), owner())
        .unwrap()
        .id;
    let id = scene.file(inner, "f", b"synced");
    scene.volume.sync(id, false).unwrap();
    scene.volume.sync_dir(inner).unwrap();
    scene.volume.sync_dir(dir).unwrap();
    assert_eq!(scene.lose_everything().files, 3);
    assert_eq!(std::fs::read_dir(scene.data()).unwrap().count(), 0);
}

/// Found by the random test in `model`: the inner directory was synced in the outer one, but the
/// outer one never was.
#[test]
fn a_durable_file_survives_a_rename_into_unsynced_directories() {
    let scene = Scene::new(UndoLimits::default());
    let id = scene.file(ROOT, "f", b"synced");
    let old = scene
        .volume
        .create(ROOT, name("old"), Kind::Directory(0o755), owner())
        .unwrap()
        .id;
    scene
        .volume
        .rename((ROOT, name("f")), (old, name("f")), RenameFlags::empty())
        .unwrap();
    scene.volume.sync(id, false).unwrap();
    scene.volume.sync_dir(old).unwrap();
    let create = |dir, at: &str| {
        scene
            .volume
            .create(dir, name(at), Kind::Directory(0o755), owner())
            .unwrap()
            .id
    };
    let outer = create(ROOT, "outer");
    let inner = create(outer, "inner");
    scene.volume.sync_dir(outer).unwrap();
    scene
        .volume
        .rename((old, name("f")), (inner, name("f")), RenameFlags::empty())
        .unwrap();
    scene.volume.sync_dir(old).unwrap();
    scene.lose_everything();
    assert_eq!(scene.content("outer/inner/f").unwrap(), "synced");
}

#[test]
fn dropped_data_is_lost_even_if_a_later_sync_succeeds() {
    let scene = Scene::new(UndoLimits::default());
    let id = scene.file(ROOT, "log", b"old old");
    scene.volume.sync(id, false).unwrap();
    scene.volume.sync_dir(ROOT).unwrap();
    scene.volume.write(id, 0, b"new").unwrap();
    scene.volume.drop_unsynced_content(id).unwrap();
    scene.volume.write(id, 4, b"now").unwrap();
    scene.volume.sync(id, false).unwrap();
    assert_eq!(scene.content("log").unwrap(), "new now");
    scene.lose_everything();
    assert_eq!(scene.content("log").unwrap(), "old now");
}

#[test]
fn dropped_data_that_is_written_again_is_covered_by_the_next_sync() {
    let scene = Scene::new(UndoLimits::default());
    let id = scene.file(ROOT, "log", b"old old");
    scene.volume.sync(id, false).unwrap();
    scene.volume.sync_dir(ROOT).unwrap();
    scene.volume.write(id, 0, b"new").unwrap();
    scene.volume.drop_unsynced_content(id).unwrap();
    scene.volume.write(id, 0, b"now").unwrap();
    scene.volume.sync(id, false).unwrap();
    assert!(!scene.lose_everything().anything());
    assert_eq!(scene.content("log").unwrap(), "now old");
}

#[test]
fn a_file_counts_as_written_back_if_its_old_bytes_do_not_fit() {
    let scene = Scene::new(UndoLimits {
        memory: 4096,
        file: 8192,
    });
    let id = scene.file(ROOT, "big", &[1; 20_000]);
    scene.volume.sync(id, false).unwrap();
    scene.volume.sync_dir(ROOT).unwrap();
    for offset in [0, 4_000, 8_000] {
        scene.volume.write(id, offset, &[2; 4_000]).unwrap();
    }
    scene.volume.write(id, 12_000, &[2; 4_000]).unwrap();
    assert!(!scene.lose_everything().anything());
    assert_eq!(
        std::fs::read(scene.data().join("big")).unwrap()[..16_000],
        [2; 16_000]
    );
}

#[test]
fn names_that_lead_out_of_a_directory_are_refused() {
    let scene = Scene::new(UndoLimits::default());
    std::fs::write(scene.dir.path().join("secret"), "").unwrap();
    for out in ["..", ".", "../secret", "a/b", ""] {
        assert_eq!(
            scene.volume.lookup(ROOT, name(out)).unwrap_err(),
            Errno::EINVAL,
            "{out:?}"
        );
        assert_eq!(
            scene.volume.remove(ROOT, name(out), false).unwrap_err(),
            Errno::EINVAL,
            "{out:?}"
        );
        assert!(
            scene
                .volume
                .create(ROOT, name(out), Kind::File(0o644), OWNER)
                .is_err(),
            "{out:?}"
        );
        assert!(
            scene
                .volume
                .rename((ROOT, name(out)), (ROOT, name("x")), RenameFlags::empty())
                .is_err()
        );
    }
}

#[test]
fn a_symbolic_link_is_not_followed() {
    let scene = Scene::new(UndoLimits::default());
    std::fs::write(scene.dir.path().join("secret"), "out of reach").unwrap();
    let link = scene
        .volume
        .create(ROOT, name("link"), Kind::Symlink("../secret".as_ref()), owner())
        .unwrap()
        .id;
    assert_eq!(scene.volume.read_link(link).unwrap(), "../secret");
    assert_eq!(scene.volume.open(link).unwrap_err(), Errno::EINVAL);
    assert_eq!(
        scene.volume.read(link, 0, &mut [0; 8]).unwrap_err(),
        Errno::EINVAL
    );
}
