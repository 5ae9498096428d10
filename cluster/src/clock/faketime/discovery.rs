//! Finds libfaketime on this machine.

use super::compatibility::LibraryTraits;
use crate::error::Missing;
use std::ffi::OsStr;
use std::fs;
use std::path::{Path, PathBuf};

/// Environment variable with the path of a libfaketime to use instead of the installed one.
pub const OVERRIDE: &str = "HARNESS_LIBFAKETIME";

/// Library directories. Their architecture-specific subdirectories are searched too.
const LIBRARY_DIRS: [&str; 4] = ["/usr/local/lib", "/usr/lib", "/usr/lib64", "/lib"];

/// The multi-threaded build comes first, because only it is thread-safe.
const LIBRARY_NAMES: [&str; 2] = ["libfaketimeMT.so.1", "libfaketime.so.1"];

/// Finds libfaketime: the file `named`, or else the first installed file built for this architecture.
pub fn find_library(named: Option<&OsStr>) -> Result<(String, LibraryTraits), Missing> {
    let fits = |file: &Path| LibraryTraits::read_from(file).is_ok_and(|traits| traits.is_native());
    let file = match named {
        Some(named) => PathBuf::from(named),
        None => candidates()
            .into_iter()
            .find(|file| fits(file))
            .ok_or_else(|| Missing {
                reason: "libfaketime is not installed".to_owned(),
                fix: format!("`apt-get install libfaketime`, or set {OVERRIDE} to its file"),
            })?,
    };
    let unsuitable = |error: String| Missing {
        reason: format!("{} cannot be preloaded: {error}", file.display()),
        fix: format!("set {OVERRIDE} to a libfaketime, or unset it to use the installed one"),
    };
    let file = fs::canonicalize(&file).map_err(|error| unsuitable(error.to_string()))?;
    let traits = LibraryTraits::read_from(&file).map_err(|error| unsuitable(error.to_string()))?;
    if !traits.is_native() {
        return Err(unsuitable("it is built for a different architecture".to_owned()));
    }
    match file.to_str() {
        Some(text) if !text.contains([' ', ':']) => Ok((text.to_owned(), traits)),
        _ => Err(unsuitable("its path contains a space or a colon".to_owned())),
    }
}

fn candidates() -> Vec<PathBuf> {
    let mut dirs = Vec::new();
    for dir in LIBRARY_DIRS.map(PathBuf::from) {
        // On Debian: /usr/lib/x86_64-linux-gnu/faketime.
        let architecture_dirs = fs::read_dir(&dir).into_iter().flatten().flatten();
        let architecture_dirs = architecture_dirs.map(|entry| entry.path());
        let mut architecture_dirs: Vec<_> = architecture_dirs
            .filter(|path| path.as_os_str().to_string_lossy().contains("-linux-"))
            .collect();
        architecture_dirs.sort();
        dirs.push(dir);
        dirs.extend(architecture_dirs);
    }
    let files = |name: &'static str| {
        let paths = dirs
            .iter()
            .flat_map(move |dir| [dir.join("faketime").join(name), dir.join(name)]);
        paths.filter(|file| file.is_file()).collect::<Vec<_>>()
    };
    LIBRARY_NAMES.into_iter().flat_map(files).collect()
}
