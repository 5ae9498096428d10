//! The messages of [`crate::node::catch_up`]: requests for peers' decisions, and their responses.

use super::Driver;
use crate::Error;
use crate::ballot::NodeId;
use crate::instance::Input;
use crate::message::Message;
use crate::node::catch_up::PageSummary;
use crate::node::peers::frame::Frame;
use std::sync::Arc;

impl Driver {
    /// Requests the new decisions of the next peer.
    pub(super) fn request_decisions(&mut self) {
        if self.has_stopped() {
            return;
        }
        if let Some((peer, progress)) = self.catch_up.next_turn() {
            self.request_page(&peer, progress.start, progress.known);
        }
    }

    fn request_page(&self, peer: &NodeId, start: u64, from: u64) {
        self.peers.send(peer, Frame::ListLearned { start, from }.encode());
    }

    /// Handles a frame that is not about a single decree.
    pub(super) fn on_catch_up_frame(&mut self, peer: &NodeId, frame: Frame) -> Result<(), Error> {
        match frame {
            Frame::Paxos { .. } => unreachable!("handled by the caller"),
            Frame::ListLearned { start, from } => {
                let (from, names) = self.catch_up.names_from(start, from, &self.storage.table)?;
                let start = self.config.start;
                self.peers
                    .send(peer, Frame::Learned { start, from, names }.encode());
            }
            Frame::Learned { .. } if self.has_stopped() => {}
            Frame::Learned { start, from, names } => self.on_page(peer, start, from, &names)?,
            Frame::Query { names } => {
                for name in names {
                    self.inputs
                        .push_back((name, Input::Message(peer.clone(), Message::Query)));
                }
            }
        }
        Ok(())
    }

    /// Queries the unknown decisions of a page, and requests the next page if there may be more.
    fn on_page(&mut self, peer: &NodeId, start: u64, from: u64, names: &[Arc<str>]) -> Result<(), Error> {
        let mut unknown = Vec::new();
        let mut known = 0;
        for name in names {
            if !self.inspect(name, |instance| instance.chosen().is_some())? {
                unknown.push(Arc::clone(name));
            } else if unknown.is_empty() {
                known += 1;
            }
        }
        let page = PageSummary {
            start,
            from,
            count: names.len() as u64,
            known,
        };
        let next_from = self.catch_up.on_page(peer, page);
        if !unknown.is_empty() {
            let (count, first) = (unknown.len(), from.saturating_add(known));
            tracing::info!("catching up with {peer}: {count} decisions, from number {first}");
            self.peers.send(peer, Frame::Query { names: unknown }.encode());
        }
        // Request the next page after sending the query, so that the page shows whether the query's responses
        // have arrived.
        if let Some(from) = next_from {
            self.request_page(peer, start, from);
        }
        Ok(())
    }
}
