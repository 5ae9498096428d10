//! Names the phases of the binary messages in a finished round, and finds its votes, for its story.

use super::Recognition;
use super::profile::{ACCEPT, PREPARE, Profile};
use super::traffic::{Broadcast, Role, Traffic};
use super::votes::Votes;
use crate::search::decree::ledger::Ledger;
use crate::trace::{MessagePhase, Trace};

/// Observes all steps of a finished round.
pub(crate) fn follow(profile: &Profile, trace: &Trace) -> (Traffic, Ledger, Profile) {
    let (mut traffic, mut profile) = (
        Traffic::new(trace.nodes.len(), profile.own_value.is_some()),
        profile.clone(),
    );
    let mut ledger = Ledger::new(trace.nodes.len());
    for step in 0..trace.steps.len() {
        traffic.observe(trace, step, profile.response_ms.is_some(), &mut profile);
        ledger.observe(trace, step, &traffic, &mut profile);
    }
    (traffic, ledger, profile)
}

impl Recognition {
    /// Fills [`Trace::phases`] and [`Trace::votes`]. A wrong label would mislead, so guessed phases and encrypted messages get none.
    pub(crate) fn label_phases(&self, profile: &Profile, trace: &mut Trace) {
        if !self.is_confirmed || profile.stages.is_opaque {
            return;
        }
        let (traffic, ledger, profile) = follow(profile, trace);
        let votes = Votes {
            trace,
            traffic: &traffic,
            ledger: &ledger,
            profile: &profile,
        };
        trace.votes = votes.all();
        for (index, role) in traffic.roles.iter().enumerate() {
            let cause = trace.delivered(trace.first_sent(index));
            let phase = match role {
                _ if trace.messages[index].hex.is_none() => continue,
                // A reaction to anything but a response may be a reply that only resembles a request.
                Role::Request(_)
                    if cause.is_some_and(|it| {
                        !matches!(traffic.roles[it], Role::Response(_) | Role::Auxiliary(_))
                    }) =>
                {
                    continue;
                }
                Role::Response(_) if cause.is_none_or(|it| !trace.phases.contains_key(&it)) => continue,
                Role::Request(Broadcast { phase: PREPARE, .. }) => MessagePhase::Prepare,
                Role::Response(Broadcast { phase: PREPARE, .. }) => MessagePhase::PrepareReply,
                Role::Request(Broadcast { phase: ACCEPT, .. }) => MessagePhase::Accept,
                Role::Response(Broadcast { phase: ACCEPT, .. }) => MessagePhase::AcceptReply,
                _ => continue,
            };
            // A vote may also go to the learners.
            let message = &trace.messages[index];
            let first = trace.messages.partition_point(|it| it.sent < message.sent);
            let siblings = (first..).zip(trace.sent_in(message.sent));
            let copies = Vec::from_iter(
                siblings
                    .filter(|(_, it)| it.hex == message.hex)
                    .map(|(copy, _)| (copy, phase)),
            );
            trace.phases.extend(copies);
        }
    }
}
