//! Reference implementation of a max register, for randomized tests.

use crate::Model;
use crate::tests::random::{Response, Spec, compare};
use rand::RngExt;
use rand_chacha::ChaCha8Rng;
use serde_json::{Value, json};

compare! {
    max_register: MaxRegister;
}

/// Writes of a few numbers, and reads.
pub struct MaxRegister;

impl Spec for MaxRegister {
    fn model(&self) -> Model {
        Model::MaxRegister
    }

    fn initial(&self) -> Value {
        json!(null)
    }

    fn random_operation(&self, _: u64, rng: &mut ChaCha8Rng) -> (&'static str, Value) {
        if rng.random_bool(0.5) {
            ("write", json!(rng.random_range(-1..=3)))
        } else {
            ("read", json!(null))
        }
    }

    fn apply(&self, state: &mut Value, f: &str, argument: &Value) -> Response {
        if f == "read" {
            return Response::Ok(state.clone());
        }
        if state.is_null() || argument.as_i64() > state.as_i64() {
            *state = argument.clone();
        }
        Response::Ok(argument.clone())
    }

    fn wrong_result(&self, f: &str, argument: &Value, rng: &mut ChaCha8Rng) -> Value {
        match f {
            "read" if rng.random_bool(0.2) => json!(null),
            "read" => json!(rng.random_range(-1..=3)),
            _ => argument.clone(),
        }
    }
}
