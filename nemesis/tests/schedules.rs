//! A seed determines its schedule, and a stored schedule is read as it was generated. Another version of the
//! harness may generate other faults from the same seed.

use nemesis::{FailoverTime, Interval, Request, Schedule};
use std::time::Duration;

const TIME_LIMIT: Duration = Duration::from_secs(16);

/// The value of `--nemesis`, the number of nodes, and the failover time in milliseconds of a system with a primary.
const REQUESTS: [(&str, usize, Option<u64>); 15] = [
    ("all", 5, None),
    ("client-pause,client-kill", 3, None),
    ("clock", 5, None),
    ("disk:read-error+flip-bits+stale-blocks", 3, None),
    ("disk", 5, None),
    ("kill", 5, None),
    ("member", 5, None),
    ("packet:corrupt-past-checksum", 3, None),
    ("packet", 5, None),
    ("partition", 5, None),
    ("pause", 3, None),
    ("kill,disk:slow", 5, None),
    ("partition:steady,kill:majority+steady", 5, None),
    ("terminate:one+majority", 3, None),
    ("partition,kill,pause,packet", 5, Some(2000)),
];

#[test]
fn a_seed_determines_the_schedule_and_its_file_preserves_it() {
    for (nemesis, nodes, failover_ms) in REQUESTS {
        let nodes: Vec<String> = (1..=nodes).map(|number| format!("n{number}")).collect();
        let generate = |seed| {
            let schedule = Schedule::generate(&Request {
                packages: &nemesis::parse(nemesis).unwrap(),
                versions: &[],
                nodes: &nodes,
                interval: Interval::Mean(Duration::from_millis(500)),
                time_limit: TIME_LIMIT,
                seed,
                outage: None,
                failover: failover_ms.map(|ms| FailoverTime::Declared(Duration::from_millis(ms))),
            });
            schedule.unwrap()
        };
        let schedule = generate(1);
        assert_eq!(generate(1), schedule, "{nemesis}");
        assert_ne!(generate(2).faults, schedule.faults, "{nemesis}");
        let stored =
            serde_json::json!({"schema": nemesis::schedule::SCHEMA, "seed": 1, "faults": schedule.faults});
        let read = Schedule::from_json(&stored.to_string(), &nodes, TIME_LIMIT).unwrap();
        assert_eq!(read, schedule, "{nemesis}");
    }
}
