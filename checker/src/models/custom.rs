//! Models that a program defines at run time, as a state machine with JSON states.
//!
//! Read next: `state_machine` and `text_machine` for the specifications, `object` for their use in a search,
//! `refusal` and `explain` for violations.

mod allowed;
mod explain;
mod memo;
mod metered;
mod object;
mod refusal;
mod state_machine;
pub mod text_machine;

pub use state_machine::{StateMachine, Step};

use crate::model::Definition;
use crate::objects::check::{BoxedCheck, boxed};
use crate::objects::checker::ObjectType;
use crate::{CheckError, CustomModel, Model, Settings};
use history::History;
use object::MachineObject;
use std::sync::OnceLock;
use text_machine::TextMachine;

impl Model {
    /// Creates a model from a state machine. The machine is never dropped, so create each model only once.
    /// [`Model::from_name`] does not find custom models.
    pub fn custom(name: &str, machine: impl StateMachine) -> Model {
        Model::of_text_machine(name, state_machine::Parsing(machine))
    }

    /// Like [`Model::custom`], for the model programs of the harness.
    #[doc(hidden)]
    pub fn of_text_machine(name: &str, machine: impl TextMachine) -> Model {
        let checker: &Custom = Box::leak(Box::new(Custom {
            machine: Box::new(machine),
            failure: OnceLock::new(),
        }));
        Model::Custom(CustomModel(Box::leak(Box::new(Definition {
            names: vec![&*name.to_owned().leak()].leak(),
            about: "a custom model",
            failure: Some(&checker.failure),
            ..Definition::new(checker)
        }))))
    }
}

struct Custom {
    machine: Box<dyn TextMachine>,
    failure: OnceLock<String>,
}

impl Custom {
    /// Calls the machine, unless it has failed.
    fn call<T>(&self, call: impl FnOnce(&dyn TextMachine) -> Result<Option<T>, String>) -> Option<T> {
        let result = self.failure.get().is_none().then(|| call(&*self.machine))?;
        result.map_err(|problem| self.failure.set(problem)).ok().flatten()
    }
}

impl ObjectType for Custom {
    fn new_check<'h>(
        &'h self,
        history: &'h History,
        settings: &Settings,
    ) -> Result<BoxedCheck<'h>, CheckError> {
        Ok(boxed(history, MachineObject::new(self, history, settings)))
    }
}

#[cfg(test)]
mod tests;
