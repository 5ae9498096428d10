//! The choice whether the values of a history are pairs of a key and a value.

use serde_json::Value as Json;

/// Whether the values of a Jepsen history are `[key value]` pairs, as written by
/// `jepsen.independent`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum Independent {
    /// Decide by the first operation of a client, as in [`Independent::detect`].
    #[default]
    Auto,
    /// Values are pairs.
    Yes,
    /// Values are not pairs, even if they look like pairs.
    No,
}

impl Independent {
    /// Whether [`Independent::Auto`] treats values as pairs, given the function and argument of the
    /// first invocation.
    ///
    /// It does if the argument is a pair whose first part is not a collection, except for a `cas`
    /// of two plain values. A test of one register begins with `read nil`, `write 3` or
    /// `cas [1 2]`. A test of several begins with `read [7 nil]`, `write [7 3]`, `cas [7 [1 2]]` or
    /// `cas [7 1 2]`.
    pub fn detect(f: &str, argument: &Json) -> bool {
        // The arguments of these functions are lists of logs.
        if matches!(f, "assign" | "subscribe" | "debug-topic-partitions") {
            return false;
        }
        let is_collection = |value: &Json| value.is_array() || value.is_object();
        match argument.as_array().map(Vec::as_slice) {
            Some([key, value]) => !is_collection(key) && (f != "cas" || is_collection(value)),
            Some(parts @ [_, _, _]) => f == "cas" && !parts.iter().any(is_collection),
            _ => false,
        }
    }
}
