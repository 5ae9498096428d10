//! Runs the operations of one workload: a client for each node, and a history that the checker
//! evaluates after every operation.

mod start_proposals;
mod trial;

use super::missing_rules::MissingRules;
use super::oracle::{Expected, Oracle};
use super::script::{DoctorStep, KEY_DISTANCE, Script, is_lock};
use super::testbed::Testbed;
use super::unserved::ProbeFailure;
use super::{Target, follower, hints};
use crate::client::{Client, ClientSpec, DecreeResults, Exchange, Failure, KeyShift};
use crate::model_program;
use crate::plan::workload::{Argument, Kind, PlannedOperation, is_update, numbered};
use crate::recorder::Recorder;
use anyhow::{Context, Result};
use checker::Model;
use descriptor::{Operations, ServedBy, TextOperation};
use history::{Event, EventType, Header, Promises, Setup};
use protocols::CompletionKind;
use results::document::advice::suggestion::Response;
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::mpsc;

/// Number of keys reserved for each workload. Workloads do not share keys, because a system may
/// store a register and a list under the same one.
const KEYS: u64 = 2 * KEY_DISTANCE;
/// Pause between two rounds of attempts.
pub const PAUSE: Duration = Duration::from_millis(100);

#[derive(Clone)]
pub struct Workload {
    /// The workload's name in the descriptor.
    pub name: String,
    pub kind: &'static Kind,
    /// The operations, as the descriptor defines them.
    pub operations: Arc<Operations>,
    pub served_by: ServedBy,
    /// Whether the system has a single object, because no request contains a key. Checks that need an unused
    /// object then reuse this object with different values.
    pub is_keyless: bool,
    pub reads_may_lag: bool,
    /// Whether the promised consistency allows reads of an earlier state.
    pub may_be_stale: bool,
}

/// The clients of one workload.
pub struct Session {
    pub workload: Workload,
    pub script: Script,
    /// Index of the home node, which serves all operations that do not target a specific node.
    pub home: usize,
    clients: Vec<Client>,
    pub spec: ClientSpec,
    history: PathBuf,
    logs: PathBuf,
    nodes: Vec<String>,
    first_key: u64,
    /// Number of calls of [`Session::fresh_key`].
    fresh_keys: u64,
    /// Whether the only object of a keyless workload has contradicted its history. The checker would then
    /// reject all later operations too.
    pub is_contradicted: bool,
    /// Rules that the descriptor lacks.
    pub missing_rules: MissingRules,
    /// The completions of the stale reads that the workload allows, by event number. The oracle ignores them.
    stale_reads: Vec<u64>,
    /// How long such a read is repeated.
    lag_max: Duration,
    /// The cause of the failures that an experiment has confirmed, as a hint.
    pub diagnosis: Option<String>,
    /// Whether any request has got a response, which proves the transport.
    pub has_response: bool,
    /// By node, how its last failed probe has ended.
    pub probe_failures: BTreeMap<usize, ProbeFailure>,
    /// Whether the current check reads data from before the restart of its node.
    pub reads_after_restart: bool,
    /// By key, the last update that a rule has called ok.
    acknowledgements: BTreeMap<u64, Exchange>,
}

impl Workload {
    /// Whether `reads_may_lag` can allow stale reads of these registers or lists.
    pub fn allows_reads_may_lag(&self) -> bool {
        ["register", "cas-register"].contains(&self.kind.name) && !self.is_keyless
            || self.kind.name == "append"
    }

    pub fn is_single_decree(&self) -> bool {
        self.is_keyless && self.kind.model == checker::Model::Decree
    }

    pub fn is_write_only(&self) -> bool {
        self.kind.is_write_only(&self.operations)
    }
}

/// The probe operation of [`Session::probe_until_ok`], which tests whether a node serves requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Probe {
    /// An update of a new object.
    Update,
    /// Like `Update`, but a read if the system has only one object, because the next check examines its
    /// state.
    KeepingState,
}

