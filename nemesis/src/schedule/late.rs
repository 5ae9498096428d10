//! Late messages: a primary is away while the others elect another one. Then it works again, and only now
//! receives messages from before, such as answers to questions that it has forgotten.
//!
//! ```text
//! half of the links to it   slow |-- keep their messages -----------------|> one link after another
//! links from it                    |-- keep their messages ---------------|>
//! the other links to it     slow     |-- keep their messages -------------|>
//! clients of the primary     reset |------------------|  read old data?
//! the primary                         |-- paused -----|
//! the others                              elect |- work -------------------
//! ```
//!
//! The links to the primary are slow, so that some answers are on their way whenever messages start to be
//! kept. From one step to the next, there is time for an answer to arrive. So the primary has settled some
//! questions of other nodes that these repeat, since they never hear of it.
//!
//! The primary has no requests of clients by then, since it would answer those first when it is back. In
//! some rounds, and in all if the `--nemesis` list has neither pauses nor late messages by name, the primary
//! and its clients go on meanwhile.
//!
//! The faults of a round are a group. They end when the new primary has led for a while, so a round lasts
//! as long as the election. Read next: `executor/late.rs` for the order of delivery.

use super::phases::{self, PhaseKind};
use super::{PlannedFault, Request, Trigger};
use crate::Package;
use crate::package::packet::{self, on_links};
use crate::random::{log_uniform, stream};
use crate::role::{OTHERS, PRIMARY};
use cluster::network::CLIENT;
use history::Fault;
use history::fault::{Distribution, Link, PacketEffect};
use rand::RngExt;
use rand_chacha::ChaCha8Rng;
use std::time::Duration;

const STREAM: u64 = 40;

/// The range of delays of the links to the primary before they keep their messages.
const DELAY_MS: (f64, f64) = (15.0, 80.0);
/// The range of times for which they are slow while clients still use the primary.
const SLOW_MS: (f64, f64) = (50.0, 250.0);
/// The range of times by which a step in which links fall silent is longer than the delay. An answer that
/// is on its way at one step arrives before the next.
const BEYOND_DELAY_MS: (f64, f64) = (5.0, 40.0);
/// The range of times from the last step until the primary is paused.
const PAUSED_AFTER_MS: (f64, f64) = (5.0, 30.0);
/// The range of times for which the new primary works before the old one does.
const WORKS_MS: (f64, f64) = (200.0, 1_500.0);
/// The range of times for which clients use the old primary before it receives the messages. It has to
/// wake up, and they have to notice; but it gives up soon, because nobody answers it.
const ASKED_MS: (f64, f64) = (120.0, 400.0);
/// The time that a round needs beside the election, at most.
const BESIDE_ELECTION_MS: u64 = 1_500;

/// The share of rounds in which the primary is paused, if pauses are requested.
const PAUSED: f64 = 0.85;
/// The length of an election, unless the request has one.
const ELECTION_MS: u64 = 4_000;

/// Whether the request includes late messages: by name, or with the usual packet faults of a system with
/// a primary.
pub fn is_possible(request: &Request<'_>) -> bool {
    let usual = packet::FORMS.iter().filter(|form| form.is_usual);
    let is_usual = |package: &Package| match package {
        Package::Other("packet", forms) => usual.clone().eq(forms.iter().take(usual.clone().count())),
        _ => false,
    };
    is_named(request) || (request.failover.is_some() && request.packages.iter().any(is_usual))
}

fn is_named(request: &Request<'_>) -> bool {
    let has_form = |package: &Package| match package {
        Package::Other("packet", forms) => forms.iter().any(|form| form.name == packet::LATE),
        _ => false,
    };
    request.packages.iter().any(has_form)
}

/// The length of a round in which the others need up to `election_ms`.
pub fn round_ms(election_ms: u64) -> u64 {
    election_ms * 9 / 10 + BESIDE_ELECTION_MS
}

