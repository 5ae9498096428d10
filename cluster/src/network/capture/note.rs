//! The machine-readable comment of a captured packet. It accompanies the prose comment, which is meant for
//! people who use Wireshark.

use super::super::counters::{Action, ActionRecord};
use serde::{Deserialize, Serialize};

/// Marks the comments that hold a note.
const PREFIX: &str = "harness:";

/// A summary of the actions of all rules on a captured packet.
///
/// It is stored as a one-line packet comment: `harness:{"dropped":true,"delay_ns":12500000}`. Packets that no
/// rule touched have no note.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct PacketNote {
    /// Whether a rule dropped the packet.
    pub dropped: bool,
    /// Sum of all delays by rules, in nanoseconds.
    pub delay_ns: u64,
}

impl PacketNote {
    /// Sums up the actions of rules on a packet. `None` when there were none.
    pub(super) fn from_actions(actions: &[ActionRecord]) -> Option<PacketNote> {
        if actions.is_empty() {
            return None;
        }
        let mut note = PacketNote {
            dropped: false,
            delay_ns: 0,
        };
        for record in actions {
            match record.action {
                Action::Dropped | Action::Overflowed | Action::Reset => note.dropped = true,
                Action::Delayed(time) => {
                    let delay_ns = u64::try_from(time.as_nanos()).unwrap_or(u64::MAX);
                    note.delay_ns = note.delay_ns.saturating_add(delay_ns);
                }
                Action::Duplicated
                | Action::Reordered
                | Action::Corrupted
                | Action::Held
                | Action::Forged => {}
            }
        }
        Some(note)
    }

    /// The comment that holds this note.
    pub fn comment(&self) -> String {
        let json = serde_json::to_string(self).expect("a bool and a number can be written as JSON");
        format!("{PREFIX}{json}")
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Duration;

    /// Parses a note from a comment. Returns `None` for other comments.
    fn from_comment(comment: &str) -> Option<PacketNote> {
        serde_json::from_str(comment.strip_prefix(PREFIX)?).ok()
    }

    fn note(actions: &[Action]) -> Option<PacketNote> {
        let actions: Vec<_> = actions
            .iter()
            .map(|&action| ActionRecord { action, rule: 3 })
            .collect();
        PacketNote::from_actions(&actions)
    }

    #[test]
    fn a_note_survives_the_round_trip_through_a_comment() {
        let note = PacketNote {
            dropped: true,
            delay_ns: 12_500_000,
        };
        let comment = note.comment();
        assert_eq!(comment, r#"harness:{"dropped":true,"delay_ns":12500000}"#);
        assert_eq!(from_comment(&comment), Some(note));
    }

    #[test]
    fn other_comments_hold_no_note() {
        for comment in [
            "",
            "dropped by rule 2",
            "harness:",
            "harness:{}",
            "{\"dropped\":true}",
        ] {
            assert_eq!(from_comment(comment), None, "{comment}");
        }
    }

    #[test]
    fn a_note_sums_up_the_actions_of_all_rules() {
        assert_eq!(note(&[]), None);
        let delays = [
            Action::Delayed(Duration::from_micros(12_500)),
            Action::Held,
            Action::Delayed(Duration::from_secs(1)),
        ];
        let delayed = PacketNote {
            dropped: false,
            delay_ns: 1_012_500_000,
        };
        assert_eq!(note(&delays), Some(delayed));
        for action in [Action::Dropped, Action::Overflowed, Action::Reset] {
            assert!(note(&[action]).unwrap().dropped, "{action:?}");
        }
    }
}
