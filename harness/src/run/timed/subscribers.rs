//! Subscribers: clients that subscribe to the changes that other clients make.
//!
//! They behave like real subscribers: they watch one key or all keys, from old, current and future revisions,
//! read slowly until buffers fill, and resume at another node after the last revision that they have seen.
//! After the faults, each subscriber waits for the latest change, and one subscriber per node reads all
//! changes from the beginning.
//!
//! Read next: `subscriber_plan` for their random choices.

mod subscriber_plan;

use crate::client::{ClientProgram, ClientSpec, Ended, Subscription, SubscriptionSource};
use crate::plan::Plan;
use crate::recorder::PendingSubscription;
use anyhow::Result;
use cluster::Cluster;
use descriptor::{Operations, RequestVariables};
use history::EventType;
use serde_json::json;
use std::sync::Arc;
use std::time::Duration;
use subscriber_plan::{Session, SubscriberPlan};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, sleep_until};

/// Pause between two subscriptions of a subscriber.
const PAUSE: Duration = Duration::from_millis(300);
/// How often a subscriber checks whether the latest change has arrived.
const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// Time limit for the latest change to arrive at the end, in addition to twice the longest fault: a
/// connection that was cut may need as long again before it retransmits.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(8);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stage {
    /// Subscribers start and end subscriptions at random.
    Working,
    /// Subscribers wait for the latest change, and then finish.
    CatchingUp,
}

pub struct Subscribers {
    stage: watch::Sender<Stage>,
    tasks: JoinSet<()>,
    /// Maximum time that a subscriber waits for the latest change.
    catch_up: Duration,
}

impl Subscribers {
    /// Starts the subscribers of a workload; none if it has no subscriptions.
    ///
    /// # Errors
    /// If the path of a client program cannot be found.
    pub fn start(plan: &Plan, cluster: &Cluster, spec: &ClientSpec) -> Result<Subscribers> {
        let source = match &*plan.operations {
            Operations::Program(command) => {
                SubscriptionSource::Program(Arc::new(ClientProgram::new(command, spec)))
            }
            _ => SubscriptionSource::Recipes(plan.subscriptions.clone(), plan.system.node.database.clone()),
        };
        let stage = watch::Sender::new(Stage::Working);
        let faults = plan.schedule.faults.iter();
        let lengths_ms = faults.map(|fault| fault.end_ms.saturating_sub(fault.start_ms));
        let catch_up = CATCH_UP_TIMEOUT + 2 * Duration::from_millis(lengths_ms.max().unwrap_or(0));
        let mut tasks = JoinSet::new();
        let nodes = plan.servers.iter();
        let nodes: Arc<[(String, String)]> = nodes
            .map(|node| (node.clone(), cluster.ip(node).to_string()))
            .collect();
        for index in 0..plan.subscribers {
            let number = (plan.clients + index) as u64;
            let subscriber = Subscriber {
                nodes: Arc::clone(&nodes),
                source: source.clone(),
                subscriber_plan: SubscriberPlan::new(plan.seed, index, nodes.len()),
                spec: spec.clone(),
                catch_up,
                number,
                process: number,
                stage: stage.subscribe(),
                reads_everything: index < nodes.len(),
            };
            tasks.spawn(subscriber.run());
        }
        Ok(Subscribers {
            stage,
            tasks,
            catch_up,
        })
    }

    /// Waits until every subscriber has caught up with the latest change.
    pub async fn catch_up(&mut self) {
        self.stage.send_replace(Stage::CatchingUp);
        let ended = async { while self.tasks.join_next().await.is_some() {} };
        if tokio::time::timeout(3 * self.catch_up, ended).await.is_err() {
            tracing::warn!("some subscribers did not end");
        }
    }
}

struct Subscriber {
    /// The name and address of each node.
    nodes: Arc<[(String, String)]>,
    source: SubscriptionSource,
    subscriber_plan: SubscriberPlan,
    spec: ClientSpec,
    catch_up: Duration,
    /// The subscriber's number among all clients.
    number: u64,
    process: u64,
    stage: watch::Receiver<Stage>,
    /// Whether the subscriber reads all changes at the end.
    reads_everything: bool,
}

