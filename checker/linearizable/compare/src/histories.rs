//! Random histories of a queue, in the types of each checker.

use crate::same_test::{porcupine, todc};
use linearizable::objects::{Response, Transfer};
use linearizable_core::Calls;
use porcupine_rs::Operation;
use rand::RngExt;
use rand_chacha::ChaCha8Rng;
use std::collections::VecDeque;
use todc_utils::Action;

const CLIENTS: usize = 4;

/// A call of a queue.
#[derive(Clone, Copy)]
pub struct Call {
    client: usize,
    /// The element to add; `None` to remove one.
    input: Option<u32>,
    /// The removed element.
    output: Option<u32>,
    invoked: u32,
    completed: u32,
}

/// Calls of four clients. Each takes effect at some moment between its invocation and its
/// completion.
pub fn random(rng: &mut ChaCha8Rng, count: usize) -> Vec<Call> {
    let mut queue = VecDeque::new();
    // Whether the open call of a client has taken effect.
    let mut open: [Option<(Call, bool)>; CLIENTS] = [None; CLIENTS];
    let (mut begun, mut event) = (0, 0);
    let mut calls = Vec::new();
    while calls.len() < count {
        event += 1;
        let client = rng.random_range(0..CLIENTS);
        open[client] = match open[client] {
            None if begun == count => None,
            None => {
                begun += 1;
                let call = Call {
                    client,
                    // The queue stays short.
                    input: rng.random_bool(0.4).then_some(event),
                    output: None,
                    invoked: event,
                    completed: 0,
                };
                Some((call, false))
            }
            Some((mut call, false)) => {
                match call.input {
                    Some(element) => queue.push_back(element),
                    None => call.output = queue.pop_front(),
                }
                Some((call, true))
            }
            Some((call, true)) => {
                calls.push(Call {
                    completed: event,
                    ..call
                });
                None
            }
        };
    }
    calls
}

/// Swaps the responses of two removals, which often makes the history illegal.
pub fn exchange_responses(calls: &mut [Call], rng: &mut ChaCha8Rng) {
    let removals: Vec<usize> = (0..calls.len())
        .filter(|index| calls[*index].input.is_none())
        .collect();
    if let [_, _, ..] = removals[..] {
        let [one, other] = [0, 1].map(|_| removals[rng.random_range(0..removals.len())]);
        (calls[one].output, calls[other].output) = (calls[other].output, calls[one].output);
    }
}

/// The calls with their invocations (`false`) and completions, in the order of the events.
fn events(calls: &[Call]) -> Vec<(usize, bool)> {
    let both = |index: usize| {
        [
            (calls[index].invoked, index, false),
            (calls[index].completed, index, true),
        ]
    };
    let mut events: Vec<(u32, usize, bool)> = (0..calls.len()).flat_map(both).collect();
    events.sort_unstable();
    events
        .into_iter()
        .map(|(_, index, is_end)| (index, is_end))
        .collect()
}

pub fn for_linearizable(calls: &[Call]) -> Calls<Transfer<u32>, Response<u32>> {
    let mut recorded = Calls::new();
    let mut invoked = vec![None; calls.len()];
    for (index, is_end) in events(calls) {
        let Call { input, output, .. } = calls[index];
        match invoked[index] {
            Some(call) if is_end => {
                let response = input.map_or(Response::Element(output), |_| Response::Done);
                recorded.ok(call, response);
            }
            _ => invoked[index] = Some(recorded.invoke(input.map_or(Transfer::Remove, Transfer::Add))),
        }
    }
    recorded
}

pub fn for_porcupine(calls: &[Call]) -> Vec<Operation<porcupine::Queue>> {
    let operations = calls.iter().map(|call| Operation::<porcupine::Queue> {
        client_id: Some(call.client as u32),
        call_time: call.invoked.into(),
        return_time: call.completed.into(),
        op: match call.input {
            Some(element) => porcupine::Call::Enqueue(element),
            None => porcupine::Call::Dequeue(call.output),
        },
        metadata: None,
    });
    operations.collect()
}

pub fn for_todc(calls: &[Call]) -> Vec<(usize, Action<todc::Call>)> {
    let actions = events(calls).into_iter().map(|(index, is_end)| {
        let call = calls[index];
        let operation = match call.input {
            Some(element) => todc::Call::Enqueue(element),
            None => todc::Call::Dequeue(call.output),
        };
        let action = if is_end {
            Action::Response(operation)
        } else {
            Action::Call(operation)
        };
        (call.client, action)
    });
    actions.collect()
}
