//! A counter per key, with `add`, `inc`, `dec` and `read`, initially 0.
//!
//! If all updates add the same amount, the value determines the number of additions. The counter is then a
//! line of slots ([`crate::search::slots`]), which a single scan decides in O(n log n), however many outcomes
//! are unknown. Otherwise, bounds are checked first. A response is at least the sum of the additions that
//! completed before the call and all subtractions that may precede it; the upper bound is symmetric. Bounds
//! can only refute a history, so the general search decides the remaining cases.
//!
//! `inc` and `dec` return the new value or null. So does `add`, unless every `add` in the history returns
//! null or its own argument: such responses are echoes and say nothing about the value.
//!
//! Read next: `evidence` and `shortfall` for the calls that prove a value impossible, `explain` for the
//! explanations, `summary` for the count of missing additions.

pub(crate) mod definition;
mod evidence;
mod explain;
mod shortfall;
mod summary;

use crate::objects::indices::scan_line;
use crate::objects::object::{KeyHistory, Object, ParsedCall};
use crate::objects::visibility::Visibility;
use crate::proof::explain::Explanation;
use crate::proof::shrink::{Core, distinct, shrink_within};
use crate::search::slots::{Line, Role};
use crate::verdict::elements::ElementSummary;
use crate::{
    Budget, CallOf, CheckError, Diagnoses, SearchResult, SequentialSpec, Settings, Violation, proof, search,
};
use history::{History, Operation, Outcome, Value};
use rustc_hash::FxHashMap;
use std::time::Instant;

/// The largest core that is always minimised by search. A larger core that follows from sums alone is already
/// minimal.
const SHRINK_MAX: usize = 24;

/// With more additions of different amounts than this, the choices among relaxed additions are too many to try.
const CHOICES_MAX: usize = 12;
/// The step limit for shrinking such a history, unless shrinking has a time limit.
const SHRINK_STEPS: u64 = 3_000;

const NO_AMOUNT: &str = "the argument of an addition must be an integer";
const NO_VALUE: &str = "the response of a counter must be an integer, or null for 0; record a response without a value as `info`";

