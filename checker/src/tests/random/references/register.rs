//! Reference implementation of a register, for randomized tests.

use crate::Model;
use crate::tests::random::{Response, Spec, WithInitial, compare};
use rand::RngExt;
use rand_chacha::ChaCha8Rng;
use serde_json::{Value, json};

compare! {
    cas_register: CasRegister { strict_fail: false };
    strict_cas_register: CasRegister { strict_fail: true };
    unique_register: UniqueRegister { strict_fail: false, repeated_percent: 0 };
    strict_unique_register: UniqueRegister { strict_fail: true, repeated_percent: 0 };
    nearly_unique_register: UniqueRegister { strict_fail: true, repeated_percent: 20 };
    register_with_delete: KeyValue;
    register_with_delete_and_initial_two: WithInitial { spec: KeyValue, value: 2 };
    register_with_initial_two: WithInitial { spec: CasRegister { strict_fail: true }, value: 2 };
    unique_register_with_initial_three: WithInitial {
        spec: UniqueRegister { strict_fail: true, repeated_percent: 20 },
        value: 3,
    };
}

/// A register with few values.
pub struct CasRegister {
    /// Whether a failed compare-and-set counts.
    pub strict_fail: bool,
}

impl Spec for CasRegister {
    fn model(&self) -> Model {
        Model::CasRegister
    }

    fn strict_fail(&self) -> bool {
        self.strict_fail
    }

    fn initial(&self) -> Value {
        json!(null)
    }

    fn random_operation(&self, _: u64, rng: &mut ChaCha8Rng) -> (&'static str, Value) {
        let mut value = || rng.random_range(1..=3);
        let (a, b) = (value(), value());
        match rng.random_range(0..4) {
            0 => ("write", json!(a)),
            1 => ("cas", json!([a, b])),
            _ => ("read", json!(null)),
        }
    }

    fn apply(&self, state: &mut Value, f: &str, argument: &Value) -> Response {
        match f {
            "write" => *state = argument.clone(),
            "cas" if *state == argument[0] => *state = argument[1].clone(),
            "cas" => return Response::Fail,
            _ => return Response::Ok(state.clone()),
        }
        Response::Ok(argument.clone())
    }

    fn wrong_result(&self, f: &str, argument: &Value, rng: &mut ChaCha8Rng) -> Value {
        match f {
            "read" => [json!(null), json!(1), json!(2), json!(3)][rng.random_range(0..4)].clone(),
            _ => argument.clone(),
        }
    }
}

/// A register with mostly unique values.
pub struct UniqueRegister {
    /// Whether a failed compare-and-set counts.
    pub strict_fail: bool,
    /// Share of operations that write one of two common values, in percent.
    pub repeated_percent: u32,
}

impl Spec for UniqueRegister {
    fn model(&self) -> Model {
        Model::CasRegister
    }

    fn strict_fail(&self) -> bool {
        self.strict_fail
    }

    fn initial(&self) -> Value {
        json!(null)
    }

    fn random_operation(&self, number: u64, rng: &mut ChaCha8Rng) -> (&'static str, Value) {
        let new = if rng.random_ratio(self.repeated_percent, 100) {
            rng.random_range(1..=2)
        } else {
            number + 1
        };
        let old = match rng.random_range(0..=number) {
            0 => json!(null),
            value => json!(value),
        };
        match rng.random_range(0..5) {
            0 | 1 => ("write", json!(new)),
            2 => ("cas", json!([old, new])),
            _ => ("read", json!(null)),
        }
    }

    fn apply(&self, state: &mut Value, f: &str, argument: &Value) -> Response {
        let strict_fail = self.strict_fail;
        CasRegister { strict_fail }.apply(state, f, argument)
    }

    fn wrong_result(&self, f: &str, argument: &Value, rng: &mut ChaCha8Rng) -> Value {
        match f {
            "read" => match rng.random_range(0..8) {
                0 => json!(null),
                value => json!(value),
            },
            _ => argument.clone(),
        }
    }
}

/// A register with the functions of a key-value store.
pub struct KeyValue;

impl Spec for KeyValue {
    fn model(&self) -> Model {
        Model::CasRegister
    }

    fn initial(&self) -> Value {
        json!(null)
    }

    fn random_operation(&self, _: u64, rng: &mut ChaCha8Rng) -> (&'static str, Value) {
        let value = rng.random_range(1..=3);
        match rng.random_range(0..7) {
            0 | 1 => ("put", json!(value)),
            2 => ("delete", json!(null)),
            3 => ("cas", json!([null, value])),
            _ => ("get", json!(null)),
        }
    }

    fn final_read(&self) -> Option<(&'static str, Value)> {
        Some(("get", json!(null)))
    }

    fn apply(&self, state: &mut Value, f: &str, argument: &Value) -> Response {
        match f {
            "get" => return Response::Ok(state.clone()),
            "put" | "write" => *state = argument.clone(),
            "delete" => *state = json!(null),
            _ if *state == argument[0] => *state = argument[1].clone(),
            _ => return Response::Fail,
        }
        Response::Ok(argument.clone())
    }

    fn wrong_result(&self, f: &str, argument: &Value, rng: &mut ChaCha8Rng) -> Value {
        let f = if f == "get" { "read" } else { f };
        CasRegister { strict_fail: false }.wrong_result(f, argument, rng)
    }
}
