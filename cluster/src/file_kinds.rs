//! What the name of a file suggests: a runtime's cache, a log or a lock. No name permits a write to a real file.

use std::path::Path;

fn has_extension(path: &Path, extensions: &[&str]) -> bool {
    path.extension()
        .is_some_and(|own| extensions.iter().any(|it| own == *it))
}

/// Whether Python, the JVM or the tracer writes the file for itself, whatever the program does.
pub fn is_runtime_file(path: &Path) -> bool {
    let mut names = path.iter().rev().take(2);
    names.any(|name| {
        name == "__pycache__"
            || name == ".harness-clock"
            || name.as_encoded_bytes().starts_with(b"hsperfdata_")
    })
}

/// Whether a file has the name of diagnostic output. A write-ahead log may have such a name too.
pub fn is_log_name(path: &Path) -> bool {
    has_extension(path, &["log", "out", "err"])
}

/// Whether a file only coordinates running processes, as the index of SQLite's log does.
pub fn is_lock_name(path: &Path) -> bool {
    has_extension(path, &["lock", "lck", "pid"]) || path.as_os_str().as_encoded_bytes().ends_with(b"-shm")
}
