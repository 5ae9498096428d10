//! Serves the files of a run, and no others.
//!
//! The kernel opens a path only if it stays below the run's directory and contains no symlink (`openat2` with
//! RESOLVE_BENEATH and RESOLVE_NO_SYMLINKS). A separate check beforehand could be outdated by the time the
//! file is opened.

use super::response::{STORED_PAGES, with_policy};
use axum::body::Body;
use axum::http::{HeaderValue, header};
use axum::response::{IntoResponse, Response};
use nix::fcntl::{OFlag, OpenHow, ResolveFlag, open as open_directory, openat2};
use nix::sys::stat::Mode;
use results::browse::run::RunFile;
use std::fs::File;
use std::os::fd::AsFd;
use std::path::Path;
use tokio_util::io::ReaderStream;
use walkdir::WalkDir;

const LISTED_MAX: usize = 500;
/// Maximum depth of the directories that are listed.
const DEPTH_MAX: usize = 6;

pub struct OpenFile {
    file: File,
    bytes: u64,
    content_type: &'static str,
}

/// Opens a file by its path relative to the run's directory. Returns `None` if it is not a regular file of
/// the run.
pub fn open(run: &Path, path: &str) -> Option<OpenFile> {
    let flags = OFlag::O_PATH | OFlag::O_DIRECTORY | OFlag::O_CLOEXEC | OFlag::O_NOFOLLOW;
    let directory = open_directory(run, flags, Mode::empty()).ok()?;
    let how = OpenHow::new()
        // Without O_NONBLOCK, opening a named pipe would wait for a writer.
        .flags(OFlag::O_RDONLY | OFlag::O_CLOEXEC | OFlag::O_NONBLOCK)
        .resolve(
            ResolveFlag::RESOLVE_BENEATH
                | ResolveFlag::RESOLVE_NO_SYMLINKS
                | ResolveFlag::RESOLVE_NO_MAGICLINKS,
        );
    let file = File::from(openat2(directory.as_fd(), Path::new(path), how).ok()?);
    let metadata = file.metadata().ok().filter(std::fs::Metadata::is_file)?;
    Some(OpenFile {
        file,
        bytes: metadata.len(),
        content_type: content_type(path),
    })
}

/// The content type for the extension of a file. Unknown files can only be downloaded.
fn content_type(path: &str) -> &'static str {
    let extension = Path::new(path)
        .extension()
        .and_then(|extension| extension.to_str())
        .unwrap_or_default();
    match extension {
        "html" => "text/html; charset=utf-8",
        "json" => "application/json",
        "svg" => "image/svg+xml",
        "xml" => "application/xml",
        "jsonl" | "log" | "txt" | "md" | "toml" | "edn" | "csv" => "text/plain; charset=utf-8",
        _ => "application/octet-stream",
    }
}

impl OpenFile {
    /// The response with the file's content. If the file grows, only the part that existed when it
    /// was opened is sent.
    pub fn into_response(self) -> Response {
        let file = tokio::fs::File::from_std(self.file);
        let content = tokio::io::AsyncReadExt::take(file, self.bytes);
        let mut response = Body::from_stream(ReaderStream::new(content)).into_response();
        let headers = response.headers_mut();
        headers.insert(header::CONTENT_TYPE, HeaderValue::from_static(self.content_type));
        headers.insert(header::CONTENT_LENGTH, self.bytes.into());
        if self.content_type == "application/octet-stream" {
            headers.insert(
                header::CONTENT_DISPOSITION,
                HeaderValue::from_static("attachment"),
            );
        }
        with_policy(response, STORED_PAGES)
    }
}

/// Lists the files of a run, excluding symlinks. Also returns the number of files omitted after the first
/// [`LISTED_MAX`].
pub fn list(run: &Path) -> (Vec<RunFile>, usize) {
    let entries = WalkDir::new(run).max_depth(DEPTH_MAX + 1).into_iter().flatten();
    let mut files = entries
        .filter(|entry| entry.file_type().is_file())
        .filter_map(|file| {
            let path = file.path().strip_prefix(run).ok()?.to_str()?.to_owned();
            let bytes = file.metadata().map_or(0, |metadata| metadata.len());
            Some(RunFile { path, bytes })
        })
        .collect::<Vec<_>>();
    files.sort_by_cached_key(|file| (file.path.matches('/').count(), file.path.clone()));
    let omitted = files.len().saturating_sub(LISTED_MAX);
    files.truncate(LISTED_MAX);
    (files, omitted)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs;
    use std::os::unix::fs::symlink;

    #[test]
    fn only_regular_files_below_the_run_are_opened() {
        let directory = tempfile::tempdir().unwrap();
        let run = directory.path().join("run");
        fs::create_dir_all(run.join("nodes/n1")).unwrap();
        fs::write(directory.path().join("secret"), "s").unwrap();
        fs::write(run.join("nodes/n1/stderr.log"), "log").unwrap();
        symlink(directory.path().join("secret"), run.join("link.txt")).unwrap();
        symlink(directory.path(), run.join("out")).unwrap();
        symlink("nodes", run.join("inside")).unwrap();
        nix::unistd::mkfifo(&run.join("pipe"), Mode::S_IRWXU).unwrap();
        let found = open(&run, "nodes/n1/stderr.log").unwrap();
        assert_eq!(
            (found.bytes, found.content_type),
            (3, "text/plain; charset=utf-8")
        );
        let secret = directory.path().join("secret").display().to_string();
        for bad in [
            "../secret",
            "nodes/../../secret",
            "link.txt",
            "out/secret",
            "inside/n1/stderr.log",
            "pipe",
            "nodes",
            "",
            ".",
            "..",
            "/",
            &secret,
            "a\0b",
            "/proc/self/environ",
            "nope",
        ] {
            assert!(open(&run, bad).is_none(), "{bad}");
        }
        symlink(&run, directory.path().join("alias")).unwrap();
        assert!(open(&directory.path().join("alias"), "nodes/n1/stderr.log").is_none());
        let (files, omitted) = list(&run);
        let paths: Vec<&str> = files.iter().map(|file| file.path.as_str()).collect();
        assert_eq!(paths, ["nodes/n1/stderr.log"]);
        assert_eq!(omitted, 0);
    }

    #[test]
    fn unknown_files_are_downloads() {
        assert_eq!(content_type("report.html"), "text/html; charset=utf-8");
        assert_eq!(content_type("nodes/n1/data/x"), "application/octet-stream");
        assert_eq!(content_type("capture.pcapng"), "application/octet-stream");
    }
}
