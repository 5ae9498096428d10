//! Finds the paths that a descriptor names without spelling them out: through placeholders, `..`, links, or the wildcards and
//! variables of a shell.
//!
//! Only a node's own commands are known word for word before the run. Hooks, probes and clients may be scripts.

use crate::sandbox::{SHARED_MEMORY, TEMPORARY};
use descriptor::NodeInfo;
use regex::Regex;
use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

/// The parts of a name that are known only later: other placeholders, variables, wildcards and formats.
static UNKNOWN: LazyLock<Regex> =
    LazyLock::new(|| Regex::new(r"\$?\{[^}]*\}?|\$\w*|[*?]|\[[^\]]*\]|%\w").expect("the pattern is valid"));

/// The strings with the placeholders of each node replaced, and the existing paths that their words may mean. `dir` is the
/// descriptor's directory.
pub fn spelt_out(strings: &[String], dir: &str, nodes: &[&NodeInfo]) -> BTreeSet<String> {
    let mut texts = BTreeSet::new();
    for string in strings.iter().map(|it| it.replace("{dir}", dir)) {
        if string.contains('/') {
            texts.extend(nodes.iter().map(|node| for_node(&string, node, nodes)));
            texts.extend(nodes.is_empty().then_some(string));
        }
    }
    texts.extend(Vec::from_iter(
        texts.iter().map(|text| text.replace(['"', '\'', '\\'], "")),
    ));
    let mut paths = Vec::new();
    for text in &texts {
        // A path may follow its option without a space.
        let words = words(text).map(|word| {
            word.find('/')
                .filter(|_| word.starts_with('-'))
                .map_or(word, |at| &word[at..])
        });
        let words = words
            .chain([text.as_str()])
            .filter(|word| word.starts_with('/') || word.starts_with("../"));
        paths.extend(words.flat_map(|word| reached(&Path::new(dir).join(word))));
        paths.extend(
            [TEMPORARY, SHARED_MEMORY]
                .into_iter()
                .flat_map(|top| named_apart(text, top)),
        );
    }
    texts.extend(paths.iter().map(|path| path.to_string_lossy().into_owned()));
    texts
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c: char| c.is_whitespace() || ":;,'\"`=()&|<>".contains(c))
}

/// If a text names `top` by itself, as in `cd /tmp`, the entries that any of its names may mean.
fn named_apart(text: &str, top: &str) -> Vec<PathBuf> {
    let is_name_char = |c: char| c.is_alphanumeric() || "._-".contains(c);
    let is_apart = |(at, _): (usize, &str)| {
        !text[at + top.len()..]
            .trim_start_matches('/')
            .starts_with(is_name_char)
    };
    if !(text.match_indices(top).any(is_apart) || top == TEMPORARY && text.contains("TMPDIR")) {
        return Vec::new();
    }
    let names = words(text)
        .flat_map(|word| word.split('/'))
        .map(|name| name.trim_start_matches('{').trim_end_matches('}'));
    let names = names.filter(|name| name.starts_with(is_name_char));
    names.flat_map(|name| fitting(Path::new(top), name)).collect()
}

fn for_node(text: &str, node: &NodeInfo, nodes: &[&NodeInfo]) -> String {
    let port = node.ports.first().map(|port| ("{port}", port.to_string()));
    let values = [
        ("{node}", node.name.clone()),
        ("{member}", node.name.clone()),
        ("{index}", node.index.to_string()),
        ("{member_index}", node.index.to_string()),
        ("{index0}", node.index.saturating_sub(1).to_string()),
        ("{member_index0}", node.index.saturating_sub(1).to_string()),
        ("{count}", nodes.len().to_string()),
    ];
    let values = values.into_iter().chain(port);
    values.fold(text.to_owned(), |text, (name, value)| text.replace(name, &value))
}

/// The longest part of a path that exists. If its next name is only partly known, and is in `/tmp` or `/dev/shm`, all entries
/// that fit.
fn reached(path: &Path) -> Vec<PathBuf> {
    let Some((existing, real)) = path
        .ancestors()
        .find_map(|it| Some((it, fs::canonicalize(it).ok()?)))
    else {
        return Vec::new();
    };
    let is_top = |name: &&str| fs::canonicalize(name).is_ok_and(|top| top == real);
    let next = path
        .strip_prefix(existing)
        .ok()
        .and_then(|rest| rest.iter().next()?.to_str());
    let Some(name) = next.filter(|_| [TEMPORARY, SHARED_MEMORY].iter().any(is_top)) else {
        return vec![real];
    };
    fitting(&real, name)
}

/// The entries of a directory that a partly known name may mean. A name without any known part fits nothing.
fn fitting(directory: &Path, name: &str) -> Vec<PathBuf> {
    let known = Vec::from_iter(UNKNOWN.split(name).map(regex::escape));
    let pattern = Regex::new(&format!("^{}$", known.join(".*"))).ok();
    let Some(pattern) = pattern.filter(|_| !known.concat().is_empty()) else {
        return Vec::new();
    };
    let entries = fs::read_dir(directory).into_iter().flatten().flatten();
    let entries = entries.filter(|entry| pattern.is_match(&entry.file_name().to_string_lossy()));
    entries.map(|entry| entry.path()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sandbox::Needs;

    #[test]
    fn every_spelling_of_a_path_names_its_entry() {
        let mine = tempfile::Builder::new()
            .suffix("-2")
            .tempdir_in(TEMPORARY)
            .unwrap();
        let other = tempfile::tempdir_in(TEMPORARY).unwrap();
        let entry = mine.path().canonicalize().unwrap();
        let stem = entry
            .file_name()
            .unwrap()
            .to_str()
            .unwrap()
            .strip_suffix("-2")
            .unwrap();
        let nodes = [NodeInfo::new("n1", 1), NodeInfo::new("n2", 2)];
        let is_named = |text: &str| {
            let mut needs = Needs::default();
            let strings = [text.replace('@', stem)];
            needs.name(spelt_out(
                &strings,
                other.path().to_str().unwrap(),
                &nodes.each_ref(),
            ));
            needs.entries.contains(&entry)
        };
        for text in [
            "/tmp/@-{index}/db",
            "--data=/tmp/@-{count}",
            "rm -f /tmp/@-{member_index}/new; true",
            "/tmp/@-{key}",
            "rm -r /tmp/@-*",
            "for i in 1 2; do rm /tmp/@-$i/db; done",
            "rm /tmp/@-${i}/db /other",
            "rm -r /tmp/@-{1,2}",
            "touch /tmp/./@-2/new",
            "touch /usr/..//tmp/@-{index}/new",
            "{dir}/../@-{index}",
            "rm ../@-2/db",
            "rm /tmp/\"@-{index}\"/db",
            "rm '/tmp'/@\\-{index}/db",
            "rm -r /tmp/{@-1,@-2}",
            "cp -t/tmp/@-2 new",
            "cd /tmp && rm @-{index}/db",
            "rm ${TMPDIR:-/tmp}/@-{index}/db",
            "D=/tmp; rm -r $D/@-*",
        ] {
            assert!(is_named(text), "{text}");
        }
        for text in [
            "/tmp/@-{index0}",
            "/tmp/@",
            "/tmp/*",
            "cp /tmp/other @-2",
            "/tmp/{key}",
            "/keys/@-{index}",
            "/tmp/@-{index}x",
        ] {
            assert!(!is_named(text), "{text}");
        }
    }
}
