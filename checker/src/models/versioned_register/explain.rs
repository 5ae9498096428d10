//! Explanations of violations of a versioned register: the kind, its sentence, and the reasons for an order.

use super::definition::kinds;
use super::relevant::expected_version;
use super::{Condition, Op, VersionedCall, VersionedRegister, needed_value, shown_version, written_value};
use crate::Explanation;
use crate::models::register::{WRITTEN_FIRST, definition::kinds as register_kinds};
use crate::objects::names::upper_first;
use crate::objects::recorded;
use crate::proof::format::{after_comma, value_beside};
use crate::proof::parts::letter;
use crate::verdict::sentence;
use history::{Operation, Outcome, Value};

/// Larger cores are not classified, because they rarely show a single kind of violation.
const CLASSIFIED_MAX: usize = 4;

const VERSIONS_GROW: &str = "Every write creates a greater version.";
const LATEST_VERSION: &str = "A read returns the latest version written before it began, or a newer one.";
const CURRENT_VERSION: &str = "A conditional update succeeds only if its condition holds.";
const ONE_TO_ONE: &str = "A write creates one version, and a version has one value.";

/// Explains a core: returns the kind of violation, its sentence and the violated rule.
pub fn explain(register: &VersionedRegister, name: &str, core: &[&VersionedCall]) -> Explanation {
    let case = Case { register, name, core };
    let explanation = match core {
        [call] => case.impossible(call),
        _ if core.len() > CLASSIFIED_MAX => None,
        _ => case
            .find_pair(Case::two_winners)
            .or_else(|| case.find_pair(Case::two_values))
            .or_else(|| case.find_pair(Case::two_versions))
            .or_else(|| case.find_pair(Case::older_version))
            .or_else(|| case.find_pair(Case::future_version))
            .or_else(|| case.find_pair(Case::replaced_value)),
    };
    explanation.unwrap_or_else(|| Explanation::general(name, core.len()))
}

/// Explains why one call of a core must come before another, as the end of a sentence.
pub fn explain_order(
    register: &VersionedRegister,
    core: &[&VersionedCall],
    first: usize,
    second: usize,
) -> Option<String> {
    let case = Case {
        register,
        name: "",
        core,
    };
    let (earlier, later) = (version_of(core[first])?, version_of(core[second])?);
    // After a deletion, versions say nothing about the order.
    if earlier >= later || case.writers(core[first], Value::NULL).any(may_have_effect) {
        return None;
    }
    let clause =
        |index: usize, version: u64| format!("{} {} version {version}", letter(index), verb(core[index]));
    Some(format!(
        "{}, {}, and versions only grow.",
        clause(first, earlier),
        clause(second, later)
    ))
}

/// The version that a call returned, or else the version that it replaced.
fn version_of(call: &VersionedCall) -> Option<u64> {
    let shown = shown_version(call).map(|(_, version)| version);
    shown.or_else(|| replaced_version(call))
}

/// What a call did with its [`version_of`].
fn verb(call: &VersionedCall) -> &'static str {
    match (call.input, shown_version(call)) {
        (Op::Read, _) => "read",
        (_, Some(_)) => "wrote",
        (_, None) => "replaced",
    }
}

fn replaced_version(call: &VersionedCall) -> Option<u64> {
    expected_version(call).filter(|_| call.is_required())
}

fn may_have_effect(operation: &Operation) -> bool {
    operation.outcome != Outcome::Fail
}

/// A core to explain, with its register and the register's name in sentences.
struct Case<'a> {
    register: &'a VersionedRegister<'a>,
    name: &'a str,
    core: &'a [&'a VersionedCall],
}

