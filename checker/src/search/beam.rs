//! A beam search for one legal order, for objects with few states and many concurrent calls.
//!
//! Like [`crate::search::frontier`], it moves from completion to completion, but it keeps only the most
//! promising configurations. At a dead end, it goes back a little and keeps more of them until it has passed
//! that event. It never proves that there is no order, so callers fall back to the general search.
//!
//! A pending call is *waived* once it was legal in a state that it leaves unchanged. It may have taken effect
//! there unobserved, or it may still take effect later, so the search does not have to choose. Reads and calls
//! with an unknown outcome need no further rules: a read is waived as soon as it is legal, and a call with an
//! unknown outcome is waived from the start. A *blind* write, which reads nothing, is also waived once another
//! call would have overwritten it.
//!
//! Read next: [`slots`] for the pending calls, [`transitions`] for the states, [`frontier`] for one step.

mod frontier;
mod slots;
mod transitions;

use frontier::{Configuration, Effect, Stepper};
use linearizable_core::{Budget, CallOf, SequentialSpec};
use slots::{Pending, Schedule};
use std::collections::VecDeque;

/// The number of configurations that are kept away from dead ends. Each retry multiplies it.
const WIDTH: usize = 4;
const WIDTH_FACTOR: usize = 4;
/// Maximum number of retries at one dead end.
const RETRIES_MAX: usize = 5;
/// The number of completions between two snapshots. Each retry goes back by this many more.
const STRIDE: usize = 16;

/// The search after some completions.
#[derive(Clone)]
struct Position {
    pending: Pending,
    frontier: Vec<Configuration>,
}

/// Searches for a legal order of the calls, which are given in the order of their invocations. Returns `None`
/// if it finds none, if there are too many states or pending calls, or at a limit of the budget.
///
/// `is_blind` says whether a call sets parts of the state to fixed values, and is legal in every state.
pub(crate) fn find_order<S: SequentialSpec + ?Sized>(
    spec: &S,
    calls: &[CallOf<S>],
    is_blind: fn(&CallOf<S>) -> bool,
    budget: &Budget,
) -> Option<Vec<u32>> {
    let schedule = Schedule::new(spec, calls, is_blind)?;
    let mut stepper = Stepper::new(spec, calls, budget);
    let mut position = Position {
        pending: Pending::default(),
        frontier: vec![Configuration::INITIAL],
    };
    let mut snapshots: VecDeque<Position> = VecDeque::new();
    let (mut dead_end, mut retries) = (0, 0);
    while position.pending.completed < schedule.ends.len() {
        let completed = position.pending.completed;
        if completed > dead_end + STRIDE / 2 {
            retries = 0;
        }
        if completed.is_multiple_of(STRIDE) {
            stepper.retain(&position.frontier);
            snapshots.push_back(position.clone());
            if snapshots.len() > 2 * RETRIES_MAX + 2 {
                stepper.release(&snapshots.pop_front()?.frontier);
            }
        }
        let width = WIDTH * WIDTH_FACTOR.pow(retries as u32);
        stepper.advance(&schedule, &mut position.pending, &mut position.frontier, width)?;
        if !position.frontier.is_empty() {
            continue;
        }
        if retries == RETRIES_MAX {
            return None;
        }
        (dead_end, retries) = (dead_end.max(completed), retries + 1);
        position = snapshots.pop_back()?;
        while position.pending.completed + retries * STRIDE > completed
            && let Some(earlier) = snapshots.pop_back()
        {
            stepper.release(&std::mem::replace(&mut position, earlier).frontier);
        }
    }
    let effects = stepper.effects(&position.frontier[0]);
    replay(spec, calls, &schedule, &effects)
}

/// Builds the order from the calls that changed the state. Every other required call is placed where it was
/// waived.
fn replay<S: SequentialSpec + ?Sized>(
    spec: &S,
    calls: &[CallOf<S>],
    schedule: &Schedule,
    effects: &[Effect],
) -> Option<Vec<u32>> {
    let after = |state: &S::State, index: u32| {
        let call = &calls[index as usize];
        spec.step(state, &call.input, call.output.as_ref())
    };
    let mut is_waived: Vec<bool> = calls.iter().map(|call| call.is_required()).collect();
    for effect in effects {
        is_waived[effect.call as usize] = false;
    }
    let mut effects = effects.iter().peekable();
    let (mut order, mut waiting) = (Vec::with_capacity(calls.len()), Vec::new());
    let (mut state, mut begun) = (spec.initial(), 0);
    for end in &schedule.ends {
        let complete = calls[*end as usize].complete;
        while calls.get(begun).is_some_and(|call| call.invoke < complete) {
            waiting.extend(is_waived[begun].then_some(begun as u32));
            begun += 1;
        }
        loop {
            order.extend(waiting.extract_if(.., |index| after(&state, *index).as_ref() == Some(&state)));
            let Some(effect) = effects.next_if(|effect| effect.before == *end) else {
                break;
            };
            let next = after(&state, effect.call)?;
            order.extend(waiting.extract_if(.., |index| {
                let written = after(&state, *index).filter(|_| schedule.is_blind[*index as usize]);
                let hidden = written.filter(|written| after(written, effect.call).as_ref() == Some(&next));
                hidden.map(|written| state = written).is_some()
            }));
            state = next;
            order.push(effect.call);
        }
    }
    Some(order)
}

#[cfg(test)]
mod tests;
