//! Late messages: the primary is unreachable while the other nodes elect a successor. When it returns, it
//! receives messages from before the election, such as responses to requests that it has forgotten.
//!
//! ```text
//! half of its inbound links slow |-- hold their messages -----------------|> one link after another
//! its outbound links               |-- hold their messages ---------------|>
//! its other inbound links   slow     |-- hold their messages -------------|>
//! clients of the primary     reset |------------------|  read stale data?
//! the primary                         |-- paused -----|
//! the others                              elect |- work -------------------
//! ```
//!
//! The primary's inbound links are slow, so that some responses are in flight whenever a link starts holding
//! messages. The steps are far enough apart for a response to arrive. So the primary completes some requests
//! from other nodes, which never learn the result and retry.
//!
//! By then the primary has no pending client requests, because it would serve those first when it returns. In
//! some rounds, the primary is not paused and its clients stay connected. That is the case in all rounds if
//! the `--nemesis` list names neither pauses nor late messages.
//!
//! The faults of a round form a group. They end when the new primary has led for a while, so the election
//! determines the length of a round. Read next: `executor/late.rs` for the delivery order.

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

/// The delay on the primary's inbound links before they start holding messages.
const DELAY_MS: (f64, f64) = (15.0, 80.0);
/// How long those links are slow while clients still use the primary.
const SLOW_MS: (f64, f64) = (50.0, 250.0);
/// How much longer than the link delay each blocking step lasts, so that a response in flight at one step
/// arrives before the next.
const BEYOND_DELAY_MS: (f64, f64) = (5.0, 40.0);
/// The time from the last blocking step until the primary is paused.
const PAUSED_AFTER_MS: (f64, f64) = (5.0, 30.0);
/// How long the new primary works before the old primary resumes.
const NEW_PRIMARY_MS: (f64, f64) = (200.0, 1_500.0);
/// How long clients use the old primary before it receives the held messages. The primary needs time to wake
/// up, and the clients need time to notice. But the primary soon steps down, because no peer responds to it.
const OLD_PRIMARY_MS: (f64, f64) = (120.0, 400.0);
/// The maximum time that a round needs in addition to the election.
const ROUND_OVERHEAD_MS: u64 = 1_500;

/// The probability that a round pauses the primary, if pauses are requested.
const PAUSED: f64 = 0.85;
/// The default length of an election, if the request has no failover time.
const ELECTION_MS: u64 = 4_000;

/// Whether the request includes late messages: by name, or through the default packet faults of a system with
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

/// The length of a round, given the maximum duration of the election.
pub fn round_ms(election_ms: u64) -> u64 {
    election_ms * 9 / 10 + ROUND_OVERHEAD_MS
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
    // No phases are reserved for late messages, so the rounds simply follow each other.
    let milliseconds = |time: Duration| time.as_millis() as u64;
    let limit_ms = milliseconds(request.time_limit);
    let election_ms = request
        .failover
        .map_or(ELECTION_MS, |failover| milliseconds(failover.time()));
    let interval_ms = milliseconds(request.interval.mean());
    let duration_ms = round_ms(election_ms);
    let first_ms = interval_ms.min(limit_ms / 4);
    let starts = (first_ms..limit_ms).step_by((duration_ms + interval_ms) as usize);
    let rounds = starts.map(|start_ms| (start_ms, start_ms + duration_ms));
    // Always keep the first round, even if the end of a short run cuts it off.
    rounds
        .take_while(|(start_ms, end_ms)| *start_ms == first_ms || *end_ms <= limit_ms)
        .collect()
}

/// The faults of one round. Their end times are upper bounds, reached only if the election takes too long.
fn round(start_ms: u64, end_ms: u64, pauses: bool, rng: &mut ChaCha8Rng) -> Vec<PlannedFault> {
    let away_ms = (end_ms - start_ms).saturating_sub(ROUND_OVERHEAD_MS);
    let delay_ms = log_uniform(rng, DELAY_MS);
    let reset_ms = start_ms + log_uniform(rng, SLOW_MS);
    // Leave the primary time to respond to its pending requests.
    let kept_ms = reset_ms + 2 * delay_ms + 20;
    let (new_primary_ms, old_primary_ms) =
        (log_uniform(rng, NEW_PRIMARY_MS), log_uniform(rng, OLD_PRIMARY_MS));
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
            // Packets that are still delayed when this fault ends are held too.
            ..PlannedFault::new(start_ms, paused_ms, on_links(vec![to_primary.clone()], slow))
        },
        PlannedFault {
            about: "they arrive when another node leads".to_owned(),
            until: until(new_primary_ms + old_primary_ms),
            ..PlannedFault::new(
                kept_ms,
                back_ms + old_primary_ms,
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
            until: until(new_primary_ms),
            ..PlannedFault::new(reset_ms, back_ms, on_links(vec![link(CLIENT, PRIMARY)], reset))
        });
        let nodes = vec![PRIMARY.to_owned()];
        faults.push(PlannedFault {
            about: "the others elect another primary".to_owned(),
            until: until(new_primary_ms),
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
            outage: None,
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
    fn messages_are_held_from_before_the_pause_until_after_it() {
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
