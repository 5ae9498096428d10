//! The lines that a subscriber has not read yet. A node may print faster than anybody reads, and must never wait for the
//! harness, so a full queue drops lines. It keeps the oldest and the newest lines, because a stack trace may end with its cause.

use super::LogStream;
use crate::threads::lock;
use std::collections::VecDeque;
use std::sync::{Arc, Mutex};
use tokio::sync::mpsc;

/// The size from which a queue is full.
const BYTES_MAX: usize = 4 << 20;
/// The number of newest lines that a full queue keeps.
const NEWEST_LINES: usize = 100;

/// A matching line.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LogMatch {
    /// The stream on which the line appeared.
    pub stream: LogStream,
    /// When the end of the line arrived, in nanoseconds on the run's clock.
    pub at_ns: u64,
    /// The line's text without colours, safe to print on a terminal and truncated to 300 characters.
    pub line: String,
    /// The same without the truncation, if the line is long.
    pub long_line: Option<String>,
}

impl LogMatch {
    fn bytes(&self) -> usize {
        size_of::<LogMatch>() + self.line.len() + self.long_line.as_ref().map_or(0, String::len)
    }
}

#[derive(Debug, Default)]
struct Queue {
    lines: VecDeque<LogMatch>,
    bytes: usize,
    /// The lines that were dropped since the last [`LogLines::take`].
    dropped: usize,
}

impl Queue {
    fn remove(&mut self, index: usize) -> Option<LogMatch> {
        self.lines
            .remove(index)
            .inspect(|line| self.bytes -= line.bytes())
    }
}

/// A subscription to the matching lines of a node. Dropping it cancels the subscription.
#[derive(Debug)]
pub struct LogLines {
    queue: Arc<Mutex<Queue>>,
    arrivals: mpsc::Receiver<()>,
}

#[derive(Debug)]
pub(super) struct LineSender {
    queue: Arc<Mutex<Queue>>,
    arrivals: mpsc::Sender<()>,
}

pub(super) fn new() -> (LineSender, LogLines) {
    let (sender, arrivals) = mpsc::channel(1);
    let queue = Arc::default();
    let sender = LineSender {
        queue: Arc::clone(&queue),
        arrivals: sender,
    };
    (sender, LogLines { queue, arrivals })
}

impl LineSender {
    pub fn send(&self, line: LogMatch) {
        let mut queue = lock(&self.queue);
        if queue.bytes > BYTES_MAX
            && let Some(index) = queue.lines.len().checked_sub(NEWEST_LINES)
        {
            queue.remove(index);
            queue.dropped += 1;
        }
        queue.bytes += line.bytes();
        queue.lines.push_back(line);
        // Fails if an earlier arrival is still announced, or the subscriber is gone.
        let _ = self.arrivals.try_send(());
    }

    pub fn is_closed(&self) -> bool {
        self.arrivals.is_closed()
    }
}

impl LogLines {
    /// Waits for the next line. Returns `None` if the cluster is dropped first.
    pub async fn recv(&mut self) -> Option<LogMatch> {
        loop {
            if let Some(line) = lock(&self.queue).remove(0) {
                return Some(line);
            }
            self.arrivals.recv().await?;
        }
    }

    /// Returns the unread lines, and the number of lines that were dropped since the last call.
    pub fn take(&mut self) -> (Vec<LogMatch>, usize) {
        let queue = std::mem::take(&mut *lock(&self.queue));
        (queue.lines.into(), queue.dropped)
    }

    /// Whether lines were dropped since the last [`LogLines::take`].
    pub fn has_overflowed(&self) -> bool {
        lock(&self.queue).dropped > 0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_full_queue_keeps_its_oldest_and_newest_lines_and_counts_the_others() {
        let (sender, mut receiver) = new();
        for at_ns in 0..20_000 {
            sender.send(LogMatch {
                stream: LogStream::Stderr,
                at_ns,
                line: "x".repeat(1000),
                long_line: None,
            });
        }
        assert!(receiver.has_overflowed());
        let (lines, dropped) = receiver.take();
        assert!(lines.len() < BYTES_MAX / 1000);
        assert_eq!(lines.len() + dropped, 20_000);
        let oldest = (lines.len() - NEWEST_LINES) as u64;
        assert!(
            lines
                .iter()
                .map(|it| it.at_ns)
                .eq((0..oldest).chain(19_900..20_000))
        );
        assert_eq!(receiver.take(), (Vec::new(), 0));
    }
}
