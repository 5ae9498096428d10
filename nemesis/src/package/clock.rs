//! Forms of clock faults, and the limits of their parameters. The default forms change only the wall
//! clock.

use super::{Form, check_range};
use crate::random::log_uniform;
use crate::{Error, Target, invalid};
use history::Fault;
use history::fault::ClockEffect;
use rand::{Rng, RngExt};

/// The form that also changes the monotonic clock.
pub const MONOTONIC_RATE: &str = "monotonic-rate";

/// Every form, in documentation order.
pub const FORMS: &[Form] = &[
    Form::new(
        "jump",
        "sets the clock 100 ms to 5 minutes ahead or behind",
        |nodes, rng| {
            let ms = sign(rng) * log_uniform(rng, (100.0, 300_000.0)) as i64;
            draw(ClockEffect::Offset { ms }, nodes, rng)
        },
    ),
    Form::new(
        "strobe",
        "toggles an offset of 100 ms to 1 minute on and off every 20 to 500 ms",
        |nodes, rng| {
            let ms = sign(rng) * log_uniform(rng, (100.0, 60_000.0)) as i64;
            let period_ms = log_uniform(rng, (20.0, 500.0));
            draw(ClockEffect::Strobe { ms, period_ms }, nodes, rng)
        },
    ),
    Form::new(
        "rate",
        "runs the clock at 0.25 to 4 times its rate",
        |nodes, rng| {
            let per_mille = draw_rate(rng);
            draw(ClockEffect::Rate { per_mille }, nodes, rng)
        },
    ),
    Form::new(
        MONOTONIC_RATE,
        "like rate, but also for the monotonic clock and for timeouts",
        |nodes, rng| {
            let per_mille = draw_rate(rng);
            draw(ClockEffect::MonotonicRate { per_mille }, nodes, rng)
        },
    )
    .by_name(),
];

fn draw_rate(rng: &mut impl Rng) -> u64 {
    match sign(rng) {
        1 => log_uniform(rng, (1_050.0, 4_000.0)),
        _ => log_uniform(rng, (250.0, 950.0)),
    }
}

fn sign(rng: &mut impl Rng) -> i64 {
    if rng.random_bool(0.5) { 1 } else { -1 }
}

/// Draws a clock fault on a minority of the nodes.
fn draw(effect: ClockEffect, nodes: &[String], rng: &mut impl Rng) -> Fault {
    let nodes = Target::draw_few(nodes, rng);
    Fault::Clock { nodes, effect }
}

/// The maximum clock offset: one year.
const CLOCK_MS_MAX: i64 = 366 * 24 * 3600 * 1000;

/// Applies the key `monotonic` of a schedule to its fault.
pub fn include_monotonic(fault: &mut Fault) -> Result<(), Error> {
    match fault {
        Fault::Clock { effect, .. } if let ClockEffect::Rate { per_mille } = *effect => {
            *effect = ClockEffect::MonotonicRate { per_mille };
            Ok(())
        }
        _ => Err(invalid!(
            "`monotonic` is only for the clock effect `rate`, because a monotonic clock never jumps; remove it"
        )),
    }
}

/// Validates the parameters of a clock fault in a handwritten schedule.
pub fn check(effect: ClockEffect) -> Result<(), Error> {
    match effect {
        ClockEffect::Offset { ms } => check_range("ms", ms, -CLOCK_MS_MAX, CLOCK_MS_MAX),
        ClockEffect::Strobe { ms, period_ms } => {
            check_range("period_ms", period_ms, 1, 3_600_000)?;
            check_range("ms", ms, -CLOCK_MS_MAX, CLOCK_MS_MAX)
        }
        ClockEffect::Rate { per_mille } | ClockEffect::MonotonicRate { per_mille } => {
            check_range("per_mille", per_mille, 250, 4_000)
        }
    }
}
