//! Follows a script as far as the nodes allow, and notes where the execution first differs from it.
//!
//! `matching` finds the message that a step means, `difference` has the wording, and `fit` decides whether the
//! script still tests anything.

mod difference;
mod fit;
mod matching;

pub use difference::Difference;
pub use fit::{MISFIT_NOTE, UNRELIABLE_NOTE};

use crate::fill::fill;
use crate::progress::{self, KnownSymptoms, Rigour, Service};
use crate::script::{Handling, Instruction, Pattern, Script};
use crate::stepper::{Stepper, Stopped};
use crate::trace::{Action, Fate, Outcome, Request, Trace};
use difference::Kind;

/// The most additional waits for a message that a timer sent in the recorded round. With random back-off, other
/// timers can fire first.
const EXTRA_WAITS_MAX: usize = 6;
/// The longest wait for a message that the recorded round had without a wait.
const LATE_MESSAGE_MS: u64 = 1000;

/// The result of a replay. The stepper has the trace, which says whether the finding recurred.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Replayed {
    differences: Vec<Difference>,
    /// The first step that was only similar, for example because it has taken a message from another step.
    substitution: Option<Difference>,
    /// The number of steps that have found their message.
    handled: usize,
    /// Whether the first binary message had its recorded tag. Otherwise the tag is a key or an ID, not a type.
    has_stable_tags: Option<bool>,
    /// For each step of the trace, the position of the script's step that it was performed for.
    pub(crate) origins: Vec<usize>,
}

impl Replayed {
    /// `None` if every step has happened, with the recorded kinds of message and the recorded results.
    pub fn first_difference(&self) -> Option<&Difference> {
        self.differences.first()
    }

    /// Whether the replay has got as far as the last step of the script.
    pub fn has_reached_end(&self, script: &Script) -> bool {
        self.origins.last().map_or(0, |last| last + 1) >= script.step_count()
    }

    /// Whether each step has found exactly the message that it describes, and has had its results.
    pub fn is_exact(&self) -> bool {
        self.differences.is_empty() && self.substitution.is_none()
    }

    /// Says how the execution compares with the step file.
    pub fn comparison(&self) -> String {
        match (self.first_difference(), &self.substitution) {
            (Some(difference), _) => format!("The execution differed from the step file. {difference}"),
            (None, Some(substitution)) => {
                format!("The execution was only similar to the step file. {substitution}")
            }
            (None, None) => "Every step happened as in the step file.".to_owned(),
        }
    }
}

/// Begins a round and follows the script, until the script ends or the trace has a finding. Skips the steps that
/// are impossible.
pub fn replay(script: &Script, stepper: &mut impl Stepper) -> Result<Replayed, Stopped> {
    follow(script, &[], Rigour::CONFIRMED, stepper)
}

/// Replays a recorded script in which some steps of the `changed` nodes have been removed. A stall is not confirmed.
pub(crate) fn replay_changed(
    script: &Script,
    changed: &[usize],
    stepper: &mut impl Stepper,
) -> Result<Replayed, Stopped> {
    follow(script, changed, Rigour::QUICK, stepper)
}

fn follow(
    script: &Script,
    changed: &[usize],
    rigour: Rigour,
    stepper: &mut dyn Stepper,
) -> Result<Replayed, Stopped> {
    if script.holds_saves() {
        stepper.begin_round_with_saves()?;
    } else {
        stepper.begin_round()?;
    }
    let mut replay = Replay {
        script,
        changed,
        rigour,
        stepper,
        position: 0,
        replayed: Replayed::default(),
    };
    while replay.position < script.steps.len() {
        if replay.stepper.trace().has_finding() {
            replay.note(Kind::NotReached);
            break;
        }
        replay.follow_step()?;
        replay.note_origins();
        replay.check_results();
        replay.position += 1;
    }
    Ok(replay.replayed)
}

struct Replay<'a> {
    script: &'a Script,
    changed: &'a [usize],
    stepper: &'a mut dyn Stepper,
    /// The position of the current step in the script.
    position: usize,
    rigour: Rigour,
    replayed: Replayed,
}

