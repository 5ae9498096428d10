//! Collects the chunks that leave the pipeline. The proxies handle them when the rules are done,
//! because handling a chunk can send others.

use super::super::capture::Tap;
use super::super::counters::{ActionRecord, Counters};
use super::super::pipeline::PacketSink;
use super::super::queue::Link;
use std::collections::VecDeque;
use std::sync::Arc;

#[derive(Debug)]
pub enum Outcome {
    Delivered,
    Dropped,
}

/// Chunks that have left the pipeline and wait to be handled.
#[derive(Debug)]
pub struct Outbox {
    /// Oldest first.
    pub chunks: VecDeque<(Outcome, Link, Vec<u8>)>,
    pub counters: Arc<Counters>,
    /// Capture that gets a copy of every chunk.
    pub tap: Option<Tap>,
}

impl Outbox {
    pub fn new(counters: Arc<Counters>) -> Outbox {
        Outbox {
            chunks: VecDeque::new(),
            counters,
            tap: None,
        }
    }

    pub fn record_delivery(&self, link: Link, bytes: &[u8], actions: &[ActionRecord]) {
        if let Some(tap) = &self.tap {
            tap.delivered(link, bytes, actions);
        }
        self.counters.record_delivery(link, bytes.len());
    }
}

impl PacketSink for Outbox {
    fn deliver(&mut self, link: Link, bytes: &[u8], actions: &[ActionRecord]) {
        self.record_delivery(link, bytes, actions);
        self.chunks.push_back((Outcome::Delivered, link, bytes.to_vec()));
    }

    fn discard(&mut self, link: Link, bytes: &[u8], actions: &[ActionRecord]) {
        self.counters.record_drop(link);
        if let Some(tap) = &self.tap {
            tap.dropped(link, bytes, actions);
        }
        self.chunks.push_back((Outcome::Dropped, link, bytes.to_vec()));
    }
}
