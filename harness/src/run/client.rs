//! A client of one node, which performs one operation at a time.
//!
//! The outcome is *ok* if the response confirms the operation. It is *fail* only if the operation certainly
//! had no effect: the connection was refused, or the response says so. Everything else is *info* (unknown),
//! because a wrong *fail* makes the verdict wrong. After *info* the client continues under a new process
//! number, because its old operation may still take effect.
//!
//! Read next: `http`, `resp`, `sql`, `text`, `messages` and `program` for the protocols; `decree` and `stepped` for rounds;
//! `proposal` and `printed` for proposals without a result;
//! `lock` and `job` for clients that hold locks; `recorded` for results in the history, and `steps` for
//! transaction results; `subscription` for event streams; `deadline` for time limits; `usage` for connections
//! with more responses than requests; `fault_control` for client faults; `update_gate` for faults that wait for
//! updates; `backlog` for undelivered queue messages; `exchange` for recording the bytes on the wire;
//! `framing`, `uptime` and `udp_ports` for responses that are cut short or late.

mod backlog;
mod deadline;
mod decree;
mod earlier_runs;
mod exchange;
mod failure;
mod fault_control;
mod framing;
mod http;
mod job;
mod lock;
mod messages;
mod printed;
mod program;
mod proposal;
mod recorded;
mod resp;
mod sql;
mod stepped;
mod steps;
mod subscription;
mod text;
mod udp_ports;
mod update_gate;
mod uptime;
mod usage;

pub use backlog::Backlog;
pub use decree::DecreeResults;
pub use earlier_runs::KeyShift;
pub use exchange::Exchange;
pub use failure::Failure;
pub use fault_control::FaultControls;
pub use framing::Framing;
pub use job::Resources;
pub use sql::sql_script;
pub use stepped::StepSignal;
pub use subscription::{Ended, Subscription, SubscriptionSource};

use crate::plan::model;
use crate::plan::workload::{Argument, PlannedOperation, is_update};
use crate::recorder::Recorder;
use anyhow::{Context, Result};
use checker::AnyModel;
use cluster::network::MaelstromClient;
use cluster::{Access, Cluster};
use descriptor::{Addresses, NodeInfo, Operations, RequestVariables};
use exchange::Tap;
use fault_control::FaultControl;
use futures_util::FutureExt;
use futures_util::future::OptionFuture;
use history::EventType;
use http::HttpConnection;
use lock::HeldLock;
use messages::MessageConnection;
pub use program::ClientProgram;
use program::ProgramConnection;
use protocols::{Completion, CompletionKind};
use resp::RespConnection;
use serde_json::{Value, json};
use sql::SqlConnection;
use std::collections::HashMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::Weak;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use text::{Terminals, TextCall};
use uptime::Uptime;
use usage::{ClientHandle, EXTRA_RESPONSE_WAIT};

/// A client remembers the last value of at most this many keys.
const LAST_VALUES_MAX: usize = 1024;
/// The error of an operation whose result cannot be recorded. A masked result could be a false violation.
const SECRET_IN_RESPONSE: &str = "the response contains a secret";
const ROUND_ENDED: &str = "no response before the end of the round";
/// Number of the last request. All clients share the counter, so that a server that deduplicates requests
/// never mistakes a new request for a retry.
static LAST_REQUEST: AtomicU64 = AtomicU64::new(0);

/// A client of one node.
pub struct Client {
    spec: ClientSpec,
    node: String,
    ip: String,
    process: u64,
    connection: Connection,
    tap: Tap,
    /// The last value that this client saw for each key, for compare-and-set.
    last_values: HashMap<u64, Value>,
    /// The lock that this client holds, or may hold.
    held_lock: Option<HeldLock>,
    /// Number of owner names that this client has used for locks.
    owners: u64,
    /// Number of operations that went to another node, because the client's node does not serve them.
    visits: usize,
    last_result: Option<Value>,
    last_was_update: bool,
    fault_control: Arc<FaultControl>,
    /// How often the client had lost its state, by a kill or a program exit, when it began its last
    /// operation.
    ends: u64,
    /// Whether the current or last job has written its increment. This flag survives a kill of the client.
    has_job_written: bool,
    /// Ends the next operation early; see [`Client::perform_until`].
    give_up: Option<tokio::sync::oneshot::Receiver<()>>,
}