impl Replay<'_> {
    fn follow_step(&mut self) -> Result<(), Stopped> {
        let instruction = &self.script.steps[self.position].instruction;
        let mut nodes = Vec::new();
        for name in instruction.nodes() {
            let Some(node) = self.stepper.trace().nodes.iter().position(|known| known == name) else {
                self.note(Kind::UnknownNode(name.clone()));
                return Ok(());
            };
            nodes.push(node);
        }
        let (node, options) = (nodes[0], self.stepper.options());
        let is_call = matches!(
            instruction,
            Instruction::Propose { .. } | Instruction::Read { .. } | Instruction::Call { .. }
        );
        if is_call && !options.proposers.contains(&node) && !options.readers.contains(&node) {
            self.note(Kind::NotServed(self.stepper.trace().nodes[node].clone()));
        }
        match *instruction {
            Instruction::Handle(handling, ref pattern) => self.handle(handling, pattern),
            Instruction::Propose { value, .. } => self.perform(Action::Propose { node, value }),
            Instruction::Read { .. } => self.perform(Action::Read { node }),
            Instruction::Call { ref operation, .. } => self.stepper.call(node, operation),
            Instruction::Fill {
                key, count, per_key, ..
            } => {
                let written = fill(self.stepper, &nodes, key, count, per_key)?;
                if written < count && !self.stepper.trace().has_finding() {
                    self.note_substitution(Kind::ShortFill { written, count });
                }
                Ok(())
            }
            Instruction::Operate { ref request, .. } => {
                let request = Request {
                    name: request.clone(),
                    member: nodes.get(1).copied(),
                };
                self.stepper.operate(node, &request)
            }
            Instruction::Crash { kind, .. } => {
                self.note_missed_save(node);
                self.perform(Action::Crash { node, kind })
            }
            Instruction::Hold { ref place, .. } => self.stepper.hold(node, place),
            Instruction::Complete { .. } => {
                self.note_missed_save(node);
                self.perform(Action::Complete { node })
            }
            Instruction::Wait { limit_ms: 0, .. } => self.fire_overdue_timer(node),
            Instruction::Wait { limit_ms, .. } => self.wait(node, limit_ms),
            Instruction::WaitTogether { limit_ms, .. } => self.stepper.wait_together(&nodes, limit_ms),
            Instruction::Serve { limit_ms, .. } => {
                let known = KnownSymptoms::default();
                // The messages of a read would get in the way of further steps.
                let rigour = Rigour {
                    needs_read: self.position + 1 == self.script.steps.len(),
                    ..self.rigour
                };
                if let Service::Undecided(reason) =
                    progress::check(self.stepper, &nodes, limit_ms, None, rigour, &known)?
                {
                    self.note(Kind::Undecided(reason));
                }
                Ok(())
            }
        }
    }

    /// A fix may have removed the place, so the steps go on.
    fn note_missed_save(&mut self, node: usize) {
        let trace = self.stepper.trace();
        if let Some(hold) = trace.open_hold(node).filter(|it| it.held.is_none()) {
            self.note_substitution(Kind::NoSave(trace.nodes[node].clone(), hold.place.phrase()));
        }
    }

    /// Attributes the new steps of the trace to the current step of the script.
    fn note_origins(&mut self) {
        self.replayed
            .origins
            .resize(self.stepper.trace().steps.len(), self.position);
    }

    fn perform(&mut self, action: Action) -> Result<(), Stopped> {
        if !self.stepper.trace().has_finding() {
            self.stepper.perform(action)?;
            self.note_origins();
        }
        Ok(())
    }

    /// A random timeout may be longer than in the recorded round, so that the timer is not due yet.
    fn fire_overdue_timer(&mut self, node: usize) -> Result<(), Stopped> {
        let known = self.stepper.trace().steps.len();
        self.perform(Action::Wait { node, limit_ms: 0 })?;
        if self.stepper.trace().steps.len() > known {
            return Ok(());
        }
        self.note_substitution(Kind::NotOverdue(self.stepper.trace().nodes[node].clone()));
        if self.changed.is_empty() && self.replayed.differences.is_empty() {
            self.perform(Action::Wait {
                node,
                limit_ms: LATE_MESSAGE_MS,
            })?;
        }
        Ok(())
    }

    /// Waits until the node has sent the messages that later steps expect from this step.
    fn wait(&mut self, node: usize, limit_ms: u64) -> Result<(), Stopped> {
        let open_calls = |trace: &Trace| trace.calls.iter().filter(|call| call.ended.is_none()).count();
        let (calls, mut elapsed_ms) = (open_calls(self.stepper.trace()), 0);
        for _ in 0..=EXTRA_WAITS_MAX {
            let known = self.stepper.trace().messages.len();
            self.perform(Action::Wait { node, limit_ms })?;
            let trace = self.stepper.trace();
            elapsed_ms += trace.steps.last().map_or(0, |step| step.elapsed_ms);
            let is_futile =
                trace.messages.len() == known || open_calls(trace) < calls || elapsed_ms >= limit_ms;
            if is_futile || self.has_expected_messages() && !self.is_interrupted(node, known) {
                break;
            }
        }
        Ok(())
    }

    /// Waits for the sender of a missing message, if that node has had the same steps as in the recorded round. Many
    /// runtimes fire a timer that is due whenever a message wakes them. After a random back-off, a message can
    /// therefore need a wait that the recorded round did not need. Returns whether it waited.
    fn wait_for_sender(&mut self, pattern: &Pattern) -> Result<bool, Stopped> {
        let mut nodes = self.stepper.trace().nodes.iter();
        let sender = nodes.position(|name| *name == pattern.from);
        let is_expected = pattern.sent_in.is_some() && self.replayed.differences.is_empty();
        let Some(node) = sender.filter(|node| is_expected && !self.changed.contains(node)) else {
            return Ok(false);
        };
        let limit_ms = LATE_MESSAGE_MS;
        self.perform(Action::Wait { node, limit_ms }).map(|()| true)
    }

    fn handle(&mut self, handling: Handling, pattern: &Pattern) -> Result<(), Stopped> {
        let has_waited = self.find(pattern).is_none() && self.wait_for_sender(pattern)?;
        let Some(index) = self.find(pattern) else {
            self.note(Kind::Missing(pattern.clone()));
            return Ok(());
        };
        let trace = self.stepper.trace();
        let message = trace.messages[index].clone();
        let content = matching::comparable(&message, pattern);
        if let Some(tag) = pattern.content().and_then(|expected| expected.tag()) {
            self.replayed
                .has_stable_tags
                .get_or_insert(content.tag() == Some(tag));
        }
        let differs = pattern.content().is_some_and(|expected| {
            // A step that was written by hand may give only a part of the text.
            let is_part =
                pattern.sent_in.is_none() && content.includes(&expected) || content.is_quoted_by(&expected);
            let keys = (self.script.key, trace.key);
            !is_part
                && (self.has_other_tag(&content, &expected)
                    || expected.differs_from(&content, &self.script.values(), keys))
        });
        let substitution = self.substitution(&message, pattern);
        self.replayed.substitution = self.replayed.substitution.take().or(substitution);
        if differs && has_waited {
            self.note(Kind::Missing(pattern.clone()));
        } else if differs {
            self.note(Kind::Content {
                expected: pattern.clone(),
                actual: Pattern::of(&message, trace),
            });
        }
        self.replayed.handled += 1;
        if handling == Handling::Duplicate && message.connection.is_some() {
            self.note(Kind::NoDatagram(pattern.clone()));
            return Ok(());
        }
        // TCP delivers the earlier messages of the connection first, and loses them together.
        for earlier in 0..=index {
            let other = &self.stepper.trace().messages[earlier];
            let is_ahead = message.connection.is_some()
                && (other.from, other.connection) == (message.from, message.connection);
            if other.fate == Fate::Held && (is_ahead || earlier == index) {
                let is_last = earlier == index || handling == Handling::Drop;
                self.perform(if is_last { handling } else { Handling::Deliver }.action(earlier))?;
            }
        }
        Ok(())
    }

    fn check_results(&mut self) {
        for (start, expected) in &self.script.steps[self.position].returns {
            let trace = self.stepper.trace();
            let Some(call) = trace
                .calls
                .iter()
                .find(|call| self.number_of(call.started) == Some(*start))
            else {
                continue;
            };
            if !matches!(&call.outcome, Outcome::Ok(value) if value == expected) {
                self.note(Kind::Result {
                    node: trace.nodes[call.node].clone(),
                    expected: expected.clone(),
                    actual: call.outcome.clone(),
                });
            }
        }
    }

    /// The number of the script's step for which a step of the trace was performed.
    fn number_of(&self, step: usize) -> Option<usize> {
        self.replayed
            .origins
            .get(step)
            .map(|&position| self.script.steps[position].number)
    }

    fn note_substitution(&mut self, kind: Kind) {
        let step = self.script.steps[self.position].number;
        self.replayed
            .substitution
            .get_or_insert(Difference { step, kind });
    }

    fn note(&mut self, kind: Kind) {
        let step = self.script.steps[self.position].number;
        self.replayed.differences.push(Difference { step, kind });
    }
}
