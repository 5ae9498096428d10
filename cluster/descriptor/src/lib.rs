//! Descriptors: TOML files that define how to start a system and how clients talk to it. They make a system
//! testable without any Rust code.
//!
//! [`System::parse`] validates the whole descriptor up front, so that descriptor errors cannot surface during
//! a run. The other functions build commands and requests, and interpret responses. They open no connection:
//! the `cluster` crate starts the nodes, and the `harness` crate runs the clients.
//!
//! Read next: `cluster/systems/paxos.toml` for an example; `node` for the `[node]` table; `workload` for the
//! `[workload]` tables; `role` and `layout` for heterogeneous nodes; `placeholders` and `template` for `{variables}`; `settings`
//! for `{settings.x}`; `secret` for `{env.X}`; `when` for optional TLS and logins; `grpc` and [`proto`] for gRPC; [`compose`]
//! for the conversion of Compose files.

mod addresses;
mod captured;
mod client_ports;
pub mod compose;
mod correction;
mod database;
mod decoder;
mod env_file;
mod error;
mod grpc;
mod layout;
mod local_command;
mod messages;
mod milliseconds;
mod needs;
mod node;
mod node_info;
mod node_names;
mod one_or_list;
mod operations;
mod operator;
mod outside;
mod pattern;
mod peer_list;
mod placeholders;
mod plain_text;
mod port;
pub mod proto;
mod replica;
mod role;
mod secret;
mod settings;
pub mod suggest;
mod template;
pub mod text_file;
mod texts;
mod validated;
mod when;
mod workload;

pub use addresses::Addresses;
pub use captured::NeededValue;
pub use correction::Correction;
pub use database::Database;
pub use decoder::DecoderRecipe;
pub use error::Invalid;
pub use layout::all_ports;
pub use local_command::LocalCommand;
pub use messages::{MessageKind, MessageRole, Messages, Selectors};
pub use milliseconds::{Failover, Milliseconds};
pub use needs::NeededFile;
pub use node::agreement::AgreementPattern;
pub use node::companion::CompanionRecipe;
pub use node::file::{FILES_MAX, FileRecipe};
pub use node::hook::{Hook, HookCall, HookEvent};
pub use node::http_probe::HttpCondition;
pub use node::image::{HealthCheck, Image, ImageUser, check_directory, check_host_name, check_not_reserved};
pub use node::image::{SharedDirectory, host_files};
pub use node::login::LoginRecipe;
pub use node::member::{ExpectedStatus, MemberChange, MemberRecipe, MemberRequest, NodeIdentity};
pub use node::primary::{PrimaryProbe, PrimaryRecipe, RespCondition};
pub use node::readiness::{Readiness, ReadyProbe};
pub use node::start::{FirstNode, OtherNodes, StopSignal};
pub use node::tls::TlsRecipe;
pub use node::version::{Version, VersionRecipe, check_name as check_version_name};
pub use node::{CommandLine, NodeRecipe, NodeVariables, PORTS_MAX, TLS_DIRECTORY};
pub use node_info::NodeInfo;
pub use node_names::{NODES_MAX, NodeNames, ROLE_NAMES, check_node_name};
pub use operations::Operations;
pub use operator::OperatorRequest;
pub use outside::Outside;
pub use pattern::compile_pattern;
pub use peer_list::PeerList;
pub use protocols::connector::HttpRequest;
pub use replica::{Replica, ReplicaState};
pub use role::Role;
pub use secret::{Captured, Secret, fill_secrets, forget_captured, publish_captured};
pub use settings::Settings;
pub use when::When;
pub use workload::answer::MatchedRule;
pub use workload::custom::{Call, CustomWorkload, Draw, is_plain_name};
pub use workload::expectation::UnexpectedResponse;
pub use workload::http_operation::{HttpOperation, KeyPlace, RequestVariables};
pub use workload::preliminary::PreliminaryRequest;
pub use workload::promises::{DeliveryOrder, Redelivery, WorkloadPromises};
pub use workload::reply::ReplySet;
pub use workload::resp_operation::RespOperation;
pub use workload::result_location::Encoding;
pub use workload::sql_operation::SqlOperation;
pub use workload::status::StatusSet;
pub use workload::subscription::{Frames, Received, ReceivedEvent, SubscriptionRecipe, SubscriptionRequest};
pub use workload::text_operation::{TextOperation, TextRequest, TextResponse, Transport};
pub use workload::values::Values;
pub use workload::{ClientCommand, Operation, ServedBy, WATCH, WATCH_ALL, WorkloadRecipe};

