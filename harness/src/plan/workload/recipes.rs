//! Functions, arguments, probes and final operations of each [`Mixed`](super::mixed::Mixed) workload.
//!
//! Every value is proposed or written once, and every element is added once, so a result identifies the
//! operation that it comes from.

use super::mixed::Recipe;
use super::{Argument, FinalOps, PlannedOperation, Repeat, read};
use rand::RngExt;
use rand_chacha::ChaCha8Rng;
use serde_json::json;

pub fn decree() -> Recipe {
    Recipe {
        draw: |rng, number| {
            if rng.random_bool(0.5) {
                ("propose", unique_value(number))
            } else {
                ("read", Argument::NONE)
            }
        },
        ..reads()
    }
}

pub fn register() -> Recipe {
    Recipe {
        draw: |rng, number| match rng.random_range(0..4) {
            0 | 1 => ("read", Argument::NONE),
            _ => ("write", unique_value(number)),
        },
        ..reads()
    }
}

/// Writes, reads, and compare-and-set of the value that a client last saw.
pub fn cas_register() -> Recipe {
    Recipe {
        draw: |rng, number| match rng.random_range(0..4) {
            0 | 1 => ("read", Argument::NONE),
            2 => ("cas", Argument::Replace(json!(number + 1))),
            _ => ("write", unique_value(number)),
        },
        ..reads()
    }
}

/// Appends to a list, and reads of the whole list.
pub fn append() -> Recipe {
    Recipe {
        draw: |rng, number| {
            if rng.random_bool(0.5) {
                ("append", unique_value(number))
            } else {
                ("read", Argument::NONE)
            }
        },
        ..reads()
    }
}

/// Enqueues and dequeues. Each queue is emptied at the end, which reveals lost elements.
pub fn queue() -> Recipe {
    Recipe {
        // Slightly more enqueues than dequeues, so that queues are rarely empty.
        draw: |rng, number| {
            if rng.random_bool(0.55) {
                ("enqueue", unique_value(number))
            } else {
                ("dequeue", Argument::NONE)
            }
        },
        single_key: false,
        // A dequeue with an unknown outcome may have taken any element, so probes use an empty
        // queue.
        probe: ("dequeue", Argument::NONE),
        probes_unused_key: true,
        final_ops: |key| final_ops(key, "dequeue", Argument::NONE, Repeat::UntilEmpty),
    }
}

/// Increments by one, and reads.
pub fn counter() -> Recipe {
    Recipe {
        draw: |rng, _| {
            if rng.random_bool(0.5) {
                ("add", Argument::Fixed(json!(1)))
            } else {
                ("read", Argument::NONE)
            }
        },
        ..reads()
    }
}

/// Acquire operations. A client that holds a lock turns its next acquire into a release.
pub fn lock() -> Recipe {
    Recipe {
        draw: |_, _| ("acquire", Argument::Owner),
        single_key: false,
        // A lock in use may be held, and a node would then correctly refuse the probe.
        probe: ("acquire", Argument::Owner),
        probes_unused_key: true,
        final_ops: |key| final_ops(key, "acquire", Argument::Owner, Repeat::Once),
    }
}

/// Jobs that each add one under a lock, and reads of the counter.
pub fn jobs() -> Recipe {
    Recipe {
        draw: |rng, _| {
            if rng.random_bool(0.8) {
                ("add", Argument::Fixed(json!(1)))
            } else {
                ("read", Argument::NONE)
            }
        },
        // A read does not contact a node, so it cannot serve as a probe.
        probe: ("add", Argument::Fixed(json!(1))),
        probes_unused_key: true,
        ..reads()
    }
}

/// Ids from one generator.
pub fn unique_ids() -> Recipe {
    Recipe {
        draw: |_, _| ("generate", Argument::NONE),
        single_key: true,
        probe: ("generate", Argument::NONE),
        probes_unused_key: false,
        final_ops: |key| final_ops(key, "generate", Argument::NONE, Repeat::Never),
    }
}

