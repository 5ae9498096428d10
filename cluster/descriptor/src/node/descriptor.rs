//! Reads and checks the `[node]` part of a descriptor.

use super::variables::{CommandTemplate, PeerList};
use super::{Database, DirectorySync, FileRecipe, MemberRecipe, NodeRecipe, PrimaryRecipe, Readiness};
use crate::Invalid;
use crate::error::invalid;
use crate::node::companion::{self, CompanionRecipe};
use crate::node::start::{FirstNode, OtherNodes, StopSignal};
use crate::node::version::{self, VersionRecipe};
use crate::node::{file, image};
use crate::port::Port;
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
    /// The program, then its arguments. Variables: {node} {index} {index0} {count} {ip} {port} {data} {dir} {first}
    /// {peers} {others} {role.NAME} {harness} {joins}, and {brace} for a { before what would be a variable. With an
    /// image: what follows its entrypoint, as in `docker run`.
    #[serde(default)]
    command: Vec<CommandTemplate>,
    /// Further arguments. A role or an override adds its own to them.
    #[serde(default)]
    args: Vec<CommandTemplate>,
    /// Nodes and roles that have to be ready before this node starts for the first time.
    #[serde(default)]
    after: Vec<String>,
    /// Whether the programs use fixed ports on 127.0.0.1. Each node still has its own network; `ports` must list
    /// all ports at which other nodes and clients reach it.
    #[serde(default)]
    localhost: bool,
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
    /// The directory in which the programs start, such as {dir} or {data}. In an image: an absolute path.
    working_dir: Option<CommandTemplate>,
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
    /// The text of {peers}, {others} and {role.NAME}.
    peers: Option<PeerList>,
    /// With an image: further host names of nodes, such as { db = "postgres-1" }. Those of nodes that a run does
    /// not have are unknown in it.
    #[serde(default)]
    aliases: BTreeMap<String, String>,
    /// All ports on which a node listens. The first is {port}. `localhost`, --network proxy and --hosts need them.
    #[serde(default)]
    ports: Vec<Port>,
    /// What makes the creation of a file durable: "journaled", nearly any later sync, as on ext4
    /// and XFS; or "posix", only a sync of its directory. Default: journaled.
    #[serde(default = "default_directory_sync")]
    directory_sync: DirectorySync,
    /// How clients connect to the node's SQL server. Every `sql` of the descriptor needs it.
    database: Option<Database>,
    /// How to recognize that a node is ready. By default, when it has opened the first of its `ports`. With an
    /// image, the default is its health check, or a connection to the first port that it exposes.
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
        let default = || match raw.image {
            Some(_) => Readiness::default(),
            None => Readiness::first_port(),
        };
        let mut ready = raw.ready.unwrap_or_else(default);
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
            args: raw.args,
            after: raw.after,
            is_on_localhost: raw.localhost,
            of_roles: BTreeMap::new(),
            of_nodes: BTreeMap::new(),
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
        recipe.check_variables()?;
        Ok(recipe)
    }
}

impl RawNode {
    /// Checks the keys that describe the program and its surroundings.
    fn check_keys(&self) -> Result<(), Invalid> {
        if self.image.is_none() {
            self.check_without_image()?;
        }
        let working_dir = self.working_dir.as_ref().filter(|_| self.image.is_some());
        let working_dir = working_dir.map(ToString::to_string).filter(|dir| dir != "/");
        if working_dir.as_ref().is_some_and(|dir| dir.contains('{')) {
            return Err(invalid!("`working_dir` in an image has no variables"));
        }
        for folder in self.volumes.iter().chain(&working_dir) {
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
        } else if self.ready.is_none() && self.ports.is_empty() {
            Err(invalid!(
                "missing field `ready`; add it, or list the node's `ports`"
            ))
        } else if !self.volumes.is_empty() {
            Err(invalid!("`volumes` requires `image`"))
        } else if !self.aliases.is_empty() {
            Err(invalid!(
                "`aliases` requires `image`; without one, nodes know each other by address"
            ))
        } else {
            Ok(())
        }
    }
}

fn check_ports(ports: &[Port]) -> Result<(), Invalid> {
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
