//! Scenarios: named fault schedules that reproduce a situation which tests one rule of a system.
//!
//! Each is an ordinary schedule or step file, `cluster/systems/SYSTEM/scenarios/NAME.json`, with an entry in this
//! file. The entry adds the metadata that a schedule lacks: the planted bugs that the scenario reveals, its
//! control, and the options for which it was written.

use std::path::Path;
use std::sync::LazyLock;

/// A named schedule.
#[derive(Clone, Debug)]
pub struct Scenario {
    /// The system that the scenario was written for.
    pub system: &'static str,
    /// The name, unique among all systems. The names of Paxos scenarios start with the number of a question
    /// in `docs/internals/paxos.md`.
    pub name: &'static str,
    /// The planted bugs that the scenario reveals; empty for systems other than Paxos.
    pub bugs: &'static [&'static str],
    /// The control scenario, which lacks only the cause of the violation and must find no violation.
    pub control: Option<&'static str>,
    /// The option defaults that the scenario changes, by option ID. Spaces separate the values of a repeated
    /// option.
    pub options: Vec<(&'static str, &'static str)>,
    /// The text of the schedule or step file.
    pub text: &'static str,
}

/// A scenario from the directory of its system, with its options.
macro_rules! scenario {
    ($system:literal, $name:expr, $options:expr) => {{
        let text = include_str!(concat!(
            "../../../../cluster/systems/",
            $system,
            "/scenarios/",
            $name,
            ".json"
        ));
        Scenario::new($system, $name, text).with_options($options)
    }};
}

/// A scenario of the built-in Paxos, with the planted bugs that it reveals.
macro_rules! paxos {
    ($name:literal: $($bug:literal)*) => {
        Scenario { bugs: &[$($bug),*], ..scenario!("paxos", $name, "") }
    };
}

/// A scenario and its control, `NAME-control`, which has the same options except for the overrides after
/// `control:`.
macro_rules! with_control {
    ($system:literal, $name:literal, $options:literal $(, control: $changed:literal)?) => {{
        let control = scenario!($system, concat!($name, "-control"), $options)$(.with_options($changed))?;
        vec![Scenario { control: Some(control.name), ..scenario!($system, $name, $options) }, control]
    }};
}

/// All scenarios, by system. The Paxos scenarios are in the order of the questions.
pub static ALL: LazyLock<Vec<Scenario>> = LazyLock::new(|| [paxos_scenarios(), other_scenarios()].concat());

fn paxos_scenarios() -> Vec<Scenario> {
    vec![
        paxos!("q1-missed": "decide-on-minority" "duplicate-answers-counted"),
        paxos!("q1-late": "decide-on-minority"),
        paxos!("q1-carried-on": "decide-on-minority"),
        paxos!("q1-two-ballots": "count-across-ballots"),
        paxos!("q2-contended": "skip-phase-1" "retry-under-new-value" "answer-own-value"),
        paxos!("q3-restarted-proposer": "ballot-without-node"),
        paxos!("q3-proposal-of-the-dead": "round-forgotten-on-restart"),
        paxos!("q4-one-has-a-value": "own-value-always" "own-value-unless-all"),
        paxos!("q5-old-proposer": "accept-below-promise" "promise-below-promise"),
        paxos!("q6-paused-proposer": "refusals-counted" "retry-keeps-promises"),
        paxos!("q7-newer-ballots": "value-of-lowest-ballot" "value-of-first-promise"),
        paxos!("q7-mixed-versions": "renamed-field"),
        paxos!("q8-several-ballots": "first-accepted-kept"),
        paxos!("q8-older-proposal": "accept-keeps-promise"),
        paxos!("q9-minority-killed": "forget-accepted-on-restart"),
        paxos!("q9-promise-and-restart": "forget-promise-on-restart"),
        paxos!("q9-power-in-a-checkpoint": "no-directory-sync" "answer-before-durable" "replace-not-atomically"),
        paxos!("q10-minority-down": "need-all-acceptors" "majority-of-the-living"),
        paxos!("q11-proposer-and-a-minority": "report-half-finished"),
        paxos!("l-first-accept": "learn-from-one-accept" "overwrite-learned" "tell-accepted-as-learned" "read-local-state"
            "undecided-on-minority" "late-read-joins"),
        paxos!("c-late-outcome": "overtaken-reported-failed" "timed-out-reported-failed"),
    ]
}

