//! The comments on a captured packet, which say how network rules affected it: one in prose, and one
//! machine-readable note.

use serde::Deserialize;

/// Marks the comment that holds a note: `harness:{"dropped":true,"delay_ns":12500000}`.
const NOTE_PREFIX: &str = "harness:";

pub struct PacketComments {
    /// The effects of the rules, in prose. Empty if no rule touched the packet.
    pub prose: String,
    /// The same effects in machine-readable form.
    pub note: PacketNote,
}

/// The combined effect of all rules on a packet.
#[derive(Debug, PartialEq, Eq, Deserialize)]
pub struct PacketNote {
    pub dropped: bool,
    /// The sum of all delays.
    pub delay_ns: u64,
}

impl PacketComments {
    /// Separates the prose from the note. For packets without a note, falls back to [`note_from_v1_prose`].
    pub fn new(comments: impl Iterator<Item = String>) -> PacketComments {
        let mut prose = None;
        let mut note = None;
        for comment in comments {
            match comment.strip_prefix(NOTE_PREFIX) {
                Some(json) => note = note.or(serde_json::from_str(json).ok()),
                None => prose = prose.or(Some(comment)),
            }
        }
        let prose = prose.unwrap_or_default();
        PacketComments {
            note: note.unwrap_or_else(|| note_from_v1_prose(&prose)),
            prose,
        }
    }
}

/// Parses the prose in captures of format version 1, which have no notes: `delayed 12.5ms by rule 3; dropped
/// by rule 4`.
fn note_from_v1_prose(prose: &str) -> PacketNote {
    let delays = prose
        .split("; ")
        .filter_map(|action| action.strip_prefix("delayed ")?.split(' ').next())
        .filter_map(duration_ns);
    PacketNote {
        dropped: prose.contains("dropped"),
        delay_ns: delays.fold(0, u64::saturating_add),
    }
}

/// Parses the debug format of a [`std::time::Duration`]: `1.5s`, `12ms`, `30µs`, `7ns`.
fn duration_ns(text: &str) -> Option<u64> {
    let units = [("ns", 1.0), ("µs", 1e3), ("ms", 1e6), ("s", 1e9)];
    let (number, scale) = units
        .iter()
        .find_map(|(unit, scale)| Some((text.strip_suffix(unit)?, scale)))?;
    let number: f64 = number.parse().ok()?;
    Some((number * scale) as u64)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(comments: &[&str]) -> (String, bool, u64) {
        let comments = PacketComments::new(comments.iter().map(ToString::to_string));
        (comments.prose, comments.note.dropped, comments.note.delay_ns)
    }

    #[test]
    fn the_note_takes_precedence_over_the_prose() {
        let prose = "delayed 1s by rule 3";
        let note = r#"harness:{"dropped":false,"delay_ns":12500000}"#;
        let expected = (prose.to_owned(), false, 12_500_000);
        assert_eq!(read(&[prose, note]), expected);
        assert_eq!(read(&[note, prose]), expected);
        assert_eq!(read(&[]), (String::new(), false, 0));
    }

    #[test]
    fn captures_of_version_1_have_prose_only() {
        let delay_ns = |prose| note_from_v1_prose(prose).delay_ns;
        assert_eq!(delay_ns(""), 0);
        assert_eq!(
            delay_ns("delayed 12.5ms by rule 3; delayed 2s by rule 4"),
            2_012_500_000
        );
        assert_eq!(delay_ns("delayed 30µs by rule 3"), 30_000);
        assert_eq!(delay_ns("delayed forever by rule 3"), 0);
        assert_eq!(
            read(&["dropped by rule 2"]),
            ("dropped by rule 2".to_owned(), true, 0)
        );
    }
}
