//! Log files of nodes: one per output stream, with a timestamp before each line.
//!
//! A line looks like `31.418042 text`, where the timestamp is in seconds since the start of the run. Bytes
//! other than secrets are kept unchanged, valid UTF-8 or not; only line length and file size are limited. Each stream has a
//! dedicated reader thread, so that timestamps do not depend on the load of the runtime. Lines from the same
//! read share a timestamp.
//!
//! All starts of a node append to the same files, separated by notes from the harness. [`LogWatch`] waits for
//! a line, and `tail` reads the last lines.

mod queue;
mod tail;
mod watch;

pub use queue::{LogLines, LogMatch};
pub use tail::{last_lines, last_output};
pub(crate) use watch::Watches;
pub use watch::{LineFollower, LogStream, LogWatch};

use protocols::secret;
use std::fs::File;
use std::io::{self, PipeReader, Read, Write};
use std::path::Path;
use std::time::{Duration, Instant};
use tokio::sync::oneshot;

/// Bytes kept per line. The rest is dropped, and the line ends with a note about it.
pub const LINE_BYTES_MAX: usize = 16 * 1024;

/// How much of each line is kept.
#[derive(Debug, Clone, Copy)]
pub struct Limits {
    /// In the log file.
    pub logged_bytes: usize,
    /// For the callback. Not less than `logged_bytes`.
    pub reported_bytes: usize,
}

impl Limits {
    /// For the output of a node whose lines are compared. A line may contain its whole state.
    pub const COMPARED: Limits = Limits {
        logged_bytes: LINE_BYTES_MAX,
        reported_bytes: 1 << 20,
    };

    /// The same limit for the file and the callback.
    pub fn of(bytes: usize) -> Limits {
        Limits {
            logged_bytes: bytes,
            reported_bytes: bytes,
        }
    }
}

/// A line of a stream.
#[derive(Debug, Clone, Copy)]
pub struct Line<'a> {
    /// Without the newline.
    pub text: &'a [u8],
    /// When the end of the line arrived, on the run's clock.
    pub at: Duration,
    /// Whether the line was longer than `text`.
    pub is_truncated: bool,
    /// False if the stream ended first.
    pub has_newline: bool,
    /// The number of reads with a part of the line. The process has needed at least as many writes, and exactly as many
    /// for a short line in a pipe that keeps writes apart.
    pub writes: u32,
}

impl<'a> Line<'a> {
    /// A line that was written at once.
    pub fn whole(text: &'a [u8], at: Duration) -> Line<'a> {
        Line {
            text,
            at,
            is_truncated: false,
            has_newline: true,
            writes: 1,
        }
    }

    /// The first [`LINE_BYTES_MAX`] bytes.
    pub fn start(&self) -> &'a [u8] {
        &self.text[..self.text.len().min(LINE_BYTES_MAX)]
    }
}

/// Maximum number of bytes written to a file per start of a node. A note marks the end of a full log.
pub const FILE_BYTES_MAX: u64 = 512 * 1024 * 1024;

/// Prefix of the harness's own notes.
const NOTE_MARK: &str = "[harness]";

/// Opens a log for appending, creating it if necessary.
///
/// # Errors
/// If the file cannot be opened.
pub fn open(path: &Path) -> io::Result<File> {
    File::options().create(true).append(true).open(path)
}

/// Appends a note from the harness. It uses a single write, so that the note cannot land inside a line of the
/// node.
pub fn note(mut file: &File, at: Duration, text: &str) -> io::Result<()> {
    file.write_all(format!("{} {NOTE_MARK} {text}\n", Stamp(at)).as_bytes())
}

/// Formats a log line with its timestamp, for lines that do not arrive through a pipe.
pub(crate) fn stamped(text: &[u8], at: Duration) -> Vec<u8> {
    [
        format!("{} ", Stamp(at)).as_bytes(),
        &secret::mask_bytes(text),
        b"\n",
    ]
    .concat()
}