/// A planned operation with its actual function, key and argument.
struct Request {
    f: &'static str,
    key: u64,
    argument: Value,
}

impl Request {
    /// A compare-and-set from the `last` value that the client saw to a `new` value, or a read if the client
    /// has seen none.
    fn replace(f: &'static str, key: u64, new: &Value, last: Option<&Value>) -> Request {
        let (f, argument) = match last {
            Some(last) => (f, json!([last, new])),
            None => ("read", Value::Null),
        };
        Request { f, key, argument }
    }

    fn is_update(&self) -> bool {
        is_update(self.f, &self.argument)
    }
}

/// Connection to the node.
enum Connection {
    Http(HttpConnection),
    Resp(RespConnection),
    Sql(SqlConnection),
    Program(Box<ProgramConnection>),
    Messages(MessageConnection),
    /// Each operation uses a new socket or process.
    Text,
}

/// Outcome of an operation, as far as its client knows.
struct Outcome {
    kind: EventType,
    /// The result, if the operation succeeded and returned one.
    value: Option<Value>,
    /// The result before it was parsed, if a regular expression captured it.
    captured: Option<String>,
    /// Why the operation failed, or why its outcome is unknown.
    error: Option<String>,
    failure: Failure,
    /// Whether a release failed because the lock was no longer held.
    is_expired: bool,
    /// Whether the broker marked this message as redelivered.
    is_redelivery: bool,
    /// The revision that the operation created or saw.
    revision: Option<u64>,
}

impl Outcome {
    fn done(value: Option<Value>) -> Outcome {
        Outcome {
            kind: EventType::Ok,
            value,
            captured: None,
            error: None,
            failure: Failure::Other,
            is_expired: false,
            is_redelivery: false,
            revision: None,
        }
    }

    fn caused_by(self, failure: Failure) -> Outcome {
        Outcome { failure, ..self }
    }

    /// The operation has certainly had no effect.
    fn failed(reason: impl ToString) -> Outcome {
        Outcome {
            kind: EventType::Fail,
            error: Some(reason.to_string()),
            ..Outcome::done(None)
        }
    }

    fn timed_out() -> Outcome {
        Outcome::unknown("timed out").caused_by(Failure::TimedOut)
    }

    /// The operation may have had an effect, or may still have one.
    fn unknown(reason: impl ToString) -> Outcome {
        Outcome {
            kind: EventType::Info,
            ..Outcome::failed(reason)
        }
    }
}

impl From<Completion> for Outcome {
    fn from(completion: Completion) -> Outcome {
        let kind = match completion.kind {
            CompletionKind::Ok => EventType::Ok,
            CompletionKind::Fail | CompletionKind::Expired => EventType::Fail,
            CompletionKind::Info => EventType::Info,
        };
        let is_expired = completion.kind == CompletionKind::Expired;
        let error = match (is_expired, completion.error) {
            (true, Some(error)) => Some(format!("expired: {error}")),
            (true, None) => Some("expired".to_owned()),
            (false, error) => error,
        };
        Outcome {
            kind,
            value: completion.value,
            captured: completion.captured,
            error,
            failure: Failure::Other,
            is_expired,
            is_redelivery: completion.redelivered,
            revision: completion.revision,
        }
    }
}

