//! Registers with an initial value.

use super::spec::{Response, Spec};
use crate::Model;
use rand_chacha::ChaCha8Rng;
use serde_json::{Value, json};

/// Registers with an initial value that the checker is given.
pub struct WithInitial<S> {
    /// The underlying registers.
    pub spec: S,
    pub value: i64,
}

impl<S: Spec> Spec for WithInitial<S> {
    fn model(&self) -> Model {
        self.spec.model()
    }

    fn strict_fail(&self) -> bool {
        self.spec.strict_fail()
    }

    fn initial(&self) -> Value {
        match self.spec.initial() {
            Value::Object(registers) => registers
                .into_iter()
                .map(|(name, _)| (name, json!(self.value)))
                .collect(),
            _ => json!(self.value),
        }
    }

    fn declared_initial(&self) -> Option<Value> {
        Some(json!(self.value))
    }

    fn random_operation(&self, number: u64, rng: &mut ChaCha8Rng) -> (&'static str, Value) {
        self.spec.random_operation(number, rng)
    }

    fn final_read(&self) -> Option<(&'static str, Value)> {
        self.spec.final_read()
    }

    fn apply(&self, state: &mut Value, f: &str, argument: &Value) -> Response {
        self.spec.apply(state, f, argument)
    }

    fn wrong_result(&self, f: &str, argument: &Value, rng: &mut ChaCha8Rng) -> Value {
        self.spec.wrong_result(f, argument, rng)
    }
}
