//! The options of a process to start: its command, its environment and its log files.

use crate::log::{LINE_BYTES_MAX, Limits, Watches};
use crate::network::{EndpointId, Messages};
use descriptor::CommandLine;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Instant;

/// The environment variable for the temporary directory.
const TEMPORARY: &str = "TMPDIR";

/// Otherwise Python's output would reach the log late, or never if the node is killed. See also `python`.
const UNBUFFERED: (&str, &str) = ("PYTHONUNBUFFERED", "1");

/// The only variables that a node inherits from the harness, so that a run does not depend on the shell that
/// started it. Maelstrom nodes inherit everything except [`OWN_VARIABLES`], as they do under Maelstrom.
const INHERITED_VARIABLES: [&str; 8] = [
    "PATH",
    "HOME",
    "USER",
    "LANG",
    "LC_ALL",
    "TZ",
    "TMPDIR",
    "LD_LIBRARY_PATH",
];

/// Prefix of the variables that set options of the harness itself.
const OWN_VARIABLES: &str = "HARNESS_";

/// Options of a process to start.
pub(crate) struct ProcessSpec<'a> {
    /// The program, its arguments and its environment.
    pub command: &'a CommandLine,
    /// Working directory, which also holds the logs.
    pub dir: &'a Path,

    /// Time zero of the run's clock.
    pub epoch: Instant,
    /// Name of the node, for thread names.
    pub node: &'a str,
    /// The subscriptions to the node's log lines.
    pub watches: &'a Watches,
    /// Set for a companion: a program that runs alongside the node's main program. Its log files have this
    /// name as a prefix, and cleaning up after it does not kill the node's other processes.
    pub companion: Option<&'a str>,
    /// For a Maelstrom node: the message router, and the node's index in it.
    pub messages: Option<(Arc<Messages>, EndpointId)>,
    /// Whether stdin stays open, for [`super::Process::write_stdin`].
    pub has_stdin: bool,
    /// Whether stdin and stdout are pseudo-terminals.
    pub has_terminal: bool,
    /// Whether the descriptor has `[[node.agreement]]`.
    pub compares_lines: bool,
    /// Whether the process gets the module of [`super::python`].
    pub buffers_python_lines: bool,
}

impl ProcessSpec<'_> {
    pub(crate) fn log_path(&self, stream: &str) -> PathBuf {
        match self.companion {
            Some(name) => self.dir.join(format!("{name}.{stream}.log")),
            None => self.dir.join(format!("{stream}.log")),
        }
    }

    pub(super) fn line_limits(&self) -> Limits {
        if self.compares_lines {
            Limits::COMPARED
        } else {
            Limits::of(LINE_BYTES_MAX)
        }
    }

    pub(super) fn working_dir(&self) -> &Path {
        self.command.working_dir.as_deref().unwrap_or(self.dir)
    }

    /// Builds the command, without setting its standard streams.
    pub(super) fn to_command(&self, temporary: Option<&Path>) -> std::process::Command {
        let mut command = std::process::Command::new(&self.command.argv[0]);
        command
            .args(&self.command.argv[1..])
            .current_dir(self.working_dir());
        if self.messages.is_some() {
            let names = std::env::vars_os().map(|(name, _)| name);
            for name in names.filter(|name| name.as_encoded_bytes().starts_with(OWN_VARIABLES.as_bytes())) {
                command.env_remove(name);
            }
            command.envs(&self.command.env);
        } else {
            command.env_clear().envs([UNBUFFERED]);
            command.envs(environment(self.command));
        }
        if let Some(dir) = temporary
            && !self.command.env.contains_key(TEMPORARY)
        {
            command.env(TEMPORARY, dir);
        }
        command
    }
}

/// The environment of a command: inherited variables, then the command's variables. The node's marker and
/// `TMPDIR` are added on start.
pub(crate) fn environment(command: &CommandLine) -> impl Iterator<Item = (String, String)> + '_ {
    let inherited = INHERITED_VARIABLES
        .iter()
        .filter(|_| command.inherits)
        .filter_map(|name| Some(((*name).to_owned(), std::env::var(name).ok()?)));
    let own = command.env.iter();
    inherited.chain(own.map(|(name, value)| (name.clone(), value.clone())))
}

/// A shell command for starting the program by hand. If the program `inherits` the whole environment, the
/// command does not list it, because it may contain passwords.
pub(crate) fn shell_command(command: &CommandLine, dir: &Path, inherits: bool) -> String {
    let dir = command.working_dir.as_deref().unwrap_or(dir);
    let mut text = format!("cd {} &&\n", shell_quote(&dir.display().to_string()));
    if !inherits {
        text.push_str("env -i");
        let mut variables = BTreeMap::from([(UNBUFFERED.0.to_owned(), UNBUFFERED.1.to_owned())]);
        variables.extend(environment(command));
        for (name, value) in variables {
            text.push_str(&format!(" {name}={}", shell_quote(&value)));
        }
        text.push_str(" \\\n ");
    }
    for word in &command.argv {
        text.push_str(&format!(" {}", shell_quote(word)));
    }
    text.push('\n');
    text
}

/// Quotes a word for a POSIX shell where necessary, and masks its secrets.
pub(crate) fn shell_quote(word: &str) -> String {
    history::text::command(&[protocols::secret::mask(word).into_owned()])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_are_quoted_for_the_shell_only_where_needed() {
        assert_eq!(shell_quote("--id"), "--id");
        assert_eq!(shell_quote("it's $HOME"), r"'it'\''s $HOME'");
        assert_eq!(shell_quote(""), "''");
    }
}
