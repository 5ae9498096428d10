//! The `[node.primary]` table of a descriptor: how to ask a node whether it is the primary (leader, master),
//! and which response means yes.
//!
//! The `cluster` crate sends the probes. The `nemesis` crate plans the faults that target the primary.

use crate::database::Database;
use crate::error::invalid;
use crate::node::CommandTemplate;
use crate::node::http_probe::{HttpCondition, HttpProbe};
use crate::node::readiness::{check_not_empty, check_query, milliseconds};
use crate::node_info::AddressTemplate;
use crate::node_info::address_values;
use crate::port::Port;
use crate::validated::validated;
use crate::workload::condition::{Conditions, Pointer};
use crate::workload::http_operation::{HeaderName, Method};
use crate::workload::reply::ReplySet;
use crate::workload::status::StatusSet;
use crate::{Invalid, NodeInfo, compile_pattern, plain_text};
use protocols::connector::HttpRequest;
use protocols::resp::Reply;
use regex::bytes::Regex;
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::Value;
use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::time::Duration;

/// How to ask a node whether it is the primary.
#[derive(Debug, Clone)]
pub struct PrimaryRecipe {
    template: ProbeTemplate,
    /// Response timeout. Default: 500 ms.
    pub timeout: Duration,
    /// Matches the node log lines that report a change of primary.
    pub log: Option<Regex>,
    /// Whether the first node is always the primary, so that there is no failover.
    pub is_fixed: bool,
}

/// A probe without the address of a node.
#[derive(Debug, Clone)]
enum ProbeTemplate {
    Http(HttpProbe),
    Resp {
        port: Port,
        words: Vec<CommandTemplate>,
        expected: RespCondition,
    },
    /// The database is `None` only while the descriptor is being read.
    Sql {
        database: Option<Database>,
        question: String,
    },
    Program(Vec<CommandTemplate>),
}

/// The primary probe for one node, and the response that means yes.
#[derive(Debug, Clone)]
pub enum PrimaryProbe {
    /// An HTTP request.
    Http(HttpRequest, HttpCondition),
    /// A RESP command: its address and its words.
    Resp(SocketAddrV4, Vec<String>, RespCondition),
    /// An SQL probe: the server URL and the query. A row without null, false or zero means yes.
    Sql(String, String),
    /// A program and its arguments. Exit status 0 means yes.
    Program(Vec<String>),
}

/// Condition on a RESP reply.
#[derive(Debug, Clone)]
pub struct RespCondition {
    reply: ReplySet,
    conditions: Conditions,
}

impl RespCondition {
    /// Checks that a reply means yes.
    ///
    /// # Errors
    /// If the reply means no. The reason is one line without control characters.
    pub fn check(&self, reply: &Reply) -> Result<(), Invalid> {
        if !self.reply.contains(reply) {
            return Err(invalid!("{}, not {}", reply.printable(), self.reply));
        }
        self.conditions.check(&reply.to_json())
    }
}

/// How to ask a node whether it is the primary: an HTTP request, a RESP command, an SQL
/// statement, or a program.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, expecting = "a table")]
#[schemars(rename = "Primary")]
#[schemars(transform = crate::grpc::add_keys)]
struct RawPrimary {
    /// HTTP: the URL. Variables: {node} {index} {index0} {ip} {port}.
    url: Option<AddressTemplate>,
    /// HTTP: the method. Default: GET.
    method: Option<Method>,
    /// HTTP: names and values of headers.
    headers: Option<BTreeMap<HeaderName, AddressTemplate>>,
    /// HTTP: the body of the request.
    body: Option<AddressTemplate>,
    /// HTTP: the statuses that mean yes. Default: 2xx.
    status: Option<StatusSet>,
    /// RESP: the destination port of the command.
    port: Option<Port>,
    /// RESP: the words of the command. Without a port: a program, then its arguments. It exits with
    /// status 0 if the node is the primary.
    command: Option<Vec<CommandTemplate>>,
    /// RESP: the replies that mean yes.
    reply: Option<ReplySet>,
    /// SQL: a statement, for [node.database]. A row without null, false or zero means yes.
    sql: Option<String>,
    /// Additional conditions: JSON pointers into the response, with the expected values or { same_as =
    /// "/other" }.
    #[serde(default, rename = "where")]
    conditions: BTreeMap<Pointer, Value>,
    /// Response timeout in milliseconds.
    #[serde(default = "timeout_ms")]
    timeout_ms: u64,
    /// A regular expression for node log lines that report a change of primary, such as "became leader". The
    /// report always shows these lines.
    log: Option<String>,
    /// Whether the first node is always the primary (no failover). While that node is unavailable, no
    /// operation has to succeed.
    #[serde(default)]
    fixed: bool,
}

