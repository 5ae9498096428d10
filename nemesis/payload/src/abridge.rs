//! Shortens a long message so that the fields after a long value survive, and JSON stays valid.

/// The limits of each attempt: the items of a list, and the bytes of a string.
const LIMITS: [(usize, usize); 3] = [(8, 400), (3, 100), (1, 40)];
/// A nested object with more members is taken for a map.
const MEMBERS_MAX: usize = 24;

/// The text with `…` in place of long strings and of the later items of lists. If that is not enough, the middle goes.
pub fn abridged(text: &str, chars_max: usize) -> String {
    let attempts = LIMITS.into_iter().filter_map(|limits| within(text, limits));
    let mut attempts = [text.to_owned()].into_iter().chain(attempts);
    attempts
        .find(|it| it.chars().nth(chars_max).is_none())
        .unwrap_or_else(|| {
            let half = chars_max.saturating_sub(1) / 2;
            let (head, tail) = (
                text.floor_char_boundary(half),
                text.ceil_char_boundary(text.len() - half),
            );
            format!("{}…{}", &text[..head], &text[tail..])
        })
}

/// A list or an object that is being copied.
struct Open {
    commas_left: usize,
    /// Where the omitted items begin in the copy.
    cut: Option<usize>,
}

/// `None` if a string or a bracket lacks its other end.
fn within(mut rest: &str, (items_max, string_bytes_max): (usize, usize)) -> Option<String> {
    let mut copy = String::new();
    let mut open: Vec<Open> = Vec::new();
    while let Some(next) = rest.chars().next() {
        let (mut token, after) = rest.split_at(if next == '"' {
            string_bytes(rest)?
        } else {
            next.len_utf8()
        });
        match (next, open.last_mut()) {
            // A string is never cut, because a part of a secret could not be masked.
            ('"', _) if token.len() > string_bytes_max => token = "\"…\"",
            ('[' | '{', outer) => {
                // The items of any other list may be the arguments of a call.
                let has_entries = next == '[' && after.trim_start().starts_with(['{', '[']);
                let commas_left = match outer {
                    _ if has_entries => items_max - 1,
                    None if next == '{' => usize::MAX,
                    _ => MEMBERS_MAX,
                };
                open.push(Open {
                    commas_left,
                    cut: None,
                });
            }
            (',', Some(Open { commas_left: 0, cut })) => _ = cut.get_or_insert(copy.len()),
            (',', Some(inner)) => inner.commas_left -= 1,
            (']' | '}', _) => {
                if let Some(cut) = open.pop()?.cut {
                    copy.replace_range(
                        cut..,
                        if next == ']' {
                            r#","…""#
                        } else {
                            r#","…":"…""#
                        },
                    );
                }
            }
            _ => {}
        }
        copy += token;
        rest = after;
    }
    Some(copy)
}

/// The length of the string at the start of a text, with its quotes.
fn string_bytes(text: &str) -> Option<usize> {
    let mut is_escaped = true;
    let end = text.bytes().position(|byte| {
        let is_end = byte == b'"' && !is_escaped;
        is_escaped = byte == b'\\' && !is_escaped;
        is_end
    })?;
    Some(end + 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_fields_after_a_long_value_survive() {
        let entries = vec![r#"{"v":"a\"]"}"#; 300].join(",");
        let json = format!(
            r#"/append {{"entries":[{entries}],"data":"{}","commit":7}}"#,
            "é".repeat(900)
        );
        assert_eq!(
            abridged(&json, 70),
            r#"/append {"entries":[{"v":"a\"]"},"…"],"data":"…","commit":7}"#
        );
        assert_eq!(abridged(&json, 10_000), json);
        let text = format!("APPEND \"{} commit=7", "é".repeat(900));
        assert_eq!(abridged(&text, 21), "APPEND \"é… commit=7");
    }
}
