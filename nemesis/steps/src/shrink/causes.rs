//! The causal relations between the steps of a trace.

use crate::trace::{Action, Call, Fate, MemberStep, Outcome, POLL_MS, Trace};

/// Which step of a trace has caused which.
pub(super) struct Causes<'a> {
    trace: &'a Trace,
    /// For each step that handles a message, the step that sent the message. For a poll, the step with its input.
    parents: Vec<Option<usize>>,
    /// The first steps of the calls that probably make up the violation.
    witnesses: Vec<usize>,
    /// The last steps of those calls, the steps that print a disagreement, or the step in which a node exits.
    verdicts: Vec<usize>,
}

impl Trace {
    /// If a step is a short wait in which a node only finds its input, the step with that input.
    pub(crate) fn polled_input(&self, step: usize) -> Option<usize> {
        let is_short = matches!(
            self.steps[step].action,
            Action::Wait {
                limit_ms: ..=POLL_MS,
                ..
            }
        );
        Some(self.input_step(step)).filter(|&input| is_short && input != step)
    }
}

impl<'a> Causes<'a> {
    pub(super) fn new(trace: &'a Trace) -> Causes<'a> {
        let has_keys = trace.has_keys();
        let parent = |step: usize| match trace.steps[step].action.message() {
            Some(message) => Some(trace.messages[message].sent),
            None => trace.polled_input(step).filter(|_| has_keys),
        };
        let has_value = |call: &&Call| matches!(&call.outcome, Outcome::Ok(value) if !value.is_null());
        let key = trace.violated_key;
        let calls = || {
            trace
                .calls
                .iter()
                .filter(|call| trace.is_violation && trace.disagreement.is_none() && call.key == key)
        };
        let last = calls().max_by_key(|call| call.ended);
        let rivals = calls().filter(has_value);
        let rival = rivals
            .filter(|call| last.is_some_and(|last| last.outcome != call.outcome))
            .min_by_key(|call| call.ended);
        // An update of a store need not return a value, and a failed update may be the source of one.
        let updates = || calls().filter(|call| has_keys && call.argument.is_some() && Some(*call) != last);
        let is_source = |call: &&Call| {
            last.is_some_and(|last| call.argument.clone().map(Outcome::Ok).as_ref() == Some(&last.outcome))
        };
        let is_contradicted = |call: &Call| last.is_some_and(|last| last.contradicts(call));
        let missed = updates()
            .filter(|call| call.is_ok() || is_contradicted(call))
            .max_by_key(|call| (is_contradicted(call), call.ended));
        let rivals = Vec::from_iter(missed.or(rival).into_iter().chain(updates().find(is_source)));
        let end = (trace.steps.len().checked_sub(1))
            .filter(|_| trace.exit.is_some() || trace.is_violation && last.is_none());
        let disagreeing = (0..trace.steps.len())
            .filter(|&step| trace.steps[step].log.iter().any(|line| trace.disagrees(line)));
        Causes {
            trace,
            parents: (0..trace.steps.len()).map(parent).collect(),
            witnesses: last.iter().chain(&rivals).map(|call| call.started).collect(),
            verdicts: last
                .iter()
                .chain(&rivals)
                .filter_map(|call| call.ended)
                .chain(end)
                .chain(disagreeing)
                .collect(),
        }
    }

    /// The steps, and all steps that handle a message which they have caused.
    pub(super) fn with_effects(&self, steps: &[usize]) -> Vec<usize> {
        let mut is_included = vec![false; self.parents.len()];
        for (step, parent) in self.parents.iter().enumerate() {
            is_included[step] = steps.contains(&step) || parent.is_some_and(|parent| is_included[parent]);
        }
        (0..is_included.len()).filter(|&step| is_included[step]).collect()
    }

    /// The step and its ancestors, the step first.
    pub(super) fn lineage(&self, step: usize) -> impl Iterator<Item = usize> {
        std::iter::successors(Some(step), |&step| self.parents[step])
    }

    pub(super) fn leads_to_witness(&self, step: usize) -> bool {
        self.verdicts
            .iter()
            .any(|&end| self.lineage(end).any(|ancestor| ancestor == step))
    }

    /// The steps of the calls that make up the violation, and the last exchange before any other finding.
    pub(super) fn core(&self) -> Vec<usize> {
        let mut core = self.witnesses.clone();
        for &end in &self.verdicts {
            let mut calls = self.trace.calls.iter();
            match calls.find(|call| call.ended == Some(end) && self.is_witness(call)) {
                Some(call) => core.extend(self.lineage(end).take_while(|&step| step >= call.started)),
                None if end + 1 == self.parents.len() => core.extend(self.lineage(end).take(3)),
                None => {}
            }
        }
        core
    }

    pub(super) fn is_witness(&self, call: &Call) -> bool {
        self.witnesses.contains(&call.started)
    }

    /// Whether a node sent a message or ended a call in the step.
    pub(super) fn has_output(&self, step: usize) -> bool {
        self.trace.calls.iter().any(|call| call.ended == Some(step))
            || self
                .trace
                .messages
                .iter()
                .any(|message| message.sent == step && message.from != message.to)
    }

    /// If the step delivers a response, the step that sent the request.
    pub(super) fn request_of(&self, step: usize) -> Option<usize> {
        let delivered = |step: usize| Some(&self.trace.messages[self.trace.delivered(step)?]);
        let response = delivered(step)?;
        let original = response
            .copy_of
            .map_or(response, |original| &self.trace.messages[original]);
        delivered(original.sent)
            .filter(|request| request.from == response.to)
            .map(|request| request.sent)
    }

    /// Whether the step delivers a response, and that or a later response to the same broadcast has an output.
    pub(super) fn is_in_quorum(&self, step: usize) -> bool {
        let request = self.request_of(step);
        let completes = |later: usize| self.request_of(later) == request && self.has_output(later);
        request.is_some() && (step..self.parents.len()).any(completes)
    }

    /// Whether the step delivers a message that a later delivery on the same TCP connection has to wait for.
    pub(super) fn is_forced(&self, step: usize, removed: &[usize]) -> bool {
        let Action::Deliver { message } = self.trace.steps[step].action else {
            return false;
        };
        let first = &self.trace.messages[message];
        first.connection.is_some()
            && self.trace.messages[message + 1..].iter().any(|later| {
                (later.from, later.connection) == (first.from, first.connection)
                    && matches!(later.fate, Fate::Delivered(at) if !removed.contains(&at))
            })
    }

    /// A crash, the later waits that send something to its node, and their effects except for the chains that lead to a
    /// result. Empty if the step is no crash, or has no such wait.
    pub(super) fn restart(&self, crash: usize) -> Vec<usize> {
        let trace = self.trace;
        if !trace.is_restart(crash) {
            return Vec::new();
        }
        let node = trace.actor(crash);
        let reconnects = |&step: &usize| {
            let mut sent = trace.messages.iter().filter(|message| message.sent == step);
            matches!(trace.steps[step].action, Action::Wait { .. })
                && sent.any(|message| node == Some(message.to) || node == Some(message.from))
        };
        let mut roots: Vec<usize> = (crash + 1..self.parents.len()).filter(reconnects).collect();
        if roots.is_empty() {
            return Vec::new();
        }
        roots.push(crash);
        let brings_result = |step: usize| {
            let chain = self.with_effects(&[step]);
            chain
                .iter()
                .any(|&it| self.leads_to_witness(it) || self.is_in_quorum(it))
        };
        let mut steps = self.with_effects(&roots);
        steps.retain(|&step| {
            roots.contains(&step)
                || !self
                    .lineage(step)
                    .any(|it| !roots.contains(&it) && it > crash && brings_result(it))
        });
        steps
    }

    /// The steps that cannot have influenced the witnesses, since no chain of messages leads from them to one.
    pub(super) fn unrelated(&self) -> Vec<usize> {
        let mut is_related = vec![false; self.parents.len()];
        let mut is_heard = vec![false; self.trace.nodes.len()];
        for &node in self.trace.liveness_check.iter().flat_map(|check| &check.nodes) {
            is_heard[node] = true;
        }
        for step in (0..self.parents.len()).rev() {
            let nodes = self.nodes_of(step);
            if self.verdicts.contains(&step) || is_related[step] || nodes.iter().any(|&node| is_heard[node]) {
                is_related[step] = true;
                nodes.into_iter().for_each(|node| is_heard[node] = true);
                if let Some(parent) = self.parents[step] {
                    is_related[parent] = true;
                }
            }
        }
        (0..is_related.len()).filter(|&step| !is_related[step]).collect()
    }

    /// The nodes whose state a step can change.
    fn nodes_of(&self, step: usize) -> Vec<usize> {
        let messages = &self.trace.messages;
        let mut nodes = Vec::from_iter(self.trace.actor(step));
        nodes.extend(self.trace.steps[step].action.among());
        // The operator acts on what all nodes list as their members.
        if self
            .trace
            .operator_call(step)
            .is_some_and(|call| MemberStep::named(&call.request.name).is_some())
        {
            nodes.extend(0..self.trace.nodes.len());
        }
        // Both ends notice the reset of a connection.
        let reset = messages
            .iter()
            .filter(|m| m.fate == Fate::Lost(step) && m.connection.is_some());
        nodes.extend(reset.flat_map(|message| [message.from, message.to]));
        nodes
    }
}
