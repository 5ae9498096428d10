//! The short form of each message: its text, compact JSON, the numbers or names in a binary message, or its size.
//!
//! JSON is shortened in stages, and only while some label is too long. All messages get the same stages, so
//! that their labels can be compared.
//!
//! 1. Fields without information are left out: addresses that the arrow shows, message numbers, and fields that
//!    always have the same value. So is an object that only wraps the content.
//! 2. Innermost objects lose their field names: `ballot=(2,n1)`.
//! 3. Fields that are null, empty or 0 are left out.

use super::binary::{self, ByteOrder};
use super::json::{Json, is_type_field};
use super::values::one_line;
use history::text::{counted, visible};
use std::collections::{BTreeMap, BTreeSet};
use steps::{Message, Trace};

/// Labels up to this length are not shortened.
const SHORT_CHARS: usize = 44;
const SENDER_FIELDS: [&str; 4] = ["from", "src", "source", "sender"];
const RECEIVER_FIELDS: [&str; 4] = ["to", "dest", "dst", "receiver"];
/// Maelstrom's message numbers.
const NUMBER_FIELDS: [&str; 2] = ["msg_id", "in_reply_to"];
/// Parts of the names of fields that stay even if they never change: one ballot in all messages can be the bug.
const BALLOT_WORDS: [&str; 8] = [
    "ballot", "round", "term", "epoch", "view", "propos", "promis", "accept",
];

pub struct Labels {
    /// The label of each message, printable and of any length.
    pub texts: Vec<String>,
    /// Descriptions of the fields that were left out.
    omitted: Vec<String>,
    /// The byte order, if binary messages are shown as numbers.
    pub byte_order: Option<ByteOrder>,
}

/// A message that ends with JSON. The text before the JSON can be a command, or the path of an HTTP request.
struct Parsed<'a> {
    index: usize,
    message: &'a Message,
    prefix: &'a str,
    documents: Vec<Json>,
}

impl Parsed<'_> {
    fn new((index, message): (usize, &Message)) -> Option<Parsed<'_>> {
        let text = message.text.as_deref()?;
        let split = |start: usize| Some((&text[..start], Json::parse_all(&text[start..])?));
        let (prefix, documents) = split(text.find(['{', '['])?).or_else(|| split(text.find('{')?))?;
        Some(Parsed {
            index,
            message,
            prefix,
            documents,
        })
    }

    fn label(&self, as_tuples: bool) -> String {
        let documents: Vec<String> = self
            .documents
            .iter()
            .map(|json| json.compact(as_tuples))
            .collect();
        one_line(&format!("{}{}", self.prefix, documents.join("\n")))
    }
}

impl Labels {
    pub fn new(trace: &Trace) -> Labels {
        Labels::within(trace, SHORT_CHARS)
    }

    /// Leaves out nothing while no label is longer than `chars_max`.
    fn within(trace: &Trace, chars_max: usize) -> Labels {
        let mut parsed: Vec<Parsed> = trace
            .messages
            .iter()
            .enumerate()
            .filter_map(Parsed::new)
            .collect();
        let are_long = |parsed: &[Parsed], as_tuples| {
            parsed
                .iter()
                .any(|it| it.label(as_tuples).chars().count() > chars_max)
        };
        let mut omitted = Vec::new();
        if are_long(&parsed, false) {
            let fields = uninformative_fields(trace, &parsed);
            documents(&mut parsed).for_each(|json| json.remove(&|name, _| fields.contains_key(name)));
            omitted.extend(fields.into_values());
            while remove_wrapper(&mut parsed) {}
        }
        let as_tuples = are_long(&parsed, false);
        if are_long(&parsed, as_tuples) && documents(&mut parsed).map(remove_empty).sum::<usize>() > 0 {
            omitted.push("fields that are null, empty or 0".to_owned());
        }
        let byte_order = binary::byte_order(&trace.messages);
        let plain = |message: &Message| match message.text.as_deref().map(one_line) {
            Some(text) if !text.is_empty() => text,
            _ => byte_order
                .and_then(|order| binary::label(message, order))
                .unwrap_or_else(|| {
                    let parts = [binary::names(message).join(" "), counted(message.bytes, "byte")];
                    parts.join(", ").trim_start_matches(", ").to_owned()
                }),
        };
        let mut texts: Vec<String> = trace.messages.iter().map(plain).collect();
        for message in parsed {
            texts[message.index] = message.label(as_tuples);
        }
        Labels {
            texts,
            omitted,
            byte_order,
        }
    }

