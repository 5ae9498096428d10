//! Applies `--map propose.result=MEANING`. In the model of a decree, every proposal returns the decision.

use crate::fields::words::Word;
use crate::functions::PROPOSE;
use crate::text::visible;
use crate::{History, NEVER, Operation, Outcome, ReadError, Value};
use rustc_hash::{FxHashMap, FxHashSet};

/// What the completion of a proposal says.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Meaning {
    /// The result is the decided value.
    Decision,
    /// The proposal's own value was chosen, unless the result is a refusal.
    Applied,
    /// Some value has been chosen.
    Done,
    /// The proposal has begun, and may take effect later or never.
    None,
}

impl Meaning {
    pub fn from_name(name: &str) -> Option<Meaning> {
        let mut all = [Meaning::Decision, Meaning::Applied, Meaning::Done, Meaning::None].into_iter();
        all.find(|meaning| meaning.name() == name)
    }

    pub fn name(self) -> &'static str {
        match self {
            Meaning::Decision => "decision",
            Meaning::Applied => "applied",
            Meaning::Done => "done",
            Meaning::None => "none",
        }
    }
}

/// The values of all proposals, on any decree and with any outcome.
pub fn proposed_values(history: &History) -> FxHashSet<Value> {
    let propose = history.function(PROPOSE);
    let proposals = history.operations.iter().filter(|it| Some(it.f) == propose);
    proposals.map(|it| it.input).filter(|it| !it.is_null()).collect()
}

/// The proposals that have completed with `ok`.
pub fn completed(history: &History) -> impl Iterator<Item = &Operation> {
    let propose = history.function(PROPOSE);
    let operations = history.operations.iter();
    operations.filter(move |it| Some(it.f) == propose && it.outcome == Outcome::Ok)
}

/// Whether a read has succeeded. Otherwise nothing can contradict the acknowledgement of a proposal.
pub fn has_reads(history: &History) -> bool {
    let mut operations = history.operations.iter();
    operations.any(|it| it.outcome == Outcome::Ok && history.function_name(it) != PROPOSE)
}

/// Whether every result of a proposal is 0 or 1.
pub fn are_bits(history: &History) -> bool {
    completed(history).all(|it| matches!(it.output.as_integer(), Some(0 | 1)))
}

/// Whether every result of a proposal is a bit, or every result is a Boolean.
pub fn are_flags(history: &History) -> bool {
    are_bits(history)
        || completed(history).all(|it| matches!(&*history.values.json(it.output), "true" | "false"))
}

/// Unlike [`History::set_unknown`], records no error, because the client saw none.
pub fn forget_completion(operation: &mut Operation) {
    operation.outcome = Outcome::Info;
    operation.output = Value::NULL;
    operation.complete = NEVER;
}

/// Gives each completed proposal the decision as its result, or another outcome.
///
/// # Errors
/// When a result does not fit the meaning.
pub fn apply(history: &mut History, meaning: Meaning) -> Result<(), ReadError> {
    let propose = history.function(PROPOSE);
    let proposed = proposed_values(history);
    let are_flags = are_flags(history);
    let (decisions, has_reads) = (decisions(history), has_reads(history));
    let proposals = history.operations.iter_mut();
    for proposal in proposals.filter(|it| Some(it.f) == propose && it.outcome == Outcome::Ok) {
        let is_value = proposed.contains(&proposal.output) && !are_flags;
        let word = match proposal.output.as_integer() {
            _ if is_value => None,
            Some(0) if meaning == Meaning::Applied => Some(Word::Refused),
            Some(1 | 200) => Some(Word::Won),
            _ => Word::of(&history.values.to_json(proposal.output)),
        };
        match (meaning, word) {
            (Meaning::Decision, _) => {}
            (Meaning::None, _) | (_, Some(Word::Unknown)) | (Meaning::Done, Some(Word::Refused)) => {
                forget_completion(proposal);
            }
            (Meaning::Done, _) if !has_reads => forget_completion(proposal),
            (Meaning::Done, _) => proposal.output = decisions[&proposal.key],
            (Meaning::Applied, Some(Word::Refused)) => {
                proposal.outcome = Outcome::Fail;
                proposal.output = Value::NULL;
            }
            (Meaning::Applied, Some(_)) => proposal.output = proposal.input,
            (Meaning::Applied, None) if is_value => {}
            (Meaning::Applied, None) => {
                let problem = format!(
                    "cannot apply --map propose.result=applied: the result {} is neither an acknowledgement nor a \
                     refusal; pass --map propose.result:RESULT=fail for a refusal, and =ok for a success",
                    visible(&history.values.json(proposal.output), 60)
                );
                return Err(ReadError::at(proposal.complete as usize + 1, problem));
            }
        }
    }
    Ok(())
}

/// For each decree, the value of its first read with a value. Without such a read, no value fits better than the
/// first proposal that did not fail.
fn decisions(history: &History) -> FxHashMap<u32, Value> {
    let propose = history.function(PROPOSE);
    let possible = history.operations.iter().filter(|it| it.outcome != Outcome::Fail);
    let (proposals, reads): (Vec<&Operation>, Vec<_>) = possible.partition(|it| Some(it.f) == propose);
    let reads = reads.into_iter().filter(|it| !it.output.is_null());
    let reads = reads.map(|it| (it.key, it.output));
    let mut decisions = FxHashMap::default();
    for (key, value) in reads.chain(proposals.into_iter().map(|it| (it.key, it.input))) {
        decisions.entry(key).or_insert(value);
    }
    decisions
}
