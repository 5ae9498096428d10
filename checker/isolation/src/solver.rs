//! Decides for a level whether some order of the writes explains the history.
//!
//! The solver first tests the candidate order. If the order leaves a forbidden cycle, either the cycle is
//! real or the order is wrong there. Cycles among writes of known order are real. For other cycles, the
//! solver analyses the surrounding transactions, which either proves a contradiction or corrects the order,
//! and then repeats the test.
//!
//! Read next: [`crate::graph`] for the test, [`crate::region`] for the analysis.

use crate::accesses::Accesses;
use crate::candidate::Candidate;
use crate::components::Components;
use crate::cycles::{self, Cycles};
use crate::graph::{Graph, Writes};
use crate::guess::first_candidate;
use crate::level::Base;
use crate::minimise::minimise;
use crate::region::Region;
use crate::replay::{self, Event};
use crate::transactions::{NONE, Transactions};
use crate::{IsLate, Level};

/// Initial number of transactions that are analysed together. Shorter histories are analysed as a whole,
/// which finds every contradiction that the rules can prove.
const WINDOW_MIN: usize = 256;
/// Maximum number of transactions that are analysed together. Time and memory grow quadratically with it.
const WINDOW_MAX: usize = 2048;
/// Maximum number of corrections of the candidate order for one level.
const ROUNDS_MAX: usize = 6;

/// Maximum number of contradictions to find at one level.
const CORES_MAX: usize = 10;

/// The result for one level.
pub(crate) enum Decision {
    /// The candidate order leaves no forbidden cycle.
    Holds,
    /// No order explains the history.
    Broken(Cycles),
    Open,
}

/// The state that all levels share.
pub(crate) struct Solver<'a, 'h> {
    accesses: &'a Accesses<'h>,
    candidate: Candidate,
    /// The transactions on cycles at the strictest level; `None` after the candidate order has changed.
    suspects: Option<Vec<u32>>,
    /// A run without cycles at the strictest level, if the candidate order gives one.
    run: Option<Vec<Event>>,
    is_late: IsLate<'a>,
}

impl<'a, 'h> Solver<'a, 'h> {
    pub fn new(accesses: &'a Accesses<'h>, is_late: IsLate<'a>) -> Solver<'a, 'h> {
        Solver {
            accesses,
            candidate: first_candidate(accesses),
            suspects: None,
            run: None,
            is_late,
        }
    }

    /// Decides whether a level forbids the dependencies of the history.
    pub fn decide(&mut self, level: Level) -> Decision {
        let mut window = WINDOW_MIN;
        for _ in 0..ROUNDS_MAX {
            if (self.is_late)() {
                break;
            }
            let suspects = self.cyclic(level);
            if suspects.is_empty() {
                return Decision::Holds;
            }
            let real = self.real_cycles(level, &suspects);
            if real.count > 0 {
                if level == Level::StrictSerializable && self.has_unordered_writes(&suspects) {
                    // Weaker levels may still hold, so correct the rest of the order for them.
                    self.correct(level, &suspects, window);
                }
                return Decision::Broken(real);
            }
            let cores = self.correct(level, &suspects, window);
            if !cores.is_empty() {
                return Decision::Broken(Cycles::new(cores));
            }
            window = (2 * window).min(WINDOW_MAX);
        }
        Decision::Open
    }

    /// Whether any of these transactions has a write of unknown order.
    fn has_unordered_writes(&self, transactions: &[u32]) -> bool {
        let mut writes = transactions
            .iter()
            .flat_map(|number| self.accesses.writes(*number));
        writes.any(|write| write.place == NONE)
    }

    /// Finds cycles among writes of known order. Each is a violation of the level.
    pub fn real_cycles(&self, level: Level, suspects: &[u32]) -> Cycles {
        cycles::short_cycles(self.accesses, &self.candidate, level, suspects, self.is_late)
    }

    /// The transactions on cycles of the level, given the candidate order.
    pub fn cyclic(&mut self, level: Level) -> Vec<u32> {
        let suspects = match self.suspects.take() {
            Some(suspects) => suspects,
            None => self.find_suspects(),
        };
        let is_committed = |number: &u32| self.accesses.is_committed(*number, level);
        let members = suspects.iter().copied().filter(is_committed).collect();
        let graph = self.graph(level, members);
        self.suspects = Some(suspects);
        cycles::cyclic_transactions(&graph, &Components::new(&graph.edges))
    }

    fn find_suspects(&mut self) -> Vec<u32> {
        let strictest = Level::StrictSerializable;
        let graph = self.graph(strictest, self.accesses.committed(strictest));
        let components = Components::new(&graph.edges);
        self.run = components.order().map(|nodes| replay::events(&graph, &nodes));
        cycles::cyclic_transactions(&graph, &components)
    }

    fn graph(&self, level: Level, members: Vec<u32>) -> Graph {
        Graph::new(self.accesses, &self.candidate, level, members, Writes::All)
    }

    /// Analyses the transactions around some suspects, up to `window` at a time, and reorders them to avoid
    /// forbidden cycles. Returns the sets of transactions that contradict each other in any order.
    fn correct(&mut self, level: Level, suspects: &[u32], window: usize) -> Vec<Vec<u32>> {
        (self.suspects, self.run) = (None, None);
        let count = self.candidate.order().len();
        let margin = if count <= WINDOW_MIN { count } else { window / 8 };
        let mut cores = Vec::new();
        // A cycle may join transactions that are far apart, so concatenate their surroundings.
        let parts = self.candidate.around(suspects, margin);
        let ranks: Vec<usize> = parts.into_iter().flatten().collect();
        let mut start = 0;
        while cores.len() < CORES_MAX && !(self.is_late)() {
            let end = ranks.len().min(start + window);
            self.arrange(level, &ranks[start..end], &mut cores);
            if end == ranks.len() {
                break;
            }
            // Consecutive windows overlap by half.
            start += window / 2;
        }
        cores.sort();
        cores.dedup();
        cores
    }

    /// Reorders the transactions at some ranks of the candidate order. Transactions that contradict each
    /// other are moved to `cores` and skipped, so that the others are still ordered for weaker levels.
    fn arrange(&mut self, level: Level, ranks: &[usize], cores: &mut Vec<Vec<u32>>) {
        let order = self.candidate.order();
        let mut members: Vec<u32> = ranks.iter().map(|rank| order[*rank]).collect();
        while cores.len() < CORES_MAX && !(self.is_late)() {
            let region_of = |members: &[u32]| Region::new(self.accesses, &self.candidate, level, members);
            let mut region = region_of(&members);
            if !region.contradicts() {
                self.candidate.rearrange(&region.order(self.is_late));
                return;
            }
            let contradicts = |members: &[u32]| region_of(members).contradicts();
            let mut core = minimise(members.clone(), &contradicts, self.is_late);
            members.retain(|member| !core.contains(member));
            core.sort_unstable();
            cores.push(core);
        }
    }

    /// An order of the transactions that proves a level: replaying it reproduces every read.
    pub fn proof(&self, transactions: &Transactions<'_>, level: Level) -> Option<Vec<u32>> {
        let found;
        let run = match &self.run {
            // A serial run satisfies every level, but read uncommitted has a different set of committed
            // transactions.
            Some(run) if level.base() != Base::Writes => run,
            _ => {
                let graph = self.graph(level, self.accesses.committed(level));
                let nodes = Components::new(&graph.edges).order()?;
                found = replay::events(&graph, &nodes);
                &found
            }
        };
        replay::is_explained(transactions, self.accesses, level, run).then(|| replay::commits(run))
    }
}
