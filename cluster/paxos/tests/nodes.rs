//! Three real nodes over HTTP on loopback: agreement, restarts, catch-up and error responses.

#![expect(clippy::unwrap_used, reason = "a test that cannot go on fails")]

use paxos::NodeOptions;
use paxos::http::serve;
use serde_json::{Value, json};
use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::sync::atomic::{AtomicU8, Ordering};
use std::time::Duration;
use tokio::sync::oneshot;
use tokio::task::JoinHandle;

struct RunningNode {
    stop: oneshot::Sender<()>,
    task: JoinHandle<Result<(), paxos::Error>>,
}

/// A cluster of three nodes.
struct Cluster {
    directory: tempfile::TempDir,
    peers: Vec<(String, SocketAddr)>,
    /// The client address of each node.
    addresses: Vec<SocketAddr>,
    /// The running nodes. `None` is a stopped node.
    nodes: Vec<Option<RunningNode>>,
    http: reqwest::Client,
}

/// Free ports on a loopback address that only this call uses. A port of 127.0.0.1 could be taken by
/// an outgoing connection of any process while a node is down.
fn free_addresses(count: usize) -> Vec<SocketAddr> {
    static CALLS: AtomicU8 = AtomicU8::new(1);
    let [.., high, low] = std::process::id().to_be_bytes();
    let address = Ipv4Addr::new(127, 128 | high, low, CALLS.fetch_add(1, Ordering::Relaxed));
    let listeners: Vec<TcpListener> = (0..count)
        .map(|_| TcpListener::bind((address, 0)).unwrap())
        .collect();
    listeners
        .iter()
        .map(|listener| listener.local_addr().unwrap())
        .collect()
}

impl Cluster {
    /// Creates a cluster without running nodes.
    fn new() -> Cluster {
        let addresses = free_addresses(6);
        let peers = (1..)
            .zip(&addresses[..3])
            .map(|(number, address)| (format!("n{number}"), *address));
        Cluster {
            directory: tempfile::tempdir().unwrap(),
            peers: peers.collect(),
            addresses: addresses[3..].to_vec(),
            nodes: vec![None, None, None],
            http: test_support::http_client(),
        }
    }

    /// Creates a cluster and starts all nodes.
    async fn start() -> Cluster {
        let mut cluster = Cluster::new();
        for node in 0..3 {
            cluster.start_node(node).await;
        }
        cluster
    }

    fn options(&self, node: usize) -> NodeOptions {
        let id = self.peers[node].0.clone();
        let data = self.directory.path().join(&id);
        let mut options = NodeOptions::new(id, self.addresses[node], self.peers.clone(), data);
        // A sync on a busy machine can take longer than the default.
        options.request_timeout = Duration::from_secs(600);
        options
    }

    async fn start_node(&mut self, node: usize) {
        self.start_with(node, self.options(node)).await;
    }

    async fn start_with(&mut self, node: usize, options: NodeOptions) {
        let (stop, stopped) = oneshot::channel();
        let task = tokio::spawn(serve(options, async move {
            let _ = stopped.await;
        }));
        self.nodes[node] = Some(RunningNode { stop, task });
        eventually("the node is ready", async || {
            let response = self.http.get(self.url(node, "/health")).send().await;
            response.is_ok_and(|response| response.status() == 200) || self.has_ended(node)
        })
        .await;
        if self.has_ended(node) {
            let running = self.nodes[node].take().unwrap();
            panic!("n{} ended: {:?}", node + 1, running.task.await);
        }
    }

    fn has_ended(&self, node: usize) -> bool {
        self.nodes[node]
            .as_ref()
            .is_some_and(|running| running.task.is_finished())
    }

    async fn stop_node(&mut self, node: usize) {
        let running = self.nodes[node].take().unwrap();
        running.stop.send(()).unwrap();
        running.task.await.unwrap().unwrap();
    }

