//! Overwrites the secrets in the files that nodes and client programs have written.
//!
//! The harness masks its own files as it writes them, but a server needs the real password in its
//! configuration until it stops.

use nix::unistd::{Whence, lseek};
use protocols::secret;
use std::fs::{self, File, Permissions};
use std::io::{self, Seek};
use std::os::unix::fs::{FileExt, MetadataExt, PermissionsExt};
use std::path::Path;

const CHUNK_BYTES: usize = 1 << 20;

/// Overwrites the secrets in a file, or in all files below a directory. Does not follow symbolic links.
pub fn scrub(path: &Path) {
    let mut paths = Vec::from_iter(secret::exist().then(|| path.to_owned()));
    while let Some(path) = paths.pop() {
        let scrubbed = fs::symlink_metadata(&path).and_then(|metadata| {
            if metadata.is_dir() {
                paths.extend(fs::read_dir(&path)?.flatten().map(|entry| entry.path()));
            } else if metadata.is_file() {
                scrub_file(&path, metadata.permissions())?;
            }
            Ok(())
        });
        if let Err(error) = scrubbed
            && error.kind() != io::ErrorKind::NotFound
        {
            eprintln!(
                "warning: {} may contain a secret: {error}",
                results::text::line(&path.display().to_string())
            );
        }
    }
}

fn scrub_file(path: &Path, permissions: Permissions) -> io::Result<()> {
    let file = File::open(path)?;
    let length = file.metadata()?.len();
    let mut position = 0;
    // Seeking skips the holes of sparse files, and fails if only a hole remains.
    while let Ok(start) = lseek(&file, position as i64, Whence::SeekData) {
        let start = start as u64;
        // Chunks overlap, so that every secret lies completely within one of them.
        let size = length
            .saturating_sub(start)
            .min((CHUNK_BYTES + secret::ENCODED_BYTES_MAX) as u64);
        let mut chunk = vec![0; size as usize];
        file.read_exact_at(&mut chunk, start)?;
        if secret::overwrite(&mut chunk) {
            if file.metadata()?.nlink() > 1 {
                // Another name of the file may be outside the run.
                fs::remove_file(path)?;
                (&file).rewind()?;
                let mut copy = File::create_new(path)?;
                copy.set_permissions(permissions.clone())?;
                io::copy(&mut &file, &mut copy)?;
                return scrub_file(path, permissions);
            }
            fs::set_permissions(path, Permissions::from_mode(permissions.mode() | 0o200))?;
            File::options()
                .write(true)
                .open(path)?
                .write_all_at(&chunk, start)?;
            fs::set_permissions(path, permissions.clone())?;
        }
        position = start + CHUNK_BYTES as u64;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_secret_is_overwritten_across_chunks_but_not_through_links() {
        const SECRET: &str = "swordfish-in-a-unit-test";
        secret::hide(SECRET);
        let place = tempfile::tempdir().unwrap();
        let (data, outside) = (place.path().join("data"), place.path().join("outside"));
        fs::create_dir(&data).unwrap();
        fs::write(&outside, SECRET).unwrap();
        std::os::unix::fs::symlink(&outside, data.join("link")).unwrap();
        fs::hard_link(&outside, data.join("hard")).unwrap();
        let padding = "x".repeat(CHUNK_BYTES - 5);
        fs::write(data.join("wal"), format!("{padding}{SECRET}.")).unwrap();
        fs::set_permissions(data.join("wal"), Permissions::from_mode(0o400)).unwrap();
        scrub(&data);
        let text = fs::read_to_string(data.join("wal")).unwrap();
        assert_eq!(text[padding.len()..], format!("{}.", "*".repeat(SECRET.len())));
        assert_eq!(
            fs::read_to_string(data.join("hard")).unwrap(),
            "*".repeat(SECRET.len())
        );
        assert_eq!(fs::read_to_string(outside).unwrap(), SECRET);
    }
}