use error::invalid;
use placeholders::RequestVariable;
use protocols::maelstrom::{Topology, Workload};
use schemars::JsonSchema;
use serde::Deserialize;
use std::collections::{BTreeMap, BTreeSet};

/// A system under test.
#[derive(Debug, Clone, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, expecting = "a table")]
pub struct System {
    /// Name of the system.
    pub name: String,
    /// A one-line description of the system.
    pub description: String,
    /// The time in milliseconds that a connected majority may need after a fault before it serves requests
    /// again, including failure detection and leader election. By default, operations are expected to succeed
    /// after a second or two.
    #[serde(rename = "failover_ms")]
    #[schemars(with = "Option<u32>", range(min = 1, max = 600_000))]
    pub failover: Option<Failover>,
    /// The number of voting nodes that may be down or cut off while the others keep serving, if that is less than any
    /// minority. 0 for a system that needs all its nodes.
    pub tolerated_failures: Option<u8>,
    /// If false, a test has stepped rounds only with `--steps on` or `--steps only`. Default: true.
    pub steps: Option<bool>,
    /// The number of writes after which a member that has missed them needs a snapshot. Some stepped rounds write that many. Default: 104.
    pub fill_writes: Option<std::num::NonZeroU16>,
    /// If false, only stepped rounds send the requests of `operator`. Default: true.
    pub timed_operator: Option<bool>,
    /// The number of nodes, or their names. --nodes and --node-count override it. Default: n1 to n5.
    #[serde(default)]
    pub nodes: NodeNames,
    /// How to start a node and detect that it is ready. With roles, this table holds the keys that all roles
    /// share.
    #[serde(default)]
    pub node: NodeRecipe,
    /// Groups of nodes that run different programs, by role name. A role sets the keys of `node` that differ
    /// for its nodes.
    #[serde(default, rename = "role")]
    pub roles: BTreeMap<String, Role>,
    /// Per-node overrides of the keys of `node`, by node name.
    #[serde(default, rename = "override")]
    pub overrides: BTreeMap<String, NodeRecipe>,
    /// The versions that nodes run during the test, starting with the initial version. Empty if there is only
    /// one version, which `node` describes.
    #[serde(skip)]
    pub versions: Vec<Version>,
    /// The command that builds the programs. It runs once in the descriptor's directory, on the real files, before any
    /// node starts.
    pub build: Option<LocalCommand>,
    /// The .proto files or descriptor sets for `grpc` requests, for `decoder` and for the names in traces.
    #[serde(default)]
    pub proto: Vec<String>,
    /// Further directories with imports of the .proto files.
    #[serde(default)]
    pub proto_paths: Vec<String>,
    /// The compiled files of `proto`.
    #[serde(skip)]
    pub proto_schema: proto::ProtoSchema,
    /// How to read the binary messages between nodes in stepped rounds.
    pub decoder: Option<DecoderRecipe>,
    /// What the messages between the nodes mean, for the explanations of stepped rounds.
    #[serde(default)]
    pub messages: Messages,
    /// An installation hint, shown if the programs are missing: `apt-get install etcd-server`.
    pub install: Option<String>,
    /// Files and programs that the nodes need: on this machine, or in the image of --image. An entry may be a list
    /// of alternatives.
    #[serde(default)]
    pub needs: Vec<NeededFile>,
    /// Like `needs`, for client programs, which always run on this machine.
    #[serde(default)]
    pub client_needs: Vec<NeededFile>,
    /// Arguments that make the node's program print its version and exit, such as `--version`. Without them,
    /// runs do not record the version.
    #[serde(default)]
    pub version_args: Vec<String>,
    /// Lets nodes, hooks and client programs change your files, instead of a private view of them. Default: false.
    #[serde(default)]
    pub real_files: bool,
    /// Values for {settings.name} anywhere in the descriptor. `--set name=value` overrides a value.
    #[serde(default)]
    pub settings: BTreeMap<String, String>,
    /// Keys of `node` that apply only with [node.tls] or [node.login].
    #[serde(default)]
    pub when: When,
    /// The secrets that the descriptor refers to; see [`System::load_secrets`].
    #[serde(skip)]
    pub secrets: BTreeSet<Secret>,
    /// The captured values that the clients use; see [`System::missing_value`].
    #[serde(skip)]
    pub needed_values: Vec<NeededValue>,
    /// Workloads by name. Each has an operation for every function, or a client program.
    #[serde(default, rename = "workload")]
    pub workloads: BTreeMap<String, WorkloadRecipe>,
    /// Requests of an operator by name, such as a transfer of the leadership or a snapshot. Any node may get them at any
    /// time. {member} {member_index} {member_index0} {member_ip} {member_joins} stand for another node.
    #[serde(default)]
    pub operator: BTreeMap<String, Operation>,
    /// The same requests, ready to be sent.
    #[serde(skip)]
    pub operator_requests: Vec<OperatorRequest>,
    /// How to ask a member for its own position and state.
    pub replica: Option<Replica>,
    /// The request of `replica`, ready to be sent.
    #[serde(skip)]
    pub replica_request: Option<OperatorRequest>,
    /// Directory of the descriptor, for `{dir}`. Empty if the descriptor is not a file.
    #[serde(skip)]
    pub dir: String,
    /// Text of the descriptor. Empty if there is none.
    #[serde(skip)]
    pub text: String,
    /// The supporting files of an embedded descriptor, such as its client program, as (path below `{dir}`,
    /// contents).
    #[serde(skip)]
    pub files: &'static [(&'static str, &'static str)],
    /// The workload of a system that speaks Maelstrom's protocol. Such a system has no descriptor.
    #[serde(skip)]
    pub maelstrom: Option<Workload>,
    /// The topology of a Maelstrom system, for workloads that use one.
    #[serde(skip)]
    pub topology: Topology,
}

