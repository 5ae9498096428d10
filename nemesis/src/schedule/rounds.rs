//! Schedules for round-based runs, in which every decree (one consensus instance) gets a new cluster.
//!
//! A round has [`WAVES`] waves of competing proposals, each with separate faults. The schedule has the usual
//! format, but its clock runs only during waves: wave `n` starts at `n * WAVE_MS`, however long the waves
//! really take. A fault belongs to the wave in which it begins, and ends with that wave at the latest. Faults
//! at the very start of a wave are active before its first proposal.

use super::generator::{check_names, draw_weighted, possible_shapes, stream_of, weighted_shapes};
use super::{PlannedFault, Request, Schedule};
use crate::package::{Form, clock, packet};
use crate::random::log_uniform;
use crate::{Error, Package, ProcessForm, invalid};
use history::Fault;
use rand::RngExt;
use rand::seq::IndexedRandom;
use rand_chacha::ChaCha8Rng;
use std::time::Duration;

/// The number of waves in a round.
pub const WAVES: u64 = 2;

/// The length of a wave in the schedule.
pub const WAVE_MS: u64 = 50;

/// The maximum number of rounds in a run. More faults would make reports slow.
const ROUNDS_MAX: u64 = 2_000;

/// The share of waves with a partition, and the share with a packet fault.
const NETWORK_SHARE: f64 = 0.6;

/// The share of waves with a fault of each other kind.
const OTHER_SHARE: f64 = 0.25;

/// The share of later waves that begin with a node restart, to reveal state that was not persisted.
const RESTART_SHARE: f64 = 0.3;

/// The delay from the first proposal until a fault interrupts the race.
const DURING_RACE_MS: (f64, f64) = (1.0, 20.0);

/// The number of rounds after the first that have every kind of fault.
const CERTAIN_ROUNDS: u64 = 2;

/// The most draws for a fault that has to occur.
const DRAWS_MAX: usize = 1_000;

/// The end of a fault that lasts as long as its wave.
const UNTIL_STOPPED_MS: u64 = 24 * 3_600_000;

/// The maximum number of rounds in a run of this length. A round takes at least its scheduled time.
pub fn count(time_limit: Duration) -> u64 {
    let limit_ms = u64::try_from(time_limit.as_millis()).unwrap_or(u64::MAX);
    limit_ms.div_ceil(WAVES * WAVE_MS).clamp(1, ROUNDS_MAX)
}

/// Whether a package's faults fit into a round. Other faults take too long, or need a cluster that has been
/// running for a while.
pub fn supports(package: &Package) -> bool {
    let kinds = [
        "partition",
        "kill",
        "terminate",
        "pause",
        "packet",
        "disk",
        "clock",
    ];
    // A wave is too short for a monotonic clock to gain or lose much time.
    let is_monotonic = |form: &Form| form.name == clock::MONOTONIC_RATE;
    if matches!(package, Package::Other(_, forms) if forms.iter().any(is_monotonic)) {
        return false;
    }
    let is_slow = package.names_primary() || package.is_steady() || package.names_crash_points();
    kinds.contains(&package.kind()) && !is_slow
}

impl Schedule {
    /// Generates the faults of a round-based run. The first round has no faults, and the next two have every
    /// kind, because slow nodes may have time for no further round.
    ///
    /// # Errors
    /// If a requested fault is impossible with these nodes, or does not fit into a round.
    pub fn generate_rounds(request: &Request<'_>) -> Result<Schedule, Error> {
        let mut faults = Vec::new();
        for package in request.packages {
            if !supports(package) {
                return Err(invalid!(
                    "{package} does not fit into a round; use other faults, or --no-rounds"
                ));
            }
            let mut rng = stream_of(package.kind(), request);
            for wave in WAVES..count(request.time_limit) * WAVES {
                let is_later = wave % WAVES > 0;
                let mut drawn = draw(package, request, is_later, &mut rng)?;
                if wave / WAVES <= CERTAIN_ROUNDS {
                    // Nodes that are down would not notice the other faults, so they go down in the later wave.
                    drawn = if is_later == matches!(package.kind(), "kill" | "terminate") {
                        draw_certain(package, request, is_later, rng.clone())?
                    } else {
                        drawn.filter(|_| is_later)
                    };
                }
                if let Some((start_ms, end_ms, fault)) = drawn {
                    faults.push(PlannedFault::new(
                        wave * WAVE_MS + start_ms,
                        wave * WAVE_MS + end_ms,
                        fault,
                    ));
                }
            }
        }
        Ok(Schedule::numbered(request.seed, faults))
    }

    /// The faults of one wave, with times relative to its start. Faults that reach the end of the wave last
    /// until they are stopped.
    pub fn wave(&self, number: u64) -> Schedule {
        let (start_ms, end_ms) = (number * WAVE_MS, (number + 1) * WAVE_MS);
        let faults = self
            .faults
            .iter()
            .filter(|fault| (start_ms..end_ms).contains(&fault.start_ms));
        let relative = |fault: &PlannedFault| PlannedFault {
            start_ms: fault.start_ms - start_ms,
            end_ms: if fault.end_ms < end_ms {
                fault.end_ms.saturating_sub(start_ms)
            } else {
                UNTIL_STOPPED_MS
            },
            ..fault.clone()
        };
        Schedule {
            schema: self.schema.clone(),
            seed: self.seed,
            waits_for_failovers: false,
            every_ms: None,
            faults: faults.map(relative).collect(),
        }
    }
}

/// A fault with its start and end within a wave.
type Timed = (u64, u64, Fault);

