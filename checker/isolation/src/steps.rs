//! Splits the text of a transaction, `[["append",1,5],["r",1,[2,5]]]`, into its steps without copying.
//!
//! The text is in the normal form of [`history::Values`]: valid JSON without white space between tokens.
//! Lists are skipped without parsing their elements, since they make up most of the bytes.

use crate::DataType;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Action {
    Read,
    /// Appends to a list, or writes a register.
    Write,
}

/// One read or write as it appears in the history. Key and value are JSON texts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct RawStep<'h> {
    pub action: Action,
    pub key: &'h str,
    pub value: &'h str,
}

/// An iterator over the steps of one transaction. It ends after the first error.
pub(crate) struct RawSteps<'h> {
    rest: &'h str,
    data: DataType,
}

const NOT_A_LIST: &str = "a transaction is a list of steps, such as [[\"append\", 1, 5], [\"r\", 1, null]] or [[\"w\", 1, 5], [\"r\", 1, null]]";
const UNKNOWN_ON_LISTS: &str = "a step on lists is [\"append\", key, element] or [\"r\", key, list]; for registers (\"w\"), use --model \
     rw-register";
const UNKNOWN_ON_REGISTERS: &str = "a step on registers is [\"w\", key, value] or [\"r\", key, value]; for lists (\"append\"), use --model \
     list-append";

impl<'h> RawSteps<'h> {
    /// Splits a transaction in normal JSON text.
    ///
    /// # Errors
    /// If the text is not a list.
    pub fn new(text: &'h str, data: DataType) -> Result<RawSteps<'h>, &'static str> {
        let inner = text.strip_prefix('[').and_then(|text| text.strip_suffix(']'));
        let rest = inner.ok_or(NOT_A_LIST)?;
        Ok(RawSteps { rest, data })
    }

    fn step(&mut self) -> Result<RawStep<'h>, &'static str> {
        let text = self.rest;
        let fields = || {
            let (name, rest) = value(text.strip_prefix('[')?)?;
            let (key, rest) = value(rest.strip_prefix(',')?)?;
            let (value, rest) = value(rest.strip_prefix(',')?)?;
            let rest = rest.strip_prefix(']')?;
            Some((name, key, value, rest.strip_prefix(',').unwrap_or(rest)))
        };
        let (name, key, value, rest) = fields().ok_or(NOT_A_LIST)?;
        let action = match (name, self.data) {
            ("\"r\"" | "\"read\"", _) => Action::Read,
            ("\"append\"", DataType::Lists) => Action::Write,
            ("\"w\"" | "\"write\"", DataType::Registers) => Action::Write,
            (_, DataType::Lists) => return Err(UNKNOWN_ON_LISTS),
            (_, DataType::Registers) => return Err(UNKNOWN_ON_REGISTERS),
        };
        self.rest = rest;
        Ok(RawStep { action, key, value })
    }
}

impl<'h> Iterator for RawSteps<'h> {
    type Item = Result<RawStep<'h>, &'static str>;

    fn next(&mut self) -> Option<Self::Item> {
        if self.rest.is_empty() {
            return None;
        }
        let step = self.step();
        if step.is_err() {
            self.rest = "";
        }
        Some(step)
    }
}

/// The elements of a list, given as normal JSON text without the brackets.
pub(crate) struct Elements<'h> {
    rest: &'h str,
}

impl<'h> Elements<'h> {
    pub fn new(inner: &'h str) -> Elements<'h> {
        Elements { rest: inner }
    }
}

impl<'h> Iterator for Elements<'h> {
    type Item = &'h str;

    fn next(&mut self) -> Option<&'h str> {
        let (element, rest) = value(self.rest)?;
        self.rest = rest.strip_prefix(',').unwrap_or(rest);
        Some(element)
    }
}

/// Splits off the first value of a text. `None` if the text does not start with a value, or starts with an
/// object.
fn value(text: &str) -> Option<(&str, &str)> {
    let bytes = text.as_bytes();
    let length = match bytes.first()? {
        b'"' => string_length(bytes)?,
        b'[' => list_length(bytes)?,
        b'{' | b',' | b']' => return None,
        _ => memchr::memchr2(b',', b']', bytes).unwrap_or(bytes.len()),
    };
    Some(text.split_at(length))
}

fn string_length(bytes: &[u8]) -> Option<usize> {
    let mut index = 1;
    loop {
        index += memchr::memchr2(b'"', b'\\', bytes.get(index..)?)?;
        match bytes[index] {
            b'"' => return Some(index + 1),
            // The escaped character may be a quote.
            _ => index += 2,
        }
    }
}

fn list_length(bytes: &[u8]) -> Option<usize> {
    let (mut index, mut depth) = (0, 0usize);
    loop {
        index += memchr::memchr3(b'[', b']', b'"', &bytes[index..])?;
        match bytes[index] {
            b'[' => depth += 1,
            b']' if depth == 1 => return Some(index + 1),
            b']' => depth -= 1,
            _ => index += string_length(&bytes[index..])? - 1,
        }
        index += 1;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn steps(text: &str, data: DataType) -> Vec<(Action, &str, &str)> {
        let steps = RawSteps::new(text, data).unwrap();
        steps
            .map(|step| {
                let step = step.unwrap();
                (step.action, step.key, step.value)
            })
            .collect()
    }

    #[test]
    fn steps_are_split_at_their_brackets_and_not_within_strings() {
        let text = r#"[["append","a,]",5],["r",1,[2,"x\"]",-3]],["r",7,null],["r",7,[]]]"#;
        assert_eq!(
            steps(text, DataType::Lists),
            [
                (Action::Write, r#""a,]""#, "5"),
                (Action::Read, "1", r#"[2,"x\"]",-3]"#),
                (Action::Read, "7", "null"),
                (Action::Read, "7", "[]"),
            ]
        );
        assert!(steps("[]", DataType::Registers).is_empty());
        let list: Vec<&str> = Elements::new(r#"2,"x\"]",-3"#).collect();
        assert_eq!(list, ["2", r#""x\"]""#, "-3"]);
        assert_eq!(Elements::new("").count(), 0);
    }

    #[test]
    fn steps_of_another_kind_are_refused_with_the_right_model() {
        let error = |text: &str, data: DataType| {
            let mut steps = RawSteps::new(text, data).unwrap();
            let error = steps.find_map(Result::err).unwrap();
            assert!(steps.next().is_none(), "nothing follows after an error");
            error
        };
        assert!(error(r#"[["w",1,5]]"#, DataType::Lists).contains("--model rw-register"));
        assert!(error(r#"[["append",1,5]]"#, DataType::Registers).contains("--model list-append"));
        for text in [
            r#"[["r",1]]"#,
            r#"["r"]"#,
            r#"[["r",1,2,3]]"#,
            r#"[["r",{"a":1},null]]"#,
        ] {
            assert_eq!(error(text, DataType::Lists), NOT_A_LIST, "{text}");
        }
        assert!(RawSteps::new("5", DataType::Lists).is_err());
    }
}
