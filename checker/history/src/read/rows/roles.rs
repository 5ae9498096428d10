//! The roles that a field can have, and the names that give a field its role without `--map`.

use crate::read::names;
use crate::read::time::Unit;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    Process,
    Function,
    Key,
    Input,
    Output,
    /// The argument of an update, or the result of a read.
    Value,
    /// The type of an event, or the outcome of an operation.
    Type,
    Error,
    /// A flag that is true if the outcome is unknown.
    Unknown,
    /// A flag that is false if the result is null.
    Found,
    Node,
    Time,
    Start,
    End,
    Duration,
    Ignored,
}

/// The names of the roles in `--map FIELD=ROLE`.
const NAMES: [(&str, Role); 16] = [
    ("process", Role::Process),
    ("f", Role::Function),
    ("key", Role::Key),
    ("input", Role::Input),
    ("output", Role::Output),
    ("value", Role::Value),
    ("type", Role::Type),
    ("error", Role::Error),
    ("unknown", Role::Unknown),
    ("found", Role::Found),
    ("node", Role::Node),
    ("time", Role::Time),
    ("start", Role::Start),
    ("end", Role::End),
    ("duration", Role::Duration),
    ("none", Role::Ignored),
];

impl Role {
    pub fn from_name(name: &str) -> Option<Role> {
        NAMES
            .iter()
            .find(|(known, _)| *known == name)
            .map(|(_, role)| *role)
    }

    pub fn name(self) -> &'static str {
        let row = NAMES.iter().find(|(_, role)| *role == self);
        row.expect("every role has a name").0
    }
}

/// The role of a top-level field, and its rank. Of two fields with the same role, the lower rank counts.
pub fn of_field(name: &str) -> Option<(Role, u8)> {
    Some(match names::normalized(name).as_str() {
        "process" | "processid" => (Role::Process, 0),
        "client" | "clientid" => (Role::Process, 1),
        "f" => (Role::Function, 0),
        "op" | "operation" | "function" => (Role::Function, 1),
        "key" => (Role::Key, 0),
        "input" => (Role::Input, 0),
        "output" => (Role::Output, 0),
        "value" => (Role::Value, 0),
        "type" => (Role::Type, 0),
        "status" | "outcome" => (Role::Type, 1),
        "node" => (Role::Node, 0),
        "time" => (Role::Time, 0),
        _ if names::is_time(name) => (Role::Time, 1),
        other => (of_flag(other).or_else(|| of_time(name))?, 0),
    })
}

/// The role and rank of a field directly inside an input or output. `side` is the role of that container.
pub fn of_member(name: &str, side: Role) -> Option<(Role, u8)> {
    Some(match (names::normalized(name).as_str(), side) {
        ("f" | "op" | "operation" | "function", Role::Input | Role::Value) => (Role::Function, 2),
        ("type" | "kind", Role::Input) => (Role::Function, 3),
        ("key", Role::Input | Role::Value) => (Role::Key, 1),
        ("value", _) => (side, 1),
        ("status" | "outcome", Role::Output) => (Role::Type, 1),
        (other, Role::Output | Role::Value) => (of_flag(other)?, 0),
        _ => return None,
    })
}

fn of_flag(normalized: &str) -> Option<Role> {
    match normalized {
        "error" | "err" => Some(Role::Error),
        "unknown" | "indeterminate" | "timedout" => Some(Role::Unknown),
        "found" | "exists" => Some(Role::Found),
        _ => None,
    }
}

/// The role of a name such as `Call`, `end_ns` or `startTimeUnixNano`.
fn of_time(name: &str) -> Option<Role> {
    let words = names::words(name);
    let (first, rest) = words.split_first()?;
    let is_suffix = |word: &String| {
        ["time", "timestamp", "ts", "at", "unix"].contains(&word.as_str()) || Unit::from_name(word).is_some()
    };
    let role = match first.strip_suffix("time").unwrap_or(first) {
        "call" | "start" | "started" | "begin" | "invoke" | "invoked" | "invocation" => Role::Start,
        "return" | "returned" | "ret" | "end" | "ended" | "finish" | "finished" | "complete"
        | "completed" | "completion" => Role::End,
        "duration" | "latency" => Role::Duration,
        _ => return None,
    };
    rest.iter().all(is_suffix).then_some(role)
}

/// Whether a field with this name holds an input, an output, or either ([`Role::Value`]).
pub fn side(name: &str) -> Option<Role> {
    match names::normalized(name).as_str() {
        "input" | "in" | "request" | "req" | "arg" | "args" | "argument" | "arguments" => Some(Role::Input),
        "output" | "out" | "response" | "resp" | "reply" | "answer" | "result" | "results" | "res"
        | "returnvalue" => Some(Role::Output),
        _ => names::is_synonym("value", name).then_some(Role::Value),
    }
}

/// The role that a name suggests. It is not certain enough to be used without `--map`.
pub fn guess(name: &str) -> Option<Role> {
    let is_synonym = |role: &Role| names::is_synonym(role.name(), name);
    let roles = [Role::Process, Role::Function, Role::Key, Role::Type, Role::Node];
    let by_synonym = roles.into_iter().find(is_synonym).or_else(|| side(name));
    by_synonym.or_else(|| match names::normalized(name).as_str() {
        "operationname" | "opname" => Some(Role::Function),
        "errormessage" | "errormsg" | "errmsg" | "exception" => Some(Role::Error),
        "statuscode" => Some(Role::Type),
        other => of_flag(other),
    })
}

/// Whether a function has no argument. Go writes a zero in the place of a missing argument.
pub fn has_no_argument(function: &str) -> bool {
    matches!(
        function,
        "read" | "get" | "dequeue" | "pop" | "delete-min" | "generate" | "delete" | "drain"
    )
}

/// Whether a function is an update that means nothing without its argument.
pub fn needs_argument(function: &str) -> bool {
    matches!(
        function,
        "write" | "put" | "append" | "cas" | "add" | "remove" | "enqueue" | "push" | "propose" | "contains"
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_names_of_times_may_have_a_suffix_and_a_unit() {
        for (role, names) in [
            (
                Some(Role::Start),
                &["Call", "start_ns", "startTimeUnixNano", "Start (ms)", "STARTTIME"][..],
            ),
            (Some(Role::End), &["Return", "finished_at", "End Time"]),
            (Some(Role::Duration), &["duration", "latency_us"]),
            (
                None,
                &["start_key", "return_value", "call_id", "invoke_index", ""],
            ),
        ] {
            for name in names {
                assert_eq!(of_field(name).map(|(role, _)| role), role, "{name}");
            }
        }
    }
}
