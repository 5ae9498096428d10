//! The interface of the reference implementations, which are simple, JSON-based, and independent of the
//! checker.

use crate::Model;
use rand_chacha::ChaCha8Rng;
use serde_json::Value;

/// The response to an operation.
#[derive(Clone, Debug, PartialEq)]
pub enum Response {
    /// The operation succeeded, with this result.
    Ok(Value),
    /// The operation's condition was not met. The history records `fail`.
    Fail,
}

/// A reference implementation of an object.
pub trait Spec: Sync {
    /// The checker's model.
    fn model(&self) -> Model;

    /// Whether failed operations count; see [`crate::Settings::strict_fail`].
    fn strict_fail(&self) -> bool {
        false
    }

    /// State before the first operation.
    fn initial(&self) -> Value;

    /// Initial value that the checker is given, if any.
    fn declared_initial(&self) -> Option<Value> {
        None
    }

    /// All possible initial states, if histories do not determine it.
    fn possible_initials(&self) -> Vec<Value> {
        vec![self.initial()]
    }

    /// Initial state for generating a history, if [`Spec::initial`] is underspecified.
    fn concrete_initial(&self) -> Value {
        self.initial()
    }

    /// Draws a function and its argument. `number` is the number of operations so far, for values
    /// that are written once.
    fn random_operation(&self, number: u64, rng: &mut ChaCha8Rng) -> (&'static str, Value);

    /// Function and argument of an operation that returns the whole state, if there is one.
    fn final_read(&self) -> Option<(&'static str, Value)> {
        Some(("read", Value::Null))
    }

    /// Whether a result without an update can also be the effect of another bug, so that it proves no loss.
    fn has_ambiguous_losses(&self) -> bool {
        false
    }

    /// Applies an operation.
    fn apply(&self, state: &mut Value, f: &str, argument: &Value) -> Response;

    /// Applies an operation, and returns whether this result is correct.
    fn allows(&self, state: &mut Value, f: &str, argument: &Value, result: &Value) -> bool {
        self.apply(state, f, argument) == Response::Ok(result.clone())
    }

    /// Applies an operation with an unknown outcome. Returns false if it cannot take effect.
    fn apply_unknown(&self, state: &mut Value, f: &str, argument: &Value) -> bool {
        self.apply(state, f, argument);
        true
    }

    /// Draws a result that is wrong, or by chance correct.
    fn wrong_result(&self, f: &str, argument: &Value, rng: &mut ChaCha8Rng) -> Value;

    /// The argument as this process sends it.
    fn argument_of(&self, argument: Value, _process: u64) -> Value {
        argument
    }

    /// Whether a wrong response may also be a success instead of a failure, or the reverse.
    fn has_wrong_outcomes(&self) -> bool {
        false
    }
}
