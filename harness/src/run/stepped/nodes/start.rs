//! Lets time pass while nodes start.
//!
//! A node may sleep before it is ready. So time passes whenever everything has been idle for longer than the pause between
//! two readiness probes. The amount does not depend on the speed of the machine, so a replay repeats it. The pauses grow only
//! while no message arrives. Followers would otherwise time out in every pause, and a hook would never find a leader.
//!
//! Nodes that spin are never idle, so their clocks follow the real time until they are ready.

use super::Nodes;
use crate::run::stepped::interruption::{Interruption, Stepped};
use crate::run::stepped::spinning::StartWatch;
use std::time::{Duration, Instant};
use tokio::runtime::Handle;

/// The pause between two tests for idle nodes.
const POLL_PAUSE: Duration = Duration::from_millis(2);
/// After a move of the clocks, readiness probes follow these idle tests: at once, and after some messages.
const PROBING_POLLS: [u32; 2] = [1, 9];
/// The time that a readiness probe may be late.
const MARGIN: Duration = Duration::from_millis(20);
/// On a busy machine, one readiness probe follows another, and the harness is never idle. A start then counts as stuck
/// once the nodes alone have been idle after this many periods between probes.
const STUCK_PERIODS: u32 = 10;
/// The periods between readiness probes for which a cold start holds the messages.
const HELD_PERIODS: u32 = 2;
/// The most time that passes at once for a node that sleeps before it is ready.
const SLEEP_MAX: Duration = Duration::from_secs(1);
/// The limit to which the pauses of a silent start grow. A hook may sleep in true time for hundreds of pauses.
const PAUSE_MAX: Duration = Duration::from_secs(5);

/// The most time that passes at once while nodes spin. The harness may have been waiting for a processor, like the nodes.
const SPINNING_PAUSE_MAX: Duration = Duration::from_millis(10);
/// The time for which a cold start of nodes that spin holds the messages.
const SPINNING_HOLD: Duration = Duration::from_secs(2);

/// Decides when the clocks move during a start, and how far. It does no I/O.
#[derive(Debug, Default)]
struct StartClock {
    /// The time between two readiness probes.
    period: Duration,
    /// Since the clocks last moved: the real time in which everything was idle, and the periods with idle nodes.
    idle: Duration,
    idle_periods: u32,
    /// On the nodes' clocks: the time since the start, and since the last message.
    passed: Duration,
    silence: Duration,
}

impl StartClock {
    fn is_due(&self) -> bool {
        self.idle > self.period || self.idle_periods == STUCK_PERIODS
    }

    /// Returns the time that passes now. `timer` is the time until the next timeout of a starting node.
    fn tick(&mut self, timer: Option<Duration>) -> Duration {
        let sleep = timer.unwrap_or_default().min(4 * self.passed).min(SLEEP_MAX);
        let pause = self.period.max((self.silence / 4).min(PAUSE_MAX)).max(sleep);
        *self = StartClock {
            period: self.period,
            passed: self.passed + pause,
            silence: self.silence + pause,
            ..StartClock::default()
        };
        pause
    }

    fn has_held_long_enough(&self) -> bool {
        self.passed >= HELD_PERIODS * self.period
    }
}

impl Nodes<'_> {
    /// Waits for the start of one node, or of all nodes. A start of all nodes may also need their messages. In a
    /// cold round, the messages arrive only if the nodes do not get ready without them.
    pub(super) fn start<T>(&mut self, start: impl Future<Output = T>, node: Option<usize>) -> Stepped<T> {
        let starting = node.map_or(0..self.logs.len(), |node| node..node + 1);
        let period = self.cluster.system().node.ready.stepped_interval + MARGIN;
        let (mut clock, mut last_check) = (
            StartClock {
                period,
                ..StartClock::default()
            },
            Instant::now(),
        );
        let (mut watch, mut spinning_time) = (StartWatch::default(), Duration::ZERO);
        let mut start = std::pin::pin!(start);
        Handle::current().block_on(async {
            loop {
                let poll_began = Instant::now();
                if let Ok(started) = tokio::time::timeout(POLL_PAUSE, &mut start).await {
                    self.clocks.watch_counter()?;
                    return Ok(started);
                }
                if self
                    .start_deadline
                    .is_some_and(|deadline| Instant::now() > deadline)
                {
                    return Err(Interruption::SlowStart(crate::run::bytecode::for_start(
                        self.cluster,
                    )));
                }
                if self.cluster.is_harness_idle() {
                    self.check_sources()?;
                    clock.idle += POLL_PAUSE;
                    watch = StartWatch::default();
                    if node.is_none() {
                        self.network.release_control();
                        if (!self.is_cold || clock.has_held_long_enough()) && self.deliver_new() {
                            clock.silence = Duration::ZERO;
                        }
                    }
                    if PROBING_POLLS
                        .iter()
                        .any(|&polls| clock.idle == polls * POLL_PAUSE)
                    {
                        self.cluster.repeat_readiness_probes();
                    }
                } else if self
                    .spinners
                    .get_mut()
                    .spin_in_start(starting.clone(), &mut watch, &self.clocks)
                {
                    let pause = poll_began.elapsed().min(SPINNING_PAUSE_MAX);
                    spinning_time += pause;
                    self.advance(pause);
                    self.clocks.wake(starting.clone());
                    if node.is_none() {
                        self.network.release_control();
                        if !self.is_cold || spinning_time > SPINNING_HOLD {
                            self.deliver_new();
                        }
                    }
                    if last_check.elapsed() > period {
                        self.cluster.repeat_readiness_probes();
                        self.check_sources()?;
                        last_check = Instant::now();
                    }
                }
                if last_check.elapsed() > period {
                    let are_idle = starting
                        .clone()
                        .all(|node| self.cluster.is_idle(node) || self.is_up(node));
                    self.check_sources()?;
                    clock.idle_periods += u32::from(are_idle);
                    last_check = Instant::now();
                }
                if clock.is_due() {
                    let timer = starting
                        .clone()
                        .filter_map(|node| self.clocks.next_timer(node))
                        .min();
                    self.advance(clock.tick(timer));
                    self.clocks.wake(starting.clone());
                }
            }
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pauses_grow_to_a_limit_and_shrink_after_a_message() {
        let mut clock = StartClock {
            period: MARGIN,
            ..StartClock::default()
        };
        let pauses = [(); 500].map(|()| clock.tick(None));
        assert_eq!((pauses[0], pauses[499]), (MARGIN, PAUSE_MAX));
        clock.silence = Duration::ZERO;
        assert_eq!(clock.tick(None), MARGIN);
        assert_eq!(clock.tick(Some(Duration::from_secs(60))), SLEEP_MAX);
    }
}
