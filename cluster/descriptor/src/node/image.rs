//! The container image that the programs of a node run in: `image` and `entrypoint` of `[node]`.
//!
//! The harness fetches and unpacks it before the run. [`NodeRecipe::run_in`] then takes from the image
//! whatever the descriptor leaves open, as Docker does. `cluster::sandbox` makes it the root file system
//! of each node.
//!
//! [`NodeRecipe::run_in`]: crate::NodeRecipe::run_in

use crate::error::invalid;
use crate::node::start::StopSignal;
use crate::node::{CommandTemplate, NodeVariables};
use crate::template::Template;
use crate::{Invalid, NodeInfo};
use std::collections::BTreeMap;
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// Where programs in an image find the descriptor's folder, `{dir}`.
const DESCRIPTOR_FOLDER: &str = "/harness";
/// Where programs are found in an image that does not say it.
const PATH: &str = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
/// Folders that no volume and no file of a descriptor can replace.
const RESERVED: [&str; 5] = ["/proc", "/sys", "/dev", DESCRIPTOR_FOLDER, "/harness-clock"];
/// `{data}` in an image without a volume.
const DATA: &str = "/data";

/// An unpacked container image, with its defaults.
#[derive(Debug, Clone)]
pub struct Image {
    /// Its name, as the user typed it: `redis:7`.
    pub name: String,
    /// Names exactly this image: `docker.io/library/redis@sha256:...`.
    pub pinned: String,
    /// SHA-256 of its configuration, in hexadecimal.
    pub sha256: String,
    /// Its files, which no node changes.
    pub root: PathBuf,
    /// The program to start, and its first arguments.
    pub entrypoint: Vec<String>,
    /// The arguments that a descriptor's `command` replaces.
    pub command: Vec<String>,
    /// Environment variables.
    pub env: BTreeMap<String, String>,
    /// The user that runs the programs.
    pub user: ImageUser,
    /// The working directory.
    pub working_dir: PathBuf,
    /// Folders for data. The first is `{data}`.
    pub volumes: Vec<String>,
    /// The signal that asks the program to end.
    pub stop_signal: Option<StopSignal>,
    /// How to find out whether a node is ready.
    pub health: Option<HealthCheck>,
    /// A TCP port on which the program listens.
    pub port: Option<u16>,
}

/// A user of an image.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ImageUser {
    /// The user id.
    pub user: u32,
    /// The group id.
    pub group: u32,
    /// The home folder.
    pub home: String,
}

/// A program in the image that exits with status 0 if the node is ready.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HealthCheck {
    /// The program, then its arguments.
    pub command: Vec<String>,
    /// Time limit of the program.
    pub timeout: Duration,
    /// Time that the node may need to start.
    pub start_period: Duration,
}

/// A folder of the machine that a node in an image sees.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SharedFolder {
    /// Its path on the machine.
    pub machine: PathBuf,
    /// Its path in the image.
    pub image: PathBuf,
    /// Whether the node cannot write to it.
    pub read_only: bool,
}

impl SharedFolder {
    /// A directory that the node can only read.
    pub fn read_only(machine: impl Into<PathBuf>, image: &str) -> SharedFolder {
        SharedFolder {
            machine: machine.into(),
            image: image.into(),
            read_only: true,
        }
    }
}

impl Image {
    /// The variables as programs in the image see them.
    pub fn variables<'a>(&'a self, variables: &NodeVariables<'a>) -> NodeVariables<'a> {
        NodeVariables {
            data: self.volumes.first().map_or(DATA, String::as_str),
            dir: DESCRIPTOR_FOLDER,
            ..*variables
        }
    }

    /// The folders that hold the data of a node, given its data directory.
    pub fn volumes(&self, data: &Path) -> Vec<SharedFolder> {
        let shared = |machine: PathBuf, image: &str| SharedFolder {
            machine,
            image: image.into(),
            read_only: false,
        };
        match self.volumes.as_slice() {
            [] => vec![shared(data.to_owned(), DATA)],
            [only] => vec![shared(data.to_owned(), only)],
            several => several
                .iter()
                .map(|path| shared(data.join(path.trim_matches('/').replace('/', "-")), path))
                .collect(),
        }
    }

    /// The descriptor's folder, which programs may read.
    pub fn descriptor_folder(dir: &str) -> SharedFolder {
        SharedFolder::read_only(dir, DESCRIPTOR_FOLDER)
    }

    /// The folder on the machine of the volume that contains a file, and the path of the file below it. `None`
    /// for other files.
    pub fn in_volume(&self, file: &Path, data: &Path) -> Option<(PathBuf, PathBuf)> {
        self.volumes(data).into_iter().find_map(|folder| {
            let below = file.strip_prefix(&folder.image).ok()?;
            Some((folder.machine, below.to_owned()))
        })
    }