/// Draws a fault for a whole wave. A shorter fault may come too late, or miss a node that starts with its proposal.
fn draw_certain(
    package: &Package,
    request: &Request<'_>,
    is_later: bool,
    mut rng: ChaCha8Rng,
) -> Result<Option<Timed>, Error> {
    for _ in 0..DRAWS_MAX {
        if let Some((0, 1.., fault)) = draw(package, request, is_later, &mut rng)? {
            return Ok(Some((0, WAVE_MS, fault)));
        }
    }
    Ok(None)
}

/// Draws the fault of a package for one wave, if it has one.
fn draw(
    package: &Package,
    request: &Request<'_>,
    is_later: bool,
    rng: &mut ChaCha8Rng,
) -> Result<Option<Timed>, Error> {
    let whole_wave = |fault| (0, WAVE_MS, fault);
    Ok(match package {
        Package::Partition(shapes) => {
            let shapes = weighted_shapes(&possible_shapes(shapes, request.nodes.len())?);
            let shape = shapes.choose(rng).filter(|_| rng.random_bool(NETWORK_SHARE));
            shape.map(|shape| whole_wave(shape.draw(request.nodes, rng)))
        }
        Package::Process(kind, forms) => {
            check_names(forms, kind, request)?;
            process_fault(kind, forms, request, is_later, rng)
        }
        Package::Other("packet", forms) => rng
            .random_bool(NETWORK_SHARE)
            .then(|| whole_wave(packet_fault(forms, request.nodes, rng))),
        Package::Other(_, forms) => {
            let form = forms.choose(rng).filter(|_| rng.random_bool(OTHER_SHARE));
            form.map(|form| whole_wave((form.draw)(request.nodes, rng)))
        }
        Package::Upgrade(_) => None,
    })
}

fn process_fault(
    kind: &str,
    forms: &[ProcessForm],
    request: &Request<'_>,
    is_later: bool,
    rng: &mut ChaCha8Rng,
) -> Option<Timed> {
    let nodes = draw_weighted(forms, rng).target.draw(request.nodes, rng);
    let start_ms = if rng.random_bool(0.5) {
        0
    } else {
        log_uniform(rng, DURING_RACE_MS)
    };
    let fault = match kind {
        "kill" => request.kill(nodes, None),
        "terminate" => Fault::Terminate { nodes },
        _ => {
            let end_ms = start_ms + log_uniform(rng, DURING_RACE_MS) + 1;
            return rng
                .random_bool(OTHER_SHARE)
                .then_some((start_ms, end_ms, Fault::Pause { nodes }));
        }
    };
    if is_later && rng.random_bool(RESTART_SHARE) {
        Some((0, 0, fault))
    } else {
        rng.random_bool(OTHER_SHARE).then_some((start_ms, WAVE_MS, fault))
    }
}

/// Draws a packet fault, usually a mild one on all links that reorders messages without blocking them.
fn packet_fault(forms: &[Form], nodes: &[String], rng: &mut ChaCha8Rng) -> Fault {
    let mild = forms.choose_weighted(rng, packet::noise_weight).ok();
    match mild.filter(|_| nodes.len() > 1 && rng.random_bool(0.75)) {
        Some(form) => packet::draw_noise(form, nodes, rng),
        None => (forms.choose(rng).expect("every package has a form").draw)(nodes, rng),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn generate(faults: &str) -> Result<Schedule, Error> {
        generate_with(faults, 1)
    }

    fn generate_with(faults: &str, seed: u64) -> Result<Schedule, Error> {
        Schedule::generate_rounds(&Request {
            packages: &crate::parse(faults).unwrap(),
            versions: &[],
            nodes: &["n1", "n2", "n3"].map(str::to_owned),
            interval: Duration::from_secs(1).into(),
            time_limit: Duration::from_secs(5),
            seed,
            outage: None,
            failover: None,
        })
    }

    #[test]
    fn every_fault_is_in_one_wave_and_the_first_round_has_none() {
        let schedule = generate("partition,kill,pause,packet").unwrap();
        let waves: Vec<Schedule> = (0..100).map(|number| schedule.wave(number)).collect();
        assert!(waves[0].faults.is_empty() && waves[1].faults.is_empty());
        let faults: Vec<&PlannedFault> = waves.iter().flat_map(|wave| &wave.faults).collect();
        assert_eq!(faults.len(), schedule.faults.len());
        assert_eq!(schedule.kinds(), ["partition", "kill", "pause", "packet"]);
        assert!(
            faults
                .iter()
                .all(|fault| fault.end_ms < WAVE_MS || fault.end_ms == UNTIL_STOPPED_MS)
        );
        assert!(
            faults.iter().any(|fault| fault.end_ms == 0),
            "no restart before a wave"
        );
        let stored = serde_json::to_string(&schedule).unwrap();
        let nodes = ["n1", "n2", "n3"].map(str::to_owned);
        assert_eq!(
            Schedule::from_json(&stored, &nodes, Duration::from_secs(5)),
            Ok(schedule)
        );
    }

    #[test]
    fn the_second_round_has_every_kind_of_fault() {
        for seed in 0..20 {
            let schedule = generate_with("partition,kill,pause,packet", seed).unwrap();
            let at_start = |wave| {
                let mut wave = schedule.wave(wave);
                wave.faults.retain(|fault| fault.start_ms == 0);
                Vec::from_iter(wave.kinds().into_iter().map(str::to_owned))
            };
            assert_eq!(at_start(WAVES), ["partition", "pause", "packet"], "seed {seed}");
            assert!(at_start(WAVES + 1).contains(&"kill".to_owned()), "seed {seed}");
        }
    }

    #[test]
    fn slow_faults_are_refused() {
        let error = generate("member").unwrap_err().to_string();
        assert_eq!(
            error,
            "member does not fit into a round; use other faults, or --no-rounds"
        );
    }
}
