//! The `[node]` table of a descriptor: how to start a node.
//!
//! Read next: `descriptor` for the keys, `variables` and `fill` for templates, `differences` for roles and
//! overrides, `image` for container images, `version` for upgrades, `companion` for additional programs,
//! `file` for initial files, `start` for the start order, `readiness` for readiness probes, and `primary` and
//! `member` for the requests that faults use. `tls` and `login` configure the connections of clients, and
//! `hook` has the requests that prepare a node or the cluster.

pub(crate) mod agreement;
pub(crate) mod companion;
mod descriptor;
mod differences;
pub(crate) mod file;
mod fill;
pub(crate) mod hook;
pub(crate) mod http_probe;
pub(crate) mod image;
pub(crate) mod login;
pub(crate) mod member;
pub(crate) mod primary;
pub(crate) mod readiness;
pub(crate) mod start;
pub(crate) mod tls;
mod variables;
pub(crate) mod version;

pub use descriptor::PORTS_MAX;
pub use variables::NodeVariables;
pub(super) use variables::{CommandTemplate, CommandVariable};

use crate::Invalid;
use crate::database::Database;
use crate::error::invalid;
use crate::node::companion::CompanionRecipe;
use crate::node::file::{FileRecipe, NodeFilter};
use crate::node::hook::{Hook, HookCall};
use crate::node::image::Image;
use crate::node::login::LoginRecipe;
use crate::node::member::MemberRecipe;
use crate::node::primary::{PrimaryProbe, PrimaryRecipe};
use crate::node::readiness::{Readiness, ReadyProbe};
use crate::node::start::{FirstNode, OtherNodes, StopSignal};
use crate::node::tls::TlsRecipe;
use crate::node::version::VersionRecipe;
use crate::peer_list::PeerList;
use crate::port::Port;
use crate::secret::Captured;
use crate::template::Template;
use descriptor::default_directory_sync;
use history::fault::DirectorySync;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::net::Ipv4Addr;
use std::path::PathBuf;
use std::sync::Arc;

/// Name of the directory `{tls}`, which is next to `{data}`.
pub const TLS_DIRECTORY: &str = "tls";

/// How to start a node and detect that it is ready.
#[derive(Debug, Clone, Default)]
pub struct NodeRecipe {
    /// The container image named in the descriptor: a `docker pull` reference or a path.
    pub image_name: Option<String>,
    /// The container image that the nodes run in, once it is unpacked.
    pub image: Option<Arc<Image>>,
    entrypoint: Option<Vec<CommandTemplate>>,
    command: Vec<CommandTemplate>,
    args: Vec<CommandTemplate>,
    /// Extra arguments until the node has been ready once.
    initial_args: Vec<CommandTemplate>,
    /// Extra arguments for the current version.
    version_args: Vec<CommandTemplate>,
    /// The hooks in order, beginning with the `setup` command.
    pub hooks: Vec<Hook>,
    env: BTreeMap<String, CommandTemplate>,
    pub(crate) peers: Option<PeerList>,
    /// Maps additional host names to node names.
    pub aliases: BTreeMap<String, String>,
    companions: Vec<CompanionRecipe>,
    files: Vec<FileRecipe>,
    volumes: Vec<String>,
    working_dir: Option<CommandTemplate>,
    /// Whether the stdin and stdout of the node's program are pseudo-terminals.
    pub has_terminal: bool,
    /// The user to run the node's programs as, for servers that refuse to run as root.
    pub user: Option<String>,
    stop_signal: Option<StopSignal>,
    /// If set, the first node must be ready before the others start.
    pub first: Option<FirstNode>,
    others: OtherNodes,
    /// How clients connect to the node's SQL server, if it is one.
    pub database: Option<Database>,
    /// How clients encrypt their connections.
    pub tls: Option<TlsRecipe>,
    /// How clients log in.
    pub login: Option<LoginRecipe>,
    ports: Vec<Port>,
    /// Whether the nodes listen on 127.0.0.1 and address each other there by port.
    pub is_on_localhost: bool,
    /// The nodes and roles that must be ready before this node first starts.
    pub(crate) after: Vec<String>,
    /// Which sync makes directory changes durable.
    pub directory_sync: DirectorySync,
    /// The readiness probe.
    pub ready: Readiness,
    /// How to ask a node whether it is the primary, if the system has one.
    pub primary: Option<PrimaryRecipe>,
    /// The lines of output on which the nodes must agree.
    pub agreement: Vec<crate::AgreementPattern>,
    /// How to remove and add members, if the descriptor defines it.
    pub member: Option<MemberRecipe>,
    /// The versions that the descriptor defines, in upgrade order.
    pub versions: Vec<VersionRecipe>,
    /// The recipes of the roles, by name; see [`NodeRecipe::of`].
    pub(crate) of_roles: BTreeMap<String, NodeRecipe>,
    /// The recipes of the nodes that have an override.
    pub(crate) node_recipes: BTreeMap<String, NodeRecipe>,
}

