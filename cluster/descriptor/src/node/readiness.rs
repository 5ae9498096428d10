//! The `[node.ready]` table of a descriptor: how to detect that a node is ready.
//!
//! The `cluster` crate sends the probes.

use crate::database::Database;
use crate::error::invalid;
use crate::node::CommandTemplate;
use crate::node::http_probe::{HttpCondition, HttpProbe};
use crate::node::image::{self, HealthCheck};
use crate::node_info::address_values;
use crate::node_info::{AddressTemplate, AddressVariable, fill_address};
use crate::pattern::Pattern;
use crate::port::Port;
use crate::validated::validated;
use crate::workload::condition::{Conditions, Pointer};
use crate::workload::http_operation::{HeaderName, Method, check_url};
use crate::workload::reply::ReplySet;
use crate::workload::status::StatusSet;
use crate::{HttpRequest, Invalid, NodeInfo, fill_secrets, plain_text};
use history::text::visible;
use protocols::sql;
use regex::bytes::Regex;
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::Value;
use std::collections::BTreeMap;
use std::fmt;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::time::Duration;

/// Configuration of readiness probes.
#[derive(Debug, Clone)]
pub struct Readiness {
    template: ProbeTemplate,
    /// A port that accepts connections once a restarted node is up, for systems that do not respond to the
    /// normal probe until they have a quorum. By default, restarts use the normal probe.
    restart_port: Option<Port>,
    /// Time limit from the start of the process until the node is ready. Default: 10 s.
    pub timeout: Duration,
    /// Interval between probes. Default: 5 ms, 50 ms for SQL, 100 ms for a program.
    pub interval: Duration,
    /// The interval while the node's clock is stopped: at most the default.
    pub stepped_interval: Duration,
    /// Timeout of one probe. Default: 100 ms, 1 s for SQL, 5 s for a program or the default port check.
    pub try_timeout: Duration,
    /// How long a node may refuse the login during its first start. Default: 1 s.
    pub login_grace: Duration,
}

/// A readiness probe without the address of a node.
#[derive(Debug, Clone)]
enum ProbeTemplate {
    Get {
        url: AddressTemplate,
        status: StatusSet,
    },
    Request(HttpProbe),
    Command {
        port: Port,
        command: Vec<CommandTemplate>,
        reply: ReplySet,
    },
    Text {
        port: Port,
        send: String,
        contains: String,
    },
    /// The database is `None` only while the descriptor is being read.
    Sql {
        database: Option<Database>,
        question: String,
    },
    Program(Vec<CommandTemplate>),
    Init,
    /// The image's default probe, which is not yet known while the descriptor is being read.
    ImageDefault,
    Exec(Vec<CommandTemplate>),
    Connect(Vec<Port>),
    /// The node has opened the first of its `ports`.
    FirstPort,
    Log(Pattern),
}

/// The readiness probe for one node, and the response that means ready.
#[derive(Debug, Clone)]
pub enum ReadyProbe {
    /// An HTTP GET, of which only the status is awaited.
    Get {
        /// The complete URL.
        url: String,
        /// The statuses that mean ready.
        status: StatusSet,
    },
    /// Any other HTTP request, or a gRPC request.
    Request(HttpRequest, HttpCondition),
    /// A RESP command.
    Command {
        /// Where to send the command.
        address: SocketAddrV4,
        /// The words of the command.
        words: Vec<String>,
        /// The replies that mean ready.
        reply: ReplySet,
    },
    /// Raw text over TCP.
    Text {
        /// Where to send the text.
        address: SocketAddrV4,
        /// The text.
        send: String,
        /// A substring of a ready node's response.
        contains: String,
    },
    /// An SQL statement. A ready node returns a row without null, false or zero.
    Sql {
        /// The URL of the server.
        url: String,
        /// The statement.
        question: String,
    },
    /// A program and its arguments. Exit status 0 means ready.
    Program(Vec<String>),
    /// Maelstrom's `init` message, which a node responds to with `init_ok` after every start.
    Init,
    /// A program in the node, and its arguments. Exit status 0 means ready.
    Exec(Vec<String>),
    /// A TCP connection to any of these addresses. There is at least one.
    Connect(Vec<SocketAddrV4>),
    /// The node listens on this TCP port, or has bound this UDP port. Nothing is sent, because simple servers
    /// crash on a connection without a request.
    Bound(u16),
    /// The node prints a matching line.
    Log(Regex),
}

