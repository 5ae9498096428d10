//! What follows the last operation: cleaning up, or leaving the nodes running.

pub mod crash_points;
pub mod detached;
pub mod disks;
pub mod scrub;