impl Case<'_> {
    /// The first explanation for two completed calls, which are passed in the order of their invocations.
    fn find_pair(
        &self,
        explain: fn(&Self, &VersionedCall, &VersionedCall) -> Option<Explanation>,
    ) -> Option<Explanation> {
        let calls: Vec<_> = self.core.iter().filter(|call| call.is_required()).collect();
        let pairs = (0..calls.len()).flat_map(|second| (0..second).map(move |first| (first, second)));
        pairs
            .rev()
            .find_map(|(first, second)| explain(self, calls[first], calls[second]))
    }

    /// A call that no updates can explain.
    fn impossible(&self, call: &VersionedCall) -> Option<Explanation> {
        let (client, name) = (self.client(call), self.name);
        if let Some(expected) = replaced_version(call) {
            let replaced = format!("{client} replaced version {expected} of {name}");
            return Some(match shown_version(call).filter(|(_, new)| *new <= expected) {
                Some((_, new)) => kinds::VERSION_WENT_BACK
                    .explanation(format!("{replaced} by version {new}."), VERSIONS_GROW),
                None => kinds::WRONG_CONDITION.explanation(
                    format!("{replaced}, but no write had created that version."),
                    CURRENT_VERSION,
                ),
            });
        }
        let value = needed_value(call).filter(|value| !value.is_null())?;
        let (found, shown) = (self.found(call, value), self.show(value));
        let writers = || {
            self.writers(call, value)
                .filter(|writer| writer.invoke < call.complete)
        };
        Some(if writers().any(may_have_effect) {
            let sentence = format!("{found}, but the condition of its write rules that out.");
            kinds::WRONG_CONDITION.explanation(sentence, CURRENT_VERSION)
        } else if writers().next().is_some() {
            let sentence = format!("{found}, but the write of {shown} failed.");
            register_kinds::ABORTED_EFFECT.explanation(sentence, "An operation that failed has no effect.")
        } else {
            let sentence = format!("{found}, but {shown} had not been written.");
            register_kinds::READ_FROM_NOWHERE.explanation(sentence, WRITTEN_FIRST)
        })
    }

    /// Two updates that replaced the same version.
    fn two_winners(&self, first: &VersionedCall, second: &VersionedCall) -> Option<Explanation> {
        let (Op::Update(one, _), Op::Update(other, _)) = (first.input, second.input) else {
            return None;
        };
        let effect = match Some(one).filter(|one| *one == other)? {
            Condition::Always => return None,
            Condition::Version(version) => format!("replaced version {version} of"),
            Condition::Value(Value::NULL) => "created".to_owned(),
            Condition::Value(value) => format!("replaced {} in", self.show(value)),
        };
        let sentence = format!("Two conditional updates both {effect} {}.", self.name);
        Some(register_kinds::TWO_WINNERS.explanation(sentence, CURRENT_VERSION))
    }

    /// One version with different values, or from two writes.
    fn two_values(&self, first: &VersionedCall, second: &VersionedCall) -> Option<Explanation> {
        let ((one, version), (other, same)) = (shown_version(first)?, shown_version(second)?);
        let are_writes = first.input != Op::Read && second.input != Op::Read;
        let (name, shown) = (self.name, self.show(one));
        let sentence = if version != same {
            return None;
        } else if one != other {
            format!(
                "Version {version} of {name} had two values, {shown} and {}.",
                self.show(other)
            )
        } else if are_writes {
            format!("Two writes of {shown} both created version {version} of {name}.")
        } else {
            return None;
        };
        Some(kinds::AMBIGUOUS_VERSION.explanation(sentence, ONE_TO_ONE))
    }

    /// One write with different versions.
    fn two_versions(&self, first: &VersionedCall, second: &VersionedCall) -> Option<Explanation> {
        let ((value, one), (same, other)) = (shown_version(first)?, shown_version(second)?);
        let writers = self
            .writers(first, value)
            .filter(|writer| may_have_effect(writer));
        if value != same || one == other || value == self.register.initial || writers.count() != 1 {
            return None;
        }
        let (name, shown) = (upper_first(self.name), self.show(value));
        let sentence =
            format!("{name} held {shown} with versions {one} and {other}, but it was written only once.");
        Some(kinds::AMBIGUOUS_VERSION.explanation(sentence, ONE_TO_ONE))
    }

    /// A call that read, replaced or created an older version than a call before it.
    fn older_version(&self, first: &VersionedCall, second: &VersionedCall) -> Option<Explanation> {
        let newer = version_of(first).filter(|_| first.precedes(second))?;
        let (done, is_older): (_, fn(&u64, &u64) -> bool) = match verb(first) {
            "read" => ("read", u64::lt),
            "wrote" => ("written", u64::lt),
            _ => ("replaced", u64::le),
        };
        let replaced = replaced_version(second).filter(|version| is_older(version, &newer));
        let (kind, verb, older, rule) = match (second.input, replaced, shown_version(second)) {
            (_, Some(version), _) => (kinds::WRONG_CONDITION, "replaced", version, CURRENT_VERSION),
            (Op::Read, _, Some((_, version))) if is_older(&version, &newer) => {
                (register_kinds::MISSED_UPDATE, "read", version, LATEST_VERSION)
            }
            (Op::Update(..), _, Some((_, version))) if version <= newer => {
                (kinds::VERSION_WENT_BACK, "wrote", version, VERSIONS_GROW)
            }
            _ => return None,
        };
        let (client, name) = (self.client(second), self.name);
        let wait = after_comma(recorded::wait(self.register.history, first, second));
        let sentence =
            format!("{client} {verb} version {older} of {name}{wait} after version {newer} had been {done}.");
        Some(kind.explanation(sentence, rule))
    }

    /// An update that replaced a version which the register had not reached. If any write could have created
    /// that version, the core would need a third call.
    fn future_version(&self, first: &VersionedCall, second: &VersionedCall) -> Option<Explanation> {
        let ((_, current), expected) = (shown_version(first)?, replaced_version(second)?);
        let (client, name) = (self.client(second), self.name);
        (self.core.len() == 2 && first.precedes(second) && expected > current).then(|| {
            let sentence =
                format!("{client} replaced version {expected} of {name}, which still had version {current}.");
            kinds::WRONG_CONDITION.explanation(sentence, CURRENT_VERSION)
        })
    }

    /// A call that found a value which was already gone, where versions do not show it.
    fn replaced_value(&self, first: &VersionedCall, second: &VersionedCall) -> Option<Explanation> {
        let old = needed_value(second)?;
        let new = written_value(first).or_else(|| needed_value(first))?;
        let began = recorded::operation(self.register.history, first);
        let mut writers = self.writers(second, old).filter(|writer| may_have_effect(writer));
        let may_be_newer = writers.any(|writer| writer.invoke < second.complete && !writer.precedes(began));
        if old == new || !first.precedes(second) || may_be_newer {
            return None;
        }
        let earlier = match (first.input, new.is_null()) {
            (Op::Read, _) => format!("{} had been read", self.show(new)),
            (_, true) => "its deletion had completed".to_owned(),
            (_, false) => format!("the write of {} had completed", self.show(new)),
        };
        let wait = after_comma(recorded::wait(self.register.history, first, second));
        let sentence = format!("{}{wait} after {earlier}.", self.found(second, old));
        Some(match second.input {
            Op::Read => register_kinds::MISSED_UPDATE.explanation(sentence, LATEST_VERSION),
            Op::Update(..) => kinds::WRONG_CONDITION.explanation(sentence, CURRENT_VERSION),
        })
    }

    /// The operations that try to store a value in the register of `call`, failed ones included.
    fn writers(&self, call: &VersionedCall, value: Value) -> impl Iterator<Item = &Operation> {
        recorded::on_same_object(self.register.history, call).filter(move |operation| {
            matches!(self.register.parser.op(operation), Ok(Op::Update(_, new)) if new == value)
        })
    }

    /// The start of a sentence about a value that a call found: "Client 7 read 9 with version 3 from x".
    fn found(&self, call: &VersionedCall, value: Value) -> String {
        let (client, shown, name) = (self.client(call), self.show(value), self.name);
        match (call.input, shown_version(call)) {
            (Op::Read, Some((_, version))) => {
                format!("{client} read {shown} with version {version} from {name}")
            }
            (Op::Read, None) => format!("{client} read {shown} from {name}"),
            (Op::Update(..), _) => format!("{client} replaced {shown} in {name}"),
        }
    }

    fn client(&self, call: &VersionedCall) -> String {
        format!("Client {}", recorded::client(self.register.history, call))
    }

    /// Formats and marks a value. A long value is shortened so that it still differs from the other values of
    /// the core.
    fn show(&self, shown: Value) -> String {
        let others = self
            .core
            .iter()
            .flat_map(|call| [needed_value(call), written_value(call)]);
        sentence::value(&value_beside(
            self.register.parser.values(),
            shown,
            others.flatten(),
        ))
    }
}