/// How to detect that a node is ready: by the response to an HTTP or gRPC request, a RESP command, raw text over TCP or
/// an SQL statement; by running a program; or by a port that accepts connections.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, expecting = "a table")]
#[schemars(rename = "Readiness")]
#[schemars(transform = crate::grpc::add_keys)]
struct RawReadiness {
    /// HTTP: the URL. Variables: {node} {index} {index0} {ip} {port}.
    url: Option<AddressTemplate>,
    /// HTTP: the method. Default: GET.
    method: Option<Method>,
    /// HTTP and gRPC: names and values of headers.
    headers: Option<BTreeMap<HeaderName, AddressTemplate>>,
    /// HTTP and gRPC: the body of the request.
    body: Option<AddressTemplate>,
    /// HTTP and gRPC: JSON pointers into the response, with the expected values.
    #[serde(default, rename = "where")]
    conditions: BTreeMap<Pointer, Value>,
    /// HTTP: the statuses that mean ready. Default: 2xx.
    status: Option<StatusSet>,
    /// RESP and TCP: the destination port of the command or text. Without other keys: a port that accepts
    /// connections when the node is ready.
    port: Option<Port>,
    /// RESP: the words of the command. Without a port: a program, then its arguments. It exits with
    /// status 0 if the node is ready.
    command: Option<Vec<CommandTemplate>>,
    /// A program in the node, then its arguments, such as ["pg_isready"]. It exits with status 0 if the node
    /// is ready.
    exec: Option<Vec<CommandTemplate>>,
    /// RESP: the replies that mean ready.
    reply: Option<ReplySet>,
    /// TCP: the text to send.
    send: Option<String>,
    /// TCP: a substring of a ready node's response.
    contains: Option<String>,
    /// SQL: a statement, for [node.database]. The node is ready when it returns a row without null,
    /// false or zero.
    sql: Option<String>,
    /// A regular expression for a line that the node prints when it is ready.
    log: Option<String>,
    /// A port that accepts connections once a restarted node is up. By default, restarts use the normal
    /// probe.
    restart_port: Option<Port>,
    /// Time limit from the start of the process until the node is ready.
    #[serde(default = "timeout_ms")]
    timeout_ms: u64,
    /// Interval between probes in milliseconds. Default: 5, 50 for SQL, 100 for a program.
    interval_ms: Option<u64>,
    /// Timeout of one probe in milliseconds. Default: 100, 1000 for SQL, 5000 for a program or the default
    /// port check.
    try_timeout_ms: Option<u64>,
    /// How long a node may refuse the login during its first start, for servers that listen before their
    /// accounts exist.
    #[serde(default = "login_grace_ms")]
    login_grace_ms: u64,
}

fn login_grace_ms() -> u64 {
    1_000
}

fn timeout_ms() -> u64 {
    10_000
}

/// Default (interval, timeout) of each kind of probe, in milliseconds. Logging in to a database is more
/// expensive than a request, and starting a program is more expensive still.
const REQUEST_MS: (u64, u64) = (5, 100);
const BOUND_MS: (u64, u64) = (5, 5_000);
const SQL_MS: (u64, u64) = (50, 1_000);
const PROGRAM_MS: (u64, u64) = (100, 5_000);

validated!(Readiness from RawReadiness, "a table");

/// The combinations of fields that define a probe.
const FORMS: &str = "expected `url` (HTTP, with an optional `status`), or `port`, `command` and `reply` (RESP), or `port`, \
                     `send` and `contains` (TCP), or only `sql`, or only `command` (a program), or only `exec` (a program \
                     in the node), or only `port` (a connection), or only `log` (a line of output)";

impl TryFrom<RawReadiness> for Readiness {
    type Error = Invalid;

    fn try_from(raw: RawReadiness) -> Result<Self, Invalid> {
        let template = ProbeTemplate::new(&raw)?;
        let (interval_ms, try_timeout_ms) = match template {
            ProbeTemplate::Sql { .. } => SQL_MS,
            ProbeTemplate::FirstPort => BOUND_MS,
            ProbeTemplate::Program(_) | ProbeTemplate::Exec(_) => PROGRAM_MS,
            _ => REQUEST_MS,
        };
        let stepped_interval = Duration::from_millis(raw.interval_ms.unwrap_or(interval_ms).min(interval_ms));
        let interval_ms = raw.interval_ms.unwrap_or(interval_ms);
        let try_timeout_ms = raw.try_timeout_ms.unwrap_or(try_timeout_ms);
        Ok(Readiness {
            template,
            restart_port: raw.restart_port,
            timeout: milliseconds("timeout_ms", raw.timeout_ms, MS_MAX)?,
            interval: milliseconds("interval_ms", interval_ms, MS_MAX)?,
            stepped_interval,
            try_timeout: milliseconds("try_timeout_ms", try_timeout_ms, MS_MAX)?,
            login_grace: milliseconds("login_grace_ms", raw.login_grace_ms, MS_MAX)?,
        })
    }
}

