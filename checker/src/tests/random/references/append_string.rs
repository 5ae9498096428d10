//! Reference implementation of an append string, for randomized tests.

use crate::Model;
use crate::tests::random::{Response, Spec, compare};
use rand::RngExt;
use rand_chacha::ChaCha8Rng;
use serde_json::{Value, json};

compare! {
    append_string: AppendString { unique: true };
    repetitive_append_string: AppendString { unique: false };
}

pub struct AppendString {
    /// Whether each string is appended once.
    pub unique: bool,
}

impl Spec for AppendString {
    fn model(&self) -> Model {
        Model::AppendString
    }

    fn initial(&self) -> Value {
        json!("")
    }

    fn random_operation(&self, number: u64, rng: &mut ChaCha8Rng) -> (&'static str, Value) {
        let text = if self.unique {
            char::from(b'a' + number as u8).to_string()
        } else {
            ["a", "b", "ab"][rng.random_range(0..3)].to_owned()
        };
        match rng.random_range(0..7) {
            0 => ("put", json!(text.to_uppercase())),
            1..4 => ("append", json!(text)),
            _ => ("get", json!(null)),
        }
    }

    fn final_read(&self) -> Option<(&'static str, Value)> {
        Some(("get", json!(null)))
    }

    fn has_ambiguous_losses(&self) -> bool {
        !self.unique
    }

    fn apply(&self, state: &mut Value, f: &str, argument: &Value) -> Response {
        match f {
            "put" => *state = argument.clone(),
            "append" => *state = json!(state.as_str().unwrap().to_owned() + argument.as_str().unwrap()),
            _ => return Response::Ok(state.clone()),
        }
        Response::Ok(argument.clone())
    }

    fn wrong_result(&self, f: &str, argument: &Value, rng: &mut ChaCha8Rng) -> Value {
        match f {
            "get" => json!(["", "a", "ab", "ba", "abc", "A", "Aab", "b"][rng.random_range(0..8)]),
            _ => argument.clone(),
        }
    }
}
