//! Models that a program defines at run time, as a state machine with JSON states.
//!
//! A machine may have several next states. The search therefore works on sets of states: an order is legal as
//! long as some state remains.

mod metered;

use crate::model::Definition;
use crate::objects::check::boxed;
use crate::objects::checker::{BoxedCheck, ObjectType};
use crate::objects::object::{Object, ParsedCall};
use crate::proof::format::{plain, value};
use crate::{AnyModel, Budget, CallOf, CheckError, SearchResult, SequentialSpec, Settings};
use history::{History, Operation, Outcome, Value};
use rustc_hash::{FxBuildHasher, FxHashMap};
use serde_json::Value as Json;
use smallvec::SmallVec;
use std::hash::{BuildHasher, Hash, Hasher};
use std::sync::{Arc, OnceLock, PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard};

/// The specification of a custom model. Each key of a history is a separate object. Failed operations have no
/// effect, and operations with an unknown outcome may have none.
///
/// The methods must always give the same result for the same arguments; a check remembers their results.
/// After the first error, no method is called again, and every check of the model returns that error.
pub trait StateMachine: Send + Sync + 'static {
    /// The state before the first operation.
    fn initial(&self) -> Result<Json, String>;

    /// The possible states after an operation; none if the operation cannot have that result in `state`.
    fn next(&self, state: &Json, step: &Step<'_>) -> Result<Vec<Json>, String>;

    /// Whether a function never changes the state, like a read. That makes checks faster and counterexamples
    /// smaller, but is allowed only for a machine that never has several next states.
    fn is_pure(&self, _function: &str) -> bool {
        false
    }
}

/// An operation, as a [`StateMachine`] sees it.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Step<'a> {
    /// Name of the function.
    pub function: &'a str,
    /// The argument.
    pub input: Json,
    /// The result; `None` if it is unknown, so that any result is possible.
    pub output: Option<Json>,
}

impl AnyModel {
    /// Creates a model from a state machine. The machine is never dropped, so create each model only once.
    /// [`AnyModel::from_name`] does not find custom models.
    pub fn custom(name: &str, machine: impl StateMachine) -> AnyModel {
        let checker: &Custom = Box::leak(Box::new(Custom {
            machine: Box::new(machine),
            failure: OnceLock::new(),
        }));
        AnyModel(Box::leak(Box::new(Definition {
            names: vec![&*name.to_owned().leak()].leak(),
            about: "a custom model",
            failure: Some(&checker.failure),
            ..Definition::new(checker)
        })))
    }
}

struct Custom {
    machine: Box<dyn StateMachine>,
    failure: OnceLock<String>,
}

impl Custom {
    /// Calls the machine, unless it has failed. After a failure no step is legal, so that searches end
    /// quickly.
    fn call<T>(&self, call: impl FnOnce(&dyn StateMachine) -> Result<T, String>) -> Option<T> {
        let result = self.failure.get().is_none().then(|| call(&*self.machine))?;
        result.map_err(|problem| self.failure.set(problem)).ok()
    }
}

impl ObjectType for Custom {
    fn new_check<'h>(&'h self, history: &'h History, _: &Settings) -> Result<BoxedCheck<'h>, CheckError> {
        let is_pure = |f: &String| self.call(|machine| Ok(machine.is_pure(f))) == Some(true);
        let mut memo = Memo::default();
        let initial = memo.intern(self.call(|machine| machine.initial()).iter().map(text).collect());
        let object = Machine {
            custom: self,
            history,
            initial,
            is_pure: history.functions.iter().map(is_pure).collect(),
            memo: RwLock::new(memo),
            reached: history.keys.iter().map(|_| metered::Reached::default()).collect(),
        };
        Ok(boxed(history, object))
    }
}

/// Possible states as JSON texts, sorted.
type States = SmallVec<[Arc<str>; 1]>;
/// The number of a function, and its argument.
type Input = (u8, Value);
type Transition = (u32, Input, Option<Value>);

/// A set of states in the [`Memo`]. The search copies and compares it for every step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct StateSet {
    index: u32,
    /// Hash of the texts. The index depends on the timing of threads, and the order of a search must not.
    hash: u32,
    bytes: u32,
}

impl Hash for StateSet {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        hasher.write_u32(self.hash);
    }
}

#[derive(Default)]
struct Memo {
    sets: Vec<States>,
    interned: FxHashMap<States, StateSet>,
    next: FxHashMap<Transition, Option<StateSet>>,
}

impl Memo {
    fn intern(&mut self, states: States) -> StateSet {
        if let Some(set) = self.interned.get(&states) {
            return *set;
        }
        let set = StateSet {
            index: self.sets.len() as u32,
            hash: FxBuildHasher.hash_one(&states) as u32,
            bytes: states.iter().map(|state| state.len()).sum::<usize>() as u32,
        };
        self.sets.push(states.clone());
        self.interned.insert(states, set);
        set
    }
}

