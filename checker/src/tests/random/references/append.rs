//! Reference implementation of an append list, for randomized tests.

use crate::Model;
use crate::tests::random::{Response, Spec, compare};
use rand::RngExt;
use rand_chacha::ChaCha8Rng;
use serde_json::{Value, json};

compare! {
    append_unique: Append { unique: true };
    append_repeated: Append { unique: false };
}

/// Appends, and reads of the whole list.
pub struct Append {
    /// Whether each element is appended once.
    pub unique: bool,
}

impl Spec for Append {
    fn model(&self) -> Model {
        Model::Append
    }

    fn initial(&self) -> Value {
        json!([])
    }

    fn random_operation(&self, number: u64, rng: &mut ChaCha8Rng) -> (&'static str, Value) {
        if !rng.random_bool(0.5) {
            ("read", json!(null))
        } else if self.unique {
            ("append", json!(number))
        } else {
            ("append", json!(rng.random_range(1..=2)))
        }
    }

    fn apply(&self, state: &mut Value, f: &str, argument: &Value) -> Response {
        if f == "append" {
            state.as_array_mut().unwrap().push(argument.clone());
            return Response::Ok(argument.clone());
        }
        Response::Ok(state.clone())
    }

    fn wrong_result(&self, f: &str, argument: &Value, rng: &mut ChaCha8Rng) -> Value {
        if f == "append" {
            return argument.clone();
        }
        let max = if self.unique { 6 } else { 2 };
        let length = rng.random_range(0..=3);
        (0..length).map(|_| rng.random_range(0..=max)).collect()
    }
}
