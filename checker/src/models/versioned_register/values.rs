//! Looks for a violation in the values alone, with the algorithms of a plain register.
//!
//! After a deletion, versions do not order the writes, and the general search can be slow on an illegal
//! history. Most violations do not need the versions: a legal order stays legal without them.

use super::{Condition, Op, Response, VersionedCall};
use crate::models::register;
use crate::models::register::op_table::OpTable;
use crate::{Budget, Call, SearchResult};
use history::Value;

/// Step limit: a base, plus an amount per call.
const STEPS: u64 = 100_000;
const STEPS_PER_CALL: u64 = 200;

/// The name of the algorithm and its result, if the calls have no legal order even without their versions.
pub fn refute(
    initial: Value,
    calls: &[VersionedCall],
    budget: &Budget,
) -> Option<(&'static str, SearchResult)> {
    let plain: Vec<_> = calls.iter().map(without_versions).collect();
    let budget = budget.at_most_steps(STEPS + STEPS_PER_CALL * calls.len() as u64);
    let judgement = register::judge(&OpTable::new(&plain, initial)?, &budget, &|_, _| None);
    judgement.filter(|(_, result)| result.is_illegal())
}

fn without_versions(call: &VersionedCall) -> Call<register::Op, register::Response> {
    Call {
        input: match call.input {
            Op::Read => register::Op::Read,
            Op::Update(Condition::Value(old), new) => register::Op::Cas(old, new),
            Op::Update(Condition::Always | Condition::Version(_), new) => register::Op::Write(new),
        },
        output: call.output.map(|output| match output {
            Response::Absent => register::Response::Value(Value::NULL),
            Response::Found(value, _) => register::Response::Value(value),
            Response::Done(_) => register::Response::Done,
        }),
        invoke: call.invoke,
        complete: call.complete,
        number: call.number,
    }
}
