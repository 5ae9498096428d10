//! Records the calls of concurrent clients without a lock.
//!
//! Every event takes a ticket from one atomic counter, and each client buffers its records until it is
//! dropped. A lock around the calls would serialise them, and so hide most races.
//!
//! Read next: `check` for how the records are checked.

use crate::check::{self, Record};
use crate::{Failure, Operation};
use linearizable_core::SequentialSpec;
use std::sync::atomic::Ordering::{AcqRel, Acquire, Relaxed, Release};
use std::sync::atomic::{AtomicU32, AtomicU64};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

/// Time limit of [`Recorder::check`].
pub const TIME_MAX: Duration = Duration::from_secs(10);

/// Records the calls on one object, to check whether they are linearizable.
#[derive(Debug)]
pub struct Recorder<S: SequentialSpec> {
    log: Arc<Log<S>>,
}

/// A client of the object: a thread or a task that makes calls sequentially.
///
/// The client hands its calls to the recorder when it is dropped.
#[derive(Debug)]
pub struct Client<S: SequentialSpec> {
    log: Arc<Log<S>>,
    number: u32,
    records: Vec<Record<S>>,
}

/// The state that all clients share.
#[derive(Debug)]
struct Log<S: SequentialSpec> {
    spec: S,
    next_ticket: AtomicU64,
    next_client: AtomicU32,
    /// Number of clients that have not been dropped yet.
    active: AtomicU32,
    records: Mutex<Vec<Record<S>>>,
}

impl<S: SequentialSpec> Log<S> {
    /// Takes a ticket.
    ///
    /// If one call completed before another began, its effects must be visible to the later call on every
    /// processor. `Release` keeps a call from moving past its completion ticket, and `Acquire` keeps a call
    /// from moving before its invocation ticket.
    fn ticket(&self) -> u64 {
        self.next_ticket.fetch_add(1, AcqRel)
    }

    fn records(&self) -> MutexGuard<'_, Vec<Record<S>>> {
        // A panic cannot leave the records half changed.
        self.records.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl<S: SequentialSpec> Recorder<S> {
    /// Creates a recorder for an object that should behave like `spec`.
    pub fn new(spec: S) -> Recorder<S> {
        Recorder {
            log: Arc::new(Log {
                spec,
                next_ticket: AtomicU64::new(0),
                next_client: AtomicU32::new(1),
                active: AtomicU32::new(0),
                records: Mutex::default(),
            }),
        }
    }

    /// Adds a client. Each thread or task needs a separate client.
    pub fn client(&self) -> Client<S> {
        self.log.active.fetch_add(1, Relaxed);
        Client {
            number: self.log.next_client.fetch_add(1, Relaxed),
            log: Arc::clone(&self.log),
            records: Vec::new(),
        }
    }

    /// Checks whether the calls are linearizable, for at most [`TIME_MAX`]. An empty history passes.
    ///
    /// # Errors
    /// A [`Failure`], whose text is an explanation for test output.
    ///
    /// # Panics
    /// If a client still exists, since its calls would be missing.
    pub fn check(&self) -> Result<(), Failure> {
        self.check_within(TIME_MAX)
    }

    /// Like [`Recorder::check`], with another time limit. If a violation is found just before the limit,
    /// explaining it takes up to one more second.
    ///
    /// # Errors
    /// A [`Failure`], whose text is an explanation for test output.
    ///
    /// # Panics
    /// If a client still exists, since its calls would be missing.
    pub fn check_within(&self, time: Duration) -> Result<(), Failure> {
        let active = self.log.active.load(Acquire);
        assert!(
            active == 0,
            "clients still in use: {active}. Drop them, or wait for their threads and tasks, before the check"
        );
        check::check(&self.log.spec, &self.log.records(), time)
    }
}

impl<S: SequentialSpec> Client<S> {
    /// Calls the object, and records the operation with its response.
    ///
    /// If `run` panics, the outcome is unknown: the operation may take effect at any later time, or
    /// never.
    pub fn call<P, K>(&mut self, operation: P, run: impl FnOnce() -> P::Returned) -> P::Returned
    where
        P: Operation<S, K>,
    {
        self.begin(operation.input());
        let returned = run();
        self.complete(&returned, P::output);
        returned
    }

    /// Like [`Client::call`], for code whose errors do not reveal whether the operation took effect. After an
    /// error the outcome is unknown.
    ///
    /// # Errors
    /// Any error that `run` returns.
    pub fn try_call<P, K, E>(
        &mut self,
        operation: P,
        run: impl FnOnce() -> Result<P::Returned, E>,
    ) -> Result<P::Returned, E>
    where
        P: Operation<S, K>,
    {
        self.begin(operation.input());
        let result = run();
        if let Ok(returned) = &result {
            self.complete(returned, P::output);
        }
        result
    }

    /// Like [`Client::call`], for async code.
    ///
    /// If the returned future is dropped before it completes, for example by a timeout, the outcome is
    /// unknown. The client remains usable: the operation then overlaps with the client's later operations, as
    /// if it came from another client.
    pub async fn call_async<P, K, F>(&mut self, operation: P, run: impl FnOnce() -> F) -> P::Returned
    where
        P: Operation<S, K>,
        F: Future<Output = P::Returned>,
    {
        self.begin(operation.input());
        let returned = run().await;
        self.complete(&returned, P::output);
        returned
    }

    /// Like [`Client::try_call`], for async code.
    ///
    /// # Errors
    /// Any error that `run` returns.
    pub async fn try_call_async<P, K, E, F>(
        &mut self,
        operation: P,
        run: impl FnOnce() -> F,
    ) -> Result<P::Returned, E>
    where
        P: Operation<S, K>,
        F: Future<Output = Result<P::Returned, E>>,
    {
        self.begin(operation.input());
        let result = run().await;
        if let Ok(returned) = &result {
            self.complete(returned, P::output);
        }
        result
    }

    /// Records an invocation. Until the call completes, its outcome is unknown.
    fn begin(&mut self, input: S::Input) {
        // Allocate before taking the ticket: a delay between the ticket and the call can hide races.
        self.records.reserve(1);
        self.records.push(Record {
            client: self.number,
            input,
            invoked: self.log.ticket(),
            completed: None,
        });
    }

    /// Records the completion of the last invocation.
    fn complete<R>(&mut self, returned: &R, output: impl FnOnce(&R) -> S::Output) {
        let ticket = self.log.ticket();
        let record = self
            .records
            .last_mut()
            .expect("a call begins before it completes");
        record.completed = Some((ticket, output(returned)));
    }
}

impl<S: SequentialSpec> Drop for Client<S> {
    fn drop(&mut self) {
        self.log.records().append(&mut self.records);
        self.log.active.fetch_sub(1, Release);
    }
}

#[cfg(test)]
mod tests;