#[derive(Debug)]
pub struct Counter<'h> {
    history: &'h History,
    functions: Vec<Function>,
    /// Whether every `add` returns null or its own argument.
    echoes: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Function {
    Read,
    Add,
    Inc,
    Dec,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Op {
    Read,
    Add(i128),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Response {
    Value(i128),
    /// The update took effect; its response has no value.
    Done,
}

type CounterCall = crate::Call<Op, Response>;

impl SequentialSpec for Counter<'_> {
    type Input = Op;
    type Output = Response;
    type State = i128;

    fn initial(&self) -> i128 {
        0
    }

    fn step(&self, value: &i128, input: &Op, output: Option<&Response>) -> Option<i128> {
        let next = match input {
            Op::Read => *value,
            Op::Add(amount) => value.saturating_add(*amount),
        };
        match output {
            Some(Response::Value(returned)) => (*returned == next).then_some(next),
            Some(Response::Done) | None => Some(next),
        }
    }

    fn is_pure(&self, input: &Op, _: Option<&Response>) -> bool {
        matches!(input, Op::Read | Op::Add(0))
    }

    fn answer(&self, value: &i128, input: &Op) -> Option<Response> {
        self.step(value, input, None).map(Response::Value)
    }

    fn search(&self, calls: &[CallOf<Self>], budget: &Budget) -> SearchResult {
        self.decide(calls, budget).1
    }

    fn around(&self, core: &[&CallOf<Self>], free: Vec<CallOf<Self>>) -> Vec<CallOf<Self>> {
        let returned = core.iter().filter_map(|call| returned(call));
        let farthest = returned.map(i128::unsigned_abs).max().unwrap_or(0);
        let adds = || core.iter().copied().chain(&free).filter_map(amount);
        if adds().any(|amount| amount < 0) && adds().any(|amount| amount > 0) {
            return free;
        }
        if has_many_choices(free.iter().filter_map(amount))
            && let Some(merged) = shortfall::merge(core, &free)
        {
            return merged;
        }
        // If all updates have the same sign, the core needs only enough of them to exceed its largest
        // absolute response.
        let mut times: FxHashMap<i128, u128> = FxHashMap::default();
        let mut kept = free;
        kept.retain(|call| {
            let Some(amount) = amount(call) else { return false };
            let used = times.entry(amount).or_insert(0);
            *used += 1;
            *used <= farthest / amount.unsigned_abs().max(1) + 1
        });
        kept
    }

    fn show_input(&self, input: &Op) -> String {
        match input {
            Op::Read => "read".to_owned(),
            Op::Add(amount) => format!("add({amount})"),
        }
    }

    fn show_state(&self, sum: &i128) -> Option<String> {
        Some(sum.to_string())
    }

    fn show_output(&self, output: &Response) -> String {
        match output {
            Response::Value(value) => value.to_string(),
            Response::Done => "ok".to_owned(),
        }
    }

    fn tell(&self, name: &str, core: &[&CallOf<Self>]) -> Explanation {
        self.classify(name, core)
    }

    fn why(&self, core: &[&CallOf<Self>], first: usize, second: usize) -> Option<String> {
        explain::explain_shortfall(core, first).or_else(|| explain::explain_order(core, first, second))
    }
}

impl<'h> Counter<'h> {
    pub fn new(history: &'h History, _: &Settings) -> Result<Self, CheckError> {
        let functions: Vec<Function> = history
            .functions
            .iter()
            .map(|f| match f.as_str() {
                "add" => Function::Add,
                "inc" => Function::Inc,
                "dec" => Function::Dec,
                _ => Function::Read,
            })
            .collect();
        let is_add = |it: &&Operation| it.outcome == Outcome::Ok && functions[it.f as usize] == Function::Add;
        let mut adds = history.operations.iter().filter(is_add);
        Ok(Counter {
            history,
            echoes: adds.all(|add| add.output.is_null() || add.output == add.input),
            functions,
        })
    }
}

impl<'h> Object<'h> for Counter<'h> {
    const ALGORITHM: &'static str = "counter, one scan";
    const HAS_ANONYMOUS_UPDATES: bool = true;

    fn visibility(&self, calls: &[CallOf<Self>]) -> Option<Visibility<'_, Self>> {
        evidence::visibility(calls)
    }

    fn parse(&self, operation: &Operation) -> Result<ParsedCall<Self>, &'static str> {
        let f = self.functions[operation.f as usize];
        let amount = || argument(self.history, operation).ok_or(NO_AMOUNT);
        let input = match f {
            Function::Read => Op::Read,
            Function::Add | Function::Inc => Op::Add(amount()?),
            Function::Dec => Op::Add(-amount()?),
        };
        let response = match operation.outcome {
            Outcome::Fail => return Ok(None),
            Outcome::Info => None,
            Outcome::Ok if f != Function::Read && operation.output.is_null() => Some(Response::Done),
            Outcome::Ok if f == Function::Add && self.echoes => Some(Response::Done),
            Outcome::Ok => Some(Response::Value(result(self.history, operation).ok_or(NO_VALUE)?)),
        };
        Ok(Some((input, response)))
    }

    fn decide(&self, calls: &[CallOf<Self>], budget: &Budget) -> (&'static str, SearchResult) {
        if let Some(amount) = common_amount(calls) {
            return (Self::ALGORITHM, scan_same_amount(calls, amount));
        }
        match evidence::bounds(calls).or_else(|| shortfall::find(calls, shortfall::sign(calls)?)) {
            Some(suspects) => ("counter, bounds", SearchResult::Illegal { suspects }),
            None => search::decide(self, calls, budget),
        }
    }

    fn has_hard_variants(&self, operations: &[u32]) -> bool {
        let calls = operations
            .iter()
            .filter_map(|it| self.parse(&self.history.operations[*it as usize]).ok()?);
        has_many_choices(calls.filter_map(|(input, _)| match input {
            Op::Read => None,
            Op::Add(amount) => Some(amount),
        }))
    }

    fn element_summary(&self, diagnoses: &mut Diagnoses) -> Option<ElementSummary> {
        self.count(diagnoses)
    }

    fn explain(
        &self,
        part: &KeyHistory<'_, Self>,
        suspects: &[u32],
        budget: &Budget,
    ) -> Result<Violation, String> {
        let (subject, spec, calls) = (self.subject(part), part.erased.spec(), part.erased.calls());
        let began = Instant::now();
        let is_hard = has_many_choices(part.calls.iter().filter_map(amount));
        let shorter = suspects
            .last()
            .filter(|_| is_hard)
            .and_then(|last| shortfall::shortest(&part.calls, *last));
        let suspects = shorter
            .as_deref()
            .filter(|it| it.len() < suspects.len())
            .unwrap_or(suspects);
        if suspects.len() > SHRINK_MAX && evidence::is_proof(&part.calls, suspects) {
            let core = Core {
                members: suspects.to_vec(),
                answer_counts: vec![true; suspects.len()],
                steps: distinct(vec![part.calls.len(), suspects.len()]),
                checks: 0,
                minimal: true,
                ended_early: None,
            };
            return proof::explain::explain_core(spec, &subject, calls, core, began, budget);
        }
        if is_hard && !budget.has_shrink_deadline() {
            let core = shrink_within(spec, calls, suspects, budget, SHRINK_STEPS);
            return proof::explain::explain_core(spec, &subject, calls, core, began, budget);
        }
        proof::explain::explain(spec, &subject, calls, suspects, budget)
    }
}

