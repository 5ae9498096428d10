//! The operations that check a workload: each of its functions, in an order that exposes mistakes. The
//! expected results are not listed here; see `oracle`.

use crate::plan::workload::Kind;
use checker::{Capability, Model};
use serde_json::{Value, json};

/// Distance between the keys that belong to one object, for transactions whose steps have keys. A
/// script numbers them from 0.
pub const KEY_DISTANCE: u64 = 500_000;

/// Distance between the values of two uses of the same object.
const VALUE_DISTANCE: u64 = 1_000;

pub fn is_lock(model: Model) -> bool {
    model.has(Capability::Lock)
}

/// One operation.
#[derive(Clone, Debug, PartialEq)]
pub struct DoctorStep {
    /// The function.
    pub f: &'static str,
    pub argument: Value,
    /// The circumstances, for the report: "before the first write". Often empty.
    pub when: &'static str,
}

impl DoctorStep {
    /// The same step for another node, with different numbers, because each element is added only once.
    pub fn for_node(&self, node: usize) -> DoctorStep {
        let argument = match self.argument.as_u64() {
            Some(number) => Value::from(number + node as u64),
            None => self.argument.clone(),
        };
        DoctorStep {
            argument,
            ..self.clone()
        }
    }

    /// The same step for a system without keys, whose object has been used `uses` times before. The numbers
    /// differ from earlier uses, and `when` is dropped because the object is no longer in that state.
    pub fn for_used_object(&self, model: Model, uses: u64) -> DoctorStep {
        let mut argument = self.argument.clone();
        let numbers: Vec<&mut Value> = match (model, &mut argument) {
            _ if uses == 0 || is_lock(model) => return self.clone(),
            (Model::Counter, _) => Vec::new(),
            (Model::MultiRegister, Value::Array(steps)) => {
                steps.iter_mut().map(|step| &mut step[2]).collect()
            }
            (_, Value::Array(values)) => values.iter_mut().collect(),
            (_, value) => vec![value],
        };
        for value in numbers {
            if let Some(number) = value.as_u64() {
                *value = json!(number + uses * VALUE_DISTANCE);
            }
        }
        call(self.f, argument)
    }

    /// The same step with the keys of `object`. Objects share no keys.
    pub fn for_object(&self, object: u64) -> DoctorStep {
        let mut own = self.clone();
        for part in own.argument.as_array_mut().into_iter().flatten() {
            if let Some(key) = part.get(1).and_then(Value::as_u64) {
                part[1] = json!(object + key * KEY_DISTANCE);
            }
        }
        own
    }
}

/// The operations for one workload.
#[derive(Clone, Debug)]
pub struct Script {
    pub steps: Vec<DoctorStep>,
    /// Steps that follow on the same object, through every other node.
    pub other_nodes: Vec<DoctorStep>,
    /// Changes an unused object.
    pub update: DoctorStep,
    /// Shows whether the object still has the update.
    pub verify: DoctorStep,
    /// Whether the workload has a single object instead of one for each key.
    pub has_single_object: bool,
}

fn step(f: &'static str, argument: Value, when: &'static str) -> DoctorStep {
    DoctorStep { f, argument, when }
}

fn call(f: &'static str, argument: Value) -> DoctorStep {
    step(f, argument, "")
}

fn no_argument(f: &'static str, when: &'static str) -> DoctorStep {
    step(f, Value::Null, when)
}

impl Script {
    /// The script for decrees whose decision only a proposal reliably returns. Reads, if there are any, may
    /// lag.
    pub fn of_proposals(has_read: bool) -> Script {
        let mut steps = vec![
            call("propose", json!(1)),
            step("propose", json!(2), "after the decision"),
        ];
        steps.extend(has_read.then(|| no_argument("read", "")));
        Script {
            steps,
            other_nodes: vec![call("propose", json!(3))],
            update: call("propose", json!(1)),
            verify: call("propose", json!(100)),
            has_single_object: false,
        }
    }

