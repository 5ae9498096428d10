//! Exports a violation as a small history that any checker can verify.

use crate::Violation;
use history::{Event, EventType, History, Operation, Outcome, Value};

/// Operations that are needed in addition to the core.
#[derive(Default)]
pub(crate) struct Context {
    /// Function and value of an operation that sets the initial state.
    pub setup: Option<(&'static str, serde_json::Value)>,
    /// Numbers of the operations that configure the object.
    pub configuration: Vec<u32>,
    /// Numbers of the other updates that can matter.
    pub free: Vec<u32>,
    /// Numbers of the operations that determine the possible states before the core.
    pub unchanged: Vec<u32>,
    /// Whether core operations with an unknown outcome stay in their processes, because process order matters.
    pub keeps_processes: bool,
}

/// Builds the events of the export: the configuration and setup, the free updates with an unknown outcome,
/// and then the unmodified core and the operations that it depends on. `exported_input` returns the input of
/// an operation if it differs from the original.
pub(crate) fn events(
    history: &History,
    violation: &Violation,
    context: &Context,
    exported_input: &dyn Fn(&Operation) -> Option<serde_json::Value>,
) -> Vec<Event> {
    let invoke = |operation: &Operation, time| {
        let mut event = event(history, operation, EventType::Invoke, time, operation.input);
        if let Some(input) = exported_input(operation) {
            event.value = input;
        }
        event
    };
    let mut events = Vec::new();
    for number in &context.configuration {
        let operation = &history.operations[*number as usize];
        events.push((0, invoke(operation, 0)));
        events.push((0, event(history, operation, EventType::Ok, 0, operation.output)));
    }
    // Operations without a completion stay open, so each needs its own process number.
    let mut last_process = history
        .operations
        .iter()
        .map(|operation| u64::from(operation.process))
        .max()
        .unwrap_or(0);
    if let (Some((f, value)), Some(member)) = (&context.setup, violation.core.first()) {
        last_process += 1;
        let operation = &history.operations[member.operation as usize];
        let setup_event = |kind| Event {
            f: (*f).to_owned(),
            value: value.clone(),
            process: last_process,
            ..event(history, operation, kind, 0, Value::NULL)
        };
        events.extend([EventType::Invoke, EventType::Ok].map(|kind| (0, setup_event(kind))));
    }
    for number in &context.free {
        let operation = &history.operations[*number as usize];
        last_process += 1;
        let mut relaxed = invoke(operation, 0);
        relaxed.process = last_process;
        events.push((0, relaxed));
    }
    let unchanged = context.unchanged.iter().map(|number| (*number, true));
    let core = violation.core.iter();
    let core = core.map(|member| (member.operation, member.answer_counts));
    for (number, answer_counts) in unchanged.chain(core) {
        let operation = &history.operations[number as usize];
        let mut invoke = invoke(operation, operation.start_ns);
        let kind = match operation.outcome {
            Outcome::Ok => EventType::Ok,
            Outcome::Fail => EventType::Fail,
            Outcome::Info => EventType::Info,
        };
        if kind == EventType::Info || !answer_counts {
            if !context.keeps_processes {
                last_process += 1;
                invoke.process = last_process;
            }
        } else {
            events.push((
                u64::from(operation.complete) + 1,
                event(history, operation, kind, operation.end_ns, operation.output),
            ));
        }
        events.push((u64::from(operation.invoke) + 1, invoke));
    }
    events.sort_by_key(|(order, _)| *order);
    let numbered = events.into_iter().zip(0..).map(|((_, mut event), index)| {
        event.index = index;
        event
    });
    numbered.collect()
}

fn event(history: &History, operation: &Operation, kind: EventType, time: u64, value: Value) -> Event {
    let json = |value: Value| history.values.to_json(value);
    Event {
        index: 0,
        time,
        process: operation.process.into(),
        kind,
        f: history.function_name(operation).to_owned(),
        key: Some(json(history.keys[operation.key as usize])),
        value: json(value),
        node: history.node_name(operation).map(str::to_owned),
        error: None,
    }
}
