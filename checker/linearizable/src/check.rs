//! Checks the records of all clients: merges them in ticket order, and searches for a legal order.
//!
//! Read next: `reduce` for how a few calls are chosen to explain a violation.

use crate::reduce::{self, Core};
use crate::{Failure, Violation, drawing_file};
use linearizable_core::{Budget, CallOf, Calls, Limits, SearchResult, SequentialSpec};
use std::time::{Duration, Instant};

const MEMORY_MAX_BYTES: usize = 1 << 30;
/// Minimum time for an explanation, even if the search used up the time limit.
const EXPLANATION_TIME: Duration = Duration::from_secs(1);

/// One call of one client.
#[derive(Debug)]
pub(crate) struct Record<S: SequentialSpec> {
    /// Number of the client, from 1.
    pub client: u32,
    pub input: S::Input,
    /// Ticket of the invocation.
    pub invoked: u64,
    /// Ticket of the completion, and the response; `None` if the outcome is unknown.
    pub completed: Option<(u64, S::Output)>,
}

/// Checks whether the recorded calls are linearizable.
pub(crate) fn check<S: SequentialSpec>(
    spec: &S,
    records: &[Record<S>],
    time: Duration,
) -> Result<(), Failure> {
    let (calls, clients) = merge(records);
    let calls = calls.as_slice();
    let Some(core) = find_contradiction(spec, calls, time)? else {
        return Ok(());
    };
    let mut violation = Violation::new(spec, &core, calls, &clients);
    violation.drawing = drawing_file::write_if_requested(&violation);
    Err(Failure::Violation(violation))
}

/// Finds a few calls that contradict each other; `None` if the calls have a legal order.
fn find_contradiction<S: SequentialSpec>(
    spec: &S,
    calls: &[CallOf<S>],
    time: Duration,
) -> Result<Option<Core<S>>, Failure> {
    let began = Instant::now();
    match spec.search(calls, &budget(time)) {
        SearchResult::Legal { .. } => Ok(None),
        SearchResult::Unknown(search) => Err(Failure::Undecided {
            limit: search.limit,
            placed: search.placed,
            of: search.of,
        }),
        SearchResult::Illegal { suspects } => {
            let time_left = time.saturating_sub(began.elapsed());
            let budget = budget(time_left.max(EXPLANATION_TIME));
            let core = reduce::find_core(spec, calls, &suspects, &budget);
            let unexplained = || Failure::Violation(Violation::unexplained(calls.len()));
            core.map(Some).ok_or_else(unexplained)
        }
    }
}

fn budget(time: Duration) -> Budget {
    Budget::new(&Limits {
        time: Some(time),
        memory_bytes: Some(MEMORY_MAX_BYTES),
    })
}

/// Merges the records of all clients into one history. Also returns the client of each call.
fn merge<S: SequentialSpec>(records: &[Record<S>]) -> (Calls<S::Input, S::Output>, Vec<u32>) {
    let invocations = records
        .iter()
        .enumerate()
        .map(|(index, record)| (record.invoked, index));
    let completions = records
        .iter()
        .enumerate()
        .filter_map(|(index, record)| Some((record.completed.as_ref()?.0, index)));
    let mut events: Vec<(u64, usize)> = invocations.chain(completions).collect();
    events.sort_unstable();
    let mut calls = Calls::new();
    let mut clients = Vec::new();
    let mut invoked = vec![None; records.len()];
    for (_, index) in events {
        let record = &records[index];
        match (invoked[index], &record.completed) {
            (Some(call), Some((_, output))) => calls.ok(call, output.clone()),
            _ => {
                invoked[index] = Some(calls.invoke(record.input.clone()));
                clients.push(record.client);
            }
        }
    }
    (calls, clients)
}

#[cfg(test)]
mod tests;
