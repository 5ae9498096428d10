//! Locks with an owner: a mutex, a reentrant mutex and a lock with fencing tokens. All are initially free.
//!
//! The owner is the process, unless the argument of `acquire` and `release` names another owner. Only the
//! owner can release a lock. It may acquire a reentrant lock again, and must then release it equally often. A
//! fencing token is an integer that is greater than every earlier token (Kleppmann, "How to do distributed
//! locking", 2016). An owner that re-acquires a reentrant lock gets the same token again, as with Hazelcast's
//! `FencedLock`.
//!
//! An owner can also lose a lock without releasing it, for example when its lease expires ([`loss`]). From
//! that event on, another owner may acquire the lock. The state then records the event, because calls that
//! completed before it cannot be ordered later.
//!
//! If each owner has at most one pending call, its calls determine when it certainly held the lock, and
//! [`holds`] decides. If failed calls count, or an owner has concurrent calls, the general search decides.
//!
//! A legal order stays legal without an acquire and its matching release, and without all calls of one owner.
//! That keeps counterexamples small ([`Lock::project`]). But an acquire can fail because another owner held
//! the lock, so no call is dropped if the core contains a failed call.
//!
//! Read next: [`holds`], then `explain`.

pub(crate) mod definition;
mod explain;
mod holds;
mod loss;
#[cfg(test)]
mod tests;
mod tokens;

use crate::objects::object::{Object, ParsedCall};
use crate::objects::{names, stop};
use crate::proof::explain::Explanation;
use crate::proof::format::value;
use crate::search::{self, SearchResult};
use crate::{Budget, SequentialSpec, Settings};
use history::{History, NEVER, Operation, Outcome, Value};
use loss::Losses;
use rustc_hash::FxHashMap;

const NO_TOKEN: &str = "an acquire of a fenced lock returns its token, an integer; without tokens, check the history as \
                        `owned-mutex`";

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Owner {
    /// A logical process.
    Process(u32),
    /// The owner that the argument names.
    Named(Value),
}