fn text(state: &Json) -> Arc<str> {
    let mut state = state.clone();
    state.sort_all_objects();
    state.to_string().into()
}

struct Machine<'h> {
    custom: &'h Custom,
    history: &'h History,
    initial: StateSet,
    /// By function number.
    is_pure: Vec<bool>,
    memo: RwLock<Memo>,
    /// By key.
    reached: Vec<metered::Reached>,
}

impl Machine<'_> {
    fn memo(&self) -> RwLockReadGuard<'_, Memo> {
        self.memo.read().unwrap_or_else(PoisonError::into_inner)
    }

    fn memo_mut(&self) -> RwLockWriteGuard<'_, Memo> {
        self.memo.write().unwrap_or_else(PoisonError::into_inner)
    }

    fn states(&self, set: &StateSet) -> States {
        self.memo().sets[set.index as usize].clone()
    }

    /// The states after an operation. A set of several states uses the remembered steps of its members.
    fn successors(&self, set: &StateSet, input: &Input, output: Option<&Value>) -> States {
        let states = self.states(set);
        if let [state] = states.as_slice() {
            return self.ask(state, input, output);
        }
        let mut successors = States::new();
        for state in states {
            let member = self.memo_mut().intern(States::from_buf([state]));
            if let Some(next) = SequentialSpec::step(self, &member, input, output) {
                successors.extend(self.states(&next));
            }
        }
        successors
    }

    fn ask(&self, state: &Arc<str>, (f, input): &Input, output: Option<&Value>) -> States {
        let step = Step {
            function: &self.history.functions[usize::from(*f)],
            input: self.history.values.to_json(*input),
            output: output.map(|output| self.history.values.to_json(*output)),
        };
        let next = self.custom.call(|machine| {
            let next = machine.next(
                &serde_json::from_str(state).map_err(|error| error.to_string())?,
                &step,
            )?;
            let next: States = next.iter().map(text).collect();
            let changes = next.iter().any(|next| next != state);
            if changes && self.is_pure[usize::from(*f)] {
                return Err(format!(
                    "`{}` is pure, but changed the state",
                    plain(step.function)
                ));
            }
            if next.iter().any(|other| *other != next[0]) && self.is_pure.contains(&true) {
                return Err("a model with pure functions must not have several next states".to_owned());
            }
            Ok(next)
        });
        next.unwrap_or_default()
    }
}

impl SequentialSpec for Machine<'_> {
    type Input = Input;
    type Output = Value;
    type State = StateSet;

    fn initial(&self) -> StateSet {
        self.initial
    }

    fn step(&self, set: &StateSet, input: &Input, output: Option<&Value>) -> Option<StateSet> {
        let transition = (set.index, *input, output.copied());
        let known = self.memo().next.get(&transition).copied();
        if let Some(next) = known {
            return next;
        }
        let mut states = self.successors(set, input, output);
        states.sort_unstable();
        states.dedup();
        let mut memo = self.memo_mut();
        let next = (!states.is_empty()).then(|| memo.intern(states));
        *memo.next.entry(transition).or_insert(next)
    }

    fn is_pure(&self, (f, _): &Input, _: Option<&Value>) -> bool {
        self.is_pure[usize::from(*f)]
    }

    fn search(&self, calls: &[CallOf<Self>], budget: &Budget) -> SearchResult {
        self.metered_search(calls, budget)
    }

    fn state_bytes(&self, set: &StateSet) -> usize {
        size_of::<States>() + set.bytes as usize
    }

    fn show_input(&self, (f, input): &Input) -> String {
        let function = plain(&self.history.functions[usize::from(*f)]);
        if input.is_null() {
            function
        } else {
            format!("{function}({})", self.show_output(input))
        }
    }

    fn show_output(&self, output: &Value) -> String {
        value(&self.history.values, *output)
    }

    fn show_state(&self, set: &StateSet) -> Option<String> {
        Some(plain(&self.states(set).join(" or ")))
    }
}

impl<'h> Object<'h> for Machine<'h> {
    // The machine gives every result its meaning.
    fn contradiction(_: &History, _: &Operation) -> Option<&'static str> {
        None
    }

    fn parse(&self, operation: &Operation) -> Result<ParsedCall<Self>, &'static str> {
        let output = (operation.outcome == Outcome::Ok).then_some(operation.output);
        Ok((operation.outcome != Outcome::Fail).then_some(((operation.f, operation.input), output)))
    }
}

#[cfg(test)]
mod tests;
