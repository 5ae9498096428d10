//! Compares the names of files, which differ between nodes, saves and rounds.

/// Only `*` is special in the glob.
pub(crate) fn matches_glob(glob: &str, name: &str) -> bool {
    let Some((front, suffix)) = glob.rsplit_once('*') else {
        return glob == name;
    };
    let mut parts = front.split('*');
    let rest = name
        .strip_suffix(suffix)
        .and_then(|rest| rest.strip_prefix(parts.next()?));
    rest.and_then(|rest| parts.try_fold(rest, |rest, part| Some(rest.split_once(part)?.1)))
        .is_some()
}

/// Replaces the parts of a name that differ between nodes, saves or rounds. Stored step files depend on the exact result.
pub(crate) fn pattern(name: &str) -> String {
    let mut pattern = String::new();
    for part in name.split_inclusive(|it: char| !it.is_ascii_alphanumeric()) {
        let word = part.trim_end_matches(|it: char| !it.is_ascii_alphanumeric());
        let stem = word.trim_end_matches(|it: char| it.is_ascii_digit());
        let is_numbered = stem.len() < word.len();
        // Libraries append random characters, even punctuation, to this prefix.
        if word.starts_with("tmp") && name.len() >= 9 && !["tmp.", "tmp-"].contains(&part) && part != "tmp" {
            return pattern + "tmp*";
        }
        // The six characters of `mkstemp` may lack a digit.
        let has_mixed_case =
            word.len() == 6 && word[1..].contains(char::is_uppercase) && word.contains(char::is_lowercase);
        let is_hexadecimal = is_numbered && stem.chars().all(|it| it.is_ascii_hexdigit());
        if has_mixed_case || is_hexadecimal || stem.contains(|it: char| it.is_ascii_digit()) {
            pattern.push('*');
        } else {
            pattern.extend([stem, if is_numbered { "*" } else { "" }]);
        }
        pattern.push_str(&part[word.len()..]);
    }
    pattern
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pattern_hides_numbers_and_random_parts_and_is_its_own_pattern() {
        for (name, expected) in [
            ("state.json", "state.json"),
            ("state.json.tmp", "state.json.tmp"),
            ("tmp.state", "tmp.state"),
            ("tmp-0002-0003", "tmp-*-*"),
            ("node12.db", "node*.db"),
            ("snapshot-2-17-1700000000.meta", "snapshot-*-*-*.meta"),
            ("0000000000000001-00000000000000a4.wal", "*-*.wal"),
            ("tmp_x3k9_ab", "tmp*"),
            (".tmpAb3xYz", ".tmp*"),
            ("state.qWeRty", "state.*"),
            ("zustände", "zustände"),
        ] {
            assert_eq!([pattern(name), pattern(expected)], [expected; 2]);
        }
    }
}
