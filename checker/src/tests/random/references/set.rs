//! Reference implementation of a set, for randomized tests.

use crate::Model;
use crate::tests::random::{Response, Spec, compare};
use rand::RngExt;
use rand_chacha::ChaCha8Rng;
use serde_json::{Value, json};

compare! {
    set_of_single_elements: Set { has_results: true, reads: false, removes: true };
    set_without_results: Set { has_results: false, reads: false, removes: true };
    growing_set: Set { has_results: false, reads: true, removes: false };
    set_with_reads: Set { has_results: true, reads: true, removes: true };
    set_with_reads_without_results: Set { has_results: false, reads: true, removes: true };
    set_with_some_results: SomeResults;
}

/// A set of one or two elements.
pub struct Set {
    /// Whether an update returns whether it changed the set.
    pub has_results: bool,
    /// Whether clients read the whole set.
    pub reads: bool,
    /// Whether clients remove elements.
    pub removes: bool,
}

fn apply(state: &mut Value, f: &str, argument: &Value, has_results: bool) -> Response {
    let elements = state.as_array_mut().unwrap();
    let index = elements.iter().position(|element| element == argument);
    let has_changed = match (f, index) {
        ("add", None) => {
            elements.push(argument.clone());
            elements.sort_by_key(Value::to_string);
            true
        }
        ("add", Some(_)) => false,
        ("remove", Some(index)) => {
            elements.remove(index);
            true
        }
        ("contains", index) => return Response::Ok(json!([argument, index.is_some()])),
        ("read", _) => return Response::Ok(state.clone()),
        _ => false,
    };
    Response::Ok(if has_results {
        json!([argument, has_changed])
    } else {
        argument.clone()
    })
}

fn wrong_result(f: &str, argument: &Value, has_results: bool, rng: &mut ChaCha8Rng) -> Value {
    match f {
        "read" => {
            let all = [
                json!([]),
                json!([1]),
                json!([2]),
                json!([1, 2]),
                json!([2, 1]),
                json!([1, 1]),
                json!([3]),
            ];
            all[rng.random_range(0..all.len())].clone()
        }
        "contains" => json!([argument, rng.random_bool(0.5)]),
        _ if has_results => json!([argument, rng.random_bool(0.5)]),
        _ => argument.clone(),
    }
}

impl Spec for Set {
    fn model(&self) -> Model {
        Model::Set
    }

    fn initial(&self) -> Value {
        json!([])
    }

    fn random_operation(&self, _: u64, rng: &mut ChaCha8Rng) -> (&'static str, Value) {
        let element = json!(rng.random_range(1..=2));
        // Without results, more operations have to read the set.
        match rng.random_range(0..if self.has_results || self.reads { 6 } else { 9 }) {
            0 | 1 => ("add", element),
            2 | 3 if self.removes => ("remove", element),
            4 if !self.reads || rng.random_bool(0.3) => ("contains", element),
            _ if self.reads => ("read", json!(null)),
            _ => ("contains", element),
        }
    }

    fn apply(&self, state: &mut Value, f: &str, argument: &Value) -> Response {
        apply(state, f, argument, self.has_results)
    }

    fn allows(&self, state: &mut Value, f: &str, argument: &Value, result: &Value) -> bool {
        let Response::Ok(expected) = self.apply(state, f, argument) else {
            return false;
        };
        // The order of the elements does not matter.
        let sorted = |value: &Value| {
            let mut elements: Vec<String> = value.as_array().unwrap().iter().map(Value::to_string).collect();
            elements.sort();
            elements
        };
        match f {
            "read" => sorted(&expected) == sorted(result),
            _ => expected == *result,
        }
    }

    fn wrong_result(&self, f: &str, argument: &Value, rng: &mut ChaCha8Rng) -> Value {
        wrong_result(f, argument, self.has_results, rng)
    }
}

/// A set that reports only for some updates whether they changed it.
pub struct SomeResults;

impl Spec for SomeResults {
    fn model(&self) -> Model {
        Model::Set
    }

    fn initial(&self) -> Value {
        json!([])
    }

    fn random_operation(&self, number: u64, rng: &mut ChaCha8Rng) -> (&'static str, Value) {
        let all = Set {
            has_results: true,
            reads: true,
            removes: true,
        };
        if rng.random_bool(0.1) {
            ("read", json!(null))
        } else {
            all.random_operation(number, rng)
        }
    }

    fn apply(&self, state: &mut Value, f: &str, argument: &Value) -> Response {
        // Depends on the state, so that brute force can repeat it.
        let has_results = state.as_array().unwrap().len().is_multiple_of(2);
        apply(state, f, argument, has_results)
    }

    fn allows(&self, state: &mut Value, f: &str, argument: &Value, result: &Value) -> bool {
        let has_results = f == "contains" || result.is_array();
        let spec = Set {
            has_results,
            reads: true,
            removes: true,
        };
        spec.allows(state, f, argument, result)
    }

    fn wrong_result(&self, f: &str, argument: &Value, rng: &mut ChaCha8Rng) -> Value {
        wrong_result(f, argument, rng.random_bool(0.5), rng)
    }
}
