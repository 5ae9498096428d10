//! Debian's RabbitMQ through its built-in descriptor and client program: without faults, quorum queues lose
//! no confirmed message.

use crate::place::{Place, nothing_is_wrong};
use test_support::{NAMESPACES, RABBITMQ, require};

#[test]
#[ignore = "needs namespaces, RabbitMQ"]
fn quorum_queues_of_rabbitmq_deliver_what_they_confirmed() {
    require(&[NAMESPACES, RABBITMQ]);
    let place = Place::new();
    // Each queue is a new Raft group, so use few queues.
    let load = "--rate 50 --concurrency 3 --key-count 2 --ops-per-key 200 --client-timeout 5s";
    let what = format!(
        "test rabbitmq --node-count 3 --nemesis none --time-limit 4 --seed 31 {load} --progress none"
    );
    let (_, results) = place.tested(&what.split(' ').collect::<Vec<_>>());
    nothing_is_wrong(&results, &["enqueue", "dequeue"]);
    assert_eq!(results["elements"]["lost"]["count"], 0, "{results}");
    // The run keeps a copy of the client program.
    assert!(place.read("system/rabbitmq/client.py").contains("import pika"));
}
