//! Effects of a power failure on a volume, one property per test. No mount is needed. [`model`] tests random
//! operations on directories, and [`states`] on the contents of files.

mod journaled;
mod model;
mod states;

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

struct Fixture {
    dir: tempfile::TempDir,
    volume: Volume,
}

fn open(path: &Path) -> Arc<OwnedFd> {
    std::fs::create_dir_all(path).unwrap();
    Arc::new(File::open(path).unwrap().into())
}

impl Fixture {
    fn new(limits: UndoLimits) -> Fixture {
        let dir = tempfile::tempdir().unwrap();
        let volume = volume(dir.path(), limits, DirectorySync::Posix);
        Fixture { dir, volume }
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
    let fixture = Fixture::new(UndoLimits::default());
    let id = fixture.file(ROOT, "log", b"synced");
    fixture.volume.sync(id, true).unwrap();
    fixture.volume.sync_dir(ROOT).unwrap();
    fixture.volume.write(id, 3, b"over the end").unwrap();
    let lost = fixture.lose_everything();
    assert_eq!(fixture.content("log").unwrap(), "synced");
    assert_eq!((lost.writes, lost.bytes, lost.torn), (1, 12, 0));
    assert_eq!(Vec::from_iter(lost.contents), ["log"]);
}

#[test]
fn old_changes_are_written_back_except_after_a_failed_sync() {
    let fixture = Fixture::new(UndoLimits::default());
    let old = fixture.file(ROOT, "old", b"old");
    let (failed, empty) = (
        fixture.file(ROOT, "failed", b"x"),
        fixture.file(ROOT, "empty", b""),
    );
    fixture.volume.drop_unsynced_content(failed).unwrap();
    fixture.volume.sync(empty, true).unwrap();
    let cutoff = std::time::Instant::now();
    while std::time::Instant::now() == cutoff {}
    fixture.volume.write(old, 3, b", more").unwrap();
    fixture.volume.write(empty, 0, b"young").unwrap();
    fixture.file(ROOT, "young", b"young");
    fixture.volume.write_back(cutoff);
    fixture.volume.write(old, 9, b", too late").unwrap();
    fixture.lose_everything();
    let contents = ["old", "failed", "empty", "young"].map(|name| fixture.content(name));
    assert_eq!(
        contents.each_ref().map(Option::as_deref),
        [Some("old, more"), Some("\0"), Some(""), None]
    );
}

#[test]
fn a_synced_file_is_lost_if_its_directory_was_not_synced() {
    let fixture = Fixture::new(UndoLimits::default());
    let id = fixture.file(ROOT, "log", b"synced");
    fixture.volume.sync(id, false).unwrap();
    assert_eq!(
        fixture.lose_everything(),
        Lost {
            files: 1,
            entries: ["log".to_owned()].into(),
            ..Lost::default()
        }
    );
    assert_eq!(fixture.content("log"), None);
}

#[test]
fn a_rename_that_survives_without_its_content_leaves_an_empty_file() {
    let fixture = Fixture::new(UndoLimits::default());
    let old = fixture.file(ROOT, "state", b"old");
    fixture.volume.sync(old, false).unwrap();
    fixture.volume.sync_dir(ROOT).unwrap();
    fixture.file(ROOT, "state.new", b"new");
    fixture
        .volume
        .rename(
            (ROOT, name("state.new")),
            (ROOT, name("state")),
            RenameFlags::empty(),
        )
        .unwrap();
    fixture.volume.sync_dir(ROOT).unwrap();
    assert_eq!(fixture.lose_everything().bytes, 3);
    assert_eq!(fixture.content("state").unwrap(), "");
}

#[test]
fn undoing_a_rename_restores_the_replaced_file() {
    let fixture = Fixture::new(UndoLimits::default());
    let old = fixture.file(ROOT, "state", b"old");
    let new = fixture.file(ROOT, "state.new", b"new");
    fixture.volume.sync(old, false).unwrap();
    fixture.volume.sync(new, false).unwrap();
    fixture.volume.sync_dir(ROOT).unwrap();
    fixture
        .volume
        .rename(
            (ROOT, name("state.new")),
            (ROOT, name("state")),
            RenameFlags::empty(),
        )
        .unwrap();
    assert_eq!(fixture.content("state").unwrap(), "new");
    let lost = fixture.lose_everything();
    assert_eq!((lost.renames, lost.removals), (1, 1));
    assert_eq!(
        (
            fixture.content("state").unwrap(),
            fixture.content("state.new").unwrap()
        ),
        ("old".into(), "new".into())
    );
}

#[test]
fn undoing_a_removal_restores_the_synced_content() {
    let fixture = Fixture::new(UndoLimits::default());
    let id = fixture.file(ROOT, "wal", b"synced");
    fixture.volume.sync(id, false).unwrap();
    fixture.volume.sync_dir(ROOT).unwrap();
    fixture
        .volume
        .set_attributes(
            id,
            &Attributes {
                size: Some(0),
                ..Attributes::default()
            },
        )
        .unwrap();
    fixture.volume.remove(ROOT, name("wal"), false).unwrap();
    assert_eq!(fixture.content("wal"), None);
    assert_eq!(fixture.lose_everything().removals, 1);
    assert_eq!(fixture.content("wal").unwrap(), "synced");
}

#[test]
fn a_synced_removal_is_final_and_frees_its_space() {
    let fixture = Fixture::new(UndoLimits::default());
    let id = fixture.file(ROOT, "wal", b"synced");
    fixture.volume.sync_dir(ROOT).unwrap();
    fixture.volume.remove(ROOT, name("wal"), false).unwrap();
    let removed = || {
        std::fs::read_dir(fixture.dir.path().join("removed"))
            .unwrap()
            .count()
    };
    fixture.volume.sync_dir(ROOT).unwrap();
    assert_eq!(removed(), 1, "it is still open");
    let mut buffer = [0; 6];
    assert_eq!(fixture.volume.read(id, 0, &mut buffer).unwrap(), 6);
    fixture.volume.release(id);
    fixture.volume.forget(id, 1);
    assert_eq!(removed(), 0);
    assert_eq!(fixture.lose_everything(), Lost::default());
}

#[test]
fn an_unsynced_directory_is_lost_with_its_synced_entries() {
    let fixture = Fixture::new(UndoLimits::default());
    let dir = fixture
        .volume
        .create(ROOT, name("d"), Kind::Directory(0o755), owner())
        .unwrap()
        .id;
    let inner = fixture
        .volume
        .create(dir, name("e"), Kind::Directory(0o755), owner())
        .unwrap()
        .id;
    let id = fixture.file(inner, "f", b"synced");
    fixture.volume.sync(id, false).unwrap();
    fixture.volume.sync_dir(inner).unwrap();
    fixture.volume.sync_dir(dir).unwrap();
    assert_eq!(fixture.lose_everything().files, 3);
    assert_eq!(std::fs::read_dir(fixture.data()).unwrap().count(), 0);
}

/// Found by the random test in `model`: the inner directory's entry was synced, but the outer directory's
/// entry never was.
#[test]
fn a_durable_file_survives_a_rename_into_unsynced_directories() {
    let fixture = Fixture::new(UndoLimits::default());
    let id = fixture.file(ROOT, "f", b"synced");
    let old = fixture
        .volume
        .create(ROOT, name("old"), Kind::Directory(0o755), owner())
        .unwrap()
        .id;
    fixture
        .volume
        .rename((ROOT, name("f")), (old, name("f")), RenameFlags::empty())
        .unwrap();
    fixture.volume.sync(id, false).unwrap();
    fixture.volume.sync_dir(old).unwrap();
    let create = |dir, at: &str| {
        fixture
            .volume
            .create(dir, name(at), Kind::Directory(0o755), owner())
            .unwrap()
            .id
    };
    let outer = create(ROOT, "outer");
    let inner = create(outer, "inner");
    fixture.volume.sync_dir(outer).unwrap();
    fixture
        .volume
        .rename((old, name("f")), (inner, name("f")), RenameFlags::empty())
        .unwrap();
    fixture.volume.sync_dir(old).unwrap();
    fixture.lose_everything();
    assert_eq!(fixture.content("outer/inner/f").unwrap(), "synced");
}

#[test]
fn dropped_data_is_lost_despite_a_later_sync_unless_its_page_has_changed_again() {
    for (offset, expected) in [(4096, "old"), (4095, "new")] {
        let fixture = Fixture::new(UndoLimits::default());
        let id = fixture.file(ROOT, "log", b"old");
        fixture.volume.sync(id, false).unwrap();
        fixture.volume.sync_dir(ROOT).unwrap();
        fixture.volume.write(id, 0, b"new").unwrap();
        fixture.volume.drop_unsynced_content(id).unwrap();
        fixture.volume.write(id, offset, b"later").unwrap();
        fixture.volume.sync(id, false).unwrap();
        assert!(fixture.content("log").unwrap().starts_with("new"));
        fixture.lose_everything();
        let content = fixture.content("log").unwrap();
        assert_eq!(content.replace('\0', ""), format!("{expected}later"));
    }
}

#[test]
fn dropped_data_that_is_written_again_is_covered_by_the_next_sync() {
    let fixture = Fixture::new(UndoLimits::default());
    let id = fixture.file(ROOT, "log", b"old old");
    fixture.volume.sync(id, false).unwrap();
    fixture.volume.sync_dir(ROOT).unwrap();
    fixture.volume.write(id, 0, b"new").unwrap();
    fixture.volume.drop_unsynced_content(id).unwrap();
    fixture.volume.write(id, 0, b"now").unwrap();
    fixture.volume.sync(id, false).unwrap();
    assert!(!fixture.lose_everything().anything());
    assert_eq!(fixture.content("log").unwrap(), "now old");
}

#[test]
fn a_file_counts_as_written_back_if_its_old_bytes_do_not_fit() {
    let fixture = Fixture::new(UndoLimits {
        memory: 4096,
        file: 8192,
    });
    let id = fixture.file(ROOT, "big", &[1; 20_000]);
    fixture.volume.sync(id, false).unwrap();
    fixture.volume.sync_dir(ROOT).unwrap();
    for offset in [0, 4_000, 8_000] {
        fixture.volume.write(id, offset, &[2; 4_000]).unwrap();
    }
    fixture.volume.write(id, 12_000, &[2; 4_000]).unwrap();
    assert!(!fixture.lose_everything().anything());
    assert_eq!(
        std::fs::read(fixture.data().join("big")).unwrap()[..16_000],
        [2; 16_000]
    );
}

#[test]
fn names_that_escape_a_directory_are_rejected() {
    let fixture = Fixture::new(UndoLimits::default());
    std::fs::write(fixture.dir.path().join("secret"), "").unwrap();
    for out in ["..", ".", "../secret", "a/b", ""] {
        assert_eq!(
            fixture.volume.lookup(ROOT, name(out)).unwrap_err(),
            Errno::EINVAL,
            "{out:?}"
        );
        assert_eq!(
            fixture.volume.remove(ROOT, name(out), false).unwrap_err(),
            Errno::EINVAL,
            "{out:?}"
        );
        assert!(
            fixture
                .volume
                .create(ROOT, name(out), Kind::File(0o644), OWNER)
                .is_err(),
            "{out:?}"
        );
        assert!(
            fixture
                .volume
                .rename((ROOT, name(out)), (ROOT, name("x")), RenameFlags::empty())
                .is_err()
        );
    }
}

#[test]
fn a_symbolic_link_is_not_followed() {
    let fixture = Fixture::new(UndoLimits::default());
    std::fs::write(fixture.dir.path().join("secret"), "out of reach").unwrap();
    let link = fixture
        .volume
        .create(ROOT, name("link"), Kind::Symlink("../secret".as_ref()), owner())
        .unwrap()
        .id;
    assert_eq!(fixture.volume.read_link(link).unwrap(), "../secret");
    assert_eq!(fixture.volume.open(link).unwrap_err(), Errno::EINVAL);
    assert_eq!(
        fixture.volume.read(link, 0, &mut [0; 8]).unwrap_err(),
        Errno::EINVAL
    );
}
