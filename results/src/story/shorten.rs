//! Fits a label of any format into its place, without hiding a field that changes.
//!
//! While the label is too long, `…` replaces these parts, in this order:
//!
//! 1. the middle of a long value,
//! 2. a field that is the same in all messages of its kind,
//! 3. the middle entries of a list.
//!
//! Ballots, `false` and the coloured values always stay. A label that is still too long takes several lines.

mod fields;
#[cfg(test)]
mod tests;

use fields::{Field, Structure};
use regex::Regex;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::LazyLock;

/// Parts of the names of fields that stay even if they never change: one ballot in all messages can be the bug.
const BALLOT_WORDS: [&str; 8] = [
    "ballot", "round", "term", "epoch", "view", "propos", "promis", "accept",
];
/// The bytes that a long value keeps at each end.
const VALUE_END_BYTES: usize = 10;
/// A list of simple items up to this length may be the arguments of a call, so it stays whole.
const ARGUMENTS_MAX: usize = 16;

/// Matches a string in quotes, or a word.
static VALUE: LazyLock<Regex> =
    LazyLock::new(|| Regex::new(r#""(?:[^"\\]|\\.)*"|[\w+/-]+"#).expect("the pattern is valid"));

/// A part of a label, and its replacement.
type Cut = (Range<usize>, String);

/// For each kind of message, the fields that never change.
#[derive(Default)]
pub struct Constants(BTreeMap<String, BTreeSet<String>>);

impl Constants {
    pub fn new(labels: &[String]) -> Constants {
        let mut kinds: BTreeMap<&str, Vec<Vec<Field>>> = BTreeMap::new();
        for label in BTreeSet::from_iter(labels) {
            kinds
                .entry(kind(label))
                .or_default()
                .push(Structure::of(label).fields);
        }
        let of_all_kinds = unchanging(kinds.values().flatten(), 2);
        let constants = kinds.iter().map(|(kind, labels)| {
            // A single label of its kind is compared with the other kinds, by the names of its fields.
            let texts = match &labels[..] {
                [only] => {
                    let named = only
                        .iter()
                        .filter(|it| it.name().is_some() && of_all_kinds.contains(it.text));
                    named.map(|field| field.text).collect()
                }
                _ => unchanging(labels.iter(), labels.len()),
            };
            (kind.to_string(), texts.into_iter().map(str::to_owned).collect())
        });
        Constants(constants.collect())
    }

    /// `has_value` says whether a text has a coloured value.
    pub fn shorten(&self, label: &str, chars_max: usize, has_value: &dyn Fn(&str) -> bool) -> String {
        if label.chars().count() <= chars_max {
            return label.to_owned();
        }
        let structure = Structure::of(label);
        let kind = kind(label);
        let is_needless = |field: &&Field| {
            self.0
                .get(kind)
                .is_some_and(|constants| constants.contains(field.text))
                && field.start > kind.len()
                && !is_ballot(field.name().unwrap_or(field.text))
                && !field.text.to_lowercase().ends_with("false")
                && field.text != "¶"
        };
        let constants = structure
            .fields
            .iter()
            .rev()
            .filter(is_needless)
            .map(Field::range);
        let plain = long_values(label)
            .filter(|range| range.start > kind.len() || !label.contains(' '))
            .chain(constants);
        let plain = plain
            .filter(|range| !has_value(&label[range.clone()]))
            .map(|range| (range, "…".to_owned()));
        let entries = structure
            .groups
            .iter()
            .flat_map(|items| middle_entries(items, has_value));
        let mut cuts = Vec::new();
        let mut text = label.to_owned();
        for cut in plain
            .chain(entries)
            .filter(|(range, mark)| range.len() > mark.len())
        {
            cuts.push(cut);
            text = apply(label, &mut cuts);
            if text.chars().count() <= chars_max {
                break;
            }
        }
        text
    }
}

pub fn is_ballot(field: &str) -> bool {
    let lower = field.to_lowercase();
    lower == "n" || BALLOT_WORDS.iter().any(|word| lower.contains(word))
}

/// The start of a label that tells its kind: `PREPARE`, `AppendEntries reply`, or the name of its first field.
fn kind(label: &str) -> &str {
    let end = label
        .find([' ', '=', ':', '|', ',', '(', '{', '?'])
        .unwrap_or(label.len());
    let is_reply = label[end..].starts_with(" reply ");
    &label[..end + if is_reply { " reply".len() } else { 0 }]
}

/// The fields that at least `labels_min` labels have, and whose name or position never has another value.
fn unchanging<'a, 'l: 'a>(
    labels: impl Iterator<Item = &'a Vec<Field<'l>>>,
    labels_min: usize,
) -> BTreeSet<&'l str> {
    let mut places: BTreeMap<_, (BTreeSet<&str>, BTreeSet<usize>)> = BTreeMap::new();
    for (label, fields) in labels.enumerate() {
        for (position, field) in fields.iter().enumerate() {
            let (texts, users) = places.entry(field.name().ok_or(position)).or_default();
            texts.insert(field.text);
            users.insert(label);
        }
    }
    let mut constant = BTreeSet::new();
    let mut changing = BTreeSet::new();
    for (texts, users) in places.into_values() {
        if texts.len() == 1 && users.len() >= labels_min {
            constant.extend(texts);
        } else {
            changing.extend(texts);
        }
    }
    &constant - &changing
}

/// The middle part of each long value. Long names are not values, and a string may contain nested fields.
fn long_values(label: &str) -> impl Iterator<Item = Range<usize>> {
    let is_long = |text: &str| match text.len() {
        ..32 => false,
        32..48 => !text.starts_with(['"', '/']) && text.contains(|c: char| c.is_ascii_digit()),
        48..200 => !text.contains(['=', ':']),
        _ => true,
    };
    VALUE
        .find_iter(label)
        .filter(move |value| is_long(value.as_str()))
        .map(|value| {
            label.floor_char_boundary(value.start() + VALUE_END_BYTES)
                ..label.floor_char_boundary(value.end() - VALUE_END_BYTES)
        })
}

/// The runs of items between the first and the last item, if the items are the entries of a list or a map.
fn middle_entries(items: &[Field], has_value: &dyn Fn(&str) -> bool) -> Vec<Cut> {
    let are_enclosed = |end| {
        items
            .iter()
            .all(|item| item.name().is_none() && item.text.ends_with(end))
    };
    let has_entries = ['}', ')', ']', '"', '\''].into_iter().any(are_enclosed)
        || items.len() > ARGUMENTS_MAX && items.iter().all(Field::may_be_entry);
    match items {
        [_, middle @ .., _] if has_entries => {
            let cut = |run: &[Field]| {
                Some((
                    run.first()?.start..run.last()?.range().end,
                    format!("…{} more…", run.len()),
                ))
            };
            middle
                .split(|item| has_value(item.text))
                .filter_map(cut)
                .collect()
        }
        _ => Vec::new(),
    }
}

/// Neighbouring cuts share one mark, and a cut inside another cut has none.
fn apply(label: &str, cuts: &mut [Cut]) -> String {
    cuts.sort_by_key(|(range, _)| (range.start, usize::MAX - range.end));
    let mut text = String::new();
    let mut position = 0;
    for (range, mark) in cuts.iter() {
        if let Some(kept) = label.get(position..range.start)
            && !(text.ends_with(mark) && kept.chars().all(fields::is_separator))
        {
            text.extend([kept, mark]);
        }
        position = position.max(range.end);
    }
    text + &label[position..]
}
