//! The stores that earlier releases have written: `harness/tests/program/files/earlier/COMMIT.tar.gz`.
//!
//! An archive has the directory `store`, without its pages and most logs, and in `ex` the programs that its step files
//! need. Only the paths of the recording machine were changed. Never update an archive: every later version has to read it.

use flate2::read::GzDecoder;
use std::fs::{self, File};
use std::path::{Path, PathBuf};

/// The directory of the archives.
pub const EARLIER: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../tests/program/files/earlier");

/// The runs that tests change or examine: a name, the release, and the directory in its store.
#[rustfmt::skip]
const RUNS: [(&str, &str, &str); 8] = [
    ("timed-invalid", "1ee83a8", "paxos/20261219T230058Z-7171044"),
    ("timed-valid", "1ee83a8", "paxos/20261219T230102Z-5091288"),
    ("stepped-valid", "6757eb05", "course-raft/20270102T081834Z-1"),
    ("stepped-invalid", "6757eb05", "course-paxos/20270102T081840Z-1"),
    ("stepped-stall", "6757eb05", "course-paxos/20270102T081855Z-1"),
    ("stepped-crash", "6757eb05", "course-paxos/20270102T081907Z-1"),
    ("stepped-lost-write", "db697dc0", "course-raft/20270104T185311Z-1"),
    ("stepped-disagreement", "db697dc0", "course-raft/20270104T185327Z-1"),
];

/// Unpacks the archive of a release into a directory.
pub fn unpack_release(release: &str, directory: &Path) {
    unpack(release, directory, "");
}

/// Unpacks one named run into `directory/store`, and returns the run's directory.
pub fn unpack_run(name: &str, directory: &Path) -> PathBuf {
    let (_, release, path) = RUNS.iter().find(|run| run.0 == name).expect("the run has a name");
    let member = format!("store/{path}");
    unpack(release, directory, &member);
    directory.join(member)
}

/// Unpacks the entries below `member`.
fn unpack(release: &str, directory: &Path, member: &str) {
    fs::create_dir_all(directory).expect("the directory is writable");
    let file = File::open(format!("{EARLIER}/{release}.tar.gz")).expect("the release has an archive");
    let mut archive = tar::Archive::new(GzDecoder::new(file));
    archive.set_preserve_mtime(false);
    for entry in archive.entries().expect("the archive is readable") {
        let mut entry = entry.expect("the archive is whole");
        if entry.path().is_ok_and(|path| path.starts_with(member)) {
            entry.unpack_in(directory).expect("the entry can be unpacked");
        }
    }
}
