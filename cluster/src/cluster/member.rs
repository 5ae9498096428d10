//! Membership of the system under test, as `[node.member]` of the descriptor describes it.
//!
//! Each function here sends one request to one node, with a time limit. A node that lags behind may
//! return an old member list. The caller decides whom to ask, how often, and what to conclude.

use super::node::{Membership, Node};
use super::{NodeState, Shared};
use crate::error::{Error, failure};
use crate::threads::run_blocking;
use descriptor::{HttpRequest, MemberChange, MemberRecipe, NodeIdentity};
use history::text::visible;
use std::collections::BTreeMap;
use std::sync::Arc;

/// The number of joins wraps around here: descriptors append it to a port prefix, where two digits
/// fit.
const JOINS_MAX: u32 = 100;
/// Length limit of a quoted answer, in characters.
const REASON_CHARS_MAX: usize = 120;

impl Shared {
    /// Asks a node for the member list: names, with the IDs that the system uses.
    pub(super) async fn members(&self, asked: usize) -> Result<BTreeMap<String, String>, Error> {
        let recipe = self.member_recipe()?;
        let nodes: Vec<NodeIdentity<'_>> = (0..self.nodes.len()).map(|index| self.identity(index)).collect();
        let request = recipe.list(self.identity(asked));
        let (status, body) = self.send_member_request(asked, &request, recipe).await?;
        let members = recipe.members(status, &body, &nodes);
        members.map_err(|reason| self.member_error(asked, &reason))
    }

    /// Asks a node to add or remove another. Success means that it accepted the request, not that
    /// the change has taken effect.
    pub(super) async fn change_members(
        &self,
        asked: usize,
        member: usize,
        change: MemberChange<'_>,
    ) -> Result<(), Error> {
        let recipe = self.member_recipe()?;
        let request = recipe.change(self.identity(asked), self.identity(member), change);
        let (status, body) = self.send_member_request(asked, &request, recipe).await?;
        recipe.check_status(change, status).map_err(|reason| {
            let excerpt = String::from_utf8_lossy(&body[..body.len().min(REASON_CHARS_MAX)]).into_owned();
            self.member_error(asked, &format!("{reason}: {excerpt}"))
        })
    }

    /// Deletes the data of a node that is down. Its next start joins `members`.
    pub(super) async fn reset_as_new_member(
        self: &Arc<Self>,
        index: usize,
        members: Vec<String>,
    ) -> Result<(), Error> {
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

    async fn send_member_request(
        &self,
        index: usize,
        request: &HttpRequest,
        recipe: &MemberRecipe,
    ) -> Result<(u16, Vec<u8>), Error> {
        let node = &self.nodes[index];
        let state = node.state();
        if state != NodeState::Up {
            return Err(failure!("{} is {state}", node.name));
        }
        let exchange = self.exchange(request, recipe.timeout).await;
        exchange.map_err(|reason| self.member_error(index, &reason))
    }

    fn member_error(&self, index: usize, reason: &dyn std::fmt::Display) -> Error {
        failure!(
            "{}: {}",
            self.nodes[index].name,
            visible(&reason.to_string(), REASON_CHARS_MAX)
        )
    }

    /// A node as other nodes know it. Membership changes are not available with proxies, where each
    /// node sees a different address.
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
    /// Counts one more join, before the node is added as a new member.
    pub(super) fn count_join(&self) {
        let mut lifecycle = self.lock();
        lifecycle.joins = (lifecycle.joins + 1) % JOINS_MAX;
    }
}
