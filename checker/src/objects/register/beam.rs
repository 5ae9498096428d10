//! Decides registers whose values repeat, with a frontier search that has rules for registers.
//!
//! Like [`crate::search::frontier`] it goes from event to event and keeps the configurations that
//! are possible. It also uses these rules:
//!
//! * A read takes effect as soon as it fits.
//! * A write that is overwritten at once is never seen. So once a plain write has taken effect
//!   while another write was pending, that other write is *waived*: it may have been hidden just
//!   before. When it completes it either vanishes or takes effect after all, because its value may
//!   be read later.
//! * Before the call that completes, only calls take effect that a pending call needs: writes of
//!   values that pending reads and compare-and-sets expect, and compare-and-sets that find their
//!   value.
//! * Of several writes of one value, the one that completes first takes effect first, and those of
//!   unknown outcome last.
//! * A configuration that can do everything that another can makes the other superfluous
//!   ([`Configuration::dominates`]).
//!
//! The search begins with a single configuration, the most promising one, and lets calls of unknown
//! outcome take effect only if the completing call needs them. Where it dies it goes back a little
//! and keeps more configurations until it has passed that event ([`backtrack`]). That finds an
//! order of most legal histories in linear time.
//!
//! If it still dies, relaxed searches let calls take effect repeatedly: first all pending updates,
//! then only the calls of unknown outcome, and then these except for those that write a certain
//! value, one value after another. If even a relaxed search dies, there is no order. If one survives
//! and there are enough calls of unknown outcome for what it did, there is one. Only then more
//! configurations are kept from the start, and in the end all.
//!
//! Going far back with many configurations takes minutes if there is no order. So the relaxed
//! searches, which take about as long as the narrow one, run as soon as that gets stuck.
//!
//! Read next: [`sweep`] for the way from event to event, [`configuration`] for what is kept,
//! [`pending`] for the pending calls, [`replay`] for the legal order.

mod backtrack;
mod configuration;
mod pending;
mod replay;
mod sweep;

use super::op_table::OpTable;
use crate::Budget;
use crate::search::{Inconclusive, SearchResult};
use configuration::Repeatable;
use std::cell::LazyCell;
use std::collections::BTreeSet;
use sweep::Beam;

/// The number of configurations that are kept, one attempt after another.
const WIDTHS: [usize; 3] = [64, 1024, usize::MAX];
/// The width of the attempt that uses calls of unknown outcome only on demand.
const ON_DEMAND_WIDTH: usize = 128;
/// The width of the relaxed attempts, and the name of their algorithm.
const RELAXED_WIDTH: usize = 4096;
const RELAXED: &str = "relaxed frontier";
/// The maximum number of values whose writes of unknown outcome are counted, one after another.
const COUNTED_MAX: usize = 8;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Effort {
    width: usize,
    /// Whether the search goes back and keeps more configurations for a while where it dies.
    backtracks: bool,
    repeatable: Repeatable,
    /// Whether calls of unknown outcome take effect only if the completing call needs them.
    on_demand: bool,
}

#[derive(Debug)]
enum Attempt {
    Legal(Vec<u32>),
    /// These calls have no order, whatever the other calls did.
    Illegal(Vec<u32>),
    /// No configuration is left. That proves that there is no order only if none was left out.
    Dead {
        begun: u32,
        exhaustive: bool,
    },
    /// There is an order if calls may take effect repeatedly.
    LegalIfRepeated,
    /// More calls are pending at one time than there are slots.
    TooManyPending,
    Unknown(Inconclusive),
}

impl Effort {
    /// An attempt at the history as it is, which never goes back.
    fn new(width: usize) -> Effort {
        Effort {
            width,
            backtracks: false,
            repeatable: Repeatable::None,
            on_demand: false,
        }
    }
}

impl Attempt {
    /// What the attempt shows about the history; `None` if it is undecided.
    fn result(self) -> Option<SearchResult> {
        match self {
            Attempt::Legal(order) => Some(SearchResult::Legal { order }),
            Attempt::Illegal(suspects) => Some(SearchResult::Illegal { suspects }),
            Attempt::Dead {
                begun,
                exhaustive: true,
            } => Some(SearchResult::Illegal {
                suspects: (0..begun).collect(),
            }),
            Attempt::Unknown(stuck) => Some(SearchResult::Unknown(stuck)),
            Attempt::Dead { .. } | Attempt::LegalIfRepeated | Attempt::TooManyPending => None,
        }
    }
}

