//! Membership queries and changes, as defined by `[node.member]` in the descriptor.
//!
//! Each function sends one request to one node, with a timeout. A lagging node may return a stale member
//! list. The caller decides which node to query, how often, and how to interpret the result.

use super::node::{Membership, Node};
use super::{Cluster, NodeState, Shared};
use crate::error::{Context, Error, failure};
use crate::process::{ClientCall, ProgramSpec, describe_status};
use crate::threads::run_blocking;
use descriptor::{MemberChange, MemberRecipe, MemberRequest, NodeIdentity};
use history::text::visible;
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

/// The join counter wraps around at this value, because descriptors append it to a port prefix, which leaves
/// room for two digits.
const JOINS_MAX: u32 = 100;
/// Maximum length of a quoted response, in characters.
const REASON_CHARS_MAX: usize = 120;

impl Cluster {
    /// Queries the node `asked` for the members of the system. Returns a map from node name to the
    /// system's ID for that member.
    ///
    /// # Errors
    /// If the node is not up or returns no member list, or if the descriptor has no
    /// `[node.member]`.
    pub async fn members(&self, asked: &str) -> Result<BTreeMap<String, String>, Error> {
        self.shared.members(self.known_index(asked)?).await
    }

    /// Asks the node `asked` to remove `node`, which has the member ID `id`. Success only means that the
    /// request was accepted. Poll [`Cluster::members`] to see the change take effect.
    ///
    /// # Errors
    /// As [`Cluster::members`]. The removal may take effect despite an error.
    pub async fn remove_member(&self, asked: &str, node: &str, id: &str) -> Result<(), Error> {
        let (asked, node) = (self.known_index(asked)?, self.known_index(node)?);
        let change = MemberChange::Remove(id);
        self.shared.change_members(asked, node, change, None).await
    }

    /// Asks the node `asked` to add `node` as a member.
    ///
    /// # Errors
    /// As [`Cluster::remove_member`].
    pub async fn add_member(&self, asked: &str, node: &str) -> Result<(), Error> {
        let (asked, node) = (self.known_index(asked)?, self.known_index(node)?);
        self.shared
            .change_members(asked, node, MemberChange::Add, None)
            .await
    }

    /// Increments a node's `{joins}` counter. Call this before adding the node as a new member, so that
    /// a lagging node does not mistake it for the removed member.
    ///
    /// # Panics
    /// If there is no such node.
    pub fn count_join(&self, node: &str) {
        self.node(node).count_join();
    }

    /// Sets whether a node may exit by itself without being reported by [`Cluster::exits`]. Some systems
    /// exit when they learn that they are no longer a member.
    ///
    /// # Panics
    /// If there is no such node.
    pub fn allow_exit(&self, node: &str, is_allowed: bool) {
        self.node(node).lock().may_exit = is_allowed;
    }

    /// Deletes a node's data. From now on the node starts as a new member of a cluster that consists of
    /// `members`, which includes the node itself.
    ///
    /// # Errors
    /// If the node is not down, or its data cannot be deleted.
    pub async fn reset_as_new_member(&self, node: &str, members: Vec<String>) -> Result<(), Error> {
        let index = self.known_index(node)?;
        let state = self.state(node);
        if state != NodeState::Down {
            return Err(failure!("{node} is {state}"));
        }
        let reset = self.shared.reset_as_new_member(index, members).await;
        reset.context(format_args!("{node}"))
    }

    /// Like [`Cluster::remove_member`] and [`Cluster::add_member`], but with this timeout in place of the descriptor's.
    ///
    /// # Errors
    /// As [`Cluster::remove_member`].
    pub async fn change_members(
        &self,
        asked: usize,
        member: usize,
        change: MemberChange<'_>,
        timeout: Duration,
    ) -> Result<(), Error> {
        self.shared
            .change_members(asked, member, change, Some(timeout))
            .await
    }

    /// The identity under which other nodes know a node.
    pub fn identity(&self, node: usize) -> NodeIdentity<'_> {
        self.shared.identity(node)
    }
}

impl Shared {
    /// Queries a node for the member list: node names, with the system's member IDs.
    async fn members(&self, asked: usize) -> Result<BTreeMap<String, String>, Error> {
        let recipe = self.member_recipe()?;
        let nodes: Vec<NodeIdentity<'_>> = (0..self.nodes.len()).map(|index| self.identity(index)).collect();
        let request = recipe.list(self.identity(asked));
        let body = self.send_member_request(asked, request, recipe.timeout).await?;
        let members = recipe.members(&body, &nodes);
        members.map_err(|reason| self.member_error(asked, &reason))
    }

