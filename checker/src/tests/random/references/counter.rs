//! Reference implementation of a counter, for randomized tests.

use crate::Model;
use crate::tests::random::{Response, Spec, compare};
use rand::RngExt;
use rand_chacha::ChaCha8Rng;
use serde_json::{Value, json};

compare! {
    counter_by_one: Counter { amounts: &[1], has_results: false };
    counter_with_results: Counter { amounts: &[1], has_results: true };
    counter_by_several: Counter { amounts: &[1, 2, 5], has_results: false };
    counter_up_and_down: Counter { amounts: &[1, -1, 3], has_results: true };
}

/// A counter with increments and reads.
pub struct Counter {
    /// Possible increments.
    pub amounts: &'static [i64],
    /// Whether half of the updates return the new value.
    pub has_results: bool,
}

impl Spec for Counter {
    fn model(&self) -> Model {
        Model::Counter
    }

    fn initial(&self) -> Value {
        json!(0)
    }

    fn random_operation(&self, number: u64, rng: &mut ChaCha8Rng) -> (&'static str, Value) {
        let amount = self.amounts[rng.random_range(0..self.amounts.len())];
        match rng.random_range(0..5) {
            0..3 if !self.has_results || number.is_multiple_of(2) => ("add", json!(amount)),
            0..3 if amount < 0 => ("dec", json!(-amount)),
            0..3 => ("inc", json!(amount)),
            _ => ("read", json!(null)),
        }
    }

    fn has_ambiguous_losses(&self) -> bool {
        self.amounts.iter().any(|amount| *amount < 0)
    }

    fn apply(&self, state: &mut Value, f: &str, argument: &Value) -> Response {
        let value = state.as_i64().unwrap();
        let amount = argument.as_i64().unwrap_or(0);
        *state = match f {
            "add" | "inc" => json!(value + amount),
            "dec" => json!(value - amount),
            _ => json!(value),
        };
        match f {
            "add" => Response::Ok(argument.clone()),
            "inc" if !self.has_results => Response::Ok(json!(null)),
            _ => Response::Ok(state.clone()),
        }
    }

    fn wrong_result(&self, f: &str, argument: &Value, rng: &mut ChaCha8Rng) -> Value {
        match f {
            "add" => argument.clone(),
            _ => json!(rng.random_range(-1..=5)),
        }
    }
}
