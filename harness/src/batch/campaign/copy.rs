//! Copies the directory of a run to another file system or campaign.

use anyhow::{Context, Result};
use std::fs;
use std::io;
use std::path::Path;
use walkdir::WalkDir;

/// Copies the directories and regular files of a run. A run may come from another machine, so symlinks are
/// neither followed nor copied.
pub fn copy_run(from: &Path, to: &Path) -> Result<()> {
    copy_tree(from, to).with_context(|| format!("cannot copy {} to {}", from.display(), to.display()))
}

fn copy_tree(from: &Path, to: &Path) -> io::Result<()> {
    fs::create_dir_all(to)?;
    for entry in WalkDir::new(from).min_depth(1) {
        let entry = entry?;
        let target = to.join(entry.path().strip_prefix(from).expect("the walk begins there"));
        if entry.file_type().is_dir() {
            fs::create_dir_all(target)?;
        } else if entry.file_type().is_file() {
            fs::copy(entry.path(), target)?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_are_copied_and_symlinks_are_not() {
        let root = tempfile::tempdir().unwrap();
        let [run, copy, secret] = ["run", "a/copy", "secret"].map(|name| root.path().join(name));
        fs::create_dir_all(run.join("n1")).unwrap();
        fs::write(run.join("n1/log"), "text").unwrap();
        fs::write(&secret, "").unwrap();
        std::os::unix::fs::symlink(&secret, run.join("link")).unwrap();
        copy_run(&run, &copy).unwrap();
        assert_eq!(fs::read_to_string(copy.join("n1/log")).unwrap(), "text");
        assert!(!copy.join("link").exists());
    }
}
