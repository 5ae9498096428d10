//! Subscriptions to a node's log: wait for a matching line, so that a fault can start at that moment, or
//! receive all matching lines.
//!
//! The thread that reads a node's output matches each line before writing it to the log. So there are only
//! two thread wake-ups between the node's write and the waiting task. Notes from the harness are not matched.

use super::Line;
use super::queue::{self, LineSender, LogLines, LogMatch};
use crate::threads::lock;
use history::text::{visible, without_terminal_codes};
use regex::bytes::Regex;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, Weak};
use std::time::Duration;

/// Maximum length of a reported line.
const LINE_CHARS: usize = 300;

/// One of the streams of a process.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LogStream {
    /// Standard output.
    Stdout,
    /// Standard error.
    Stderr,
}

/// A subscription to the next matching line. Dropping it cancels the subscription.
#[derive(Debug)]
pub struct LogWatch {
    matched: LogLines,
}

impl LogWatch {
    /// Waits for the line. Returns `None` if the cluster is dropped first.
    pub async fn matched(mut self) -> Option<LogMatch> {
        self.matched.recv().await
    }
}

/// Receives the lines of nodes, on the threads that read them. It gets no line that lacks its
/// newline, and no late output of a process from before a reset.
pub trait LineFollower: Send + Sync {
    /// `node` is an index.
    fn line(&self, node: usize, stream: LogStream, line: Line<'_>);

    /// The main process of a node has ended at a time on the run's clock, and all its lines have arrived.
    fn exited(&self, _node: usize, _was_killed: bool, _at: Duration) {}

    /// All nodes have stopped, and will start without data. Called once for each node.
    fn reset(&self);
}

/// The log subscriptions of one node.
#[derive(Debug, Default, Clone)]
pub struct Watches(Arc<Inner>);

#[derive(Debug, Default)]
struct Inner {
    /// Receives every line.
    sink: Option<LineSink>,
    /// Whether there may be a subscription. Lets logs without subscribers skip the lock.
    any: AtomicBool,
    waiting: Mutex<Vec<Waiter>>,
    /// Each with the index of this node.
    followers: Mutex<Vec<(usize, Weak<dyn LineFollower>)>>,
    /// The number of resets. It changes only under the lock of `followers`.
    resets: AtomicU64,
    /// For each stream, the beginning of the line whose newline has not arrived.
    unfinished: [Mutex<Vec<u8>>; 2],
}

/// A callback for every line of a node.
struct LineSink(OnLine);

type OnLine = Box<dyn Fn(LogStream, Line<'_>) + Send + Sync>;

impl std::fmt::Debug for LineSink {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("LineSink").finish_non_exhaustive()
    }
}

#[derive(Debug)]
struct Waiter {
    pattern: Regex,
    matches: LineSender,
    /// Whether the subscriber wants all matching lines or only the next.
    wants_all: bool,
}

impl Watches {
    /// Forwards every line to `sink`. The agent uses this, because the subscribers are on the harness's
    /// machine.
    pub fn with_sink(sink: impl Fn(LogStream, Line<'_>) + Send + Sync + 'static) -> Watches {
        Watches(Arc::new(Inner {
            sink: Some(LineSink(Box::new(sink))),
            ..Inner::default()
        }))
    }

    /// Subscribes to the next matching line. The pattern is applied to the first [`super::LINE_BYTES_MAX`]
    /// bytes of a line, without its newline. Matching takes linear time for any pattern.
    pub fn add(&self, pattern: Regex) -> LogWatch {
        let matched = self.push(pattern, false);
        LogWatch { matched }
    }

    /// Reports all lines that match, starting now, until the receiver is dropped.
    pub fn follow(&self, pattern: Regex) -> LogLines {
        self.push(pattern, true)
    }

    fn push(&self, pattern: Regex, wants_all: bool) -> LogLines {
        let (matches, receiver) = queue::new();
        let mut waiting = lock(&self.0.waiting);
        waiting.retain(|other| !other.matches.is_closed());
        waiting.push(Waiter {
            pattern,
            matches,
            wants_all,
        });
        self.0.any.store(true, Ordering::Release);
        receiver
    }

    /// Reports the lines as the lines of `node`, until the follower is dropped.
    pub fn add_follower(&self, node: usize, follower: Weak<dyn LineFollower>) {
        lock(&self.0.followers).push((node, follower));
    }

    /// Hides the further output of all earlier processes from the followers.
    pub fn reset(&self) {
        let mut followers = lock(&self.0.followers);
        self.0.resets.fetch_add(1, Ordering::Relaxed);
        followers.retain(|(_, follower)| follower.upgrade().inspect(|it| it.reset()).is_some());
    }

    /// Reports the end of the main process to the followers.
    pub fn exited(&self, was_killed: bool, at: Duration) {
        for (node, follower) in lock(&self.0.followers).iter() {
            if let Some(follower) = follower.upgrade() {
                follower.exited(*node, was_killed, at);
            }
        }
    }

    /// Returns a callback that checks every line of a stream.
    pub fn observer(&self, stream: LogStream) -> impl FnMut(Line<'_>) + Send + 'static {
        let watches = self.clone();
        let resets = self.0.resets.load(Ordering::Relaxed);
        move |line: Line<'_>| {
            for (node, follower) in lock(&watches.0.followers).iter() {
                if line.has_newline
                    && watches.0.resets.load(Ordering::Relaxed) == resets
                    && let Some(follower) = follower.upgrade()
                {
                    follower.line(*node, stream, line);
                }
            }
            lock(&watches.0.unfinished[stream as usize]).clear();
            if let Some(LineSink(sink)) = &watches.0.sink {
                sink(stream, line);
            }
            if watches.0.any.load(Ordering::Acquire) {
                watches.check(stream, line.start(), line.at);
            }
        }
    }

    /// Returns a callback for the beginning of a stream's unfinished line.
    pub fn partial_observer(&self, stream: LogStream) -> impl FnMut(&[u8]) + Send + 'static {
        let watches = self.clone();
        move |start| start.clone_into(&mut lock(&watches.0.unfinished[stream as usize]))
    }

