//! Reference implementation of two registers with transactions, for randomized tests.

use crate::Model;
use crate::tests::random::{Response, Spec, WithInitial, compare};
use rand::RngExt;
use rand_chacha::ChaCha8Rng;
use serde_json::{Value, json};

compare! {
    registers_with_initial_one: WithInitial { spec: MultiRegister { unique: false }, value: 1 };
    multi_register: MultiRegister { unique: true };
    repetitive_multi_register: MultiRegister { unique: false };
}

/// Transactions on the registers x and y.
pub struct MultiRegister {
    /// Whether each value is written once.
    pub unique: bool,
}

impl Spec for MultiRegister {
    fn model(&self) -> Model {
        Model::MultiRegister
    }

    fn initial(&self) -> Value {
        json!({"x": null, "y": null})
    }

    fn possible_initials(&self) -> Vec<Value> {
        let values = || [json!(null)].into_iter().chain((1..=8).map(Value::from));
        let both = values().flat_map(|x| values().map(move |y| json!({"x": x, "y": y})));
        both.collect()
    }

    fn random_operation(&self, number: u64, rng: &mut ChaCha8Rng) -> (&'static str, Value) {
        let mut step = |register: &str| {
            if rng.random_bool(0.5) {
                json!(["read", register, null])
            } else if self.unique {
                json!(["write", register, number + 1])
            } else {
                json!(["write", register, rng.random_range(1..=2)])
            }
        };
        let (x, y) = (step("x"), step("y"));
        let steps = [json!([x]), json!([y]), json!([x, y])];
        ("txn", steps[rng.random_range(0..3)].clone())
    }

    fn final_read(&self) -> Option<(&'static str, Value)> {
        Some(("txn", json!([["read", "x", null], ["read", "y", null]])))
    }

    fn apply(&self, state: &mut Value, _: &str, argument: &Value) -> Response {
        let mut result = argument.clone();
        for step in result.as_array_mut().unwrap() {
            let register = step[1].as_str().unwrap().to_owned();
            if step[0] == "read" {
                step[2] = state[&register].clone();
            } else {
                state[&register] = step[2].clone();
            }
        }
        Response::Ok(result)
    }

    fn wrong_result(&self, _: &str, argument: &Value, rng: &mut ChaCha8Rng) -> Value {
        let mut result = argument.clone();
        for step in result.as_array_mut().unwrap() {
            if step[0] == "read" {
                step[2] = [json!(null), json!(1), json!(2), json!(3)][rng.random_range(0..4)].clone();
            }
        }
        result
    }
}
