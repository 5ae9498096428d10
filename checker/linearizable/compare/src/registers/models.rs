//! The register model for each checker, and conversions of histories to each checker's types.

use checker::{Calls, SequentialSpec};
use history::{History, NEVER, Outcome, Value, Values};
use porcupine_rs::{Model, Operation};
use std::collections::BTreeMap;
use todc_utils::{Action, Specification};

/// A call of a register, with its result.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Call {
    Read(Value),
    Write(Value),
    /// A successful compare-and-set.
    Cas(Value, Value),
    /// A compare-and-set of unknown outcome.
    UnknownCas(Value, Value),
}

impl Call {
    /// Returns whether the call is legal in a state, and the next state.
    fn apply(self, state: Value) -> (bool, Value) {
        let exchanged = |old, new| if old == state { new } else { state };
        match self {
            Call::Read(value) => (value == state, state),
            Call::Write(value) => (true, value),
            Call::Cas(old, new) => (old == state, exchanged(old, new)),
            Call::UnknownCas(old, new) => (true, exchanged(old, new)),
        }
    }
}

/// A call of one of several registers.
#[derive(Clone, Copy, Debug)]
pub struct KeyedCall {
    key: u32,
    call: Call,
}

impl Model for KeyedCall {
    type State = Value;
    type Op = KeyedCall;
    type Metadata = ();

    fn partition_operations(history: &[Operation<Self>]) -> Vec<Vec<Operation<Self>>> {
        let mut keys: BTreeMap<u32, Vec<Operation<Self>>> = BTreeMap::new();
        for operation in history {
            keys.entry(operation.op.key).or_default().push(operation.clone());
        }
        keys.into_values().collect()
    }

    fn init() -> Value {
        Value::NULL
    }

    fn step(state: &Value, keyed: &KeyedCall) -> (bool, Value) {
        keyed.call.apply(*state)
    }
}

impl Specification for KeyedCall {
    type State = Value;
    type Operation = KeyedCall;

    fn init() -> Value {
        Value::NULL
    }

    fn apply(keyed: &KeyedCall, state: &Value) -> (bool, Value) {
        keyed.call.apply(*state)
    }
}

/// A user-defined register model, which gets no specialised algorithm.
pub struct CustomRegister;

impl SequentialSpec for CustomRegister {
    type Input = Call;
    type Output = ();
    type State = Value;

    fn initial(&self) -> Value {
        Value::NULL
    }

    fn step(&self, state: &Value, call: &Call, _: Option<&()>) -> Option<Value> {
        let (is_legal, next) = call.apply(*state);
        is_legal.then_some(next)
    }

    fn is_pure(&self, call: &Call, _: Option<&()>) -> bool {
        matches!(call, Call::Read(_))
    }
}

/// Invocations and responses by client.
pub type Actions = Vec<(usize, Action<KeyedCall>)>;

/// The calls that may have taken effect, with their processes and the events of their invocations
/// and completions.
fn effective_calls(history: &History) -> impl Iterator<Item = (KeyedCall, u32, u32, u32)> {
    let mut values = history.values.clone();
    history.operations.iter().filter_map(move |operation| {
        let pair = |values: &mut Values| {
            let pair = values.elements(operation.input).unwrap();
            (pair[0], pair[1])
        };
        let call = match (history.function_name(operation), operation.outcome) {
            ("read", Outcome::Ok) => Call::Read(operation.output),
            ("write", Outcome::Ok | Outcome::Info) => Call::Write(operation.input),
            ("cas", Outcome::Ok) => {
                let (old, new) = pair(&mut values);
                Call::Cas(old, new)
            }
            ("cas", Outcome::Info) => {
                let (old, new) = pair(&mut values);
                Call::UnknownCas(old, new)
            }
            _ => return None,
        };
        let key = operation.key;
        let keyed = KeyedCall { key, call };
        Some((keyed, operation.process, operation.invoke, operation.complete))
    })
}

/// Converts a history for the general search, one register after another.
pub fn calls(history: &History) -> Vec<Calls<Call, ()>> {
    let mut keys: BTreeMap<u32, Vec<(u32, usize)>> = BTreeMap::new();
    let effective: Vec<(KeyedCall, u32, u32, u32)> = effective_calls(history).collect();
    for (number, (keyed, _, invoke, complete)) in effective.iter().enumerate() {
        let events = keys.entry(keyed.key).or_default();
        events.push((*invoke, number));
        events.extend((*complete != NEVER).then_some((*complete, number)));
    }
    let in_order = |mut events: Vec<(u32, usize)>| {
        events.sort_unstable();
        let (mut calls, mut pending) = (Calls::new(), BTreeMap::new());
        for (_, number) in events {
            match pending.remove(&number) {
                Some(invoked) => calls.ok(invoked, ()),
                None => {
                    pending.insert(number, calls.invoke(effective[number].0.call));
                }
            }
        }
        calls
    };
    keys.into_values().map(in_order).collect()
}

/// Converts a history for `porcupine-rs`. Calls without a completion return after all others.
pub fn operations(history: &History) -> Vec<Operation<KeyedCall>> {
    effective_calls(history)
        .map(|(op, process, invoke, complete)| Operation {
            client_id: Some(process),
            call_time: i64::from(invoke),
            return_time: i64::from(complete),
            op,
            metadata: None,
        })
        .collect()
}

/// Converts a history for `todc-utils`, one register after another.
pub fn actions(history: &History) -> Vec<Actions> {
    let mut keys: BTreeMap<u32, Vec<(u32, u32, Action<KeyedCall>)>> = BTreeMap::new();
    for (keyed, process, invoke, complete) in effective_calls(history) {
        let events = keys.entry(keyed.key).or_default();
        events.push((invoke, process, Action::Call(keyed)));
        // `NEVER` is the greatest number, so calls without a completion return last.
        events.push((complete, process, Action::Response(keyed)));
    }
    let in_order = |mut events: Vec<(u32, u32, Action<KeyedCall>)>| {
        events.sort_by_key(|(event, ..)| *event);
        let events = events.into_iter();
        events
            .map(|(_, process, action)| (process as usize, action))
            .collect()
    };
    keys.into_values().map(in_order).collect()
}
