//! A node on another machine, which the harness controls through the agent there.

pub mod capabilities;
mod devices;

use super::{Machine, MachineSpec, NodeClock, NodeDisk, Paths};
use crate::clock::ClockScope;
use crate::error::{Context, Error, failure};
use crate::hosts::agent::NODE;
use crate::hosts::protocol::{Call, DeviceCall};
use crate::hosts::{Connection, HostProcess};
use crate::process::{OnExit, Process, ProcessSpec};
use descriptor::{CommandLine, NodeRecipe, NodeVariables, TLS_DIRECTORY};
use devices::RemoteDevices;
use disk::DiskSpec;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::{fs, io};

/// Name of the copy of the descriptor's directory.
const DESCRIPTOR: &str = "descriptor";
/// Size limit of a file that is copied to a host.
const FILE_BYTES_MAX: u64 = 1 << 30;
/// Characters that end a path within a word of a command.
const PATH_ENDS: [char; 6] = [',', ';', ':', ' ', '"', '\''];

#[derive(Debug)]
pub struct Remote {
    host: Arc<Connection>,
    paths: Paths,
    /// The descriptor's directory on this machine.
    local_descriptor: PathBuf,
    devices: RemoteDevices,
    disk: Option<DiskSpec>,
    clocks: Option<ClockScope>,
}

impl Remote {
    pub fn new(spec: &MachineSpec<'_>, host: &Arc<Connection>, clocks: Option<ClockScope>) -> Remote {
        let greeting = host.greeting();
        let descriptor =
            (!spec.system.dir.is_empty()).then(|| format!("{}/{DESCRIPTOR}", greeting.directory));
        Remote {
            host: Arc::clone(host),
            paths: Paths {
                data: format!("{}/{NODE}/data", greeting.directory),
                harness: greeting.program.clone(),
                descriptor: descriptor.unwrap_or_default(),
            },
            local_descriptor: PathBuf::from(&spec.system.dir),
            devices: RemoteDevices(Arc::clone(host)),
            disk: spec.disk,
            clocks,
        }
    }

    /// Copies the files in the descriptor's directory that these commands refer to.
    fn copy_named_files(&self, commands: &[&CommandLine]) -> Result<(), Error> {
        if self.paths.descriptor.is_empty() {
            return Ok(());
        }
        let prefix = format!("{}/", self.paths.descriptor);
        let mut paths: Vec<&str> = commands
            .iter()
            .flat_map(|command| command.argv.iter().chain(command.env.values()))
            .flat_map(|word| word.split(prefix.as_str()).skip(1))
            .map(|rest| rest.split(PATH_ENDS).next().unwrap_or(rest))
            .filter(|path| !path.split('/').any(|part| part == ".."))
            .collect();
        paths.sort_unstable();
        paths.dedup();
        for path in paths {
            copy(
                &self.host,
                &self.local_descriptor.join(path),
                &format!("{DESCRIPTOR}/{path}"),
            )?;
        }
        Ok(())
    }
}

impl Machine for Remote {
    fn paths(&self) -> &Paths {
        &self.paths
    }

    fn starts_programs(&self) -> bool {
        !self.host.has_service()
    }

    fn write_files(&self, _: &NodeRecipe, files: Vec<(PathBuf, String)>) -> Result<(), Error> {
        let node = self.host.node();
        for (path, content) in files.iter().filter(|_| self.starts_programs()) {
            let below = path
                .strip_prefix(&self.host.greeting().directory)
                .ok()
                .and_then(Path::to_str);
            let below = below.ok_or_else(|| failure!("{node}: {} is not in {{data}}", path.display()))?;
            self.host.write(below, content.as_bytes(), false).context(node)?;
        }
        Ok(())
    }

    fn copy_certificates(&self, dir: &Path) -> Result<(), Error> {
        copy(&self.host, dir, &format!("{NODE}/{TLS_DIRECTORY}"))
    }

    fn clear_data(&self, _: &NodeRecipe) -> Result<(), Error> {
        self.host
            .call_expecting_done(Call::ClearData)
            .context(self.host.node())
    }

    fn install(
        &mut self,
        _: &NodeRecipe,
        _: &NodeVariables<'_>,
        commands: &[&CommandLine],
    ) -> Result<(), Error> {
        if !self.starts_programs() {
            return Ok(());
        }
        self.copy_named_files(commands)?;
        if let Some(disk) = self.disk {
            self.devices.call(DeviceCall::MountDisk(disk))?;
        }
        if let Some(scope) = self.clocks {
            self.devices.call(DeviceCall::CreateClock(scope))?;
        }
        Ok(())
    }

    fn spawn(&self, spec: &ProcessSpec<'_>, on_exit: OnExit) -> io::Result<Process> {
        HostProcess::start(&self.host, spec, on_exit)
    }

    /// Nothing to do: the agent empties the temporary directory when the disk loses power.
    fn lose_memory(&self) -> io::Result<()> {
        Ok(())
    }

    fn disk(&self) -> Option<&dyn NodeDisk> {
        self.disk.is_some().then_some(&self.devices)
    }

    fn clock(&self) -> Option<&dyn NodeClock> {
        self.clocks.is_some().then_some(&self.devices)
    }
}

/// Copies a file, or a directory recursively. A missing path is skipped, because the node may create it.
fn copy(host: &Connection, from: &Path, to: &str) -> Result<(), Error> {
    let failed = Error::directory(from);
    let Ok(metadata) = fs::metadata(from) else {
        return Ok(());
    };
    if metadata.is_dir() {
        let entries = fs::read_dir(from).and_then(Iterator::collect::<Result<Vec<_>, _>>);
        for entry in entries.map_err(failed)? {
            copy(
                host,
                &entry.path(),
                &format!("{to}/{}", entry.file_name().to_string_lossy()),
            )?;
        }
        return Ok(());
    }
    if metadata.len() > FILE_BYTES_MAX {
        return Err(failed(std::io::Error::other(
            "it is too large to be copied to a host",
        )));
    }
    let content = fs::read(from).map_err(failed)?;
    let is_program = metadata.permissions().mode() & 0o111 != 0;
    host.write(to, &content, is_program).context(host.node())
}
