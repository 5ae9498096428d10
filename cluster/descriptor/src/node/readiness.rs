//! The `[node.ready]` part of a descriptor: how to recognize that a node is ready.
//!
//! The crate `cluster` sends the probes.

use crate::Invalid;
use crate::database::Database;
use crate::error::invalid;
use crate::node::image::{self, HealthCheck};
use crate::node::{AddressTemplate, CommandTemplate, fill_address};
use crate::validated::validated;
use crate::workload::http_operation::check_url;
use crate::workload::reply::ReplySet;
use crate::workload::status::StatusSet;
use history::text::visible;
use protocols::sql;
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
    pub restart_port: Option<u16>,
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
        port: u16,
        command: Vec<CommandTemplate>,
        reply: ReplySet,
    },
    Text {
        port: u16,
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
    Connect(u16),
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
}

/// How to recognize that a node is ready: by the answer to an HTTP GET, a RESP command, a text over
/// TCP or an SQL statement, by a program, or by a port that accepts connections.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, expecting = "a table")]
#[schemars(rename = "Readiness")]
struct RawReadiness {
    /// HTTP: the URL. Variables: {node} {index} {ip}.
    url: Option<AddressTemplate>,
    /// HTTP: the statuses that mean ready. Default: 2xx.
    status: Option<StatusSet>,
    /// RESP and TCP: the port to which the command or text is sent. Alone: a port that accepts connections.
    port: Option<u16>,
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
    /// A port that accepts connections once a restarted node is up. By default, restarts use the
    /// usual probe.
    restart_port: Option<u16>,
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
const SQL_MS: (u64, u64) = (50, 1_000);
const PROGRAM_MS: (u64, u64) = (100, 5_000);

validated!(Readiness from RawReadiness, "a table");

/// The combinations of fields that define a probe.
const FORMS: &str = "expected `url` (HTTP, with an optional `status`), or `port`, `command` and `reply` (RESP), or `port`, \
                     `send` and `contains` (TCP), or only `sql`, or only `command` (a program), or only `exec` (a program \
                     in the node), or only `port` (a connection)";

impl TryFrom<RawReadiness> for Readiness {
    type Error = Invalid;

    fn try_from(raw: RawReadiness) -> Result<Self, Invalid> {
        let template = ProbeTemplate::new(&raw)?;
        if let Some(port) = raw.restart_port {
            check_port("restart_port", port)?;
        }
        let (interval_ms, try_timeout_ms) = match template {
            ProbeTemplate::Sql { .. } => SQL_MS,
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
        if is_other && (raw.sql.is_some() || raw.exec.is_some()) {
            return Err(invalid!("{FORMS}"));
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
        match (&raw.url, &raw.command, raw.port, &raw.reply) {
            (Some(url), None, None, None) if !is_text => {
                check_url(url).map_err(|reason| invalid!("url: {reason}"))?;
                Ok(ProbeTemplate::Get {
                    url: url.clone(),
                    status: raw.status.clone().unwrap_or_else(StatusSet::success),
                })
            }
            (None, Some(command), Some(port), Some(reply)) if raw.status.is_none() && !is_text => {
                check_not_empty(command, "its words, such as [\"PING\"]")?;
                check_port("port", port)?;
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
                check_port("port", port)?;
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
            (None, None, Some(port), None) if raw.status.is_none() => {
                check_port("port", port)?;
                Ok(ProbeTemplate::Connect(port))
            }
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

pub(crate) fn check_port(name: &str, port: u16) -> Result<(), Invalid> {
    match port {
        0 => Err(invalid!("{name} is 0; a port is from 1 to 65535")),
        _ => Ok(()),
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
            (None, Some(port)) => Readiness {
                timeout: IMAGE_TIMEOUT,
                ..Readiness::of(ProbeTemplate::Connect(port), REQUEST_MS)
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
            | ProbeTemplate::Connect(_) => &[],
        }
    }

    /// The probe for one node. `index` is its number, from 1. `fill` replaces the variables in a
    /// command, `fill_in_node` those in a command that the node executes.
    ///
    /// # Panics
    /// If the probe is that of an image, and [`Readiness::complete`] has not been called.
    pub(crate) fn probe(
        &self,
        node: &str,
        index: usize,
        ip: Ipv4Addr,
        fill: impl Fn(&CommandTemplate) -> String,
        fill_in_node: impl Fn(&[CommandTemplate]) -> Vec<String>,
    ) -> ReadyProbe {
        match &self.template {
            ProbeTemplate::Get { url, status } => ReadyProbe::Get {
                url: fill_address(url, node, index, ip),
                status: status.clone(),
            },
            ProbeTemplate::Command { port, command, reply } => ReadyProbe::Command {
                address: SocketAddrV4::new(ip, *port),
                words: command.iter().map(fill).collect(),
                reply: reply.clone(),
            },
            ProbeTemplate::Text { port, send, contains } => ReadyProbe::Text {
                address: SocketAddrV4::new(ip, *port),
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
            ProbeTemplate::Connect(port) => ReadyProbe::Connect(SocketAddrV4::new(ip, *port)),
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
            ReadyProbe::Init => f.write_str("init message"),
            ReadyProbe::Connect(address) => {
                write!(f, "connection to {address}")
            }
        }
    }
}
