//! All strings and keys of a TOML document, for the checks that precede deserialization.

use toml::Spanned;
use toml::de::{DeTable, DeValue};

/// A string, or a key of a table.
pub(crate) struct Text<'a> {
    /// The position in the descriptor, in bytes.
    pub offset: usize,
    /// The keys that lead to the string, or to the table of the key. Lists add nothing to a path.
    pub path: Vec<&'a str>,
    pub text: &'a str,
    pub is_key: bool,
}

/// The texts of a table, in the order of their positions.
pub(crate) fn of_table<'a>(table: &'a DeTable<'_>) -> Vec<Text<'a>> {
    let values = table.iter();
    collect(
        values
            .map(|(key, it)| (vec![key.get_ref().as_ref()], it))
            .collect(),
    )
}

/// The texts of a value, with paths that begin below it.
pub(crate) fn of_value<'a>(value: &'a Spanned<DeValue<'_>>) -> Vec<Text<'a>> {
    collect(vec![(Vec::new(), value)])
}

fn collect<'a>(mut values: Vec<(Vec<&'a str>, &'a Spanned<DeValue<'_>>)>) -> Vec<Text<'a>> {
    let mut texts = Vec::new();
    while let Some((path, value)) = values.pop() {
        match value.get_ref() {
            DeValue::String(text) => texts.push(Text {
                offset: value.span().start,
                path,
                text: text.as_ref(),
                is_key: false,
            }),
            DeValue::Array(elements) => values.extend(elements.iter().map(|it| (path.clone(), it))),
            DeValue::Table(table) => {
                for (key, value) in table.iter() {
                    let text: &str = key.get_ref();
                    values.push(([&path[..], &[text]].concat(), value));
                    texts.push(Text {
                        offset: key.span().start,
                        path: path.clone(),
                        text,
                        is_key: true,
                    });
                }
            }
            _ => {}
        }
    }
    texts.sort_by(|a, b| (a.offset, &a.path).cmp(&(b.offset, &b.path)));
    texts
}
