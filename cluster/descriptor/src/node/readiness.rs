//! The `[node.ready]` part of a descriptor: how to recognize that a node is ready.
//!
//! The crate `cluster` sends the probes.

use crate::database::Database;
use crate::error::invalid;
use crate::node::CommandTemplate;
use crate::node::image::{self, HealthCheck};
use crate::node_info::{AddressTemplate, AddressVariable, fill_address};
use crate::port::Port;
use crate::validated::validated;
use crate::workload::http_operation::check_url;
use crate::workload::reply::ReplySet;
use crate::workload::status::StatusSet;
use crate::{Invalid, NodeInfo, compile_pattern};
use history::text::visible;
use protocols::sql;
use regex::bytes::Regex;
use schemars::JsonSchema;
use serde::Deserialize;
use std::fmt;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::time::Duration;

/// Configuration of readiness probes.
#[derive(Debug, Clone)]
pub struct Readiness {
    template: ProbeTemplate,
    /// A port that accepts connections once a restarted node is up. For systems that do not answer
    /// the usual probe before they have found a majority. By default, restarts use the usual probe.
    restart_port: Option<Port>,
    /// Time limit from the start of the process until the node is ready. Default: 10 s.
    pub timeout: Duration,
    /// Pause between two probes. Default: 5 ms, in SQL 50 ms, with a program 100 ms.
    pub interval: Duration,
    /// Time limit of one probe. Default: 100 ms, in SQL 1 s, with a program 5 s.
    pub try_timeout: Duration,
}

/// A readiness probe without the address of a node.
#[derive(Debug, Clone)]
enum ProbeTemplate {
    Get {
        url: AddressTemplate,
        status: StatusSet,
    },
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
    /// What the image says, which is not known while the descriptor is being read.
    OfImage,
    Exec(Vec<CommandTemplate>),
    Connect(Port),
    /// The node has opened the first of its `ports`.
    FirstPort,
    Log(Regex),
}

/// A readiness probe of one node, and the answer of a ready node.
#[derive(Debug, Clone)]
pub enum ReadyProbe {
    /// An HTTP GET.
    Get {
        /// The complete URL.
        url: String,
        /// The statuses that mean ready.
        status: StatusSet,
    },
    /// A RESP command.
    Command {
        /// Where to send the command.
        address: SocketAddrV4,
        /// The words of the command.
        words: Vec<String>,
        /// The replies that mean ready.
        reply: ReplySet,
    },
    /// A text over TCP.
    Text {
        /// Where to send the text.
        address: SocketAddrV4,
        /// The text.
        send: String,
        /// What the answer of a ready node contains.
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
    /// Maelstrom's `init` message, which a node answers with `init_ok` after every start.
    Init,
    /// A program in the node, and its arguments. Exit status 0 means ready.
    Exec(Vec<String>),
    /// A TCP connection.
    Connect(SocketAddrV4),
    /// The node listens on this TCP port, or has bound this UDP port. Nothing is sent, because simple servers
    /// crash on a connection without a request.
    Bound(u16),
    /// The node prints a matching line.
    Log(Regex),
}

/// How to recognize that a node is ready: by the answer to an HTTP GET, a RESP command, a text over
/// TCP or an SQL statement, by a program, or by a port that accepts connections.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, expecting = "a table")]
#[schemars(rename = "Readiness")]
struct RawReadiness {
    /// HTTP: the URL. Variables: {node} {index} {index0} {ip} {port}.
    url: Option<AddressTemplate>,
    /// HTTP: the statuses that mean ready. Default: 2xx.
    status: Option<StatusSet>,
    /// RESP and TCP: the port to which the command or text is sent. Alone: a port that accepts connections.
    port: Option<Port>,
    /// RESP: the words of the command. Without a port: a program, then its arguments. It exits with
    /// status 0 if the node is ready.
    command: Option<Vec<CommandTemplate>>,
    /// A program in the node, then its arguments, such as ["pg_isready"]. It exits with status 0 if the node
    /// is ready.
    exec: Option<Vec<CommandTemplate>>,
    /// RESP: the replies that mean ready.
    reply: Option<ReplySet>,
    /// TCP: the text, which is sent unchanged.
    send: Option<String>,
    /// TCP: what the answer of a ready node contains.
    contains: Option<String>,
    /// SQL: a statement, for [node.database]. The node is ready when it returns a row without null,
    /// false or zero.
    sql: Option<String>,
    /// A regular expression for a line that the node prints when it is ready.
    log: Option<String>,
    /// A port that accepts connections once a restarted node is up. By default, restarts use the
    /// usual probe.
    restart_port: Option<Port>,
    /// Time limit from the start of the process until the node is ready.
    #[serde(default = "timeout_ms")]
    timeout_ms: u64,
    /// Pause between two probes. Default: 5, in SQL 50, with a program 100.
    interval_ms: Option<u64>,
    /// Time limit of one probe. Default: 100, in SQL 1000, with a program 5000.
    try_timeout_ms: Option<u64>,
}

fn timeout_ms() -> u64 {
    10_000
}

/// Pause between two probes, and time limit of one, in milliseconds. Logging in to a database costs
/// more than a request, and starting a program even more.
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
        let interval_ms = raw.interval_ms.unwrap_or(interval_ms);
        let try_timeout_ms = raw.try_timeout_ms.unwrap_or(try_timeout_ms);
        Ok(Readiness {
            template,
            restart_port: raw.restart_port,
            timeout: milliseconds("timeout_ms", raw.timeout_ms, MS_MAX)?,
            interval: milliseconds("interval_ms", interval_ms, MS_MAX)?,
            try_timeout: milliseconds("try_timeout_ms", try_timeout_ms, MS_MAX)?,
        })
    }
}

