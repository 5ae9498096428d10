//! The format of `steps.json`: a version, and one step on each line.
//!
//! ```json
//! {"version": 1, "steps": [
//!   {"do": "propose", "node": "n1", "value": 17},
//!   {"do": "deliver", "from": "n1", "to": "n2", "text": "PREPARE"}
//! ]}
//! ```

use std::collections::{HashMap, HashSet};
use std::num::NonZeroUsize;

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::{Handling, Instruction, Pattern, Script, ScriptError, ScriptStep};
use crate::fill;
use crate::trace::{
    Attempt, Conditions, Crash, FileAction, KEYS_PER_ROUND, Operation, Reliability, SavePlace, WRITES_PER_KEY,
};

const VERSION: u64 = 1;
/// The limit of a wait that names none.
const DEFAULT_WAIT_MS: u64 = 1000;
/// The first span of a liveness check that names none, and the shortest span.
const DEFAULT_SPAN_MS: u64 = 5000;
const SPAN_MS_MIN: u64 = 1000;
/// The longest wait: an hour.
const WAIT_MS_MAX: u64 = 3_600_000;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct File {
    #[serde(rename = "version")]
    _version: Option<u64>,
    about: Option<String>,
    #[serde(default)]
    nodes: Vec<String>,
    workload: Option<String>,
    #[serde(default)]
    conditions: Conditions,
    reliability: Option<Reliability>,
    #[serde(default)]
    key: u64,
    seed: Option<u64>,
    #[serde(default)]
    starts_cold: bool,
    steps: Vec<Value>,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum Verb {
    #[default]
    Propose,
    Read,
    Call,
    Fill,
    Operate,
    Deliver,
    Duplicate,
    Drop,
    Wait,
    Serve,
    Converge,
    Crash,
    DeliverAndCutPower,
    Hold,
    Complete,
}

/// A step with the fields of all verbs, in the order in which they are written.
#[derive(Default, Serialize, Deserialize)]
#[serde(
    deny_unknown_fields,
    expecting = "an object such as {\"do\": \"read\", \"node\": \"n1\"}"
)]
struct Line {
    #[serde(skip_serializing_if = "Option::is_none")]
    step: Option<usize>,
    #[serde(rename = "do")]
    verb: Verb,
    #[serde(skip_serializing_if = "Option::is_none")]
    node: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    nodes: Option<Vec<String>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    value: Option<i64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    f: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    key: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    argument: Option<Value>,
    #[serde(skip_serializing_if = "Option::is_none")]
    attempt: Option<Attempt>,
    #[serde(skip_serializing_if = "Option::is_none")]
    count: Option<usize>,
    #[serde(skip_serializing_if = "Option::is_none")]
    per_key: Option<NonZeroUsize>,
    #[serde(skip_serializing_if = "Option::is_none")]
    request: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    member: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    limit_ms: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    elapsed_ms: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    kind: Option<Crash>,
    #[serde(skip_serializing_if = "Option::is_none")]
    call: Option<FileAction>,
    #[serde(skip_serializing_if = "Option::is_none")]
    file: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    temporary: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none")]
    nth: Option<NonZeroUsize>,
    #[serde(skip_serializing_if = "Option::is_none")]
    from: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    to: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    sent_in: Option<usize>,
    #[serde(skip_serializing_if = "Option::is_none")]
    skip: Option<usize>,
    #[serde(skip_serializing_if = "Option::is_none")]
    text: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    hex: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    bytes: Option<usize>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    returns: Vec<Return>,
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Return {
    /// The number of the step that started the call.
    call: usize,
    value: Value,
}

impl Script {
    /// The content of `steps.json`.
    pub fn to_json(&self) -> String {
        let line = |step| serde_json::to_string(&Line::of(step)).expect("a line has only strings as keys");
        let lines: Vec<String> = self
            .steps
            .iter()
            .map(|step| format!("    {}", line(step)))
            .collect();
        let fields = [
            ("version", json!(VERSION)),
            ("about", json!(self.about)),
            ("nodes", json!((!self.nodes.is_empty()).then_some(&self.nodes))),
            ("workload", json!(self.workload)),
            ("key", json!(self.key)),
            ("seed", json!(self.seed)),
            ("starts_cold", json!(self.starts_cold.then_some(true))),
            (
                "conditions",
                json!((!self.conditions.are_default()).then_some(self.conditions)),
            ),
            ("reliability", json!(self.reliability)),
        ];
        let fields = fields.iter().filter(|(_, value)| !value.is_null());
        let head = Vec::from_iter(fields.map(|(name, value)| format!("  \"{name}\": {value},\n")));
        format!(
            "{{\n{}  \"steps\": [\n{}\n  ]\n}}\n",
            head.concat(),
            lines.join(",\n")
        )
    }

