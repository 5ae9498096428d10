//! Restores the original event order of a history from its operations and notes.
//!
//! Operations store the event numbers of their invocation and completion, except for completions with an
//! unknown outcome, which checkers ignore. Those completions and the notes get the unused numbers, in time
//! order. Subscriptions and their events keep their numbers, but are omitted from the output.

use history::{EventType, History, NEVER, Note, Outcome};

#[derive(Clone, Copy, Debug)]
pub enum HistoryEvent<'a> {
    /// An event of the operation with this index.
    Operation(usize, EventType),
    /// A fault, phase or exit, with its time in nanoseconds.
    Note(u64, &'a Note),
}

/// An event, after its number and whether it sorts directly after the other event with the same number.
type Numbered<'a> = (u32, bool, HistoryEvent<'a>);

pub fn events(history: &History) -> Vec<HistoryEvent<'_>> {
    let mut numbered: Vec<Numbered<'_>> = Vec::with_capacity(history.events);
    let mut unnumbered: Vec<(u64, HistoryEvent<'_>)> = Vec::new();
    for (index, operation) in history.operations.iter().enumerate() {
        let mut add = |number, kind| numbered.push((number, false, HistoryEvent::Operation(index, kind)));
        add(operation.invoke, EventType::Invoke);
        match operation.outcome {
            Outcome::Ok if operation.complete != NEVER => add(operation.complete, EventType::Ok),
            Outcome::Fail if operation.complete != NEVER => add(operation.complete, EventType::Fail),
            Outcome::Info if operation.end_ns != u64::MAX => {
                let event = HistoryEvent::Operation(index, EventType::Info);
                unnumbered.push((operation.end_ns, event));
            }
            _ => {}
        }
    }
    let notes = history.notes.iter();
    unnumbered.extend(notes.map(|(time_ns, note)| (*time_ns, HistoryEvent::Note(*time_ns, note))));
    unnumbered.sort_by_key(|(time_ns, _)| *time_ns);
    let free = free_numbers(history, &numbered);
    for ((_, event), free) in unnumbered.into_iter().zip(free) {
        let invoke = match event {
            HistoryEvent::Operation(index, _) => history.operations[index].invoke,
            HistoryEvent::Note(..) => 0,
        };
        // If times run backwards, a completion still comes after its invocation.
        numbered.push((free.max(invoke), invoke > free, event));
    }
    numbered.sort_by_key(|(number, is_after, _)| (*number, *is_after));
    numbered.into_iter().map(|(.., event)| event).collect()
}

/// An ascending, effectively endless iterator over the unused event numbers.
fn free_numbers(history: &History, numbered: &[Numbered<'_>]) -> impl Iterator<Item = u32> + use<> {
    let mut taken: Vec<u32> = numbered.iter().map(|(number, ..)| *number).collect();
    taken.extend(history.watch_events.iter().map(|event| event.event));
    let subscriptions = history.subscriptions.iter();
    taken.extend(subscriptions.flat_map(|subscription| [subscription.invoke, subscription.complete]));
    taken.sort_unstable();
    let mut taken = taken.into_iter().peekable();
    (0..=u32::MAX).filter(move |number| {
        while taken.next_if(|taken| taken < number).is_some() {}
        taken.peek() != Some(number)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    const FILE: &str = r#"{"index":0,"time":1,"process":"harness","type":"info","f":"phase","value":"run"}
{"index":1,"time":2,"process":0,"type":"invoke","f":"propose","key":1,"value":17}
{"index":2,"time":3,"process":1,"type":"invoke","f":"read","key":1,"value":null}
{"index":3,"time":4,"process":0,"type":"info","f":"propose","key":1,"value":null}
{"index":4,"time":5,"process":1,"type":"ok","f":"read","key":1,"value":17}
{"index":5,"time":6,"process":"cluster","type":"info","f":"exit","value":{"node":"n2","status":"signal 6"}}
{"index":6,"time":7,"process":1,"type":"invoke","f":"read","key":1,"value":null}
"#;

    fn events_of(file: &str) -> Vec<String> {
        let history = history::read_bytes(file.as_bytes()).unwrap();
        let format = |event| match event {
            HistoryEvent::Operation(index, kind) => format!("{index} {kind:?}"),
            HistoryEvent::Note(time_ns, _) => format!("note {time_ns}"),
        };
        events(&history).into_iter().map(format).collect()
    }

    #[test]
    fn events_have_the_order_of_the_file() {
        let expected = [
            "note 1", "0 Invoke", "1 Invoke", "0 Info", "1 Ok", "note 6", "2 Invoke",
        ];
        assert_eq!(events_of(FILE), expected);
    }

    #[test]
    fn a_completion_comes_after_its_invocation_even_if_times_run_backwards() {
        let backwards = FILE.replace("\"time\":4", "\"time\":0");
        let events = events_of(&backwards);
        let index = |event: &str| events.iter().position(|it| it == event).unwrap();
        assert!(index("0 Invoke") < index("0 Info"), "{events:?}");
        assert_eq!(events.len(), 7);
    }
}
