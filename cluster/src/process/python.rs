//! Makes Python write each line at once.
//!
//! `PYTHONUNBUFFERED` delivers output without a flush, but turns each argument of `print` into a separate write, so that
//! threads mix their lines. Python has no variable for line buffering. So nodes whose lines are compared get a module
//! `sitecustomize` that sets it. The variable remains in force if the module is not found, as with `python3 -S`.
//!
//! Only `PYTHONPATH` brings a module into every Python, including a virtual environment. A start script may behave
//! differently once that variable is set; `scripts` recognises such a script, whose node then gets no module.

mod scripts;

use descriptor::CommandLine;
use std::path::{Path, PathBuf};
use std::{fs, io};

/// The module's directory in the directory of a node.
pub(crate) const DIRECTORY: &str = ".python";

pub(crate) const SEARCH_PATH: &str = "PYTHONPATH";

/// Whether the main program of a node gets the module.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum LineBuffering {
    /// No lines are compared, or the node cannot see the module.
    Off,
    Module,
    /// The module would change the `PYTHONPATH` that this script, or the command itself, chooses.
    Omitted(Option<PathBuf>),
}

impl LineBuffering {
    /// Reads the scripts that the command runs in `working_dir`.
    pub fn choose(command: &CommandLine, working_dir: &Path) -> LineBuffering {
        scripts::find_conflict(command, working_dir).map_or(LineBuffering::Module, LineBuffering::Omitted)
    }

    /// The remedy, if the output of a failed start suggests a script that [`LineBuffering::choose`] has missed.
    pub fn explain_exit(&self, command: &CommandLine, output: &[String]) -> Option<String> {
        let lacks_module = output.iter().any(|line| line.contains("No module named"));
        (lacks_module && *self == LineBuffering::Module && !command.env.contains_key(SEARCH_PATH)).then(|| {
            "the harness sets PYTHONPATH for [[node.agreement]] (see command.txt); if a script sets that variable only \
             while it is empty, put the script's value into [node]: env = { PYTHONPATH = \"DIRECTORY\" }"
                .to_owned()
        })
    }
}

/// The value of `PYTHONPATH`: the module's directory, followed by the descriptor's value.
pub(crate) fn search_path(command: &CommandLine, node_dir: &Path) -> io::Result<String> {
    let directory = std::path::absolute(node_dir.join(DIRECTORY))?;
    Ok(match command.env.get(SEARCH_PATH).filter(|it| !it.is_empty()) {
        Some(own) => format!("{}:{own}", directory.display()),
        None => directory.display().to_string(),
    })
}

pub(super) fn buffer_lines(
    process: &mut std::process::Command,
    command: &CommandLine,
    node_dir: &Path,
) -> io::Result<()> {
    let directory = node_dir.join(DIRECTORY);
    let module = directory.join("sitecustomize.py");
    if !module.exists() {
        fs::create_dir_all(&directory)?;
        fs::write(module, include_str!("sitecustomize.py"))?;
    }
    process.env(SEARCH_PATH, search_path(command, node_dir)?);
    Ok(())
}
