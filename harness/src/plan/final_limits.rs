//! The time limits of the final operations.

use std::time::Duration;

/// Time limit of all final operations.
pub const TIMEOUT: Duration = Duration::from_secs(20);
/// Extra time granted while queues still deliver missing messages, and the maximum number of such extensions.
pub const EXTENSION: Duration = Duration::from_secs(5);
pub const EXTENSIONS_MAX: u32 = 60;

/// The maximum time for draining the queues.
pub fn drain_time_max(redelivered_within: Duration) -> Duration {
    TIMEOUT.max(redelivered_within) + EXTENSION * EXTENSIONS_MAX
}
