//! Reference implementation of a generator of unique ids, for randomized tests.

use crate::Model;
use crate::tests::random::{Response, Spec, compare};
use rand::RngExt;
use rand_chacha::ChaCha8Rng;
use serde_json::{Value, json};

compare! {
    unique_ids: UniqueIds;
}

/// The generator. Its state holds all ids issued so far.
pub struct UniqueIds;

impl Spec for UniqueIds {
    fn model(&self) -> Model {
        Model::UniqueIds
    }

    fn initial(&self) -> Value {
        json!([])
    }

    fn random_operation(&self, _: u64, _: &mut ChaCha8Rng) -> (&'static str, Value) {
        ("generate", json!(null))
    }

    fn final_read(&self) -> Option<(&'static str, Value)> {
        None
    }

    fn apply(&self, state: &mut Value, _: &str, _: &Value) -> Response {
        let ids = state.as_array_mut().unwrap();
        ids.push(json!(ids.len()));
        Response::Ok(json!(ids.len() - 1))
    }

    fn allows(&self, state: &mut Value, _: &str, _: &Value, result: &Value) -> bool {
        let ids = state.as_array_mut().unwrap();
        let is_new = !ids.contains(result);
        ids.push(result.clone());
        is_new
    }

    /// An unknown id that no other operation returns.
    fn apply_unknown(&self, _: &mut Value, _: &str, _: &Value) -> bool {
        true
    }

    fn wrong_result(&self, _: &str, _: &Value, rng: &mut ChaCha8Rng) -> Value {
        json!(rng.random_range(0..5))
    }
}
