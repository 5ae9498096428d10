//! Sequential consistency: one order explains all responses and preserves each client's order.
//!
//! The algorithm is a depth-first search. A configuration consists of each client's position and the state of
//! the object. Reads are executed as soon as they are legal, since they change nothing. Updates with an
//! unknown outcome and equal inputs are interchangeable, so the search only counts them.

use super::Answer;
use crate::spec::is_pure;
use crate::{Budget, CallOf, SequentialSpec};
use history::NEVER;
use indexmap::{IndexMap, IndexSet};
use rustc_hash::FxBuildHasher;

const CONFIGURATIONS_MAX: usize = 200_000;
/// Memory limit for the visited configurations.
const BYTES_MAX: usize = 32 << 20;

/// Constraints on the order, in addition to legal responses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OrderConstraint {
    /// Each client's operations keep their order.
    Clients,
    /// Each client's operations keep their order, and updates respect real time among themselves.
    ClientsAndUpdates,
}

/// Searches for a legal order that satisfies `constraint`. `processes` holds the process of each call. The
/// calls must be in invocation order.
pub fn sequential<S: SequentialSpec + ?Sized>(
    spec: &S,
    calls: &[CallOf<S>],
    processes: &[u32],
    constraint: OrderConstraint,
    budget: &Budget,
) -> Answer {
    Search::new(spec, calls, processes, constraint).run(budget)
}

struct Search<'a, S: SequentialSpec + ?Sized> {
    spec: &'a S,
    calls: &'a [CallOf<S>],
    constraint: OrderConstraint,
    clients: Vec<Client>,
    /// Updates with an unknown outcome that are the last call of their client, grouped by input. Only the
    /// number of executed calls in a class matters.
    classes: Vec<Class>,
}

/// The calls of a client, except for a last call that was moved into a class.
#[derive(Default)]
struct Client {
    calls: Vec<u32>,
    /// The earliest completion among the remaining updates, indexed by the number of executed calls.
    ends: Vec<u32>,
    /// Number of calls that have to be executed.
    required: usize,
}

/// Calls with equal inputs. Each is paired with its client if that client has earlier calls to execute first.
type Class = Vec<(Option<usize>, u32)>;

/// Number of executed calls by client and by class, and the state of the object.
#[derive(Clone, PartialEq, Eq, Hash)]
struct Configuration<T> {
    done: Box<[u32]>,
    state: T,
}

impl<'a, S: SequentialSpec + ?Sized> Search<'a, S> {
    fn new(spec: &'a S, calls: &'a [CallOf<S>], processes: &[u32], constraint: OrderConstraint) -> Self {
        let mut clients = by_client(processes);
        let classes = split_off_classes::<S>(&mut clients, calls);
        for client in &mut clients {
            let is_required = |call: &u32| calls[*call as usize].is_required();
            client.required = client
                .calls
                .iter()
                .rposition(is_required)
                .map_or(0, |last| last + 1);
            let mut end = NEVER;
            client.ends = vec![NEVER; client.calls.len() + 1];
            for (index, call) in client.calls.iter().enumerate().rev() {
                let call = &calls[*call as usize];
                // A client's operations complete in order, so the first remaining update ends
                // first.
                if !is_pure(spec, call) && call.is_required() {
                    end = call.complete;
                }
                client.ends[index] = end;
            }
        }
        Search {
            spec,
            calls,
            constraint,
            clients,
            classes,
        }
    }

    fn run(&self, budget: &Budget) -> Answer {
        let counters = self.clients.len() + self.classes.len();
        let mut start = Configuration {
            done: vec![0; counters].into_boxed_slice(),
            state: self.spec.initial(),
        };
        self.execute_reads(&mut start);
        let bytes = size_of::<Configuration<S::State>>() + counters * 4 + self.spec.state_bytes(&start.state);
        let max = CONFIGURATIONS_MAX.min(BYTES_MAX / bytes);
        let mut account = budget.account();
        let mut visited: IndexSet<Configuration<S::State>, FxBuildHasher> = IndexSet::default();
        visited.insert(start);
        let mut pending = vec![0];
        while let Some(index) = pending.pop() {
            let configuration = &visited[index];
            if self.is_complete(configuration) {
                return Answer::Holds;
            }
            account.add_steps(crate::search::steps_of(counters, bytes));
            if visited.len() >= max || account.set_held_bytes(visited.len() * bytes).is_err() {
                return Answer::Unknown;
            }
            let mut next: Vec<(u32, usize)> = Vec::new();
            for (complete, mut successor) in self.successors(configuration) {
                account.add_steps(self.clients.len() / 2);
                self.execute_reads(&mut successor);
                if visited.len() < max
                    && let (index, true) = visited.insert_full(successor)
                {
                    next.push((complete, index));
                }
            }
            // The update that completed first is tried first.
            next.sort_by_key(|(complete, _)| std::cmp::Reverse(*complete));
            pending.extend(next.into_iter().map(|(_, index)| index));
        }
        Answer::Broken
    }

