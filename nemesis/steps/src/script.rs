//! A script: the steps of a round in a form that people can read and write, and that `replay` can follow.
//!
//! A script names nodes by name, and messages by their link, their content and the step that sent them. `json` has
//! the file format.

mod json;

use serde_json::Value;

use crate::content::Content;
use crate::stepper::RequestKind;
use crate::trace::{
    Action, Conditions, Crash, Fate, Message, Operation, Outcome, Reliability, SavePlace, Trace,
};

/// The steps of a round, as in `steps.json`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Script {
    /// A comment for readers.
    pub about: Option<String>,
    /// The nodes of the recorded run. Empty if the file names none.
    pub nodes: Vec<String>,
    /// The workload of the recorded run, if the user had chosen one.
    pub workload: Option<String>,
    /// How the nodes of the recorded round ran.
    pub conditions: Conditions,
    /// How often the steps failed when they were recorded.
    pub reliability: Option<Reliability>,
    /// The key of the recorded round, which its messages may contain.
    pub(crate) key: u64,
    /// The seed of the nodes' random bytes.
    pub(crate) seed: Option<u64>,
    /// Whether the steps begin as soon as the nodes are ready.
    pub(crate) starts_cold: bool,
    pub(crate) steps: Vec<ScriptStep>,
}

/// A script cannot be read, or does not suit the system. The message names the place and the remedy.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct ScriptError(String);

/// What a step needs from a descriptor.
#[derive(Debug)]
pub enum Demand<'a> {
    /// The function of a store.
    Call(&'a Operation),
    /// Any update of a store.
    Fill,
    /// A request of the operator.
    Request(RequestKind),
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ScriptStep {
    /// The number by which other steps and messages to the user refer to this step.
    pub(crate) number: usize,
    pub(crate) instruction: Instruction,
    /// How long a wait lasted in the recorded round.
    pub(crate) elapsed_ms: Option<u64>,
    /// The calls that succeed in this step: the number of the step that started each, and its result.
    pub(crate) returns: Vec<(usize, Value)>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Instruction {
    Propose {
        node: String,
        value: i64,
    },
    Read {
        node: String,
    },
    Call {
        node: String,
        operation: Operation,
    },
    Wait {
        node: String,
        limit_ms: u64,
    },
    Crash {
        node: String,
        kind: Crash,
    },
    WaitTogether {
        nodes: Vec<String>,
        limit_ms: u64,
    },
    /// The first node gets the writes.
    Fill {
        nodes: Vec<String>,
        key: u64,
        count: usize,
        per_key: usize,
    },
    Operate {
        node: String,
        request: String,
        member: Option<String>,
    },
    /// A liveness check, with its first span.
    Serve {
        nodes: Vec<String>,
        limit_ms: u64,
        converges: bool,
    },
    Hold {
        node: String,
        place: SavePlace,
    },
    Complete {
        node: String,
    },
    Handle(Handling, Pattern),
}

/// What a step does with a message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Handling {
    Deliver,
    Duplicate,
    Drop,
    DeliverAndCutPower,
}

/// The description of a message.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Pattern {
    pub(crate) from: String,
    pub(crate) to: String,
    pub(crate) text: Option<String>,
    pub(crate) hex: Option<String>,
    pub(crate) bytes: Option<usize>,
    /// The number of the step in which the message was sent or copied.
    pub(crate) sent_in: Option<usize>,
    /// The number of equal messages, such as those on other connections, that are older and stay held.
    pub(crate) skip: usize,
}

