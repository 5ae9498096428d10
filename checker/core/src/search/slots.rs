//! A single-pass algorithm for objects whose states form one sequence, called the line.
//!
//! Each update moves the object one position ahead, and each read returns the position. An update can only
//! make a step of the same class, or the step to the position that the update returned. Examples are an
//! append-only list, where the longest read gives the order of the elements, and a counter that always grows
//! by the same amount.
//!
//! The scan visits the events in order and is lazy: it moves ahead only if a completing call requires that.
//! So the scan is never ahead of any legal order, and if it has passed the position of a read, every order
//! has. Each step is also made as late as possible, when the most updates are available. The available update
//! that completes first makes the step: if an order uses another update there, the two can be swapped.
//! Updates with an unknown outcome never complete and are used last. The scan takes O(n log n) time,
//! regardless of how many outcomes are unknown.

use crate::NEVER;
use rustc_hash::FxHashMap;
use std::cmp::Reverse;
use std::collections::BinaryHeap;

/// Effect of a call on the position.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// Makes a step of this class, or a step beyond the end of the line.
    Step(u32),
    /// Makes the step to this position.
    StepTo(u32),
    /// Reads this position.
    See(u32),
}

/// A call and its effect.
#[derive(Clone, Copy, Debug)]
pub struct Entry {
    /// The effect of the call on the position.
    pub role: Role,
    /// Event of the invocation.
    pub invoke: u32,
    /// Event of the completion; [`NEVER`] if the outcome is unknown.
    pub complete: u32,
}

/// The steps of the line.
#[derive(Clone, Copy, Debug)]
pub enum Line<'a> {
    /// The class of each step. Steps beyond the end may be of any class.
    Listed(&'a [u32]),
    /// Any number of steps, all of class 0.
    Same,
}

/// The failure point of a scan: the first event that leaves no legal order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Broken {
    /// The call that cannot be placed.
    pub call: u32,
    /// The conflicting call, which moved the position too far ahead. `None` if the position could not be
    /// reached.
    pub by: Option<u32>,
    /// Event number of the failure.
    pub event: u32,
}

/// Returns a legal order as indices into `calls`, or the failure point. `calls` must be in invocation order.
pub fn scan(calls: &[Entry], line: Line<'_>) -> Result<Vec<u32>, Broken> {
    let mut ends: Vec<u32> = (0..calls.len() as u32)
        .filter(|index| calls[*index as usize].complete != NEVER)
        .collect();
    ends.sort_by_key(|index| calls[*index as usize].complete);
    let mut scan = Scan::new(calls, line);
    let mut next_invoke = 0;
    for end in ends {
        let complete = calls[end as usize].complete;
        while let Some(call) = calls.get(next_invoke)
            && call.invoke < complete
        {
            scan.begin(next_invoke as u32)?;
            next_invoke += 1;
        }
        scan.finish(end)?;
    }
    Ok(scan.order)
}

struct Scan<'a> {
    calls: &'a [Entry],
    line: Line<'a>,
    position: u32,
    /// For each position, the call that forced the step to the next position.
    needed_by: Vec<u32>,
    done: Vec<bool>,
    order: Vec<u32>,
    /// The available updates of each class, ordered by completion.
    available: FxHashMap<u32, BinaryHeap<Reverse<(u32, u32)>>>,
    /// For each position, the update that returned the position and so must make the step to it.
    claimed: FxHashMap<u32, u32>,
    /// The reads that wait for each position.
    waiting: FxHashMap<u32, Vec<u32>>,
    /// The next step of each class.
    next: FxHashMap<u32, u32>,
    /// For each step, the next step of the same class.
    next_same: Vec<u32>,
}

impl<'a> Scan<'a> {
    fn new(calls: &'a [Entry], line: Line<'a>) -> Self {
        let mut claimed = FxHashMap::default();
        for (call, index) in calls.iter().zip(0u32..) {
            if let Role::StepTo(to) = call.role {
                claimed.entry(to).or_insert(index);
            }
        }
        let mut next: FxHashMap<u32, u32> = FxHashMap::default();
        let mut next_same = Vec::new();
        if let Line::Listed(classes) = line {
            next_same = vec![NEVER; classes.len()];
            for (step, class) in classes.iter().enumerate().rev() {
                next_same[step] = next.insert(*class, step as u32).unwrap_or(NEVER);
            }
        }
        Scan {
            calls,
            line,
            position: 0,
            needed_by: Vec::new(),
            done: vec![false; calls.len()],
            order: Vec::with_capacity(calls.len()),
            available: FxHashMap::default(),
            claimed,
            waiting: FxHashMap::default(),
            next,
            next_same,
        }
    }

    fn begin(&mut self, call_index: u32) -> Result<(), Broken> {
        let call = self.calls[call_index as usize];
        let passed = |scan: &Self, step: u32| Broken {
            call: call_index,
            by: scan.needed_by.get(step as usize).copied(),
            event: call.invoke,
        };
        match call.role {
            Role::Step(class) => {
                let pool = self.available.entry(class).or_default();
                pool.push(Reverse((call.complete, call_index)));
            }
            Role::StepTo(to) if to <= self.position => return Err(passed(self, to.saturating_sub(1))),
            Role::StepTo(_) => {}
            Role::See(position) if position == self.position => self.place(call_index),
            Role::See(position) if position < self.position => return Err(passed(self, position)),
            Role::See(position) => self.waiting.entry(position).or_default().push(call_index),
        }
        Ok(())
    }