impl Owner {
    fn new(operation: &Operation) -> Owner {
        match operation.input {
            Value::NULL => Owner::Process(operation.process),
            name => Owner::Named(name),
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Op {
    /// True for an acquire, false for a release.
    acquire: bool,
    owner: Owner,
    /// From this event on, another owner may acquire the lock without a release. [`NEVER`] if the lock cannot
    /// be lost.
    lost_from: u32,
    /// The completion of the call if locks can be lost, else [`NEVER`].
    latest: u32,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Response {
    /// The lock was acquired without a token, or released.
    Done,
    /// The lock was acquired with this fencing token. `None` is never legal.
    Token(Option<i64>),
    /// An acquire failed because the lock was held, or a release failed because the caller did not hold it.
    Failed,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct State {
    owner: Option<Owner>,
    /// The number of releases that the owner needs to free the lock.
    depth: u32,
    /// The last fencing token, or a lower bound for it.
    token: i64,
    /// Whether `token` is exactly the owner's token. Only reentrant locks use this.
    is_token_known: bool,
    /// The owner may have lost the lock from this event on; [`NEVER`] if it cannot lose the lock.
    lost_from: u32,
    /// The event of the latest takeover of a lost lock. Calls that completed earlier cannot come next.
    now: u32,
}

type LockCall = crate::Call<Op, Response>;

#[derive(Debug, Clone, Copy)]
pub(crate) struct LockKind {
    is_reentrant: bool,
    /// Whether an acquire returns a fencing token.
    is_fenced: bool,
}

#[derive(Debug)]
pub(crate) struct Lock<'h> {
    kind: LockKind,
    history: &'h History,
    /// Whether each function is an acquire, by function number.
    acquires: Vec<bool>,
    /// Whether any acquire returned a fencing token.
    has_tokens: bool,
    strict_fail: bool,
    losses: Losses,
}

impl SequentialSpec for Lock<'_> {
    type Input = Op;
    type Output = Response;
    type State = State;

    fn initial(&self) -> State {
        State {
            owner: None,
            depth: 0,
            token: i64::MIN,
            is_token_known: false,
            lost_from: NEVER,
            now: 0,
        }
    }

    fn step(&self, state: &State, input: &Op, output: Option<&Response>) -> Option<State> {
        let mut next = *state;
        // A call of unknown outcome may take effect at any later time.
        let latest = output.map_or(NEVER, |_| input.latest);
        if latest < state.now {
            return None;
        }
        let is_owner = state.owner == Some(input.owner);
        let is_lost = state.lost_from != NEVER && state.lost_from <= latest;
        let is_possible = if input.acquire {
            state.owner.is_none() || is_lost || self.kind.is_reentrant && is_owner
        } else {
            is_owner
        };
        if !is_possible {
            return matches!(output, None | Some(Response::Failed)).then_some(next);
        }
        if input.acquire {
            let is_again = self.kind.is_reentrant && is_owner;
            if is_lost && !is_again {
                next.depth = 0;
                next.now = state.now.max(state.lost_from);
            }
            // A reentrant lock may have been lost before its owner acquired it again.
            if !(is_lost && is_again) {
                next.lost_from = input.lost_from;
            }
            next.owner = Some(input.owner);
            next.depth += 1;
            if self.kind.is_fenced {
                next.token = match output {
                    Some(Response::Token(token)) => {
                        let is_same = *token == Some(state.token);
                        let is_possible = if is_again {
                            // The owner may have lost the lock and acquired it anew.
                            is_same || is_lost || !state.is_token_known
                        } else {
                            !is_same
                        };
                        token.filter(|token| is_possible && *token >= state.token)?
                    }
                    Some(_) => state.token,
                    None if is_again => state.token,
                    None => state.token.checked_add(1)?,
                };
                let is_returned = matches!(output, Some(Response::Token(_)));
                let is_kept = is_again && !is_lost && state.is_token_known;
                next.is_token_known = self.kind.is_reentrant && (is_returned || is_kept);
            }
        } else {
            next.depth -= 1;
            next.owner = state.owner.filter(|_| next.depth > 0);
            if next.owner.is_none() {
                next.lost_from = NEVER;
            }
        }
        (output != Some(&Response::Failed)).then_some(next)
    }

    fn search(&self, calls: &[LockCall], budget: &Budget) -> SearchResult {
        self.decide(calls, budget).1
    }

    fn is_pure(&self, _: &Op, output: Option<&Response>) -> bool {
        output == Some(&Response::Failed)
    }

    fn answer(&self, state: &State, input: &Op) -> Option<Response> {
        if self.step(state, input, Some(&Response::Failed)).is_some() {
            return Some(Response::Failed);
        }
        (!self.kind.is_fenced || !input.acquire).then_some(Response::Done)
    }

    fn project(&self, core: &[&LockCall], others: &[&LockCall]) -> Vec<usize> {
        holds::project(core, others)
    }

    fn show_input(&self, input: &Op) -> String {
        let f = if input.acquire { "acquire" } else { "release" };
        match input.owner {
            Owner::Process(_) => f.to_owned(),
            Owner::Named(name) => format!("{f}({})", value(&self.history.values, name)),
        }
    }

    fn show_state(&self, state: &State) -> Option<String> {
        let holder = match state.owner {
            None => return Some("free".to_owned()),
            Some(Owner::Process(process)) if self.history.header.is_none() => {
                format!("process {}", self.history.process_name(process))
            }
            Some(Owner::Process(process)) => format!("process {process}"),
            Some(Owner::Named(name)) => value(&self.history.values, name),
        };
        Some(match state.depth {
            0 | 1 => format!("held by {holder}"),
            depth => format!("held by {holder}, {depth} times"),
        })
    }

    fn show_output(&self, output: &Response) -> String {
        match output {
            Response::Done => "ok".to_owned(),
            Response::Token(Some(token)) => format!("token {token}"),
            Response::Token(None) => "no token".to_owned(),
            Response::Failed => "failure".to_owned(),
        }
    }

    fn tell(&self, name: &str, core: &[&LockCall]) -> Explanation {
        explain::explain(self, name, core)
    }

    fn why(&self, core: &[&LockCall], first: usize, second: usize) -> Option<String> {
        explain::explain_order(core[first], core[second])
    }
}

impl<'h> Lock<'h> {
    pub fn new(history: &'h History, options: &Settings, kind: LockKind) -> Self {
        let acquires: Vec<bool> = history.functions.iter().map(|f| f == "acquire").collect();
        // An individual acquire without a token is a violation. If no acquire has a token, tokens were not
        // recorded.
        let is_acquired =
            |operation: &&Operation| operation.outcome == Outcome::Ok && acquires[operation.f as usize];
        let mut acquired = history.operations.iter().filter(is_acquired);
        Lock {
            kind,
            history,
            has_tokens: acquired.any(|operation| operation.output.as_integer().is_some()),
            losses: Losses::new(history, &acquires, options),
            acquires,
            strict_fail: options.strict_fail,
        }
    }
}

impl<'h> Object<'h> for Lock<'h> {
    const ALGORITHM: &'static str = "lock, intervals";

    fn parse(&self, operation: &Operation) -> Result<ParsedCall<Self>, &'static str> {
        let acquire = self.acquires[operation.f as usize];
        if !acquire && self.losses.is_late(operation) {
            return Ok(None);
        }
        let input = Op {
            acquire,
            owner: Owner::new(operation),
            lost_from: self.losses.lost_from(operation),
            latest: if self.losses.is_empty() {
                NEVER
            } else {
                operation.complete
            },
        };
        let token = operation.output.as_integer();
        let output = match operation.outcome {
            Outcome::Ok if self.kind.is_fenced && !self.kind.is_reentrant && acquire && !self.has_tokens => {
                return Err(NO_TOKEN);
            }
            Outcome::Ok if self.kind.is_fenced && acquire && (token.is_some() || !self.kind.is_reentrant) => {
                Some(Response::Token(token))
            }
            Outcome::Ok => Some(Response::Done),
            Outcome::Info => None,
            Outcome::Fail if self.strict_fail => Some(Response::Failed),
            Outcome::Fail => return Ok(None),
        };
        Ok(Some((input, output)))
    }

    fn decide(&self, calls: &[LockCall], budget: &Budget) -> (&'static str, SearchResult) {
        let mut account = budget.account();
        if let Err(limit) = account.set_held_bytes(size_of_val(calls)) {
            return (Self::ALGORITHM, SearchResult::not_begun(limit, calls));
        }
        let found = if self.kind.is_fenced && !self.kind.is_reentrant && tokens::only_tokens_matter(calls) {
            tokens::decide(calls)
        } else {
            holds::decide(calls, self.kind.is_reentrant)
        };
        match stop::result(found) {
            Ok(Some(result)) => (Self::ALGORITHM, result),
            Ok(None) | Err(_) => search::decide(self, calls, budget),
        }
    }

    fn is_configuration(&self, _: &Operation) -> bool {
        // A late release is not a call either, but it does not configure the lock.
        false
    }

    fn exported_input(&self, operation: &Operation) -> Option<serde_json::Value> {
        let is_process = operation.input.is_null();
        is_process.then(|| format!("process {}", operation.process).into())
    }

    fn name(&self, history: &History, key: u32) -> String {
        names::with_noun(history, key, "The lock", "Lock")
    }
}

/// The fencing token that an acquire returned.
fn token(call: &LockCall) -> Option<i64> {
    match call.output {
        Some(Response::Token(token)) => token,
        _ => None,
    }
}

/// The indices of each owner's calls, in the order of their invocations.
fn by_owner<'a>(calls: impl Iterator<Item = &'a LockCall>) -> FxHashMap<Owner, Vec<u32>> {
    let mut owners: FxHashMap<Owner, Vec<u32>> = FxHashMap::default();
    for (call, index) in calls.zip(0u32..) {
        owners.entry(call.input.owner).or_default().push(index);
    }
    owners
}