/// In a cluster of three, the primary and one other node are a majority. The rates are limited to the
/// throughput of each system and its client program.
#[rustfmt::skip]
fn other_scenarios() -> Vec<Scenario> {
    [
        with_control!("etcd", "etcd-20418", "node_count=3, rate=300"),
        // Most writes are the last to their key, so that no later write hides a lost one. The control is a
        // different etcd version.
        vec![scenario!("etcd", "etcd-13766", "node_count=3, workload=guarded, rate=400, ops_per_key=2, \
                                              time_limit=20")],
        // These watch bugs need no faults.
        with_control!("etcd", "etcd-18089", "node_count=3, workload=watch/compact, rate=300", control: "workload=watch"),
        with_control!("etcd", "etcd-15220", "node_count=3, workload=watch/progress, rate=300", control: "workload=watch"),
        with_control!("nats", "nats-7567", "node_count=3, rate=100, concurrency=2n"),
        // Many keys, so that the files have more than one block.
        with_control!("nats", "nats-7549", "node_count=3, rate=300, ops_per_key=4"),
        with_control!("nats", "nats-old-leader", "node_count=3, rate=300"),
        with_control!("nats", "nats-two-leaders",
            "node_count=3, rate=100, concurrency=2n, workload=cas-register, time_limit=16"),
        with_control!("zookeeper", "zookeeper-4643", "node_count=3, rate=300"),
        with_control!("zookeeper", "zookeeper-2354", "node_count=3, rate=300, time_limit=18, recovery_time=3"),
        with_control!("zookeeper", "zookeeper-empty-snapshot", "node_count=3, rate=50, time_limit=4, recovery_time=5"),
        with_control!("postgres", "postgres-lock-file",
            "node_count=1, rate=50, time_limit=20, recovery_time=1, set=damaged_lock_file=keep", control: "set=damaged_lock_file=remove"),
        with_control!("valkey-cluster", "valkey-empty-config",
            "node_count=3, rate=100, workload=append, time_limit=12, recovery_time=1, \
             set=appendfsync=always"),
        with_control!("valkey-cluster", "valkey-planned-failover",
            "rate=100, concurrency=5n, key_count=4, set=admin=failover cluster-node-timeout=15000",
            control: "set=cluster-node-timeout=15000"),
        with_control!("valkey-cluster", "valkey-unsynced-import",
            "node_count=3, rate=100, workload=append, time_limit=12, set=admin=migrate",
            control: "set=admin=migrate appendfsync=always"),
        with_control!("valkey-cluster", "valkey-late-takeover",
            "node_count=3, rate=100, workload=append, time_limit=20, set=admin=migrate"),
        with_control!("valkey-cluster", "valkey-migration-reads",
            "node_count=3, rate=200, workload=append, time_limit=5, key_count=24, set=admin=migrate"),
        with_control!("tarantool", "tarantool-5229", "rate=100, time_limit=8, workload=register/plain",
            control: "workload=register"),
        with_control!("tarantool", "tarantool-restart", "rate=100, time_limit=6, recovery_time=1"),
        with_control!("tarantool", "tarantool-5874", "rate=100, concurrency=2n, workload=txn, time_limit=18, recovery_time=1"),
        with_control!("seaweedfs", "seaweedfs-two-rings",
            "rate=100, concurrency=4n, client_timeout=1s, workload=decree/empty, time_limit=100"),
        with_control!("mosquitto", "mosquitto-twice", "rate=100, concurrency=2n, time_limit=7, set=max_inflight_messages=0"),
        with_control!("mosquitto", "mosquitto-2301", "rate=100, concurrency=2n, time_limit=6, workload=queue",
            control: "workload=queue/qos1"),
        with_control!("mosquitto", "mosquitto-failed-save", "rate=100, concurrency=2n, time_limit=7, workload=queue/qos1"),
        with_control!("patroni", "patroni-2689",
            "node_count=3, rate=50, concurrency=2n, workload=set, time_limit=31, set=synchronous_mode=true"),
        with_control!("mariadb", "mariadb-no-quorum",
            "node_count=3, rate=50, concurrency=2n, workload=append, time_limit=13, set=wsrep_sync_wait=7"),
        with_control!("mariadb", "mariadb-unsynced-copy",
            "node_count=3, rate=50, concurrency=2n, workload=append, time_limit=3, recovery_time=1, \
             set=wsrep_sync_wait=7"),
        with_control!("rabbitmq", "rabbitmq-feature-flags",
            "node_count=1, rate=50, concurrency=2n, key_count=1, ops_per_key=100000, time_limit=4"),
        with_control!("rabbitmq", "rabbitmq-empty-schema",
            "node_count=1, rate=50, concurrency=2n, key_count=1, ops_per_key=100000, time_limit=70"),
        with_control!("rabbitmq", "rabbitmq-young-queue",
            "node_count=1, rate=50, concurrency=2n, key_count=1, ops_per_key=100000, time_limit=4"),
        with_control!("rabbitmq", "rabbitmq-forgotten-queues",
            "node_count=3, rate=50, concurrency=2n, key_count=2, ops_per_key=20, time_limit=10, \
             recovery_time=30"),
        with_control!("rabbitmq", "rabbitmq-8114",
            "node_count=3, rate=50, concurrency=2n, key_count=1, ops_per_key=100000, time_limit=13"),
        with_control!("openraft", "openraft-lease",
            "rate=50, concurrency=2n, workload=register/lease, time_limit=36, \
             set=election_timeout_max_ms=4000"),
        with_control!("omnipaxos", "omnipaxos-snapshot", "rate=50, concurrency=2n, time_limit=6, set=snapshots=true",
            control: "set=snapshots=false"),
        with_control!("omnipaxos", "omnipaxos-outcast", "rate=50, concurrency=2n, time_limit=10, recovery_time=3"),
    ]
    .concat()
}