/// The base recipe for objects that a read returns as a whole.
fn reads() -> Recipe {
    Recipe {
        draw: |_: &mut ChaCha8Rng, _| ("read", Argument::NONE),
        single_key: false,
        probe: ("read", Argument::NONE),
        probes_unused_key: false,
        final_ops: |key| FinalOps::once(read(key)),
    }
}

fn unique_value(number: u64) -> Argument {
    Argument::Fixed(json!(number + 1))
}

fn final_ops(key: u64, f: &'static str, argument: Argument, repeat: Repeat) -> FinalOps {
    FinalOps {
        operation: PlannedOperation::new(key, f, argument),
        repeat,
    }
}

#[cfg(test)]
mod tests {
    use super::super::{Kind, Repeat};
    use std::collections::{BTreeMap, BTreeSet};

    #[test]
    fn every_function_occurs_and_every_value_is_used_once() {
        for kind in &super::super::ALL {
            let workload = kind.make(3, 12, 8, &|_| true);
            let mut seen: BTreeMap<&str, u32> = BTreeMap::new();
            let mut values = BTreeSet::new();
            for number in 0..10_000 {
                let operation = workload.operation(number);
                assert!(
                    workload.keys(number + 1).contains(&operation.key),
                    "{}",
                    kind.name
                );
                *seen.entry(operation.f).or_default() += 1;
                if ["append", "enqueue", "write", "cas", "propose"].contains(&operation.f)
                    || operation.f == "add" && kind.name == "set"
                {
                    assert!(
                        values.insert(format!("{:?}", operation.argument)),
                        "{}",
                        kind.name
                    );
                }
            }
            let names: BTreeSet<&str> = seen.keys().copied().collect();
            let functions: BTreeSet<&str> = kind.functions.iter().chain(kind.optional).copied().collect();
            // Clients turn an acquire into a release if they hold the lock.
            let planned: BTreeSet<&str> = functions.into_iter().filter(|f| *f != "release").collect();
            assert_eq!(names, planned, "{}", kind.name);
            // A compaction is rare, as in practice.
            let least = |f: &str| if f == "compact" { 20 } else { 100 };
            assert!(seen.iter().all(|(f, count)| *count > least(f)), "{seen:?}");
        }
    }

    #[test]
    fn the_functions_of_a_register_are_about_equally_frequent() {
        for (name, functions) in [("register", 2), ("cas-register", 3)] {
            let workload = Kind::find(name).unwrap().make(3, 20, 6, &|_| true);
            let mut seen: BTreeMap<&str, u32> = BTreeMap::new();
            let mut values = BTreeSet::new();
            for number in 0..10_000 {
                let operation = workload.operation(number);
                *seen.entry(operation.f).or_default() += 1;
                if operation.f != "read" {
                    assert!(values.insert(format!("{:?}", operation.argument)));
                }
            }
            assert_eq!(seen.len(), functions, "{seen:?}");
            assert!(seen.values().all(|count| *count > 2_000), "{seen:?}");
        }
    }

    #[test]
    fn functions_that_the_system_lacks_are_not_used() {
        let workload = Kind::find("set").unwrap().make(3, 12, 8, &|f| f != "remove");
        assert!((0..5_000).all(|number| workload.operation(number).f != "remove"));
    }

    #[test]
    fn a_queue_is_emptied_at_the_end_and_not_probed() {
        let workload = Kind::find("queue").unwrap().make(3, 12, 8, &|_| true);
        let last = workload.final_ops(7);
        assert_eq!((last.operation.f, last.operation.key), ("dequeue", 7));
        assert_eq!(last.repeat, Repeat::UntilEmpty);
        assert!(!workload.keys(5_000).contains(&workload.probe(5_000, 0).key));
        assert_ne!(workload.probe(5_000, 0).key, workload.probe(5_000, 1).key);
    }
}
