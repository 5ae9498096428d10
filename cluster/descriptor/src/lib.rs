//! Descriptors: TOML files that define how to start a system and how clients talk to it. They make
//! a system testable without any Rust code.
//!
//! [`System::parse`] validates the whole descriptor, so that nothing in it can fail during a run.
//! The functions here then compute commands and requests, and interpret answers. They do no I/O:
//! the crate `cluster` starts the nodes, and the harness has the clients.
//!
//! Read next: `cluster/systems/paxos.toml` for an example; `node` for the `[node]` part; `workload` for the
//! `[workload]` part; `template` for `{variables}`; `settings` for `{settings.x}`;
//! [`compose`] for the conversion of Compose files.

pub mod compose;
mod database;
mod error;
mod milliseconds;
mod node;
mod node_names;
mod one_or_list;
mod pattern;
mod settings;
pub mod suggest;
mod template;
pub mod text_file;
mod validated;
mod workload;

pub use database::Database;
pub use error::Invalid;
pub use milliseconds::{Failover, Milliseconds};
pub use node::companion::CompanionRecipe;
pub use node::file::{FILES_MAX, FileRecipe};
pub use node::image::{HealthCheck, Image, ImageUser, check_folder, check_host_name, check_not_reserved};
pub use node::image::{SharedFolder, host_files};
pub use node::member::{MemberChange, MemberRecipe, NodeIdentity};
pub use node::primary::{HttpCondition, PrimaryProbe, PrimaryRecipe, RespCondition};
pub use node::readiness::{Readiness, ReadyProbe};
pub use node::start::{FirstNode, OtherNodes, StopSignal};
pub use node::version::{Version, VersionRecipe, check_name as check_version_name};
pub use node::{CommandLine, NodeRecipe, NodeVariables, PORTS_MAX, PeerList};
pub use node_names::{NODES_MAX, NodeNames, ROLE_NAMES, check_node_name};
pub use pattern::compile_pattern;
pub use settings::Settings;
pub use workload::answer::MatchedRule;
pub use workload::http_operation::{HttpOperation, HttpRequest, KeyPlace, RequestVariables};
pub use workload::promises::{DeliveryOrder, Redelivery, WorkloadPromises};
pub use workload::reply::ReplySet;
pub use workload::resp_operation::RespOperation;
pub use workload::result_location::Encoding;
pub use workload::sql_operation::SqlOperation;
pub use workload::status::StatusSet;
pub use workload::subscription::{Frames, Received, ReceivedEvent, SubscriptionRecipe, SubscriptionRequest};
pub use workload::{ClientCommand, Operation, ServedBy, WATCH, WATCH_ALL, WorkloadRecipe};

use error::invalid;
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
    /// One line about it.
    pub description: String,
    /// Milliseconds that a connected majority may need after a fault until it serves requests
    /// again, including failure detection and election. By default, successful operations are
    /// expected after a second or two.
    #[serde(rename = "failover_ms")]
    #[schemars(with = "Option<u32>", range(min = 1, max = 600_000))]
    pub failover: Option<Failover>,
    /// Names of the nodes, unless the user names or counts them: --nodes, --node-count. Default: n1 to n5.
    #[serde(default)]
    pub nodes: NodeNames,
    /// How to start a node and recognize that it is ready.
    pub node: NodeRecipe,
    /// The versions that nodes have in the course of the run, the first one first. Empty if there is only one,
    /// which `node` describes.
    #[serde(skip)]
    pub versions: Vec<Version>,
    /// How to install the programs, for users who lack them: `apt-get install etcd-server`.
    pub install: Option<String>,
    /// Files that the programs need. If one is missing, the error shows `install`.
    #[serde(default)]
    pub needs: Vec<String>,
    /// Arguments with which the node's program prints its version and exits, such as `--version`.
    /// Without them, runs do not record the version.
    #[serde(default)]
    pub version_args: Vec<String>,
    /// Values for {settings.name} anywhere in the descriptor. `--set name=value` replaces one.
    #[serde(default)]
    pub settings: BTreeMap<String, String>,
    /// Workloads by name. Each has an operation for every function, or a client program.
    #[serde(default, rename = "workload")]
    pub workloads: BTreeMap<String, WorkloadRecipe>,
    /// Directory of the descriptor, for `{dir}`. Empty if the descriptor is not a file.
    #[serde(skip)]
    pub dir: String,
    /// Text of the descriptor. Empty if there is none.
    #[serde(skip)]
    pub text: String,
    /// Files that belong to an embedded descriptor, such as its client program: paths below
    /// `{dir}`, and their contents.
    #[serde(skip)]
    pub files: &'static [(&'static str, &'static str)],
    /// The workload of a system that speaks Maelstrom's protocol. Such a system has no descriptor.
    #[serde(skip)]
    pub maelstrom: Option<Workload>,
    /// The topology of a Maelstrom system, for workloads that use one.
    #[serde(skip)]
    pub topology: Topology,
}

