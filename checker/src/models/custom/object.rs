//! A custom model as an object for the search.
//!
//! A machine may have several next states. The search therefore works on sets of states: an order is legal as
//! long as some state remains.
//!
//! A step without a response, for example at the time limit or the memory limit, is *skipped*. It counts as illegal, so that
//! searches end quickly, and the caller must not conclude anything from a search that skipped a step.

use super::memo::{Input, Memo, StateSet, States};
use super::text_machine::{Request, Response};
use super::{Custom, metered};
use crate::objects::object::{KeyHistory, Object, ParsedCall};
use crate::proof::format::{plain, value};
use crate::{Budget, CallOf, Limit, SearchResult, SequentialSpec, Settings, Violation};
use history::{History, Operation, Outcome, Value};
use indexmap::IndexSet;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::sync::{Mutex, MutexGuard, PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard};
use std::time::{Duration, Instant};

/// Maximum number of requests for comparing one object with the weaker consistency models.
const GUARANTEE_REQUESTS_MAX: usize = 2_000;
/// The value of [`MachineObject::optional_requests`] while the verdict depends on the responses.
const NOT_OPTIONAL: usize = usize::MAX;

/// The memo gets a half of the memory limit, and the machine an eighth. The searches hold only the indices of states.
const MEMO_DIVISOR: usize = 2;
const MACHINE_DIVISOR: usize = 8;

pub(super) struct MachineObject<'h> {
    custom: &'h Custom,
    pub history: &'h History,
    /// `None` if the machine has not started.
    initial: Option<StateSet>,
    /// By function number.
    is_pure: Vec<bool>,
    /// The clients as JSON, if the machine uses them.
    clients: Option<IndexSet<String>>,
    memo: RwLock<Memo>,
    /// By key.
    pub reached: Vec<metered::Reached>,
    deadline: Mutex<Option<Instant>>,
    memory_limit: usize,
    skipped_steps: AtomicUsize,
    /// The number of requests that the current optional work may still send.
    optional_requests: AtomicUsize,
}

impl<'h> MachineObject<'h> {
    pub fn new(custom: &'h Custom, history: &'h History, settings: &Settings) -> MachineObject<'h> {
        let deadline = (settings.limits.time).and_then(|time| Instant::now().checked_add(time));
        let start = custom.call(|machine| machine.start(deadline));
        let is_pure = |f: &String| start.is_some() && custom.machine.is_read_only(f);
        let clients = history.operations.iter().map(|it| history.recorded_client(it));
        let mut memo = Memo::default();
        MachineObject {
            custom,
            history,
            initial: (start.as_ref()).map(|start| memo.intern(States::from([(&*start.state).into()]))),
            is_pure: history.functions.iter().map(is_pure).collect(),
            clients: start.filter(|start| start.uses_client).map(|_| clients.collect()),
            memo: RwLock::new(memo),
            reached: history.keys.iter().map(|_| metered::Reached::default()).collect(),
            deadline: Mutex::new(deadline),
            memory_limit: settings.limits.memory_bytes.unwrap_or(usize::MAX),
            skipped_steps: AtomicUsize::new(0),
            optional_requests: AtomicUsize::new(NOT_OPTIONAL),
        }
    }

    fn memo(&self) -> RwLockReadGuard<'_, Memo> {
        self.memo.read().unwrap_or_else(PoisonError::into_inner)
    }

    fn memo_mut(&self) -> RwLockWriteGuard<'_, Memo> {
        self.memo.write().unwrap_or_else(PoisonError::into_inner)
    }

    fn deadline(&self) -> MutexGuard<'_, Option<Instant>> {
        self.deadline.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn is_late(&self) -> bool {
        self.deadline().is_some_and(|deadline| Instant::now() >= deadline)
    }

    fn is_memo_full(&self) -> bool {
        self.held_bytes() > self.memory_limit / MEMO_DIVISOR
    }

    pub fn states(&self, set: &StateSet) -> States {
        self.memo().sets[set.index as usize].clone()
    }

    /// Runs work that only improves an explanation, with at most `requests` requests. `None` if it skipped a
    /// step. No other thread may use the machine meanwhile.
    pub fn within<T>(&self, requests: usize, work: impl FnOnce() -> Option<T>) -> Option<T> {
        let skipped = self.skipped_steps();
        self.optional_requests.store(requests, Relaxed);
        let result = work();
        self.optional_requests.store(NOT_OPTIONAL, Relaxed);
        result.filter(|_| self.skipped_steps() == skipped)
    }

    /// The states after an operation; `None` if the step is skipped. A set of several states uses the remembered
    /// steps of its members.
    fn successors(&self, set: &StateSet, input: &Input, output: Option<&Value>) -> Option<States> {
        self.initial?;
        let states = self.states(set);
        if let [state] = states.as_slice() {
            let output = output.map(|output| self.history.values.json(*output));
            let response = self.ask(state, input, output.as_deref(), false)?;
            return Some(response.states.into_iter().map(Into::into).collect());
        }
        let mut successors = States::new();
        for state in states {
            let member = self.memo_mut().intern(States::from([state]));
            if let Some(next) = self.try_step(&member, input, output)? {
                successors.extend(self.states(&next));
            }
        }
        Some(successors)
    }

    /// Like [`SequentialSpec::step`], but `None` if the step is skipped.
    fn try_step(&self, set: &StateSet, input: &Input, output: Option<&Value>) -> Option<Option<StateSet>> {
        let transition = (set.index, *input, output.copied());
        let known = self.memo().next.get(&transition).copied();
        if known.is_some() || self.is_memo_full() {
            return known;
        }
        let mut states = self.successors(set, input, output)?;
        states.sort_unstable();
        states.dedup();
        let mut memo = self.memo_mut();
        let next = (!states.is_empty()).then(|| memo.intern(states));
        Some(*memo.next.entry(transition).or_insert(next))
    }

    /// Sends a request. `None` if it gets no response; optional work then sends no further request.
    pub fn ask(&self, state: &str, input: &Input, output: Option<&str>, is_guess: bool) -> Option<Response> {
        let left = self.optional_requests.load(Relaxed);
        if left == 0 || self.is_late() {
            return None;
        }
        let (f, argument, client) = *input;
        let client = self.clients.as_ref().zip(client);
        let request = Request {
            state,
            function: &self.history.functions[usize::from(f)],
            input: &self.history.values.json(argument),
            output,
            client: client.map(|(clients, index)| clients[index as usize].as_str()),
            is_optional: left != NOT_OPTIONAL,
            is_guess,
            deadline: *self.deadline(),
            memory_bytes: self.memory_limit / MACHINE_DIVISOR,
        };
        let response = self.custom.call(|machine| {
            let response = machine.next(&request)?;
            if let Some(response) = response.as_ref().filter(|_| !is_guess) {
                self.check_purity(&request, self.is_pure[usize::from(f)], &response.states)?;
            }
            Ok(response)
        });
        if request.is_optional {
            let left = if response.is_some() { left - 1 } else { 0 };
            self.optional_requests.store(left, Relaxed);
        }
        response
    }

    fn check_purity(&self, request: &Request<'_>, is_pure: bool, next: &[String]) -> Result<(), String> {
        if is_pure && next.iter().any(|next| next != request.state) {
            return Err(format!(
                "`{}` is pure, but changed the state",
                plain(request.function)
            ));
        }
        if next.iter().any(|other| *other != next[0]) && self.is_pure.contains(&true) {
            return Err("a model with pure functions must not have several next states".to_owned());
        }
        Ok(())
    }
}

