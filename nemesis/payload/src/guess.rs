//! Guesses the format of binary content from all messages of a system.

use super::protobuf;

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
    let (format, texts) = protobuf_texts(messages)
        .map(|texts| ("protobuf", texts))
        .or_else(|| Some(("32-bit big-endian numbers", words(messages, i32::from_be_bytes)?)))
        .or_else(|| {
            Some((
                "32-bit little-endian numbers",
                words(messages, i32::from_le_bytes)?,
            ))
        })?;
    (!messages.is_empty()).then_some(Guess { format, texts })
}

/// The text of each message, with a line for each frame. `None` unless all messages are protobuf with the same framing.
pub fn protobuf_texts(messages: &[Vec<u8>]) -> Option<Vec<String>> {
    fn lines(frames: Vec<&[u8]>) -> Option<String> {
        let texts = frames
            .into_iter()
            .map(|it| Some(protobuf::message(it)?.to_string()));
        Some(texts.collect::<Option<Vec<_>>>()?.join("\n"))
    }
    type Reader = fn(&[u8]) -> Option<String>;
    let readers: [Reader; 3] = [
        |bytes| lines(vec![bytes]),
        |bytes| super::framings(bytes).find_map(lines),
        |bytes| lines(protobuf::delimited(bytes)?),
    ];
    let read_all = |read: fn(&[u8]) -> Option<String>| messages.iter().map(|bytes| read(bytes)).collect();
    readers.into_iter().find_map(read_all)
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