/// A program with its arguments and environment.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CommandLine {
    /// The program, then its arguments.
    pub argv: Vec<String>,
    /// Environment variables.
    pub env: BTreeMap<String, String>,
    /// Whether the program inherits some environment variables from the harness, such as `PATH`. Programs in
    /// an image do not.
    pub inherits: bool,
    /// The working directory, if it is not the node's directory.
    #[serde(default)]
    pub working_dir: Option<PathBuf>,
}

impl NodeRecipe {
    /// The recipe for nodes that speak Maelstrom's protocol. `command` is used literally.
    pub(super) fn maelstrom(command: &[String]) -> NodeRecipe {
        NodeRecipe {
            command: image::literal(command),
            directory_sync: default_directory_sync(),
            ready: Readiness::maelstrom(),
            ..NodeRecipe::default()
        }
    }

    /// Treats the nodes as already running services, so that the recipe needs no image, user or start
    /// command.
    pub fn attach(&mut self) {
        self.differing_mut().for_each(NodeRecipe::attach);
        self.image_name = None;
        self.user = None;
        if self.command.is_empty() {
            self.command = image::literal(&["service".to_owned()]);
        }
    }

    /// Configures the nodes to run in a container image, which supplies defaults for the keys that the
    /// descriptor omits.
    ///
    /// # Errors
    /// If neither the image nor the descriptor defines a command or a readiness probe, or if the recipe uses
    /// `{harness}` or a reserved path.
    pub fn run_in(&mut self, mut image: Image) -> Result<(), Invalid> {
        image.add_volumes(&self.volumes);
        if let Some(directory) = &self.working_dir {
            image.working_dir = directory.to_string().into();
        }
        if self.image_name.is_none() {
            // The descriptor was written for an installed program, so its command needs no entrypoint.
            self.entrypoint = Some(Vec::new());
        }
        if self.entrypoint.is_none() {
            self.entrypoint = Some(image::literal(&image.entrypoint));
            if self.command.is_empty() {
                self.command = image::literal(&image.command);
            }
        }
        if self.command.is_empty() && self.entrypoint.as_ref().is_none_or(Vec::is_empty) {
            return Err(invalid!("the image has no command; add `command` to [node]"));
        }
        let mut words = self.command.iter().chain(self.entrypoint.iter().flatten());
        if words.any(|word| word.uses(CommandVariable::Harness)) {
            return Err(invalid!(
                "{{harness}} is a program on this machine and is not available in the image"
            ));
        }
        for path in self
            .files
            .iter()
            .map(|file| file.path.to_string())
            .chain(image.volumes.clone())
        {
            image::check_not_reserved(&path)?;
        }
        self.ready
            .complete(image.health.as_ref(), &image.ports, !self.ports.is_empty())?;
        self.stop_signal = self.stop_signal.or(image.stop_signal);
        self.image = Some(Arc::new(image));
        Ok(())
    }

    /// The signal that requests a graceful shutdown.
    pub fn stop_signal(&self) -> StopSignal {
        self.stop_signal.unwrap_or_default()
    }

