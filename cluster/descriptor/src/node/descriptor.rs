//! Reads and checks the `[node]` part of a descriptor.

use super::variables::{CommandTemplate, CommandVariable, PeerList};
use super::{Database, DirectorySync, FileRecipe, MemberRecipe, NodeRecipe, PrimaryRecipe, Readiness};
use crate::Invalid;
use crate::error::invalid;
use crate::node::companion::{self, CompanionRecipe};
use crate::node::start::{FirstNode, OtherNodes, StopSignal};
use crate::node::version::{self, VersionRecipe};
use crate::node::{file, image};
use crate::validated::validated;
use schemars::JsonSchema;
use serde::Deserialize;
use std::collections::BTreeMap;

/// Maximum number of ports of a node.
pub const PORTS_MAX: usize = 16;

/// How to start a node.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, expecting = "a table")]
#[schemars(rename = "Node")]
struct RawNode {
    /// A container image in which the programs run: a name as `docker pull` takes it, an archive of
    /// `docker save`, or a folder in OCI layout. Docker is not needed.
    image: Option<String>,
    /// With an image: the program to start, and its first arguments. Default: those of the image.
    entrypoint: Option<Vec<CommandTemplate>>,
    /// The program, then its arguments. Variables: {node} {index} {ip} {data} {dir} {first} {peers}
    /// {harness} {joins}, and {brace} for a { before what would be a variable. With an image: what follows
    /// its entrypoint, as in `docker run`.
    #[serde(default)]
    command: Vec<CommandTemplate>,
    /// A program and its arguments, executed once in the first node when all nodes have been started, such
    /// as `cockroach init`. It is repeated until it exits with status 0.
    #[serde(default)]
    setup: Vec<CommandTemplate>,
    /// Environment variables of the program.
    #[serde(default)]
    env: BTreeMap<String, CommandTemplate>,
    /// With an image: folders for data, in addition to those of the image. The first is {data}.
    #[serde(default)]
    volumes: Vec<String>,
    /// With an image: the folder in which the programs start, instead of that of the image.
    working_dir: Option<String>,
    /// The user that runs the node's programs, for servers that refuse root. It must exist on this
    /// machine, or in the image. Files still belong to whoever runs the harness.
    user: Option<String>,
    /// The signal that asks a node to end. Default: that of the image, or SIGTERM.
    stop_signal: Option<StopSignal>,
    /// Starts the first node alone, and the others when it is ready.
    first: Option<FirstNode>,
    /// What all nodes but the first have in addition, such as the address of the primary for replicas.
    #[serde(default)]
    others: OtherNodes,
    /// The text of {peers}.
    peers: Option<PeerList>,
    /// With an image: further host names of nodes, such as { db = "postgres-1" }. Those of nodes that a run does
    /// not have are unknown in it.
    #[serde(default)]
    aliases: BTreeMap<String, String>,
    /// All TCP ports on which a node listens. Only --network proxy needs them.
    #[serde(default)]
    ports: Vec<u16>,
    /// What makes the creation of a file durable: "journaled", nearly any later sync, as on ext4
    /// and XFS; or "posix", only a sync of its directory. Default: journaled.
    #[serde(default = "default_directory_sync")]
    directory_sync: DirectorySync,
    /// How clients connect to the node's SQL server. Every `sql` of the descriptor needs it.
    database: Option<Database>,
    /// How to recognize that a node is ready. With an image, the default is its health check, or a
    /// connection to the first port that it exposes.
    ready: Option<Readiness>,
    /// How to ask a node whether it is the primary, for faults that target the primary.
    primary: Option<PrimaryRecipe>,
    /// How to remove and add members, for the fault `member`.
    member: Option<MemberRecipe>,
    /// Further programs that start and end with the node.
    #[serde(default)]
    also: Vec<CompanionRecipe>,
    /// Files that a node has before its first start.
    #[serde(default)]
    file: Vec<FileRecipe>,
    /// Versions of the programs, in the order of upgrades. Nodes begin with the first one.
    #[serde(default)]
    version: Vec<VersionRecipe>,
}

