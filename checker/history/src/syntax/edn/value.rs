//! Converts EDN values to JSON, the format in which a history stores values.
//!
//! Strings, booleans, nil and [numbers](super::number) map to their JSON counterparts. Keywords and symbols
//! become strings without a colon, vectors and lists become arrays, sets become sorted arrays, maps become
//! objects, and tagged values lose their tag. Values that JSON cannot express (ratios, characters,
//! infinities) become strings with their EDN text. Equal EDN becomes equal JSON.
//!
//! The parser accepts everything that Clojure prints, which is more than EDN allows: `\b` and `\u001b` in
//! strings, `##Inf`, `5N`, `#"regex"`, and `#<Object@1f>` of versions before 1.7.

use super::extent::{self, SyntaxError};
use super::number;
use serde_json::{Map, Value as Json};
use std::borrow::Cow;
use std::cmp::Ordering;

/// Converts a text that is exactly one value. The caller must have limited its nesting depth with
/// [`extent::Extent::find`], because the parser is recursive.
///
/// # Errors
/// When the text is not valid EDN, or more than one value.
pub fn parse(text: &str) -> Result<Json, SyntaxError> {
    let mut parser = Parser { text, at: 0 };
    let value = parser.form()?.ok_or_else(|| parser.error("a value is missing"))?;
    match parser.form()? {
        None if parser.at == text.len() => Ok(value),
        _ => Err(parser.error("unexpected content after the value")),
    }
}

/// Converts a value to plain text: the content of a string or keyword, or the JSON text of anything
/// else. Invalid EDN is returned unchanged, because only error messages and names are converted
/// this way.
pub fn text(edn: &str) -> Cow<'_, str> {
    let word = edn.strip_prefix(':').unwrap_or(edn);
    if word
        .bytes()
        .all(|byte| byte.is_ascii_alphanumeric() || b"-_?!*+/.".contains(&byte))
    {
        return Cow::Borrowed(word);
    }
    Cow::Owned(match parse(edn) {
        Ok(Json::String(text)) => text,
        Ok(other) => other.to_string(),
        Err(_) => edn.trim().to_owned(),
    })
}

struct Parser<'a> {
    text: &'a str,
    /// Byte offset of the next character.
    at: usize,
}

impl<'a> Parser<'a> {
    fn error(&self, message: &'static str) -> SyntaxError {
        SyntaxError::new(message, self.at)
    }

