//! Parses and validates the `[node]` table of a descriptor.

use super::variables::CommandTemplate;
use super::{Database, DirectorySync, FileRecipe, MemberRecipe, NodeRecipe, PrimaryRecipe, Readiness};
use crate::Invalid;
use crate::error::invalid;
use crate::node::companion::{self, CompanionRecipe};
use crate::node::hook::Hook;
use crate::node::login::LoginRecipe;
use crate::node::start::{FirstNode, OtherNodes, StopSignal};
use crate::node::tls::TlsRecipe;
use crate::node::version::{self, VersionRecipe};
use crate::node::{file, image};
use crate::peer_list::PeerList;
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
    /// A container image to run the programs in: a `docker pull` reference, a `docker save` archive, or a
    /// directory in OCI layout. Docker is not needed.
    image: Option<String>,
    /// With an image: the program to start, and its first arguments. Default: the image's entrypoint.
    entrypoint: Option<Vec<CommandTemplate>>,
    /// The program, then its arguments. Variables: {node} {index} {index0} {count} {ip} {port} {data} {dir}
    /// {first} {peers} {others} {role.NAME} {harness} {joins} {tls}. Use {brace} for a literal { that would
    /// otherwise start a variable. With an image: the arguments after the entrypoint, as in `docker run`.
    #[serde(default)]
    command: Vec<CommandTemplate>,
    /// Additional arguments. The `args` of a role or an override are appended to this list.
    #[serde(default)]
    args: Vec<CommandTemplate>,
    /// Additional arguments for the first start of each node, such as --init. A restart omits them.
    #[serde(default)]
    initial_args: Vec<CommandTemplate>,
    /// Nodes and roles that must be ready before this node first starts.
    #[serde(default)]
    after: Vec<String>,
    /// Whether the programs use fixed ports on 127.0.0.1. Each node still has a separate network namespace,
    /// so `ports` must list every port that other nodes and clients connect to.
    #[serde(default)]
    localhost: bool,
    /// A command that runs once in the first node after all nodes have been started, such as `cockroach
    /// init`. It is retried until it exits with status 0.
    #[serde(default)]
    setup: Vec<CommandTemplate>,
    /// Requests and programs that set up the cluster, prepare a node after each start, or wait for the cluster.
    #[serde(default)]
    hook: Vec<Hook>,
    /// Environment variables of the program.
    #[serde(default)]
    env: BTreeMap<String, CommandTemplate>,
    /// With an image: data directories, in addition to the image's volumes. The first is {data}.
    #[serde(default)]
    volumes: Vec<String>,
    /// The working directory of the programs, such as {dir} or {data}. In an image: an absolute path.
    working_dir: Option<CommandTemplate>,
    /// Whether the stdin and stdout of the program are terminals, for programs that require a terminal or do not
    /// flush their output.
    #[serde(default)]
    terminal: bool,
    /// The user to run the node's programs as, for servers that refuse to run as root. The user must exist on
    /// this machine, or in the image. Files still belong to the user who runs the harness.
    user: Option<String>,
    /// The signal that requests a graceful shutdown. Default: the image's stop signal, or SIGTERM.
    stop_signal: Option<StopSignal>,
    /// Starts the first node alone, and the others when it is ready.
    first: Option<FirstNode>,
    /// Extra arguments and environment variables for all nodes except the first, such as the primary's
    /// address for replicas.
    #[serde(default)]
    others: OtherNodes,
    /// The format of {peers}, {others} and {role.NAME}.
    peers: Option<PeerList>,
    /// With an image: additional host names for nodes, such as { db = "postgres-1" }. An alias does not
    /// resolve if its node is not part of the run.
    #[serde(default)]
    aliases: BTreeMap<String, String>,
    /// All ports on which a node listens. The first is {port}. `localhost`, --network proxy and --hosts need them.
    #[serde(default)]
    ports: Vec<Port>,
    /// Which sync makes the creation of a file durable. "journaled": almost any later sync, as on ext4 and
    /// XFS. "posix": only a sync of the parent directory. Default: journaled.
    #[serde(default = "default_directory_sync")]
    directory_sync: DirectorySync,
    /// How clients connect to the node's SQL server. Required by every `sql` key in the descriptor.
    database: Option<Database>,
    /// TLS for the connections of clients and probes.
    tls: Option<TlsRecipe>,
    /// The account of clients and probes.
    login: Option<LoginRecipe>,
    /// How to detect that a node is ready. By default, a node is ready when it has opened the first of its
    /// `ports`. With an image, the default is the image's health check, or a connection to an exposed port.
    ready: Option<Readiness>,
    /// How to ask a node whether it is the primary, for faults that target the primary.
    primary: Option<PrimaryRecipe>,
    /// Lines of output on which the nodes must agree, such as the entry at each index of the log.
    #[serde(default)]
    agreement: Vec<crate::AgreementPattern>,
    /// How to remove and add members, for the `member` fault.
    member: Option<MemberRecipe>,
    /// Additional programs that start and stop with the node.
    #[serde(default)]
    also: Vec<CompanionRecipe>,
    /// Files to create before a node first starts.
    #[serde(default)]
    file: Vec<FileRecipe>,
    /// Versions of the programs, in upgrade order. Nodes start with the first version.
    #[serde(default)]
    version: Vec<VersionRecipe>,
}

/// Matches common file systems. A system is tested with weaker guarantees only if its descriptor opts in.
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
        raw.tls.iter().try_for_each(TlsRecipe::check)?;
        raw.login.iter().try_for_each(LoginRecipe::check)?;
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
            initial_args: raw.initial_args,
            after: raw.after,
            is_on_localhost: raw.localhost,
            of_roles: BTreeMap::new(),
            node_recipes: BTreeMap::new(),
            version_args: Vec::new(),
            hooks: Hook::setup(raw.setup).into_iter().chain(raw.hook).collect(),
            env: raw.env,
            peers: raw.peers,
            aliases: raw.aliases,
            companions: raw.also,
            files: raw.file,
            volumes: raw.volumes,
            working_dir: raw.working_dir,
            has_terminal: raw.terminal,
            user: raw.user,
            stop_signal: raw.stop_signal,
            first: raw.first,
            others: raw.others,
            database: raw.database,
            tls: raw.tls,
            login: raw.login,
            ports: raw.ports,
            directory_sync: raw.directory_sync,
            ready,
            primary: raw.primary,
            agreement: raw.agreement,
            member: raw.member,
            versions: raw.version,
        };
        recipe.check_variables()?;
        Ok(recipe)
    }
}

impl RawNode {
    /// Checks the keys that describe the program and its environment.
    fn check_keys(&self) -> Result<(), Invalid> {
        if self.image.is_none() {
            self.check_without_image()?;
        }
        let working_dir = self.working_dir.as_ref().filter(|_| self.image.is_some());
        let working_dir = working_dir.map(ToString::to_string).filter(|dir| dir != "/");
        if working_dir.as_ref().is_some_and(|dir| dir.contains('{')) {
            return Err(invalid!("`working_dir` in an image has no variables"));
        }
        for directory in self.volumes.iter().chain(&working_dir) {
            image::check_directory(directory)?;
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
            Some(user) if user.is_empty() || user.contains('\0') => Err(invalid!(
                "`user` is not a valid user name; an example is postgres"
            )),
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
                "`aliases` requires `image`; without one, set the names of the nodes in `nodes`"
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
