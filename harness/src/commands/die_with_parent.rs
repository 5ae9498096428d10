//! `harness tied`: executes another program, which the kernel kills when the parent process dies.

use crate::cli::DieWithParentOptions;
use crate::process::{exit, parent_death};
use anyhow::{Error, Result};
use std::os::unix::process::CommandExt;
use std::process::{Command, ExitCode};

pub fn run(options: &DieWithParentOptions) -> Result<ExitCode> {
    if !parent_death::die_with_parent(options.die_with)? {
        return Ok(ExitCode::from(exit::TERMINATED));
    }
    let (program, arguments) = options.command.split_first().expect("clap requires a program");
    // `exec` returns only if it fails.
    let error = Command::new(program).args(arguments).exec();
    Err(Error::new(error).context(format!("cannot start {}", program.display())))
}