impl ProbeTemplate {
    fn new(raw: &RawReadiness) -> Result<ProbeTemplate, Invalid> {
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
            return compile_pattern(pattern).map(ProbeTemplate::Log);
        }
        if let Some(question) = &raw.sql {
            return Ok(ProbeTemplate::Sql {
                database: None,
                question: check_question(question)?,
            });
        }
        if let Some(program) = &raw.exec {
            if program.is_empty() {
                return Err(invalid!("exec is empty; list the program, then its arguments"));
            }
            return Ok(ProbeTemplate::Exec(program.clone()));
        }
        match (&raw.url, &raw.command, raw.port.clone(), &raw.reply) {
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
            (None, None, Some(port), None) if raw.status.is_none() => Ok(ProbeTemplate::Connect(port)),
            _ => Err(invalid!("{FORMS}")),
        }
    }
}

/// Time limit for a node in an image to become ready, unless the image needs longer. Many create their
/// database at the first start.
const IMAGE_TIMEOUT: Duration = Duration::from_secs(60);

/// Maximum of all times: an hour.
const MS_MAX: u64 = 3_600_000;

/// Converts the milliseconds in the field `name`, if they are between 1 and `max`.
pub(crate) fn milliseconds(name: &str, value: u64, max: u64) -> Result<Duration, Invalid> {
    match value >= 1 && value <= max {
        true => Ok(Duration::from_millis(value)),
        false => Err(invalid!("{name} is {value}; it must be from 1 to {max}")),
    }
}

/// Checks the `command` of a probe, which has to list what is `expected`.
pub(crate) fn check_not_empty(command: &[CommandTemplate], expected: &str) -> Result<(), Invalid> {
    match command.is_empty() {
        true => Err(invalid!("command is empty; list {expected}")),
        false => Ok(()),
    }
}

/// Checks the `sql` of a probe.
pub(crate) fn check_question(question: &str) -> Result<String, Invalid> {
    match question.trim().is_empty() || question.contains('\0') {
        true => Err(invalid!("sql is not a statement; an example is \"SELECT 1\"")),
        false => Ok(question.to_owned()),
    }
}

impl Default for Readiness {
    /// The configuration for nodes in an image that is not known yet; see `complete`.
    fn default() -> Readiness {
        Readiness::of(ProbeTemplate::OfImage, PROGRAM_MS)
    }
}