/// Options that all clients of a run share.
#[derive(Clone)]
pub struct ClientSpec {
    /// The workload's functions in the system's protocol.
    pub operations: Arc<Operations>,
    pub recorder: Arc<Recorder>,
    pub clients: u64,
    /// Timeout for a response.
    pub timeout: Duration,
    /// Working directory and logs of client programs. It must exist if there are any.
    pub dir: PathBuf,
    /// Directory of the system's descriptor.
    pub descriptor_dir: String,
    pub workload: String,
    /// Whether to record the bytes on the wire, for [`Client::exchange`].
    pub keeps_exchanges: bool,
    /// Tracks the messages that queues have acknowledged but not delivered.
    pub backlog: Arc<Backlog>,
    /// How the system ends its responses in raw text.
    pub framing: Arc<Framing>,
    /// Shared counters for clients that run jobs under a lock.
    pub resources: Option<Arc<Resources>>,
    /// The model that results have to fit. Without a model, all results are recorded unchanged.
    pub model: Option<AnyModel>,
    /// The offset between the keys in the history and the keys in requests.
    pub keys: KeyShift,
    /// Set if the workload has decrees.
    pub decrees: Option<Arc<DecreeResults>>,
    /// In stepped rounds: changes after each step. A client then waits for that instead of a time.
    pub steps: Option<Arc<StepSignal>>,
    pub terminals: Arc<Terminals>,
    pub addresses: Arc<Addresses>,
    /// The TLS and login settings, by node.
    pub access: Arc<HashMap<String, Arc<Access>>>,
    /// For the stdin and the state of the nodes.
    pub cluster: Weak<Cluster>,
}

impl ClientSpec {
    /// The value of [`ClientSpec::access`] for a cluster.
    pub fn access_to(cluster: &Cluster) -> Arc<HashMap<String, Arc<Access>>> {
        let nodes = cluster.nodes().iter();
        Arc::new(
            nodes
                .map(|node| (node.clone(), Arc::clone(cluster.access(node))))
                .collect(),
        )
    }

    /// The value of [`ClientSpec::addresses`] for a workload.
    pub fn addresses_in(cluster: &Cluster, workload: &str) -> Arc<Addresses> {
        let (ip_of, harness) = (
            |node: &str| cluster.ip(node).to_string(),
            cluster.harness().to_string_lossy(),
        );
        Arc::new(
            cluster
                .system()
                .addresses(workload, cluster.layout(), ip_of, &harness),
        )
    }

    /// The role, number and ports of a node.
    pub fn info(&self, node: &str) -> &NodeInfo {
        let mut layout = self.addresses.hosts().iter().map(|(info, _)| info);
        layout
            .find(|info| info.name == node)
            .expect("clients talk to nodes of the run")
    }
}

impl Client {
    /// Creates client `number` for the node at `ip`. `maelstrom` connects the client to a Maelstrom message
    /// network.
    pub fn new(
        number: u64,
        node: &str,
        ip: &str,
        maelstrom: Option<MaelstromClient>,
        spec: &ClientSpec,
    ) -> Result<Client> {
        let fault_control = FaultControl::new(number, Arc::clone(&spec.recorder));
        let handle = ClientHandle {
            number,
            timeout: spec.timeout,
            recorder: Arc::clone(&spec.recorder),
        };
        let connection = match &*spec.operations {
            Operations::Maelstrom(_) => {
                let maelstrom = maelstrom.context("Maelstrom nodes need a network of messages")?;
                Connection::Messages(MessageConnection::new(maelstrom, spec.timeout))
            }
            Operations::Http(_) => Connection::Http(HttpConnection::new(handle)),
            Operations::Resp(_) => Connection::Resp(RespConnection::new(handle)),
            Operations::Sql(..) => Connection::Sql(SqlConnection::new(handle)),
            Operations::Text(_) => Connection::Text,
            Operations::Program(command) => {
                let program = ClientProgram::new(command, spec);
                Connection::Program(Box::new(program.connection(node, ip, Arc::clone(&fault_control))))
            }
        };
        Ok(Client {
            spec: spec.clone(),
            node: node.to_owned(),
            ip: ip.to_owned(),
            process: number,
            connection,
            tap: Tap::new(spec.keeps_exchanges),
            last_values: HashMap::new(),
            held_lock: None,
            owners: 0,
            visits: 0,
            last_result: None,
            last_was_update: false,
            fault_control,
            ends: 0,
            has_job_written: false,
            give_up: None,
        })
    }

