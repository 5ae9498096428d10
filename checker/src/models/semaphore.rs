//! A semaphore, and a mutex without a recorded owner. All permits are initially free.
//!
//! Any client may release a permit, so a mutex is a semaphore with one permit. The number of permits comes
//! from the history: a pseudo-operation `permits` records it for each key. `acquire` and `release` move one
//! permit, or the number in their argument.
//!
//! If each call moves one permit, [`greedy`] decides, even with thousands of unknown outcomes. The general
//! search decides if calls move several permits, or if failed calls count and there is more than one permit.
//!
//! If all calls outside the core could take effect at any time, a counterexample would need the whole
//! history, because an old release could explain any acquire. Old calls are therefore dropped
//! ([`Semaphore::project`]). Consider a point where the completed acquires and releases balance, not counting
//! up to `permits` acquires of the core. A legal order stays legal without those balanced calls. All other
//! calls that had taken effect by then were pending at that point. They can take effect there, after those
//! acquires of the core: an acquire whenever a permit is free, and otherwise a release. That leads to the
//! same state.
//!
//! Read next: [`greedy`], then `explain`.

pub(crate) mod definition;
mod explain;
mod greedy;

use crate::objects::indices::{first_of_each_kind, positions};
use crate::objects::names;
use crate::objects::object::{Object, ParsedCall};
use crate::proof::explain::Explanation;
use crate::search::{self, SearchResult};
use crate::{Budget, CheckError, SequentialSpec, Settings};
use history::{History, Operation, Outcome};
use rustc_hash::FxHashMap;

const NO_COUNT: &str = "the argument must be a number of permits; if it is always 1, pass --map acquire.argument=none \
                        --map release.argument=none";

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Op {
    /// True for an acquire, false for a release.
    acquire: bool,
    count: u32,
    permits: u32,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Response {
    Done,
    /// There were too few permits to acquire, or to release.
    Failed,
}

type SemaphoreCall = crate::Call<Op, Response>;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Function {
    Acquire,
    Release,
    Permits,
}

/// The semaphore object, for one history. A mutex has one permit, and no operation `permits`.
#[derive(Debug)]
pub(crate) struct Semaphore<'h, const MUTEX: bool> {
    history: &'h History,
    functions: Vec<Function>,
    /// The number of permits of each key.
    permits: FxHashMap<u32, u32>,
    strict_fail: bool,
}

impl<const MUTEX: bool> SequentialSpec for Semaphore<'_, MUTEX> {
    type Input = Op;
    type Output = Response;
    type State = u32;

    fn initial(&self) -> u32 {
        0
    }

    fn step(&self, taken: &u32, input: &Op, output: Option<&Response>) -> Option<u32> {
        let next = if input.acquire {
            taken
                .checked_add(input.count)
                .filter(|taken| *taken <= input.permits)
        } else {
            taken.checked_sub(input.count)
        };
        let answer = next.map_or(Response::Failed, |_| Response::Done);
        output
            .is_none_or(|response| *response == answer)
            .then_some(next.unwrap_or(*taken))
    }

    fn search(&self, calls: &[SemaphoreCall], budget: &Budget) -> SearchResult {
        self.decide(calls, budget).1
    }

    fn is_pure(&self, _: &Op, output: Option<&Response>) -> bool {
        output == Some(&Response::Failed)
    }

    fn answer(&self, taken: &u32, input: &Op) -> Option<Response> {
        let done = self.step(taken, input, Some(&Response::Done));
        Some(done.map_or(Response::Failed, |_| Response::Done))
    }

    /// Drops the longest prefix of calls with equally many acquires and releases.
    fn project(&self, core: &[&SemaphoreCall], others: &[&SemaphoreCall]) -> Vec<usize> {
        let cancelled = cancelled_until(core, others);
        positions(others, |call| call.complete > cancelled)
    }

    /// Between two calls of the core, no more calls of one kind can matter than there are permits.
    fn relevant(&self, core: &[&SemaphoreCall], free: &[&SemaphoreCall]) -> Vec<usize> {
        let most = |op: Op| core.len().saturating_mul(op.permits as usize);
        first_of_each_kind(free, |call| Some((call.input, most(call.input))))
    }

    fn show_input(&self, input: &Op) -> String {
        let f = if input.acquire { "acquire" } else { "release" };
        match input.count {
            1 => f.to_owned(),
            count => format!("{f}({count})"),
        }
    }

    fn show_state(&self, taken: &u32) -> Option<String> {
        Some(format!("{taken} taken"))
    }

    fn show_output(&self, output: &Response) -> String {
        match output {
            Response::Done => "ok".to_owned(),
            Response::Failed => "failure".to_owned(),
        }
    }

    fn tell(&self, name: &str, core: &[&SemaphoreCall]) -> Explanation {
        explain::explain(self, name, core)
    }

    fn why(&self, core: &[&SemaphoreCall], first: usize, second: usize) -> Option<String> {
        explain::explain_order::<MUTEX>(core[first], core[second])
    }
}

