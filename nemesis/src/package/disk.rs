//! Forms of disk faults on a running node, and the limits of their parameters.
//!
//! Loss of unsynced data is not a form: with `disk` in `--nemesis`, every kill is a power failure.

use super::{Form, check_range};
use crate::random::log_uniform;
use crate::{Error, Target};
use history::Fault;
use history::fault::DiskEffect;
use rand::Rng;

/// Every form, in documentation order. No protocol is expected to survive a disk that does not return the
/// data written to it, so those forms must be requested by name. `open-error` is also opt-in, so that
/// existing seeds keep their schedules.
pub const FORMS: &[Form] = &[
    Form::new(
        "slow",
        "delays reads, writes and syncs by 2 to 200 ms on average",
        |nodes, rng| {
            let mean_ms = log_uniform(rng, (2.0, 200.0));
            draw(DiskEffect::Slow { mean_ms }, nodes, rng)
        },
    ),
    Form::new(
        "full",
        "ENOSPC for requests that need more space",
        |nodes, rng| draw(DiskEffect::Full, nodes, rng),
    ),
    Form::new(
        "sync-error",
        "EIO for syncs; later syncs do not save the lost data",
        |nodes, rng| {
            let percent = percent(rng);
            draw(DiskEffect::SyncError { percent }, nodes, rng)
        },
    ),
    Form::new("write-error", "EIO for writes", |nodes, rng| {
        let percent = percent(rng);
        draw(DiskEffect::WriteError { percent }, nodes, rng)
    }),
    Form::new(
        "open-error",
        "ENFILE (too many open files in system) for opens; opt-in",
        |nodes, rng| {
            let percent = percent(rng);
            draw(DiskEffect::OpenError { percent }, nodes, rng)
        },
    )
    .by_name(),
    Form::new("read-error", "EIO for reads; opt-in", |nodes, rng| {
        let percent = percent(rng);
        draw(DiskEffect::ReadError { percent }, nodes, rng)
    })
    .by_name(),
    Form::new("flip-bits", "returns flipped bits; opt-in", |nodes, rng| {
        let per_mille = log_uniform(rng, (1.0, 200.0)) as u16;
        draw(DiskEffect::FlipBits { per_mille }, nodes, rng)
    })
    .by_name(),
    Form::new(
        "stale-blocks",
        "returns the previous content of blocks; opt-in",
        |nodes, rng| {
            let per_mille = log_uniform(rng, (1.0, 200.0)) as u16;
            draw(DiskEffect::StaleBlocks { per_mille }, nodes, rng)
        },
    )
    .by_name(),
];

/// Draws a disk fault on a minority of the nodes.
fn draw(effect: DiskEffect, nodes: &[String], rng: &mut impl Rng) -> Fault {
    let nodes = Target::draw_few(nodes, rng);
    Fault::Disk { nodes, effect }
}

/// Draws the percentage of requests that fail. It is 100 in a third of the faults.
fn percent(rng: &mut impl Rng) -> u8 {
    match rng.next_u32() % 3 {
        0 => 100,
        _ => log_uniform(rng, (2.0, 60.0)) as u8,
    }
}

/// Validates the parameters of a disk fault in a handwritten schedule.
pub fn check(effect: DiskEffect) -> Result<(), Error> {
    match effect {
        DiskEffect::Slow { mean_ms } => check_range("mean_ms", mean_ms, 1, 60_000),
        DiskEffect::Full => Ok(()),
        DiskEffect::SyncError { percent }
        | DiskEffect::WriteError { percent }
        | DiskEffect::OpenError { percent }
        | DiskEffect::ReadError { percent } => check_range("percent", percent, 1, 100),
        DiskEffect::FlipBits { per_mille } | DiskEffect::StaleBlocks { per_mille } => {
            check_range("per_mille", per_mille, 1, 1_000)
        }
    }
}