    /// The number of the client, from 0.
    pub fn number(&self) -> u64 {
        self.fault_control.number
    }

    /// The name of the node that the client currently uses.
    pub fn node(&self) -> &str {
        &self.node
    }

    /// Whether [`Client::move_to`] has an effect. A client program stays at its node, because moving would
    /// require a restart.
    pub fn can_move(&self) -> bool {
        matches!(
            self.connection,
            Connection::Http(_) | Connection::Resp(_) | Connection::Sql(_) | Connection::Text
        )
    }

    /// Sends the next operations to another node.
    pub fn move_to(&mut self, node: &str, ip: &str) {
        if self.node == node || !self.can_move() {
            return;
        }
        // An HTTP client has a connection for each address.
        if !matches!(self.connection, Connection::Http(_)) {
            // With a zero wait, the future completes immediately.
            let _ = self.close(Duration::ZERO).now_or_never();
        }
        node.clone_into(&mut self.node);
        ip.clone_into(&mut self.ip);
    }

    /// Closes the connection at the end of a run, and records whether it had more responses than requests.
    pub async fn end(&mut self) {
        // Wait for the whole timeout only if the system is known to send extra responses.
        let wait = match self.spec.recorder.has_extra_responses() {
            true => self.spec.timeout.max(EXTRA_RESPONSE_WAIT),
            false => EXTRA_RESPONSE_WAIT,
        };
        self.close(wait).await;
    }

    async fn close(&mut self, wait: Duration) {
        match &mut self.connection {
            Connection::Http(connection) => connection.close(wait).await,
            Connection::Resp(connection) => connection.close(wait).await,
            Connection::Sql(connection) => connection.close(wait).await,
            // Their responses cannot be matched to the wrong request.
            Connection::Program(_) | Connection::Messages(_) | Connection::Text => {}
        }
    }

    /// Starts the client program if there is one and it is not running.
    pub async fn open(&mut self) -> Result<()> {
        let Connection::Program(program) = &mut self.connection else {
            return Ok(());
        };
        let (number, node) = (self.fault_control.number, &self.node);
        let context = || format!("cannot start the client program of client {number} for {node}");
        program.open().await.with_context(context)
    }

    /// Whether the last operation succeeded with an empty result.
    pub fn last_result_is_empty(&self) -> bool {
        self.last_result().is_some_and(is_empty_result)
    }

    /// The result of the last operation, if it succeeded.
    pub fn last_result(&self) -> Option<&Value> {
        self.last_result.as_ref()
    }

    /// Whether the last operation was an update. A planned compare-and-set may have become a read.
    pub fn last_was_update(&self) -> bool {
        self.last_was_update
    }

    /// The data that the last operation sent and received, if [`ClientSpec::keeps_exchanges`] is set.
    pub fn exchange(&self) -> Option<&Exchange> {
        self.tap.exchange()
    }

    /// Performs an operation and records it. Returns the type of its completion.
    pub async fn perform(&mut self, operation: &PlannedOperation) -> EventType {
        // Before the invocation, because the start of a program is not part of an operation.
        let opened = self.prepare().await;
        let request = self.resolve(operation);
        let (node, ip) = (self.node.clone(), self.ip.clone());
        self.move_to_server_of(request.f);
        let outcome = self.execute_request(request, opened).await;
        self.move_to(&node, &ip);
        outcome
    }

    /// Waits until no fault stops the client, and starts its program if necessary.
    async fn prepare(&mut self) -> Result<()> {
        self.fault_control.running().await;
        self.tap.reset();
        let opened = self.open().await;
        let ends = self.fault_control.ends();
        if ends != self.ends {
            // The client was killed, so it restarts without state.
            self.ends = ends;
            self.held_lock = None;
            self.last_values.clear();
            self.process += self.spec.clients;
        }
        opened
    }

