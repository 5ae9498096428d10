//! The harness's side of the connection to an agent: calls, responses, and reports about processes.
//!
//! Each connection has three threads. The writer sends calls, and pings while idle so that the agent knows
//! that the harness is alive. The reader receives responses and reports. The reporter dispatches the reports,
//! which may have to wait for locks that callers hold.

use super::offset::HostClock;
use super::process::ProcessSink;
use super::protocol::{
    self, Answer, Call, Greeting, HEARTBEAT_INTERVAL, Message, ProcessNumber, Request, SILENCE_MAX,
};
use super::transport::Agent;
use crate::error::{Error, failure};
use crate::threads::{lock, without_blocking};
use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use std::collections::HashMap;
use std::io::{BufReader, Write};
use std::process::{Child, ChildStdin, ChildStdout};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};
use tokio::sync::watch;

/// Timeout of a call. The agent normally responds even to slow calls within three seconds.
const CALL_TIMEOUT: Duration = Duration::from_secs(15);

/// A connection. Dropping it ends the agent, which then undoes all faults.
#[derive(Debug)]
pub struct Connection {
    shared: Arc<Shared>,
}

#[derive(Debug)]
struct Shared {
    node: String,
    greeting: Greeting,
    /// Whether the node is an attached service.
    has_service: bool,
    /// The transport process, such as `ssh`.
    child: Mutex<Child>,
    /// `None` once the connection is closed.
    calls: Mutex<Option<Sender<Request>>>,
    last_id: AtomicU64,
    waiting: Mutex<HashMap<u64, Sender<Result<Answer, Error>>>>,
    /// The send times of pings that have no response yet.
    asked: Mutex<HashMap<u64, Instant>>,
    last_received: Mutex<Instant>,
    clock: Mutex<HostClock>,
    processes: Mutex<HashMap<ProcessNumber, ProcessSink>>,
    /// Set to the reason when the connection is lost.
    lost: watch::Sender<Option<String>>,
}

impl Connection {
    /// Takes ownership of a started agent. `epoch` is any earlier instant.
    pub fn new(node: &str, agent: Agent, has_service: bool, epoch: Instant) -> Connection {
        let (calls, queue) = channel();
        let shared = Arc::new(Shared {
            node: node.to_owned(),
            greeting: agent.greeting,
            has_service,
            child: Mutex::new(agent.child),
            calls: Mutex::new(Some(calls)),
            last_id: AtomicU64::new(0),
            waiting: Mutex::default(),
            asked: Mutex::default(),
            last_received: Mutex::new(Instant::now()),
            clock: Mutex::new(HostClock::new(epoch)),
            processes: Mutex::default(),
            lost: watch::Sender::new(None),
        });
        let (reports, received) = channel();
        let (writer, reader, reporter) = (Arc::clone(&shared), Arc::clone(&shared), Arc::clone(&shared));
        std::thread::spawn(move || writer.write_calls(&queue, agent.stdin));
        std::thread::spawn(move || reader.read_messages(agent.stdout, &reports));
        std::thread::spawn(move || reporter.dispatch_reports(&received));
        Connection { shared }
    }

    pub fn node(&self) -> &str {
        &self.shared.node
    }

    pub fn greeting(&self) -> &Greeting {
        &self.shared.greeting
    }

    /// Whether the node is an attached service.
    pub fn has_service(&self) -> bool {
        self.shared.has_service
    }

    /// Pings the agent to measure the offset of the host's clock.
    ///
    /// # Errors
    /// If the agent does not respond.
    pub fn sample_clock(&self) -> Result<(), Error> {
        let asked = Instant::now();
        if let Answer::Time(host_ns) = self.call(Call::Ping)? {
            lock(&self.shared.clock).add(asked, Instant::now(), host_ns);
        }
        Ok(())
    }

    /// Maximum error of the host's timestamps after conversion to the local clock.
    pub fn uncertainty(&self) -> Option<Duration> {
        lock(&self.shared.clock).uncertainty()
    }

    /// Subscribes to the loss of the connection. The value is the reason.
    pub fn lost(&self) -> watch::Receiver<Option<String>> {
        self.shared.lost.subscribe()
    }

    /// Makes a call and waits for the response.
    ///
    /// # Errors
    /// The agent's error, or the reason why the agent does not respond.
    pub fn call(&self, call: Call) -> Result<Answer, Error> {
        let (sender, response) = channel();
        let id = self.shared.next_id();
        lock(&self.shared.waiting).insert(id, sender);
        if !self.shared.send(Request { id, call }) {
            lock(&self.shared.waiting).remove(&id);
        }
        // Let the runtime move other tasks off this thread while it blocks.
        let response = without_blocking(|| response.recv_timeout(CALL_TIMEOUT));
        lock(&self.shared.waiting).remove(&id);
        match response {
            Ok(result) => result,
            Err(RecvTimeoutError::Timeout) => Err(self.shared.reason("the agent does not respond")),
            Err(RecvTimeoutError::Disconnected) => Err(self.shared.reason("the connection is closed")),
        }
    }

    /// Makes a call without waiting for the response.
    pub fn call_without_waiting(&self, call: Call) {
        self.shared.send(Request {
            id: self.shared.next_id(),
            call,
        });
    }