    /// The script for a log service without a read.
    pub fn of_writes() -> Script {
        Script {
            steps: vec![call("write", json!(1)), call("write", json!(2))],
            other_nodes: vec![call("write", json!(3))],
            update: call("write", json!(1)),
            verify: call("write", json!(100)),
            has_single_object: false,
        }
    }

    /// The script for a workload, with the optional functions that the system `supports`.
    pub fn new(kind: &Kind, supports: &dyn Fn(&str) -> bool) -> Script {
        let has = |f: &str| kind.functions.contains(&f) || (kind.optional.contains(&f) && supports(f));
        match kind.model {
            Model::Decree => with_reads(
                vec![
                    no_argument("read", "before anything was proposed"),
                    call("propose", json!(1)),
                    step("propose", json!(2), "after the decision"),
                ],
                call("propose", json!(1)),
            ),
            Model::CasRegister => {
                let mut steps = vec![
                    no_argument("read", "before the first write"),
                    call("write", json!(1)),
                    no_argument("read", ""),
                    call("write", json!(2)),
                ];
                if has("cas") {
                    steps.push(call("cas", json!([2, 3])));
                    steps.push(step("cas", json!([1, 4]), "with a wrong old value"));
                }
                with_reads(steps, call("write", json!(1)))
            }
            Model::MultiRegister => transactions("read", "write", ["a", "b"].map(Value::from)),
            Model::ListAppend => transactions("r", "append", [0, 1].map(Value::from)),
            Model::RwRegister => transactions("r", "w", [0, 1].map(Value::from)),
            Model::Bank => bank(),
            Model::Set => {
                let mut steps = vec![
                    no_argument("read", "before anything was added"),
                    call("add", json!(1)),
                    call("add", json!(2)),
                ];
                if has("contains") {
                    steps.push(call("contains", json!(2)));
                    steps.push(step("contains", json!(3), "which was never added"));
                }
                if has("remove") {
                    steps.push(call("remove", json!(2)));
                }
                with_reads(steps, call("add", json!(1)))
            }
            Model::Append => with_reads(
                vec![
                    no_argument("read", "before anything was appended"),
                    call("append", json!(1)),
                    call("append", json!(2)),
                ],
                call("append", json!(1)),
            ),
            Model::Counter => with_reads(
                vec![
                    no_argument("read", "before anything was added"),
                    call("add", json!(1)),
                    call("add", json!(1)),
                ],
                call("add", json!(1)),
            ),
            Model::Watch => {
                let mut steps = vec![
                    no_argument("read", "before the first write"),
                    call("write", json!(1)),
                    no_argument("read", ""),
                    call("write", json!(2)),
                ];
                if has("delete") {
                    steps.push(no_argument("read", ""));
                    steps.push(no_argument("delete", ""));
                }
                with_reads(steps, call("write", json!(1)))
            }
            Model::OwnedMutex | Model::FencedLock => lock(),
            Model::UniqueIds => unique_ids(),
            // The only other workloads are queues; a test checks the functions.
            _ => queue(),
        }
    }
}

/// A script for objects whose whole state can be read.
fn with_reads(mut steps: Vec<DoctorStep>, update: DoctorStep) -> Script {
    let read = no_argument("read", "");
    steps.push(read.clone());
    Script {
        steps,
        other_nodes: vec![read.clone()],
        update,
        verify: read,
        has_single_object: false,
    }
}

/// A script of transactions on two keys. `read` and `write` are the names of their steps.
fn transactions(read: &str, write: &str, [a, b]: [Value; 2]) -> Script {
    let half = json!([[read, a, null], [write, b, 3]]);
    let (read, write) = (
        json!([[read, a, null], [read, b, null]]),
        json!([[write, a, 1], [write, b, 2]]),
    );
    Script {
        steps: vec![
            step("txn", read.clone(), "before the first write"),
            call("txn", write.clone()),
            call("txn", half),
            call("txn", read.clone()),
        ],
        other_nodes: vec![call("txn", read.clone())],
        update: call("txn", write),
        verify: call("txn", read),
        has_single_object: false,
    }
}

