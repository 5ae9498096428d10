//! Stops the schedule while a system fails over. No fault begins in that time, and nodes that are down or cut off stay so.
//! All later times of the schedule move by the length of the wait. They also move if a fault begins late.

use super::{Journal, Task};
use crate::Schedule;
use history::Fault;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{Mutex, watch};
use tokio::time::Instant;

const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// A fault that begins later than this moves the schedule, so that an overloaded machine does not shorten an outage.
const LATENESS_MAX: Duration = Duration::from_millis(250);

/// The kind of time that is awaited.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Moment {
    Begin,
    End,
}

/// The waits of one run; see [`Schedule::waits_for_failovers`].
pub struct FailoverWait {
    journal: Arc<dyn Journal>,
    /// The longest wait. It also limits the time that all waits add to the main phase.
    limit: Duration,
    /// Locked during a wait. False once a wait has been in vain, because the run then has its stall.
    may_wait: Mutex<bool>,
    /// The total of the completed waits.
    delay: watch::Sender<Duration>,
    is_waiting: watch::Sender<bool>,
}

impl FailoverWait {
    /// `None` if the schedule keeps its times.
    pub fn new(schedule: &Schedule, journal: Arc<dyn Journal>, limit: Duration) -> Option<Arc<FailoverWait>> {
        let wait = FailoverWait {
            journal,
            limit,
            may_wait: Mutex::new(true),
            delay: watch::Sender::default(),
            is_waiting: watch::Sender::default(),
        };
        schedule.waits_for_failovers.then(|| Arc::new(wait))
    }

    /// Whether the schedule stands still now.
    pub fn is_waiting(&self) -> bool {
        *self.is_waiting.borrow()
    }

    /// Follows [`FailoverWait::is_waiting`].
    pub fn subscribe(&self) -> watch::Receiver<bool> {
        self.is_waiting.subscribe()
    }

    /// The latest end of a main phase that was planned to end at this time.
    pub fn latest_end(&self, planned: Instant) -> Instant {
        planned + 2 * self.limit + Duration::from_secs(1)
    }

    /// Sleeps until the end of a main phase that was planned to end at this time.
    pub async fn until_end(&self, planned: Instant) {
        self.until(Moment::End, |delay| planned + delay.min(self.limit))
            .await;
    }

    pub(super) fn delay(&self) -> Duration {
        *self.delay.borrow()
    }

    /// Sleeps until a time that depends on the total delay, and then until the system serves.
    async fn until(&self, moment: Moment, time: impl Fn(Duration) -> Instant) {
        let mut may_wait = loop {
            tokio::time::sleep_until(time(self.delay())).await;
            let may_wait = self.may_wait.lock().await;
            if time(self.delay()) <= Instant::now() {
                break may_wait;
            }
        };
        let lateness = time(self.delay()).elapsed();
        if moment == Moment::Begin && lateness > LATENESS_MAX {
            self.delay.send_modify(|delay| *delay += lateness);
        }
        if !*may_wait || !self.journal.awaits_failover() {
            return;
        }
        let start = Instant::now();
        self.is_waiting.send_replace(true);
        while *may_wait && self.journal.awaits_failover() {
            tokio::time::sleep(POLL_INTERVAL).await;
            *may_wait = start.elapsed() < self.limit;
        }
        self.is_waiting.send_replace(false);
        self.delay.send_modify(|delay| *delay += start.elapsed());
        let result = if *may_wait { "until it served" } else { "in vain" };
        tracing::info!(
            "the faults waited {:.1?} for the system, {result}",
            start.elapsed()
        );
    }
}

impl Task {
    /// Sleeps until a time of the schedule. Returns by how much the waits since [`Task::delay`] have moved that time, or `None`
    /// if the run has stopped first.
    pub(super) async fn reach(&mut self, moment: Moment, time: Instant) -> Option<Duration> {
        let (Some(wait), known) = (self.failover_wait.clone(), self.delay) else {
            return (!self.stopped_before(time).await).then_some(Duration::ZERO);
        };
        self.unless_stopped(wait.until(moment, |delay| time + (delay - known)))
            .await
            .ok()?;
        self.delay = wait.delay();
        Some(self.delay - known)
    }

    /// Ignores the waits so far, after a time has been computed from the present.
    pub(super) fn forget_waits(&mut self) {
        self.delay = self
            .failover_wait
            .as_ref()
            .map_or(Duration::ZERO, |it| it.delay());
    }

    /// Keeps an active fault beyond its `end`, if the system has to fail over during that fault.
    pub(super) async fn keep_for_failover(&mut self, fault: &Fault, end: Instant) {
        if self.failover_wait.is_some()
            && self.journal.may_keep(fault)
            && let Some(delay) = self.reach(Moment::End, end).await.filter(|it| !it.is_zero())
        {
            let evidence = format!("kept {} longer, for a failover", super::milliseconds(delay));
            // An event may have ended the fault meanwhile.
            let _ = self.ended_by.set(evidence);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use history::Note;
    use std::sync::atomic::{AtomicUsize, Ordering};

    /// A system that serves after it has been asked this many times.
    struct Slow(AtomicUsize);

    impl Journal for Slow {
        fn note(&self, _: Note) {}
        fn operations(&self) -> u64 {
            0
        }
        fn awaits_failover(&self) -> bool {
            let count_down = |left: usize| left.checked_sub(1);
            self.0
                .try_update(Ordering::Relaxed, Ordering::Relaxed, count_down)
                .is_ok()
        }
    }

    fn wait_for(system: &Arc<Slow>, limit: Duration) -> Arc<FailoverWait> {
        let schedule = Schedule {
            waits_for_failovers: true,
            ..Schedule::without_faults(1)
        };
        FailoverWait::new(&schedule, system.clone(), limit).unwrap()
    }

    #[tokio::test]
    async fn a_wait_lasts_until_the_system_serves_and_moves_the_end() {
        let system = Arc::new(Slow(4.into()));
        let (wait, start) = (wait_for(&system, Duration::from_secs(600)), Instant::now());
        let planned = start + POLL_INTERVAL;
        tokio::join!(wait.until(Moment::End, |_| start), wait.until_end(planned));
        assert_eq!(system.0.load(Ordering::Relaxed), 0);
        assert!(!wait.delay().is_zero() && Instant::now() >= planned + wait.delay());
    }

    #[tokio::test]
    async fn only_a_late_begin_moves_the_schedule() {
        let wait = wait_for(&Arc::new(Slow(0.into())), Duration::from_secs(600));
        let planned = Instant::now();
        tokio::time::sleep(2 * LATENESS_MAX).await;
        wait.until(Moment::End, |delay| planned + delay).await;
        assert!(wait.delay().is_zero());
        wait.until(Moment::Begin, |delay| planned + delay).await;
        assert!(!wait.delay().is_zero());
    }

    #[tokio::test]
    async fn a_wait_in_vain_is_the_last() {
        let system = Arc::new(Slow(usize::MAX.into()));
        let wait = wait_for(&system, POLL_INTERVAL);
        wait.until_end(Instant::now()).await;
        let asked = system.0.load(Ordering::Relaxed);
        wait.until_end(Instant::now()).await;
        assert!(asked < usize::MAX && system.0.load(Ordering::Relaxed) == asked && !wait.is_waiting());
    }
}
