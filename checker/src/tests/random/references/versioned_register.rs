//! Reference implementation of a versioned register, for randomized tests.
//!
//! Its state is `[value, versions]`, where `versions` is the set of all versions that the register may have,
//! as a bit mask. It does not use the checker's lower bounds.

use crate::Model;
use crate::tests::random::{Response, Spec, compare};
use rand::RngExt;
use rand_chacha::ChaCha8Rng;
use serde_json::{Value, json};

compare! {
    versioned_register: Versioned { is_unique: false, deletes: true, initial: None };
    unique_versioned_register: Versioned { is_unique: true, deletes: false, initial: None };
    versioned_register_with_initial_zero: Versioned { is_unique: true, deletes: true, initial: Some(0) };
}

/// Versions from this one on come from mutations. They get the upper bits of the mask.
const LARGE_VERSION: u64 = 1_234;
const LARGE_BIT: u64 = 40;

pub struct Versioned {
    /// Whether each value is written only once.
    is_unique: bool,
    deletes: bool,
    initial: Option<u64>,
}

fn bit(version: &Value) -> u64 {
    let version = version.as_u64().unwrap();
    1 << version
        .checked_sub(LARGE_VERSION)
        .map_or(version, |above| LARGE_BIT + above)
}

fn versions(state: &Value) -> u64 {
    state[1].as_u64().unwrap()
}

/// The new value of an update, and all versions that it may create; `None` if its condition cannot hold.
fn update(state: &Value, f: &str, argument: &Value) -> Option<(Value, u64)> {
    let above = |set: u64| {
        (0..64)
            .filter(|new| set & ((1 << new) - 1) != 0)
            .map(|new| 1u64 << new)
            .sum()
    };
    let is_absent = state[0].is_null();
    let unconditional: u64 = if is_absent {
        u64::MAX
    } else {
        above(versions(state))
    };
    let (new, created) = match (f, argument) {
        // No client writes 0. An exported counterexample does, to set up the initial state.
        ("write", _) if argument == 0 => (argument, u64::MAX),
        ("write", _) | (_, Value::Null) => (argument, unconditional),
        (_, Value::Array(pair)) => (&pair[1], if pair[0] == state[0] { unconditional } else { 0 }),
        _ => (
            &argument["value"],
            match &argument["version"] {
                Value::Null if is_absent => u64::MAX,
                Value::Null => 0,
                zero if is_absent && zero == 0 => u64::MAX,
                expected => above(versions(state) & bit(expected)),
            },
        ),
    };
    (created != 0).then(|| (new.clone(), if new.is_null() { 0 } else { created }))
}

impl Spec for Versioned {
    fn model(&self) -> Model {
        Model::VersionedRegister
    }

    fn initial(&self) -> Value {
        json!([self.initial, self.initial.map_or(0, |_| u64::MAX)])
    }

    fn concrete_initial(&self) -> Value {
        json!([self.initial, self.initial.map_or(0, |_| 2)])
    }

    fn declared_initial(&self) -> Option<Value> {
        self.initial.map(Value::from)
    }

    fn random_operation(&self, number: u64, rng: &mut ChaCha8Rng) -> (&'static str, Value) {
        let new = if self.is_unique {
            number + 1
        } else {
            rng.random_range(1..=3)
        };
        let version = rng.random_range(0..=number.min(3));
        match rng.random_range(0..12) {
            0..3 => ("write", json!(new)),
            3..5 => ("cas", json!({"version": version, "value": new})),
            5 if version == 0 => ("cas", json!({"version": null, "value": new})),
            5 => ("cas", json!([version, new])),
            6 if self.deletes => ("delete", json!(null)),
            7 if self.deletes => ("delete", json!({"version": version})),
            _ => ("read", json!(null)),
        }
    }

    /// Steps of one or two versions. Some writes do not return their version.
    fn apply(&self, state: &mut Value, f: &str, argument: &Value) -> Response {
        if f == "read" {
            let found = json!({"value": state[0], "version": versions(state).trailing_zeros()});
            return Response::Ok(if state[0].is_null() { json!(null) } else { found });
        }
        let Some((new, created)) = update(state, f, argument) else {
            return Response::Fail;
        };
        let Some(number) = new.as_u64() else {
            *state = json!([null, 0]);
            return Response::Ok(json!(null));
        };
        let version = (u64::from(created.trailing_zeros()) + number % 2).min(62);
        let is_silent = number % 3 == 0 && new != state[0];
        *state = json!([new, 1u64 << version]);
        Response::Ok(if is_silent {
            json!(null)
        } else {
            json!({"version": version})
        })
    }

    fn allows(&self, state: &mut Value, f: &str, argument: &Value, result: &Value) -> bool {
        let (value, possible) = match f {
            "read" if state[0] != result["value"] => return false,
            "read" => (state[0].clone(), versions(state)),
            _ => match update(state, f, argument) {
                Some(updated) => updated,
                None => return false,
            },
        };
        let shown = result.get("version").filter(|_| result != argument);
        let possible = possible & shown.map_or(u64::MAX, bit);
        *state = json!([value, possible]);
        possible != 0 || value.is_null()
    }

    fn apply_unknown(&self, state: &mut Value, f: &str, argument: &Value) -> bool {
        f != "read" && self.allows(state, f, argument, &Value::Null)
    }

    fn wrong_result(&self, f: &str, _: &Value, rng: &mut ChaCha8Rng) -> Value {
        let version = rng.random_range(0..5);
        match f {
            "read" if rng.random_bool(0.8) => json!({"value": rng.random_range(0..=3), "version": version}),
            "write" | "cas" => json!({"version": version}),
            _ => json!(null),
        }
    }

    fn has_wrong_outcomes(&self) -> bool {
        true
    }
}
