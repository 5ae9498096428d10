//! A case: the parts of a run that shrinking changes, namely its faults and its load.

use super::sentence::{duration, needs};
use history::text::{count, counted};
use nemesis::schedule::SCHEMA;
use nemesis::{PlannedFault, Schedule};
use std::time::Duration;

/// The faults and the load of a run. All other options come from the original run.
#[derive(Clone, Debug, PartialEq)]
pub struct Case {
    /// The faults, in order of their start. They keep their ids, on which some effects depend.
    pub faults: Vec<PlannedFault>,
    pub nodes: Vec<String>,
    /// Length of the main phase.
    pub time_limit_ms: u64,
    pub clients: u32,
    /// Mean operations per second over all clients; 0 for no limit.
    pub rate: f64,
    /// Number of objects in use at the same time.
    pub key_count: u32,
    pub workload: String,
}

impl Case {
    /// The faults as a human-readable schedule file, one fault per line.
    pub fn schedule_file(&self, seed: u64) -> String {
        let line = |planned: &PlannedFault| serde_json::to_string(planned).expect("a fault is plain JSON");
        let faults: Vec<String> = self.faults.iter().map(line).collect();
        format!(
            "{{\n  \"schema\": \"{SCHEMA}\",\n  \"about\": {},\n  \"seed\": {seed},\n  \"faults\": [\n    {}\n  ]\n}}\n",
            serde_json::Value::from(needs(&self.faults)),
            faults.join(",\n    ")
        )
    }

    /// Whether a run with these nodes accepts the schedule. A trigger, for example, may wait for a
    /// node that was removed.
    pub fn is_valid(&self) -> bool {
        let time_limit = Duration::from_millis(self.time_limit_ms);
        !self.nodes.is_empty() && Schedule::from_json(&self.schedule_file(0), &self.nodes, time_limit).is_ok()
    }

    /// `2 faults, 3 nodes, 4 clients, 1 object, 625 operations/s, 2.4 s`
    pub fn summary(&self) -> String {
        let rate = match self.rate {
            0.0 => "no rate limit".to_owned(),
            rate => format!("{} operations/s", count(rate.round() as u64)),
        };
        [
            counted(self.faults.len(), "fault"),
            counted(self.nodes.len(), "node"),
            counted(self.clients as usize, "client"),
            counted(self.key_count as usize, "object"),
            rate,
            duration(self.time_limit_ms),
        ]
        .join(", ")
    }
}

#[cfg(test)]
pub mod tests {
    use super::*;

    /// A case with these faults, as in a schedule file, and the default load on five nodes.
    pub fn case(faults: &str) -> Case {
        let nodes: Vec<String> = (1..=5).map(|number| format!("n{number}")).collect();
        let text = format!(r#"{{"faults": [{faults}]}}"#);
        let schedule = Schedule::from_json(&text, &nodes, Duration::from_secs(10)).unwrap();
        Case {
            faults: schedule.faults,
            nodes,
            time_limit_ms: 10_000,
            clients: 60,
            rate: 5000.0,
            key_count: 8,
            workload: "register".to_owned(),
        }
    }

    #[test]
    fn a_case_is_valid_only_with_all_nodes_of_its_faults() {
        let mut case = case(r#"{"start_ms": 5, "end_ms": 9, "fault": {"kind": "kill", "nodes": ["n5"]}}"#);
        assert_eq!(
            case.summary(),
            "1 fault, 5 nodes, 60 clients, 8 objects, 5,000 operations/s, 10 s"
        );
        assert!(case.is_valid());
        let file = case.schedule_file(7);
        assert!(file.contains("\n  \"about\": \"n5 restarts\",\n"), "{file}");
        let schedule = Schedule::from_json(&file, &case.nodes, Duration::from_secs(1)).unwrap();
        assert_eq!((schedule.seed, schedule.faults), (7, case.faults.clone()));
        case.nodes.pop();
        assert!(!case.is_valid());
    }
}
