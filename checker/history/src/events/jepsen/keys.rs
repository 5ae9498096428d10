//! Splits values of the form `[key value]`, which tests of many independent objects write in place of the
//! value.
//!
//! A file usually does not declare whether it has such pairs. The first operation decides, as
//! [`Independent::detect`] describes, and later operations that do not match are rejected.

use crate::error::{Problem, printable};
use crate::{EventType, Independent};
use serde_json::Value as Json;

#[derive(Debug, Default)]
pub struct Keys {
    independent: Independent,
    /// Line of the operation that decided `independent`; 0 if an option or a mark in the file decided it.
    decided_on_line: usize,
}

impl Keys {
    pub fn new(independent: Independent) -> Keys {
        Keys {
            independent,
            decided_on_line: 0,
        }
    }

    pub fn is_decided(&self) -> bool {
        self.independent != Independent::Auto
    }

    /// Applies an `:independent?` mark from the file. An explicit option or an earlier decision takes
    /// precedence.
    pub fn set_independent(&mut self, independent: bool) {
        if self.independent == Independent::Auto {
            self.independent = if independent {
                Independent::Yes
            } else {
                Independent::No
            };
        }
    }

    /// Splits the value of a client's event into key and value. The key is null if values are not
    /// pairs.
    ///
    /// The events of a file must be passed in order. Values of `fail` and `info` are not split,
    /// because the key of the invocation counts.
    ///
    /// # Errors
    /// When the value has to be a pair, but is not.
    pub fn split(
        &mut self,
        kind: EventType,
        f: &str,
        value: Json,
        line: usize,
    ) -> Result<(Json, Json), Problem> {
        if kind == EventType::Invoke && self.independent == Independent::Auto {
            self.set_independent(Independent::detect(f, &value));
            self.decided_on_line = line;
        }
        let has_key =
            self.independent == Independent::Yes && matches!(kind, EventType::Invoke | EventType::Ok);
        if has_key {
            self.split_pair(f, value)
        } else {
            Ok((Json::Null, value))
        }
    }

    fn split_pair(&self, f: &str, mut value: Json) -> Result<(Json, Json), Problem> {
        if let Json::Array(parts) = &mut value {
            match parts.as_mut_slice() {
                [key, value] => return Ok((key.take(), value.take())),
                // Some clients write a compare-and-set as [key old new].
                [_, _, _] if f == "cas" => return Ok((parts.remove(0), value)),
                _ => {}
            }
        }
        let reason = match self.decided_on_line {
            0 => "which --independent yes or :independent? true requires".to_owned(),
            line => format!("unlike on line {line}; pass --independent no if the values have no keys"),
        };
        Err(Problem::semantic(format!(
            "the value {} is not a [key value] pair, {reason}",
            printable(&value.to_string())
        )))
    }
}