/// Scenarios of a system.
pub fn for_system(system: &str) -> impl Iterator<Item = &'static Scenario> {
    ALL.iter().filter(move |scenario| scenario.system == system)
}

/// The scenario of this name, of any system.
pub fn find(name: &str) -> Option<&'static Scenario> {
    ALL.iter().find(|scenario| scenario.name == name)
}

/// The value of `--schedule` as the name of a scenario, unless it is a file or looks like one.
pub fn name(schedule: &Path) -> Option<&str> {
    let is_name = |name: &&str| !schedule.exists() && !name.contains(['/', '.']);
    schedule.to_str().filter(is_name)
}

impl Scenario {
    fn new(system: &'static str, name: &'static str, text: &'static str) -> Scenario {
        Scenario {
            system,
            name,
            bugs: &[],
            control: None,
            options: Vec::new(),
            text,
        }
    }

    /// Sets options such as `rate=300, workload=set`.
    fn with_options(mut self, options: &'static str) -> Scenario {
        for option in options.split_terminator(", ") {
            let (id, value) = option.split_once('=').expect("every option has a value");
            self.options.retain(|(known, _)| *known != id);
            self.options.push((id, value));
        }
        self
    }

    /// Description of the scenario in one sentence.
    pub fn about(&self) -> String {
        let file: Option<serde_json::Value> = serde_json::from_str(self.text).ok();
        let about = file.as_ref().and_then(|file| file["about"].as_str());
        about.unwrap_or_default().to_owned()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use nemesis::Schedule;
    use serde_json::Value;
    use std::time::Duration;

    #[test]
    fn every_planted_bug_has_a_scenario_and_every_scenario_names_planted_bugs() {
        for bug in paxos::Bug::ALL {
            assert!(
                ALL.iter().any(|it| it.bugs.contains(&bug.name())),
                "{}",
                bug.name()
            );
        }
        let is_planted = |name: &&str| paxos::Bug::ALL.iter().any(|bug| bug.name() == *name);
        for scenario in ALL.iter() {
            assert!(scenario.bugs.iter().all(is_planted), "{}", scenario.name);
        }
    }

    #[test]
    fn every_scenario_is_a_valid_schedule_with_a_description_and_a_unique_name() {
        for (index, scenario) in ALL.iter().enumerate() {
            let name = scenario.name;
            let count = scenario.options.iter().find(|(id, _)| *id == "node_count");
            let count: usize =
                count.map_or_else(|| usual_nodes(scenario), |(_, count)| count.parse().unwrap());
            let nodes: Vec<String> = (1..=count).map(|number| format!("n{number}")).collect();
            if serde_json::from_str::<Value>(scenario.text).unwrap()["steps"].is_array() {
                let checked = steps::StepFile::from_json(scenario.text).and_then(|it| it.check_nodes(&nodes));
                assert_eq!(checked, Ok(()), "{name}");
            } else {
                let schedule = Schedule::from_json(scenario.text, &nodes, Duration::from_secs(10))
                    .unwrap_or_else(|error| panic!("{name}: {error}"));
                let needs_none = name == "q2-contended" || is_about_watches(scenario);
                assert_eq!(schedule.faults.is_empty(), needs_none, "{name}");
            }
            assert!(scenario.about().ends_with('.'), "{name}");
            assert!(ALL[..index].iter().all(|other| other.name != name), "{name}");
            assert!(crate::plan::systems::find(scenario.system).is_ok(), "{name}");
        }
    }

    #[test]
    fn every_scenario_of_paxos_belongs_to_the_question_of_its_bugs() {
        for scenario in for_system("paxos") {
            assert!(!scenario.bugs.is_empty(), "{}", scenario.name);
            for bug in scenario.bugs {
                let known = paxos::Bug::ALL.into_iter().find(|known| known.name() == *bug);
                let question = known.unwrap_or_else(|| panic!("{bug}")).question().to_lowercase();
                let scenario_question = scenario.name.split('-').next().unwrap();
                // Reads depend on the learners, and clients can get wrong responses in any scenario.
                let is_related = question == "c" || question == "r" && scenario_question == "l";
                assert!(
                    is_related || question == scenario_question,
                    "{}: {bug}",
                    scenario.name
                );
            }
        }
    }

    fn usual_nodes(scenario: &Scenario) -> usize {
        match crate::plan::systems::find(scenario.system)
            .unwrap()
            .default_nodes()
            .len()
        {
            0 => 5,
            count => count,
        }
    }

    fn is_about_watches(scenario: &Scenario) -> bool {
        let mut options = scenario.options.iter();
        options.any(|(id, value)| *id == "workload" && value.starts_with("watch"))
    }

    /// The faults of a scenario without their descriptions.
    fn faults(scenario: &Scenario) -> Vec<Value> {
        let file: Value = serde_json::from_str(scenario.text).unwrap();
        let mut faults = file["faults"].as_array().unwrap().clone();
        for fault in &mut faults {
            fault["about"] = Value::Null;
        }
        faults
    }

    #[test]
    fn a_control_differs_in_a_single_fault_or_a_single_option() {
        fn differences<T: PartialEq>(one: &[T], other: &[T]) -> usize {
            let missing = |all: &[T], some: &[T]| all.iter().filter(|item| !some.contains(item)).count();
            missing(one, other).max(missing(other, one))
        }
        for scenario in ALL.iter() {
            let Some(control) = scenario.control else { continue };
            let control = find(control).unwrap();
            assert_eq!(control.system, scenario.system);
            let of_faults = differences(&faults(scenario), &faults(control));
            let of_options = differences(&scenario.options, &control.options);
            assert_eq!(of_faults + of_options, 1, "{}", scenario.name);
        }
    }
}