    /// Ends the agent, which then undoes all faults. Returns immediately.
    pub fn close(&self) {
        // Dropping the sender makes the writer thread close the agent's stdin.
        lock(&self.shared.calls).take();
    }

    /// Registers a process before it starts. Returns its number.
    pub fn register(&self, process: ProcessSink) -> ProcessNumber {
        let number = self.shared.next_id();
        lock(&self.shared.processes).insert(number, process);
        number
    }

    /// Forgets a process that did not start.
    pub fn unregister(&self, number: ProcessNumber) {
        lock(&self.shared.processes).remove(&number);
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        self.close();
        let mut child = lock(&self.shared.child);
        let deadline = Instant::now() + Duration::from_secs(2);
        while matches!(child.try_wait(), Ok(None)) {
            if Instant::now() > deadline {
                // Fails only if the process has exited meanwhile.
                let _ = child.kill();
                let _ = child.wait();
                break;
            }
            std::thread::sleep(Duration::from_millis(2));
        }
    }
}

impl Shared {
    fn next_id(&self) -> u64 {
        self.last_id.fetch_add(1, Ordering::Relaxed) + 1
    }

    /// Queues a call. Returns `false` if the connection is closed.
    fn send(&self, request: Request) -> bool {
        let calls = lock(&self.calls);
        calls.as_ref().is_some_and(|calls| calls.send(request).is_ok())
    }

    fn reason(&self, otherwise: &str) -> Error {
        failure!("{}", self.lost.borrow().as_deref().unwrap_or(otherwise))
    }

    /// Writes calls to the agent until the connection is closed or lost.
    fn write_calls(&self, queue: &Receiver<Request>, mut stdin: ChildStdin) {
        loop {
            let request = match queue.recv_timeout(HEARTBEAT_INTERVAL) {
                Ok(request) => request,
                Err(RecvTimeoutError::Disconnected) => return,
                Err(RecvTimeoutError::Timeout) => {
                    let id = self.next_id();
                    lock(&self.asked).insert(id, Instant::now());
                    Request { id, call: Call::Ping }
                }
            };
            if lock(&self.last_received).elapsed() > SILENCE_MAX {
                return self.lose(format!("no response for {} s", SILENCE_MAX.as_secs()));
            }
            if let Err(error) = stdin.write_all(&protocol::to_line(&request)) {
                return self.lose(error.to_string());
            }
        }
    }

    fn read_messages(&self, mut stdout: BufReader<ChildStdout>, reports: &Sender<Message>) {
        let reason = loop {
            let line = match protocol::read_line(&mut stdout) {
                Ok(Some(line)) => line,
                Ok(None) => break "the connection ended".to_owned(),
                Err(error) => break error.to_string(),
            };
            let now = Instant::now();
            *lock(&self.last_received) = now;
            match serde_json::from_slice(&line) {
                Ok(Message::Answer { id, result }) => self.response(id, result.map_err(Error::new), now),
                // Fails only if the reporter thread panicked.
                Ok(report) => drop(reports.send(report)),
                Err(error) => break format!("the agent sent an invalid message: {error}"),
            }
        };
        self.lose(reason);
    }

    fn response(&self, id: u64, result: Result<Answer, Error>, now: Instant) {
        if let Some(asked) = lock(&self.asked).remove(&id) {
            if let Ok(Answer::Time(host_ns)) = result {
                lock(&self.clock).add(asked, now, host_ns);
            }
        } else if let Some(waiting) = lock(&self.waiting).remove(&id) {
            // Fails if the caller has timed out.
            let _ = waiting.send(result);
        }
    }

    /// Dispatches output lines and exits to the sinks of their processes.
    fn dispatch_reports(&self, reports: &Receiver<Message>) {
        for report in reports {
            match report {
                Message::Line {
                    process,
                    is_stderr,
                    at_ns,
                    text,
                    is_whole,
                } => {
                    let at = lock(&self.clock).at(at_ns, Instant::now());
                    let text = BASE64_STANDARD.decode(text).unwrap_or_default();
                    if let Some(sink) = lock(&self.processes).get_mut(&process) {
                        sink.line(is_stderr, &text, at, is_whole);
                    }
                }
                Message::Ended { process, exit } => {
                    let at = lock(&self.clock).at(exit.at_ns, Instant::now());
                    let sink = lock(&self.processes).remove(&process);
                    if let Some(sink) = sink {
                        sink.end(Some(exit), at);
                    }
                }
                Message::Answer { .. } => {}
            }
        }
        // The reader has stopped, so no more exits will be reported.
        let left: Vec<ProcessSink> = lock(&self.processes).drain().map(|(_, sink)| sink).collect();
        left.into_iter().for_each(|sink| sink.end(None, Instant::now()));
    }

    fn lose(&self, reason: String) {
        let is_closed = lock(&self.calls).take().is_none();
        if !is_closed {
            self.lost.send_if_modified(|lost| {
                let is_first = lost.is_none();
                lost.get_or_insert(format!("the connection to {} is lost: {reason}", self.node));
                is_first
            });
        }
        lock(&self.waiting).clear();
        // Kill the transport to unblock the reader. Fails only if it has already exited.
        let _ = lock(&self.child).kill();
    }
}
