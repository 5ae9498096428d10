//! Guesses the format of binary content from all messages of a system.

use super::protobuf;
use super::value::Value;

/// A reading that fits all binary messages of a system.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Guess {
    /// The format, as it follows the words "shown as".
    pub format: &'static str,
    /// The text of each message.
    pub texts: Vec<String>,
}

/// Tries the formats without a header on whole messages. One message says little, so a format has to fit all.
pub fn guess(messages: &[Vec<u8>]) -> Option<Guess> {
    let inflated = |bytes: &Vec<u8>| match super::compressed_frames(bytes)?[..] {
        [frame] => super::inflate::whole(frame),
        _ => None,
    };
    let inflated: Option<Vec<_>> = messages.iter().map(inflated).collect();
    let messages = inflated.as_deref().unwrap_or(messages);
    let framed = |bytes: &[u8]| {
        let mut single = super::framings(bytes).filter(|frames| frames.len() == 1);
        single.find_map(|frames| protobuf::message(frames[0]))
    };
    let as_protobuf = |read: &dyn Fn(&[u8]) -> Option<Value>| {
        let texts = messages.iter().map(|bytes| Some(read(bytes)?.to_string()));
        Some(("protobuf", texts.collect::<Option<_>>()?))
    };
    let (format, texts) = as_protobuf(&protobuf::message)
        .or_else(|| as_protobuf(&framed))
        .or_else(|| as_protobuf(&protobuf::delimited))
        .or_else(|| Some(("32-bit big-endian numbers", words(messages, i32::from_be_bytes)?)))
        .or_else(|| {
            Some((
                "32-bit little-endian numbers",
                words(messages, i32::from_le_bytes)?,
            ))
        })?;
    (!messages.is_empty()).then_some(Guess { format, texts })
}

/// Whether a number is plausible as a kind of message, a node, a ballot or a value.
pub(super) fn is_small(word: i32) -> bool {
    word.unsigned_abs() < 1 << 16
}

/// Structs of integers: `[3 2 12 249]`. `None` unless two thirds of the words other than 0 are small.
fn words(messages: &[Vec<u8>], word: fn([u8; 4]) -> i32) -> Option<Vec<String>> {
    let (mut texts, mut small, mut large) = (Vec::new(), 0, 0);
    for message in messages {
        let (words, []) = message.as_chunks() else {
            return None;
        };
        let words = words.iter().copied().map(word);
        small += words.clone().filter(|word| *word != 0 && is_small(*word)).count();
        large += words.clone().filter(|word| !is_small(*word)).count();
        let words: Vec<String> = words.map(|word| word.to_string()).collect();
        texts.push(format!("[{}]", words.join(" ")));
    }
    (small > 0 && small >= 2 * large).then_some(texts)
}
