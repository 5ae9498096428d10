//! Turns the text of `--start` into the `command` of a node.

use crate::doctor::names_file;
use anyhow::{Result, bail};
use std::path::Path;

const SCRIPTS: [&str; 7] = [".py", ".js", ".ts", ".rb", ".sh", ".jar", ".java"];
const OPERATORS: &str = "|&;<>";

/// Splits a command as a shell does. A command with pipes, redirections or variables runs in a shell. The project's programs
/// get `{dir}`, because a node has its own working directory.
pub fn words(command: &str, project: &Path) -> Result<Vec<String>> {
    let Some(mut words) = shlex::split(command) else {
        bail!(
            "--start has an unclosed quote or a final backslash: {}",
            results::text::visible(command, 200)
        );
    };
    if words.is_empty() {
        bail!("--start is empty; name the command that starts a node");
    }
    if needs_shell(command) {
        return Ok(["sh", "-c", &locate_programs(command, project)]
            .map(str::to_owned)
            .into());
    }
    for (position, word) in words.iter_mut().filter(|word| !word.contains('=')).enumerate() {
        if let Some(path) = program_path(word, position == 0, project) {
            *word = path;
        }
    }
    if words[0]
        .split_once('=')
        .is_some_and(|(name, _)| !name.contains('/'))
    {
        words.insert(0, "env".to_owned());
    }
    Ok(words)
}

/// The path with `{dir}`, if a word names a program of the project. Other files can be data, which the nodes must not share.
fn program_path(word: &str, is_first: bool, project: &Path) -> Option<String> {
    let is_program = is_first && word.contains('/') || SCRIPTS.iter().any(|ending| word.ends_with(ending));
    (is_program && !word.starts_with('/') && names_file(word, project))
        .then(|| format!("{{dir}}/{}", word.trim_start_matches("./")))
}

/// Adds `{dir}` to the programs in a command for a shell, up to the first `cd`.
fn locate_programs(command: &str, project: &Path) -> String {
    let ends = special_chars(command)
        .into_iter()
        .filter(|(_, c)| c.is_whitespace() || OPERATORS.contains(*c));
    let (mut text, mut is_first, mut is_target, mut start) = (String::new(), true, false, 0);
    for (end, separator) in ends.chain([(command.len(), ' ')]) {
        let written = &command[start..end];
        let word = shlex::split(written).unwrap_or_default().concat();
        if is_first && word == "cd" {
            return text + &command[start..];
        }
        match program_path(&word, is_first, project).filter(|_| !is_target) {
            Some(path) => text += &format!("'{}'", path.replace('\'', r"'\''")),
            None => text += written,
        }
        if !written.is_empty() {
            is_first &= word.contains('=') || word == "exec";
            is_target = false;
        }
        // In `2>&1`, the ampersand ends no command.
        is_target |= separator == '>';
        is_first |= !is_target && "|&;".contains(separator);
        text.push(separator);
        start = end + separator.len_utf8();
    }
    text.pop();
    text
}

fn needs_shell(command: &str) -> bool {
    special_chars(command).iter().any(|(_, c)| !c.is_whitespace())
}

/// The operators, expansions and spaces that no quote protects, with their offsets.
fn special_chars(command: &str) -> Vec<(usize, char)> {
    let (mut found, mut quote) = (Vec::new(), None);
    let mut chars = command.char_indices();
    while let Some((at, c)) = chars.next() {
        match (quote, c) {
            (Some(open), _) if c == open => quote = None,
            (Some('\''), _) => {}
            (_, '\\') => _ = chars.next(),
            (None, '\'' | '"') => quote = Some(c),
            (_, '$' | '`') => found.push((at, c)),
            (None, _) if c.is_whitespace() || OPERATORS.contains(c) => found.push((at, c)),
            _ => {}
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_command_means_what_it_means_in_a_shell() {
        let project = tempfile::tempdir().unwrap();
        std::fs::write(project.path().join("node.py"), "").unwrap();
        std::fs::write(project.path().join("node1.py"), "").unwrap();
        std::fs::write(project.path().join("state.db"), "").unwrap();
        for (command, expected) in [
            (
                "sh -c 'echo {index} | db'",
                &["sh", "-c", "echo {index} | db"][..],
            ),
            ("echo {index} | db", &["sh", "-c", "echo {index} | db"]),
            ("db \"$HOME\"", &["sh", "-c", "db \"$HOME\""]),
            (r#"db "a; b" c\ d ''"#, &["db", "a; b", "c d", ""]),
            (
                "ID={index} python3 -u ./node.py",
                &["env", "ID={index}", "python3", "-u", "{dir}/node.py"],
            ),
            (
                "python3 node.py {index} 3 2>&1",
                &["sh", "-c", "python3 '{dir}/node.py' {index} 3 2>&1"],
            ),
            (
                "yes|A=1 ./state.db ./state.db > node.py",
                &["sh", "-c", "yes|A=1 '{dir}/state.db' ./state.db > node.py"],
            ),
            (
                "cd /srv && python3 node.py",
                &["sh", "-c", "cd /srv && python3 node.py"],
            ),
            ("python3 node{index}.py", &["python3", "{dir}/node{index}.py"]),
            ("db ./state.db", &["db", "./state.db"]),
        ] {
            assert_eq!(words(command, project.path()).unwrap(), expected);
        }
        for wrong in ["db 'a", " "] {
            assert!(words(wrong, project.path()).is_err());
        }
    }
}
