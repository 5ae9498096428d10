//! Finds the exchanges in which a node's timer and the responses of its peers make it address further nodes.
//!
//! This needs no evidence that the node leads, so a campaign is only a guess. Shrinking repeats its steps, where a wrong guess
//! only wastes a try.

use crate::content::Content;
use crate::trace::{Action, Trace};

#[derive(Clone)]
pub(crate) struct Campaign {
    pub(crate) node: usize,
    pub(crate) voters: Vec<usize>,
    /// The step that has sent the first requests, and the deliveries that follow from it up to the victory.
    pub(crate) steps: Vec<usize>,
    /// The steps in which responses cause a new type of request: the victory, and before it perhaps the end of the pre-vote.
    pub(crate) broadcasts: Vec<usize>,
}

impl Campaign {
    pub(crate) fn victory(&self) -> usize {
        self.broadcasts[self.broadcasts.len() - 1]
    }
}

/// The campaigns of a round with keys, in the order of their first steps.
pub(crate) fn campaigns(trace: &Trace) -> Vec<Campaign> {
    if !trace.has_keys() {
        return Vec::new();
    }
    let kind = |step: usize| trace.sent_in(step).last().map(Content::of);
    let received = |step: usize| trace.delivered(trace.polled_input(step).unwrap_or(step));
    let cause = |step: usize| Some(trace.first_sent(received(step)?));
    let mut campaigns: Vec<Campaign> = Vec::new();
    for step in (0..trace.lead_up()).filter(|&step| trace.is_relay(step)) {
        let (Some(node), Some(request)) = (trace.actor(step), cause(step).and_then(cause)) else {
            continue;
        };
        let (Some(new), Some(old)) = (kind(step), kind(request)) else {
            continue;
        };
        if trace.actor(request) != Some(node) {
            continue;
        }
        // A leader that announces a commit repeats its type of request. So can a candidate after a pre-vote.
        let is_new = new.type_hash() != old.type_hash() && !new.extends(&old) && !old.extends(&new);
        let is_timer =
            matches!(trace.steps[request].action, Action::Wait { .. }) && received(request).is_none();
        let is_leader = campaigns.iter().rfind(|it| it.node == node).is_some_and(|won| {
            let [as_candidate, as_leader] =
                [won.steps[0], won.victory()].map(|it| kind(it).map(|it| it.similarity(&old)));
            as_leader > as_candidate
        });
        if let Some(known) = campaigns.iter_mut().find(|it| it.broadcasts == [request]) {
            known.broadcasts.extend(is_new.then_some(step));
        } else if !is_leader
            && (is_timer || is_new && received(request).is_some_and(|it| !trace.is_response(it)))
        {
            campaigns.push(Campaign {
                node,
                voters: Vec::new(),
                steps: vec![request],
                broadcasts: vec![step],
            });
        }
    }
    for campaign in &mut campaigns {
        for step in campaign.steps[0] + 1..=campaign.victory() {
            let Some(message) = received(step).map(|it| &trace.messages[it]) else {
                continue;
            };
            if campaign.steps.contains(&message.sent) && [message.from, message.to].contains(&campaign.node) {
                campaign.steps.push(step);
                if message.to == campaign.node && !campaign.voters.contains(&message.from) {
                    campaign.voters.push(message.from);
                }
            }
        }
    }
    campaigns.sort_by_key(|it| it.steps[0]);
    campaigns
}
