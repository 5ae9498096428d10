//! Describes how long two clients held the same lock, from the clients' point of view. Shared by `lock` and
//! `semaphore`.

use crate::proof::format::duration;
use crate::verdict::sentence::lower_first;
use history::holds::{HoldEnd, holds};
use history::{History, Outcome};

/// The sentence for two overlapping holds: "Clients 1 and 5 held the lock at the same time for 210 ms, until
/// client 1 released it."
pub(crate) fn two_holders(history: &History, name: &str, first: u32, second: u32) -> String {
    let operation = |number: u32| &history.operations[number as usize];
    let client = |number: u32| history.client_name(operation(number));
    let from = operation(first).end_ns.max(operation(second).end_ns);
    let holds = holds(history, Some(operation(first).key)).into_iter();
    // A release that was refused before the second acquire did not end the overlap.
    let earlier = holds
        .filter(|hold| hold.acquire == first || hold.acquire == second)
        .min_by_key(|hold| (hold.end_ns, hold.end))
        .filter(|hold| hold.end_ns >= from);
    let duration = match earlier.and_then(|hold| hold.end_ns.checked_sub(from)) {
        Some(time @ 1..) => format!(" for {}", duration(time)),
        Some(0) | None => String::new(),
    };
    let name = lower_first(name);
    let [a, b] = [first, second].map(client);
    if a == b {
        return format!("Client {a} acquired {name} twice at the same time{duration}.");
    }
    let holder = client(earlier.map_or(first, |hold| hold.acquire));
    let until = match earlier.map(|hold| hold.end) {
        Some(HoldEnd::Release(release)) if operation(release).outcome == Outcome::Ok => {
            format!(", until client {holder} released it")
        }
        Some(HoldEnd::Release(_)) => format!(", until client {holder} tried to release it"),
        Some(HoldEnd::ClientEnd) => format!(", until client {holder} ended"),
        Some(HoldEnd::Never) | None => String::new(),
    };
    let (low, high) = if (a.len(), &a) < (b.len(), &b) {
        (a, b)
    } else {
        (b, a)
    };
    format!("Clients {low} and {high} held {name} at the same time{duration}{until}.")
}