    async fn execute_request(&mut self, request: Request, opened: Result<()>) -> EventType {
        self.last_was_update = request.is_update();
        let Request { f, key, ref argument } = request;
        self.begin_lock(&request);
        self.spec.backlog.begin(f, key, argument);
        let recorder = &self.spec.recorder;
        let mut pending = recorder.invoke(self.process, f, key, argument, &self.node);
        let outcome = match opened {
            Ok(()) => self.send_unless_killed(f, key, argument).await,
            // Nothing was sent.
            Err(error) => Outcome::failed(results::text::visible(&format!("{error:#}"), 300))
                .caused_by(Failure::of_program(&error)),
        };
        let outcome = match &self.spec.decrees {
            Some(decrees) => decrees.recorded(f, &self.node, outcome),
            None => outcome,
        };
        self.tap.record(|exchange| exchange.failure = outcome.failure);
        let outcome = match f {
            "txn" => steps::checked(argument, outcome),
            _ => outcome,
        };
        let outcome = recorded::recorded(self.spec.model, f, argument, outcome);
        self.complete_lock(f, &outcome);
        pending.is_redelivery = outcome.is_redelivery;
        pending.revision = outcome.revision;
        let Outcome {
            kind, value, error, ..
        } = outcome;
        let value = value.unwrap_or_default();
        self.last_result = (kind == EventType::Ok).then(|| value.clone());
        let message = if f == "enqueue" { argument } else { &value };
        self.spec.backlog.complete(f, key, kind, message);
        if kind == EventType::Ok && self.spec.operations.has("cas") {
            // The result of an update may be just an acknowledgement, so remember its argument.
            self.remember_value(f, key, if argument.is_null() { &value } else { argument });
        }
        self.spec.recorder.complete(pending, kind, value, error);
        if kind == EventType::Info {
            self.process += self.spec.clients;
        }
        kind
    }

    /// Sends an operation, or runs a job. A paused client sees the response when it resumes; a killed client
    /// never does.
    async fn send_unless_killed(&mut self, f: &'static str, key: u64, argument: &Value) -> Outcome {
        let (fault_control, ends) = (Arc::clone(&self.fault_control), self.ends);
        let (resources, decrees) = (self.spec.resources.clone(), self.spec.decrees.clone());
        let round_end = OptionFuture::from(decrees.as_ref().map(|decrees| decrees.round_end()));
        let give_up = OptionFuture::from(self.give_up.take());
        let answered = async {
            let outcome = match &resources {
                Some(resources) => self.work(resources, f, key).await,
                None if f == "propose" && decrees.is_some() => self.propose(key, argument).await,
                None => self.send(f, key, argument).await,
            };
            fault_control.running().await;
            outcome
        };
        let outcome = tokio::select! {
            outcome = answered => Some(outcome),
            () = fault_control.ended_after(ends) => None,
            Some(()) = round_end => Some(Outcome::unknown(ROUND_ENDED)),
            Some(_) = give_up => Some(Outcome::unknown(ROUND_ENDED)),
        };
        match outcome {
            Some(outcome) => outcome,
            None if resources.is_some() => self.killed_job(),
            None => Outcome::unknown("the client was killed"),
        }
    }