/// How to execute the functions of a workload.
#[derive(Debug, Clone)]
pub enum Operations {
    /// One HTTP request for each function.
    Http(BTreeMap<String, HttpOperation>),
    /// One RESP command for each function.
    Resp(BTreeMap<String, RespOperation>),
    /// SQL statements for each function, and how to connect to a node.
    Sql(Database, BTreeMap<String, SqlOperation>),
    /// A client program for all functions.
    Program(ClientCommand),
    /// Messages of Maelstrom's protocol.
    Maelstrom(Workload),
}

impl Operations {
    /// Whether the function is defined.
    pub fn has(&self, function: &str) -> bool {
        match self {
            Operations::Http(operations) => operations.contains_key(function),
            Operations::Resp(operations) => operations.contains_key(function),
            Operations::Sql(_, operations) => operations.contains_key(function),
            // The program itself refuses functions that it does not know.
            Operations::Program(_) => true,
            Operations::Maelstrom(workload) => workload.functions().contains(&function),
        }
    }

    /// Whether an optional function of the workload is defined. A client program has those that its
    /// descriptor lists.
    pub fn has_optional(&self, function: &str) -> bool {
        match self {
            Operations::Program(client) => client.has_optional(function),
            _ => self.has(function),
        }
    }

    fn new(table: BTreeMap<String, Operation>, database: Option<&Database>) -> Result<Operations, Invalid> {
        let (mut http, mut resp, mut sql) = (BTreeMap::new(), BTreeMap::new(), BTreeMap::new());
        for (function, operation) in table {
            match operation {
                Operation::Http(operation) => drop(http.insert(function, operation)),
                Operation::Resp(operation) => drop(resp.insert(function, operation)),
                Operation::Sql(operation) => drop(sql.insert(function, operation)),
            }
        }
        let protocols = [
            http.keys().next().zip(Some("HTTP")),
            resp.keys().next().zip(Some("RESP")),
            sql.keys().next().zip(Some("SQL")),
        ];
        let used: Vec<_> = protocols.into_iter().flatten().collect();
        if let [(first, protocol), (second, other_protocol), ..] = used[..] {
            return Err(invalid!(
                "`{first}` uses {protocol} and `{second}` uses {other_protocol}; all functions of a workload need the \
                 same protocol"
            ));
        }
        if let Some(function) = sql.keys().next() {
            let Some(database) = database else {
                return Err(invalid!(
                    "`{function}` uses `sql`, so the descriptor needs [node.database] with a `url`, such as \
                     \"postgres://postgres@{{ip}}:5432/postgres\" or \"mysql://root@{{ip}}:3306/test\""
                ));
            };
            for (function, operation) in &mut sql {
                let set = operation.set_dialect(database.dialect());
                set.map_err(|reason| invalid!("`{function}`: {reason}"))?;
            }
            return Ok(Operations::Sql(database.clone(), sql));
        }
        Ok(match resp.is_empty() {
            true => Operations::Http(http),
            false => Operations::Resp(resp),
        })
    }

