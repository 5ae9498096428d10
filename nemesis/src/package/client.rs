//! Forms of `client-pause` and `client-kill`: which clients a fault hits.
//!
//! The harness chooses the clients when the fault begins, because only then does it know which client holds a
//! lock. `executor/clients.rs` injects these faults.

use super::Form;
use history::Fault;
use history::fault::ClientSet;

const HOLDER: &str = "one client that holds a lock, or any one if none does";
const ONE: &str = "one client";
const HALF: &str = "half of the clients";

/// Every form of `client-pause`, in documentation order.
pub const PAUSES: &[Form] = &[
    Form::new("holder", HOLDER, |_, _| pause(ClientSet::Holder)),
    Form::new("one", ONE, |_, _| pause(ClientSet::One)),
    Form::new("half", HALF, |_, _| pause(ClientSet::Half)),
];

/// Every form of `client-kill`.
pub const KILLS: &[Form] = &[
    Form::new("holder", HOLDER, |_, _| kill(ClientSet::Holder)),
    Form::new("one", ONE, |_, _| kill(ClientSet::One)),
    Form::new("half", HALF, |_, _| kill(ClientSet::Half)),
];

fn pause(clients: ClientSet) -> Fault {
    Fault::ClientPause { clients }
}

fn kill(clients: ClientSet) -> Fault {
    Fault::ClientKill { clients }
}
