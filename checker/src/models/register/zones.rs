//! Decides registers with a unique writer for each value, in O(n log n).
//!
//! Suppose that every value that was read has a single possible writer. That call and the calls that read the
//! value form a *cluster*. A compare-and-set that took effect links the cluster of its old value to the
//! cluster of its new value, and a chain of linked clusters forms a *block*. No other call writes during a
//! block. The rules follow Gibbons and Korach ("Testing shared memories", 1997), extended to chains of
//! compare-and-sets and to unknown outcomes:
//!
//! 1. Every value that was read was written. If the value of a call with an unknown outcome was read, that
//!    call took effect, and the value that it expected was written too. All other calls with an unknown
//!    outcome can be ignored.
//! 2. No value is replaced by two compare-and-sets, and no chain of compare-and-sets is a cycle.
//! 3. The calls of a block take effect in the order of its chain. That is possible if and only if, wherever
//!    the chain is cut, the latest invocation before the cut precedes the earliest completion after it.
//! 4. Let f be the earliest completion in a block and s its latest invocation. If f < s, the block spans at
//!    least that interval (a *forward zone*). Otherwise, it fits at any point between s and f (a *backward
//!    zone*). The history is legal if and only if no two forward zones overlap and no backward zone lies
//!    within a forward zone. The block of the initial value starts at time 0.
//!
//! A failed compare-and-set shows that the register did not hold its expected value. It is inserted into the
//! order afterwards. If it does not fit, either the zone of that value refutes it, or another algorithm
//! decides.
//!
//! Read next: [`order`] for how the legal order is built.

mod order;

use super::op_table::{Action, Entry, INITIAL, OpTable};
use crate::budget::Account;
use crate::objects::indices::indices;
use crate::objects::stop::Stop;
use history::NEVER;

/// Sentinel for a missing call or cluster.
pub(super) const NONE: u32 = u32::MAX;
/// Sentinel for a value with several possible writers.
const SEVERAL: u32 = u32::MAX - 1;

/// A time and its call. The start of the history is 0, and has no call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Mark {
    pub at: u32,
    pub call: u32,
}

impl Mark {
    pub const START: Mark = Mark { at: 0, call: NONE };
    pub const END: Mark = Mark {
        at: NEVER,
        call: NONE,
    };

    pub fn earlier(self, other: Mark) -> Mark {
        if other.at < self.at { other } else { self }
    }

    pub fn later(self, other: Mark) -> Mark {
        if other.at > self.at { other } else { self }
    }
}

/// A value with its writer and the calls that read it.
#[derive(Clone, Copy, Debug)]
struct Cluster {
    /// The call that wrote the value; [`NONE`] for the initial value.
    writer: u32,
    /// The cluster of the compare-and-set that replaced the value.
    next: u32,
    /// Whether a compare-and-set wrote the value.
    follows: bool,
    /// The latest invocation of a read. After `line_up`, the latest invocation of any call in the chain up to
    /// these reads.
    latest: Mark,
    /// The earliest completion of a read. After `line_up`, the earliest completion of any call in the chain
    /// from the writer on.
    earliest: Mark,
}

/// A chain of clusters, as a range of [`Zones::line`].
#[derive(Clone, Copy, Debug)]
struct Block {
    from: u32,
    to: u32,
    /// The earliest completion of a call in the block.
    first: Mark,
    /// The latest invocation of a call in the block.
    last: Mark,
}

impl Block {
    fn is_forward(&self) -> bool {
        self.first.at < self.last.at
    }
}

/// Finds a legal order of a register. The result is undecided if the values do not identify their writers, or
/// if the verdict depends on a failed compare-and-set that zones cannot place.
pub fn judge(table: &OpTable, account: &mut Account) -> Result<Vec<u32>, Stop> {
    let mut zones = Zones::new(table, account)?;
    zones.join()?;
    zones.line_up()?;
    account.set_held_bytes(zones.bytes())?;
    let blocks = zones.in_order()?;
    account.set_held_bytes(zones.bytes() + blocks.len() * size_of::<Block>() + table.entries.len() * 8)?;
    zones.order(&blocks)
}

struct Zones<'a> {
    table: &'a OpTable,
    /// For each value, the only possible writer that its readers observed.
    writer: Vec<u32>,
    /// Whether each call takes effect.
    takes_effect: Vec<bool>,
    clusters: Vec<Cluster>,
    /// The cluster of each value.
    cluster_of: Vec<u32>,
    /// All clusters, block by block, in the order of their chains.
    line: Vec<u32>,
    blocks: Vec<Block>,
}

