//! The large cuts for the trace of a store: other keys, repeated heartbeats, and whole elections.

use std::collections::BTreeMap;

use super::causes::Causes;
use super::cuts::{Cut, Kind};
use crate::trace::{Action, Fate, Message, Trace};

pub(super) fn propose(trace: &Trace, causes: &Causes<'_>) -> Vec<Cut> {
    let mut cuts = Vec::new();
    let mut add = |kind, subject, mut roots: Vec<usize>, chance| {
        roots.retain(|&step| !causes.leads_to_witness(step));
        if roots.len() > 1 {
            cuts.push(Cut {
                kind,
                subject,
                steps: causes.with_effects(&roots),
                chance,
            });
        }
    };
    let is_witness = |key: u64| trace.is_violation && key == trace.violated_key;
    let mut keys: BTreeMap<u64, Vec<usize>> = BTreeMap::new();
    for call in trace
        .calls
        .iter()
        .filter(|call| !is_witness(call.key) && !trace.is_fill(call.started))
    {
        keys.entry(call.key).or_default().push(call.started);
    }
    add(
        Kind::OtherKeys,
        0,
        keys.values().flatten().copied().collect(),
        0.3,
    );
    for calls in keys.into_values() {
        add(Kind::Key, calls[0], calls, 0.5);
    }
    add(
        Kind::Heartbeats,
        0,
        (0..trace.steps.len())
            .filter(|&step| repeats_itself(trace, step))
            .collect(),
        0.6,
    );

    let campaigns = Vec::from_iter(
        crate::reigns(trace)
            .iter()
            .filter_map(|reign| trace.lineage(reign.step).last()),
    );
    for (start, &end) in std::iter::once(0)
        .chain(campaigns.iter().copied())
        .zip(&campaigns)
    {
        if !trace
            .calls
            .iter()
            .any(|call| causes.is_witness(call) && (start..end).contains(&call.started))
        {
            add(Kind::Election, start, (start..end).collect(), 0.25);
        }
    }
    cuts
}

/// Whether a timer sends a message that its receiver has already got.
fn repeats_itself(trace: &Trace, step: usize) -> bool {
    let is_known = |new: &Message| {
        trace.messages.iter().any(|old| {
            matches!(old.fate, Fate::Delivered(at) if at < step)
                && (old.from, old.to, &old.text, &old.hex) == (new.from, new.to, &new.text, &new.hex)
        })
    };
    matches!(trace.steps[step].action, Action::Wait { .. }) && trace.sent_in(step).any(is_known)
}
