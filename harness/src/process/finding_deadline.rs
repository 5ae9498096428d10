//! The time at which the runs of `harness shrink` have to end their work on a finding.
//!
//! `--shrink-budget` limits only the removal of steps, while `--budget` also covers the replays before and after it. A variable
//! passes the time on, because a run stores its flags, and a later replay must not get this deadline.

use std::sync::OnceLock;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

/// Milliseconds since 1970. Variables that begin with `HARNESS_` are options.
const VARIABLE: &str = "_HARNESS_FINDING_DEADLINE";

static OF_CHILDREN: OnceLock<Duration> = OnceLock::new();

fn now() -> Duration {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default()
}

/// Sets the deadline of all later child runs. Only the first call has an effect.
pub fn set_for_children(time_left: Duration) {
    OF_CHILDREN.get_or_init(|| now().saturating_add(time_left));
}

/// The variable for a child run.
pub fn variable() -> Option<(&'static str, String)> {
    Some((VARIABLE, OF_CHILDREN.get()?.as_millis().to_string()))
}

/// `None` unless `harness shrink` has started this run.
pub fn time_left() -> Option<Duration> {
    let deadline = Duration::from_millis(std::env::var(VARIABLE).ok()?.parse().ok()?);
    Some(deadline.saturating_sub(now()))
}
