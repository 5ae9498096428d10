//! Messages that are no part of the protocol: health probes, keep-alives, requests that open a stream again.
//!
//! Under a steady leader, only the leader's timers do work for the protocol. So a kind of message that the timers of every
//! node send is *background*, and so are the replies to it.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::content;
use crate::trace::Trace;

/// The kinds of background message, as [`content::kind`] numbers them.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct Background {
    requests: BTreeSet<u64>,
    replies: BTreeSet<u64>,
}

impl Background {
    /// Learns from the steps since `start`, in which `nodes` had a steady leader and no calls.
    pub(crate) fn learn(trace: &Trace, start: usize, nodes: &[usize]) -> Background {
        let mut senders: BTreeMap<u64, BTreeSet<usize>> = BTreeMap::new();
        let mut exchanges = Vec::new();
        for (index, message) in trace
            .messages
            .iter()
            .enumerate()
            .filter(|(_, it)| it.sent >= start && it.from != it.to)
        {
            match request_of(trace, index) {
                Some(request) => exchanges.push([&trace.messages[request], message].map(content::kind)),
                None => drop(
                    senders
                        .entry(content::kind(message))
                        .or_default()
                        .insert(message.from),
                ),
            }
        }
        senders.retain(|_, senders| nodes.iter().all(|node| senders.contains(node)));
        exchanges.retain(|[request, _]| senders.contains_key(request));
        Background {
            requests: senders.into_keys().collect(),
            replies: exchanges.into_iter().map(|[_, reply]| reply).collect(),
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.requests.is_empty()
    }

    /// Extends `flags`, which say for each message of the trace whether it is background.
    pub(crate) fn flag(&self, trace: &Trace, flags: &mut Vec<bool>) {
        if self.is_empty() {
            return flags.resize(trace.messages.len(), false);
        }
        for index in flags.len()..trace.messages.len() {
            let kind = content::kind(&trace.messages[index]);
            // A reply such as "200 OK" can also be a vote.
            let is_reply =
                self.replies.contains(&kind) && request_of(trace, index).is_some_and(|it| flags[it]);
            flags.push(is_reply || self.requests.contains(&kind));
        }
    }
}

fn request_of(trace: &Trace, reply: usize) -> Option<usize> {
    let request = trace.delivered(trace.input_step(trace.first_sent(reply)))?;
    trace.is_reply(reply).then_some(request)
}
