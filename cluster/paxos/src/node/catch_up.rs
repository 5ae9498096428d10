//! Catch-up: how a node finds the decisions that it missed while it was down or partitioned.
//!
//! Every node numbers the decisions that it learns. At regular intervals, a node asks the next peer for the
//! names of the decided decrees, starting at some number, and queries the decrees that it has not learned.
//! The next request starts at the first decision that is still missing. Peers send only *learned* values,
//! never values that are merely accepted.
//!
//! A killed node may renumber its latest decisions after a restart. A number is therefore valid only together
//! with the start count under which it was assigned.
//!
//! `driver/catch_up.rs` sends and handles the frames.

use crate::Error;
use crate::ballot::NodeId;
use crate::node::peers::frame::NAMES_MAX;
use crate::storage::table::{PeerProgress, Table};
use std::collections::BTreeMap;
use std::sync::Arc;

/// This node's decisions in learning order, and its catch-up progress with each peer.
#[derive(Debug)]
pub struct CatchUp {
    start: u64,
    /// The number of decisions in the table. `recent` continues from there.
    in_table: u64,
    recent: Vec<Arc<str>>,
    /// The number of decisions when this node started.
    at_start: u64,
    progress: BTreeMap<NodeId, PeerProgress>,
    /// For each peer, the progress at the time of the last query in this turn.
    queried_at: BTreeMap<NodeId, PeerProgress>,
    turn: usize,
}

impl CatchUp {
    /// Restores the state from the table and the log.
    pub fn new(
        start: u64,
        in_table: u64,
        recent: Vec<Arc<str>>,
        progress: BTreeMap<NodeId, PeerProgress>,
    ) -> CatchUp {
        CatchUp {
            start,
            in_table,
            at_start: in_table + recent.len() as u64,
            recent,
            progress,
            queried_at: BTreeMap::new(),
            turn: 0,
        }
    }

    /// The number of decisions that this node has learned.
    pub fn learned_count(&self) -> u64 {
        self.in_table + self.recent.len() as u64
    }

    /// Adds a learned decision.
    pub fn push(&mut self, decree: &Arc<str>) {
        self.recent.push(Arc::clone(decree));
    }

    /// The number of the first decision that is not in the table yet, and the names of all such decisions.
    pub fn recent(&self) -> (u64, Vec<Arc<str>>) {
        (self.in_table, self.recent.clone())
    }

    /// Records that a checkpoint has moved the first `count` recent decisions to the table.
    pub fn moved_to_table(&mut self, count: usize) {
        self.recent.drain(..count);
        self.in_table += count as u64;
    }

    /// The progress with each peer, for the table.
    pub fn progress(&self) -> Vec<(String, PeerProgress)> {
        self.progress
            .iter()
            .map(|(peer, progress)| (peer.as_str().to_owned(), *progress))
            .collect()
    }

    /// Begins the turn of the next peer. Returns the peer and the position to resume from.
    pub fn next_turn(&mut self) -> Option<(NodeId, PeerProgress)> {
        let (peer, progress) = self.progress.iter().nth(self.turn % self.progress.len().max(1))?;
        let next = (peer.clone(), *progress);
        self.queried_at.remove(peer);
        self.turn = self.turn.wrapping_add(1);
        Some(next)
    }

    /// Serves a peer's request for names, starting at number `from` as assigned under the start count
    /// `start`. Returns the number of the first name, and at most [`NAMES_MAX`] names.
    ///
    /// # Errors
    /// If the table cannot be read.
    pub fn names_from(&self, start: u64, from: u64, table: &Table) -> Result<(u64, Vec<Arc<str>>), Error> {
        // Numbers from before a restart are valid only for the decisions that were recovered at startup.
        let valid = if start == self.start {
            self.learned_count()
        } else {
            self.at_start
        };
        let from = from.min(valid);
        let mut names: Vec<Arc<str>> = Vec::new();
        if from < self.in_table {
            let count = usize::try_from(self.in_table - from)
                .unwrap_or(NAMES_MAX)
                .min(NAMES_MAX);
            names.extend(table.learned_from(from, count)?.into_iter().map(Arc::from));
        }
        let skipped = usize::try_from(from.saturating_sub(self.in_table)).unwrap_or(usize::MAX);
        let room = NAMES_MAX - names.len();
        names.extend(self.recent.iter().skip(skipped).take(room).cloned());
        Ok((from, names))
    }

    /// Records a page of a peer's decisions. Returns the number at which to request the next page
    /// immediately, or `None` if the turn is over.
    ///
    /// The caller queries the unknown decisions of the page. Progress stops before the first unknown decision
    /// until it is learned, because the query or its response may get lost; a later turn then repeats the
    /// query. Every turn terminates, because it continues at most once without progress.
    pub fn on_page(&mut self, peer: &NodeId, page: PageSummary) -> Option<u64> {
        let progress = self.progress.get_mut(peer)?;
        if page.from > progress.known {
            // This is a late response to an earlier request, and the decisions before this page may be
            // unknown.
            return None;
        }
        let mut known = page.from.saturating_add(page.known);
        if page.start == progress.start {
            known = known.max(progress.known);
        }
        *progress = PeerProgress {
            start: page.start,
            known,
        };
        let progress = *progress;
        let has_more = if page.known == page.count {
            page.count == NAMES_MAX as u64
        } else {
            self.queried_at.insert(peer.clone(), progress) != Some(progress)
        };
        has_more.then_some(progress.known)
    }
}

/// A page of a peer's decisions, compared with this node's decisions.
#[derive(Clone, Copy, Debug)]
pub struct PageSummary {
    /// The peer's start count.
    pub start: u64,
    /// The number of the first decision.
    pub from: u64,
    /// The number of decisions in the page.
    pub count: u64,
    /// The number of decisions at the start of the page that this node has already learned.
    pub known: u64,
}

#[cfg(test)]
mod tests;