impl Subscriber {
    async fn run(mut self) {
        loop {
            let (has_all, has_key) = (self.source.has_all(), self.source.has_key());
            let revisions = self.spec.recorder.revisions();
            if let Some(mut session) = self.subscriber_plan.next_session(&revisions, has_all, has_key) {
                if !self.source.has_from() {
                    session.from = 0;
                }
                self.subscribe(session).await;
            }
            if *self.stage.borrow() == Stage::CatchingUp {
                break;
            }
            let mut stage = self.stage.clone();
            tokio::select! {
                () = sleep(PAUSE) => {}
                _ = stage.changed() => {}
            }
        }
        if self.reads_everything && self.source.has_all() && self.source.has_from() {
            self.subscribe(self.subscriber_plan.whole_history()).await;
        }
    }

    /// Subscribes once, and records the events.
    async fn subscribe(&mut self, session: Session) {
        let nodes = Arc::clone(&self.nodes);
        let (node, ip) = &nodes[session.node];
        let prepared = self
            .source
            .prepare(session.key.is_none(), self.number, self.spec.info(node), ip)
            .await;
        let known = self.spec.recorder.latest_change(session.key);
        let recorder = Arc::clone(&self.spec.recorder);
        let pending = recorder.subscribe(self.process, session.key, session.from, node);
        let key = session.key.map_or_else(String::new, |key| key.to_string());
        let variables = RequestVariables {
            node: self.spec.info(node),
            has_bare_strings: false,
            ip,
            addresses: &self.spec.addresses,
            key: &key,
            value: &json!({ "from": session.from }),
            client: self.process,
            request: 0,
        };
        let opened = match prepared {
            Ok(prepared) => {
                let connector = &self.spec.access[node].connector;
                Subscription::open(connector, prepared, session.key, &variables, self.spec.timeout).await
            }
            Err(ended) => Err(ended),
        };
        let ended = match opened {
            Ok(subscription) => self.receive(subscription, &pending, &session, known).await,
            Err(ended) => Err(ended),
        };
        let (kind, error) = match ended {
            Ok(()) => (EventType::Ok, None),
            Err(Ended { kind, reason }) => (kind, Some(reason)),
        };
        recorder.unsubscribe(pending, kind, error);
        if kind == EventType::Fail {
            self.subscriber_plan.was_refused();
        }
        if kind == EventType::Info {
            self.process += self.spec.clients;
        }
    }

    /// Receives events until the session is over. `known` is the revision of the latest change before the
    /// session began.
    async fn receive(
        &mut self,
        mut subscription: Subscription,
        pending: &PendingSubscription,
        session: &Session,
        known: u64,
    ) -> Result<(), Ended> {
        let end = Instant::now() + session.length;
        let mut give_up: Option<Instant> = None;
        // No event before the first requested revision will arrive.
        let mut seen = match session.from {
            0 => known,
            from => from - 1,
        };
        loop {
            let is_working = *self.stage.borrow() == Stage::Working;
            if !is_working {
                let latest = self.spec.recorder.latest_change(session.key);
                let give_up = *give_up.get_or_insert(Instant::now() + self.catch_up);
                if seen >= latest || Instant::now() >= give_up {
                    return Ok(());
                }
            }
            let events = tokio::select! {
                events = subscription.next() => events?,
                () = sleep_until(end), if is_working => return Ok(()),
                () = sleep(POLL_INTERVAL), if !is_working => continue,
                _ = self.stage.changed(), if is_working => continue,
            };
            let revisions = events.iter().filter(|event| event.kind.is_change());
            let last = revisions.filter_map(|event| event.revision).max();
            self.spec.recorder.received(pending, events);
            if let Some(last) = last {
                seen = seen.max(last);
                self.subscriber_plan.has_seen(session.key, last);
            }
            if is_working && !session.pause.is_zero() {
                sleep(session.pause).await;
            }
        }
    }
}