    fn rest(&self) -> &'a str {
        &self.text[self.at..]
    }

    /// The next value; `None` before a closing bracket and at the end of the text.
    fn form(&mut self) -> Result<Option<Json>, SyntaxError> {
        // Number of values to discard, and whether a tag still needs its value.
        let (mut discards, mut has_tag) = (0usize, false);
        loop {
            self.at += extent::blank_length(self.rest().as_bytes(), true);
            let rest = self.rest().as_bytes();
            let value = match rest {
                [] | [b']' | b')' | b'}', ..] if discards > 0 || has_tag => {
                    return Err(self.error("a value is missing after a tag or #_"));
                }
                [] | [b']' | b')' | b'}', ..] => return Ok(None),
                [b'#', b'_', ..] => {
                    self.at += 2;
                    discards += 1;
                    continue;
                }
                [b'#', b'{', ..] => {
                    self.at += 1;
                    let mut items = self.items(b'}')?;
                    items.sort_by(set_order);
                    Json::Array(items)
                }
                [b'#', b'#' | b'<' | b'\'', ..] => self.word()?.into(),
                // A tagged value or a regular expression: skip the tag and convert the content.
                [b'#', ..] => {
                    self.at += 1;
                    self.at += extent::token_length(self.rest().as_bytes());
                    has_tag = true;
                    continue;
                }
                [b'[', ..] => Json::Array(self.items(b']')?),
                [b'(', ..] => Json::Array(self.items(b')')?),
                [b'{', ..] => self.map()?,
                [b'"', ..] => Json::String(self.string()?),
                _ => self.atom()?,
            };
            has_tag = false;
            if discards == 0 {
                return Ok(Some(value));
            }
            discards -= 1;
        }
    }

    /// All values between the opening bracket and `closing`.
    fn items(&mut self, closing: u8) -> Result<Vec<Json>, SyntaxError> {
        self.at += 1;
        let mut items = Vec::new();
        while let Some(item) = self.form()? {
            items.push(item);
        }
        match self.rest().as_bytes().first() {
            Some(bracket) if *bracket == closing => {
                self.at += 1;
                Ok(items)
            }
            Some(_) => Err(self.error("a closing bracket does not match the opening one")),
            None => Err(self.error("a bracket is not closed")),
        }
    }

    fn map(&mut self) -> Result<Json, SyntaxError> {
        let offset = self.at;
        let error = |message| SyntaxError::new(message, offset);
        let mut items = self.items(b'}')?.into_iter();
        let mut map = Map::new();
        while let Some(key) = items.next() {
            let key = match key {
                Json::String(text) => text,
                other => other.to_string(),
            };
            let value = items.next().ok_or(error("a map has a key without a value"))?;
            if map.insert(key, value).is_some() {
                return Err(error("a map has the same key twice"));
            }
        }
        Ok(Json::Object(map))
    }

    fn word(&mut self) -> Result<&'a str, SyntaxError> {
        let rest = self.rest();
        let length = extent::word_length(rest.as_bytes())
            .ok_or_else(|| self.error("an object that begins with #< is not closed"))?;
        self.at += length;
        Ok(&rest[..length])
    }

    fn atom(&mut self) -> Result<Json, SyntaxError> {
        let offset = self.at;
        let word = self.word()?;
        let error = |message| SyntaxError::new(message, offset);
        Ok(match word {
            "nil" => Json::Null,
            "true" => Json::Bool(true),
            "false" => Json::Bool(false),
            _ if word.starts_with('\\') => Json::from(word),
            _ if is_number(word) => number::parse(word).ok_or(error("invalid number"))?,
            _ => match word.strip_prefix(':') {
                Some("") => return Err(error("a keyword has no name")),
                Some(name) => Json::from(name),
                None => Json::from(word),
            },
        })
    }

    fn string(&mut self) -> Result<String, SyntaxError> {
        self.at += 1;
        let mut string = String::new();
        loop {
            let plain = memchr::memchr2(b'"', b'\\', self.rest().as_bytes())
                .ok_or_else(|| self.error("a string is not closed"))?;
            string.push_str(&self.rest()[..plain]);
            self.at += plain;
            if self.rest().starts_with('"') {
                self.at += 1;
                return Ok(string);
            }
            let (text, length) = parse_escape(&self.rest()[1..])
                .ok_or_else(|| self.error("a string has an invalid escape"))?;
            string.push_str(&text);
            self.at += 1 + length;
        }
    }
}

fn is_number(word: &str) -> bool {
    let digits = word.strip_prefix(['+', '-']).unwrap_or(word);
    digits.starts_with(|first: char| first.is_ascii_digit())
}

/// Parses an escape after its backslash. Returns the character and the length of the escape in
/// bytes.
fn parse_escape(text: &str) -> Option<(Cow<'static, str>, usize)> {
    let known = match text.bytes().next()? {
        b't' => "\t",
        b'r' => "\r",
        b'n' => "\n",
        b'b' => "\u{8}",
        b'f' => "\u{c}",
        b'\\' => "\\",
        b'"' => "\"",
        b'u' => return parse_unicode_escape(text),
        b'0'..=b'7' => {
            let length = text
                .bytes()
                .take(3)
                .take_while(|byte| matches!(byte, b'0'..=b'7'))
                .count();
            let code = u8::from_str_radix(&text[..length], 8).ok()?;
            return Some((char::from(code).to_string().into(), length));
        }
        _ => return None,
    };
    Some((known.into(), 1))
}