impl ProbeTemplate {
    fn new(raw: &RawReadiness) -> Result<ProbeTemplate, Invalid> {
        let has_http_keys =
            raw.method.is_some() || raw.headers.is_some() || raw.body.is_some() || !raw.conditions.is_empty();
        if has_http_keys && raw.url.is_none() {
            return Err(invalid!(
                "`method`, `headers`, `body` and `where` need `url` or `grpc`"
            ));
        }
        let is_text = raw.send.is_some() || raw.contains.is_some();
        let is_request = raw.url.is_some() || raw.port.is_some() || raw.command.is_some();
        let is_other = is_text || is_request || raw.reply.is_some() || raw.status.is_some();
        let forms = [is_other, raw.sql.is_some(), raw.exec.is_some(), raw.log.is_some()];
        match forms.into_iter().filter(|is_used| *is_used).count() {
            0 => return Ok(ProbeTemplate::FirstPort),
            1 => {}
            _ => return Err(invalid!("{FORMS}")),
        }
        if let Some(pattern) = &raw.log {
            return Pattern::new::<AddressVariable>(pattern).map(ProbeTemplate::Log);
        }
        if let Some(question) = &raw.sql {
            return Ok(ProbeTemplate::Sql {
                database: None,
                question: check_query(question)?,
            });
        }
        if let Some(program) = &raw.exec {
            if program.is_empty() {
                return Err(invalid!("exec is empty; list the program, then its arguments"));
            }
            return Ok(ProbeTemplate::Exec(program.clone()));
        }
        match (&raw.url, &raw.command, raw.port.clone(), &raw.reply) {
            (Some(url), None, None, None) if !is_text && has_http_keys => {
                let conditions = Conditions::try_from(raw.conditions.clone())?;
                HttpProbe::new(
                    raw.method.clone(),
                    url.clone(),
                    raw.headers.clone(),
                    raw.body.clone(),
                    raw.status.clone(),
                    conditions,
                )
                .map(ProbeTemplate::Request)
            }
            (Some(url), None, None, None) if !is_text => {
                check_url(url).map_err(|reason| invalid!("url: {reason}"))?;
                Ok(ProbeTemplate::Get {
                    url: url.clone(),
                    status: raw.status.clone().unwrap_or_else(StatusSet::success),
                })
            }
            (None, Some(command), Some(port), Some(reply)) if raw.status.is_none() && !is_text => {
                check_not_empty(command, "its words, such as [\"PING\"]")?;

                Ok(ProbeTemplate::Command {
                    port,
                    command: command.clone(),
                    reply: reply.clone(),
                })
            }
            (None, Some(command), None, None) if raw.status.is_none() && !is_text => {
                check_not_empty(command, "the program, then its arguments")?;
                Ok(ProbeTemplate::Program(command.clone()))
            }
            (None, None, Some(port), None) if is_text && raw.status.is_none() => {
                match (&raw.send, &raw.contains) {
                    (Some(send), Some(contains)) if !contains.is_empty() => Ok(ProbeTemplate::Text {
                        port,
                        send: send.clone(),
                        contains: contains.clone(),
                    }),
                    _ => Err(invalid!(
                        "`send` and `contains` are both required, and `contains` must not be empty"
                    )),
                }
            }
            (None, None, Some(port), None) if raw.status.is_none() => Ok(ProbeTemplate::Connect(vec![port])),
            _ => Err(invalid!("{FORMS}")),
        }
    }
}

/// Time limit for a node in an image to become ready, unless the image's start period is longer. Many servers
/// create their database on the first start.
const IMAGE_TIMEOUT: Duration = Duration::from_secs(60);

/// Maximum number of ports that the default probe tries. An image may expose a range of thousands.
const EXPOSED_PORTS_MAX: usize = 32;

/// Upper limit for all readiness durations: one hour.
const MS_MAX: u64 = 3_600_000;