    /// Asks a node to add or remove a member. Success means that the request was accepted, not that the
    /// change has taken effect.
    async fn change_members(
        &self,
        asked: usize,
        member: usize,
        change: MemberChange<'_>,
        timeout: Option<Duration>,
    ) -> Result<(), Error> {
        let recipe = self.member_recipe()?;
        let request = recipe.change(self.identity(asked), self.identity(member), change);
        let timeout = timeout.unwrap_or(recipe.timeout);
        self.send_member_request(asked, request, timeout).await.map(drop)
    }

    /// Deletes the data of a node that is down. At its next start, the node joins `members`.
    async fn reset_as_new_member(self: &Arc<Self>, index: usize, members: Vec<String>) -> Result<(), Error> {
        let shared = Arc::clone(self);
        let joins: BTreeMap<String, u32> = self
            .nodes
            .iter()
            .map(|node| (node.name.clone(), node.lock().joins))
            .collect();
        let reset = run_blocking(move || {
            let info = |name: &String| shared.layout.iter().find(|node| node.name == *name).cloned();
            let joined = Membership {
                members: members.iter().filter_map(info).collect(),
                joins,
            };
            shared.nodes[index].reset_as_new_member(&shared.spec, &shared.network, joined)
        });
        reset.await
    }

    fn member_recipe(&self) -> Result<&MemberRecipe, Error> {
        self.spec.system.node.member.as_ref().ok_or(failure!(
            "the descriptor does not define membership changes; add [node.member]"
        ))
    }

    /// Returns the response, if it means success.
    async fn send_member_request(
        &self,
        index: usize,
        request: MemberRequest,
        timeout: Duration,
    ) -> Result<Vec<u8>, Error> {
        let node = &self.nodes[index];
        let state = node.state();
        if state != NodeState::Up {
            return Err(failure!("{} is {state}", node.name));
        }
        let exchange = tokio::time::timeout(timeout, self.exchange(node, request)).await;
        let exchange = exchange.map_err(|_| self.member_error(index, &"operation timed out"))?;
        exchange.map_err(|reason| self.member_error(index, &reason))
    }

    async fn exchange(&self, node: &Node, request: MemberRequest) -> Result<Vec<u8>, Error> {
        match request {
            MemberRequest::Http(request, expected) => {
                let response = node.access.connector.exchange(&request).await;
                let (status, body) = response.map_err(|error| failure!("{error}"))?;
                let excerpt = String::from_utf8_lossy(&body[..body.len().min(REASON_CHARS_MAX)]);
                expected
                    .check(status)
                    .map_err(|reason| failure!("{reason}: {excerpt}"))?;
                Ok(body)
            }
            MemberRequest::Program(argv) => {
                let spec = ProgramSpec {
                    argv,
                    dir: Path::new(&self.spec.system.dir),
                    log: &node.dir.join("member.log"),
                    epoch: self.spec.epoch,
                    name: &format!("{} member", node.name),
                    tracing: node.access.tracing(),
                };
                let cannot_run = |error: &dyn std::fmt::Display| failure!("{}: {error}", spec.argv[0]);
                let call =
                    ClientCall::start(&node.access.environment(), &spec).map_err(|it| cannot_run(&it))?;
                let output = call.communicate("").await.map_err(|it| cannot_run(&it))?;
                if !output.status.success() {
                    let stderr = String::from_utf8_lossy(&output.stderr);
                    let reason = stderr.lines().next_back().unwrap_or_default();
                    return Err(failure!("{}: {reason}", describe_status(output.status)));
                }
                Ok(output.stdout)
            }
        }
    }

    fn member_error(&self, index: usize, reason: &dyn std::fmt::Display) -> Error {
        failure!(
            "{}: {}",
            self.nodes[index].name,
            visible(&reason.to_string(), REASON_CHARS_MAX)
        )
    }

    /// The identity under which other nodes know a node. One address suffices, because membership changes are
    /// not available with untraced proxies, where each node sees a different address.
    fn identity(&self, index: usize) -> NodeIdentity<'_> {
        let node = &self.nodes[index];
        NodeIdentity {
            info: &node.info,
            ip: self.network.ip(&node.name),
            joins: node.lock().joins,
        }
    }
}

impl Node {
    /// Increments the join counter. Called before the node is added as a new member.
    pub(super) fn count_join(&self) {
        let mut lifecycle = self.lock();
        lifecycle.joins = (lifecycle.joins + 1) % JOINS_MAX;
    }
}