    fn finish(&mut self, index: u32) -> Result<(), Broken> {
        if self.done[index as usize] {
            return Ok(());
        }
        match self.calls[index as usize].role {
            Role::See(position) => self.advance(position, index),
            Role::StepTo(to) => {
                self.advance(to, index)?;
                if self.done[index as usize] {
                    Ok(())
                } else {
                    Err(self.broken(index, self.claimed.get(&to).copied()))
                }
            }
            Role::Step(class) => match (self.line, self.next.get(&class)) {
                // A step is reserved for the update that returned its position, so this may take several
                // steps.
                (Line::Same, _) => {
                    while !self.done[index as usize] {
                        self.advance(self.position + 1, index)?;
                    }
                    Ok(())
                }
                (Line::Listed(_), Some(step)) if *step != NEVER => self.advance(step + 1, index),
                (Line::Listed(classes), _) => {
                    self.advance(classes.len() as u32, index)?;
                    // Beyond the end, the call itself is the first of its class to complete.
                    self.available.get_mut(&class).and_then(BinaryHeap::pop);
                    if self.position == classes.len() as u32 {
                        self.position += 1;
                        self.needed_by.push(index);
                    }
                    self.place(index);
                    Ok(())
                }
            },
        }
    }

    fn place(&mut self, index: u32) {
        self.done[index as usize] = true;
        self.order.push(index);
    }

    fn broken(&self, call: u32, by: Option<u32>) -> Broken {
        Broken {
            call,
            by,
            event: self.calls[call as usize].complete,
        }
    }

    /// Moves ahead to a position, because the call `by` needs it.
    fn advance(&mut self, to: u32, by: u32) -> Result<(), Broken> {
        let ends_at = self.calls[by as usize].complete;
        while self.position < to {
            let class = match self.line {
                Line::Same => 0,
                Line::Listed(classes) => classes[self.position as usize],
            };
            let mover = match self.claimed.get(&(self.position + 1)) {
                Some(call) => (self.calls[*call as usize].invoke < ends_at).then_some(*call),
                None => {
                    let pool = self.available.get_mut(&class);
                    pool.and_then(BinaryHeap::pop).map(|Reverse((_, index))| index)
                }
            };
            let Some(mover) = mover else {
                return Err(self.broken(by, None));
            };
            self.place(mover);
            if let Some(next) = self.next.get_mut(&class) {
                *next = self.next_same[self.position as usize];
            }
            self.needed_by.push(by);
            self.position += 1;
            for read in self.waiting.remove(&self.position).unwrap_or_default() {
                self.place(read);
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entry(role: Role, invoke: u32, complete: u32) -> Entry {
        Entry {
            role,
            invoke,
            complete,
        }
    }

    #[test]
    fn the_update_that_completes_first_makes_the_step() {
        // Two calls append 7. The list is 7, 8, 7, and 8 is appended after one of the two calls has
        // completed.
        let calls = [
            entry(Role::Step(7), 0, 9),
            entry(Role::Step(7), 1, 2),
            entry(Role::Step(8), 3, 4),
            entry(Role::See(3), 5, 8),
        ];
        assert_eq!(scan(&calls, Line::Listed(&[7, 8, 7])), Ok(vec![1, 2, 0, 3]));
    }

    #[test]
    fn a_read_of_a_passed_position_names_the_call_that_moved_ahead() {
        let calls = [
            entry(Role::Step(0), 0, 1),
            entry(Role::Step(0), 2, 3),
            entry(Role::See(1), 4, 5),
        ];
        let broken = scan(&calls, Line::Same).unwrap_err();
        assert_eq!((broken.call, broken.by), (2, Some(1)));
    }

    #[test]
    fn an_unreachable_position_names_no_other_call() {
        let calls = [
            entry(Role::Step(0), 0, NEVER),
            entry(Role::See(2), 1, 2),
            entry(Role::Step(0), 3, 4),
        ];
        let broken = scan(&calls, Line::Same).unwrap_err();
        assert_eq!((broken.call, broken.by, broken.event), (1, None, 2));
    }

    #[test]
    fn an_update_that_returned_its_position_makes_that_step() {
        let calls = [
            entry(Role::StepTo(2), 0, 5),
            entry(Role::Step(0), 1, 4),
            entry(Role::StepTo(2), 2, 6),
        ];
        assert_eq!(scan(&calls[..2], Line::Same), Ok(vec![1, 0]));
        assert_eq!(scan(&calls, Line::Same).unwrap_err().by, Some(0));
    }

    #[test]
    fn positions_beyond_the_end_are_never_read() {
        let calls = [
            entry(Role::Step(1), 0, NEVER),
            entry(Role::Step(2), 1, 2),
            entry(Role::See(1), 3, 4),
        ];
        assert!(scan(&calls, Line::Listed(&[1])).is_err());
        let concurrent = [calls[0], entry(Role::Step(2), 1, 5), calls[2]];
        assert_eq!(scan(&concurrent, Line::Listed(&[1])), Ok(vec![0, 2, 1]));
    }
}