/// Converts the field `name` from milliseconds to a duration. The value must be between 1 and `max`.
pub(crate) fn milliseconds(name: &str, value: u64, max: u64) -> Result<Duration, Invalid> {
    if value >= 1 && value <= max {
        Ok(Duration::from_millis(value))
    } else {
        Err(invalid!("{name} is {value}; it must be from 1 to {max}"))
    }
}

/// Rejects an empty probe `command`. `expected` describes the required contents in the error.
pub(crate) fn check_not_empty<T>(command: &[T], expected: &str) -> Result<(), Invalid> {
    if command.is_empty() {
        Err(invalid!("command is empty; list {expected}"))
    } else {
        Ok(())
    }
}

/// Checks the `sql` of a probe.
pub(crate) fn check_query(question: &str) -> Result<String, Invalid> {
    if question.trim().is_empty() || question.contains('\0') {
        Err(invalid!("sql is not a statement; an example is \"SELECT 1\""))
    } else {
        Ok(question.to_owned())
    }
}

impl Default for Readiness {
    /// The configuration for nodes in an image that is not known yet; see `complete`.
    fn default() -> Readiness {
        Readiness::of(ProbeTemplate::ImageDefault, PROGRAM_MS)
    }
}

impl Readiness {
    /// Sets the database for an SQL probe.
    ///
    /// # Errors
    /// If the probe uses SQL and there is no database.
    pub(crate) fn set_database(&mut self, found: Option<&Database>) -> Result<(), Invalid> {
        if let ProbeTemplate::Sql { database, .. } = &mut self.template {
            let found = found
                .ok_or_else(|| invalid!("ready.sql needs [node.database], with the `url` to connect to"))?;
            *database = Some(found.clone());
        }
        Ok(())
    }

    /// The default for nodes with `ports`.
    pub(crate) fn first_port() -> Readiness {
        Readiness::of(ProbeTemplate::FirstPort, BOUND_MS)
    }

    /// Whether the probe depends on the node's `ports`.
    pub(crate) fn needs_port(&self) -> bool {
        match &self.template {
            ProbeTemplate::Get { url, .. } | ProbeTemplate::Request(HttpProbe { url, .. }) => {
                url.uses(AddressVariable::Port)
            }
            template => matches!(template, ProbeTemplate::FirstPort),
        }
    }

    /// The port that shows whether a restarted node is up, if the descriptor sets `restart_port`.
    pub fn restart_port(&self, node: &NodeInfo) -> Option<u16> {
        self.restart_port
            .as_ref()
            .map(|port| node.port_or_first(Some(port)))
    }

    /// The configuration for nodes that speak Maelstrom's protocol.
    pub(crate) fn maelstrom() -> Readiness {
        Readiness::of(ProbeTemplate::Init, REQUEST_MS)
    }

    fn of(template: ProbeTemplate, (interval_ms, try_timeout_ms): (u64, u64)) -> Readiness {
        Readiness {
            template,
            restart_port: None,
            timeout: Duration::from_millis(timeout_ms()),
            interval: Duration::from_millis(interval_ms),
            stepped_interval: Duration::from_millis(interval_ms),
            try_timeout: Duration::from_millis(try_timeout_ms),
            login_grace: Duration::from_millis(login_grace_ms()),
        }
    }

    /// Derives the probe from the image, unless the descriptor defines one.
    ///
    /// # Errors
    /// If there is neither a health check nor a port.
    pub(crate) fn complete(
        &mut self,
        health: Option<&HealthCheck>,
        exposed: &[u16],
        has_ports: bool,
    ) -> Result<(), Invalid> {
        if !matches!(self.template, ProbeTemplate::ImageDefault) {
            return Ok(());
        }
        let exposed: Vec<Port> = exposed
            .iter()
            .take(EXPOSED_PORTS_MAX)
            .map(|&port| port.into())
            .collect();
        *self = match (health, exposed.is_empty()) {
            (Some(health), _) => Readiness {
                timeout: health.start_period.max(IMAGE_TIMEOUT),
                try_timeout: health.timeout,
                ..Readiness::of(ProbeTemplate::Exec(image::literal(&health.command)), PROGRAM_MS)
            },
            (None, _) if has_ports => Readiness {
                timeout: IMAGE_TIMEOUT,
                ..Readiness::first_port()
            },
            (None, false) => Readiness {
                timeout: IMAGE_TIMEOUT,
                ..Readiness::of(ProbeTemplate::Connect(exposed), REQUEST_MS)
            },
            (None, true) => {
                return Err(invalid!(
                    "the image has neither a health check nor a port, so there is no way to detect that a node is ready; add \
                     [node.ready], such as `port = 2379`"
                ));
            }
        };
        Ok(())
    }