/// The argument of an update, which is 1 if it is omitted.
pub(crate) fn argument(history: &History, update: &Operation) -> Option<i128> {
    integer(history, update.input, 1)
}

/// The value that an operation returned. Null counts as 0, because a counter without additions need not
/// exist.
pub(crate) fn result(history: &History, operation: &Operation) -> Option<i128> {
    integer(history, operation.output, 0)
}

/// Parses an integer of up to 64 bits. Sums of four billion of them fit into 128 bits.
fn integer(history: &History, value: Value, null: i64) -> Option<i128> {
    let small = value.as_integer().or(value.is_null().then_some(null));
    let integer = small.or_else(|| history.values.json(value).parse().ok());
    integer.map(i128::from)
}

/// The amount that a call adds; `None` for a read.
fn amount(call: &CounterCall) -> Option<i128> {
    match call.input {
        Op::Read => None,
        Op::Add(amount) => Some(amount),
    }
}

/// The amount that every update adds, if it is the same for all and not 0.
fn common_amount(calls: &[CounterCall]) -> Option<i128> {
    let mut amounts = calls.iter().filter_map(amount);
    let first = amounts.next().unwrap_or(1);
    (first != 0 && amounts.all(|other| other == first)).then_some(first)
}

fn has_many_choices(amounts: impl Iterator<Item = i128>) -> bool {
    let amounts = Vec::from_iter(amounts);
    amounts.len() > CHOICES_MAX && amounts.iter().any(|it| *it != amounts[0])
}

/// Decides calls that all add the same amount.
fn scan_same_amount(calls: &[CounterCall], amount: i128) -> SearchResult {
    let mut roles = Vec::with_capacity(calls.len());
    for (call, index) in calls.iter().zip(0u32..) {
        let is_add = call.input != Op::Read;
        let Some(value) = returned(call) else {
            roles.push(is_add.then_some(Role::Step(0)));
            continue;
        };
        let steps = value / amount;
        if value % amount != 0 || steps < i128::from(is_add) {
            return SearchResult::Illegal {
                suspects: vec![index],
            };
        }
        let role = if is_add { Role::StepTo } else { Role::See };
        roles.push(Some(role(u32::try_from(steps).unwrap_or(u32::MAX))));
    }
    match scan_line(calls, roles, Line::Same) {
        Ok(order) => SearchResult::Legal { order },
        Err(broken) => SearchResult::Illegal {
            suspects: evidence::same_amount(calls, amount, broken.call, broken.by),
        },
    }
}

fn returned(call: &CounterCall) -> Option<i128> {
    match call.output {
        Some(Response::Value(value)) => Some(value),
        _ => None,
    }
}

#[cfg(test)]
mod tests;
