//! What the name or the first bytes of a file say about it: compiled code, a cache, a log or a lock.

use std::fs::File;
use std::io::Read;
use std::path::Path;

/// The directories in which compilers and package managers keep their results.
const CACHES: [&str; 8] = [
    "__pycache__",
    ".cache",
    ".cargo",
    ".ccache",
    ".gradle",
    ".m2",
    ".npm",
    "go-build",
];
/// Marks any other cache, such as Cargo's `target`.
pub const CACHE_TAG: &str = "CACHEDIR.TAG";

pub fn has_extension(path: &Path, extensions: &[&str]) -> bool {
    path.extension()
        .is_some_and(|own| extensions.iter().any(|it| own == *it))
}

/// Whether a directory has the name of a cache. A node may still keep its state there.
pub fn is_cache_name(dir: &Path) -> bool {
    CACHES.iter().any(|name| dir.ends_with(name))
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

/// Whether a regular file is an executable, a library or an object file.
pub fn is_compiled(path: &Path) -> bool {
    const CORE_DUMP: u8 = 4;
    let mut start = [0; 17];
    let has_start = File::open(path)
        .and_then(|mut file| file.read_exact(&mut start))
        .is_ok();
    has_start && (start.starts_with(b"\x7fELF") && start[16] != CORE_DUMP || start.starts_with(b"!<arch>\n"))
        || has_extension(path, &["class", "jar", "beam", "dll", "wasm"])
}
