//! The files that programs have written in the view, and their copies in the run's directory.

use super::{Layer, View, shown};
use crate::file_kinds::{is_log_name, is_runtime_file};
use crate::files::copy_sparse;
use crate::threads::lock;
use std::fs::{self, File};
use std::io::{self, BufRead, BufReader, Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};

/// A regular file with new content.
struct ChangedFile {
    path: PathBuf,
    /// The path by which the harness reaches the file.
    content: PathBuf,
    length: u64,
    /// The length of the real file if programs have only appended to it, or else zero.
    old_length: u64,
}

impl View {
    /// The files that programs have written since the last reset, except private files and runtime caches.
    pub(crate) fn written_paths(&self) -> Vec<PathBuf> {
        let mut paths = Vec::from_iter(self.kept_files().map(|it| it.path));
        paths.sort();
        paths
    }

    /// The largest file that programs have written, except logs, with the number of its new bytes.
    pub fn largest_output(&self) -> Option<(String, u64)> {
        self.changed_files()
            .filter(|it| !is_log_name(&it.path))
            .map(|it| (shown(&it.path), it.length - it.old_length))
            .max_by_key(|(_, bytes)| *bytes)
    }

    /// Copies the [written files](View::written_paths) to their absolute paths below `to`. Old content may be large or private, so `NAME.appended` has
    /// only the new end of a file.
    pub(crate) fn copy_changes(&self, to: &Path) -> io::Result<()> {
        for changed in self.kept_files() {
            let to = to.join(changed.path.strip_prefix("/").unwrap_or(&changed.path));
            // A running node may have removed the file meanwhile.
            let Ok(mut file) = File::open(&changed.content) else {
                continue;
            };
            if changed.old_length == 0 {
                copy_sparse(file, &to)?;
            } else {
                to.parent().map(fs::create_dir_all).transpose()?;
                let mut end = File::create(to.with_added_extension("appended"))?;
                end.set_permissions(file.metadata()?.permissions())?;
                file.seek(SeekFrom::Start(changed.old_length))?;
                io::copy(&mut file, &mut end)?;
            }
        }
        Ok(())
    }

    /// A program may have rewritten, copied or renamed a file with secrets.
    fn kept_files(&self) -> impl Iterator<Item = ChangedFile> {
        self.changed_files()
            .filter(|it| it.old_length > 0 || !is_private(&it.path) && !is_private(&it.content))
    }

    fn changed_files(&self) -> impl Iterator<Item = ChangedFile> {
        let state = lock(&self.state);
        let in_layer = state.layer.iter().flat_map(Layer::changes);
        let in_layer = in_layer.map(|it| (it.path, it.content));
        let copies = self.method.copies().into_iter().flat_map(|it| it.changes());
        let strays = state.strays.iter().map(|path| (path.clone(), path.clone()));
        let files = in_layer
            .chain(copies)
            .chain(strays)
            .filter_map(|(path, content)| {
                let length = content.symlink_metadata().ok().filter(|it| it.is_file())?.len();
                let old_length = match state.appends.old_length(&path) {
                    _ if is_runtime_file(&path) => return None,
                    _ if path == content => None,
                    Some(known) => Some(known.min(length)),
                    None => kept_length(&path, &content),
                };
                (old_length != Some(length)).then_some(ChangedFile {
                    path,
                    content,
                    length,
                    old_length: old_length.unwrap_or(0),
                })
            });
        Vec::from_iter(files).into_iter()
    }
}

/// Whether there is a private file with content at this path.
fn is_private(path: &Path) -> bool {
    let is_regular = path.symlink_metadata().is_ok_and(|it| it.is_file());
    let mut start = Vec::new();
    // An unreadable file has no content that a program could have kept.
    let _ = is_regular.then(|| File::open(path)?.take(1 << 20).read_to_end(&mut start));
    !start.is_empty() && (secrets::is_private(path, path, &start) || secrets::has_password(path, &start))
}

/// The length of a real file, if the new file begins with all its content.
fn kept_length(real: &Path, new: &Path) -> Option<u64> {
    let length = real.symlink_metadata().ok().filter(|it| it.is_file())?.len();
    let mut real = BufReader::new(File::open(real).ok()?);
    let mut new = BufReader::new(File::open(new).ok()?);
    loop {
        let (old, written) = (real.fill_buf().ok()?, new.fill_buf().ok()?);
        let common = old.len().min(written.len());
        if common == 0 || old[..common] != written[..common] {
            return old.is_empty().then_some(length);
        }
        real.consume(common);
        new.consume(common);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_file_that_begins_with_all_old_content_has_kept_it() {
        let dir = tempfile::tempdir().unwrap();
        let (real, new) = (dir.path().join("real"), dir.path().join("new"));
        let old = "old\n".repeat(5000);
        fs::write(&real, &old).unwrap();
        for (content, expected) in [
            (old.clone(), Some(20_000)),
            (format!("{old}new"), Some(20_000)),
            (old[..19_999].to_owned(), None),
            (format!("{}!new", &old[..19_999]), None),
        ] {
            fs::write(&new, content).unwrap();
            assert_eq!(kept_length(&real, &new), expected);
        }
        assert_eq!(kept_length(&dir.path().join("missing"), &new), None);
    }
}