/// Parses `u001b`, or a surrogate pair of two such escapes. A lone surrogate is not a character, and is kept
/// as written.
fn parse_unicode_escape(text: &str) -> Option<(Cow<'static, str>, usize)> {
    let unit = |text: &str| {
        let digits = text.strip_prefix('u')?.get(..4)?;
        let is_hex = digits.bytes().all(|digit| digit.is_ascii_hexdigit());
        is_hex.then(|| u16::from_str_radix(digits, 16).ok())?
    };
    let first = unit(text)?;
    let second = text.get(5..).and_then(|rest| unit(rest.strip_prefix('\\')?));
    let pair = [first, second.unwrap_or_default()];
    let mut characters = char::decode_utf16(pair);
    Some(match characters.next()? {
        Ok(character) => {
            let length = if character.len_utf16() == 2 { 11 } else { 5 };
            (character.to_string().into(), length)
        }
        Err(_) => (format!("\\{}", &text[..5]).into(), 5),
    })
}

/// Orders the elements of a set: integers by size, then everything else by its text.
fn set_order(a: &Json, b: &Json) -> Ordering {
    match (a.as_i64(), b.as_i64()) {
        (Some(a), Some(b)) => a.cmp(&b),
        (Some(_), None) => Ordering::Less,
        (None, Some(_)) => Ordering::Greater,
        (None, None) => a.to_string().cmp(&b.to_string()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn as_json(text: &str) -> String {
        parse(text).unwrap().to_string()
    }

    #[test]
    fn every_kind_of_value_has_a_json_form() {
        for (edn, json) in [
            ("nil", "null"),
            ("[1 -2 true \"a\\nb\"]", r#"[1,-2,true,"a\nb"]"#),
            ("(:x y/z)", r#"["x","y/z"]"#),
            ("{:a 1 \"b\" {3 4}}", r#"{"a":1,"b":{"3":4}}"#),
            ("#{3 1 2}", "[1,2,3]"),
            ("#jepsen.history.Op{:a 1}", r#"{"a":1}"#),
            (
                "#inst \"2026-01-02T03:04:05.678-00:00\"",
                r#""2026-01-02T03:04:05.678-00:00""#,
            ),
            ("#uuid \"f81d4fae\"", r#""f81d4fae""#),
            ("#object[Foo 0x1f \"x\"]", r#"["Foo",31,"x"]"#),
            ("[#<Foo Foo@1f> 2]", r##"["#<Foo Foo@1f>",2]"##),
            ("#\"a.*\"", r#""a.*""#),
            ("[1 #_ 2 #_ #_ 3 4 5]", "[1,5]"),
            ("\\a", r#""\\a""#),
            ("[\\[ \\newline]", r#"["\\[","\\newline"]"#),
            ("[##Inf ##-Inf ##NaN]", r###"["##Inf","##-Inf","##NaN"]"###),
            ("[- + -> 5N]", r#"["-","+","->",5]"#),
        ] {
            assert_eq!(as_json(edn), json, "{edn}");
        }
    }

    #[test]
    fn all_escapes_in_strings_are_decoded() {
        for (edn, text) in [
            (r#""\b\f\t\r\n\\\"""#, "\u{8}\u{c}\t\r\n\\\""),
            (r#""\u001b[31m""#, "\u{1b}[31m"),
            (r#""\ud83d\ude00!""#, "\u{1f600}!"),
            (r#""\ud83d!""#, "\\ud83d!"),
            (r#""\0\33[""#, "\0\u{1b}["),
            ("\"\u{0}ä\u{202e}\"", "\u{0}ä\u{202e}"),
        ] {
            assert_eq!(parse(edn).unwrap(), Json::from(text), "{edn}");
        }
        for invalid in [r#""\x""#, r#""\u12""#, r#""\u12g4""#, r#""\"#, r#""\777""#] {
            assert!(parse(invalid).is_err(), "{invalid}");
        }
    }

    #[test]
    fn a_text_that_is_not_exactly_one_value_is_refused() {
        for invalid in [
            "",
            "1 2",
            "[1",
            "[1)",
            "{:a}",
            "{:a 1 \"a\" 2}",
            "#_ 1",
            "#foo",
            "1x",
            ":",
            "]",
            "\"a",
        ] {
            assert!(parse(invalid).is_err(), "{invalid}");
        }
    }

    #[test]
    fn equal_sets_are_equal_json() {
        assert_eq!(as_json("#{:b :a 10 9}"), as_json("#{9 :a 10 :b}"));
    }
}
