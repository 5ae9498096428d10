//! Shortens a long state around the part that an operation is about.

use history::text::{beside, visible};

/// The number of bytes that are shown before that part, if they begin with a word.
const CONTEXT_BYTES: usize = 14;
/// Maximum number of words of an operation that are looked up in a state.
const WORDS_MAX: usize = 8;

/// Clues to the part of a state that matters.
#[derive(Default)]
pub struct Focus {
    /// Numbers and names, the best clue first.
    words: Vec<String>,
    /// Where a relevant update changed the text of the state.
    change: Option<usize>,
}

impl Focus {
    /// Looks for the numbers and names in the text of an operation.
    pub fn on(operation: &str) -> Focus {
        let words = words(operation).take(WORDS_MAX).map(|(_, word)| word.to_owned());
        Focus {
            words: words.collect(),
            change: None,
        }
    }

    /// Also looks for the difference between the states before and after an update.
    pub fn with_change(mut self, before: &str, after: &str) -> Focus {
        let same = before
            .bytes()
            .zip(after.bytes())
            .take_while(|(a, b)| a == b)
            .count();
        let changed = words(after).find(|(start, word)| start + word.len() > same);
        self.words.extend(changed.map(|(_, word)| word.to_owned()));
        self.change = Some(same);
        self
    }

    /// Makes a state printable. Without a clue, a long state shows its difference from `others`.
    pub fn show<'a>(
        &self,
        state: &str,
        others: impl IntoIterator<Item = &'a str>,
        chars_max: usize,
    ) -> String {
        let only_offset = |wanted: &String| {
            let mut matches = words(state).filter(|(_, word)| word == wanted);
            matches
                .next()
                .filter(|_| matches.next().is_none())
                .map(|(start, _)| start)
        };
        let offset = self.words.iter().find_map(only_offset).or(self.change);
        let Some(offset) =
            offset.filter(|offset| *offset < state.len() && state.chars().nth(chars_max).is_some())
        else {
            return beside(state, others, chars_max);
        };
        if offset <= CONTEXT_BYTES {
            return visible(state, chars_max);
        }
        let earliest = offset - CONTEXT_BYTES;
        let start = words(state)
            .map(|(start, _)| start)
            .find(|start| (earliest..=offset).contains(start));
        let start = start.unwrap_or_else(|| state.floor_char_boundary(earliest));
        let start = start - usize::from(state[..start].ends_with('"'));
        format!("…{}", visible(&state[start..], chars_max))
    }
}

/// The numbers and names in a text, with their offsets.
fn words(text: &str) -> impl Iterator<Item = (usize, &str)> {
    let words = text
        .split(|c: char| !c.is_alphanumeric() && !"-_.".contains(c))
        .filter(|word| !word.is_empty());
    words.map(move |word| (word.as_ptr().addr() - text.as_ptr().addr(), word))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_state_shows_the_argument_or_the_change() {
        let map = |changed: u32| {
            let entries = (0..90).map(|key| format!(r#""k{key}":{}"#, u8::from(key == changed)));
            format!("{{{}}}", Vec::from_iter(entries).join(","))
        };
        let state = map(55);
        for focus in [
            Focus::on(r#"[0,"k55"]"#),
            Focus::on("null").with_change(&map(99), &state),
        ] {
            let shown = focus.show(&state, [], 40);
            assert!(shown.starts_with('…') && shown.contains(r#""k55":1"#), "{shown}");
            assert_eq!(focus.show(&state, [], 4_000), state);
        }
        assert!(Focus::on("absent").show(&state, [], 40).starts_with('{'));
    }
}
