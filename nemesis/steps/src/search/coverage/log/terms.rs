//! The events that depend on the term of a node or of a message.
//!
//! No message is read. Each reign has a term, in their order. Its leader knows that term from its campaign on, and every
//! message carries the term of its sender, like a Lamport clock.

use super::Record;
use super::events::{Event, Timeline};
use crate::trace::{Action, Call};

#[derive(Clone, Default)]
struct Node {
    term: usize,
    /// Whether the node has won its term, and has not restarted.
    leads: bool,
    /// The step of the node's last campaign, unless a restart or a later term has ended that campaign.
    campaign: Option<usize>,
    /// Whether the node has campaigned since it heard of its term.
    has_campaigned: bool,
    /// The latest step in which the leader of the term has sent a message that the node has got.
    news: Option<usize>,
}

/// What a message carries.
#[derive(Clone, Copy, Default)]
struct Stamp {
    term: usize,
    is_from_leader: bool,
    campaign: Option<Campaign>,
}

#[derive(Clone, Copy)]
struct Campaign {
    candidate: usize,
    step: usize,
    /// The term that the candidate asks for. Unknown after its first attempt.
    term: Option<usize>,
}

pub(super) fn add(timeline: &mut Timeline, record: Record<'_>) {
    let trace = record.trace;
    let mut nodes = vec![Node::default(); trace.nodes.len()];
    let mut stamps: Vec<Stamp> = Vec::new();
    // For each step, the campaign that its messages belong to.
    let mut campaigns: Vec<Option<Campaign>> = Vec::new();
    let is_write = |it: &&Call| it.is_ok() && !record.store.is_read(it) && !trace.is_fill(it.started);
    let writes = Vec::from_iter(trace.calls.iter().filter(is_write));
    for step in 0..trace.steps.len() {
        let input = trace.input_step(step);
        let mut campaign = campaigns.get(input).copied().flatten();
        if let Some(index) = record.delivered(step) {
            let stamp = stamps.get(index).copied().unwrap_or_default();
            let events = receive(
                record,
                index,
                stamp,
                &mut nodes[trace.messages[index].to],
                &writes,
            );
            timeline.extend(events.into_iter().map(|event| (step, event)));
            campaign = stamp.campaign;
        }
        match trace.steps[step].action {
            Action::Wait { node, .. }
                if input == step && !nodes[node].leads && record.has_sent(node, step) =>
            {
                timeline.push((step, Event::Campaigns(node)));
                let state = &mut nodes[node];
                campaign = Some(Campaign {
                    candidate: node,
                    step,
                    term: (!state.has_campaigned).then_some(state.term + 1),
                });
                state.campaign = Some(step);
                state.has_campaigned = true;
            }
            Action::Fill { node, ref among, .. } => {
                let term = nodes[node].term;
                among.iter().for_each(|&peer| nodes[peer].learn(term));
            }
            _ => {}
        }
        for (reign, term) in record.reigns.iter().zip(1..) {
            let state = &mut nodes[reign.leader];
            if reign.campaign == step {
                state.term = state.term.max(term);
            }
            state.leads |= reign.step == step && state.term == term;
        }
        campaigns.push(
            campaign.filter(|it| !nodes[it.candidate].leads || trace.actor(step) != Some(it.candidate)),
        );
        for message in trace.sent_in(step) {
            stamps.push(message.copy_of.map_or(
                Stamp {
                    term: nodes[message.from].term,
                    is_from_leader: nodes[message.from].leads,
                    campaign: campaigns[step],
                },
                |original| stamps[original],
            ));
        }
        if let Some(node) = trace.actor(step).filter(|_| trace.is_restart(step)) {
            nodes[node].leads = false;
            nodes[node].campaign = None;
        }
    }
}

impl Node {
    fn learn(&mut self, term: usize) {
        if term > self.term {
            *self = Node {
                term,
                ..Node::default()
            };
        }
    }
}

/// Updates the receiver of a message, and returns the events of that arrival.
fn receive(
    record: Record<'_>,
    index: usize,
    stamp: Stamp,
    node: &mut Node,
    writes: &[&Call],
) -> Vec<Event<usize>> {
    let trace = record.trace;
    let (from, to, sent) = (
        trace.messages[index].from,
        trace.messages[index].to,
        trace.first_sent(index),
    );
    let mut events = Vec::new();
    match stamp.campaign {
        Some(campaign) if campaign.candidate == from => {
            events.push(Event::HearsCandidate(to, from));
            if campaign.term == Some(node.term) && stamp.term < node.term {
                events.push(Event::HearsRival(to, from));
            }
        }
        Some(campaign) if campaign.candidate == to && node.campaign != Some(campaign.step) => {
            events.push(Event::HearsLateVote(to));
        }
        _ => {}
    }
    node.learn(stamp.term);
    if stamp.is_from_leader && stamp.term < node.term && !trace.is_response(index) {
        events.push(Event::HearsDeposed(to));
    } else if stamp.is_from_leader && stamp.term == node.term {
        let is_repeated = matches!(trace.steps[trace.input_step(sent)].action, Action::Wait { .. });
        let is_open = |it: &&Call| it.node == from && Some(it.started) <= node.news && Some(sent) < it.ended;
        if (is_repeated || Some(sent) < node.news) && writes.iter().any(is_open) {
            events.push(Event::HearsOutdated(to));
        }
        node.news = node.news.max(Some(sent));
    }
    events
}