    /// Adds folders for data before its own. Of two folders, one in the other, the outer one remains.
    pub(crate) fn add_volumes(&mut self, more: &[String]) {
        let all: Vec<String> = more.iter().chain(&self.volumes).cloned().collect();
        self.volumes.clear();
        for path in &all {
            let around = all.iter().filter(|other| Path::new(path).starts_with(other));
            let outer = around.min_by_key(|other| other.len()).unwrap_or(path);
            if !self.volumes.contains(outer) {
                self.volumes.push(outer.clone());
            }
        }
    }

    /// The environment of a program of this node.
    pub(crate) fn environment(&self, node: &str) -> BTreeMap<String, String> {
        let mut env = BTreeMap::from([
            ("PATH".to_owned(), PATH.to_owned()),
            ("HOME".to_owned(), self.user.home.clone()),
            ("HOSTNAME".to_owned(), node.to_owned()),
        ]);
        env.extend(self.env.clone());
        env
    }
}

/// Refuses a path that belongs to the kernel or to the harness.
///
/// # Errors
/// The folder to which the path belongs.
pub fn check_not_reserved(path: &str) -> Result<(), Invalid> {
    match RESERVED
        .iter()
        .find(|reserved| Path::new(path).starts_with(reserved))
    {
        Some(reserved) => Err(invalid!("{path:?} cannot be used: a node has its own {reserved}")),
        None => Ok(()),
    }
}

/// Checks the path of a folder in an image.
///
/// # Errors
/// How to write it.
pub fn check_folder(path: &str) -> Result<(), Invalid> {
    let is_plain = |part: &str| !part.is_empty() && part != "." && part != "..";
    match path.strip_prefix('/') {
        Some(below) if below.split('/').all(is_plain) && !path.contains('\0') => Ok(()),
        _ => Err(invalid!(
            "invalid folder {path:?}; write its absolute path in the image, such as /var/lib/mydb"
        )),
    }
}

/// Checks a further host name of a node.
///
/// # Errors
/// What is allowed.
pub fn check_host_name(name: &str) -> Result<(), Invalid> {
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || "-_.".contains(c);
    let has_valid_start = name.starts_with(|c: char| c.is_ascii_alphanumeric());
    if has_valid_start && name.len() <= 253 && name.chars().all(is_allowed) && name != "localhost" {
        return Ok(());
    }
    Err(invalid!(
        "invalid host name {name:?} in aliases; use letters, digits, -, _ and ., but not localhost"
    ))
}

/// The files by which the nodes find each other, and themselves, by name. A name of a node has priority over
/// the same name in `aliases`.
pub fn host_files(
    node: &str,
    hosts: &[(NodeInfo, Ipv4Addr)],
    aliases: &BTreeMap<String, String>,
) -> Vec<(PathBuf, String)> {
    let mut table = "127.0.0.1 localhost\n".to_owned();
    let is_node = |alias: &String| hosts.iter().any(|(node, _)| node.name == *alias);
    for (NodeInfo { name, .. }, ip) in hosts {
        table.push_str(&format!("{ip} {name}"));
        for (alias, _) in aliases
            .iter()
            .filter(|(alias, of)| *of == name && !is_node(alias))
        {
            table.push_str(&format!(" {alias}"));
        }
        table.push('\n');
    }
    vec![
        ("/etc/hosts".into(), table),
        ("/etc/hostname".into(), format!("{node}\n")),
        // There is no name server in the sandbox. Without this file, programs wait for one on localhost.
        (
            "/etc/resolv.conf".into(),
            "options timeout:1 attempts:1\n".to_owned(),
        ),
    ]
}

/// The words of an image, which has no variables.
pub(crate) fn literal(words: &[String]) -> Vec<CommandTemplate> {
    words.iter().map(|word| Template::literal(word)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nodes_have_their_further_names() {
        let hosts =
            [("a", 1), ("b", 2)].map(|(name, last)| (NodeInfo::new(name, 1), Ipv4Addr::new(10, 0, 0, last)));
        let aliases = [("db", "a"), ("a.local", "a"), ("b", "a"), ("x", "gone")];
        let aliases = aliases.map(|(alias, node)| (alias.to_owned(), node.to_owned()));
        let files = host_files("a", &hosts, &BTreeMap::from(aliases));
        assert_eq!(
            files[0].1,
            "127.0.0.1 localhost\n10.0.0.1 a a.local db\n10.0.0.2 b\n"
        );
        for name in ["", "a b", "-a", "localhost", "a\n1.2.3.4"] {
            assert!(check_host_name(name).is_err(), "{name:?}");
        }
    }
}
