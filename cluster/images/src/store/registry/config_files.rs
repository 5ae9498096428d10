//! Finds and reads the configuration files of Docker and Podman.

use std::fmt::Display;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::{env, fs};

use crate::error::Problem;
use history::text::visible;

/// `$XDG_CONFIG_HOME`, by default `~/.config`.
pub fn user_configuration() -> Option<PathBuf> {
    let directory = env::var_os("XDG_CONFIG_HOME").map(PathBuf::from);
    let directory = directory.filter(|directory| directory.is_absolute());
    directory.or_else(|| Some(env::home_dir()?.join(".config")))
}

/// The files of a directory that have this extension, sorted by name.
pub fn files_in(directory: &Path, extension: &str) -> Vec<PathBuf> {
    let entries = fs::read_dir(directory).into_iter().flatten().flatten();
    let mut files: Vec<PathBuf> = entries.map(|entry| entry.path()).collect();
    files.retain(|file| file.extension().is_some_and(|found| found == extension) && file.is_file());
    files.sort();
    files
}

/// The text of a file. It is empty if the file does not exist, or if only another user may read it, as is common in
/// `/etc/docker`.
pub fn read(path: &Path) -> Result<String, Problem> {
    match fs::read_to_string(path) {
        Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::PermissionDenied) => {
            Ok(String::new())
        }
        text => text.map_err(Problem::at(path)),
    }
}

/// The error for a mistake in a file.
pub fn invalid(path: &Path, reason: impl Display) -> Problem {
    let reason = visible(&reason.to_string(), 300);
    Problem::Other(format!("{} is invalid: {reason}", path.display()))
}
