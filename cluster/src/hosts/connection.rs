//! The harness's end of the connection to an agent: calls with their answers, and the reports about
//! processes.
//!
//! Each connection has three threads. One writes calls, and a question about the time when there is
//! none, so that the agent knows that the harness lives. One reads answers. One passes on reports, which
//! may have to wait for locks of callers.

use super::offset::HostClock;
use super::process::ProcessSink;
use super::protocol::{
    self, Answer, Call, Greeting, Message, ProcessNumber, Request, SIGN_INTERVAL, SILENCE_MAX,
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

/// Time limit of a call. The agent answers those that take long after at most three seconds.
const ANSWER_MAX: Duration = Duration::from_secs(15);

/// A connection. Dropping it ends the agent, which then undoes all faults.
#[derive(Debug)]
pub struct Connection {
    shared: Arc<Shared>,
}

#[derive(Debug)]
struct Shared {
    node: String,
    greeting: Greeting,
    /// Whether the node is a service that runs there already.
    has_service: bool,
    /// The transport.
    child: Mutex<Child>,
    /// `None` once the connection is closed.
    calls: Mutex<Option<Sender<Request>>>,
    last_id: AtomicU64,
    waiting: Mutex<HashMap<u64, Sender<Result<Answer, Error>>>>,
    /// Questions about the time that have no answer yet.
    asked: Mutex<HashMap<u64, Instant>>,
    heard: Mutex<Instant>,
    clock: Mutex<HostClock>,
    processes: Mutex<HashMap<ProcessNumber, ProcessSink>>,
    /// Why the connection is lost.
    lost: watch::Sender<Option<String>>,
}

impl Connection {
    /// Takes over an agent. `epoch` is any moment before.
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
            heard: Mutex::new(Instant::now()),
            clock: Mutex::new(HostClock::new(epoch)),
            processes: Mutex::default(),
            lost: watch::Sender::new(None),
        });
        let (reports, received) = channel();
        let (writer, reader, reporter) = (Arc::clone(&shared), Arc::clone(&shared), Arc::clone(&shared));
        std::thread::spawn(move || writer.write_calls(&queue, agent.stdin));
        std::thread::spawn(move || reader.read_messages(agent.stdout, &reports));
        std::thread::spawn(move || reporter.pass_on(&received));
        Connection { shared }
    }

    pub fn node(&self) -> &str {
        &self.shared.node
    }

    pub fn greeting(&self) -> &Greeting {
        &self.shared.greeting
    }

    /// Whether the node is a service that runs there already.
    pub fn has_service(&self) -> bool {
        self.shared.has_service
    }

    /// Compares the host's clock with this one.
    ///
    /// # Errors
    /// If the agent does not answer.
    pub fn ask_time(&self) -> Result<(), Error> {
        let asked = Instant::now();
        if let Answer::Time(host_ns) = self.call(Call::Ping)? {
            lock(&self.shared.clock).add(asked, Instant::now(), host_ns);
        }
        Ok(())
    }

    /// By how much the times of the host may be wrong here.
    pub fn uncertainty(&self) -> Option<Duration> {
        lock(&self.shared.clock).uncertainty()
    }

    /// Why the connection is lost, as it happens.
    pub fn lost(&self) -> watch::Receiver<Option<String>> {
        self.shared.lost.subscribe()
    }

    /// Makes a call and waits for the answer.
    ///
    /// # Errors
    /// What the agent could not do, or why it does not answer.
    pub fn call(&self, call: Call) -> Result<Answer, Error> {
        let (sender, answer) = channel();
        let id = self.shared.next_id();
        lock(&self.shared.waiting).insert(id, sender);
        if !self.shared.send(Request { id, call }) {
            lock(&self.shared.waiting).remove(&id);
        }
        // Other tasks of this thread go on elsewhere.
        let answer = without_blocking(|| answer.recv_timeout(ANSWER_MAX));
        lock(&self.shared.waiting).remove(&id);
        match answer {
            Ok(result) => result,
            Err(RecvTimeoutError::Timeout) => Err(self.shared.reason("it does not answer")),
            Err(RecvTimeoutError::Disconnected) => Err(self.shared.reason("the connection is closed")),
        }
    }

    /// Makes a call whose answer does not matter.
    pub fn tell(&self, call: Call) {
        self.shared.send(Request {
            id: self.shared.next_id(),
            call,
        });
    }

    /// Ends the agent, which then undoes all faults. Does not wait for that.
    pub fn close(&self) {
        // Without calls, the writer closes the stdin of the agent.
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
                // Fails only if it has ended meanwhile.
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

    /// Queues a call. Returns whether there is still a connection.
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
            let request = match queue.recv_timeout(SIGN_INTERVAL) {
                Ok(request) => request,
                Err(RecvTimeoutError::Disconnected) => return,
                Err(RecvTimeoutError::Timeout) => {
                    let id = self.next_id();
                    lock(&self.asked).insert(id, Instant::now());
                    Request { id, call: Call::Ping }
                }
            };
            if lock(&self.heard).elapsed() > SILENCE_MAX {
                return self.lose(format!("no sign of life for {} s", SILENCE_MAX.as_secs()));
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
            *lock(&self.heard) = now;
            match serde_json::from_slice(&line) {
                Ok(Message::Answer { id, result }) => self.answer(id, result.map_err(Error::new), now),
                // Fails only if the thread for reports panicked.
                Ok(report) => drop(reports.send(report)),
                Err(error) => break format!("it sent something that no agent would: {error}"),
            }
        };
        self.lose(reason);
    }

    fn answer(&self, id: u64, result: Result<Answer, Error>, now: Instant) {
        if let Some(asked) = lock(&self.asked).remove(&id) {
            if let Ok(Answer::Time(host_ns)) = result {
                lock(&self.clock).add(asked, now, host_ns);
            }
        } else if let Some(waiting) = lock(&self.waiting).remove(&id) {
            // Fails if the caller has given up.
            let _ = waiting.send(result);
        }
    }

    /// Passes on what processes write and how they end.
    fn pass_on(&self, reports: &Receiver<Message>) {
        for report in reports {
            match report {
                Message::Line {
                    process,
                    is_stderr,
                    at_ns,
                    text,
                } => {
                    let at = lock(&self.clock).at(at_ns, Instant::now());
                    let text = BASE64_STANDARD.decode(text).unwrap_or_default();
                    if let Some(sink) = lock(&self.processes).get_mut(&process) {
                        sink.line(is_stderr, &text, at);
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
        // The reader has ended, so no process reports its end any more.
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
        // Fails only if it has ended. Otherwise the reader would wait for it.
        let _ = lock(&self.child).kill();
    }
}