    /// Reads the content of `steps.json`.
    pub fn from_json(json: &str) -> Result<Script, ScriptError> {
        let invalid = |error| {
            ScriptError(format!(
                "{error}; a file of steps looks like {{\"version\": {VERSION}, \"steps\": [...]}}"
            ))
        };
        // A later version may have other fields, so the version is checked first.
        let document: Value = serde_json::from_str(json).map_err(invalid)?;
        let version = document.get("version");
        let mistake = if document.is_array() {
            Some("the steps are a bare list".to_owned())
        } else {
            let other = version.filter(|version| !version.is_u64());
            other.map(|version| format!("\"version\" is {version}, but has to be a number"))
        };
        if let Some(mistake) = mistake {
            return Err(invalid(serde::de::Error::custom(mistake)));
        }
        if let Some(version) = version.filter(|version| **version != VERSION) {
            return Err(ScriptError(format!(
                "the steps have format version {version}, but this program reads version {VERSION}; use the \
                 version of the program that wrote them"
            )));
        }
        let mut file: File = serde_json::from_str(json).map_err(invalid)?;
        if file.steps.is_empty() {
            return Err(ScriptError(
                "\"steps\" is empty; begin with a \"propose\" step".to_owned(),
            ));
        }
        if file.reliability.is_some_and(|it| it.failed > it.replays) {
            return Err(ScriptError(
                "\"reliability\" has more failures than replays; remove the field".to_owned(),
            ));
        }
        renumber(&mut file.steps)?;
        let mut steps: Vec<ScriptStep> = Vec::new();
        for line in file.steps {
            let next = steps.last().map_or(1, |step| step.number.saturating_add(1));
            let number = line["step"]
                .as_u64()
                .and_then(|number| number.try_into().ok())
                .unwrap_or(next);
            let step = serde_json::from_value::<Line>(line)
                .map_err(|error| error.to_string())
                .and_then(|line| line.into_step(number))
                .and_then(|step| check_references(&step, &steps).map(|()| step));
            steps.push(step.map_err(|problem| ScriptError(format!("step {number}: {problem}")))?);
        }
        Ok(Script {
            about: file.about,
            nodes: file.nodes,
            workload: file.workload,
            conditions: file.conditions,
            reliability: file.reliability,
            key: file.key,
            seed: file.seed,
            starts_cold: file.starts_cold,
            steps,
        })
    }
}

/// Numbers the steps by their position, if a step was inserted or moved and the numbers no longer rise. `sent_in` and
/// `call` then still refer to the steps that have these numbers in the file.
fn renumber(lines: &mut [Value]) -> Result<(), ScriptError> {
    let (mut last, mut do_rise) = (0, true);
    for (position, line) in lines.iter().enumerate() {
        let number = line["step"].as_u64().unwrap_or(last + 1).min(u32::MAX.into());
        do_rise &= position == 0 || number > last;
        last = number;
    }
    if do_rise {
        return Ok(());
    }
    let mut positions = HashMap::new();
    for (line, position) in lines.iter_mut().zip(1usize..) {
        let Some(old) = line
            .as_object_mut()
            .and_then(|line| line.insert("step".to_owned(), position.into()))
        else {
            continue;
        };
        if positions.insert(old.to_string(), position).is_some() {
            return Err(ScriptError(format!(
                "two steps have the number {old}; a new step needs no \"step\""
            )));
        }
    }
    let fields = lines.iter_mut().filter_map(Value::as_object_mut).flatten();
    for (name, value) in fields {
        let references: Vec<&mut Value> = match (name.as_str(), value) {
            ("sent_in", number) => vec![number],
            ("returns", Value::Array(calls)) => {
                calls.iter_mut().filter_map(|it| it.get_mut("call")).collect()
            }
            _ => continue,
        };
        for number in references {
            let position = positions.get(&number.to_string()).ok_or_else(|| {
                ScriptError(format!(
                    "\"{name}\" refers to step {number}, but no step has that number; correct it"
                ))
            })?;
            *number = (*position).into();
        }
    }
    Ok(())
}

fn check_references(step: &ScriptStep, earlier: &[ScriptStep]) -> Result<(), String> {
    let find = |number| {
        earlier
            .binary_search_by_key(&number, |step| step.number)
            .ok()
            .map(|at| &earlier[at])
    };
    if let Some(number) = step
        .pattern()
        .and_then(|pattern| pattern.sent_in)
        .filter(|&n| find(n).is_none())
    {
        return Err(format!(
            "\"sent_in\" is {number}, which is no earlier step; correct or remove \"sent_in\""
        ));
    }
    for &(call, _) in &step.returns {
        let start = if call == step.number {
            Some(step)
        } else {
            find(call)
        };
        if !start.is_some_and(|s| {
            matches!(
                s.instruction,
                Instruction::Propose { .. } | Instruction::Read { .. } | Instruction::Call { .. }
            )
        }) {
            return Err(format!(
                "\"returns\" names step {call}, which is no earlier proposal, read or call; correct or remove \"returns\""
            ));
        }
    }
    Ok(())
}

impl Line {
    fn of(step: &ScriptStep) -> Line {
        let at = |verb, node| Line {
            verb,
            node: Some(node),
            ..Line::default()
        };
        let among = |verb, nodes, limit_ms| Line {
            verb,
            nodes: Some(nodes),
            limit_ms: Some(limit_ms),
            ..Line::default()
        };
        let line = match step.instruction.clone() {
            Instruction::Propose { node, value } => Line {
                value: Some(value),
                ..at(Verb::Propose, node)
            },
            Instruction::Read { node } => at(Verb::Read, node),
            Instruction::Call { node, operation } => Line {
                f: Some(operation.function),
                key: Some(operation.key),
                argument: Some(operation.argument).filter(|argument| !argument.is_null()),
                attempt: Some(operation.attempt).filter(|attempt| !attempt.is_first()),
                ..at(Verb::Call, node)
            },
            Instruction::Fill {
                nodes,
                key,
                count,
                per_key,
            } => Line {
                verb: Verb::Fill,
                nodes: Some(nodes),
                key: Some(key),
                count: Some(count),
                per_key: NonZeroUsize::new(per_key).filter(|it| it.get() != WRITES_PER_KEY),
                ..Line::default()
            },
            Instruction::Operate {
                node,
                request,
                member,
            } => Line {
                request: Some(request),
                member,
                ..at(Verb::Operate, node)
            },
            Instruction::Wait { node, limit_ms } => Line {
                limit_ms: Some(limit_ms),
                ..at(Verb::Wait, node)
            },
            Instruction::WaitTogether { nodes, limit_ms } => among(Verb::Wait, nodes, limit_ms),
            Instruction::Serve {
                nodes,
                limit_ms,
                converges,
            } => among(
                if converges { Verb::Converge } else { Verb::Serve },
                nodes,
                limit_ms,
            ),
            Instruction::Crash { node, kind } => Line {
                kind: Some(kind),
                ..at(Verb::Crash, node)
            },
            Instruction::Hold { node, place } => Line {
                call: Some(place.call),
                file: (!place.file.is_empty()).then_some(place.file),
                temporary: place.is_temporary.then_some(true),
                nth: NonZeroUsize::new(place.nth).filter(|it| it.get() > 1),
                ..at(Verb::Hold, node)
            },
            Instruction::Complete { node } => at(Verb::Complete, node),
            Instruction::Handle(
                handling,
                Pattern {
                    from,
                    to,
                    text,
                    hex,
                    bytes,
                    sent_in,
                    skip,
                },
            ) => {
                let verb = match handling {
                    Handling::Deliver => Verb::Deliver,
                    Handling::Duplicate => Verb::Duplicate,
                    Handling::Drop => Verb::Drop,
                    Handling::DeliverAndCutPower => Verb::DeliverAndCutPower,
                };
                Line {
                    verb,
                    from: Some(from),
                    to: Some(to),
                    text,
                    hex,
                    bytes,
                    sent_in,
                    skip: (skip > 0).then_some(skip),
                    ..Line::default()
                }
            }
        };
        let returns = step
            .returns
            .iter()
            .cloned()
            .map(|(call, value)| Return { call, value });
        Line {
            step: Some(step.number),
            elapsed_ms: step.elapsed_ms,
            returns: returns.collect(),
            ..line
        }
    }

