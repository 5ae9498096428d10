//! The stdin, stdout and stderr of nodes.

use super::Cluster;
use crate::error::{Context, Error, failure};
use crate::log::{LogLines, LogWatch};
use regex::bytes::Regex as LinePattern;
use std::sync::Arc;

impl Cluster {
    /// Subscribes to the next matching line on a node's stdout or stderr, also across restarts.
    /// Only the first [`crate::log::LINE_BYTES_MAX`] bytes of a line are searched.
    ///
    /// # Panics
    /// If there is no such node.
    pub fn watch_log(&self, node: &str, pattern: LinePattern) -> LogWatch {
        self.node(node).watches.add(pattern)
    }

    /// Like [`Cluster::watch_log`], but reports every matching line until the receiver is dropped.
    ///
    /// # Panics
    /// If there is no such node.
    pub fn follow_log(&self, node: &str, pattern: LinePattern) -> LogLines {
        self.node(node).watches.follow(pattern)
    }

    /// Passes the lines of all nodes to `follower`, until it is dropped.
    pub fn follow_lines(&self, follower: &Arc<impl crate::LineFollower + 'static>) {
        for (index, node) in self.shared.nodes.iter().enumerate() {
            node.watches.add_follower(index, Arc::downgrade(follower) as _);
        }
    }

    /// The text that a node has printed after the last newline of its stdout and of its stderr.
    ///
    /// # Panics
    /// If there is no such node.
    pub fn unfinished_lines(&self, node: &str) -> Vec<String> {
        self.node(node).watches.unfinished()
    }

    /// Writes a short text to the stdin of a node, if the descriptor has operations that use it.
    ///
    /// # Errors
    /// If the node has no process, or its stdin is full or closed. Nothing is written then.
    pub fn write_stdin(&self, node: &str, text: &str) -> Result<(), Error> {
        let process = self.shared.nodes[self.known_index(node)?].lock().process.clone();
        let process = process.ok_or_else(|| failure!("the node is down"))?;
        process
            .write_stdin(text)
            .context("cannot write to the stdin of the node")
    }

    /// Whether a text from [`Cluster::write_stdin`] still waits for the node to read it.
    ///
    /// # Panics
    /// If there is no such node.
    pub fn has_unread_input(&self, node: &str) -> bool {
        let process = self.node(node).lock().process.clone();
        process.is_some_and(|process| process.has_unread_input())
    }
}