    /// The programs that hooks run inside the node.
    pub fn hook_programs(&self, variables: &NodeVariables<'_>) -> Vec<CommandLine> {
        let calls = self
            .hooks
            .iter()
            .map(|hook| hook.call(self, variables, &Captured::new()));
        let programs = calls.filter_map(|call| match call {
            HookCall::Exec(command) => Some(command),
            _ => None,
        });
        programs.collect()
    }

    /// Whether the working directory of the programs is the directory of the descriptor.
    pub fn runs_beside_descriptor(&self) -> bool {
        self.working_dir
            .as_ref()
            .is_some_and(|dir| dir.to_string() == "{dir}")
    }

    /// The words of the command, with variables unexpanded.
    pub fn command_words(&self) -> Vec<String> {
        self.command.iter().map(Template::to_string).collect()
    }

    /// The command words and environment values of all the node's programs, including probes.
    fn commands(&self) -> impl Iterator<Item = &CommandTemplate> {
        let companions = self.companions.iter();
        self.command
            .iter()
            .chain(self.entrypoint.iter().flatten())
            .chain(&self.args)
            .chain(&self.initial_args)
            .chain(&self.working_dir)
            .chain(self.hooks.iter().flat_map(Hook::templates))
            .chain(self.env.values())
            .chain(self.first.iter().flat_map(|first| &first.args))
            .chain(self.others.args.iter().chain(self.others.env.values()))
            .chain(companions.flat_map(|companion| companion.command.iter().chain(companion.env.values())))
            .chain(self.ready.command())
            .chain(self.primary.iter().flat_map(PrimaryRecipe::command))
            .chain(self.member.iter().flat_map(MemberRecipe::joins_with))
            .chain(self.versions.iter().flat_map(VersionRecipe::commands))
    }

    /// The names and contents of the nodes' initial files, with variables unexpanded.
    pub fn file_templates(&self) -> Vec<(String, String)> {
        let files = self.files.iter();
        let described = files.map(|file| {
            let path = file.path.to_string();
            let name = match file.nodes {
                NodeFilter::All => path,
                NodeFilter::First => format!("{path} of the first node"),
                NodeFilter::Others => format!("{path} of the other nodes"),
            };
            (name, file.text.to_string())
        });
        described.collect()
    }

    /// The paths below `{dir}/` that appear in commands or in the node's files.
    pub(super) fn named_files(&self) -> Vec<String> {
        let of_members = self.member.iter().flat_map(MemberRecipe::command_words);
        let words = self.commands().map(Template::to_string).chain(of_members);
        let named = words.filter_map(|word| word.strip_prefix("{dir}/").map(str::to_owned));
        let of_versions = self.versions.iter().flat_map(VersionRecipe::files);
        let texts = self
            .files
            .iter()
            .chain(of_versions)
            .map(|file| file.text.to_string());
        let of_others = self.differing().flat_map(NodeRecipe::named_files);
        named
            .chain(texts.flat_map(|text| file::paths(&text)))
            .chain(of_others)
            .collect()
    }

    /// Replaces the program of the command and keeps the arguments.
    ///
    /// # Errors
    /// If the operating system cannot run a program of this name.
    pub fn replace_program(&mut self, program: &str) -> Result<(), Invalid> {
        if self.image_name.is_some() {
            return Err(invalid!(
                "the nodes run in a container image; build one with the other program"
            ));
        }
        if program.is_empty() || program.contains('\0') {
            return Err(invalid!("invalid program name {program:?}"));
        }
        self.set_program(Template::literal(program));
        Ok(())
    }

    pub(super) fn set_program(&mut self, program: CommandTemplate) {
        let former = std::mem::replace(&mut self.command[0], program.clone());
        for other in self
            .differing_mut()
            .filter(|other| other.command.first() == Some(&former))
        {
            other.command[0] = program.clone();
        }
    }

