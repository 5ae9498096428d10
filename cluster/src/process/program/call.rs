//! One call of a command-line client: it gets its whole input at once, and its output ends when it exits.

use super::{LINE_BYTES_MAX, LineError, Program, ProgramSpec};
use crate::process::wait_for_exit;
use crate::threads::lock;
use std::collections::BTreeMap;
use std::io;
use std::process::ExitStatus;
use std::sync::{Arc, Mutex};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

/// A started command. Dropping it kills the command and all its descendants.
#[derive(Debug)]
pub struct ClientCall {
    program: Program,
    stderr: Arc<Mutex<Vec<u8>>>,
}

/// The exit status and the whole output of a command.
#[derive(Debug)]
pub struct CallOutput {
    /// How the command ended.
    pub status: ExitStatus,
    /// Shorter than [`LINE_BYTES_MAX`].
    pub stdout: Vec<u8>,
    /// Shorter than [`LINE_BYTES_MAX`]. Every line ends with a newline.
    pub stderr: Vec<u8>,
}

impl ClientCall {
    /// Starts a command with further environment variables. Must be called within a runtime.
    ///
    /// # Errors
    /// As [`Program::start`].
    pub fn start(env: &BTreeMap<String, String>, spec: &ProgramSpec<'_>) -> io::Result<ClientCall> {
        let stderr = Arc::new(Mutex::new(Vec::new()));
        let collected = Arc::clone(&stderr);
        let program = Program::start_observed(env, spec, LINE_BYTES_MAX, move |line, _| {
            let mut collected = lock(&collected);
            if collected.len() < LINE_BYTES_MAX {
                collected.extend_from_slice(line);
                collected.push(b'\n');
            }
        })?;
        Ok(ClientCall { program, stderr })
    }

    /// Writes the input, and waits until the command has exited and its descendants are gone.
    ///
    /// # Errors
    /// When stdout cannot be read, or stdout or stderr is too long.
    pub async fn communicate(mut self, input: &str) -> Result<CallOutput, LineError> {
        let program = &mut self.program;
        let (stdin, pipe) = (program.stdin.take(), program.stdout.get_mut());
        let mut stdout = Vec::new();
        let write = async {
            if let Some(mut stdin) = stdin {
                // A program may exit without reading its input.
                let _ = stdin.write_all(input.as_bytes()).await;
            }
            Ok(())
        };
        let read = async {
            while pipe.read_buf(&mut stdout).await? > 0 {
                check_length(&stdout)?;
            }
            Ok::<(), LineError>(())
        };
        tokio::select! {
            result = async { tokio::try_join!(write, read) } => drop(result?),
            _ = wait_for_exit(&mut program.exit) => {}
        }
        let status = wait_for_exit(&mut program.exit).await.status;
        // A process that is not a descendant may still hold the pipe, so its end cannot be awaited.
        let mut chunk = [0; 4096];
        while let Ok(bytes @ 1..) = nix::unistd::read(&*pipe, &mut chunk) {
            stdout.extend_from_slice(&chunk[..bytes]);
            check_length(&stdout)?;
        }
        let stderr = std::mem::take(&mut *lock(&self.stderr));
        check_length(&stderr)?;
        Ok(CallOutput {
            status,
            stdout,
            stderr,
        })
    }
}

fn check_length(output: &[u8]) -> Result<(), LineError> {
    if output.len() < LINE_BYTES_MAX {
        return Ok(());
    }
    Err(io::Error::other(format!("it is longer than {LINE_BYTES_MAX} bytes")).into())
}
