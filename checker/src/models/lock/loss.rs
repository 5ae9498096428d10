//! Locks that their owners lose without a successful release.
//!
//! Besides a successful release, a hold can end in three ways:
//!
//! * the owner's release fails, because the lock had expired or no node responded. In both cases the owner
//!   stops using the lock ([`Settings::holds_end_with_release`](crate::Settings));
//! * the [lease](history::Promises) expires;
//! * the client exits, which ends its session ([`Note::ClientEnd`]).
//!
//! From then on, another owner may acquire the lock. Later releases prove nothing, regardless of the
//! response: some systems acknowledge them, and others reject them.

use super::Owner;
use crate::Settings;
use history::{History, NEVER, Note, Operation, Outcome};
use rustc_hash::{FxHashMap, FxHashSet};

/// The lost locks of a history. Operations are identified by the event of their invocation.
#[derive(Debug, Default)]
pub(super) struct Losses {
    /// For each acquire, the first event that allows another owner to take over the lock.
    lost_from: FxHashMap<u32, u32>,
    /// Releases that were invoked after their hold had ended.
    late_releases: FxHashSet<u32>,
}

/// The last acquire of an owner.
struct Hold {
    acquire: u32,
    complete: u32,
    expires_ns: u64,
    /// Whether the owner has tried to release the lock and failed.
    is_given_up: bool,
}

impl Losses {
    /// Finds the lost locks. `acquires` says whether each function is an acquire, by function number.
    pub fn new(history: &History, acquires: &[bool], options: &Settings) -> Losses {
        let ended: FxHashSet<u32> = ended_processes(history).collect();
        let lease_ns = options.promises.lease_ns;
        let can_be_lost = options.holds_end_with_release || lease_ns.is_some() || !ended.is_empty();
        // If failed calls count, they prove who held the lock.
        if options.strict_fail || !can_be_lost {
            return Losses::default();
        }
        let times_ns = lease_ns.map(|_| event_times_ns(history));
        let mut losses = Losses::default();
        let mut holds: FxHashMap<(u32, Owner), Hold> = FxHashMap::default();
        // Acquires of exited clients that have no release so far.
        let mut abandoned: FxHashMap<u32, u32> = FxHashMap::default();
        for operation in &history.operations {
            let key = (operation.key, Owner::new(operation));
            if !acquires[operation.f as usize] {
                if let Some(hold) = holds.get_mut(&key) {
                    abandoned.remove(&hold.acquire);
                    losses.release(hold, operation, options);
                }
                continue;
            }
            if operation.outcome == Outcome::Fail {
                continue;
            }
            let expires_ns =
                lease_ns.map_or(u64::MAX, |lease_ns| operation.start_ns.saturating_add(lease_ns));
            if let Some(times_ns) = &times_ns {
                let expires = times_ns.partition_point(|time| *time < expires_ns) as u32;
                losses.lost_from.insert(operation.invoke, expires);
            }
            if operation.outcome == Outcome::Ok && ended.contains(&operation.process) {
                abandoned.insert(operation.invoke, operation.complete);
            }
            let hold = Hold {
                acquire: operation.invoke,
                complete: operation.complete,
                expires_ns,
                is_given_up: false,
            };
            holds.insert(key, hold);
        }
        for (acquire, answered) in abandoned {
            losses.lose(acquire, answered);
        }
        losses
    }

    fn release(&mut self, hold: &mut Hold, operation: &Operation, options: &Settings) {
        if operation.invoke < hold.complete && operation.outcome == Outcome::Fail {
            // The release overlapped the acquire, so its failure does not show that this hold had ended.
            return;
        }
        if hold.is_given_up || operation.start_ns >= hold.expires_ns {
            self.late_releases.insert(operation.invoke);
        } else if operation.outcome == Outcome::Fail && options.holds_end_with_release {
            hold.is_given_up = true;
            self.lose(hold.acquire, operation.invoke);
        }
    }

    fn lose(&mut self, acquire: u32, event: u32) {
        let lost_from = self.lost_from.entry(acquire).or_insert(event);
        *lost_from = event.min(*lost_from);
    }

    pub fn is_empty(&self) -> bool {
        self.lost_from.is_empty()
    }

    /// The first event that allows another owner to take over the lock from `acquire`; [`NEVER`] if a release
    /// is required, or if the operation is not an acquire.
    pub fn lost_from(&self, acquire: &Operation) -> u32 {
        self.lost_from.get(&acquire.invoke).copied().unwrap_or(NEVER)
    }

    /// Whether a release came after its hold had ended.
    pub fn is_late(&self, release: &Operation) -> bool {
        self.late_releases.contains(&release.invoke)
    }
}

/// Processes that may have held a lock when their client exited.
fn ended_processes(history: &History) -> impl Iterator<Item = u32> {
    history.notes.iter().filter_map(|(_, note)| match note {
        Note::ClientEnd { process } => u32::try_from(*process).ok(),
        _ => None,
    })
}

/// The time of each event, raised so that the times never decrease.
fn event_times_ns(history: &History) -> Vec<u64> {
    let mut times = vec![0; history.events];
    for operation in &history.operations {
        let completion = (operation.complete, operation.end_ns);
        for (event, time_ns) in [(operation.invoke, operation.start_ns), completion] {
            if let Some(time) = times.get_mut(event as usize) {
                *time = time_ns;
            }
        }
    }
    let mut latest_ns = 0;
    for time in &mut times {
        latest_ns = latest_ns.max(*time);
        *time = latest_ns;
    }
    times
}