    /// Configurations after one more update, each with the completion of that update.
    fn successors(&self, from: &Configuration<S::State>) -> Vec<(u32, Configuration<S::State>)> {
        let deadline = self.earliest_end(from);
        let mut next = Vec::new();
        let mut push = |call: u32, counter: usize, state: S::State| {
            let mut done = from.done.clone();
            done[counter] += 1;
            next.push((self.calls[call as usize].complete, Configuration { done, state }));
        };
        for client in 0..self.clients.len() {
            let Some(index) = self.next_call(from, client) else {
                continue;
            };
            let call = &self.calls[index as usize];
            if !is_pure(self.spec, call)
                && call.invoke <= deadline
                && let Some(state) = self.spec.step(&from.state, &call.input, call.output.as_ref())
            {
                push(index, client, state);
            }
        }
        for (class, counter) in self.classes.iter().zip(self.clients.len()..) {
            // A call that was executable stays executable, so counting the executed calls suffices.
            let is_reached = |client: usize| from.done[client] as usize == self.clients[client].calls.len();
            let is_executable = |(client, call): &&(Option<usize>, u32)| {
                client.is_none_or(is_reached) && self.calls[*call as usize].invoke <= deadline
            };
            let mut executable = class.iter().filter(is_executable);
            if let Some((_, call)) = executable.nth(from.done[counter] as usize)
                && let Some(state) = self
                    .spec
                    .step(&from.state, &self.calls[*call as usize].input, None)
                && state != from.state
            {
                push(*call, counter, state);
            }
        }
        next
    }

    fn next_call(&self, configuration: &Configuration<S::State>, client: usize) -> Option<u32> {
        let done = configuration.done[client] as usize;
        self.clients[client].calls.get(done).copied()
    }

    /// Executes every read that is legal now, and skips those with unknown response.
    fn execute_reads(&self, configuration: &mut Configuration<S::State>) {
        for client in 0..self.clients.len() {
            while let Some(index) = self.next_call(configuration, client) {
                let call = &self.calls[index as usize];
                let is_legal = || {
                    let output = call.output.as_ref();
                    self.spec
                        .step(&configuration.state, &call.input, output)
                        .is_some()
                };
                if !is_pure(self.spec, call) || !is_legal() {
                    break;
                }
                configuration.done[client] += 1;
            }
        }
    }

    fn is_complete(&self, configuration: &Configuration<S::State>) -> bool {
        let mut clients = self.clients.iter().zip(&configuration.done);
        clients.all(|(client, done)| *done as usize >= client.required)
    }

    /// Earliest completion among the remaining updates: calls invoked later have to wait for it.
    fn earliest_end(&self, configuration: &Configuration<S::State>) -> u32 {
        if self.constraint == OrderConstraint::Clients {
            return NEVER;
        }
        let clients = self.clients.iter().zip(&configuration.done);
        let ends = clients.map(|(client, done)| client.ends[*done as usize]);
        ends.min().unwrap_or(NEVER)
    }
}

fn by_client(processes: &[u32]) -> Vec<Client> {
    let mut clients: IndexMap<u32, Client, FxBuildHasher> = IndexMap::default();
    for (process, call) in processes.iter().zip(0u32..) {
        clients.entry(*process).or_default().calls.push(call);
    }
    clients.into_values().collect()
}

/// Moves the last call of each client into a class if its outcome is unknown, and removes clients
/// that have no other calls.
fn split_off_classes<S: SequentialSpec + ?Sized>(
    clients: &mut Vec<Client>,
    calls: &[CallOf<S>],
) -> Vec<Class> {
    let mut classes: IndexMap<&S::Input, Class, FxBuildHasher> = IndexMap::default();
    let mut kept_clients = 0;
    for client in clients.iter_mut() {
        let is_unknown = |call: &mut u32| !calls[*call as usize].is_required();
        let last = client.calls.pop_if(is_unknown);
        let has_more = !client.calls.is_empty();
        if let Some(last) = last {
            let class = classes.entry(&calls[last as usize].input).or_default();
            class.push((has_more.then_some(kept_clients), last));
        }
        kept_clients += usize::from(has_more);
    }
    clients.retain(|client| !client.calls.is_empty());
    classes.into_values().collect()
}