fn positive(number: i64) -> Option<u32> {
    u32::try_from(number).ok().filter(|number| *number > 0)
}

/// Whether [`greedy`] can decide these calls.
fn is_greedy(calls: &[SemaphoreCall]) -> bool {
    let fits = |call: &SemaphoreCall| {
        call.input.count == 1 && (call.input.permits == 1 || call.output != Some(Response::Failed))
    };
    calls.iter().all(fits)
}

/// The calls that completed up to this event can be dropped. 0 if no calls can be dropped.
fn cancelled_until(core: &[&SemaphoreCall], others: &[&SemaphoreCall]) -> u32 {
    let calls = || core.iter().chain(others);
    if calls().any(|call| call.input.count != 1) {
        return 0;
    }
    // A failed call can depend on the calls that were pending at its invocation.
    let failed = core.iter().filter(|call| call.output == Some(Response::Failed));
    let until = failed.map(|call| call.invoke).min().unwrap_or(u32::MAX);
    let mut ends: Vec<(u32, bool, &SemaphoreCall)> =
        core.iter().map(|call| (call.complete, true, *call)).collect();
    ends.extend(others.iter().map(|call| (call.complete, false, *call)));
    ends.retain(|(complete, ..)| *complete < until);
    ends.sort_by_key(|(complete, ..)| *complete);
    let (mut cancelled, mut taken, mut kept) = (0, 0i64, 0);
    for (complete, is_core, call) in ends {
        match (is_core, call.input.acquire) {
            (true, true) if kept < call.input.permits => kept += 1,
            (true, _) => break,
            (false, true) => taken += 1,
            (false, false) => taken -= 1,
        }
        if taken == 0 {
            cancelled = complete;
        }
    }
    cancelled
}

impl<'h, const MUTEX: bool> Semaphore<'h, MUTEX> {
    pub fn new(history: &'h History, options: &Settings) -> Result<Self, CheckError> {
        let functions = history.functions.iter().map(|f| match f.as_str() {
            "acquire" => Function::Acquire,
            "release" => Function::Release,
            _ => Function::Permits,
        });
        let functions: Vec<Function> = functions.collect();
        let mut permits = FxHashMap::default();
        for operation in &history.operations {
            if functions[operation.f as usize] != Function::Permits {
                continue;
            }
            let number = operation.input.as_integer().or(operation.output.as_integer());
            let malformed = |problem| CheckError::malformed(operation.invoke, problem);
            let problem = "the argument of `permits` must be the number of permits, 1 or more";
            let number = number.and_then(positive).ok_or(malformed(problem))?;
            if *permits.entry(operation.key).or_insert(number) != number {
                return Err(malformed("the number of permits of a semaphore must not change"));
            }
        }
        Ok(Semaphore {
            history,
            functions,
            permits,
            strict_fail: options.strict_fail,
        })
    }
}

impl<'h, const MUTEX: bool> Object<'h> for Semaphore<'h, MUTEX> {
    const ALGORITHM: &'static str = if MUTEX {
        "mutex, just in time"
    } else {
        "semaphore, just in time"
    };

    fn parse(&self, operation: &Operation) -> Result<ParsedCall<Self>, &'static str> {
        let acquire = match self.functions[operation.f as usize] {
            Function::Permits => return Ok(None),
            f => f == Function::Acquire,
        };
        let permits = match (MUTEX, self.permits.get(&operation.key)) {
            (true, _) => 1,
            (false, Some(permits)) => *permits,
            (false, None) => {
                return Err("the number of permits is unknown: record it with an operation `permits`");
            }
        };
        let count = match operation.input.as_integer() {
            _ if MUTEX || operation.input.is_null() => 1,
            Some(count) => {
                positive(count).ok_or("the number of permits to acquire or release must be 1 or more")?
            }
            // A string argument is the name of the client.
            None if self.history.values.json(operation.input).starts_with('"') => 1,
            None => return Err(NO_COUNT),
        };
        let input = Op {
            acquire,
            count,
            permits,
        };
        Ok(match operation.outcome {
            Outcome::Ok => Some((input, Some(Response::Done))),
            Outcome::Info => Some((input, None)),
            Outcome::Fail if self.strict_fail => Some((input, Some(Response::Failed))),
            Outcome::Fail => None,
        })
    }

    fn decide(&self, calls: &[SemaphoreCall], budget: &Budget) -> (&'static str, SearchResult) {
        if is_greedy(calls) {
            (Self::ALGORITHM, greedy::decide(calls, budget))
        } else {
            search::decide(self, calls, budget)
        }
    }

    fn name(&self, history: &History, key: u32) -> String {
        if MUTEX {
            names::with_noun(history, key, "The lock", "Lock")
        } else {
            names::with_noun(history, key, "The semaphore", "Semaphore")
        }
    }
}