/// The faults of all rounds of a run.
pub fn faults(request: &Request<'_>) -> Vec<PlannedFault> {
    let mut rng = stream(request.seed, STREAM);
    let pauses = |package: &Package| package.kind() == "pause";
    let may_pause = is_named(request) || request.packages.iter().any(pauses);
    let mut faults = Vec::new();
    for ((start_ms, end_ms), number) in rounds(request).into_iter().zip(1..) {
        let pauses = rng.random_bool(PAUSED) && may_pause;
        let mut round = round(start_ms, end_ms, pauses, &mut rng);
        round.iter_mut().for_each(|fault| fault.group = Some(number));
        faults.extend(round);
    }
    faults
}

/// The start and the end of each round in milliseconds.
fn rounds(request: &Request<'_>) -> Vec<(u64, u64)> {
    let reserved = phases::reserved(request, PhaseKind::LateMessages);
    if !reserved.is_empty() || !is_named(request) {
        let times = reserved.iter().map(|phase| (phase.start_ms, phase.end_ms));
        return times.collect();
    }
    // Without other faults that need phases, one round follows another.
    let milliseconds = |time: Duration| time.as_millis() as u64;
    let limit_ms = milliseconds(request.time_limit);
    let election_ms = request
        .failover
        .map_or(ELECTION_MS, |failover| milliseconds(failover.time()));
    let interval_ms = milliseconds(request.interval.mean());
    let lasts_ms = round_ms(election_ms);
    let first_ms = interval_ms.min(limit_ms / 4);
    let starts = (first_ms..limit_ms).step_by((lasts_ms + interval_ms) as usize);
    let rounds = starts.map(|start_ms| (start_ms, start_ms + lasts_ms));
    // A short run has a round, too, although its end cuts it short.
    rounds
        .take_while(|(start_ms, end_ms)| *start_ms == first_ms || *end_ms <= limit_ms)
        .collect()
}

/// One round. Its times are the latest ones, for an election that takes too long.
fn round(start_ms: u64, end_ms: u64, pauses: bool, rng: &mut ChaCha8Rng) -> Vec<PlannedFault> {
    let away_ms = (end_ms - start_ms).saturating_sub(BESIDE_ELECTION_MS);
    let delay_ms = log_uniform(rng, DELAY_MS);
    let reset_ms = start_ms + log_uniform(rng, SLOW_MS);
    // Until then, the primary can answer the requests that it has.
    let kept_ms = reset_ms + 2 * delay_ms + 20;
    let (works_ms, asked_ms) = (log_uniform(rng, WORKS_MS), log_uniform(rng, ASKED_MS));
    let apart_ms = delay_ms + log_uniform(rng, BEYOND_DELAY_MS);
    let silent_ms = kept_ms + 2 * apart_ms;
    let paused_ms = silent_ms + log_uniform(rng, PAUSED_AFTER_MS);
    let back_ms = silent_ms + away_ms;
    let until = |then_ms| Some(Trigger::NewPrimary { then_ms });
    let to_primary = link(OTHERS, PRIMARY);

    let slow = PacketEffect::Delay {
        mean_ms: delay_ms,
        jitter_ms: 0,
        distribution: Distribution::Uniform,
    };
    let mut faults = vec![
        PlannedFault {
            about: "messages to the primary are on their way".to_owned(),
            // Packets that are delayed when this ends are kept, too.
            ..PlannedFault::new(start_ms, paused_ms, on_links(vec![to_primary.clone()], slow))
        },
        PlannedFault {
            about: "they arrive when another node leads".to_owned(),
            until: until(works_ms + asked_ms),
            ..PlannedFault::new(
                kept_ms,
                back_ms + asked_ms,
                on_links(
                    vec![to_primary, link(PRIMARY, OTHERS)],
                    PacketEffect::Late { apart_ms },
                ),
            )
        },
    ];
    if pauses {
        let reset = PacketEffect::Reset { percent: 100 };
        faults.push(PlannedFault {
            about: "the primary has no requests when it is paused".to_owned(),
            until: until(works_ms),
            ..PlannedFault::new(reset_ms, back_ms, on_links(vec![link(CLIENT, PRIMARY)], reset))
        });
        let nodes = vec![PRIMARY.to_owned()];
        faults.push(PlannedFault {
            about: "the others elect another primary".to_owned(),
            until: until(works_ms),
            ..PlannedFault::new(paused_ms, back_ms, Fault::Pause { nodes })
        });
    }
    faults
}

