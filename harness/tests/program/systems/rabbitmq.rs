//! Debian's RabbitMQ through its built-in descriptor and client program: without faults, quorum queues lose
//! no confirmed message.

use crate::place::{Place, assert_valid_history};
use test_support::{NAMESPACES, RABBITMQ, require};

#[test]
#[ignore = "needs namespaces, RabbitMQ"]
fn soak_quorum_queues_of_rabbitmq_deliver_all_confirmed_messages() {
    require(&[NAMESPACES, RABBITMQ]);
    let place = Place::new();
    // Each queue is a new Raft group, so use few queues.
    let load = "--rate 50 --concurrency 3 --key-count 2 --ops-per-key 200 --client-timeout 5s";
    let what = format!(
        "test rabbitmq --node-count 3 --nemesis none --time-limit 4 --seed 31 {load} --progress none"
    );
    let (_, results) = place.run_test(&what.split(' ').collect::<Vec<_>>());
    assert_valid_history(&results, &["enqueue", "dequeue"]);
    assert_eq!(results["elements"]["lost"]["count"], 0, "{results}");
    // The run keeps a copy of the client program.
    assert!(place.read("system/rabbitmq/client.py").contains("import pika"));
}
