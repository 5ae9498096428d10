//! File systems with a single, ordered journal: which syncs commit it, and with it every earlier
//! directory change. The expectations follow ext4 (`ext4_sync_file`) and XFS (`xfs_file_fsync`).

use super::*;

fn scene() -> Scene {
    let mut scene = Scene::new(UndoLimits::default());
    scene.volume = volume(scene.dir.path(), UndoLimits::default(), DirectorySync::Journaled);
    scene
}

impl Scene {
    /// Creates a log of 8 KiB with all blocks written, synced with its directory.
    fn preallocated_log(&self) -> Id {
        let log = self.file(ROOT, "log", &[0; 8192]);
        self.volume.sync(log, false).unwrap();
        self.volume.sync_dir(ROOT).unwrap();
        log
    }

    /// Syncs a new state and renames it over the old one, without a sync of the directory.
    fn replace_state(&self) {
        let old = self.file(ROOT, "state", b"old");
        self.volume.sync(old, false).unwrap();
        let new = self.file(ROOT, "state.new", b"new");
        self.volume.sync(new, false).unwrap();
        let (from, to) = ((ROOT, name("state.new")), (ROOT, name("state")));
        self.volume.rename(from, to, RenameFlags::empty()).unwrap();
    }

    fn state_after_power_loss(&self) -> String {
        self.lose_everything();
        self.content("state").unwrap()
    }
}

#[test]
fn a_sync_of_a_new_file_makes_every_directory_durable() {
    let mut scene = Scene::new(UndoLimits::default());
    scene.volume = volume(scene.dir.path(), UndoLimits::default(), DirectorySync::Journaled);
    let dir = scene
        .volume
        .create(ROOT, name("d"), Kind::Directory(0o755), owner())
        .unwrap()
        .id;
    let id = scene.file(dir, "f", b"not synced");
    let other = scene.file(ROOT, "g", b"synced");
    scene.volume.sync(other, true).unwrap();
    scene
        .volume
        .rename((dir, name("f")), (ROOT, name("f")), RenameFlags::empty())
        .unwrap();
    let lost = scene.lose_everything();
    assert_eq!(
        (lost.files, lost.renames, lost.bytes),
        (0, 1, 10),
        "{lost:?} {id}"
    );
    assert_eq!(scene.content("g").unwrap(), "synced");
    assert_eq!(
        scene.content("d/f").unwrap(),
        "",
        "its content needs a sync of its own"
    );
}

#[test]
fn an_fdatasync_of_a_file_that_was_overwritten_in_place_commits_no_rename() {
    let scene = scene();
    let log = scene.preallocated_log();
    scene.replace_state();
    scene.volume.write(log, 0, b"entry").unwrap();
    scene.volume.sync(log, true).unwrap();
    assert_eq!(scene.state_after_power_loss(), "old");
    assert!(scene.content("log").unwrap().starts_with("entry"));
}

#[test]
fn an_fsync_of_the_same_file_writes_its_times_and_commits() {
    let scene = scene();
    let log = scene.preallocated_log();
    scene.replace_state();
    scene.volume.write(log, 0, b"entry").unwrap();
    scene.volume.sync(log, false).unwrap();
    assert_eq!(scene.state_after_power_loss(), "new");
}

#[test]
fn an_fdatasync_of_a_file_that_has_grown_commits() {
    let scene = scene();
    let log = scene.preallocated_log();
    scene.replace_state();
    scene.volume.write(log, 8190, b"entry").unwrap();
    scene.volume.sync(log, true).unwrap();
    assert_eq!(scene.state_after_power_loss(), "new");
}

#[test]
fn an_fdatasync_after_the_first_write_into_a_hole_commits_and_after_the_second_does_not() {
    for (writes_before, expected) in [(0, "new"), (1, "old")] {
        let scene = scene();
        let log = scene.preallocated_log();
        let size = Attributes {
            size: Some(1 << 20),
            ..Attributes::default()
        };
        scene.volume.set_attributes(log, &size).unwrap();
        scene.volume.sync(log, true).unwrap();
        for _ in 0..writes_before {
            scene.volume.write(log, 1 << 19, &[1; 4096]).unwrap();
            scene.volume.sync(log, true).unwrap();
        }
        scene.replace_state();
        scene.volume.write(log, 1 << 19, &[2; 4096]).unwrap();
        scene.volume.sync(log, true).unwrap();
        assert_eq!(scene.state_after_power_loss(), expected);
    }
}

#[test]
fn a_sync_of_an_unchanged_file_commits_nothing() {
    let scene = scene();
    let log = scene.preallocated_log();
    let other_dir = scene
        .volume
        .create(ROOT, name("d"), Kind::Directory(0o755), owner());
    let other_dir = other_dir.unwrap().id;
    scene.volume.sync_dir(ROOT).unwrap();
    scene.replace_state();
    scene.volume.sync(log, false).unwrap();
    scene.volume.sync_dir(other_dir).unwrap();
    assert_eq!(scene.state_after_power_loss(), "old");
}

#[test]
fn an_fsync_of_the_renamed_file_commits_its_rename_and_an_fdatasync_does_not() {
    for (data_only, expected) in [(false, "new"), (true, "old")] {
        let scene = scene();
        scene.replace_state();
        let renamed = scene.volume.lookup(ROOT, name("state")).unwrap().id;
        scene.volume.sync(renamed, data_only).unwrap();
        assert_eq!(scene.state_after_power_loss(), expected);
    }
}
