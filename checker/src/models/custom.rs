//! Models that a program defines at run time, as a state machine with JSON states.
//!
//! A machine may have several next states. The search therefore works on sets of states: an order is legal as
//! long as some state remains.

use crate::model::Definition;
use crate::objects::check::boxed;
use crate::objects::checker::{BoxedCheck, ObjectType};
use crate::objects::object::{Object, ParsedCall};
use crate::proof::format::{plain, value};
use crate::{AnyModel, CheckError, SequentialSpec, Settings};
use history::{History, Operation, Outcome, Value};
use rustc_hash::FxHashMap;
use serde_json::Value as Json;
use smallvec::SmallVec;
use std::sync::{Arc, OnceLock, PoisonError, RwLock};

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
        let checker = Box::leak(Box::new(Custom {
            machine: Box::new(machine),
            failure: OnceLock::new(),
        }));
        AnyModel(Box::leak(Box::new(Definition {
            names: vec![&*name.to_owned().leak()].leak(),
            about: "a custom model",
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
        let object = Machine {
            custom: self,
            history,
            initial: self.call(|machine| machine.initial()).iter().map(text).collect(),
            is_pure: history.functions.iter().map(is_pure).collect(),
            known: RwLock::default(),
        };
        Ok(boxed(history, object))
    }

    fn failure(&self) -> Option<String> {
        self.failure.get().cloned()
    }
}

/// Possible states as JSON texts, sorted.
type States = SmallVec<[Arc<str>; 1]>;
/// The number of a function, and its argument.
type Input = (u8, Value);
type Transition = (Arc<str>, Input, Option<Value>);

fn text(state: &Json) -> Arc<str> {
    let mut state = state.clone();
    state.sort_all_objects();
    state.to_string().into()
}

struct Machine<'h> {
    custom: &'h Custom,
    history: &'h History,
    initial: States,
    /// By function number.
    is_pure: Vec<bool>,
    known: RwLock<FxHashMap<Transition, States>>,
}

impl Machine<'_> {
    fn next(&self, transition: Transition) -> States {
        if let Some(next) = self
            .known
            .read()
            .unwrap_or_else(PoisonError::into_inner)
            .get(&transition)
        {
            return next.clone();
        }
        let (state, (f, input), output) = &transition;
        let step = Step {
            function: &self.history.functions[usize::from(*f)],
            input: self.history.values.to_json(*input),
            output: output.map(|output| self.history.values.to_json(output)),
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
        let mut known = self.known.write().unwrap_or_else(PoisonError::into_inner);
        known
            .entry(transition)
            .or_insert(next.unwrap_or_default())
            .clone()
    }
}

impl SequentialSpec for Machine<'_> {
    type Input = Input;
    type Output = Value;
    type State = States;

    fn initial(&self) -> States {
        self.initial.clone()
    }

    fn step(&self, states: &States, input: &Input, output: Option<&Value>) -> Option<States> {
        let next = |state: &Arc<str>| self.next((state.clone(), *input, output.copied()));
        let mut next: States = states.iter().flat_map(next).collect();
        next.sort_unstable();
        next.dedup();
        (!next.is_empty()).then_some(next)
    }

    fn is_pure(&self, (f, _): &Input, _: Option<&Value>) -> bool {
        self.is_pure[usize::from(*f)]
    }

    fn state_bytes(&self, states: &States) -> usize {
        size_of::<States>() + states.iter().map(|state| state.len()).sum::<usize>()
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

    fn show_state(&self, states: &States) -> Option<String> {
        Some(plain(&states.join(" or ")))
    }
}

impl<'h> Object<'h> for Machine<'h> {
    // The machine gives every result its meaning.
    const HAS_USUAL_FUNCTIONS: bool = false;

    fn parse(&self, operation: &Operation) -> Result<ParsedCall<Self>, &'static str> {
        let output = (operation.outcome == Outcome::Ok).then_some(operation.output);
        Ok((operation.outcome != Outcome::Fail).then_some(((operation.f, operation.input), output)))
    }
}

#[cfg(test)]
mod tests;