    fn into_step(mut self, number: usize) -> Result<ScriptStep, String> {
        let instruction = self.take_instruction()?;
        let elapsed_ms = self.elapsed_ms.take_if(|_| self.verb == Verb::Wait);
        let returns = self
            .returns
            .drain(..)
            .map(|Return { call, value }| (call, value))
            .collect();
        let rest = serde_json::to_value(&self).map_err(|error| error.to_string())?;
        let mut fields = rest.as_object().into_iter().flat_map(|object| object.keys());
        if let Some(field) = fields.find(|field| !["step", "do"].contains(&field.as_str())) {
            return Err(format!("{} has no field {field:?}; remove the field", rest["do"]));
        }
        Ok(ScriptStep {
            number,
            instruction,
            elapsed_ms,
            returns,
        })
    }

    fn take_limit(&mut self, default_ms: u64, min_ms: u64) -> Result<u64, String> {
        match self.limit_ms.take().unwrap_or(default_ms) {
            ms if ms < min_ms => Err(format!("\"limit_ms\" is {ms}; use at least {min_ms}")),
            ms if ms > WAIT_MS_MAX => Err(format!("\"limit_ms\" is {ms}; use at most {WAIT_MS_MAX}")),
            ms => Ok(ms),
        }
    }

    fn take_nodes(&mut self) -> Result<Vec<String>, String> {
        let nodes = self.nodes.take().unwrap_or_default();
        if nodes.is_empty() || nodes.iter().collect::<HashSet<_>>().len() < nodes.len() {
            return Err(r#""nodes" has to list different nodes, as in ["n1", "n2"]"#.to_owned());
        }
        Ok(nodes)
    }

    fn take_key(&mut self) -> Result<u64, String> {
        let key = self.key.take().unwrap_or(0);
        if key >= KEYS_PER_ROUND {
            return Err(format!(
                "\"key\" is {key}; it is added to the key of the round, so use a number below {KEYS_PER_ROUND}"
            ));
        }
        Ok(key)
    }

    fn take_operation(&mut self) -> Result<Operation, String> {
        let key = self.take_key()?;
        Ok(Operation {
            function: (self.f.take())
                .ok_or("a call needs \"f\", the name of a function such as \"write\"")?,
            key,
            argument: self.argument.take().unwrap_or_default(),
            attempt: self.attempt.take().unwrap_or_default(),
        })
    }

    fn take_place(&mut self) -> Result<SavePlace, String> {
        let call = self
            .call
            .take()
            .ok_or(r#"a hold needs a "call", such as "write", "sync" or "rename""#)?;
        let file = if call == FileAction::SyncDirectory {
            String::new()
        } else {
            let file = self.file.take().filter(|it| !it.is_empty() && !it.contains('/'));
            file.ok_or(r#"a hold needs the name of a "file", without its directory"#)?
        };
        let nth = self.nth.take().map_or(1, NonZeroUsize::get);
        Ok(if !file.is_empty() && self.temporary.take() == Some(true) {
            SavePlace::temporary(call, &file, nth)
        } else {
            SavePlace::new(call, &file, nth)
        })
    }

    /// Takes the fields that the verb uses out of the line.
    fn take_instruction(&mut self) -> Result<Instruction, String> {
        let name = |field: &mut Option<String>, key: &str| {
            field
                .take()
                .ok_or_else(|| format!("{key:?} is missing; add it with the name of a node"))
        };
        let handling = match self.verb {
            Verb::Propose => {
                let value = self.value.take().filter(|value| *value > 0);
                let value = value.ok_or("a proposal needs a \"value\" that is a positive integer")?;
                return Ok(Instruction::Propose {
                    node: name(&mut self.node, "node")?,
                    value,
                });
            }
            Verb::Read => {
                return Ok(Instruction::Read {
                    node: name(&mut self.node, "node")?,
                });
            }
            Verb::Call => {
                return Ok(Instruction::Call {
                    operation: self.take_operation()?,
                    node: name(&mut self.node, "node")?,
                });
            }
            Verb::Fill => {
                let count = self
                    .count
                    .take()
                    .filter(|count| (1..=fill::COUNT_MAX).contains(count));
                return Ok(Instruction::Fill {
                    nodes: self.take_nodes()?,
                    key: self.take_key()?,
                    per_key: self.per_key.take().map_or(WRITES_PER_KEY, NonZeroUsize::get),
                    count: count.ok_or(format!("a fill needs a \"count\" from 1 to {}", fill::COUNT_MAX))?,
                });
            }
            Verb::Operate => {
                return Ok(Instruction::Operate {
                    node: name(&mut self.node, "node")?,
                    request: (self.request.take())
                        .ok_or("\"request\" is missing; add a name from [operator]")?,
                    member: self.member.take(),
                });
            }
            Verb::Serve | Verb::Converge => {
                return Ok(Instruction::Serve {
                    nodes: self.take_nodes()?,
                    limit_ms: self.take_limit(DEFAULT_SPAN_MS, SPAN_MS_MIN)?,
                    converges: self.verb == Verb::Converge,
                });
            }
            Verb::Wait => {
                let limit_ms = self.take_limit(DEFAULT_WAIT_MS, 0)?;
                if self.node.is_none() && self.nodes.is_some() {
                    let nodes = self.take_nodes()?;
                    return Ok(Instruction::WaitTogether { nodes, limit_ms });
                }
                return Ok(Instruction::Wait {
                    node: name(&mut self.node, "node")?,
                    limit_ms,
                });
            }
            Verb::Crash => {
                let kind = self.kind.take().unwrap_or(Crash::Kill);
                return Ok(Instruction::Crash {
                    node: name(&mut self.node, "node")?,
                    kind,
                });
            }
            Verb::Hold => {
                return Ok(Instruction::Hold {
                    node: name(&mut self.node, "node")?,
                    place: self.take_place()?,
                });
            }
            Verb::Complete => {
                return Ok(Instruction::Complete {
                    node: name(&mut self.node, "node")?,
                });
            }
            Verb::Deliver => Handling::Deliver,
            Verb::Duplicate => Handling::Duplicate,
            Verb::Drop => Handling::Drop,
            Verb::DeliverAndCutPower => Handling::DeliverAndCutPower,
        };
        if self
            .hex
            .as_ref()
            .is_some_and(|hex| !hex.chars().all(|c| c.is_ascii_hexdigit() || c == ' '))
        {
            return Err(
                "\"hex\" is not hexadecimal; write two digits for each byte, or use \"text\"".to_owned(),
            );
        }
        let pattern = Pattern {
            from: name(&mut self.from, "from")?,
            to: name(&mut self.to, "to")?,
            text: self.text.take(),
            hex: self.hex.take(),
            bytes: self.bytes.take(),
            sent_in: self.sent_in.take(),
            skip: self.skip.take().unwrap_or(0),
        };
        Ok(Instruction::Handle(handling, pattern))
    }
}