impl System {
    /// A system whose nodes speak Maelstrom's protocol. `command` is used literally, without variable
    /// substitution.
    pub fn maelstrom(name: &str, command: &[String], workload: Workload) -> System {
        System {
            name: name.to_owned(),
            description: "nodes that speak Maelstrom's protocol".to_owned(),
            node: NodeRecipe::maelstrom(command),
            maelstrom: Some(workload),
            ..System::default()
        }
    }

    /// The files that the system uses from the descriptor's directory, relative to that directory. They are
    /// found as `{dir}/path` in command arguments, in the nodes' files and in `proto`.
    pub fn named_files(&self) -> BTreeSet<String> {
        let clients = self
            .workloads
            .values()
            .filter_map(|workload| workload.client.as_ref());
        let of_commands = self
            .text_operations()
            .flat_map(TextOperation::templates)
            .map(ToString::to_string);
        let custom = self.workloads.values().filter_map(|it| it.custom.as_ref());
        let decoder = self.decoder.as_ref().and_then(|it| it.command.as_ref());
        clients
            .flat_map(ClientCommand::words)
            .chain(custom.flat_map(|custom| custom.model_command("{dir}")))
            .chain(of_commands)
            .chain(decoder.into_iter().flat_map(|command| command.words("{dir}")))
            .filter_map(|word| word.strip_prefix("{dir}/").map(str::to_owned))
            .chain(self.node.named_files())
            .chain(self.proto_schema.files.iter().cloned())
            .collect()
    }

    /// Whether any operation writes to a node's stdin, which must then stay open.
    pub fn uses_node_stdin(&self) -> bool {
        self.text_operations().any(TextOperation::uses_node_stdin)
    }

    /// Whether the result of any operation is what a node has printed.
    pub fn reads_node_output(&self) -> bool {
        self.text_operations().any(TextOperation::reads_node_output)
    }

    /// Whether a proposal is an argument of its node, so that the nodes that propose start only then.
    pub fn has_start_proposals(&self) -> bool {
        self.text_operations().any(TextOperation::starts_node)
    }

