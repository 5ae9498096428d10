//! Finds a start script that a further entry in `PYTHONPATH` would break.
//!
//! The scripts are read, and not tried, because a lost default need not fail: Python may import an installed version of
//! the same package instead. The search follows every word that names a small text file, so it may read too much. That
//! costs only the line buffering.

use super::SEARCH_PATH;
use descriptor::CommandLine;
use regex::Regex;
use std::collections::{BTreeSet, VecDeque};
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

const FILES_MAX: usize = 32;
const FILE_BYTES_MAX: u64 = 256 << 10;
const MAKEFILES: [&str; 3] = ["GNUmakefile", "makefile", "Makefile"];

/// A default that applies only while the variable is unset or empty: in a shell, a Makefile or a launcher in Python.
static DEFAULT: LazyLock<Regex> = LazyLock::new(|| {
    let forms = [
        r#"\$\{PYTHONPATH:?[-=]["']*[^}"']"#,
        r#"-[zv]\s+"?(\$\{?)?PYTHONPATH\b"#,
        r#"\$\{?PYTHONPATH[-:}]*"?\s*(\]+\s*\|\||==?\s*"")"#,
        r"\bPYTHONPATH\s*\?=",
        r"\bifndef\s+PYTHONPATH\b",
        r"\bifeq\s*\(\s*(,\s*)?\$\((origin )?PYTHONPATH\)",
        r#"(setdefault|get|getenv)\(\s*["']PYTHONPATH["']\s*,\s*["']*[^"')\s]"#,
        r#"["']PYTHONPATH["']\s+not in\b"#,
    ];
    Regex::new(&forms.join("|")).expect("the pattern is valid")
});

/// A use of the variable as a single directory.
static DIRECTORY: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r#"\$[{(]?PYTHONPATH[})]?"?/|\bcd\s+"?\$[{(]?PYTHONPATH\b"#).expect("the pattern is valid")
});

/// Returns the script that depends on the value of the variable, or `Some(None)` for the command itself.
pub fn find_conflict(command: &CommandLine, working_dir: &Path) -> Option<Option<PathBuf>> {
    let has_own_value = command.env.get(SEARCH_PATH).is_some_and(|it| !it.is_empty());
    let pattern = if has_own_value { &DIRECTORY } else { &DEFAULT };
    let mut pending = VecDeque::from([(None, command.argv.join(" "))]);
    let mut directories = BTreeSet::from([working_dir.to_owned()]);
    let mut seen = BTreeSet::new();
    while let Some((script, text)) = pending.pop_front() {
        if pattern.is_match(&text) {
            return Some(script);
        }
        let mut names = names_in(&text);
        if script.is_none() {
            // These may contain spaces.
            names.extend(command.argv.iter().map(String::as_str));
        }
        let named = names.iter().filter(|it| it.len() > 1 && script.is_none());
        directories.extend(named.map(|it| working_dir.join(it)).filter(|it| it.is_dir()));
        for path in paths_of(&names, &directories) {
            if seen.len() < FILES_MAX
                && !seen.contains(&path)
                && let Some(text) = read_text(&path)
            {
                seen.insert(path.clone());
                directories.extend(path.parent().map(Path::to_owned));
                pending.push_back((Some(path), text));
            }
        }
    }
    None
}

/// The words of a script that may name a file.
fn names_in(text: &str) -> BTreeSet<&str> {
    let words = text.split(|c: char| !c.is_alphanumeric() && !"/._-+@".contains(c));
    let mut names = BTreeSet::from_iter(words);
    if names.iter().any(|it| Path::new(it).ends_with("make")) {
        names.extend(MAKEFILES);
    }
    names.retain(|it| it.contains(['/', '.']) || MAKEFILES.contains(it));
    names
}

/// The first part of a name may stand for a directory, as in `$here/env.sh` and `$(dirname "$0")/env.sh`.
fn paths_of(names: &BTreeSet<&str>, directories: &BTreeSet<PathBuf>) -> Vec<PathBuf> {
    let mut paths = Vec::new();
    for name in names {
        let after_variable = name.split_once('/').map(|(_, rest)| rest);
        for relative in after_variable.into_iter().chain([*name]) {
            paths.extend(directories.iter().map(|it| it.join(relative)));
        }
    }
    paths.iter().filter_map(|it| it.canonicalize().ok()).collect()
}

/// The files in `/proc`, some of which block their reader, have no length.
fn read_text(path: &Path) -> Option<String> {
    let metadata = path.metadata().ok()?;
    let is_small = metadata.is_file() && (1..=FILE_BYTES_MAX).contains(&metadata.len());
    is_small.then(|| fs::read_to_string(path).ok())?
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_default_is_told_apart_from_an_addition() {
        for (line, is_default) in [
            (r#"export PYTHONPATH="${PYTHONPATH:-$(dirname "$0")/src}""#, true),
            (r#": "${PYTHONPATH:="src"}""#, true),
            (r#"if [ -z "$PYTHONPATH" ]; then"#, true),
            (r#"[ -n "${PYTHONPATH:-}" ] || export PYTHONPATH=src"#, true),
            ("export PYTHONPATH ?= src", true),
            ("ifndef PYTHONPATH", true),
            ("env.setdefault('PYTHONPATH', root)", true),
            (r#"PYTHONPATH="src:${PYTHONPATH:-}""#, false),
            (r#"PYTHONPATH="src${PYTHONPATH:+:$PYTHONPATH}""#, false),
            ("PYTHONPATH=$PYTHONPATH:src", false),
            (r#"root + ":" + env.get("PYTHONPATH", "")"#, false),
        ] {
            assert_eq!(DEFAULT.is_match(line), is_default, "{line}");
        }
        assert!(DIRECTORY.is_match(r#"python3 "$PYTHONPATH"/main.py"#));
        assert!(!DIRECTORY.is_match("PYTHONPATH=$PYTHONPATH:/app"));
    }
}