    async fn metric(&self, node: usize, name: &str) -> f64 {
        let text = self
            .http
            .get(self.url(node, "/metrics"))
            .send()
            .await
            .unwrap()
            .text()
            .await
            .unwrap();
        let line = text.lines().find(|line| line.starts_with(&format!("{name} ")));
        let line = line.unwrap_or_else(|| panic!("no {name} in {text}"));
        line.rsplit(' ').next().unwrap().parse().unwrap()
    }

    fn url(&self, node: usize, path: &str) -> String {
        format!("http://{}{path}", self.addresses[node])
    }

    async fn propose(&self, node: usize, decree: &str, value: &Value) -> (u16, Value) {
        let url = self.url(node, &format!("/decrees/{decree}/propose"));
        let response = self
            .http
            .post(url)
            .json(&json!({ "value": value }))
            .send()
            .await
            .unwrap();
        (response.status().as_u16(), response.json().await.unwrap())
    }

    async fn read(&self, node: usize, decree: &str) -> (u16, Value) {
        let response = self
            .http
            .get(self.url(node, &format!("/decrees/{decree}")))
            .send()
            .await
            .unwrap();
        (response.status().as_u16(), response.json().await.unwrap())
    }
}

/// Waits at least a minute for a condition.
async fn eventually(condition: &str, is_met: impl AsyncFn() -> bool) {
    for _ in 0..6000 {
        if is_met().await {
            return;
        }
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    panic!("not met within a minute: {condition}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_first_proposal_decides_the_value_for_every_node() {
    let cluster = Cluster::start().await;
    assert_eq!(cluster.read(0, "1").await, (200, json!({ "value": null })));
    assert_eq!(
        cluster.propose(0, "1", &json!(17)).await,
        (200, json!({ "value": 17 }))
    );
    assert_eq!(
        cluster.propose(1, "1", &json!(42)).await,
        (200, json!({ "value": 17 }))
    );
    for node in 0..3 {
        assert_eq!(cluster.read(node, "1").await, (200, json!({ "value": 17 })));
    }
    assert_eq!(
        cluster.read(2, "2").await,
        (200, json!({ "value": null })),
        "decrees are independent"
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn concurrent_proposals_return_the_same_value() {
    let cluster = Cluster::start().await;
    for decree in 0..20 {
        let decree = decree.to_string();
        let values = [json!("a"), json!({"b": [1]}), json!(3.5)];
        let responses = propose_concurrently(&cluster, &decree, &values).await;
        assert!(
            responses.iter().all(|(status, _)| *status == 200),
            "{responses:?}"
        );
        assert!(
            responses.iter().all(|(_, body)| body == &responses[0].1),
            "{responses:?}"
        );
        assert!(values.contains(&responses[0].1["value"]));
    }
}

async fn propose_concurrently(cluster: &Cluster, decree: &str, values: &[Value; 3]) -> [(u16, Value); 3] {
    tokio::join!(
        cluster.propose(0, decree, &values[0]),
        cluster.propose(1, decree, &values[1]),
        cluster.propose(2, decree, &values[2])
    )
    .into()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_decision_survives_the_restart_of_every_node() {
    let mut cluster = Cluster::start().await;
    assert_eq!(cluster.propose(0, "1", &json!(17)).await.0, 200);
    for node in 0..3 {
        cluster.stop_node(node).await;
    }
    for node in 0..3 {
        cluster.start_node(node).await;
    }
    assert_eq!(
        cluster.propose(2, "1", &json!(42)).await,
        (200, json!({ "value": 17 }))
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_minority_may_be_down_and_without_a_majority_proposals_fail() {
    let mut cluster = Cluster::start().await;
    cluster.stop_node(2).await;
    assert_eq!(
        cluster.propose(0, "1", &json!(17)).await,
        (200, json!({ "value": 17 }))
    );
    cluster.stop_node(1).await;
    cluster.stop_node(0).await;
    let mut options = cluster.options(0);
    options.request_timeout = Duration::from_millis(600);
    cluster.start_with(0, options).await;
    let (status, body) = cluster.propose(0, "2", &json!(17)).await;
    assert_eq!(
        (status, &body["outcome"]),
        (503, &json!("failed")),
        "no accept was sent: {body}"
    );
    assert_eq!(
        cluster.read(0, "1").await,
        (200, json!({ "value": 17 })),
        "n1 has learned this value"
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn invalid_requests_fail_without_effect() {
    let cluster = Cluster::start().await;
    let long = json!("x".repeat(70_000));
    for (decree, value) in [
        ("a%20b", json!(1)),
        ("%FF", json!(1)),
        ("a/b", json!(1)),
        ("1", json!(null)),
        ("1", long),
    ] {
        let (status, body) = cluster.propose(0, decree, &value).await;
        assert!((400..500).contains(&status), "{status}");
        assert_eq!(body["outcome"], "failed");
    }
    let response = cluster
        .http
        .post(cluster.url(0, "/decrees/1/propose"))
        .body("{")
        .send()
        .await
        .unwrap();
    assert!(response.status().is_client_error());
    let response = cluster
        .http
        .post(cluster.url(0, "/decrees/1/propose"))
        .body("[]")
        .send()
        .await
        .unwrap();
    assert!(response.status().is_client_error());
    assert_eq!(
        cluster.read(0, "1").await,
        (200, json!({ "value": null })),
        "no effect"
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_node_learns_a_decision_and_then_answers_alone() {
    let mut cluster = Cluster::start().await;
    assert_eq!(cluster.propose(0, "1", &json!(17)).await.0, 200);
    eventually("all nodes have learned the value", async || {
        cluster.metric(1, "paxos_decrees_decided").await + cluster.metric(2, "paxos_decrees_decided").await
            == 2.0
    })
    .await;
    cluster.stop_node(0).await;
    cluster.stop_node(1).await;
    assert_eq!(cluster.read(2, "1").await, (200, json!({ "value": 17 })));
    assert_eq!(
        cluster.propose(2, "1", &json!(42)).await,
        (200, json!({ "value": 17 }))
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_catches_up_on_decisions_made_while_it_was_down() {
    let mut cluster = Cluster::start().await;
    cluster.stop_node(2).await;
    // More names than fit into one frame.
    for decree in 0..600 {
        assert_eq!(
            cluster.propose(0, &format!("d{decree}"), &json!(decree)).await.0,
            200
        );
    }
    cluster.start_node(2).await;
    eventually("n3 has caught up", async || {
        cluster.metric(2, "paxos_decrees_decided").await == 600.0
    })
    .await;
    cluster.stop_node(0).await;
    cluster.stop_node(1).await;
    assert_eq!(cluster.read(2, "d599").await, (200, json!({ "value": 599 })));
    cluster.stop_node(2).await;
    cluster.start_node(2).await;
    assert_eq!(
        cluster.read(2, "d0").await,
        (200, json!({ "value": 0 })),
        "still learned after a restart"
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn memory_and_log_do_not_grow_with_the_number_of_decrees() {
    let mut cluster = Cluster::new();
    for node in 0..3 {
        let mut options = cluster.options(node);
        options.checkpoint_bytes = 32 * 1024;
        cluster.start_with(node, options).await;
    }
    for decree in 0..1000 {
        assert_eq!(
            cluster
                .propose(decree % 3, &format!("d{decree}"), &json!(decree))
                .await
                .0,
            200
        );
    }
    // Checkpoints run in the background, and delete log files.
    eventually(
        "checkpoints have shortened the log and freed memory",
        async || {
            let log_bytes: u64 = std::fs::read_dir(cluster.directory.path().join("n1"))
                .unwrap()
                .map(|entry| entry.unwrap())
                .filter(|entry| entry.file_name().to_string_lossy().ends_with(".log"))
                .filter_map(|entry| Some(entry.metadata().ok()?.len()))
                .sum();
            log_bytes < 128 * 1024 && cluster.metric(0, "paxos_decrees_in_memory").await < 300.0
        },
    )
    .await;
    assert!(cluster.metric(0, "paxos_checkpoints_total").await >= 3.0);
    for node in 0..3 {
        cluster.stop_node(node).await;
    }
    for node in 0..3 {
        cluster.start_node(node).await;
    }
    for decree in [0, 1, 500, 998, 999] {
        let (status, body) = cluster
            .propose(decree % 3, &format!("d{decree}"), &json!("other"))
            .await;
        assert_eq!((status, body), (200, json!({ "value": decree })));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_stopping_node_responds_to_waiting_clients() {
    let mut cluster = Cluster::start().await;
    cluster.stop_node(1).await;
    cluster.stop_node(2).await;
    let stop = cluster.nodes[0].take().unwrap().stop;
    let stopping = async {
        eventually("the request is waiting", async || {
            cluster.metric(0, "paxos_requests_waiting").await == 1.0
        })
        .await;
        stop.send(()).unwrap();
    };
    let url = cluster.url(0, "/decrees/1/propose");
    let request = cluster.http.post(url).json(&json!({ "value": 17 })).send();
    let (response, ()) = tokio::join!(request, stopping);
    let body: Value = response.unwrap().json().await.unwrap();
    assert_eq!(body["outcome"], "failed", "no accept was sent: {body}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn disconnected_clients_do_not_count_as_waiting() {
    let mut cluster = Cluster::start().await;
    cluster.stop_node(1).await;
    cluster.stop_node(2).await;
    for number in 0..20 {
        let decree = format!("d{number}");
        let value = json!(17);
        let request = cluster.propose(0, &decree, &value);
        let result = tokio::time::timeout(Duration::from_millis(20), request).await;
        assert!(result.is_err(), "the client disconnects first");
    }
    eventually("no request is waiting", async || {
        cluster.metric(0, "paxos_requests_waiting").await == 0.0
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn invalid_connections_to_the_peer_port_change_nothing() {
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    let cluster = Cluster::start().await;
    let inputs: [&[u8]; 4] = [
        b"GET / HTTP/1.1\r\n\r\n",
        b"{\"from\":\"n9\"}\n",
        b"{\"from\":\"n2\"}\n{\"about\":{\"decree\":\"../1\",\"message\":{\"learn\":{\"value\":\"1\"}}}}\n",
        &[b'x'; 300_000],
    ];
    for bytes in inputs {
        let mut stream = tokio::net::TcpStream::connect(cluster.peers[0].1).await.unwrap();
        // The node may close the connection before all bytes are written.
        let _ = stream.write_all(bytes).await;
        let mut rest = Vec::new();
        let ended = tokio::time::timeout(Duration::from_secs(5), stream.read_to_end(&mut rest)).await;
        assert!(ended.is_ok(), "the connection is closed");
    }
    assert_eq!(cluster.read(0, "1").await, (200, json!({ "value": null })));
    assert_eq!(
        cluster.propose(1, "1", &json!(17)).await,
        (200, json!({ "value": 17 }))
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_with_an_unreadable_table_stops_as_an_acceptor_and_responds() {
    let mut cluster = Cluster::new();
    for node in 0..3 {
        let mut options = cluster.options(node);
        (options.checkpoint_bytes, options.cache_bytes) = (4096, 0);
        cluster.start_with(node, options).await;
    }
    for decree in 0..300 {
        assert_eq!(
            cluster.propose(0, &format!("d{decree}"), &json!(decree)).await.0,
            200
        );
    }
    let table = cluster.directory.path().join("n1").join("paxos.table");
    let file = std::fs::File::options().write(true).open(table).unwrap();
    file.set_len(4096).unwrap();
    for decree in ["d1", "d150", "new"] {
        let (status, body) = cluster.read(0, decree).await;
        assert_eq!((status, &body["outcome"]), (503, &json!("failed")), "{body}");
    }
    let health = cluster.http.get(cluster.url(0, "/health")).send().await.unwrap();
    assert_eq!(health.status(), 503);
    let reason = health.text().await.unwrap();
    // A checkpoint may meet the damage first.
    assert!(
        ["cannot read ", "cannot write "]
            .iter()
            .any(|it| reason.contains(it))
            && reason.contains("paxos.table"),
        "{reason}"
    );
    assert_eq!(cluster.read(1, "d150").await, (200, json!({ "value": 150 })));
    assert_eq!(
        cluster.propose(2, "new", &json!(17)).await,
        (200, json!({ "value": 17 }))
    );
}
