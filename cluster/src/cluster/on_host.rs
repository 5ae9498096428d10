//! A node on another machine: where its files are there, and how they get there.

use super::ClusterSpec;
use crate::error::{Error, failure};
use crate::hosts::Connection;
use crate::hosts::protocol::{Call, DeviceCall};
use crate::network::Network;
use crate::system::CommandLine;
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// The copy of the descriptor's folder there.
pub const DESCRIPTOR: &str = "descriptor";
/// Bytes of a file of the descriptor that a host may get.
const FILE_BYTES_MAX: u64 = 1 << 30;
/// What ends a path within a word of a command.
const PATH_ENDS: [char; 6] = [',', ';', ':', ' ', '"', '\''];

/// The connection to the host of a node, if it runs on another machine.
pub fn connection<'a>(network: &'a Network, node: &str) -> Option<&'a Arc<Connection>> {
    network.machines()?.connection(node)
}

/// Copies the files of the descriptor's folder that these commands name. `there` is its path on the host.
pub fn copy_files<'a>(
    host: &Connection,
    spec: &ClusterSpec,
    there: &str,
    commands: impl Iterator<Item = &'a CommandLine>,
) -> Result<(), Error> {
    if there.is_empty() {
        return Ok(());
    }
    let here = PathBuf::from(&spec.system.dir);
    let prefix = format!("{there}/");
    let mut paths: Vec<&str> = commands
        .flat_map(|command| command.argv.iter().chain(command.env.values()))
        .flat_map(|word| word.split(prefix.as_str()).skip(1))
        .map(|rest| rest.split(PATH_ENDS).next().unwrap_or(rest))
        .filter(|path| !path.split('/').any(|part| part == ".."))
        .collect();
    paths.sort_unstable();
    paths.dedup();
    for path in paths {
        copy(host, &here.join(path), &format!("{DESCRIPTOR}/{path}"))?;
    }
    Ok(())
}

/// Copies a file, or all files of a folder. What does not exist may be for the node to create.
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
    host.write(to, &content, is_program).map_err(failure_of(host))
}

/// Writes the files that a node has before its first start. Their paths are those on the host.
pub fn write_files(host: &Connection, files: Vec<(PathBuf, String)>) -> Result<(), Error> {
    let failed = failure_of(host);
    for (path, content) in files {
        let below = path.strip_prefix(&host.greeting().folder);
        let below = below.map_err(|_| failed(format!("{} is not in {{data}}", path.display())))?;
        let below = below
            .to_str()
            .ok_or_else(|| failed("a path is not UTF-8".to_owned()))?;
        host.write(below, content.as_bytes(), false).map_err(failed)?;
    }
    Ok(())
}

/// Gives the node with this number, from 1, the disk and the clock that the run needs.
pub fn create_devices(host: &Connection, spec: &ClusterSpec, number: usize) -> Result<(), Error> {
    let disk = spec
        .disks
        .map(|disks| DeviceCall::MountDisk(disks.for_node(number)));
    let mut calls = disk
        .into_iter()
        .chain(spec.clocks.then_some(DeviceCall::CreateClock));
    calls
        .try_for_each(|call| host.done(Call::Device(call)))
        .map_err(failure_of(host))
}

fn failure_of(host: &Connection) -> impl Fn(String) -> Error + Copy {
    |reason| failure!("{}: {reason}", host.node())
}

/// Deletes the data of a node, so that it can join as a new member.
pub fn clear_data(host: &Connection) -> Result<(), Error> {
    host.done(Call::ClearData).map_err(failure_of(host))
}