fn bank() -> Script {
    let read = no_argument("read", "");
    let transfer = call("transfer", json!({"from": 1, "to": 2, "amount": 1}));
    Script {
        steps: vec![read.clone(), transfer.clone(), read.clone()],
        other_nodes: vec![read.clone()],
        update: transfer,
        verify: read,
        has_single_object: true,
    }
}

fn lock() -> Script {
    Script {
        steps: vec![
            call("acquire", json!("first")),
            step("acquire", json!("second"), "while another holds it"),
            step("release", json!("second"), "without holding it"),
            call("release", json!("first")),
        ],
        other_nodes: vec![call("acquire", json!("other")), call("release", json!("other"))],
        update: call("acquire", json!("owner")),
        verify: call("release", json!("owner")),
        has_single_object: false,
    }
}

fn unique_ids() -> Script {
    let generate = no_argument("generate", "");
    Script {
        steps: vec![generate.clone(), no_argument("generate", "again")],
        other_nodes: vec![generate.clone()],
        update: generate.clone(),
        verify: generate,
        has_single_object: true,
    }
}

fn queue() -> Script {
    Script {
        steps: vec![
            no_argument("dequeue", "while it is empty"),
            call("enqueue", json!(1)),
            call("enqueue", json!(2)),
            no_argument("dequeue", ""),
            no_argument("dequeue", ""),
            no_argument("dequeue", "when it is empty again"),
        ],
        other_nodes: vec![call("enqueue", json!(3)), no_argument("dequeue", "")],
        update: call("enqueue", json!(1)),
        verify: no_argument("dequeue", ""),
        has_single_object: false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::workload::ALL;
    use std::collections::BTreeSet;

    #[test]
    fn a_script_calls_every_function_of_its_workload_and_no_other() {
        for kind in &ALL {
            let script = Script::new(kind, &|_| true);
            let called: BTreeSet<&str> = script.steps.iter().map(|step| step.f).collect();
            let mut functions: BTreeSet<&str> = kind.functions.iter().chain(kind.optional).copied().collect();
            if kind.name == "watch" {
                // These functions span several keys, but the doctor treats each key as a separate register.
                functions.retain(|f| !["txn", "compact"].contains(f));
            }
            assert_eq!(called, functions, "{}", kind.name);
            let is_queue = script.steps.iter().any(|step| step.f == "dequeue");
            assert_eq!(is_queue, kind.name == "queue", "{}", kind.name);
            let mut others = script.other_nodes.iter().chain([&script.update, &script.verify]);
            assert!(others.all(|step| functions.contains(step.f)), "{}", kind.name);
        }
    }

    #[test]
    fn objects_share_no_keys_of_transactions() {
        let argument = |workload: &str, object| {
            let script = Script::new(Kind::find(workload).unwrap(), &|_| true);
            script.update.for_object(object).argument
        };
        assert_eq!(
            argument("txn", 7),
            json!([["append", 7, 1], ["append", 500_007, 2]])
        );
        assert_eq!(
            argument("multi-key", 7),
            json!([["write", "a", 1], ["write", "b", 2]])
        );
    }

    #[test]
    fn a_used_object_gets_new_values_except_for_counters_and_locks() {
        for (workload, step, argument) in [
            ("decree", 1, json!(2_001)),
            ("cas-register", 4, json!([2_002, 2_003])),
            (
                "multi-key",
                2,
                json!([["read", "a", null], ["write", "b", 2_003]]),
            ),
            ("counter", 1, json!(1)),
            ("lock", 0, json!("first")),
        ] {
            let kind = Kind::find(workload).unwrap();
            let steps = Script::new(kind, &|_| true).steps;
            assert_eq!(steps[step].for_used_object(kind.model, 0), steps[step]);
            assert_eq!(steps[step].for_used_object(kind.model, 2).argument, argument);
            assert_eq!(steps[0].for_used_object(kind.model, 2).when, "");
        }
    }

    #[test]
    fn unsupported_functions_are_not_called() {
        let set = Kind::find("set").unwrap();
        let script = Script::new(set, &|f| f != "remove");
        assert!(script.steps.iter().all(|step| step.f != "remove"));
        assert!(script.steps.iter().any(|step| step.f == "contains"));
    }
}
