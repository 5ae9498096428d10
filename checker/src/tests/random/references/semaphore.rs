//! Reference implementation of semaphores and mutexes, for randomized tests.

use crate::Model;
use crate::tests::random::{Response, Spec, compare};
use rand::RngExt;
use rand_chacha::ChaCha8Rng;
use serde_json::{Value, json};

compare! {
    mutex: Semaphore { permits: 1, acquired_max: 1, strict_fail: false };
    strict_mutex: Semaphore { permits: 1, acquired_max: 1, strict_fail: true };
    semaphore: Semaphore { permits: 2, acquired_max: 1, strict_fail: false };
    strict_semaphore: Semaphore { permits: 2, acquired_max: 1, strict_fail: true };
    semaphore_of_several_permits: Semaphore { permits: 3, acquired_max: 2, strict_fail: false };
}

/// A semaphore; with one permit, a mutex.
pub struct Semaphore {
    /// Number of permits.
    pub permits: i64,
    /// Maximum number that one operation acquires or releases.
    pub acquired_max: i64,
    /// Whether failures count.
    pub strict_fail: bool,
}

impl Spec for Semaphore {
    fn model(&self) -> Model {
        match self.permits {
            1 => Model::Mutex,
            _ => Model::Semaphore,
        }
    }

    fn strict_fail(&self) -> bool {
        self.strict_fail
    }

    fn initial(&self) -> Value {
        json!(0)
    }

    fn random_operation(&self, number: u64, rng: &mut ChaCha8Rng) -> (&'static str, Value) {
        if self.permits > 1 && number == 0 {
            return ("permits", json!(self.permits));
        }
        let f = if rng.random_bool(0.55) {
            "acquire"
        } else {
            "release"
        };
        match self.acquired_max {
            1 => (f, json!(null)),
            max => (f, json!(rng.random_range(1..=max))),
        }
    }

    fn final_read(&self) -> Option<(&'static str, Value)> {
        None
    }

    fn apply(&self, state: &mut Value, f: &str, argument: &Value) -> Response {
        let acquired = state.as_i64().unwrap();
        let count = argument.as_i64().unwrap_or(1);
        let next = match f {
            "acquire" => acquired + count,
            "release" => acquired - count,
            _ => return Response::Ok(argument.clone()),
        };
        if !(0..=self.permits).contains(&next) {
            return Response::Fail;
        }
        *state = json!(next);
        Response::Ok(argument.clone())
    }

    /// Null acknowledges an operation, too.
    fn allows(&self, state: &mut Value, f: &str, argument: &Value, result: &Value) -> bool {
        self.apply(state, f, argument) != Response::Fail && (result.is_null() || result == argument)
    }

    fn wrong_result(&self, _: &str, argument: &Value, _: &mut ChaCha8Rng) -> Value {
        argument.clone()
    }

    fn has_wrong_outcomes(&self) -> bool {
        true
    }
}