fn timeout_ms() -> u64 {
    500
}

validated!(PrimaryRecipe from RawPrimary, "a table");

/// The combinations of fields that define a probe.
const FORMS: &str = "expected `url` (HTTP, with optional `method`, `headers`, `body`, `status` and `where`), or `port`, \
                     `command` and `reply` (RESP, with an optional `where`), or only `sql`, or only `command` (a program)";

impl TryFrom<RawPrimary> for PrimaryRecipe {
    type Error = Invalid;

    fn try_from(raw: RawPrimary) -> Result<Self, Invalid> {
        let has_http_fields =
            raw.method.is_some() || raw.headers.is_some() || raw.body.is_some() || raw.status.is_some();
        let conditions = Conditions::try_from(raw.conditions)?;
        let template = match (raw.url, raw.port, raw.command, raw.reply, raw.sql) {
            (Some(url), None, None, None, None) => ProbeTemplate::Http(HttpProbe::new(
                raw.method,
                url,
                raw.headers,
                raw.body,
                raw.status,
                conditions,
            )?),
            (None, Some(port), Some(words), Some(reply), None) if !has_http_fields => {
                check_not_empty(&words, "its words, such as [\"ROLE\"]")?;
                ProbeTemplate::Resp {
                    port,
                    words,
                    expected: RespCondition { reply, conditions },
                }
            }
            (None, None, None, None, Some(question)) if !has_http_fields && conditions.is_empty() => {
                ProbeTemplate::Sql {
                    database: None,
                    question: check_query(&question)?,
                }
            }
            (None, None, Some(words), None, None) if !has_http_fields && conditions.is_empty() => {
                check_not_empty(&words, "the program, then its arguments")?;
                ProbeTemplate::Program(words)
            }
            _ => return Err(invalid!("{FORMS}")),
        };
        let timeout = milliseconds("timeout_ms", raw.timeout_ms, 60_000)?;
        let log = raw.log.as_deref().map(line_pattern).transpose()?;
        Ok(PrimaryRecipe {
            template,
            timeout,
            log,
            is_fixed: raw.fixed,
        })
    }
}

/// Compiles the pattern in `log`. An empty one would match every line.
fn line_pattern(pattern: &str) -> Result<Regex, Invalid> {
    if pattern.is_empty() {
        return Err(invalid!("log is empty; an example is \"became leader\""));
    }
    compile_pattern(pattern).map_err(|error| invalid!("log: {error}"))
}

impl PrimaryRecipe {
    /// Sets the database for an SQL probe.
    ///
    /// # Errors
    /// If the probe uses SQL and there is no database.
    pub(crate) fn set_database(&mut self, found: Option<&Database>) -> Result<(), Invalid> {
        if let ProbeTemplate::Sql { database, .. } = &mut self.template {
            let found = found
                .ok_or_else(|| invalid!("primary.sql needs [node.database], with the `url` to connect to"))?;
            *database = Some(found.clone());
        }
        Ok(())
    }

    /// The probe for one node. `fill` replaces the variables in a command.
    pub(crate) fn probe(
        &self,
        node: &NodeInfo,
        ip: Ipv4Addr,
        fill: impl Fn(&CommandTemplate) -> String,
    ) -> PrimaryProbe {
        let host = ip.to_string();
        let values = address_values(node, &host);
        match &self.template {
            ProbeTemplate::Http(probe) => {
                let (request, expected) = probe.fill(node, &host);
                PrimaryProbe::Http(request, expected)
            }
            ProbeTemplate::Resp {
                port,
                words,
                expected,
            } => PrimaryProbe::Resp(
                SocketAddrV4::new(ip, node.port_or_first(Some(port))),
                words.iter().map(fill).collect(),
                RespCondition {
                    reply: expected.reply.clone(),
                    conditions: expected.conditions.filled(values),
                },
            ),
            ProbeTemplate::Sql { database, question } => {
                let database = database.as_ref();
                let url = database.map_or(String::new(), |database| database.url(node, &ip.to_string()));
                PrimaryProbe::Sql(url, crate::fill_secrets(&plain_text::fill(question, values)))
            }
            ProbeTemplate::Program(words) => PrimaryProbe::Program(words.iter().map(fill).collect()),
        }
    }

    /// Whether each probe starts a process, which is more expensive than a request.
    pub fn is_program(&self) -> bool {
        matches!(self.template, ProbeTemplate::Program(_))
    }

    /// The templates of the command. Empty for an HTTP request or SQL.
    pub(crate) fn command(&self) -> &[CommandTemplate] {
        match &self.template {
            ProbeTemplate::Resp { words, .. } | ProbeTemplate::Program(words) => words,
            ProbeTemplate::Http(_) | ProbeTemplate::Sql { .. } => &[],
        }
    }
}
