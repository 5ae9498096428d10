//! Handles the keys that the user presses during a run.
//!
//! The history records their effects: operations stop while the load is paused, and faults that are healed
//! early end early. No key press can therefore make a verdict wrong.

use crate::run::monitors::interrupt::Interrupt;
use crate::ui::progress::{Console, HELP, Key};
use std::fs::File;
use std::io::{Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};
use tokio::sync::{mpsc, watch};

/// Number of bytes to search for the last line at the end of a log.
const TAIL_BYTES: u64 = 4096;

/// The parts of a run that keys control.
pub struct KeyHandler {
    pub console: Console,
    pub paused: watch::Sender<bool>,
    /// Whether to heal all faults and start no more.
    pub heal: watch::Sender<bool>,
    pub interrupt: Interrupt,
    /// Directory with one log directory per node.
    pub logs: PathBuf,
    pub nodes: Vec<String>,
}

impl KeyHandler {
    /// Handles keys until the channel closes.
    pub async fn run(self, mut keys: mpsc::UnboundedReceiver<Key>) {
        while let Some(key) = keys.recv().await {
            match key {
                Key::PauseLoad => {
                    self.paused.send_modify(|is_paused| *is_paused = !*is_paused);
                    let is_paused = *self.paused.borrow();
                    self.console.println(if is_paused {
                        "load paused; p resumes it"
                    } else {
                        "load resumed"
                    });
                }
                Key::HealNow => {
                    self.heal.send_replace(true);
                    self.console.println("healing; no more faults in this run");
                }
                Key::StopNow => {
                    self.console
                        .println("stopping: healing, then checking the history so far");
                    self.interrupt.request();
                }
                Key::LastLines => {
                    for node in &self.nodes {
                        let line = last_line(&self.logs.join(node));
                        let line = line.as_deref().unwrap_or("no output yet");
                        self.console.println(&format!("{node}  {line}"));
                    }
                }
                Key::Help => self.console.println(HELP),
            }
        }
    }
}

fn last_line(node: &Path) -> Option<String> {
    let modified = |path: PathBuf| {
        let metadata = path.metadata().ok().filter(|metadata| metadata.len() > 0)?;
        Some((metadata.modified().ok()?, path))
    };
    let logs = ["stdout.log", "stderr.log"].map(|name| modified(node.join(name)));
    let (_, path) = logs.into_iter().flatten().max_by_key(|(time, _)| *time)?;
    let mut file = File::open(path).ok()?;
    let length = file.metadata().ok()?.len();
    file.seek(SeekFrom::Start(length.saturating_sub(TAIL_BYTES)))
        .ok()?;
    let mut bytes = Vec::new();
    file.take(TAIL_BYTES).read_to_end(&mut bytes).ok()?;
    let text = String::from_utf8_lossy(&bytes);
    text.lines()
        .rfind(|line| !line.trim().is_empty())
        .map(str::to_owned)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_line_is_the_last_one_that_is_not_blank() {
        let directory = tempfile::tempdir().unwrap();
        assert_eq!(last_line(directory.path()), None);
        std::fs::write(directory.path().join("stderr.log"), "one\ntwo\n\n").unwrap();
        std::fs::write(directory.path().join("stdout.log"), "").unwrap();
        assert_eq!(last_line(directory.path()).as_deref(), Some("two"));
        std::fs::write(directory.path().join("stderr.log"), "x".repeat(10_000)).unwrap();
        assert_eq!(last_line(directory.path()).map(|line| line.len()), Some(4096));
    }
}