/// Given a number of calls that have begun: returns the latest of them if these have no order,
/// whatever the other calls did. The second argument limits its steps.
pub type Recent<'a> = &'a dyn Fn(u32, u64) -> Option<Vec<u32>>;

/// The step limit of [`Recent`] during the quick attempts. Each slow attempt multiplies it.
const RECENT_STEPS: u64 = 200_000;
const RECENT_STEPS_FACTOR: u64 = 5;

/// Judges a register, and names the algorithm that decided. `None` if too many calls are pending at
/// one time. If a narrow search cannot pass an event, `recent` judges the calls that had begun by
/// then, before more configurations are tried. Usually these are enough.
pub fn judge(table: &OpTable, budget: &Budget, recent: Recent<'_>) -> Option<(&'static str, SearchResult)> {
    let has_unknown = table.entries.iter().any(|entry| !entry.is_required());
    let first = Effort {
        backtracks: true,
        on_demand: has_unknown,
        ..Effort::new(backtrack::WIDTH)
    };
    let on_demand = Effort {
        on_demand: true,
        ..Effort::new(ON_DEMAND_WIDTH)
    };
    let [narrow, wide, all] = WIDTHS.map(Effort::new);
    let mut attempts = vec![("narrow frontier", first)];
    if has_unknown {
        attempts.extend([("narrow frontier", on_demand), ("narrow frontier", narrow)]);
    }
    attempts.extend([("frontier", wide), ("frontier", all)]);
    // Relaxed searches are about the whole history, so one result is enough.
    let relaxed = LazyCell::new(|| search_relaxed(table, has_unknown, budget));
    let mut recent_steps = RECENT_STEPS;
    for (name, effort) in attempts {
        if !effort.backtracks {
            if let Some(result) = &*relaxed {
                return Some((RELAXED, result.clone()));
            }
            recent_steps *= RECENT_STEPS_FACTOR;
        }
        let (mut last_asked, mut by_relaxed) = (0, false);
        let ask = |begun: u32| {
            let is_new = begun > last_asked;
            last_asked = begun.max(last_asked);
            let latest = is_new.then(|| recent(begun, recent_steps)).flatten();
            latest.or_else(|| match &*relaxed {
                Some(SearchResult::Illegal { suspects }) => {
                    by_relaxed = true;
                    Some(suspects.clone())
                }
                _ => None,
            })
        };
        let attempt = Beam::new(table, effort, budget).run(ask);
        let name = if by_relaxed { RELAXED } else { name };
        match attempt {
            Attempt::TooManyPending => return None,
            attempt => {
                if let Some(result) = attempt.result() {
                    return Some((name, result));
                }
            }
        }
    }
    None
}

/// Lets ever fewer calls take effect repeatedly, until the result holds for the history as it is.
fn search_relaxed(table: &OpTable, has_unknown: bool, budget: &Budget) -> Option<SearchResult> {
    let counted = values_of_unknown_writes(table)
        .into_iter()
        .map(Repeatable::UnknownExcept);
    let unknown = has_unknown.then_some(Repeatable::Unknown);
    let all = [Repeatable::All].into_iter().chain(unknown).chain(counted);
    let efforts = all.map(|repeatable| Effort {
        repeatable,
        ..Effort::new(RELAXED_WIDTH)
    });
    efforts
        .map(|effort| Beam::new(table, effort, budget).run(|_| None))
        .find_map(Attempt::result)
}

/// The values that calls of unknown outcome write; none if there are too many to count each alone.
fn values_of_unknown_writes(table: &OpTable) -> Vec<u32> {
    let unknown = table.entries.iter().filter(|entry| !entry.is_required());
    let values: BTreeSet<u32> = unknown.filter_map(|entry| entry.action.written()).collect();
    match values.len() <= COUNTED_MAX {
        true => values.into_iter().collect(),
        false => Vec::new(),
    }
}

#[cfg(test)]
mod tests;