    async fn send(&mut self, f: &'static str, key: u64, argument: &Value) -> Outcome {
        let keys = self.spec.keys;
        let (key, argument) = (keys.key(key), &*keys.argument(argument));
        let variables = RequestVariables {
            node: self.spec.info(&self.node),
            has_bare_strings: self.spec.decrees.is_some() || self.spec.model.is_some_and(model::is_custom),
            ip: &self.ip,
            addresses: &self.spec.addresses,
            key: &key.to_string(),
            value: argument,
            client: self.process,
            request: keys.key(LAST_REQUEST.fetch_add(1, Ordering::Relaxed) + 1),
        };
        let (tap, connector) = (&mut self.tap, &self.spec.access[&self.node].connector);
        // `Err` holds the outcome of a request that got no response.
        let answered = match (&mut self.connection, &*self.spec.operations) {
            (Connection::Http(connection), Operations::Http(operations)) => {
                let uptime = Uptime::begin(&self.spec, &self.node);
                connection
                    .send(
                        connector,
                        &operations[f].for_request(&variables),
                        &variables,
                        &uptime,
                        tap,
                    )
                    .await
            }
            (Connection::Resp(connection), Operations::Resp(operations)) => {
                connection
                    .send(connector, &operations[f].for_request(&variables), &variables, tap)
                    .await
            }
            (Connection::Sql(connection), Operations::Sql(database, operations)) => {
                connection
                    .send(
                        connector,
                        database,
                        &operations[f].for_request(&variables),
                        &variables,
                        tap,
                    )
                    .await
            }
            (Connection::Text, Operations::Text(operations)) => {
                let (operation, client) =
                    (&*operations[f].for_request(&variables), self.fault_control.number);
                TextCall {
                    f,
                    operation,
                    variables: &variables,
                    spec: &self.spec,
                    client,
                    uptime: Uptime::begin(&self.spec, &self.node),
                }
                .perform(tap)
                .await
            }
            (Connection::Messages(connection), Operations::Maelstrom(workload)) => {
                Ok(connection.send(*workload, f, &variables).await)
            }
            (Connection::Program(connection), _) => {
                let phase = self.spec.recorder.phase();
                Ok(connection.send(phase, (f, key, argument), tap).await)
            }
            _ => unreachable!("the connection was created for these operations"),
        };
        let (Ok(mut outcome) | Err(mut outcome)) = answered;
        if outcome.value.as_ref().is_some_and(protocols::secret::is_in_json) {
            return Outcome::unknown(SECRET_IN_RESPONSE);
        }
        outcome.value = outcome.value.map(|value| keys.result(value));
        outcome
    }

    /// Fills in the arguments that depend on earlier results: the old value of a compare-and-set, and the
    /// lock to release.
    fn resolve(&mut self, operation: &PlannedOperation) -> Request {
        let PlannedOperation { f, key, .. } = *operation;
        let request = |f, argument| Request { f, key, argument };
        let has_started = |decrees: &Arc<DecreeResults>| !decrees.claim_start(&self.node);
        if f == "propose"
            && self.spec.operations.start_nodes()
            && self.spec.decrees.as_ref().is_some_and(has_started)
        {
            // A node proposes only when it starts, so it can only tell how its proposal has ended.
            return Request {
                f: "read",
                key,
                argument: Value::Null,
            };
        }
        match &operation.argument {
            Argument::Fixed(value) => request(f, value.clone()),
            Argument::Replace(new) => Request::replace(f, key, new, self.last_values.get(&key)),
            Argument::Revision { is_deletion } => {
                request(f, self.spec.recorder.latest_revision(*is_deletion).into())
            }
            Argument::Owner => match &self.held_lock {
                Some(lock) => lock.release(),
                None => request(f, self.new_owner()),
            },
        }
    }

    /// Remembers the value of a key after a successful operation.
    fn remember_value(&mut self, f: &str, key: u64, value: &Value) {
        let current = if f == "cas" { &value[1] } else { value };
        if current.is_null() {
            return;
        }
        // Clients rarely return to old keys.
        if self.last_values.len() >= LAST_VALUES_MAX {
            self.last_values.clear();
        }
        self.last_values.insert(key, current.clone());
    }
}

/// Whether a result is empty: null, or a poll without messages.
fn is_empty_result(value: &Value) -> bool {
    let is_poll = value.pointer("/0/0").is_some_and(|f| f == "poll");
    let logs = value.pointer("/0/1").and_then(Value::as_object);
    value.is_null() || (is_poll && logs.is_some_and(serde_json::Map::is_empty))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_compare_and_set_without_a_known_value_is_a_read_and_no_update() {
        let last = json!(4);
        let request = |last| Request::replace("cas", 7, &json!(5), last);
        let (known, unknown) = (request(Some(&last)), request(None));
        assert_eq!((known.f, &known.argument), ("cas", &json!([4, 5])));
        assert_eq!((unknown.f, &unknown.argument), ("read", &Value::Null));
        assert!(known.is_update() && !unknown.is_update());
    }
}
