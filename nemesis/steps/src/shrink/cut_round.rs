//! Plays the round of a store without some of its steps.
//!
//! One removed step changes the terms, batches and random timeouts of all later steps, so a replay would soon miss its
//! messages. A cut round keeps the purpose of each step instead:
//!
//! | recorded step | the cut round |
//! |---|---|
//! | a wait that sends something | waits until the same node sends on the same links |
//! | a delivery | delivers the message's *twin*, or else a similar message that has no recorded twin |
//! | the end of an exchange | delivers further replies, such as those that repair a log |
//! | the deciding vote of a campaign | repeats the campaign if the node has not won |
//! | the success of a call on the key of the violation | lets the node's timers fire until the call ends |
//!
//! `twins` pairs the messages, `network` handles them, and `election` repeats campaigns. `ending` looks for the violation if
//! the steps have not shown it. All of these perform ordinary steps, so the resulting trace replays literally.

mod election;
mod ending;
mod network;
mod twins;

use super::cuts::{Cut, Kind, smaller_fill};
use crate::liveness::{self, KnownSymptoms, Rigour};
use crate::reigns::{Campaign, campaigns};
use crate::stepper::{Stepper, Stopped};
use crate::trace::{Action, Fate, SLOW_POLL_MS, Trace};
use twins::Twins;

/// The limit of a wait that has to end with a message.
const LONG_WAIT_MS: u64 = 10_000;

type Played<T = ()> = Result<T, Stopped>;

/// What the cuts do to a step.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Edit {
    Keep,
    Remove,
    Soften,
    /// A loss replaces the delivery.
    Reset,
}

/// Begins a round and plays the cut round. Returns for each new step the index of the recorded step that it was performed for.
pub(super) fn play(original: &Trace, cuts: &[Cut], stepper: &mut dyn Stepper) -> Played<Vec<usize>> {
    if original.holds.is_empty() {
        stepper.begin_round()?;
    } else {
        stepper.begin_round_with_saves()?;
    }
    let mut round = CutRound {
        original,
        edits: edits(original, cuts),
        campaigns: campaigns(original),
        twins: Twins::default(),
        poll_ms: poll_ms(original),
        position: 0,
        origins: Vec::new(),
        stepper,
    };
    while round.position < original.lead_up() && !round.is_over() {
        round.play_step(round.position)?;
        round.win_campaign()?;
        round.complete_witnesses()?;
        round.position += 1;
    }
    match &original.liveness_check {
        None => round.seek_finding()?,
        Some(check) => round.act(|stepper| {
            let known = KnownSymptoms::default();
            let rigour = Rigour {
                converges: check.converges,
                ..Rigour::QUICK
            };
            liveness::check(stepper, &check.nodes, check.span_ms, None, rigour, &known).map(drop)
        })?,
    }
    Ok(round.origins)
}

fn softened(action: &Action) -> Action {
    let mut action = action.with_power();
    if let Action::Fill { count, .. } = &mut action {
        *count = smaller_fill(*count);
    }
    action
}

fn poll_ms(trace: &Trace) -> Option<u64> {
    let deliveries = (0..trace.lead_up())
        .filter_map(|step| trace.delivered(step))
        .count();
    let limits = Vec::from_iter(
        (0..trace.lead_up()).filter_map(|step| match trace.steps[step].action {
            Action::Wait { limit_ms, .. } => trace.delivered(trace.polled_input(step)?).and(Some(limit_ms)),
            _ => None,
        }),
    );
    limits.first().copied().filter(|_| 2 * limits.len() > deliveries)
}

fn edits(original: &Trace, cuts: &[Cut]) -> Vec<Edit> {
    let mut edits = vec![Edit::Keep; original.lead_up()];
    for cut in cuts {
        for &step in &cut.steps {
            edits[step] = match cut.kind {
                Kind::Reset if step == cut.subject => Edit::Reset,
                Kind::Soften | Kind::SingleWaits if edits[step] == Edit::Keep => Edit::Soften,
                Kind::Soften | Kind::SingleWaits => continue,
                _ => Edit::Remove,
            };
        }
    }
    edits
}

struct CutRound<'a> {
    original: &'a Trace,
    edits: Vec<Edit>,
    campaigns: Vec<Campaign>,
    twins: Twins,
    /// The wait after each delivery, if the nodes poll for their input.
    poll_ms: Option<u64>,
    /// The index of the current recorded step.
    position: usize,
    origins: Vec<usize>,
    stepper: &'a mut dyn Stepper,
}