    /// The templates of the command. Empty for probes without one.
    pub(crate) fn command(&self) -> &[CommandTemplate] {
        match &self.template {
            ProbeTemplate::Command { command, .. }
            | ProbeTemplate::Program(command)
            | ProbeTemplate::Exec(command) => command,
            ProbeTemplate::Get { .. }
            | ProbeTemplate::Request(_)
            | ProbeTemplate::Text { .. }
            | ProbeTemplate::Sql { .. }
            | ProbeTemplate::Init
            | ProbeTemplate::ImageDefault
            | ProbeTemplate::FirstPort
            | ProbeTemplate::Log(_)
            | ProbeTemplate::Connect(_) => &[],
        }
    }

    /// The probe for one node. `fill` expands the variables in a command word, and `fill_in_node` expands a
    /// command that runs inside the node.
    ///
    /// # Panics
    /// If the probe comes from the image and [`Readiness::complete`] has not been called.
    pub(crate) fn probe(
        &self,
        node: &NodeInfo,
        ip: Ipv4Addr,
        fill: impl Fn(&CommandTemplate) -> String,
        fill_in_node: impl Fn(&[CommandTemplate]) -> Vec<String>,
    ) -> ReadyProbe {
        let host = ip.to_string();
        let values = address_values(node, &host);
        let address = |port| SocketAddrV4::new(ip, node.port_or_first(Some(port)));
        match &self.template {
            ProbeTemplate::Get { url, status } => ReadyProbe::Get {
                url: fill_address(url, node, &ip.to_string()),
                status: status.clone(),
            },
            ProbeTemplate::Request(probe) => {
                let (request, expected) = probe.fill(node, &host);
                ReadyProbe::Request(request, expected)
            }
            ProbeTemplate::Command { port, command, reply } => ReadyProbe::Command {
                address: address(port),
                words: command.iter().map(fill).collect(),
                reply: reply.clone(),
            },
            ProbeTemplate::Text { port, send, contains } => ReadyProbe::Text {
                address: address(port),
                send: fill_secrets(&plain_text::fill(send, values)),
                contains: plain_text::fill(contains, values),
            },
            ProbeTemplate::Sql { database, question } => ReadyProbe::Sql {
                url: database
                    .as_ref()
                    .map_or(String::new(), |database| database.url(node, &ip.to_string())),
                question: fill_secrets(&plain_text::fill(question, values)),
            },
            ProbeTemplate::Program(words) => ReadyProbe::Program(words.iter().map(fill).collect()),
            ProbeTemplate::Exec(words) => ReadyProbe::Exec(fill_in_node(words)),
            ProbeTemplate::Connect(ports) => ReadyProbe::Connect(ports.iter().map(address).collect()),
            ProbeTemplate::FirstPort => ReadyProbe::Bound(node.port()),
            ProbeTemplate::Log(pattern) => ReadyProbe::Log(pattern.filled(values).regex),
            ProbeTemplate::Init => ReadyProbe::Init,
            ProbeTemplate::ImageDefault => panic!("the image must be set before its nodes are probed"),
        }
    }
}

impl fmt::Display for ReadyProbe {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ReadyProbe::Get { url, .. } => write!(f, "GET {url}"),
            ReadyProbe::Request(request, _) => write!(f, "{} {}", request.method, request.url),
            ReadyProbe::Command { address, words, .. } => {
                write!(f, "{} to {address}", words.join(" "))
            }
            ReadyProbe::Text { address, send, .. } => {
                write!(f, "{} to {address}", visible(send, 60))
            }
            ReadyProbe::Sql { url, question } => {
                write!(f, "{question} to {}", sql::address(url))
            }
            ReadyProbe::Program(argv) | ReadyProbe::Exec(argv) => f.write_str(&visible(&argv.join(" "), 200)),
            ReadyProbe::Bound(port) => write!(f, "open port {port}"),
            ReadyProbe::Log(pattern) => write!(f, "a line with {}", visible(pattern.as_str(), 200)),
            ReadyProbe::Init => f.write_str("init message"),
            ReadyProbe::Connect(addresses) => {
                let addresses: Vec<String> = addresses.iter().map(SocketAddrV4::to_string).collect();
                write!(f, "connection to {}", addresses.join(" or "))
            }
        }
    }
}