/// What common file systems do. A system is tested with less only if its descriptor asks for it.
pub fn default_directory_sync() -> DirectorySync {
    DirectorySync::Journaled
}

validated!(NodeRecipe from RawNode, "a table");

impl TryFrom<RawNode> for NodeRecipe {
    type Error = Invalid;

    fn try_from(mut raw: RawNode) -> Result<Self, Invalid> {
        raw.check_keys()?;
        let mut ready = raw.ready.unwrap_or_default();
        ready.set_database(raw.database.as_ref())?;
        if let Some(primary) = &mut raw.primary {
            primary.set_database(raw.database.as_ref())?;
        }
        check_ports(&raw.ports)?;
        companion::check(&raw.also)?;
        file::check(&raw.file, raw.image.is_some())?;
        version::check(&raw.version, raw.image.is_some())?;
        let recipe = NodeRecipe {
            image_name: raw.image,
            image: None,
            entrypoint: raw.entrypoint,
            command: raw.command,
            version_args: Vec::new(),
            setup: raw.setup,
            env: raw.env,
            peers: raw.peers,
            aliases: raw.aliases,
            companions: raw.also,
            files: raw.file,
            volumes: raw.volumes,
            working_dir: raw.working_dir,
            user: raw.user,
            stop_signal: raw.stop_signal,
            first: raw.first,
            others: raw.others,
            database: raw.database,
            ports: raw.ports,
            directory_sync: raw.directory_sync,
            ready,
            primary: raw.primary,
            member: raw.member,
            versions: raw.version,
        };
        let uses_peers = recipe
            .commands()
            .chain(recipe.files.iter().map(|file| &file.text))
            .any(|template| template.uses(CommandVariable::Peers));
        if uses_peers && recipe.peers.is_none() {
            return Err(invalid!("{{peers}} is used but not defined; add [node.peers]"));
        }
        Ok(recipe)
    }
}

impl RawNode {
    /// Checks the keys that describe the program and its surroundings.
    fn check_keys(&self) -> Result<(), Invalid> {
        if self.image.is_none() {
            self.check_without_image()?;
        }
        let working_folder = self.working_dir.iter().filter(|folder| *folder != "/");
        for folder in self.volumes.iter().chain(working_folder) {
            image::check_folder(folder)?;
        }
        for name in self.aliases.keys() {
            image::check_host_name(name)?;
        }
        let mut names = self.env.keys().chain(self.others.env.keys());
        if let Some(name) = names.find(|name| name.is_empty() || name.contains(['=', '\0'])) {
            return Err(invalid!(
                "env has an invalid name {name:?}; a name must not be empty or contain ="
            ));
        }
        match &self.user {
            Some(user) if user.is_empty() || user.contains('\0') => {
                Err(invalid!("user is not the name of a user; an example is postgres"))
            }
            _ => Ok(()),
        }
    }

    fn check_without_image(&self) -> Result<(), Invalid> {
        if self.command.is_empty() {
            Err(invalid!("command is empty; list the program, then its arguments"))
        } else if self.entrypoint.is_some() {
            Err(invalid!(
                "`entrypoint` requires `image`; without one, write the whole command in `command`"
            ))
        } else if self.ready.is_none() {
            Err(invalid!("missing field `ready`"))
        } else if !self.volumes.is_empty() || self.working_dir.is_some() {
            Err(invalid!("`volumes` and `working_dir` require `image`"))
        } else if !self.aliases.is_empty() {
            Err(invalid!(
                "`aliases` requires `image`; without one, nodes know each other by address"
            ))
        } else {
            Ok(())
        }
    }
}

fn check_ports(ports: &[u16]) -> Result<(), Invalid> {
    if ports.contains(&0) {
        return Err(invalid!("ports has a 0; a port is from 1 to 65535"));
    }
    for (index, port) in ports.iter().enumerate() {
        if ports[..index].contains(port) {
            return Err(invalid!("ports has {port} twice"));
        }
    }
    if ports.len() > PORTS_MAX {
        return Err(invalid!(
            "ports has {} ports; the limit is {PORTS_MAX}",
            ports.len()
        ));
    }
    Ok(())
}