impl CutRound<'_> {
    fn now(&self) -> &Trace {
        self.stepper.trace()
    }

    /// A round that is longer than the original is of no use.
    fn is_over(&self) -> bool {
        self.now().has_finding() || self.now().steps.len() > self.original.lead_up()
    }

    fn act(&mut self, steps: impl FnOnce(&mut dyn Stepper) -> Played) -> Played {
        if !self.is_over() {
            steps(self.stepper)?;
            self.origins.resize(self.now().steps.len(), self.position);
        }
        Ok(())
    }

    fn perform(&mut self, action: Action) -> Played {
        self.act(|stepper| stepper.perform(action))
    }

    fn is_removed(&self, step: usize) -> bool {
        self.edits.get(step) == Some(&Edit::Remove)
    }

    /// The recorded messages of a step that a remaining step delivers.
    fn awaited(&self, step: usize) -> Vec<usize> {
        let is_awaited = |&index: &usize| match self.original.messages[index].fate {
            Fate::Delivered(at) => (step + 1..self.edits.len()).contains(&at) && !self.is_removed(at),
            _ => false,
        };
        self.original.indexes_sent_in(step).filter(is_awaited).collect()
    }

    fn play_step(&mut self, step: usize) -> Played {
        let (original, first) = (self.original, self.now().steps.len());
        let (recorded, is_soft) = (&original.steps[step], self.edits[step] == Edit::Soften);
        // The content of a removed message may travel in another message now, so its delivery is still tried.
        let is_orphan =
            (recorded.action.message()).is_some_and(|it| self.is_removed(original.messages[it].sent));
        match recorded.action {
            Action::Wait { node, limit_ms, .. } if original.polled_input(step).is_some() => {
                if first > 0
                    && self.now().actor(first - 1) == Some(node)
                    && !matches!(self.now().steps[first - 1].action, Action::Wait { .. })
                {
                    self.wait(&[node], limit_ms)?;
                    self.pair(step, first);
                    self.continue_exchange(step)?;
                }
                return Ok(());
            }
            _ if self.is_removed(step) && !is_orphan => {}
            Action::Deliver { message } if self.edits[step] == Edit::Reset => {
                if let Some(twin) = self
                    .twins
                    .held(message, self.now())
                    .filter(|_| self.stepper.options().may_reset)
                {
                    self.lose(twin)?;
                }
                return Ok(());
            }
            Action::Deliver { message } | Action::DeliverAndCutPower { message } => {
                return self.play_delivery(step, message);
            }
            Action::Drop { message } => self.play_loss(step, message)?,
            Action::Wait { node, limit_ms, .. } => self.play_wait(step, node, limit_ms)?,
            Action::Complete { node } if self.now().open_hold(node).is_none() => {}
            _ if is_soft => self.perform(softened(&recorded.action))?,
            _ => match recorded
                .action
                .message()
                .map(|it| self.twins.held(it, self.now()))
            {
                None => self.perform(recorded.action.clone())?,
                Some(Some(twin)) => self.perform(recorded.action.renumbered(|_| twin))?,
                Some(None) => {}
            },
        }
        self.pair(step, first);
        Ok(())
    }

    /// Pairs the messages of a recorded step and of the last step, if that is not before the index `first`.
    fn pair(&mut self, step: usize, first: usize) {
        if self.now().steps.len() > first {
            self.twins.pair(self.original, step, self.stepper.trace());
        }
    }

    fn play_wait(&mut self, step: usize, node: usize, mut limit_ms: u64) -> Played {
        let (original, awaited) = (self.original, self.awaited(step));
        let mut nodes = original.steps[step].action.among().to_vec();
        if nodes.is_empty() || self.edits[step] == Edit::Soften {
            nodes = vec![node];
        }
        if original.sent_in(step).next().is_some() && (limit_ms > SLOW_POLL_MS || nodes.len() > 1) {
            // This wait takes over the time of the removed waits before it, but not their messages.
            let is_wait = |it: &usize| matches!(original.steps[*it].action, Action::Wait { .. });
            let mut elapsed_ms = original.steps[step].elapsed_ms;
            for removed in (0..step)
                .rev()
                .filter(is_wait)
                .take_while(|&it| self.is_removed(it))
            {
                elapsed_ms += original.steps[removed].elapsed_ms;
                limit_ms = limit_ms.max(LONG_WAIT_MS.min(2 * elapsed_ms));
                if original.sent_in(removed).next().is_some() {
                    nodes.retain(|&it| it == node || Some(it) != original.actor(removed));
                }
            }
        }
        for _ in 0..=nodes.len() {
            let known = self.now().messages.len();
            self.wait(&nodes, limit_ms)?;
            let sent = &self.now().messages[known..];
            let has_twin = |&index: &usize| {
                let recorded = &original.messages[index];
                sent.iter()
                    .any(|it| (it.from, it.to) == (recorded.from, recorded.to))
            };
            match sent.first().map(|it| it.from) {
                Some(other) if other != node && nodes.len() > 1 && !awaited.is_empty() => {
                    nodes.retain(|&it| it != other)
                }
                _ if awaited.is_empty() || awaited.iter().any(has_twin) => break,
                None if limit_ms >= LONG_WAIT_MS => break,
                _ => limit_ms = limit_ms.max(LONG_WAIT_MS),
            }
        }
        Ok(())
    }

    fn wait(&mut self, nodes: &[usize], limit_ms: u64) -> Played {
        match *nodes {
            [node] => self.perform(Action::wait(node, limit_ms)),
            _ => self.perform(Action::wait_among(nodes, limit_ms)),
        }
    }
}