    fn text_operations(&self) -> impl Iterator<Item = &TextOperation> {
        let operations = self
            .workloads
            .values()
            .flat_map(|workload| workload.operations.values());
        operations
            .chain(self.operator.values())
            .filter_map(|operation| match operation {
                Operation::Text(operation) => Some(operation),
                _ => None,
            })
    }

    /// Whether the nodes print or report values on which they have to agree.
    pub fn compares_replicas(&self) -> bool {
        self.replica.is_some() || self.node.agreement.iter().any(AgreementPattern::has_value)
    }

    /// The system's guarantees for the objects of a workload. A variant inherits the guarantees that it does
    /// not override.
    pub fn promises(&self, workload: &str) -> WorkloadPromises {
        let of = |name: &str| self.workloads.get(name).map(|recipe| recipe.promises);
        let base = workload.split_once('/').and_then(|(base, _)| of(base));
        of(workload).unwrap_or_default().or(base.unwrap_or_default())
    }

    /// The isolation level that the descriptor states for the transactions of a workload.
    pub fn isolation(&self, workload: &str) -> Option<&str> {
        self.workloads.get(workload)?.isolation.as_deref()
    }

    /// The operations of a workload, or `None` if the descriptor does not have it.
    ///
    /// # Errors
    /// If the functions use different protocols, or SQL without `[node.database]`.
    pub fn operations(&self, workload: &str) -> Result<Option<Operations>, Invalid> {
        let Some(recipe) = self.workloads.get(workload) else {
            return Ok(None);
        };
        if let Some(client) = &recipe.client {
            return Ok(Some(Operations::Program(client.clone())));
        }
        let operations = Operations::new(recipe.operations.clone(), self.node.database.as_ref())?;
        self.check_port(&operations)?;
        let has_list = operations.uses(RequestVariable::Peers) || operations.uses(RequestVariable::Others);
        if has_list && self.peer_format(workload).needs_port() && !self.node.has_ports() {
            return Err(invalid!(
                "a request lists the nodes as {{ip}}:{{port}}; add `ports` to [node], or `peers.each` to the workload"
            ));
        }
        Ok(Some(operations))
    }

    fn check_port(&self, operations: &Operations) -> Result<(), Invalid> {
        if operations.need_port() && !self.node.has_ports() {
            return Err(invalid!(
                "a request goes to {{port}}, the first of `ports` in [node], which is missing"
            ));
        }
        Ok(())
    }
}

/// The JSON Schema of descriptors, for editors. [`System::parse`] checks more than the schema does.
pub fn schema() -> serde_json::Value {
    schemars::schema_for!(System).to_value()
}

/// An error in a descriptor, with its position.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error(
    "invalid descriptor {origin}:{line}:{column}: {}{reason}",
    field_prefix(field)
)]
pub struct DescriptorError {
    /// File name, as given by the user.
    pub origin: String,
    /// 1-based line number.
    pub line: usize,
    /// 1-based column, in characters.
    pub column: usize,
    /// Path of the field, such as `node.command[2]`. Empty if the text is not valid TOML.
    pub field: String,
    /// The problem, and the allowed values.
    pub reason: String,
}

fn field_prefix(field: &str) -> String {
    if field.is_empty() {
        String::new()
    } else {
        format!("{field}: ")
    }
}

impl System {
    /// Parses and validates a descriptor. `origin` identifies the text in errors, and is usually the file
    /// name.
    ///
    /// # Errors
    /// The first error in the descriptor, with its position, its field, and the allowed values.
    pub fn parse(text: &str, origin: &str) -> Result<System, DescriptorError> {
        System::parse_with(text, origin, &Settings::default())
    }

    /// Like [`System::parse`], but `settings` overrides the values in the descriptor's `[settings]`.
    ///
    /// # Errors
    /// Same as [`System::parse`]. Also fails if the descriptor does not define one of the settings.
    pub fn parse_with(text: &str, origin: &str, settings: &Settings) -> Result<System, DescriptorError> {
        System::parse_in("", text, origin, settings)
    }