/// Copies a stream into a log on a new thread, until all writers have closed the stream. The returned
/// receiver completes when all output is in the file.
///
/// `on_line` is called with each complete line and the time at which its end arrived, before the
/// line is written to the file. Lines are truncated after `line_bytes_max` bytes.
///
/// # Errors
/// When the thread cannot be started.
pub fn follow(
    stream: PipeReader,
    file: File,
    epoch: Instant,
    name: &str,
    line_bytes_max: usize,
    mut on_line: impl FnMut(&[u8], Duration) + Send + 'static,
) -> io::Result<oneshot::Receiver<()>> {
    let on_line = move |line: Line<'_>| on_line(line.text, line.at);
    follow_with_partial(
        stream,
        file,
        epoch,
        name,
        Limits::of(line_bytes_max),
        on_line,
        |_| (),
    )
}

/// Like [`follow`], but also calls `on_partial_line` with the beginning of an unterminated line.
///
/// # Errors
/// When the thread cannot be started.
pub fn follow_with_partial(
    stream: PipeReader,
    file: File,
    epoch: Instant,
    name: &str,
    limits: Limits,
    mut on_line: impl FnMut(Line<'_>) + Send + 'static,
    mut on_partial_line: impl FnMut(&[u8]) + Send + 'static,
) -> io::Result<oneshot::Receiver<()>> {
    let (done_sender, done) = oneshot::channel();
    let name = name.to_owned();
    std::thread::Builder::new()
        .name(format!("log {name}"))
        .spawn(move || {
            if let Err(error) = copy(stream, file, epoch, limits, &mut on_line, &mut on_partial_line) {
                tracing::warn!("the log {name} is incomplete: {error}");
            }
            // The caller may have stopped waiting.
            let _ = done_sender.send(());
        })?;
    Ok(done)
}

fn copy(
    mut stream: PipeReader,
    mut file: File,
    epoch: Instant,
    limits: Limits,
    on_line: &mut impl FnMut(Line<'_>),
    on_partial_line: &mut impl FnMut(&[u8]),
) -> io::Result<()> {
    let mut chunk = vec![0; 64 * 1024];
    let mut out = Vec::with_capacity(2 * chunk.len());
    let mut stamper = LineStamper::new(limits);
    let mut room_bytes = FILE_BYTES_MAX;
    let mut result = Ok(());
    loop {
        crate::threads::announcement::await_input(&stream);
        // A pipe that keeps writes apart needs a read for each write. They share one wait, and one write to the file.
        let mut waiting_bytes = crate::kernel::unread_bytes(&stream).unwrap_or(0);
        let has_ended = loop {
            let bytes = match stream.read(&mut chunk) {
                Err(error) if error.kind() == io::ErrorKind::Interrupted => break false,
                // A pseudo-terminal reports the end of its stream in this way.
                Err(error) if error.raw_os_error() == Some(nix::libc::EIO) => 0,
                Err(error) => return Err(error),
                Ok(bytes) => bytes,
            };
            match bytes {
                0 => stamper.finish(false, epoch.elapsed(), &mut out, on_line),
                _ => stamper.push(&chunk[..bytes], epoch.elapsed(), &mut out, on_line),
            }
            waiting_bytes = waiting_bytes.saturating_sub(bytes);
            if bytes == 0 || waiting_bytes == 0 {
                break bytes == 0;
            }
        };
        if stamper.writes > 0 {
            on_partial_line(stamper.logged_text());
        }
        // A full log or disk must not block the node, so its output is read to the end regardless.
        if room_bytes > 0 && result.is_ok() {
            result = file.write_all(&out);
            room_bytes = room_bytes.saturating_sub(out.len() as u64);
            if room_bytes == 0 && result.is_ok() {
                result = note(
                    &file,
                    epoch.elapsed(),
                    "this log is full; further output is dropped",
                );
            }
        }
        out.clear();
        if has_ended {
            return result;
        }
    }
}

/// Splits a stream into lines and puts the arrival time before each.
#[derive(Debug)]
struct LineStamper {
    limits: Limits,
    /// The incomplete line, up to the limit, and when it began to arrive.
    text: Vec<u8>,
    began: Duration,
    /// The length of that line, and the number of its chunks.
    line_bytes: usize,
    writes: u32,
}

impl LineStamper {
    fn new(limits: Limits) -> LineStamper {
        LineStamper {
            limits,
            text: Vec::new(),
            began: Duration::ZERO,
            line_bytes: 0,
            writes: 0,
        }
    }

    /// Adds bytes that arrived at time `at`, and appends the completed lines to `out`.
    fn push(&mut self, chunk: &[u8], at: Duration, out: &mut Vec<u8>, on_line: &mut impl FnMut(Line<'_>)) {
        for piece in chunk.split_inclusive(|byte| *byte == b'\n') {
            if self.writes == 0 {
                self.began = at;
            }
            self.writes = self.writes.saturating_add(1);
            let text = piece.strip_suffix(b"\n").unwrap_or(piece);
            let kept = text.len().min(self.limits.reported_bytes - self.text.len());
            self.text.extend_from_slice(&text[..kept]);
            self.line_bytes += text.len();
            if text.len() < piece.len() {
                self.finish(true, at, out, on_line);
            }
        }
    }

    fn logged_text(&self) -> &[u8] {
        &self.text[..self.text.len().min(self.limits.logged_bytes)]
    }

    /// Appends the incomplete line to `out`, if there is one.
    fn finish(
        &mut self,
        has_newline: bool,
        at: Duration,
        out: &mut Vec<u8>,
        on_line: &mut impl FnMut(Line<'_>),
    ) {
        if self.writes == 0 {
            return;
        }
        on_line(Line {
            text: &self.text,
            at,
            is_truncated: self.line_bytes > self.text.len(),
            has_newline,
            writes: self.writes,
        });
        // A write to a vector cannot fail.
        let _ = write!(out, "{} ", Stamp(self.began));
        out.extend_from_slice(&secret::mask_bytes(self.logged_text()));
        let cut_bytes = self.line_bytes - self.logged_text().len();
        if cut_bytes > 0 {
            let _ = write!(out, " {NOTE_MARK} {cut_bytes} more bytes cut");
        }
        out.push(b'\n');
        self.text.clear();
        (self.line_bytes, self.writes) = (0, 0);
    }
}

/// Formats a time as seconds with six decimals.
struct Stamp(Duration);

impl std::fmt::Display for Stamp {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}.{:06}", self.0.as_secs(), self.0.subsec_micros())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn stamp(chunks: &[(u64, &[u8])]) -> String {
        let (mut stamper, mut out) = (LineStamper::new(Limits::COMPARED), Vec::new());
        for (at_ms, chunk) in chunks {
            stamper.push(chunk, Duration::from_millis(*at_ms), &mut out, &mut |_| ());
        }
        stamper.finish(false, Duration::ZERO, &mut out, &mut |_| ());
        String::from_utf8_lossy(&out).into_owned()
    }

    #[test]
    fn a_stamp_is_the_time_at_which_a_line_began_to_arrive() {
        let lines = stamp(&[(1_500, b"one\ntw"), (2_000, b"o\n"), (31_418, b"\nend")]);
        assert_eq!(lines, "1.500000 one\n1.500000 two\n31.418000 \n31.418000 end\n");
    }

    #[test]
    fn bytes_are_kept_as_they_are() {
        let (mut stamper, mut out) = (LineStamper::new(Limits::COMPARED), Vec::new());
        stamper.push(b"\xff\x1b[2J\r\n", Duration::ZERO, &mut out, &mut |_| ());
        assert_eq!(out, b"0.000000 \xff\x1b[2J\r\n");
    }

    #[test]
    fn a_line_that_is_too_long_is_cut_with_a_note() {
        let half = vec![b'x'; LINE_BYTES_MAX];
        let lines = stamp(&[(0, &half), (1, &half), (2, b"y\nnext\n")]);
        let (first, second) = lines.split_once('\n').unwrap();
        assert!(first.ends_with(&format!("x [harness] {} more bytes cut", LINE_BYTES_MAX + 1)));
        assert!(first.len() < LINE_BYTES_MAX + 100);
        assert_eq!(second, "0.002000 next\n");
    }

    #[test]
    fn the_callback_gets_each_complete_line_once_without_its_stamp() {
        let (mut stamper, mut out, mut lines) = (LineStamper::new(Limits::COMPARED), Vec::new(), Vec::new());
        let mut on_line = |line: Line<'_>| lines.push(String::from_utf8_lossy(line.text).into_owned());
        stamper.push(b"one\ntw", Duration::ZERO, &mut out, &mut on_line);
        stamper.push(b"o\n\nen", Duration::ZERO, &mut out, &mut on_line);
        stamper.finish(false, Duration::ZERO, &mut out, &mut on_line);
        stamper.finish(false, Duration::ZERO, &mut out, &mut on_line);
        assert_eq!(lines, ["one", "two", "", "en"]);
    }
}
