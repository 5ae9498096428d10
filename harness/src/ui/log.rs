//! `harness.log` in the directory of a run: messages of the harness itself, such as warnings from the
//! network, the disks and the recorder. The history covers only the system under test.
//!
//! A process executes one run, so there is one log. Errors, and more with `-v`, also appear on the screen.

use crate::process::mutex::lock;
use crate::process::redaction;
use crate::ui::progress::Console;
use results::RunDir;
use std::collections::BTreeSet;
use std::fs::File;
use std::io::{self, Write};
use std::sync::{Mutex, OnceLock};
use tracing_subscriber::Layer;
use tracing_subscriber::filter::{LevelFilter, Targets};
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::util::SubscriberInitExt;

static FILE: OnceLock<Mutex<File>> = OnceLock::new();
static CONSOLE: Mutex<Option<Console>> = Mutex::new(None);
/// The notes of a worker, which has no terminal.
static COLLECTED: Mutex<Option<Vec<String>>> = Mutex::new(None);
static PRINTED_ONCE: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());

/// Crates of the harness. Other crates only log warnings and errors.
const OUR_CRATES: [&str; 6] = ["harness", "cluster", "disk", "nemesis", "checker", "results"];

/// Maximum length of a message on the screen, in characters.
const MESSAGE_CHARS_MAX: usize = 400;

/// Installs the loggers for the file (as JSON if `json`) and the screen. `verbose` is the number of `-v`
/// flags.
pub fn install(json: bool, verbose: u8) {
    let (file_level, screen_level) = match verbose {
        0 => (LevelFilter::INFO, LevelFilter::ERROR),
        1 => (LevelFilter::DEBUG, LevelFilter::INFO),
        _ => (LevelFilter::TRACE, LevelFilter::DEBUG),
    };
    let targets = |level: LevelFilter| {
        Targets::new()
            .with_default(level.min(LevelFilter::WARN))
            .with_targets(OUR_CRATES.map(|name| (name, level)))
    };
    let file = tracing_subscriber::fmt::layer()
        .with_writer(|| LogFile)
        .with_ansi(false);
    let file = if json { file.json().boxed() } else { file.boxed() };
    let screen = tracing_subscriber::fmt::layer()
        .with_writer(|| Screen)
        .with_ansi(false)
        .without_time()
        .with_target(false);
    let layers = tracing_subscriber::registry()
        .with(file.with_filter(targets(file_level)))
        // A FUSE reply fails whenever the process that waits for it is killed, which is routine here.
        .with(screen.with_filter(targets(screen_level).with_target("fuser", LevelFilter::OFF)));
    // This fails only if a logger is already installed, and that logger is good enough.
    let _ = layers.try_init();
}

/// Starts to write `harness.log` of this run.
pub fn open(run: &RunDir) -> io::Result<()> {
    let file = File::options()
        .create(true)
        .append(true)
        .open(run.file("harness.log"))?;
    // A second run in this process would use the first run's log, but a process executes only one run.
    let _ = FILE.set(Mutex::new(file));
    Ok(())
}

/// Prints messages through this console from now on, so that they do not break the live display.
pub fn set_console(console: Console) {
    if let Ok(mut current) = CONSOLE.lock() {
        *current = Some(console);
    }
}

/// Keeps later messages of [`println()`] for [`take_notes`].
pub fn collect_notes() {
    *lock(&COLLECTED) = Some(Vec::new());
}

pub fn take_notes() -> Vec<String> {
    lock(&COLLECTED).as_mut().map(std::mem::take).unwrap_or_default()
}

/// Prints a message that several rounds or clusters may have.
pub fn println_once(text: &str) {
    if lock(&PRINTED_ONCE).insert(text.to_owned()) {
        println(text);
    }
}

pub fn println(text: &str) {
    if let Some(notes) = &mut *lock(&COLLECTED) {
        return notes.push(text.to_owned());
    }
    match console() {
        Some(console) => console.println(text),
        None => eprintln!("{}", printable(text)),
    }
}

/// Prints a message that must not be missed, for example about lost run data, even with `-q`.
pub fn println_always(text: &str) {
    match console() {
        Some(console) => console.println_always(&printable(text)),
        None => eprintln!("{}", printable(text)),
    }
}

/// Removes the live display before the process exits.
pub fn close_console() {
    console().iter().for_each(Console::close);
}

fn console() -> Option<Console> {
    CONSOLE.lock().ok().and_then(|current| current.clone())
}

fn printable(text: &str) -> String {
    results::text::visible(&redaction::apply(text), MESSAGE_CHARS_MAX)
}

struct LogFile;

impl Write for LogFile {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if let Some(Ok(mut file)) = FILE.get().map(Mutex::lock) {
            let line = String::from_utf8_lossy(bytes);
            file.write_all(redaction::apply(&line).as_bytes())?;
        }
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

struct Screen;

impl Write for Screen {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        println(String::from_utf8_lossy(bytes).trim());
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