    /// The lines that have begun but not ended, in the form of [`LogMatch::line`].
    pub fn unfinished(&self) -> Vec<String> {
        let lines = self.0.unfinished.iter();
        let lines = lines.map(|line| printable(&lock(line), LINE_CHARS));
        lines.filter(|line| !line.is_empty()).collect()
    }

    fn check(&self, stream: LogStream, line: &[u8], at: Duration) {
        let found = || LogMatch {
            stream,
            at_ns: u64::try_from(at.as_nanos()).unwrap_or(u64::MAX),
            line: printable(line, LINE_CHARS),
            long_line: (line.len() > LINE_CHARS).then(|| printable(line, super::LINE_BYTES_MAX)),
        };
        let mut waiting = lock(&self.0.waiting);
        waiting.retain(|waiter| {
            let is_match = waiter.pattern.is_match(line);
            if is_match {
                waiter.matches.send(found());
            }
            (waiter.wants_all || !is_match) && !waiter.matches.is_closed()
        });
        self.0.any.store(!waiting.is_empty(), Ordering::Release);
    }
}

fn printable(line: &[u8], chars_max: usize) -> String {
    visible(&without_terminal_codes(&String::from_utf8_lossy(line)), chars_max)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pattern(text: &str) -> Regex {
        Regex::new(text).unwrap()
    }

    #[test]
    fn a_watch_reports_the_first_line_that_matches_after_its_start() {
        let watches = Watches::default();
        let mut observe = watches.observer(LogStream::Stderr);
        observe(Line::whole(b"became leader", Duration::ZERO));
        let mut watch = watches.add(pattern("became (leader|candidate)$"));
        observe(Line::whole(
            b"will not become leader today",
            Duration::from_nanos(1),
        ));
        assert!(
            watch.matched.take().0.is_empty(),
            "earlier lines do not count, and this one does not match"
        );
        observe(Line::whole(
            b"\xff n1 became \x1b leader",
            Duration::from_nanos(2),
        ));
        assert!(watch.matched.take().0.is_empty());
        observe(Line::whole(b"\xff\x1b n1 became leader", Duration::from_nanos(3)));
        observe(Line::whole(b"became leader", Duration::from_nanos(4)));
        let reported = watch.matched.take().0.remove(0);
        assert_eq!((reported.stream, reported.at_ns), (LogStream::Stderr, 3));
        assert_eq!(reported.line, "\u{fffd}\\u{1b} n1 became leader");
    }

    #[test]
    fn a_follower_receives_every_line_that_matches() {
        let watches = Watches::default();
        let mut observe = watches.observer(LogStream::Stdout);
        let mut matches = watches.follow(pattern("leader"));
        observe(Line::whole(b"became leader", Duration::ZERO));
        observe(Line::whole(b"something else", Duration::from_nanos(1)));
        observe(Line::whole(b"no longer leader", Duration::from_nanos(2)));
        let lines = Vec::from_iter(matches.take().0.into_iter().map(|it| (it.at_ns, it.line)));
        let expected: [(u64, &str); 2] = [(0, "became leader"), (2, "no longer leader")];
        assert_eq!(lines, expected.map(|(at_ns, line)| (at_ns, line.to_owned())));
        drop(matches);
        observe(Line::whole(b"leader", Duration::ZERO));
        assert!(lock(&watches.0.waiting).is_empty());
    }

    impl LineFollower for Mutex<Vec<Vec<u8>>> {
        fn line(&self, _: usize, _: LogStream, line: Line<'_>) {
            lock(self).push(line.text.to_vec());
        }

        fn reset(&self) {
            lock(self).clear();
        }
    }

    #[test]
    fn output_from_before_a_reset_reaches_no_follower() {
        let watches = Watches::default();
        let lines = Arc::new(Mutex::new(Vec::<Vec<u8>>::new()));
        watches.add_follower(0, Arc::downgrade(&lines) as _);
        let mut old_process = watches.observer(LogStream::Stdout);
        old_process(Line::whole(b"early", Duration::ZERO));
        watches.reset();
        old_process(Line::whole(b"late", Duration::ZERO));
        watches.observer(LogStream::Stdout)(Line::whole(b"new", Duration::ZERO));
        assert_eq!(*lock(&lines), [b"new"]);
    }

    #[test]
    fn cancelled_and_finished_watches_are_removed() {
        let watches = Watches::default();
        let mut observe = watches.observer(LogStream::Stdout);
        drop(watches.add(pattern("never")));
        let watch = watches.add(pattern("now"));
        assert_eq!(lock(&watches.0.waiting).len(), 1);
        observe(Line::whole(b"now", Duration::ZERO));
        assert!(lock(&watches.0.waiting).is_empty());
        assert!(!watches.0.any.load(Ordering::Acquire));
        drop(watch);
        drop(watches.add(pattern("never")));
        observe(Line::whole(b"something", Duration::ZERO));
        assert!(lock(&watches.0.waiting).is_empty());
    }
}
