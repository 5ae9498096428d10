//! Makes Python write each line at once.
//!
//! `PYTHONUNBUFFERED` delivers output without a flush, but turns each argument of `print` into a separate write, so that
//! threads mix their lines. Python has no variable for line buffering. So nodes whose lines are compared get a module
//! `sitecustomize` that sets it. The variable remains in force if the module is not found, as with `python3 -S`.

use descriptor::CommandLine;
use std::ffi::OsString;
use std::path::Path;
use std::{fs, io};

/// The module's directory in the directory of a node.
pub(crate) const DIRECTORY: &str = ".python";

const SEARCH_PATH: &str = "PYTHONPATH";

pub(super) fn buffer_lines(
    process: &mut std::process::Command,
    command: &CommandLine,
    node_dir: &Path,
) -> io::Result<()> {
    let directory = std::path::absolute(node_dir.join(DIRECTORY))?;
    let module = directory.join("sitecustomize.py");
    if !module.exists() {
        fs::create_dir_all(&directory)?;
        fs::write(module, include_str!("sitecustomize.py"))?;
    }
    let mut path = OsString::from(directory);
    if let Some(own) = command.env.get(SEARCH_PATH).filter(|it| !it.is_empty()) {
        path.push(":");
        path.push(own);
    }
    process.env(SEARCH_PATH, path);
    Ok(())
}
