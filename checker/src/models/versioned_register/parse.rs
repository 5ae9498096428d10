//! Parses the operations of a versioned register, whose arguments and results are small JSON objects.

use super::{Condition, Op, Response};
use history::{History, Operation, Outcome, Value, Values, functions};
use rustc_hash::FxHashMap;
use serde_json::value::RawValue;
use std::borrow::Cow;
use std::collections::BTreeMap;

const READ_RESULT: &str = "a read must return {\"value\": VALUE, \"version\": NUMBER}, or null if the key is absent; if the \
                           version is a separate field, pass --map FIELD=revision, and --map FUNCTION.result=version \
                           for each function that has it";
const UPDATE_RESULT: &str = "a write must return {\"version\": NUMBER}, optionally with the written `value`, and a deletion \
                             returns no version; --map FUNCTION.result=none ignores the results";
const CAS_ARGUMENT: &str = "the argument of a cas must be {\"version\": EXPECTED, \"value\": NEW} or [old, new]; a version is \
                            an integer from 0, or null for an absent key";
const DELETE_ARGUMENT: &str = "the argument of a delete must be null or {\"version\": EXPECTED}; --map delete.argument=none \
                               ignores it";

/// An object with a `version`, possibly a `value`, and no other field.
#[derive(Clone, Copy, Debug)]
struct Versioned {
    /// `None` for null.
    version: Option<u64>,
    value: Option<Value>,
}

impl Versioned {
    fn condition(self) -> Condition {
        self.version
            .map_or(Condition::Value(Value::NULL), Condition::Version)
    }
}

#[derive(Debug)]
pub struct Parser<'h> {
    history: &'h History,
    /// The values of the history, extended by the values inside its arguments and results.
    values: Values,
    objects: FxHashMap<Value, Versioned>,
    /// The old and new value of each compare-and-set that compares values, by argument.
    pairs: FxHashMap<Value, (Value, Value)>,
}

impl<'h> Parser<'h> {
    pub fn new(history: &'h History) -> Parser<'h> {
        let mut values = history.values.clone();
        let (mut objects, mut pairs) = (FxHashMap::default(), FxHashMap::default());
        for operation in &history.operations {
            for value in [operation.input, operation.output] {
                if !objects.contains_key(&value)
                    && let Some(object) = versioned(&history.values.json(value), &mut values)
                {
                    objects.insert(value, object);
                }
            }
            if history.function_name(operation) == "cas"
                && let Some([old, new]) = values.elements(operation.input).as_deref()
            {
                pairs.insert(operation.input, (*old, *new));
            }
        }
        Parser {
            history,
            values,
            objects,
            pairs,
        }
    }

    pub fn values(&self) -> &Values {
        &self.values
    }

    /// The input and output of an operation; `None` if it failed.
    pub fn parse(&self, operation: &Operation) -> Result<Option<(Op, Option<Response>)>, &'static str> {
        let input = self.op(operation)?;
        let output = match (operation.outcome, input) {
            (Outcome::Fail, _) => return Ok(None),
            (Outcome::Info, _) => None,
            (Outcome::Ok, Op::Read) => Some(self.read_result(operation.output).ok_or(READ_RESULT)?),
            (Outcome::Ok, Op::Update(_, new)) => {
                Some(self.update_result(operation, new).ok_or(UPDATE_RESULT)?)
            }
        };
        Ok(Some((input, output)))
    }

    pub fn op(&self, operation: &Operation) -> Result<Op, &'static str> {
        let argument = operation.input;
        let object = self.objects.get(&argument);
        Ok(
            match functions::canonical(self.history.function_name(operation)) {
                "write" => Op::Update(Condition::Always, argument),
                "delete" if argument.is_null() => Op::Update(Condition::Always, Value::NULL),
                "delete" => {
                    let expected = object.filter(|it| it.value.is_none_or(Value::is_null));
                    Op::Update(expected.ok_or(DELETE_ARGUMENT)?.condition(), Value::NULL)
                }
                "cas" => match (object, self.pairs.get(&argument)) {
                    (Some(object), _) => Op::Update(object.condition(), object.value.ok_or(CAS_ARGUMENT)?),
                    (None, Some((old, new))) => Op::Update(Condition::Value(*old), *new),
                    (None, None) => return Err(CAS_ARGUMENT),
                },
                _ => Op::Read,
            },
        )
    }

    fn read_result(&self, result: Value) -> Option<Response> {
        if result.is_null() {
            return Some(Response::Absent);
        }
        let object = self.objects.get(&result)?;
        match (object.value?, object.version) {
            (Value::NULL, None | Some(0)) => Some(Response::Absent),
            (Value::NULL, _) => None,
            (value, version) => Some(Response::Found(value, version?)),
        }
    }

    fn update_result(&self, operation: &Operation, new: Value) -> Option<Response> {
        // `unchecked` decides whether a result without a version is an acknowledgement.
        if operation.output == operation.input || !has_version(self.history, operation.output) {
            return Some(Response::Done(None));
        }
        let object = self.objects.get(&operation.output)?;
        let fits = !new.is_null() && object.value.is_none_or(|value| value == new);
        fits.then_some(Response::Done(object.version))
    }
}

fn fields(json: &str) -> Option<BTreeMap<Cow<'_, str>, &RawValue>> {
    json.starts_with('{').then(|| serde_json::from_str(json).ok())?
}

fn versioned(json: &str, values: &mut Values) -> Option<Versioned> {
    let mut fields = fields(json)?;
    let version = match fields.remove("version")?.get() {
        "null" => None,
        // JSON gateways of gRPC services quote 64-bit integers. The limit of `i64` rules out an overflow.
        number => Some(u64::try_from(number.trim_matches('"').parse::<i64>().ok()?).ok()?),
    };
    let value = fields.remove("value").map(|value| values.parse(value.get()));
    let value = value.transpose().ok()?;
    fields.is_empty().then_some(Versioned { version, value })
}

/// Whether a value is an object with a field `version`.
pub(crate) fn has_version(history: &History, value: Value) -> bool {
    fields(&history.values.json(value)).is_some_and(|fields| fields.contains_key("version"))
}

/// Whether a history has the functions of a register, and versions that come from the store. A plain register
/// can hold objects with a field `version` too, but its clients write them.
pub(crate) fn is_versioned(history: &History) -> bool {
    let is_update = |f: &str| matches!(f, "write" | "cas" | "delete");
    let names = || history.functions.iter().map(|f| functions::canonical(f));
    if !names().any(is_update) || !names().all(|f| is_update(f) || functions::is_read(f)) {
        return false;
    }
    let mut is_found = false;
    for operation in &history.operations {
        let has_version =
            |value: Value| !value.is_null() && value.as_integer().is_none() && has_version(history, value);
        let writes_version = match functions::canonical(history.function_name(operation)) {
            "write" => has_version(operation.input),
            "cas" if operation.input.as_integer().is_none() => {
                let argument = history.values.json(operation.input);
                argument.starts_with('[') && argument.contains("\"version\":")
            }
            _ => false,
        };
        if writes_version {
            return false;
        }
        is_found = is_found || has_version(operation.input) || has_version(operation.output);
    }
    is_found
}