    /// Sentences that say how the labels differ from the messages.
    pub fn notes(&self) -> Vec<String> {
        let fields = visible(&self.omitted.join(", "), 200);
        let omitted = (!fields.is_empty()).then(|| format!("Left out of the messages: {fields}."));
        let numbers =
            |order: ByteOrder| format!("Binary messages are shown as 32-bit {} numbers.", order.name());
        omitted.into_iter().chain(self.byte_order.map(numbers)).collect()
    }
}

/// The label of each message, with all its fields.
pub fn whole_labels(messages: Vec<Message>) -> Vec<String> {
    let trace = Trace {
        messages,
        ..Trace::default()
    };
    Labels::within(&trace, usize::MAX).texts
}

fn documents<'a>(parsed: &'a mut [Parsed]) -> impl Iterator<Item = &'a mut Json> {
    parsed.iter_mut().flat_map(|message| &mut message.documents)
}

/// The different documents, so that a broadcast counts once.
fn distinct<'a>(parsed: &'a [Parsed]) -> BTreeSet<&'a Json> {
    parsed.iter().flat_map(|message| &message.documents).collect()
}

/// The fields that carry no information, by name, each with its description.
fn uninformative_fields(trace: &Trace, parsed: &[Parsed]) -> BTreeMap<String, String> {
    let mut uses: BTreeMap<&str, Vec<(&Message, &str)>> = BTreeMap::new();
    for it in parsed {
        for (name, value) in it.documents.iter().flat_map(Json::scalars) {
            uses.entry(name).or_default().push((it.message, value));
        }
    }
    let arguments = trace.calls.iter().filter_map(|call| call.argument);
    let arguments = arguments.map(|value| value.to_string());
    let proposed: BTreeSet<String> = arguments.chain(trace.values.values().cloned()).collect();
    let mut fields = BTreeMap::new();
    for (name, uses) in uses {
        let depends_only_on = |node: fn(&Message) -> usize| {
            let mut values = BTreeMap::new();
            uses.iter()
                .all(|(message, value)| values.entry(node(message)).or_insert(value) == &value)
        };
        let (lower, value) = (name.to_lowercase(), uses[0].1);
        let is_among = |names: &[&str]| names.contains(&lower.as_str());
        let is_ballot = lower == "n" || BALLOT_WORDS.iter().any(|word| lower.contains(word));
        let is_essential = is_ballot || is_type_field(name) || proposed.contains(value);
        if is_among(&NUMBER_FIELDS)
            || is_among(&SENDER_FIELDS) && depends_only_on(|message| message.from)
            || is_among(&RECEIVER_FIELDS) && depends_only_on(|message| message.to)
        {
            fields.insert(name.to_owned(), visible(name, 30));
        } else if !is_essential && uses.len() * 2 > parsed.len().max(2) && depends_only_on(|_| 0) {
            let description = format!("{} (always {})", visible(name, 30), visible(value, 20));
            fields.insert(name.to_owned(), description);
        }
    }
    fields
}

/// Removes an object that wraps most messages, such as Maelstrom's `body`. The name of the kind of a message
/// looks the same, but its contents all have one shape. Returns whether there was a wrapper.
fn remove_wrapper(parsed: &mut [Parsed]) -> bool {
    let all = distinct(parsed);
    let mut contents: BTreeMap<&str, Vec<&Json>> = BTreeMap::new();
    for (name, inner) in all.iter().filter_map(|json| json.only_field()) {
        contents.entry(name).or_default().push(inner);
    }
    let shape = |json: &Json| {
        let mut shape = json.clone();
        shape.remove(&|name, _| !is_type_field(name));
        shape
    };
    let wrapper = contents.into_iter().find(|(_, inner)| {
        inner.len() * 2 > all.len() && inner.iter().any(|json| shape(json) != shape(inner[0]))
    });
    let Some(wrapper) = wrapper.map(|(name, _)| name.to_owned()) else {
        return false;
    };
    for json in documents(parsed) {
        if let Some((_, inner)) = json.only_field().filter(|(name, _)| *name == wrapper) {
            *json = inner.clone();
        }
    }
    true
}

