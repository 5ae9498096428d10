//! Jobs: additions to a shared counter under a lock of the system. They show whether a lock protects its
//! users: two concurrent jobs lose an addition.
//!
//! Jobs have no functions in a descriptor; they use the functions of its lock. `client/job.rs` executes them.

use super::mixed::Mixed;
use super::{Kind, recipes};
use checker::Model;
use std::sync::Arc;
use std::time::Duration;

/// Default time that a job works while holding the lock; `--hold` overrides it.
pub const WORK: Duration = Duration::from_millis(20);

const PLAIN_JOBS: Kind = Kind {
    name: "jobs",
    about: "jobs that add one to a shared number under a lock: two at once lose an addition; uses the functions of lock",
    functions: &["add", "read"],
    optional: &[],
    returning: &["read"],
    model: Model::Counter,
    make: &|rng, keys, _| Arc::new(Mixed::new(rng, keys, recipes::jobs())),
};

const FENCED_JOBS: Kind = Kind {
    name: "fenced-jobs",
    about: "jobs, where the number refuses older tokens; uses the functions of fenced-lock",
    ..PLAIN_JOBS
};

pub const JOBS: [Kind; 2] = [PLAIN_JOBS, FENCED_JOBS];

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_probe_needs_a_lock_that_is_free() {
        let workload = Kind::find("jobs").unwrap().make(3, 12, 8, &|_| true);
        let probe = workload.probe(5_000, 0);
        assert_eq!(probe.f, "add");
        assert!(!workload.keys(5_000).contains(&probe.key));
        assert_eq!(workload.final_ops(7).operation.f, "read");
    }
}
