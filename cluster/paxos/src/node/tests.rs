use super::*;
use crate::acceptor::Acceptor;
use crate::ballot::Ballot;
use crate::instance::DurableState;
use crate::storage::Recovered;
use crate::storage::log::Log;
use crate::value::Value;
use tokio::time::timeout;

/// A node that has not responded within this time counts as hung.
const WAIT_MAX: Duration = Duration::from_secs(30);

/// A running node whose two peers are down.
struct IsolatedNode {
    events: mpsc::Sender<Event>,
    _directory: tempfile::TempDir,
}

impl IsolatedNode {
    fn start(recovered: Recovered) -> IsolatedNode {
        IsolatedNode::start_with(None, recovered)
    }

    fn start_with(log: Option<Log>, recovered: Recovered) -> IsolatedNode {
        let directory = tempfile::tempdir().unwrap();
        let unused: SocketAddr = "127.0.0.1:9".parse().unwrap();
        let peers = ["n1", "n2", "n3"].map(|id| (id.to_owned(), unused)).to_vec();
        let options = NodeOptions::new("n1".into(), unused, peers, directory.path().to_owned());
        let metrics = Metrics::new();
        let observer = LogMetrics(Arc::clone(&metrics));
        let (mut storage, _) = Storage::open(&options.data, 1 << 20, None.into(), observer).unwrap();
        storage.log = log.unwrap_or(storage.log);
        let addresses: Vec<_> = options
            .peers
            .iter()
            .map(|(id, address)| (NodeId::new(id), *address))
            .collect();
        let config = Config {
            id: NodeId::new("n1"),
            acceptors: addresses.iter().map(|(id, _)| id.clone()).collect(),
            start: 1,
            resends_max: 3,
            planted: None.into(),
        };
        let connections = Peers::connect(&config.id, &addresses, &metrics);
        let driver = Driver::new(config, &options, storage, recovered, connections, metrics).unwrap();
        let (sender, events) = mpsc::channel(EVENTS_MAX);
        tokio::spawn(driver.run(events));
        IsolatedNode {
            events: sender,
            _directory: directory,
        }
    }

    async fn propose(&self, decree: &str) -> oneshot::Receiver<Outcome> {
        let (reply, response) = oneshot::channel();
        let event = Event::Client {
            decree: decree.into(),
            request: Request::Propose(Value::from_number(17)),
            reply,
        };
        self.events.send(event).await.unwrap();
        response
    }

    async fn stop(&self) {
        let (done, stopped) = oneshot::channel();
        self.events.send(Event::Stop(done)).await.unwrap();
        timeout(WAIT_MAX, stopped).await.unwrap().unwrap();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_with_many_decrees_answers_its_waiting_clients_when_it_stops() {
    let promised = |number: u64| {
        let ballot = Ballot {
            round: 1,
            node: NodeId::new("n2"),
            start: 1,
        };
        let acceptor = Acceptor {
            promised: Some(ballot),
            accepted: None,
        };
        (
            format!("d{number}").into(),
            DurableState {
                acceptor,
                learned: None,
            },
        )
    };
    let node = IsolatedNode::start(Recovered {
        decrees: (0..30_000).map(promised).collect(),
        ..Recovered::default()
    });
    let mut responses = Vec::new();
    for number in 0..1000 {
        responses.push(node.propose(&format!("d{number}")).await);
    }
    node.stop().await;
    for response in responses {
        assert_eq!(response.await.unwrap(), Outcome::Failed, "no accept was sent");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_hanging_disk_prevents_neither_responses_nor_the_stop() {
    let node = IsolatedNode::start_with(Some(Log::hanging()), Recovered::default());
    let mut responses = Vec::new();
    // The pauses give each request its own batch.
    for number in 0..300 {
        responses.push(node.propose(&format!("d{number}")).await);
        tokio::time::sleep(Duration::from_millis(1)).await;
    }
    for response in responses {
        let outcome = timeout(WAIT_MAX, response).await.unwrap().unwrap();
        assert_eq!(outcome, Outcome::Failed, "no accept was sent");
    }
    node.stop().await;
}
