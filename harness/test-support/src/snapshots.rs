//! Insta snapshots that contain their own input, so that a case and its result can be read together.

use std::fs;
use std::path::Path;

/// The name and the text, without insta's header, of each `.snap` file in a directory.
///
/// # Panics
/// If the directory cannot be read, or has no snapshots.
pub fn snapshot_cases(directory: &Path) -> Vec<(String, String)> {
    let paths = fs::read_dir(directory)
        .expect("the directory exists")
        .flatten()
        .map(|entry| entry.path());
    let read = |path: std::path::PathBuf| {
        let name = path.file_name()?.to_str()?.strip_suffix(".snap")?.to_owned();
        let text = fs::read_to_string(&path).expect("snapshots are UTF-8");
        let (_, body) = text.split_once("\n---\n").expect("a snapshot has a header");
        Some((name, body.to_owned()))
    };
    let cases: Vec<_> = paths.filter_map(read).collect();
    assert!(!cases.is_empty(), "{} has no snapshots", directory.display());
    cases
}