impl Readiness {
    /// Sets the database for a probe in SQL.
    ///
    /// # Errors
    /// If the probe needs one, and there is none.
    pub(crate) fn set_database(&mut self, found: Option<&Database>) -> Result<(), Invalid> {
        if let ProbeTemplate::Sql { database, .. } = &mut self.template {
            let found = found.ok_or_else(|| {
                invalid!("ready.sql needs [node.database], whose `url` tells how to connect")
            })?;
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
            ProbeTemplate::Get { url, .. } => url.uses(AddressVariable::Port),
            template => matches!(template, ProbeTemplate::FirstPort),
        }
    }

    /// The port that shows whether a restarted node is up, if there is one for that.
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
            try_timeout: Duration::from_millis(try_timeout_ms),
        }
    }

    /// Takes the probe from the image, unless the descriptor has one.
    ///
    /// # Errors
    /// If the image has none.
    pub(crate) fn complete(
        &mut self,
        health: Option<&HealthCheck>,
        port: Option<u16>,
        has_ports: bool,
    ) -> Result<(), Invalid> {
        if !matches!(self.template, ProbeTemplate::OfImage) {
            return Ok(());
        }
        *self = match (health, port) {
            (Some(health), _) => Readiness {
                timeout: health.start_period.max(IMAGE_TIMEOUT),
                try_timeout: health.timeout,
                ..Readiness::of(ProbeTemplate::Exec(image::literal(&health.command)), PROGRAM_MS)
            },
            (None, _) if has_ports => Readiness {
                timeout: IMAGE_TIMEOUT,
                ..Readiness::first_port()
            },
            (None, Some(port)) => Readiness {
                timeout: IMAGE_TIMEOUT,
                ..Readiness::of(ProbeTemplate::Connect(port.into()), REQUEST_MS)
            },
            (None, None) => {
                return Err(invalid!(
                    "the image has neither a health check nor a port, so nobody knows when a node is ready; add \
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
            | ProbeTemplate::Text { .. }
            | ProbeTemplate::Sql { .. }
            | ProbeTemplate::Init
            | ProbeTemplate::OfImage
            | ProbeTemplate::FirstPort
            | ProbeTemplate::Log(_)
            | ProbeTemplate::Connect(_) => &[],
        }
    }

    /// The probe for one node.  `fill` replaces the variables in a
    /// command, `fill_in_node` those in a command that the node executes.
    ///
    /// # Panics
    /// If the probe is that of an image, and [`Readiness::complete`] has not been called.
    pub(crate) fn probe(
        &self,
        node: &NodeInfo,
        ip: Ipv4Addr,
        fill: impl Fn(&CommandTemplate) -> String,
        fill_in_node: impl Fn(&[CommandTemplate]) -> Vec<String>,
    ) -> ReadyProbe {
        let address = |port| SocketAddrV4::new(ip, node.port_or_first(Some(port)));
        match &self.template {
            ProbeTemplate::Get { url, status } => ReadyProbe::Get {
                url: fill_address(url, node, &ip.to_string()),
                status: status.clone(),
            },
            ProbeTemplate::Command { port, command, reply } => ReadyProbe::Command {
                address: address(port),
                words: command.iter().map(fill).collect(),
                reply: reply.clone(),
            },
            ProbeTemplate::Text { port, send, contains } => ReadyProbe::Text {
                address: address(port),
                send: send.clone(),
                contains: contains.clone(),
            },
            ProbeTemplate::Sql { database, question } => ReadyProbe::Sql {
                url: database
                    .as_ref()
                    .map_or(String::new(), |database| database.url(node, &ip.to_string())),
                question: question.clone(),
            },
            ProbeTemplate::Program(words) => ReadyProbe::Program(words.iter().map(fill).collect()),
            ProbeTemplate::Exec(words) => ReadyProbe::Exec(fill_in_node(words)),
            ProbeTemplate::Connect(port) => ReadyProbe::Connect(address(port)),
            ProbeTemplate::FirstPort => ReadyProbe::Bound(node.port()),
            ProbeTemplate::Log(pattern) => ReadyProbe::Log(pattern.clone()),
            ProbeTemplate::Init => ReadyProbe::Init,
            ProbeTemplate::OfImage => panic!("the image comes before its nodes"),
        }
    }
}

impl fmt::Display for ReadyProbe {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ReadyProbe::Get { url, .. } => write!(f, "GET {url}"),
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
            ReadyProbe::Connect(address) => {
                write!(f, "connection to {address}")
            }
        }
    }
}