    /// Applies a version's arguments, environment variables and files.
    pub(super) fn apply_version(
        &mut self,
        args: &[CommandTemplate],
        env: &BTreeMap<String, CommandTemplate>,
        files: &[FileRecipe],
    ) {
        for other in self.with_same_program_mut() {
            other.apply_version(args, env, files);
        }
        self.version_args = args.to_vec();
        self.env.extend(env.clone());
        let path = |file: &FileRecipe| file.path.to_string();
        self.files
            .retain(|file| files.iter().all(|other| path(other) != path(file)));
        self.files.extend_from_slice(files);
    }

    /// The command of one node.
    pub fn command_line(&self, variables: &NodeVariables<'_>) -> CommandLine {
        let command = self
            .entrypoint
            .iter()
            .flatten()
            .chain(&self.command)
            .chain(&self.args)
            .chain(&self.version_args);
        if variables.node.index == 1 {
            return self.fill_command(command, &self.env, variables);
        }
        let others = &self.others;
        let mut env = self.env.clone();
        env.extend(others.env.clone());
        self.fill_command(command.chain(&others.args), &env, variables)
    }

    /// Extra arguments that apply until the node has been ready once.
    pub fn first_args(&self, variables: &NodeVariables<'_>) -> Vec<String> {
        let first = self.first.iter().filter(|_| variables.node.index == 1);
        let args = first.flat_map(|first| &first.args);
        self.fill_arguments(self.initial_args.iter().chain(args), variables)
    }

    /// The command of a node that starts as a new member. `variables.hosts` are the current
    /// members.
    pub fn joining_command_line(&self, variables: &NodeVariables<'_>) -> CommandLine {
        let mut command = self.command_line(variables);
        let joins_with = self.member.iter().flat_map(MemberRecipe::joins_with);
        command.argv.extend(self.fill_arguments(joins_with, variables));
        command
    }

    /// The names and commands of one node's companions.
    pub fn companions(&self, variables: &NodeVariables<'_>) -> Vec<(String, CommandLine)> {
        self.companions
            .iter()
            .map(|companion| {
                let command = self.fill_command(&companion.command, &companion.env, variables);
                (companion.name.clone(), command)
            })
            .collect()
    }

    /// The readiness probe for one node. `ip` is the node's address as seen by clients.
    pub fn ready_probe(&self, variables: &NodeVariables<'_>, ip: Ipv4Addr) -> ReadyProbe {
        let variables = NodeVariables { ip, ..*variables };
        let fill = |template: &CommandTemplate| self.fill(template, &variables);
        let fill_in_node = |words: &[CommandTemplate]| self.program(words, &variables);
        self.ready.probe(variables.node, ip, fill, fill_in_node)
    }

    /// The primary probe for one node, if the descriptor defines one. `ip` is the node's address as seen by
    /// clients.
    pub fn primary_probe(&self, variables: &NodeVariables<'_>, ip: Ipv4Addr) -> Option<PrimaryProbe> {
        let variables = NodeVariables { ip, ..*variables };
        let fill = |template: &CommandTemplate| self.fill(template, &variables);
        let primary = self.primary.as_ref().filter(|_| variables.node.serves_clients)?;
        Some(primary.probe(variables.node, ip, fill))
    }

    /// The paths and contents of one node's initial files, as its programs see them.
    pub fn files(&self, variables: &NodeVariables<'_>) -> Vec<(PathBuf, String)> {
        self.fill_files(&self.files, variables)
    }

    /// Expands the command of a program that runs inside a node.
    pub(super) fn program(&self, words: &[CommandTemplate], variables: &NodeVariables<'_>) -> Vec<String> {
        self.fill_command(words, &self.env, variables).argv
    }

    /// The paths and contents of files, as programs of the node see them.
    pub(super) fn fill_files(
        &self,
        files: &[FileRecipe],
        variables: &NodeVariables<'_>,
    ) -> Vec<(PathBuf, String)> {
        let image = self.image.as_deref();
        let variables = &image.map_or(*variables, |image| image.variables(variables));
        files
            .iter()
            .filter(|file| file.nodes.selects(variables.node.index))
            .map(|file| {
                let path = self.fill(&file.path, variables);
                (PathBuf::from(path), self.fill(&file.text, variables))
            })
            .collect()
    }
}