    /// Like [`System::parse_with`], for a descriptor in the directory `dir`, from which it reads the files of `proto`.
    ///
    /// # Errors
    /// Same as [`System::parse_with`].
    pub fn parse_in(
        dir: &str,
        text: &str,
        origin: &str,
        settings: &Settings,
    ) -> Result<System, DescriptorError> {
        let error_at = |(line, column), field, reason| DescriptorError {
            origin: origin.to_owned(),
            line,
            column,
            field,
            reason,
        };
        let filled = settings.fill(text);
        let filled =
            filled.map_err(|(offset, reason)| error_at(position(text, offset), String::new(), reason))?;
        let locate = |field: String, error: &toml::de::Error| {
            let offset = error.span().map_or(0, |span| span.start);
            let reason = error.message().trim_end().replace('\n', "; ");
            let reason = suggest::with_nearest_key(&field, reason, &workload::calls::WORKLOAD_KEYS);
            error_at(position(&filled, offset), field, reason)
        };
        let mut document =
            toml::de::DeTable::parse(&filled).map_err(|error| locate(String::new(), &error))?;
        workload::calls::mark_functions(document.get_mut());
        workload::variant::complete(document.get_mut());
        workload::proposal::complete(document.get_mut());
        let at = |offset, reason| error_at(position(&filled, offset), String::new(), reason);
        settings.complete(document.get_mut());
        let secrets = when::complete(document.get_mut()).map_err(|(offset, reason)| at(offset, reason))?;
        captured::check(document.get_ref()).map_err(|(offset, reason)| at(offset, reason))?;
        let needed_values = captured::needed_values(document.get_ref());
        let at_field = |(offset, field, reason)| error_at(position(&filled, offset), field, reason);
        replica::complete(document.get_mut());
        let proto_schema = grpc::complete(document.get_mut(), dir).map_err(at_field)?;
        let operator_tables = operator::complete(document.get_mut()).map_err(at_field)?;
        plain_text::check(document.get_ref())
            .and_then(|()| workload::calls::check(document.get_ref()))
            .map_err(at_field)?;
        let roles = role::complete(document.get_mut()).map_err(|(offset, reason)| at(offset, reason))?;
        let offset_of = |key: &str| Some(document.get_ref().get(key)?.span().start);
        let nodes_offset = roles
            .iter()
            .map(|(_, offset)| *offset)
            .min()
            .or(offset_of("node"));
        let decoder_offset = offset_of("decoder").unwrap_or_default();
        let replica_offset = offset_of("replica").unwrap_or_default();
        let document = toml::Deserializer::from(document);
        let mut system: System = serde_path_to_error::deserialize(document).map_err(|error| {
            let mut path = error.path().to_string();
            // `role::complete` added the `node` subtable, so hide it from the user.
            if path.starts_with("role.") {
                path = path
                    .replacen(".node.", ".", 1)
                    .trim_end_matches(".node")
                    .to_owned();
            }
            locate(if path == "." { String::new() } else { path }, error.inner())
        })?;
        let nodes_offset = nodes_offset.ok_or_else(|| at(0, "missing field `node`".to_owned()))?;
        for (name, offset) in roles {
            system.roles.entry(name).and_modify(|role| role.position = offset);
        }
        system
            .join_roles()
            .map_err(|reason| at(nodes_offset, reason.to_string()))?;
        if let Some(decoder) = &system.decoder {
            let locate = |reason: Invalid| at_field((decoder_offset, "decoder".to_owned(), reason.0));
            decoder.check(&proto_schema).map_err(locate)?;
        }
        for table in operator_tables {
            let locate =
                |reason: Invalid| at_field((table.offset, format!("operator.{}", table.name), reason.0));
            system
                .operator_requests
                .push(table.request(&system).map_err(locate)?);
        }
        let replica_request = system.replica.as_ref().map(|it| it.request(&system)).transpose();
        Ok(System {
            replica_request: replica_request
                .map_err(|it| at_field((replica_offset, "replica.request".to_owned(), it.0)))?,
            text: text.to_owned(),
            dir: dir.to_owned(),
            proto_schema,
            secrets,
            needed_values,
            ..system
        })
    }
}

/// Converts a byte offset to a 1-based line and column.
fn position(text: &str, offset: usize) -> (usize, usize) {
    let before = text.get(..offset).unwrap_or(text);
    let line_start = before.rfind('\n').map_or(0, |newline| newline + 1);
    (
        before.matches('\n').count() + 1,
        before[line_start..].chars().count() + 1,
    )
}