/// The condition that ends the attempts of [`Session::probe_until_ok`], besides a success.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Until {
    /// A permanent error, such as a response that the descriptor does not expect.
    PermanentError,
    /// Only the timeout. After a fault, a node may return temporary errors that the descriptor does not list.
    Timeout,
}

/// An executed operation.
pub struct Attempt {
    pub node: usize,
    pub step: DoctorStep,
    /// All operations on this object so far.
    pub oracle: Oracle,
    pub completion: Event,
    /// The data sent and received.
    pub exchange: Exchange,
    /// How long this read returned an earlier state, if the workload allows that.
    pub lag: Option<Duration>,
}

impl Attempt {
    pub fn is_read(&self) -> bool {
        !is_update(self.step.f, &self.step.argument)
    }

    /// Whether this is a read whose result would have been correct earlier.
    pub fn is_outdated(&self) -> bool {
        self.is_read() && self.completion.kind == EventType::Ok && self.oracle.is_outdated()
    }

    /// The response, if no rule of the descriptor matches it.
    pub fn unmatched(&self) -> Option<Response> {
        hints::unmatched(&self.completion, &self.exchange)
    }

    /// Whether the node responded that it leaves the request to the leader.
    pub fn is_from_follower(&self) -> bool {
        self.completion.kind != EventType::Ok && follower::is_refusal(&self.exchange)
    }

    /// Whether the same request may succeed a moment later: there was no response, or the node had a
    /// temporary problem, such as an election.
    pub fn is_temporary(&self) -> bool {
        let received = &self.exchange.received;
        match &self.exchange.rule {
            _ if self.completion.kind == EventType::Ok => false,
            _ if self.exchange.failure == Failure::ProgramNotFound => false,
            _ if self.exchange.failure == Failure::Incomplete => true,
            // If the rule's outcome is ok, its value was missing, which is permanent.
            Some(rule) => rule.outcome != CompletionKind::Ok,
            None if self.exchange.failure == Failure::InvalidResponse => false,
            _ if received.is_empty() || self.is_from_follower() || hints::grpc::may_pass(received) => true,
            _ => {
                let text = String::from_utf8_lossy(received);
                let status = hints::http_status(&text);
                // A client program reports in JSON. Redis prefixes client errors with ERR.
                let is_server_error =
                    text.starts_with('{') || text.starts_with('-') && !text.starts_with("-ERR ");
                status.map_or(is_server_error, |status| {
                    matches!(status, 408 | 425 | 429 | 500 | 502..=504)
                })
            }
        }
    }

    /// Whether this outcome is correct, given all earlier outcomes.
    pub fn is_correct(&self) -> bool {
        self.oracle.violation().is_none()
            && match self.completion.kind {
                EventType::Ok => true,
                EventType::Fail if self.exchange.failure == Failure::NotLearned => true,
                EventType::Fail => self.oracle.expected() == Expected::Fail || self.oracle.may_fail(),
                EventType::Info | EventType::Invoke => false,
            }
    }

    /// Whether the node itself refused the operation, with a response that means *fail*.
    pub fn is_refusal(&self) -> bool {
        self.completion.kind == EventType::Fail && !self.exchange.received.is_empty()
    }
}