impl Script {
    /// The script that repeats a round. Steps are numbered from 1.
    pub fn from_trace(trace: &Trace) -> Script {
        let name = |node: usize| trace.nodes[node].clone();
        let handle = |handling, step: usize, index: usize| {
            let pattern = Pattern {
                skip: overtaken_twins(trace, step, index),
                ..Pattern::of(&trace.messages[index], trace)
            };
            Instruction::Handle(handling, pattern)
        };
        let names = |nodes: &[usize]| nodes.iter().copied().map(name).collect();
        let steps = trace.steps[..trace.lead_up()]
            .iter()
            .enumerate()
            .map(|(index, step)| ScriptStep {
                number: index + 1,
                instruction: match step.action {
                    Action::Propose { node, value } => Instruction::Propose {
                        node: name(node),
                        value,
                    },
                    Action::Read { node } => Instruction::Read { node: name(node) },
                    Action::Call { node } => Instruction::Call {
                        node: name(node),
                        operation: (trace.calls.iter().find(|call| call.started == index))
                            .expect("the step has started a call")
                            .operation(),
                    },
                    Action::Fill {
                        key, count, per_key, ..
                    } => Instruction::Fill {
                        per_key,
                        nodes: names(&step.waiting),
                        key,
                        count,
                    },
                    Action::Operate { node } => {
                        let call = trace.operator_call(index).expect("the step has sent a request");
                        Instruction::Operate {
                            node: name(node),
                            request: call.request.name.clone(),
                            member: call.request.member.map(name),
                        }
                    }
                    Action::Wait { limit_ms, .. } if !step.waiting.is_empty() => Instruction::WaitTogether {
                        nodes: names(&step.waiting),
                        limit_ms,
                    },
                    Action::Wait { node, limit_ms } => Instruction::Wait {
                        node: name(node),
                        limit_ms,
                    },
                    Action::Crash { node, kind } => Instruction::Crash {
                        node: name(node),
                        kind,
                    },
                    Action::Hold { node } => Instruction::Hold {
                        node: name(node),
                        place: trace
                            .hold_begun_in(index)
                            .expect("the step has begun a hold")
                            .place
                            .clone(),
                    },
                    Action::Complete { node } => Instruction::Complete { node: name(node) },
                    Action::Deliver { message } => handle(Handling::Deliver, index, message),
                    Action::Duplicate { message } => handle(Handling::Duplicate, index, message),
                    Action::Drop { message } => handle(Handling::Drop, index, message),
                    Action::DeliverAndCutPower { message } => {
                        handle(Handling::DeliverAndCutPower, index, message)
                    }
                },
                elapsed_ms: matches!(step.action, Action::Wait { limit_ms: 1.., .. })
                    .then_some(step.elapsed_ms),
                returns: (trace.calls.iter().filter(|call| call.ended == Some(index)))
                    .filter_map(|call| match &call.outcome {
                        Outcome::Ok(value) if !trace.is_fill(call.started) => {
                            Some((call.started + 1, value.clone()))
                        }
                        _ => None,
                    })
                    .collect(),
            });
        // As single steps, the check would lose its deliveries to shrinking, and then every program would stall.
        let check = trace.liveness_check.as_ref().map(|check| ScriptStep {
            number: check.first_step + 1,
            instruction: Instruction::Serve {
                nodes: names(&check.nodes),
                limit_ms: check.span_ms,
                converges: check.converges,
            },
            elapsed_ms: None,
            returns: Vec::new(),
        });
        Script {
            about: None,
            nodes: trace.nodes.clone(),
            workload: None,
            conditions: trace.conditions,
            reliability: trace.reliability,
            key: trace.key,
            seed: trace.seed,
            starts_cold: trace.starts_cold,
            steps: steps.chain(check).collect(),
        }
    }

    /// The number of steps. A liveness check is one step.
    pub fn step_count(&self) -> usize {
        self.steps.len()
    }

    /// The key of the recorded round, or 0 if the file names none.
    pub fn key(&self) -> u64 {
        self.key
    }

    /// The seed of the nodes' random bytes, if the file names one.
    pub fn seed(&self) -> Option<u64> {
        self.seed
    }

    /// Whether the steps begin as soon as the nodes are ready, so that they include the first election.
    pub fn starts_cold(&self) -> bool {
        self.starts_cold
    }

    /// Whether the file records a result that none of its steps has proposed or written.
    pub fn returns_foreign_value(&self) -> bool {
        let own = self.values();
        let mut results = self.steps.iter().flat_map(|step| &step.returns);
        results.any(|(_, value)| !value.is_null() && !value.as_i64().is_some_and(|it| own.contains(&it)))
    }

