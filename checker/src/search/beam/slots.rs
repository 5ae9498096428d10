//! Assigns each pending call a slot, so that sets of pending calls are bit masks.

use linearizable_core::spec::is_pure;
use linearizable_core::{CallOf, SequentialSpec};

pub const SLOTS: usize = u64::BITS as usize;
/// The number of slots for calls that complete. The other slots hold the latest calls with an unknown outcome;
/// older calls with an unknown outcome no longer take effect.
const REQUIRED_SLOTS: usize = 40;
/// The slots of the calls with an unknown outcome.
pub const UNKNOWN: u64 = u64::MAX << REQUIRED_SLOTS;

/// The slot of every call, and the order of the completions.
pub struct Schedule {
    /// The required calls in the order of their completions.
    pub ends: Vec<u32>,
    /// For each completion, the number of calls that were invoked before it.
    begun: Vec<u32>,
    /// `None` for a read with an unknown outcome.
    slots: Vec<Option<u8>>,
    /// For each call, whether it is a blind write.
    pub is_blind: Vec<bool>,
}

impl Schedule {
    /// Returns `None` if too many calls are pending at once.
    pub fn new<S: SequentialSpec + ?Sized>(
        spec: &S,
        calls: &[CallOf<S>],
        is_blind: fn(&CallOf<S>) -> bool,
    ) -> Option<Schedule> {
        let mut ends: Vec<u32> = (0..calls.len() as u32).collect();
        ends.retain(|index| calls[*index as usize].is_required());
        ends.sort_by_key(|index| calls[*index as usize].complete);
        let (mut slots, mut begun) = (Vec::with_capacity(calls.len()), Vec::with_capacity(ends.len()));
        let mut unknown_slots = (REQUIRED_SLOTS as u8..SLOTS as u8).cycle();
        let mut occupied = UNKNOWN;
        for end in &ends {
            while let Some(call) = calls.get(slots.len())
                && call.invoke < calls[*end as usize].complete
            {
                slots.push(if call.is_required() {
                    let slot = occupied.trailing_ones();
                    occupied |= 1u64.checked_shl(slot)?;
                    Some(slot as u8)
                } else if is_pure(spec, call) {
                    None
                } else {
                    unknown_slots.next()
                });
            }
            begun.push(slots.len() as u32);
            occupied &= !(1 << (*slots.get(*end as usize)?)?);
        }
        Some(Schedule {
            ends,
            begun,
            slots,
            is_blind: calls.iter().map(is_blind).collect(),
        })
    }
}

/// The calls that are pending after some completions.
#[derive(Clone)]
pub struct Pending {
    pub completed: usize,
    begun: u32,
    pub occupied: u64,
    /// The slots of blind writes.
    pub blind: u64,
    /// The call in each occupied slot.
    pub calls: [u32; SLOTS],
}

impl Default for Pending {
    fn default() -> Pending {
        Pending {
            completed: 0,
            begun: 0,
            occupied: 0,
            blind: 0,
            calls: [0; SLOTS],
        }
    }
}

impl Pending {
    /// Adds the calls that were invoked before the next completion. Returns their slots, and the slot of the
    /// completing call.
    pub fn begin(&mut self, schedule: &Schedule) -> (u64, usize) {
        let mut added = 0;
        for index in self.begun..schedule.begun[self.completed] {
            if let Some(slot) = schedule.slots[index as usize] {
                self.calls[slot as usize] = index;
                added |= 1 << slot;
                self.blind = self.blind & !(1 << slot) | u64::from(schedule.is_blind[index as usize]) << slot;
            }
        }
        self.begun = schedule.begun[self.completed];
        self.occupied |= added;
        let slot = schedule.slots[schedule.ends[self.completed] as usize];
        (added, slot.expect("a required call has a slot").into())
    }

    pub fn complete(&mut self, slot: usize) {
        self.occupied &= !(1 << slot);
        self.completed += 1;
    }
}

/// The slots in a set, lowest first.
pub fn slots_in(mut set: u64) -> impl Iterator<Item = usize> {
    std::iter::from_fn(move || {
        let next = (set != 0).then(|| set.trailing_zeros() as usize);
        set &= set.wrapping_sub(1);
        next
    })
}