impl Session {
    /// Creates a client for each node. `number` distinguishes the workload from others. Client
    /// programs are not started yet.
    pub fn new(workload: Workload, number: u64, testbed: &Testbed, target: &Target) -> Result<Session> {
        let directory = testbed
            .dir
            .join("workloads")
            .join(workload.name.replace('/', "-"));
        let logs = directory.join("clients");
        std::fs::create_dir_all(&logs).with_context(|| format!("cannot create {}", logs.display()))?;
        let history = directory.join("history.jsonl");
        let cluster = &testbed.cluster;
        // The checks follow an update to its node. A client sends other functions to nodes that serve them.
        let update = workload
            .kind
            .functions
            .iter()
            .find(|f| **f != "read")
            .unwrap_or(&"read");
        let servers = cluster.layout().iter().filter(|node| node.serves(update));
        let nodes: Vec<String> = servers.map(|node| node.name.clone()).collect();
        // Notes describe faults, and the doctor does not need them.
        let (notes, _) = mpsc::unbounded_channel();
        let header = header(&workload.name, workload.kind.model, &nodes, target.timeout);
        let recipe = target
            .system
            .workloads
            .get(&workload.name)
            .filter(|_| workload.kind.model == Model::Decree);
        let setup = Setup {
            own_values: recipe.is_some_and(|recipe| recipe.own_values),
            clients_are_processes: model_program::is_custom(workload.kind.model)
                && workload.operations.name_client(),
            ..Setup::default()
        };
        let recorder = Recorder::create(
            &history,
            &header,
            (Promises::default(), setup),
            testbed.epoch,
            notes,
        )
        .context("cannot record the operations")?;
        recorder.restart_excerpt(true);
        let spec = ClientSpec {
            decrees: recipe.map(|recipe| Arc::new(DecreeResults::new(recipe, cluster))),
            steps: None,
            terminals: Arc::default(),
            addresses: ClientSpec::addresses_in(cluster, &workload.name),
            access: ClientSpec::access_to(cluster),
            cluster: Arc::downgrade(cluster),
            keys: KeyShift::default(),
            operations: Arc::clone(&workload.operations),
            recorder: Arc::new(recorder),
            clients: nodes.len() as u64,
            timeout: target.timeout,
            dir: logs.clone(),
            descriptor_dir: target.system.dir.clone(),
            workload: workload.name.clone(),
            keeps_exchanges: true,
            fences_reads: false,
            retried_functions: Vec::new(),
            backlog: Arc::default(),
            last_values: Arc::default(),
            framing: Arc::default(),
            resources: None,
            // The doctor's checks explain malformed results themselves.
            keeps_malformed_results: !model_program::is_custom(workload.kind.model),
            model: workload.kind.model,
        };
        let new_client = |(number, node): (u64, &String)| {
            let maelstrom = cluster.network().maelstrom_client(number + 1);
            Client::new(number, node, &cluster.ip(node).to_string(), maelstrom, &spec)
        };
        let clients = (0..).zip(&nodes).map(new_client).collect::<Result<_>>()?;
        let has_function = |function: &str| workload.operations.has_optional(function);
        let has_read = workload.operations.has("read");
        // On a node's stdin, a read without a value always fails.
        let read = workload.operations.text("read");
        let may_lag = workload.reads_may_lag || read.is_some_and(TextOperation::uses_node_stdin);
        let script = match workload.kind.model {
            Model::Decree if !has_read || may_lag => Script::of_proposals(has_read),
            _ if model_program::is_custom(workload.kind.model) => super::custom_script::script(workload.kind),
            _ if workload.is_write_only() => Script::of_writes(),
            _ => Script::new(workload.kind, &has_function),
        };
        Ok(Session {
            workload,
            script,
            home: 0,
            clients,
            spec,
            history,
            logs,
            nodes,
            first_key: number * KEYS + 1,
            fresh_keys: 0,
            is_contradicted: false,
            missing_rules: MissingRules::default(),
            stale_reads: Vec::new(),
            lag_max: target.recovery_time,
            diagnosis: None,
            has_response: false,
            probe_failures: BTreeMap::new(),
            reads_after_restart: false,
            acknowledgements: BTreeMap::new(),
        })
    }

    /// Starts the client program of a node, if the workload has one.
    pub async fn start_client(&mut self, node: usize) -> Result<()> {
        self.clients[node].open().await
    }

    /// Whether the clients are the user's client programs.
    pub fn has_programs(&self) -> bool {
        matches!(*self.workload.operations, Operations::Program(_))
    }

    /// Whether the system decides one value in its lifetime.
    pub fn has_single_decree(&self) -> bool {
        self.workload.is_keyless && self.workload.kind.model == Model::Decree
    }