impl<'a> Zones<'a> {
    /// Determines which call wrote each value, and which calls take effect.
    fn new(table: &'a OpTable, account: &mut Account) -> Result<Zones<'a>, Stop> {
        let entries = &table.entries;
        let values = table.values as usize;
        account.set_held_bytes(table.bytes() + entries.len() + values * 12)?;
        // A writer that was invoked after all readers of its value had completed is irrelevant to them.
        let mut read_until = vec![0u32; values];
        for entry in entries {
            if let Some(value) = entry.action.expected() {
                let until = &mut read_until[value as usize];
                *until = (*until).max(entry.complete);
            }
        }
        let mut writer = vec![NONE; values];
        for (entry, index) in entries.iter().zip(0u32..) {
            if let Some(value) = entry.action.written()
                && entry.invoke < read_until[value as usize]
            {
                let writer = &mut writer[value as usize];
                let is_first = *writer == NONE && value != INITIAL;
                *writer = if is_first { index } else { SEVERAL };
            }
        }
        let mut takes_effect: Vec<bool> = entries.iter().map(Entry::is_required).collect();
        let mut is_read = vec![false; values];
        for (entry, index) in entries.iter().zip(0u32..) {
            let mut expected = entry.action.expected().filter(|_| entry.is_required());
            // Follow the chain backwards: the writer of a read value took effect, so its expected value was
            // read too.
            while let Some(value) = expected
                && !std::mem::replace(&mut is_read[value as usize], true)
            {
                expected = None;
                match writer[value as usize] {
                    NONE if value == INITIAL => {}
                    NONE => {
                        // The value was written only too late, if at all.
                        let too_late = indices(entries, |it| it.action.written() == Some(value));
                        return Err(Stop::Illegal([too_late, vec![index]].concat()));
                    }
                    SEVERAL => return Err(Stop::Undecided),
                    source => {
                        if !std::mem::replace(&mut takes_effect[source as usize], true) {
                            expected = entries[source as usize].action.expected();
                        }
                    }
                }
            }
        }
        Ok(Zones {
            table,
            writer,
            takes_effect,
            clusters: Vec::new(),
            cluster_of: vec![NONE; values],
            line: Vec::new(),
            blocks: Vec::new(),
        })
    }

    fn join(&mut self) -> Result<(), Stop> {
        let cluster = |writer| Cluster {
            writer,
            next: NONE,
            follows: false,
            latest: Mark::START,
            earliest: Mark::END,
        };
        self.clusters.push(cluster(NONE));
        self.cluster_of[INITIAL as usize] = 0;
        for (entry, index) in self.table.entries.iter().zip(0u32..) {
            if let Some(value) = entry.action.written()
                && self.takes_effect[index as usize]
            {
                if self.writer[value as usize] == index {
                    self.cluster_of[value as usize] = self.clusters.len() as u32;
                }
                self.clusters.push(cluster(index));
            }
        }
        for number in 1..self.clusters.len() {
            let index = self.clusters[number].writer;
            if let Action::Cas(old, _) = self.table.entries[index as usize].action {
                let old_cluster = self.cluster_of[old as usize] as usize;
                let rival = std::mem::replace(&mut self.clusters[old_cluster].next, number as u32);
                if rival != NONE {
                    return Err(Stop::Illegal(vec![self.clusters[rival as usize].writer, index]));
                }
                self.clusters[number].follows = true;
            }
        }
        for (entry, index) in self.table.entries.iter().zip(0u32..) {
            if let Action::Read(value) = entry.action {
                let cluster = &mut self.clusters[self.cluster_of[value as usize] as usize];
                cluster.latest = cluster.latest.later(began(entry.invoke, index));
                cluster.earliest = cluster.earliest.earlier(ended(entry.complete, index));
            }
        }
        Ok(())
    }

    /// Orders the clusters by chain, and computes the zone of each block.
    fn line_up(&mut self) -> Result<(), Stop> {
        self.line.reserve_exact(self.clusters.len());
        for head in 0..self.clusters.len() {
            if self.clusters[head].follows {
                continue;
            }
            let from = self.line.len() as u32;
            let mut at = head as u32;
            while at != NONE {
                self.line.push(at);
                at = self.clusters[at as usize].next;
            }
            let block = self.block(from, self.line.len() as u32)?;
            self.blocks.push(block);
        }
        if self.line.len() < self.clusters.len() {
            Err(Stop::Illegal(self.cycle()))
        } else {
            Ok(())
        }
    }

    /// The compare-and-sets of a cycle. Every cluster that no chain has reached lies on a cycle.
    fn cycle(&self) -> Vec<u32> {
        let mut reached = vec![false; self.clusters.len()];
        for cluster in &self.line {
            reached[*cluster as usize] = true;
        }
        let start = reached.iter().position(|reached| !reached).unwrap_or(0) as u32;
        let next =
            |at: &u32| Some(self.clusters[*at as usize].next).filter(|next| ![start, NONE].contains(next));
        let cycle = std::iter::successors(Some(start), next);
        cycle.map(|at| self.clusters[at as usize].writer).collect()
    }

    /// Creates a block, if its calls can take effect in the order of its chain.
    fn block(&mut self, from: u32, to: u32) -> Result<Block, Stop> {
        let entries = &self.table.entries;
        let mut earliest = Mark::END;
        for number in self.line[from as usize..to as usize].iter().rev() {
            let cluster = &mut self.clusters[*number as usize];
            let reads = cluster.earliest.earlier(earliest);
            earliest = match cluster.writer {
                NONE => Mark::START,
                writer => reads.earlier(ended(entries[writer as usize].complete, writer)),
            };
            cluster.earliest = earliest;
        }
        let first = earliest;
        let mut latest = Mark::START;
        for number in &self.line[from as usize..to as usize] {
            let cluster = &mut self.clusters[*number as usize];
            if cluster.writer != NONE {
                latest = latest.later(began(entries[cluster.writer as usize].invoke, cluster.writer));
                if latest.at > cluster.earliest.at {
                    return Err(contradiction([cluster.earliest, latest]));
                }
            }
            latest = latest.later(cluster.latest);
            cluster.latest = latest;
        }
        Ok(Block {
            from,
            to,
            first,
            last: latest,
        })
    }

    fn in_order(&self) -> Result<Vec<Block>, Stop> {
        let (mut forward, mut backward): (Vec<Block>, Vec<Block>) =
            self.blocks.iter().partition(|block| block.is_forward());
        forward.sort_by_key(|block| block.first.at);
        for pair in forward.windows(2) {
            if pair[1].first.at < pair[0].last.at {
                return Err(contradiction([
                    pair[0].first,
                    pair[0].last,
                    pair[1].first,
                    pair[1].last,
                ]));
            }
        }
        backward.sort_by_key(|block| block.last.at);
        let mut order: Vec<(u32, Block)> = Vec::with_capacity(self.blocks.len());
        let mut zones = forward.iter().peekable();
        let mut current: Option<&Block> = None;
        for block in backward {
            while let Some(zone) = zones.next_if(|zone| zone.first.at < block.last.at) {
                order.push((zone.first.at, *zone));
                current = Some(zone);
            }
            // Place the block as early as possible: after its last invocation, and outside all forward zones.
            let at = match current {
                Some(zone) if block.last.at < zone.last.at => {
                    if block.first.at < zone.last.at {
                        return Err(contradiction([zone.first, zone.last, block.first, block.last]));
                    }
                    zone.last.at
                }
                _ => block.last.at,
            };
            order.push((at, block));
        }
        order.extend(zones.map(|zone| (zone.first.at, *zone)));
        order.sort_by_key(|(at, _)| *at);
        Ok(order.into_iter().map(|(_, block)| block).collect())
    }

    fn bytes(&self) -> usize {
        let by_call = self.table.bytes() + self.takes_effect.len();
        let by_value = (self.writer.len() + self.cluster_of.len()) * size_of::<u32>();
        let clusters =
            self.clusters.capacity() * size_of::<Cluster>() + self.line.capacity() * size_of::<u32>();
        by_call + by_value + clusters + self.blocks.capacity() * size_of::<Block>()
    }
}

/// The time of event n is n + 1.
fn began(event: u32, call: u32) -> Mark {
    Mark { at: event + 1, call }
}

fn ended(event: u32, call: u32) -> Mark {
    Mark {
        at: event.saturating_add(1),
        call,
    }
}

/// The calls of marks whose times contradict each other.
fn contradiction<const N: usize>(marks: [Mark; N]) -> Stop {
    let calls = marks.into_iter().map(|mark| mark.call);
    Stop::Illegal(calls.filter(|call| *call != NONE).collect())
}