/// Removes the empty fields of a message, and returns their number. Nested objects stay whole, because a tuple
/// with a missing part would be misread.
fn remove_empty(json: &mut Json) -> usize {
    let Json::Object(fields) = json else { return 0 };
    let is_empty =
        |json: &Json| matches!(json, Json::Scalar(text) if ["null", "\"\"", "0"].contains(&text.as_str()));
    let before = fields.len();
    fields.retain(|(_, value)| !is_empty(value));
    before - fields.len()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The labels of messages that alternate between two nodes, and the note.
    fn labels(texts: &[&str]) -> (Vec<String>, String) {
        let message = |(index, text): (usize, &&str)| Message {
            from: index % 2,
            to: 1 - index % 2,
            text: Some((*text).to_owned()),
            hex: None,
            bytes: text.len(),
            connection: None,
            sent: 0,
            copy_of: None,
            fate: steps::Fate::Held,
        };
        let labels = Labels::new(&Trace {
            messages: texts.iter().enumerate().map(message).collect(),
            ..Trace::default()
        });
        let note = labels.notes().join(" ");
        (labels.texts, note)
    }

    #[test]
    fn a_binary_message_is_labelled_with_its_names_and_size() {
        let message = |hex: &str| Message {
            from: 0,
            to: 1,
            text: None,
            hex: Some(hex.to_owned()),
            bytes: hex.len() / 2,
            connection: None,
            sent: 0,
            copy_of: None,
            fate: steps::Fate::Held,
        };
        let labels = Labels::new(&Trace {
            messages: ["ff0950782e416363657074011b041b41726773", "0841420c10"]
                .map(message)
                .into(),
            ..Trace::default()
        });
        assert_eq!(labels.texts, ["Px.Accept Args, 19 bytes", "5 bytes"]);
    }

    #[test]
    fn short_messages_lose_only_punctuation() {
        let (texts, note) = labels(&[
            "ACCEPT  12 135\r\n",
            "{\"n\":12,\"type\":\"prepare\",\"key\":7}\n{\"key\":7,\"note\":\"a b\"}\n",
            "/accept {\"key\":7,\"v\":[1,null]}",
            "Promise{n=1}",
            "\n",
        ]);
        let two = "prepare n=12 key=7 ¶ key=7 note=\"a b\"";
        assert_eq!(
            texts,
            [
                "ACCEPT 12 135",
                two,
                "/accept key=7 v=[1,null]",
                "Promise{n=1}",
                "1 byte"
            ]
        );
        assert_eq!(note, "");
    }

    #[test]
    fn envelopes_and_constant_fields_are_left_out_but_a_constant_ballot_stays() {
        let (texts, note) = labels(&[
            r#"{"src":"n1","dest":"n2","body":{"type":"prepare","key":7,"ballot":10,"msg_id":1}}"#,
            r#"{"src":"n2","dest":"n1","body":{"type":"promise","key":7,"ballot":10,"vote":null,"in_reply_to":1}}"#,
            r#"{"src":"n1","dest":"n2","body":{"type":"accept","key":7,"ballot":10,"v":135,"msg_id":2}}"#,
        ]);
        assert_eq!(
            texts,
            [
                "prepare ballot=10",
                "promise ballot=10 vote=null",
                "accept ballot=10 v=135"
            ]
        );
        assert_eq!(
            note,
            "Left out of the messages: dest, in_reply_to, key (always 7), msg_id, src."
        );
    }

    #[test]
    fn nested_ballots_become_tuples() {
        let (texts, _) = labels(&[
            r#"{"about":{"decree":"1","message":{"prepare":{"ballot":{"round":1,"node":"n1","start":1}}}}}"#,
            r#"{"about":{"decree":"1","message":{"refused":{"ballot":{"round":1,"node":"n1","start":1},"promised":{"round":2,"node":"n3","start":1}}}}}"#,
        ]);
        assert_eq!(
            texts,
            ["prepare ballot=(1,n1)", "refused ballot=(1,n1) promised=(2,n3)"]
        );
    }

    #[test]
    fn unused_fields_of_a_struct_are_left_out_and_a_forwarded_sender_stays() {
        let (texts, note) = labels(&[
            r#"{"Type":"prepare","From":1,"Ballot":11,"AcceptedBallot":0,"Value":0,"Ok":false}"#,
            r#"{"Type":"promise","From":2,"Ballot":11,"AcceptedBallot":0,"Value":0,"Ok":true}"#,
            r#"{"Type":"accept","From":3,"Ballot":11,"AcceptedBallot":0,"Value":135,"Ok":false}"#,
        ]);
        assert_eq!(texts[2], "accept From=3 Ballot=11 Value=135 Ok=false");
        assert_eq!(
            note,
            "Left out of the messages: fields that are null, empty or 0."
        );
    }
}
