//! Starts of a node whose port is still in use.

use crate::network::in_namespace_of;
use crate::processes::{cluster, run, system};
use crate::suite::tests;
use cluster::{NodeState, StartError};
use std::net::TcpListener;

tests![a_start_that_was_stopped_is_not_retried];

fn a_start_that_was_stopped_is_not_retried() {
    run(async |dir| {
        let cluster = cluster(dir, 1, system("hang", "timeout_ms = 20000"));
        let occupant = in_namespace_of(cluster.network(), "n1", || {
            TcpListener::bind("127.0.0.1:7000").unwrap()
        });
        let (started, ()) = tokio::join!(cluster.start("n1"), async {
            while cluster.state("n1") == NodeState::Down {
                tokio::task::yield_now().await;
            }
            cluster.stop_all().await;
            drop(occupant);
        });
        // A second attempt would end with `NotReady`.
        assert!(matches!(started, Err(StartError::Exited { .. })), "{started:?}");
        assert_eq!(cluster.state("n1"), NodeState::Down);
    });
}
