//! Shows binary messages as numbers, if they look like structs of integers: `[3 2 12 249]`.
//!
//! Formats such as gob and pickle have names between their bytes, which say what a message is.

use steps::Message;

/// A word with at most this magnitude counts as a plausible kind, node number, ballot or value.
const SMALL_MAX: u32 = 1 << 16;
/// The fewest characters of a name. Shorter runs of letters are often numbers.
const NAME_CHARS_MIN: usize = 4;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ByteOrder {
    Big,
    Little,
}

impl ByteOrder {
    pub fn name(self) -> &'static str {
        match self {
            ByteOrder::Big => "big-endian",
            ByteOrder::Little => "little-endian",
        }
    }
}

/// The byte order in which most words are small. `None` unless all binary messages consist of 32-bit words, and
/// two thirds of the words other than 0 are small.
pub fn byte_order(messages: &[Message]) -> Option<ByteOrder> {
    let is_plausible = |order: &ByteOrder| {
        let binary = messages.iter().filter(|message| message.hex.is_some());
        let all: Option<Vec<Vec<i32>>> = binary.map(|message| words(message, *order)).collect();
        let mut all = all.unwrap_or_default().concat();
        all.retain(|word| *word != 0);
        let small = all.iter().filter(|word| word.unsigned_abs() < SMALL_MAX);
        !all.is_empty() && small.count() * 3 >= all.len() * 2
    };
    [ByteOrder::Big, ByteOrder::Little].into_iter().find(is_plausible)
}

/// `None` if the message is not binary.
pub fn label(message: &Message, order: ByteOrder) -> Option<String> {
    let words: Vec<String> = words(message, order)?.iter().map(i32::to_string).collect();
    Some(format!("[{}]", words.join(" ")))
}

/// The names in a binary message, in their order.
pub fn names(message: &Message) -> Vec<String> {
    let text: String = bytes(message).map(char::from).collect();
    let runs = text.split(|char: char| !char.is_ascii_alphanumeric() && !"._".contains(char));
    runs.filter(|run| run.len() >= NAME_CHARS_MIN)
        .map(str::to_owned)
        .collect()
}

/// The bytes that the trace has of a binary message.
fn bytes(message: &Message) -> impl Iterator<Item = u8> {
    let hex = message.hex.as_deref().unwrap_or_default();
    (0..)
        .step_by(2)
        .map_while(|start| u8::from_str_radix(hex.get(start..start + 2)?, 16).ok())
}

/// `None` unless the trace has the whole message, and its size is a multiple of 4.
fn words(message: &Message, order: ByteOrder) -> Option<Vec<i32>> {
    let bytes: Vec<u8> = bytes(message).collect();
    let (words, rest) = bytes.as_chunks();
    let word = |word: &[u8; 4]| match order {
        ByteOrder::Big => i32::from_be_bytes(*word),
        ByteOrder::Little => i32::from_le_bytes(*word),
    };
    let is_whole = message.hex.is_some() && bytes.len() == message.bytes && rest.is_empty();
    is_whole.then(|| words.iter().map(word).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The labels of messages, each with `missing` bytes that the trace has not kept.
    fn labels(contents: &[&str], missing: usize) -> Option<Vec<String>> {
        let message = |hex: &&str| Message {
            from: 0,
            to: 1,
            text: None,
            hex: Some((*hex).to_owned()),
            bytes: hex.len() / 2 + missing,
            connection: None,
            sent: 0,
            copy_of: None,
            fate: steps::Fate::Held,
        };
        let messages: Vec<Message> = contents.iter().map(message).collect();
        let order = byte_order(&messages)?;
        messages.iter().map(|message| label(message, order)).collect()
    }

    #[test]
    fn small_words_are_shown_in_either_byte_order() {
        for hex in [
            "00000003000000f9ffffffff00000000",
            "03000000f9000000ffffffff00000000",
        ] {
            assert_eq!(labels(&[hex], 0).unwrap(), ["[3 249 -1 0]"]);
        }
    }

    #[test]
    fn other_content_is_not_taken_for_numbers() {
        assert_eq!(labels(&["080c10f901180220"], 0), None);
        assert_eq!(labels(&["00000003", "0000000300"], 0), None);
        assert_eq!(labels(&["00000003"], 4), None);
        assert_eq!(labels(&["0000000é0000003"], 0), None);
    }
}