    /// The index of a node that serves clients.
    pub fn node_index(&self, name: &str) -> Option<usize> {
        self.nodes.iter().position(|node| node == name)
    }

    pub fn node_name(&self, node: usize) -> &str {
        &self.nodes[node]
    }

    pub fn node_count(&self) -> usize {
        self.nodes.len()
    }

    /// The key of an unused object, or of the only object if there is just one. If that object is a lock,
    /// first releases it through `node`.
    pub async fn fresh_key(&mut self, node: usize) -> Result<u64> {
        self.fresh_keys += 1;
        if self.workload.is_keyless && is_lock(self.workload.kind.model) && self.fresh_keys > 1 {
            self.verify(node, self.first_key).await?;
        }
        Ok(if self.workload.is_keyless || self.script.has_single_object {
            self.first_key
        } else {
            self.first_key + self.fresh_keys - 1
        })
    }

    /// Executes one step through a node.
    pub async fn run(&mut self, node: usize, step: &DoctorStep, key: u64) -> Result<Attempt> {
        let mut step = if model_program::is_custom(self.workload.kind.model) {
            DoctorStep {
                argument: numbered(&step.argument),
                ..step.clone()
            }
        } else if self.workload.is_keyless {
            step.for_used_object(self.workload.kind.model, self.fresh_keys.saturating_sub(1))
        } else {
            step.for_object(key)
        };
        if let (Some(decrees), Some(number)) = (&self.spec.decrees, step.argument.as_u64()) {
            step.argument = decrees.values.nth(number);
        }
        let (start, mut lag) = (Instant::now(), None);
        loop {
            let attempt = self.perform(node, step.clone(), key).await?;
            if !self.workload.may_be_stale || !attempt.is_outdated() {
                return Ok(Attempt { lag, ..attempt });
            }
            if start.elapsed() >= self.lag_max {
                return Ok(attempt);
            }
            self.stale_reads.push(attempt.completion.index);
            tokio::time::sleep(PAUSE).await;
            lag = Some(start.elapsed());
        }
    }

    /// Executes the operation of an attempt again.
    pub async fn repeat(&mut self, attempt: &Attempt) -> Result<Attempt> {
        let key = attempt
            .completion
            .key
            .as_ref()
            .and_then(serde_json::Value::as_u64);
        let key = key.context("the operation has no key")?;
        self.perform(attempt.node, attempt.step.clone(), key).await
    }

    async fn perform(&mut self, node: usize, step: DoctorStep, key: u64) -> Result<Attempt> {
        let operation = PlannedOperation::new(key, step.f, Argument::Fixed(step.argument.clone()));
        let client = &mut self.clients[node];
        client.perform(&operation).await;
        let exchange = client.exchange().cloned().unwrap_or_default();
        let oracle = Oracle::new(
            &self.spec.recorder,
            self.workload.kind.model,
            key,
            &self.stale_reads,
        );
        if model_program::is_custom(self.workload.kind.model) {
            // A failure of the model program must not look like a wrong response of the node.
            oracle.violation();
            model_program::confirm(self.workload.kind.model)?;
        }
        let completion = oracle
            .last()
            .cloned()
            .context("the last operation is missing in the history")?;
        let attempt = Attempt {
            node,
            step,
            oracle,
            completion,
            exchange,
            lag: None,
        };
        self.has_response |= !attempt.exchange.received.is_empty();
        self.missing_rules.add(&attempt, key, &self.workload);
        if !attempt.is_read() && attempt.completion.kind == EventType::Ok && attempt.exchange.rule.is_some() {
            self.acknowledgements.insert(key, attempt.exchange.clone());
        }
        Ok(attempt)
    }

    /// If a read misses an update, the last update of its object that a rule has called ok.
    pub fn missed_update(&self, read: &Attempt) -> Option<&Exchange> {
        let key = read.completion.key.as_ref()?.as_u64()?;
        self.acknowledgements.get(&key).filter(|_| read.is_outdated())
    }