    /// Checks the steps that need something in the descriptor. `problem` says why the system cannot meet a demand.
    pub fn check_demands(&self, problem: impl Fn(Demand<'_>) -> Option<String>) -> Result<(), ScriptError> {
        for step in &self.steps {
            let demand = match &step.instruction {
                Instruction::Call { operation, .. } => Demand::Call(operation),
                Instruction::Fill { .. } => Demand::Fill,
                Instruction::Operate { request, member, .. } => Demand::Request(RequestKind {
                    name: request.clone(),
                    names_member: member.is_some(),
                }),
                _ => continue,
            };
            if let Some(problem) = problem(demand) {
                return Err(ScriptError(format!("step {}: {problem}", step.number)));
            }
        }
        Ok(())
    }

    /// Checks that the system, whose nodes are `nodes`, has every node that the script names.
    pub fn check_nodes(&self, nodes: &[String]) -> Result<(), ScriptError> {
        for step in &self.steps {
            if let Some(name) = step
                .instruction
                .nodes()
                .into_iter()
                .find(|name| !nodes.contains(name))
            {
                return Err(ScriptError(format!(
                    "step {} names the node {name:?}, but the system's nodes are {}; correct the name, or run the \
                     system with the nodes for which the steps were written",
                    step.number,
                    nodes.join(", ")
                )));
            }
        }
        Ok(())
    }

    /// Whether a node loses power, so that the nodes need simulated disks.
    pub fn cuts_power(&self) -> bool {
        self.steps.iter().any(|step| {
            matches!(
                step.instruction,
                Instruction::Crash {
                    kind: Crash::PowerFailure,
                    ..
                } | Instruction::Handle(Handling::DeliverAndCutPower, _)
            )
        })
    }

    /// Whether the round has to [begin with saves](crate::Stepper::begin_round_with_saves).
    pub(crate) fn holds_saves(&self) -> bool {
        self.steps
            .iter()
            .any(|step| matches!(step.instruction, Instruction::Hold { .. }))
    }

    /// The proposed or written values.
    pub(crate) fn values(&self) -> Vec<i64> {
        let value = |step: &ScriptStep| match &step.instruction {
            Instruction::Propose { value, .. } => Some(*value),
            Instruction::Call { operation, .. } => operation.argument.as_i64(),
            _ => None,
        };
        self.steps.iter().filter_map(value).collect()
    }
}

/// The number of older messages with the same cause, link and content that are held when a step handles a message.
fn overtaken_twins(trace: &Trace, step: usize, index: usize) -> usize {
    let message = &trace.messages[index];
    let is_twin = |other: &&Message| {
        (other.from, other.to, &other.text) == (message.from, message.to, &message.text)
            && (message.text.is_some() || (&other.hex, other.bytes) == (&message.hex, message.bytes))
    };
    let is_held = |other: &&Message| match other.fate {
        Fate::Held => true,
        Fate::Delivered(end) | Fate::Lost(end) => end >= step,
    };
    let older = trace.messages[..index].iter().rev();
    let siblings = older.take_while(|other| other.sent == message.sent);
    siblings.filter(is_twin).filter(is_held).count()
}

impl ScriptStep {
    pub(crate) fn pattern(&self) -> Option<&Pattern> {
        match &self.instruction {
            Instruction::Handle(_, pattern) => Some(pattern),
            _ => None,
        }
    }
}

impl Instruction {
    pub(crate) fn nodes(&self) -> Vec<&String> {
        match self {
            Instruction::Propose { node, .. }
            | Instruction::Read { node }
            | Instruction::Call { node, .. }
            | Instruction::Wait { node, .. }
            | Instruction::Hold { node, .. }
            | Instruction::Complete { node }
            | Instruction::Crash { node, .. } => vec![node],
            Instruction::WaitTogether { nodes, .. }
            | Instruction::Serve { nodes, .. }
            | Instruction::Fill { nodes, .. } => nodes.iter().collect(),
            Instruction::Operate { node, member, .. } => [node].into_iter().chain(member).collect(),
            Instruction::Handle(_, pattern) => vec![&pattern.from, &pattern.to],
        }
    }
}

impl Handling {
    pub(crate) fn action(self, message: usize) -> Action {
        match self {
            Handling::Deliver => Action::Deliver { message },
            Handling::Duplicate => Action::Duplicate { message },
            Handling::Drop => Action::Drop { message },
            Handling::DeliverAndCutPower => Action::DeliverAndCutPower { message },
        }
    }
}

impl Pattern {
    pub(crate) fn of(message: &Message, trace: &Trace) -> Pattern {
        let is_binary = message.text.is_none();
        Pattern {
            from: trace.nodes[message.from].clone(),
            to: trace.nodes[message.to].clone(),
            text: message.text.clone(),
            hex: message.hex.clone().filter(|_| is_binary),
            bytes: is_binary.then_some(message.bytes),
            sent_in: Some(message.sent + 1),
            skip: 0,
        }
    }

    /// Older files spell a compressed body of HTTP or WebSocket in hexadecimal, where a message now has its text. Returns
    /// the text before such a body.
    pub(crate) fn before_compressed_body(&self) -> Option<&str> {
        const HEADERS: [&str; 5] = ["1f8b08", "7801", "785e", "789c", "78da"];
        let text = self.text.as_deref().filter(|_| self.sent_in.is_some())?;
        let is_group = |word: &str| word.len() == 8 && word.bytes().all(|it| it.is_ascii_hexdigit());
        let mut start = 0;
        for word in text.split([' ', '\n']) {
            if is_group(word) && HEADERS.iter().any(|header| word.starts_with(header)) {
                return Some(text[..start].trim_end());
            }
            start += word.len() + 1;
        }
        None
    }

    /// The expected content. `None` if any content will do.
    pub(crate) fn content(&self) -> Option<Content> {
        let hex = self.hex.as_deref();
        match (&self.text, self.bytes.or(hex.map(|hex| hex.len() / 2))) {
            (Some(text), _) => match self.before_compressed_body() {
                Some("") => None,
                start => Some(Content::text(start.unwrap_or(text))),
            },
            (None, size) => size.map(|size| Content::binary(hex.unwrap_or_default(), size)),
        }
    }
}