    /// Whether some request contains a key. Otherwise the system cannot tell one object from another.
    /// Client programs and Maelstrom nodes always receive the key.
    pub fn name_keys(&self, place: KeyPlace) -> bool {
        match self {
            Operations::Http(operations) => operations.values().any(|operation| operation.names_key(place)),
            Operations::Resp(operations) => operations.values().any(|operation| operation.names_key(place)),
            Operations::Sql(_, operations) => operations.values().any(|operation| operation.names_key(place)),
            Operations::Program(_) | Operations::Maelstrom(_) => true,
        }
    }

    /// Whether every successful call of the function returns a value.
    pub fn returns_value(&self, function: &str) -> bool {
        match self {
            Operations::Http(operations) => {
                operations.get(function).is_some_and(HttpOperation::returns_value)
            }
            Operations::Resp(operations) => {
                operations.get(function).is_some_and(RespOperation::returns_value)
            }
            Operations::Sql(_, operations) => {
                operations.get(function).is_some_and(SqlOperation::returns_value)
            }
            // Unknown before the first answer, so assume the best.
            Operations::Program(_) | Operations::Maelstrom(_) => true,
        }
    }
}

impl System {
    /// A system whose nodes speak Maelstrom's protocol. `command` is used as it is, without
    /// variables.
    pub fn maelstrom(name: &str, command: &[String], workload: Workload) -> System {
        System {
            name: name.to_owned(),
            description: "nodes that speak Maelstrom's protocol".to_owned(),
            node: NodeRecipe::maelstrom(command),
            maelstrom: Some(workload),
            ..System::default()
        }
    }

    /// The files that the system takes from the descriptor's directory: arguments of the form
    /// `{dir}/path` and such paths in the nodes' files, without the `{dir}/`.
    pub fn named_files(&self) -> BTreeSet<String> {
        self.workloads
            .values()
            .filter_map(|workload| workload.client.as_ref())
            .flat_map(ClientCommand::words)
            .filter_map(|word| word.strip_prefix("{dir}/").map(str::to_owned))
            .chain(self.node.named_files())
            .collect()
    }

    /// What the system promises about the objects of a workload. A variant inherits the promises
    /// that it does not state.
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
        Operations::new(recipe.operations.clone(), self.node.database.as_ref()).map(Some)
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
    /// Name of the file, as the user typed it.
    pub origin: String,
    /// Line, from 1.
    pub line: usize,
    /// Column in characters, from 1.
    pub column: usize,
    /// Path of the field, such as `node.command[2]`. Empty if the text is not valid TOML.
    pub field: String,
    /// The problem, and what is allowed instead.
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
    /// Parses and validates a descriptor. `origin` names the text in errors; usually it is the name
    /// of the file.
    ///
    /// # Errors
    /// The first error in the descriptor, with its position, its field, and what is allowed there.
    pub fn parse(text: &str, origin: &str) -> Result<System, DescriptorError> {
        System::parse_with(text, origin, &Settings::default())
    }

    /// Parses a descriptor like [`System::parse`], with these values instead of those in its
    /// `[settings]`.
    ///
    /// # Errors
    /// As [`System::parse`], and if the descriptor does not have one of the settings.
    pub fn parse_with(text: &str, origin: &str, settings: &Settings) -> Result<System, DescriptorError> {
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
            error_at(position(&filled, offset), field, reason)
        };
        let mut document =
            toml::de::DeTable::parse(&filled).map_err(|error| locate(String::new(), &error))?;
        workload::variant::complete(document.get_mut());
        let document = toml::Deserializer::from(document);
        let system: System = serde_path_to_error::deserialize(document).map_err(|error| {
            let path = error.path().to_string();
            locate(if path == "." { String::new() } else { path }, error.inner())
        })?;
        Ok(System {
            text: text.to_owned(),
            ..system
        })
    }
}

/// Converts a byte offset to a line and a column, both from 1.
fn position(text: &str, offset: usize) -> (usize, usize) {
    let before = text.get(..offset).unwrap_or(text);
    let line_start = before.rfind('\n').map_or(0, |newline| newline + 1);
    (
        before.matches('\n').count() + 1,
        before[line_start..].chars().count() + 1,
    )
}
