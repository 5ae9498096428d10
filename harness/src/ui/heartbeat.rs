//! Progress reports during work that blocks its thread.

use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::Duration;

/// Runs `work`, and meanwhile calls `report` on another thread, the first time after one interval.
pub fn with_heartbeat<T>(interval: Duration, report: impl Fn() + Send, work: impl FnOnce() -> T) -> T {
    std::thread::scope(|scope| {
        let (done, is_done) = mpsc::channel::<()>();
        scope.spawn(move || {
            while is_done.recv_timeout(interval) == Err(RecvTimeoutError::Timeout) {
                report();
            }
        });
        let result = work();
        drop(done);
        result
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::mpsc::channel;

    #[test]
    fn reports_come_during_the_work_and_not_after_it() {
        let (sender, reports) = channel();
        let reports = with_heartbeat(
            Duration::from_millis(1),
            move || sender.send(()).unwrap(),
            || {
                reports.recv().unwrap();
                reports.recv().unwrap();
                reports
            },
        );
        // The heartbeat thread has ended, and its sender with it.
        reports.try_iter().for_each(drop);
        assert!(reports.recv().is_err());
        let hour = Duration::from_secs(3600);
        assert_eq!(with_heartbeat(hour, || panic!("too early"), || 7), 7);
    }
}
