//! Sets time aside for the exploration of crash points.
//!
//! Many rare disk steps occur only after a node has worked undisturbed for a while, and other kills and disk
//! errors would restart it too early. So the exploration gets *windows* in which no other fault begins. The
//! other faults are generated for the remaining time, and the windows are inserted between them.
//!
//! Read next: `executor/crash_points.rs` for what happens in a window.

use super::phases::has_dense_faults;
use super::{PlannedFault, Request};
use crate::package::process::Mode;
use crate::{Error, Package, ProcessForm};
use history::Fault;
use std::collections::BTreeMap;
use std::time::Duration;

const WINDOW_MS_MAX: u64 = 15_000;
/// A shorter window is left out, unless the user named `kill:crash-point`.
const WINDOW_MS_MIN: u64 = 2_000;

/// The faults of `generate`, and the exploration of crash points if the request includes it.
pub fn add(
    request: &Request<'_>,
    generate: fn(&Request<'_>) -> Result<Vec<PlannedFault>, Error>,
) -> Result<Vec<PlannedFault>, Error> {
    let limit_ms = request.time_limit.as_millis() as u64;
    let mut packages = request.packages.to_vec();
    for package in &mut packages {
        if let Package::Process(_, forms) = package {
            forms.retain(|form| form.mode != Some(Mode::CrashPoint));
        }
    }
    packages.retain(|package| !matches!(package, Package::Process(_, forms) if forms.is_empty()));
    let others = |time_limit_ms: u64| {
        generate(&Request {
            packages: &packages,
            time_limit: Duration::from_millis(time_limit_ms),
            ..request.clone()
        })
    };
    // If `crash-point` is the only form of `kill`, it lasts for the whole run, alongside the other kinds.
    if packages.len() < request.packages.len() {
        let mut faults = others(limit_ms)?;
        faults.push(window(request, 0, limit_ms));
        return Ok(faults);
    }
    // Crash points get as much time as one kind of fault. Upgrades must not change the other faults.
    let kinds = packages.iter().filter(|package| package.kind() != "upgrade");
    let share = kinds.count().max(2) as u64;
    let total_ms = limit_ms / share;
    let is_default = request.kills_are_power_failures()
        && packages.contains(&Package::Process("kill", ProcessForm::usual("kill")))
        && has_dense_faults(request)
        && total_ms >= WINDOW_MS_MIN;
    if !is_default && !request.packages.iter().any(Package::names_crash_points) {
        return generate(request);
    }
    let count = total_ms.div_ceil(WINDOW_MS_MAX).max(1);
    let window_ms = total_ms / count;
    let others_ms = limit_ms - count * window_ms;
    let between_ms = others_ms.div_ceil(count).max(1);
    let mut faults = others(others_ms)?;
    // The faults of a group keep their relative timing.
    let mut group_starts = BTreeMap::new();
    faults.sort_by_key(|planned| planned.start_ms);
    for planned in &mut faults {
        let start_ms = match planned.group {
            Some(group) => *group_starts.entry(group).or_insert(planned.start_ms),
            None => planned.start_ms,
        };
        let delay_ms = (start_ms / between_ms + 1).min(count) * window_ms;
        planned.start_ms += delay_ms;
        planned.end_ms += delay_ms;
    }
    let starts = (0..count).map(|number| number * (window_ms + between_ms));
    faults.extend(starts.map(|start_ms| window(request, start_ms, start_ms + window_ms)));
    Ok(faults)
}

fn window(request: &Request<'_>, start_ms: u64, end_ms: u64) -> PlannedFault {
    let fault = Fault::Kill {
        nodes: request.nodes.to_vec(),
        power: true,
        flap: None,
        slow_start: None,
    };
    PlannedFault {
        explore: true,
        ..PlannedFault::new(start_ms, end_ms, fault)
    }
}