fn link(from: &str, to: &str) -> Link {
    (from.to_owned(), to.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::schedule::FailoverTime;
    use crate::{Interval, Schedule, parse};

    fn late_faults(nemesis: &str, has_primary: bool, interval: Interval, limit_s: u64) -> Vec<PlannedFault> {
        let nodes: Vec<String> = (1..=5).map(|i| format!("n{i}")).collect();
        let request = Request {
            packages: &parse(nemesis).unwrap(),
            versions: &[],
            nodes: &nodes,
            interval,
            time_limit: Duration::from_secs(limit_s),
            seed: 7,
            failover: has_primary.then(|| FailoverTime::Declared(Duration::from_secs(5))),
        };
        let mut faults = Schedule::generate(&request).unwrap().faults;
        faults.retain(|planned| planned.group.is_some());
        faults
    }

    const USUAL: Interval = Interval::Mean(Duration::from_millis(500));

    #[test]
    fn the_default_faults_of_a_system_with_a_primary_have_many_rounds() {
        let faults = late_faults("partition,kill,pause,packet", true, USUAL, 600);
        let rounds = faults.last().unwrap().group.unwrap();
        assert!((23..=28).contains(&rounds), "{rounds} in ten minutes");
        let paused = faults.iter().filter(|planned| planned.fault.kind() == "pause");
        assert!(
            (5..=rounds as usize).contains(&paused.count()),
            "most of {rounds}"
        );
        let nodes = ["n1", "n2", "n3", "n4", "n5"].map(str::to_owned);
        assert!(faults.iter().all(|planned| planned.names_primary(&nodes)));
        for nemesis in ["partition,kill,pause", "partition,packet:hold", "packet"] {
            assert_eq!(late_faults(nemesis, true, USUAL, 600), [], "{nemesis}");
        }
        assert_eq!(late_faults("partition,kill,pause,packet", false, USUAL, 600), []);
    }

    #[test]
    fn messages_are_kept_from_before_the_pause_until_after_it() {
        let faults = late_faults("all", true, USUAL, 600);
        let then_ms = |planned: &PlannedFault| match planned.until {
            Some(Trigger::NewPrimary { then_ms }) => then_ms,
            _ => 0,
        };
        for pause in faults.iter().filter(|planned| planned.fault.kind() == "pause") {
            let is_of_round =
                |other: &&PlannedFault| other.group == pause.group && other.fault.kind() == "packet";
            let packets: Vec<&PlannedFault> = faults.iter().filter(is_of_round).collect();
            let [slow, reset, late] = packets[..] else {
                panic!("{packets:?}")
            };
            assert!(slow.start_ms < reset.start_ms && reset.start_ms < late.start_ms);
            let Fault::Packet {
                effect: PacketEffect::Late { apart_ms },
                ..
            } = late.fault
            else {
                panic!("{late:?}")
            };
            let silent_ms = late.start_ms + 2 * apart_ms;
            assert!(silent_ms < pause.start_ms && pause.start_ms < silent_ms + 40);
            assert!(slow.end_ms > late.start_ms, "no message is between them");
            assert!(pause.end_ms < late.end_ms && then_ms(pause) < then_ms(late));
            assert_eq!(then_ms(reset), then_ms(pause));
        }
    }

    #[test]
    fn late_messages_alone_follow_one_another() {
        for (interval, limit_s, count) in [
            (USUAL, 60, 9),
            (USUAL, 3, 1),
            (Interval::Fixed(Duration::from_secs(4)), 60, 6),
        ] {
            let faults = late_faults("packet:late", true, interval, limit_s);
            assert_eq!(faults.last().unwrap().group, Some(count), "{interval}");
            let has_pause = faults.iter().any(|planned| planned.fault.kind() == "pause");
            assert!(has_pause || count == 1, "{interval}");
        }
    }
}
