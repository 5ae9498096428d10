//! Finds the failed updates that an object needs to be legal.
//!
//! Each bisection drops as many candidates from the front of the list as the object can do without. The next candidate
//! is needed. So refusals go first, and of two updates that explain the same response, the later one stays.

use super::Changes;
use super::candidates::{Candidates, acknowledged, unknown};
use crate::FailedUpdates;
use history::{History, Operation};

const NEEDED_MAX: usize = 16;
/// With more candidates left, the updates up to the counterexample are enough, unless refusals remain to be tested.
const FEW_CANDIDATES: usize = 64;

/// `None` if the object is illegal whatever the candidates did. `until` is the last event of its counterexample.
pub(super) fn find(
    history: &History,
    candidates: Candidates,
    until: u32,
    is_legal: &mut dyn FnMut(&Changes) -> Option<bool>,
) -> Option<FailedUpdates> {
    let mut search = Search {
        history,
        is_legal,
        needed: Vec::new(),
    };
    let end = search.run(&candidates, until);
    let mut updates = Vec::from_iter(search.needed.iter().map(|(number, _)| *number));
    updates.sort_unstable();
    let (is_complete, is_unlikely) = match end {
        Some(End::Illegal) => return None,
        Some(End::Legal) => (true, false),
        Some(End::LateRefusal(number)) => {
            updates = vec![number];
            (search.is_legal_with(&[], &updates) == Some(true), true)
        }
        None => (false, false),
    };
    Some(FailedUpdates {
        updates,
        is_complete,
        is_unlikely,
    })
}

enum End {
    Illegal,
    Legal,
    /// This refused update is needed, but not as if it had been acknowledged.
    LateRefusal(u32),
}

struct Search<'a> {
    history: &'a History,
    is_legal: &'a mut dyn FnMut(&Changes) -> Option<bool>,
    needed: Vec<(u32, Operation)>,
}

impl Search<'_> {
    /// `None` at a limit.
    fn run(&mut self, Candidates { refused, doubtful }: &Candidates, until: u32) -> Option<End> {
        let all = [refused.as_slice(), doubtful].concat();
        let mut rest = if !doubtful.is_empty() && self.suffices(doubtful)? {
            doubtful.as_slice()
        } else if !refused.is_empty() && self.suffices(&all)? {
            all.as_slice()
        } else {
            return Some(End::Illegal);
        };
        while self.needed.len() < NEEDED_MAX {
            let (&number, later) = self.shortest_suffix(rest)?.split_first()?;
            rest = later;
            if refused.binary_search(&number).is_err() {
                self.needed.push(unknown(self.history, number));
            } else {
                self.needed.push(acknowledged(self.history, number));
                if !self.suffices(rest)? {
                    return Some(End::LateRefusal(number));
                }
            }
            if rest.is_empty() || self.suffices(&[])? {
                return Some(End::Legal);
            }
            let is_past = self.history.operations[rest[0] as usize].invoke > until;
            if is_past && (FEW_CANDIDATES..=doubtful.len()).contains(&rest.len()) {
                break;
            }
        }
        None
    }

    /// The object must be legal with all `candidates`, and illegal without any.
    fn shortest_suffix<'c>(&mut self, candidates: &'c [u32]) -> Option<&'c [u32]> {
        let mut legal = 0;
        let mut illegal = candidates.len();
        while illegal - legal > 1 {
            let middle = usize::midpoint(legal, illegal);
            if self.suffices(&candidates[middle..])? {
                legal = middle;
            } else {
                illegal = middle;
            }
        }
        Some(&candidates[legal..])
    }

    fn suffices(&mut self, optional: &[u32]) -> Option<bool> {
        self.is_legal_with(&self.needed.clone(), optional)
    }

    fn is_legal_with(&mut self, fixed: &Changes, optional: &[u32]) -> Option<bool> {
        let mut changes = fixed.to_vec();
        changes.extend(optional.iter().map(|number| unknown(self.history, *number)));
        changes.sort_by_key(|(number, _)| *number);
        (self.is_legal)(&changes)
    }
}
