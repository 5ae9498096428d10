//! File name patterns: paths with `*` in place of the parts that differ between files of the same purpose.

/// Maximum length of a pattern. A longer pattern keeps its end.
pub const CHARS_MAX: usize = 120;

/// The pattern of a path. A pattern is its own pattern.
pub fn of_path(path: &str) -> String {
    let mut pattern = String::with_capacity(path.len());
    for part in path.split_inclusive(|c: char| !c.is_ascii_alphanumeric()) {
        let word = part.trim_end_matches(|c: char| !c.is_ascii_alphanumeric());
        let generated = if is_generated(word) { "*" } else { word };
        for c in generated.chars().chain(part[word.len()..].chars()) {
            let c = if c.is_ascii_digit() { '*' } else { c };
            if c != '*' || !pattern.ends_with('*') {
                pattern.push(c);
            }
        }
    }
    let pattern = without_uuids(&pattern);
    let excess = pattern.chars().count().saturating_sub(CHARS_MAX);
    match excess {
        0 => pattern,
        _ => std::iter::once('…')
            .chain(pattern.chars().skip(excess + 1))
            .collect(),
    }
}

/// Replaces each UUID with one `*`. Its first and last group are stars already, but the three short groups
/// between them may have no digit, and then look like words.
fn without_uuids(pattern: &str) -> String {
    let is_short_group =
        |group: &&str| *group == "*" || group.len() == 4 && group.chars().all(|c| c.is_ascii_hexdigit());
    let mut groups: Vec<&str> = Vec::new();
    let mut result = String::with_capacity(pattern.len());
    for group in pattern.split('-') {
        match (groups.as_slice(), group.strip_prefix('*')) {
            ([before @ .., first, a, b, c], Some(rest))
                if first.ends_with('*') && [*a, *b, *c].iter().all(is_short_group) =>
            {
                result += &groups[..=before.len()].join("-");
                groups = vec![rest];
            }
            _ => groups.push(group),
        }
    }
    result + &groups.join("-")
}

/// Whether a word of letters and digits is a hexadecimal number or looks random.
fn is_generated(word: &str) -> bool {
    let is_digit = |c: char| c.is_ascii_digit();
    let is_hexadecimal = word.chars().all(|c| c.is_ascii_hexdigit());
    let has_inner_digit = word.trim_matches(is_digit).contains(is_digit);
    // `mkstemp` draws six letters and digits, and Python's `tempfile` appends eight to `tmp`.
    let is_of_mkstemp = word.len() == 6
        && word[1..].contains(|c: char| c.is_ascii_uppercase())
        && word.contains(|c: char| !c.is_ascii_uppercase());
    let is_of_python = word.len() == 11 && word.starts_with("tmp");
    is_hexadecimal && (word.contains(is_digit) || word.len() >= 8)
        || word.len() >= 6 && has_inner_digit
        || is_of_mkstemp
        || is_of_python
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_and_random_words_become_stars() {
        let long = format!("{}/é", "x".repeat(500));
        let shortened = format!("…{}/é", "x".repeat(CHARS_MAX - 3));
        for (path, expected) in [
            ("member/snap/db", "member/snap/db"),
            ("wal/0000000000000001-00000000000a3f1c.wal", "wal/*-*.wal"),
            ("pg_wal/00000001000000000000000A", "pg_wal/*"),
            ("base/5/16384_fsm", "base/*/*_fsm"),
            ("version-2/log.1000000ab", "version-*/log.*"),
            ("ib_logfile0", "ib_logfile*"),
            ("state.xKqPzw", "state.*"),
            ("tmpqwertzui", "*"),
            ("Q7RZ81KD0A/CURRENT", "*/CURRENT"),
            ("550e8400-e29b-41d4-a716-446655440000", "*"),
            ("a-b/550e8400-ddec-41d4-abcd-446655440000.tmp", "a-b/*.tmp"),
            ("seg-DEADBEEF-FACE-4FAB-BEAD-ABCDEFABCDEF-7", "seg-*-*"),
            // Schedules of earlier versions have such patterns.
            ("*-ddec-*-*-*", "*"),
            ("1-face-2", "*-face-*"),
            (".", "."),
            (&long, &shortened),
        ] {
            assert_eq!(of_path(path), expected);
            assert_eq!(of_path(expected), expected);
        }
    }
}
