//! The commands of a node: one set for each version of the system.

use crate::error::Error;
use crate::files::utf8;
use crate::machine::Machine;
use crate::process;
use crate::process::python::{self, LineBuffering};
use descriptor::{CommandLine, NodeRecipe, NodeVariables};
use history::text::visible;
use std::path::Path;

/// The variables that depend on the machine and on the phase of the run.
const FURTHER_VARIABLES: &str = "# The harness may also set TMPDIR (a private directory), HARNESS_NODE and LSAN_OPTIONS (no leak check).\n";

/// The commands of a node for one version of the system.
#[derive(Debug, Clone)]
pub struct Programs {
    pub command: CommandLine,
    /// Replaces the command until the node has been ready once.
    pub first_command: Option<CommandLine>,
    /// Companion programs by name. They start and end with the node.
    pub companions: Vec<(String, CommandLine)>,
    pub(crate) line_buffering: LineBuffering,
}

impl Programs {
    /// Builds the commands. `extra_args` are appended to the main command.
    pub fn new(
        recipe: &NodeRecipe,
        variables: &NodeVariables<'_>,
        extra_args: &[String],
        machine: &dyn Machine,
    ) -> Result<Programs, Error> {
        let mut command = recipe.command_line(variables);
        command.argv.extend(extra_args.iter().cloned());
        make_program_absolute(&mut command)?;
        machine.adapt_command(&mut command);
        let first_args = recipe.first_args(variables);
        let first_command = (!first_args.is_empty()).then(|| {
            let mut first_command = command.clone();
            first_command.argv.extend(first_args);
            first_command
        });
        let mut companions = recipe.companions(variables);
        companions.retain(|_| machine.starts_programs());
        for (_, companion) in &mut companions {
            make_program_absolute(companion)?;
            machine.adapt_command(companion);
        }
        Ok(Programs {
            command,
            first_command,
            companions,
            line_buffering: LineBuffering::Off,
        })
    }

    pub fn all(&self) -> impl Iterator<Item = &CommandLine> {
        let companions = self.companions.iter().map(|(_, companion)| companion);
        companions.chain([&self.command]).chain(&self.first_command)
    }

    /// Writes `command.txt` to `dir`, so that a user can run the node's commands by hand in `working_dir`.
    /// `inherits` means that the main command inherits the harness's environment.
    pub fn write_file(&self, dir: &Path, working_dir: &Path, inherits: bool) -> Result<(), Error> {
        let mut text = if self.command.inherits || inherits {
            String::new()
        } else {
            "# in the container image, not on this machine\n".to_owned()
        };
        let shown = |command: &CommandLine, inherits| {
            let mut command = command.clone();
            if self.line_buffering == LineBuffering::Module {
                let path = python::search_path(&command, dir).map_err(Error::directory(dir))?;
                command.env.insert(python::SEARCH_PATH.to_owned(), path);
            }
            Ok::<_, Error>(process::shell_command(&command, working_dir, inherits))
        };
        text.push_str(&shown(&self.command, inherits)?);
        if let Some(command) = &self.first_command {
            let command = shown(command, false)?;
            text.push_str(&format!("\n# the first start\n{command}"));
        }
        for (name, companion) in &self.companions {
            let companion = process::shell_command(companion, working_dir, false);
            text.push_str(&format!("\n# {name}, started with the node\n{companion}"));
        }
        text.push_str(FURTHER_VARIABLES);
        if let LineBuffering::Omitted(script) = &self.line_buffering {
            let script = script
                .as_deref()
                .map_or("the command".into(), Path::to_string_lossy);
            text.push_str(&format!(
                "# The harness leaves PYTHONPATH to {}, so Python's threads can mix the lines of `print`.\n",
                visible(&script, 200)
            ));
        }
        let path = dir.join("command.txt");
        std::fs::write(&path, text).map_err(Error::directory(&path))
    }
}

/// Makes a relative program path absolute, because each node runs in a different directory. The path is
/// resolved against the command's `working_dir`, if set.
pub fn make_program_absolute(command: &mut CommandLine) -> Result<(), Error> {
    if command.inherits && command.argv[0].contains('/') {
        let program = &command
            .working_dir
            .clone()
            .unwrap_or_default()
            .join(&command.argv[0]);
        command.argv[0] = utf8(&std::path::absolute(program).map_err(Error::directory(program))?)?;
    }
    Ok(())
}
