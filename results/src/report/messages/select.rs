//! Selects the messages to draw: messages that mention the object or, if there are none, the messages nearest
//! to the violation. If there are too many, each operation of the counterexample gets an equal share.

use super::read::{Capture, Message};
use crate::document::{CoreRow, ViolationRow};

/// Maximum number of messages; more are not readable.
const SHOWN_MAX: usize = 120;

/// The messages to draw, in arrival order.
pub fn select<'a>(capture: &'a Capture, row: &ViolationRow) -> Vec<&'a Message> {
    let mut selected: Vec<&Message> = capture
        .messages
        .iter()
        .filter(|message| message.mentions_object)
        .collect();
    if selected.is_empty() {
        selected = capture.messages.iter().collect();
    }
    if selected.len() > SHOWN_MAX {
        let spans: Vec<(u64, u64)> = row.core.iter().map(CoreRow::span_ns).collect();
        selected = share_equally(&selected, &spans);
    }
    selected.sort_by_key(|message| message.at_ns);
    selected
}

/// Assigns messages to the operations round-robin, each operation taking its nearest remaining message.
/// Messages during the operation come first (latest first, because they led to the response), then messages
/// before and after it.
fn share_equally<'a>(messages: &[&'a Message], spans: &[(u64, u64)]) -> Vec<&'a Message> {
    let by_distance = |(start_ns, end_ns): &(u64, u64)| {
        let (start_ns, end_ns) = (*start_ns, *end_ns);
        let mut indices: Vec<usize> = (0..messages.len()).collect();
        indices.sort_by_key(|index| {
            let at_ns = messages[*index].at_ns;
            let outside_ns = start_ns.saturating_sub(at_ns).max(at_ns.saturating_sub(end_ns));
            (outside_ns, at_ns.abs_diff(end_ns))
        });
        indices.into_iter()
    };
    let mut queues: Vec<_> = spans.iter().map(by_distance).collect();
    let mut is_taken = vec![false; messages.len()];
    let mut taken = 0;
    let operations = queues.len();
    for operation in (0..operations).cycle() {
        let Some(index) = queues[operation].find(|index| !is_taken[*index]) else {
            break;
        };
        is_taken[index] = true;
        taken += 1;
        if taken == SHOWN_MAX {
            break;
        }
    }
    let selected = messages.iter().zip(is_taken).filter(|(_, is_taken)| *is_taken);
    selected.map(|(message, _)| *message).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::net::Ipv4Addr;

    fn message(at_ns: u64) -> Message {
        Message {
            at_ns,
            delay_ns: 0,
            from: Ipv4Addr::new(10, 0, 0, 1),
            to: Ipv4Addr::new(10, 0, 0, 2),
            bytes: 1,
            excerpt: String::new(),
            faults: String::new(),
            is_dropped: false,
            mentions_object: true,
            has_noun: true,
        }
    }

    #[test]
    fn an_operation_with_many_messages_leaves_space_for_the_others() {
        // A thousand messages during the first operation, ten during the second.
        let messages: Vec<Message> = (0..1_000).chain(5_000..5_010).map(message).collect();
        let all: Vec<&Message> = messages.iter().collect();
        let selected = share_equally(&all, &[(0, 999), (4_990, 5_009)]);
        assert_eq!(selected.len(), SHOWN_MAX);
        let of_second = selected.iter().filter(|message| message.at_ns >= 5_000);
        assert_eq!(of_second.count(), 10);
        assert!(
            selected.iter().any(|message| message.at_ns == 999),
            "the message before the response"
        );
    }

    #[test]
    fn fewer_messages_than_the_maximum_are_all_selected_once() {
        let messages: Vec<Message> = (0..50).map(message).collect();
        let all: Vec<&Message> = messages.iter().collect();
        assert_eq!(share_equally(&all, &[(0, 9), (20, 30)]).len(), 50);
        assert!(share_equally(&all, &[]).is_empty());
    }
}
