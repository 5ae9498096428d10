//! The stream of events that a node sends to a subscriber.
//!
//! Read next: `http` and `connection` for streams that the descriptor defines, `program` for streams from a
//! client program.

mod connection;
mod http;
mod program;

use super::{ClientProgram, Outcome, SECRET_IN_RESPONSE};
use cluster::process::Program;
use connection::ConnectionStream;
use descriptor::{
    Database, NodeInfo, Received, ReceivedEvent, RequestVariables, SubscriptionRecipe, SubscriptionRequest,
    WATCH, WATCH_ALL,
};
use history::EventType;
use http::HttpStream;
use program::ProgramStream;
use protocols::connector::Connector;
use protocols::secret;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::mpsc;
use tokio::task::JoinHandle;

/// How the clients of a run subscribe.
#[derive(Clone)]
pub enum SubscriptionSource {
    /// With the descriptor's recipes, by function name. SQL recipes use the database.
    Recipes(BTreeMap<String, Arc<SubscriptionRecipe>>, Option<Database>),
    /// With a client program for each subscription.
    Program(Arc<ClientProgram>),
}

/// The reason why a subscription failed to start, or ended.
#[derive(Debug)]
pub struct Ended {
    /// *Fail* if the node refused the subscription, *info* if it broke.
    pub kind: EventType,
    pub reason: String,
}

impl Ended {
    fn refused(reason: impl ToString) -> Ended {
        Outcome::failed(reason).into()
    }

    fn broken(reason: impl ToString) -> Ended {
        Outcome::unknown(reason).into()
    }
}

impl From<Outcome> for Ended {
    fn from(outcome: Outcome) -> Ended {
        Ended {
            kind: outcome.kind,
            reason: outcome.error.unwrap_or_default(),
        }
    }
}

/// Number of messages that are queued for a slow subscriber. Further messages fill the connection's buffers.
const MESSAGES_MAX: usize = 64;

/// A task that reads messages, so that waiting for a message can be cancelled without losing a part of it.
/// The task owns the connection or the program, which ends when the reader is dropped.
struct Reader<T> {
    messages: mpsc::Receiver<Result<T, anyhow::Error>>,
    task: JoinHandle<()>,
}

impl<T> Reader<T> {
    fn spawn<F: Future<Output = ()> + Send + 'static>(read: impl FnOnce(Sender<T>) -> F) -> Reader<T> {
        let (sender, messages) = mpsc::channel(MESSAGES_MAX);
        let task = tokio::spawn(read(sender));
        Reader { messages, task }
    }
}

impl<T> Drop for Reader<T> {
    fn drop(&mut self) {
        self.task.abort();
    }
}

type Sender<T> = mpsc::Sender<Result<T, anyhow::Error>>;

/// Sends a message to its [`Reader`]. Returns whether more messages can follow.
async fn send_to_reader<T>(messages: &Sender<T>, message: Result<T, anyhow::Error>) -> bool {
    let is_last = message.is_err();
    messages.send(message).await.is_ok() && !is_last
}

/// The events of a message, or the end of the subscription.
fn events(message: Result<Received, anyhow::Error>) -> Result<Vec<ReceivedEvent>, Ended> {
    match message {
        Ok(Received::Events(events)) => Ok(events),
        Ok(Received::End(reason)) => Err(Ended::refused(reason)),
        Err(problem) => Err(Ended::broken(problem)),
    }
}

/// The resources that are prepared before a subscription starts.
pub enum Prepared {
    /// The recipe, and the URL of the database that it may need.
    Recipe(Arc<SubscriptionRecipe>, String),
    Program(Box<Program>),
}

impl SubscriptionSource {
    /// Whether clients can subscribe to a single key.
    pub fn has_key(&self) -> bool {
        self.has(WATCH)
    }

    /// Whether clients can subscribe to all keys.
    pub fn has_all(&self) -> bool {
        self.has(WATCH_ALL)
    }

    fn has(&self, function: &str) -> bool {
        match self {
            SubscriptionSource::Recipes(recipes, _) => recipes.contains_key(function),
            SubscriptionSource::Program(program) => program.command.has_optional(function),
        }
    }

    /// Whether clients can request the changes from an earlier revision on.
    pub fn has_from(&self) -> bool {
        match self {
            SubscriptionSource::Recipes(recipes, _) => recipes.values().all(|recipe| recipe.has_from()),
            SubscriptionSource::Program(_) => true,
        }
    }

    /// Prepares a subscription to one key or to all keys, for client `number` of a node. Starting a client
    /// program happens here, so that it does not count as part of the subscription.
    pub async fn prepare(
        &self,
        watches_all: bool,
        number: u64,
        node: &NodeInfo,
        ip: &str,
    ) -> Result<Prepared, Ended> {
        match self {
            SubscriptionSource::Recipes(recipes, database) => {
                let function = if watches_all { WATCH_ALL } else { WATCH };
                let recipe = recipes.get(function).cloned();
                let missing = || Ended::broken(format!("the descriptor has no {function}"));
                let url = database.as_ref().map(|database| database.url(node, ip));
                Ok(Prepared::Recipe(
                    recipe.ok_or_else(missing)?,
                    url.unwrap_or_default(),
                ))
            }
            SubscriptionSource::Program(program) => {
                let started = program::start(program, number, &node.name, ip).await?;
                Ok(Prepared::Program(Box::new(started)))
            }
        }
    }
}

/// A subscription to a node. Dropping it closes its connection.
pub enum Subscription {
    Http(Box<HttpStream>),
    Connection(ConnectionStream),
    Program(ProgramStream),
}

impl Subscription {
    /// Subscribes, within the time limit. `key` is `None` for all keys.
    pub async fn open(
        connector: &Connector,
        prepared: Prepared,
        key: Option<u64>,
        variables: &RequestVariables<'_>,
        timeout: Duration,
    ) -> Result<Subscription, Ended> {
        match prepared {
            Prepared::Recipe(recipe, database) => match recipe.request(variables) {
                SubscriptionRequest::Http(request) => {
                    let stream = HttpStream::open(connector, recipe, &request, timeout).await?;
                    Ok(Subscription::Http(Box::new(stream)))
                }
                SubscriptionRequest::Resp(port, command) => {
                    let address = (variables.ip, port);
                    let stream = ConnectionStream::open_resp(connector, recipe, address, &command, timeout);
                    stream.await.map(Subscription::Connection)
                }
                SubscriptionRequest::Sql(statements) => {
                    let stream =
                        ConnectionStream::open_sql(connector, recipe, &database, &statements, timeout);
                    stream.await.map(Subscription::Connection)
                }
            },
            Prepared::Program(program) => {
                let stream = ProgramStream::open(*program, key, variables.value).await?;
                Ok(Subscription::Program(stream))
            }
        }
    }

    /// The events of the next message. Nothing is lost if this future is dropped.
    pub async fn next(&mut self) -> Result<Vec<ReceivedEvent>, Ended> {
        let events = match self {
            Subscription::Http(stream) => stream.next().await,
            Subscription::Connection(stream) => stream.next().await,
            Subscription::Program(stream) => stream.next().await,
        }?;
        let has_secret = events
            .iter()
            .flat_map(|event| event.key.iter().chain(&event.previous).chain([&event.value]))
            .any(secret::is_in_json);
        match has_secret {
            true => Err(Ended::broken(SECRET_IN_RESPONSE)),
            false => Ok(events),
        }
    }
}