    /// Reads the objects of updates that a suggested rule would declare failed, and withdraws the rule if one of
    /// the updates took effect.
    pub async fn withdraw_false_rules(&mut self, node: usize) -> Result<()> {
        // On a shared object, the effect may come from another update.
        if self.workload.is_keyless || self.script.has_single_object {
            return Ok(());
        }
        for (rule, keys) in self.missing_rules.take_claims() {
            for key in keys {
                if self.verify(node, key).await?.oracle.shows_effect_of_unknown() {
                    self.missing_rules.withdraw(rule.clone());
                }
            }
        }
        Ok(())
    }

    /// Updates a new object through a node; see [`Script::update`]. Returns the object's key.
    pub async fn update(&mut self, node: usize) -> Result<(u64, Attempt)> {
        let key = self.fresh_key(node).await?;
        Ok((key, self.update_object(node, key).await?))
    }

    /// Updates an object through a node; see [`Script::update`].
    pub async fn update_object(&mut self, node: usize, key: u64) -> Result<Attempt> {
        let step = self.script.update.clone();
        self.run(node, &step, key).await
    }

    /// Sends a probe through these nodes in turn, until it succeeds, a node exits or the timeout expires.
    /// Returns the last attempt, the total time, and the number of attempts.
    pub async fn probe_until_ok(
        &mut self,
        testbed: &Testbed,
        nodes: &[usize],
        timeout: Duration,
        probe: Probe,
        until: Until,
    ) -> Result<(Attempt, Duration, usize)> {
        let reads =
            probe == Probe::KeepingState && self.workload.is_keyless && !is_lock(self.workload.kind.model);
        let start = Instant::now();
        let mut attempts = 0;
        loop {
            for node in nodes {
                let attempt = if reads {
                    self.verify(*node, self.first_key).await?
                } else {
                    self.update(*node).await?.1
                };
                let took = start.elapsed();
                attempts += 1;
                if attempt.completion.kind != EventType::Ok {
                    self.probe_failures.insert(*node, ProbeFailure::of(&attempt));
                }
                let is_final = match until {
                    Until::PermanentError => !attempt.is_temporary(),
                    Until::Timeout => attempt.completion.kind == EventType::Ok,
                };
                if is_final || took > timeout || testbed.has_exits() {
                    return Ok((attempt, took, attempts));
                }
            }
            tokio::time::sleep(PAUSE).await;
        }
    }

    /// Reads an object like [`Session::verify`], and retries after temporary errors. After a restart, an
    /// object may become available later than its node.
    pub async fn verify_with_retries(&mut self, node: usize, key: u64, timeout: Duration) -> Result<Attempt> {
        let start = Instant::now();
        loop {
            let attempt = self.verify(node, key).await?;
            if attempt.is_correct() || !attempt.is_temporary() || start.elapsed() > timeout {
                return Ok(attempt);
            }
            tokio::time::sleep(PAUSE).await;
        }
    }

    /// Reads an object after an update; see [`Script::verify`].
    pub async fn verify(&mut self, node: usize, key: u64) -> Result<Attempt> {
        let step = self.script.verify.clone();
        self.run(node, &step, key).await
    }

    /// The log with the stderr of a node's client program.
    pub fn client_log(&self, node: usize) -> PathBuf {
        self.logs.join(format!("{node}.log"))
    }
}

pub(super) fn header(workload: &str, model: checker::Model, nodes: &[String], timeout: Duration) -> Header {
    Header {
        schema: history::SCHEMA.to_owned(),
        run: "doctor".to_owned(),
        system: String::new(),
        workload: workload.to_owned(),
        model: model.name().to_owned(),
        seed: 0,
        nodes: nodes.to_vec(),
        clients: nodes.len() as u64,
        nemesis: Vec::new(),
        client_timeout_ns: u64::try_from(timeout.as_nanos()).unwrap_or(u64::MAX),
        failover_ns: None,
        served_by_primary: false,
        started_at: jiff::Timestamp::now().strftime("%Y-%m-%dT%H:%M:%SZ").to_string(),
    }
}
