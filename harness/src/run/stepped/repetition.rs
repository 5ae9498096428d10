//! Measures how often the steps of a finding fail.
//!
//! A replay in the recorded order of threads proves the bug. But an edited program runs in another order, so only the rate in
//! other orders tells how many replays have to pass after a fix.

use super::budget::{Deadline, ShrinkTimes};
use super::round::Found;
use super::stepper::ClusterStepper;
use steps::{Reliability, Trace};

/// The replays of steps that always fail, and of other steps, whose rate needs a larger sample.
const REPLAYS_MIN: u32 = 5;
const REPLAYS_MAX: u32 = 20;
/// A test of steps with fewer replays would need very many.
const SLOW_REPLAYS_MIN: u32 = 3;

/// Replays the steps on the first cluster. `None` if that was interrupted too early, unless no replay has had the finding.
pub fn measure(
    stepper: &mut ClusterStepper<'_>,
    found: &Found,
    trace: &Trace,
    times: ShrinkTimes,
) -> Option<Reliability> {
    let (enough, deadline) = times.measurement(stepper.now());
    let needs_more = |rate: Reliability, stepper: &ClusterStepper<'_>| {
        let limit = if rate.failed == rate.replays {
            REPLAYS_MIN
        } else {
            REPLAYS_MAX
        };
        rate.replays < limit && (rate.replays < SLOW_REPLAYS_MIN || stepper.now() < enough)
    };
    let rate = count(stepper, found, deadline, needs_more, |it| {
        steps::repeat_quickly(trace, it)
    });
    (rate.replays >= SLOW_REPLAYS_MIN || rate.replays > 0 && rate.failed == 0).then_some(rate)
}

/// Replays the whole round of a stall, with the confirmation that [`measure`] leaves out. `None` if there is no time.
pub fn measure_stall(
    stepper: &mut ClusterStepper<'_>,
    found: &Found,
    trace: &Trace,
    times: ShrinkTimes,
) -> Option<Reliability> {
    let deadline = times.confirmation(stepper.now());
    let needs_more = |rate: Reliability, _: &ClusterStepper<'_>| rate.replays < SLOW_REPLAYS_MIN;
    let rate = count(stepper, found, deadline, needs_more, |it| {
        steps::repeat(trace, it)
    });
    (rate.replays > 0).then_some(rate)
}

/// Each replay has another order.
fn count(
    stepper: &mut ClusterStepper<'_>,
    found: &Found,
    deadline: Deadline,
    needs_more: impl Fn(Reliability, &ClusterStepper<'_>) -> bool,
    replay: impl Fn(&mut ClusterStepper<'_>) -> Option<Trace>,
) -> Reliability {
    let (mut setup, mut rate) = (found.setup_until(deadline), Reliability::default());
    while needs_more(rate, stepper) {
        setup.rules.conditions = setup.rules.conditions.in_later_order(1);
        let (again, round) = stepper.play(setup.clone(), &replay);
        if round.interruption.is_some() {
            break;
        }
        rate.replays += 1;
        rate.failed += u32::from(again.is_some());
    }
    rate
}
