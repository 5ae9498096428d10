//! The calls of clients, with their requests and outcomes.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::is_zero;

/// An operation of a client.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Call {
    /// The node that got the request.
    pub node: usize,
    /// The function in the history, such as `propose` or `read`.
    pub function: String,
    /// The offset of the call's key from the key of the round.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub key: u64,
    /// The argument, such as the proposed or written value.
    pub argument: Option<Value>,
    /// All attempts of an update are one operation in the history.
    #[serde(default, skip_serializing_if = "Attempt::is_first")]
    pub attempt: Attempt,
    /// Index of the step in which the call started.
    pub started: usize,
    /// Index of the step in which the call ended.
    pub ended: Option<usize>,
    /// The outcome so far.
    pub outcome: Outcome,
    /// The process of the call in the history. Absent if the call sent no first request, or the process is unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub process: Option<u64>,
    /// Whether the call has failed because its condition did not hold, as a compare-and-set can.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_mismatch: bool,
}

/// Which attempt of an update a call is.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[schemars(rename = "CallAttempt")]
pub enum Attempt {
    /// A new request.
    #[default]
    First,
    /// A new request, whose success the client does not hear of.
    ResponseLost,
    /// The client that does not know the outcome of this update sends its request again.
    Retry,
}

impl Attempt {
    pub(crate) fn is_first(&self) -> bool {
        *self == Attempt::First
    }
}

/// The request of a call.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "StepOperation")]
pub struct Operation {
    /// The function in the history.
    pub function: String,
    /// The offset of the key from the key of the round. It is less than [`KEYS_PER_ROUND`].
    pub key: u64,
    /// Null if the function has no argument.
    pub argument: Value,
    /// Other attempts than the first need [`crate::Options::may_retry`].
    pub attempt: Attempt,
}

/// The number of keys that a round of a store may use.
pub const KEYS_PER_ROUND: u64 = 100;

impl Call {
    /// The argument, if it is a number.
    pub fn value(&self) -> Option<i64> {
        self.argument.as_ref()?.as_i64()
    }

    /// Whether the call has taken effect, and returned.
    pub fn is_ok(&self) -> bool {
        matches!(self.outcome, Outcome::Ok(_))
    }

    /// If this call has returned a list: how often that list has the argument of another call.
    pub fn copies_of(&self, update: &Call) -> Option<usize> {
        let Outcome::Ok(Value::Array(list)) = &self.outcome else {
            return None;
        };
        let element = update.argument.as_ref().filter(|_| update.function == "append")?;
        Some(list.iter().filter(|it| *it == element).count())
    }

    /// Whether this call has returned a list that lacks an earlier append, or has a failed or a repeated one.
    pub fn contradicts(&self, append: &Call) -> bool {
        match self.copies_of(append).filter(|_| self.key == append.key) {
            None => false,
            Some(0) => append.is_ok() && append.ended < Some(self.started),
            Some(1) => append.outcome == Outcome::Fail && append.attempt != Attempt::Retry,
            Some(_) => true,
        }
    }

    /// Whether both calls have the same function, key and argument.
    pub fn has_request_of(&self, other: &Call) -> bool {
        (&self.function, self.key, &self.argument) == (&other.function, other.key, &other.argument)
    }

    /// The request.
    pub fn operation(&self) -> Operation {
        Operation {
            function: self.function.clone(),
            key: self.key,
            argument: self.argument.clone().unwrap_or_default(),
            attempt: self.attempt,
        }
    }
}

/// The outcome of a call.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Outcome {
    /// The client still waits.
    Pending,
    /// The call took effect, and returned this value. `null` means no value.
    Ok(Value),
    /// The call had no effect.
    Fail,
    /// The call may take effect at any later time, or never.
    Info,
}
