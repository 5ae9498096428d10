//! RabbitMQ as Debian packages it, by its descriptor and its client program: quorum queues lose no message that was
//! confirmed, while nothing disturbs them.

use crate::place::{Place, nothing_is_wrong};
use test_support::{NAMESPACES, RABBITMQ, require};

#[test]
#[ignore = "needs namespaces, RabbitMQ"]
fn quorum_queues_of_rabbitmq_deliver_what_they_confirmed() {
    require(&[NAMESPACES, RABBITMQ]);
    let place = Place::new();
    // A new queue is a new Raft group, so there are few.
    let load = "--rate 50 --concurrency 3 --key-count 2 --ops-per-key 200 --client-timeout 5s";
    let what = format!(
        "test rabbitmq --node-count 3 --nemesis none --time-limit 4 --seed 31 {load} --progress none"
    );
    let (_, results) = place.tested(&what.split(' ').collect::<Vec<_>>());
    nothing_is_wrong(&results, &["enqueue", "dequeue"]);
    assert_eq!(results["elements"]["lost"]["count"], 0, "{results}");
    // What the clients were stays with the run.
    assert!(place.read("system/rabbitmq/client.py").contains("import pika"));
}
