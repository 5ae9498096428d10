//! A system's guarantees for its queues and locks.

use crate::VALID;
use descriptor::{DeliveryOrder, Milliseconds, Operations, Redelivery, System, WorkloadPromises};
use protocols::CompletionKind;
use serde_json::json;
use std::time::Duration;

const BROKER: &str = r#"
[workload.queue]
redelivery = "announced"
order = "none"
redelivery_ms = 30000

[workload.queue.dequeue]
method = "POST"
url = "http://{ip}/queues/{key}"
answers = [{ status = 200, outcome = "ok", value = "/message", redelivered = "/again" }]

[workload."queue/strict"]
redelivery = "never"

[workload.lock]
client = ["locker"]
lease_ms = 3000

[workload.set]
client = ["setter"]
functions = ["contains"]
"#;

fn parse(text: &str) -> Result<System, String> {
    System::parse(&format!("{VALID}{text}"), "kv.toml").map_err(|error| error.to_string())
}

#[test]
fn a_variant_inherits_the_promises_that_it_does_not_state() {
    let system = parse(BROKER).unwrap();
    let queue = WorkloadPromises {
        redelivery: Some(Redelivery::Announced),
        order: Some(DeliveryOrder::Unordered),
        redelivered_within: Some(Milliseconds(Duration::from_secs(30))),
        ..WorkloadPromises::default()
    };
    assert_eq!(system.promises("queue"), queue);
    let strict = WorkloadPromises {
        redelivery: Some(Redelivery::Never),
        ..queue
    };
    assert_eq!(system.promises("queue/strict"), strict);
    assert_eq!(system.promises("register"), WorkloadPromises::default());
    let lease = Some(Milliseconds(Duration::from_secs(3)));
    assert_eq!(system.promises("lock/wait").lease, lease);
}

#[test]
fn a_response_can_mark_a_redelivery() {
    let system = parse(BROKER).unwrap();
    let Some(Operations::Http(operations)) = system.operations("queue").unwrap() else {
        panic!("it uses HTTP");
    };
    let judge = |body: &str| operations["dequeue"].judge(200, body.as_bytes());
    let again = judge(r#"{"message": 7, "again": true}"#);
    assert_eq!((again.kind, again.value), (CompletionKind::Ok, Some(json!(7))));
    assert!(again.redelivered);
    assert!(!judge(r#"{"message": 7, "again": false}"#).redelivered);
    assert!(!judge(r#"{"message": 7}"#).redelivered);
}

#[test]
fn a_client_program_has_the_optional_functions_that_are_listed() {
    let system = parse(BROKER).unwrap();
    let set = system.operations("set").unwrap().unwrap();
    assert!(set.has_optional("contains") && !set.has_optional("remove"));
    assert!(set.has("add"));
    let refused = parse("[workload.queue]\nfunctions = [\"remove\"]\n").unwrap_err();
    assert!(
        refused.contains("optional functions of a `client` program"),
        "{refused}"
    );
    let refused = parse("[workload.queue]\nat_most_once = true\nredelivery = \"always\"\n").unwrap_err();
    assert!(refused.contains("contradict each other"), "{refused}");
    let refused = parse("[workload.lock]\nlease_ms = -1\n").unwrap_err();
    assert!(
        refused.contains("-1 is not from 0 to 3600000 milliseconds"),
        "{refused}"
    );
}
