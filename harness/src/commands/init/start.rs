//! Turns the text of `--start` into the `command` of a node.

use anyhow::{Result, bail};
use std::path::Path;

const SCRIPTS: [&str; 7] = [".py", ".js", ".ts", ".rb", ".sh", ".jar", ".java"];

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
        return Ok(["sh", "-c", command].map(str::to_owned).into());
    }
    // Other files can be data, which the nodes must not share.
    for (position, word) in words.iter_mut().filter(|word| !word.contains('=')).enumerate() {
        let is_program =
            position == 0 && word.contains('/') || SCRIPTS.iter().any(|ending| word.ends_with(ending));
        if is_program && !word.starts_with('/') && project.join(&*word).is_file() {
            *word = format!("{{dir}}/{}", word.trim_start_matches("./"));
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

/// Whether a command has an operator or an expansion that no quote protects.
fn needs_shell(command: &str) -> bool {
    let mut quote = None;
    let mut chars = command.chars();
    while let Some(c) = chars.next() {
        match (quote, c) {
            (Some(open), _) if c == open => quote = None,
            (Some('\''), _) => {}
            (_, '\\') => _ = chars.next(),
            (None, '\'' | '"') => quote = Some(c),
            (_, '$' | '`') | (None, '|' | '&' | ';' | '<' | '>') => return true,
            _ => {}
        }
    }
    false
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_command_means_what_it_means_in_a_shell() {
        let project = tempfile::tempdir().unwrap();
        std::fs::write(project.path().join("node.py"), "").unwrap();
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
            ("db ./state.db", &["db", "./state.db"]),
        ] {
            assert_eq!(words(command, project.path()).unwrap(), expected);
        }
        for wrong in ["db 'a", " "] {
            assert!(words(wrong, project.path()).is_err());
        }
    }
}
