//! The stream of events that a node sends to a subscriber.
//!
//! A subscription has its own connection or client program. Read next: the module `subscription` of a protocol.

use super::protocol::http::HttpStream;
use super::protocol::program::{self, ProgramStream};
use super::protocol::stream::{ConnectionStream, Ended};
use super::protocol::{resp, sql};
use super::{ClientProgram, SECRET_IN_RESPONSE};
use cluster::process::Program;
use descriptor::{
    Database, NodeInfo, ReceivedEvent, RequestVariables, SubscriptionRecipe, SubscriptionRequest, WATCH,
    WATCH_ALL,
};
use protocols::connector::Connector;
use protocols::secret;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// How the clients of a run subscribe.
#[derive(Clone)]
pub enum SubscriptionSource {
    /// With the descriptor's recipes, by function name. SQL recipes use the database.
    Recipes(BTreeMap<String, Arc<SubscriptionRecipe>>, Option<Database>),
    /// With a client program for each subscription.
    Program(Arc<ClientProgram>),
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
                let started = program::start_subscriber(program, number, &node.name, ip).await?;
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
                    let stream = resp::subscribe(connector, recipe, address, &command, timeout);
                    stream.await.map(Subscription::Connection)
                }
                SubscriptionRequest::Sql(statements) => {
                    let stream = sql::subscribe(connector, recipe, &database, &statements, timeout);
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
        let mut events = match self {
            Subscription::Http(stream) => stream.next().await,
            Subscription::Connection(stream) => stream.next().await,
            Subscription::Program(stream) => stream.next().await,
        }?;
        let has_secret = events
            .iter()
            .flat_map(|event| event.key.iter().chain(&event.previous).chain([&event.value]))
            .any(secret::is_in_json);
        if has_secret {
            return Err(Ended::broken(SECRET_IN_RESPONSE));
        }
        for event in &mut events {
            let values = event.previous.iter_mut().chain([&mut event.value]);
            values.for_each(super::numbers::decode);
        }
        Ok(events)
    }
}
