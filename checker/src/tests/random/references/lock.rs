//! Reference implementation of locks with owners, for randomized tests.

use crate::Model;
use crate::tests::random::{Response, Spec, compare};
use rand::RngExt;
use rand_chacha::ChaCha8Rng;
use serde_json::{Value, json};

compare! {
    owned_mutex: Lock { reentrant: false, fenced: false, by_process: true, strict_fail: false };
    owned_mutex_with_shared_owners: Lock { reentrant: false, fenced: false, by_process: false, strict_fail: false };
    strict_owned_mutex: Lock { reentrant: false, fenced: false, by_process: true, strict_fail: true };
    reentrant_mutex: Lock { reentrant: true, fenced: false, by_process: true, strict_fail: false };
    reentrant_fenced_lock: Lock { reentrant: true, fenced: true, by_process: true, strict_fail: false };
    reentrant_fenced_lock_with_shared_owners: Lock { reentrant: true, fenced: true, by_process: false, strict_fail: false };
    fenced_lock: Lock { reentrant: false, fenced: true, by_process: true, strict_fail: false };
    fenced_lock_with_shared_owners: Lock { reentrant: false, fenced: true, by_process: false, strict_fail: false };
}

/// A lock. Its state consists of the owner, the hold count and the last token.
pub struct Lock {
    /// Whether the owner can acquire the lock again.
    pub reentrant: bool,
    /// Whether an acquire returns a token.
    pub fenced: bool,
    /// Whether each process is an owner. Otherwise there are three owners.
    pub by_process: bool,
    /// Whether failures count.
    pub strict_fail: bool,
}

impl Lock {
    /// The value before the first token. A reentrant lock starts higher, because small numbers would be taken
    /// for hold counts or status codes.
    fn first_token(&self) -> i64 {
        if self.reentrant { 100 } else { 0 }
    }
}

impl Spec for Lock {
    fn model(&self) -> Model {
        match (self.reentrant, self.fenced) {
            (true, _) => Model::ReentrantMutex,
            (_, true) => Model::FencedLock,
            _ => Model::OwnedMutex,
        }
    }

    fn strict_fail(&self) -> bool {
        self.strict_fail
    }

    fn initial(&self) -> Value {
        json!({"owner": null, "depth": 0, "token": -100_000, "is_known": false})
    }

    fn concrete_initial(&self) -> Value {
        json!({"owner": null, "depth": 0, "token": self.first_token(), "is_known": false})
    }

    fn random_operation(&self, _: u64, rng: &mut ChaCha8Rng) -> (&'static str, Value) {
        let f = if rng.random_bool(0.55) {
            "acquire"
        } else {
            "release"
        };
        (f, json!(rng.random_range(1..=3)))
    }

    fn argument_of(&self, argument: Value, process: u64) -> Value {
        if self.by_process { json!(process) } else { argument }
    }

    fn final_read(&self) -> Option<(&'static str, Value)> {
        None
    }

    fn apply(&self, state: &mut Value, f: &str, argument: &Value) -> Response {
        let is_owner = state["owner"] == *argument;
        let depth = state["depth"].as_i64().unwrap();
        if f == "acquire" {
            let is_possible = state["owner"].is_null() || self.reentrant && is_owner;
            if !is_possible {
                return Response::Fail;
            }
            state["owner"] = argument.clone();
            state["depth"] = json!(depth + 1);
            // An owner that acquires the lock again gets the same token.
            let token = state["token"].as_i64().unwrap() + i64::from(depth == 0);
            state["token"] = json!(token);
            state["is_known"] = json!(depth > 0 && state["is_known"] == true);
            return Response::Ok(if self.fenced { json!(token) } else { json!(null) });
        }
        if !is_owner {
            return Response::Fail;
        }
        state["depth"] = json!(depth - 1);
        if depth == 1 {
            state["owner"] = json!(null);
        }
        Response::Ok(json!(null))
    }

    fn allows(&self, state: &mut Value, f: &str, argument: &Value, result: &Value) -> bool {
        let response = self.apply(state, f, argument);
        // Any greater token is also correct, unless the owner already has a token.
        match &response {
            Response::Ok(min) if self.fenced && f == "acquire" => {
                let is_known = state["is_known"] == true;
                (state["token"], state["is_known"]) = (result.clone(), json!(self.reentrant));
                result == min || !is_known && result.as_i64() > min.as_i64()
            }
            _ => response == Response::Ok(result.clone()),
        }
    }

    fn wrong_result(&self, f: &str, _: &Value, rng: &mut ChaCha8Rng) -> Value {
        match (self.fenced, f) {
            (true, "acquire") => json!(self.first_token() + rng.random_range(0..8)),
            _ => json!(null),
        }
    }

    fn has_wrong_outcomes(&self) -> bool {
        true
    }
}