impl SequentialSpec for MachineObject<'_> {
    type Input = Input;
    type Output = Value;
    type State = StateSet;

    fn initial(&self) -> StateSet {
        self.initial
            .unwrap_or_else(|| self.memo_mut().intern(States::new()))
    }

    fn step(&self, set: &StateSet, input: &Input, output: Option<&Value>) -> Option<StateSet> {
        self.try_step(set, input, output).unwrap_or_else(|| {
            self.skipped_steps.fetch_add(1, Relaxed);
            None
        })
    }

    fn is_pure(&self, (f, ..): &Input, _: Option<&Value>) -> bool {
        self.is_pure[usize::from(*f)]
    }

    fn search(&self, calls: &[CallOf<Self>], budget: &Budget) -> SearchResult {
        self.unless_skipped(calls, || self.metered_search(calls, budget))
    }

    fn show_input(&self, (f, input, _): &Input) -> String {
        let function = plain(&self.history.functions[usize::from(*f)]);
        if input.is_null() {
            function
        } else {
            format!("{function}({})", self.show_output(input))
        }
    }

    fn show_output(&self, output: &Value) -> String {
        value(&self.history.values, *output)
    }

    fn show_state(&self, set: &StateSet) -> Option<String> {
        Some(plain(&self.states(set).join(" or ")))
    }
}

impl<'h> Object<'h> for MachineObject<'h> {
    // The machine gives every result its meaning.
    fn contradiction(_: &History, _: &Operation) -> Option<&'static str> {
        None
    }

    fn parse(&self, operation: &Operation) -> Result<ParsedCall<Self>, &'static str> {
        let output = (operation.outcome == Outcome::Ok).then_some(operation.output);
        let clients = self.clients.as_ref();
        let client = clients.and_then(|all| all.get_index_of(&self.history.recorded_client(operation)));
        let input = (operation.f, operation.input, client.map(|index| index as u32));
        Ok((operation.outcome != Outcome::Fail).then_some((input, output)))
    }

    fn skipped_steps(&self) -> usize {
        self.skipped_steps.load(Relaxed)
    }

    fn reserved_bytes(&self, limit: usize) -> usize {
        limit / MEMO_DIVISOR + limit / MACHINE_DIVISOR
    }

    fn held_bytes(&self) -> usize {
        self.memo().bytes()
    }

    fn reached_limit(&self) -> Limit {
        if self.is_memo_full() {
            Limit::Memory
        } else {
            Limit::Time
        }
    }

    fn limit_time(&self, time: Duration) {
        let mut deadline = self.deadline();
        *deadline = Instant::now()
            .checked_add(time)
            .into_iter()
            .chain(*deadline)
            .min();
    }

    fn run_optional(&self, work: &mut dyn FnMut()) -> bool {
        let run = || {
            work();
            Some(())
        };
        self.within(GUARANTEE_REQUESTS_MAX, run).is_some()
    }

    fn explain(
        &self,
        key_history: &KeyHistory<'_, Self>,
        suspects: &[u32],
        budget: &Budget,
    ) -> Result<Violation, String> {
        let subject = self.subject(key_history);
        Ok(super::explain::explain(
            self,
            &subject,
            &key_history.calls,
            suspects,
            budget,
        ))
    }
}
