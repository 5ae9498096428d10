//! `--log-stderr`: prints the nodes' stderr as their log files grow.

use crate::ui::progress::Console;
use std::fs::File;
use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::time::Duration;
use tokio::task::JoinHandle;

const POLL_INTERVAL: Duration = Duration::from_millis(100);

const LINE_CHARS_MAX: usize = 1000;

/// Prefix of the lines that the harness itself adds to a log.
const HARNESS_MARK: &str = "[harness]";

struct LogTail {
    node: String,
    path: PathBuf,
    file: Option<BufReader<File>>,
    line: Vec<u8>,
}

/// Prints new lines of the nodes' logs until the task is aborted.
pub fn start(run: &Path, nodes: &[String], console: Console) -> JoinHandle<()> {
    let tail = |node: &String| LogTail {
        node: node.clone(),
        path: run.join("nodes").join(node).join("stderr.log"),
        file: None,
        line: Vec::new(),
    };
    let mut tails: Vec<LogTail> = nodes.iter().map(tail).collect();
    tokio::spawn(async move {
        loop {
            for tail in &mut tails {
                tail.print_new_lines(&console);
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    })
}

impl LogTail {
    fn print_new_lines(&mut self, console: &Console) {
        if self.file.is_none() {
            // The file exists once the node has started.
            self.file = File::open(&self.path).map(BufReader::new).ok();
        }
        let Some(file) = &mut self.file else { return };
        // An incomplete line stays in `self.line` until the next call.
        while file
            .read_until(b'\n', &mut self.line)
            .is_ok_and(|bytes| bytes > 0)
            && self.line.ends_with(b"\n")
        {
            let line = String::from_utf8_lossy(&self.line);
            // The first word is the time.
            let text = line.split_once(' ').map_or("", |(_, text)| text.trim_end());
            if !text.starts_with(HARNESS_MARK) {
                let text = crate::process::redaction::apply(text);
                let text = results::text::visible(&text, LINE_CHARS_MAX);
                console.println(&format!("{}  {text}", self.node));
            }
            self.line.clear();
        }
    }
}
