//! End-to-end tests of faults: each kind takes effect and heals, schedules are executed as written, triggers
//! fire, power failures lose unsynced data, and impossible faults are rejected.

#![expect(clippy::unwrap_used, reason = "a test may panic")]

mod crash_points;
mod false_alarms;
mod groups;
mod kinds;
mod page;
mod place;
mod power;
mod primary;
mod refusals;
mod routes;
mod schedules;
mod stepped;
mod triggers;
