//! The `[node.member]` table of a descriptor: how to list, remove and add members, and how to start a node as
//! a new member.
//!
//! The `cluster` crate sends the requests. The `nemesis` crate decides which member to remove, and when.

use crate::error::invalid;
use crate::node::CommandTemplate;
use crate::node::readiness::milliseconds;
use crate::node_info::{AddressTemplate, fill_address};
use crate::placeholders::{ChangeVariable, ElementVariable};
use crate::template::{Template, Variable};
use crate::validated::validated;
use crate::workload::condition::Pointer;
use crate::workload::http_operation::{HeaderName, Method, check_header, check_url, filled_request};
use crate::workload::status::StatusSet;
use crate::{Invalid, NodeInfo};
use protocols::connector::HttpRequest;
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::Value;
use std::collections::BTreeMap;
use std::net::Ipv4Addr;
use std::time::Duration;

/// How to query and change the membership.
#[derive(Debug, Clone)]
pub struct MemberRecipe {
    list: ListRequest,
    remove: ChangeRequest,
    add: ChangeRequest,
    joins_with: Vec<CommandTemplate>,
    /// Response timeout. Default: 5 s.
    pub timeout: Duration,
}

/// The attributes that identify a node in a member list.
#[derive(Debug, Clone, Copy)]
pub struct NodeIdentity<'a> {
    /// The node's name, number and ports.
    pub info: &'a NodeInfo,
    /// The node's address.
    pub ip: Ipv4Addr,
    /// How many times the node has joined as a new member.
    pub joins: u32,
}

/// A membership change.
#[derive(Debug, Clone, Copy)]
pub enum MemberChange<'a> {
    /// Remove the member with this ID.
    Remove(&'a str),
    /// Add a node.
    Add,
}

/// Length limit of a member ID. IDs come from the system and are inserted into requests, so they
/// may contain only letters, digits and [`ID_PUNCTUATION`].
const ID_BYTES_MAX: usize = 100;
/// Enough for `host:port`. None of these ends a JSON string or a part of a URL's path.
const ID_PUNCTUATION: &[u8] = b"-_.:";

/// How to query and change the membership.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, expecting = "a table")]
#[schemars(rename = "Member")]
struct RawMember {
    /// The request for the member list.
    list: ListRequest,
    /// The request to remove a node. Variables: {node} {index} {ip} of the node that gets the
    /// request; {member} {member_index} {member_ip} {member_joins} of the node to remove, and its
    /// member {id}.
    remove: ChangeRequest,
    /// The request to add a node. Variables: as in `remove`, without {id}.
    add: ChangeRequest,
    /// Additional arguments for a node that starts as a new member. Its data directory is then
    /// empty, and {peers} lists only the current members.
    #[serde(default)]
    joins_with: Vec<CommandTemplate>,
    /// Response timeout in milliseconds.
    #[serde(default = "timeout_ms")]
    timeout_ms: u64,
}

fn timeout_ms() -> u64 {
    5_000
}

/// An HTTP request that changes the membership.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, expecting = "a table")]
#[schemars(rename = "MemberRequest")]
#[schemars(transform = crate::grpc::add_keys)]
struct ChangeRequest {
    /// The URL.
    url: ChangeTemplate,
    /// The method. Default: GET.
    #[serde(default = "Method::get")]
    method: Method,
    /// Names and values of headers.
    #[serde(default)]
    headers: BTreeMap<HeaderName, ChangeTemplate>,
    /// The body of the request.
    body: Option<ChangeTemplate>,
    /// The statuses that mean success. Default: 2xx.
    #[serde(default = "StatusSet::success")]
    status: StatusSet,
}

/// An HTTP request for the member list.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, expecting = "a table")]
#[schemars(rename = "MemberList")]
#[schemars(transform = crate::grpc::add_keys)]
struct ListRequest {
    /// The URL. Variables: {node} {index} {ip}.
    url: AddressTemplate,
    /// The method. Default: GET.
    #[serde(default = "Method::get")]
    method: Method,
    /// Names and values of headers.
    #[serde(default)]
    headers: BTreeMap<HeaderName, AddressTemplate>,
    /// The body of the request.
    body: Option<AddressTemplate>,
    /// The statuses that mean success. Default: 2xx.
    #[serde(default = "StatusSet::success")]
    status: StatusSet,
    /// JSON pointer to the member list in the response.
    members: Pointer,
    /// Matches a list element to a node: JSON pointers into the element, each with its expected text.
    /// Variables: {member} {member_index} {member_ip} {member_joins}.
    #[serde(rename = "where")]
    identity: BTreeMap<Pointer, ElementTemplate>,
    /// JSON pointer to the member ID in an element, a string or a number. This is {id}.
    id: Pointer,
}

validated!(MemberRecipe from RawMember, "a table");

impl TryFrom<RawMember> for MemberRecipe {
    type Error = Invalid;

    fn try_from(raw: RawMember) -> Result<Self, Invalid> {
        let (list, remove, add) = (raw.list, raw.remove, raw.add);
        if list.identity.values().all(|text| text.variables().is_empty()) {
            return Err(invalid!(
                "list: `where` must tell nodes apart, as in {{ \"/name\" = \"{{member}}\" }}"
            ));
        }
        check_request("list", &list.url, &list.headers)?;
        check_request("remove", &remove.url, &remove.headers)?;
        check_request("add", &add.url, &add.headers)?;
        let templates = add.headers.values().chain([&add.url]).chain(&add.body);
        let variables: Vec<_> = templates.flat_map(Template::variables).collect();
        if variables.contains(&ChangeVariable::Id) {
            return Err(invalid!(
                "add: {{id}} is unknown until the node is a member; use {{member}}"
            ));
        }
        Ok(MemberRecipe {
            list,
            remove,
            add,
            joins_with: raw.joins_with,
            timeout: milliseconds("timeout_ms", raw.timeout_ms, 60_000)?,
        })
    }
}

/// Checks the request in the field `name`.
fn check_request<V: Variable>(
    name: &str,
    url: &Template<V>,
    headers: &BTreeMap<HeaderName, Template<V>>,
) -> Result<(), Invalid> {
    check_url(url).map_err(|reason| invalid!("{name}: url: {reason}"))?;
    for value in headers.values() {
        check_header(&value.to_string()).map_err(|reason| invalid!("{name}: headers: {reason}"))?;
    }
    Ok(())
}

impl MemberRecipe {
    /// The request for the member list. `asked` is the node that gets the request.
    pub fn list(&self, asked: NodeIdentity<'_>) -> HttpRequest {
        let fill = |template: &AddressTemplate| fill_address(template, asked.info, &asked.ip.to_string());
        let list = &self.list;
        filled_request(&list.method, &list.url, &list.headers, list.body.as_ref(), fill)
    }

    /// Parses the member list from a response. Returns the member ID of each node in `nodes` that is a
    /// member, by node name.
    ///
    /// # Errors
    /// If the response is not a member list. The message may contain control characters.
    pub fn members(
        &self,
        status: u16,
        body: &[u8],
        nodes: &[NodeIdentity<'_>],
    ) -> Result<BTreeMap<String, String>, Invalid> {
        self.list.status.check(status)?;
        let document: Value =
            serde_json::from_slice(body).map_err(|error| invalid!("the response is not JSON: {error}"))?;
        let list = document
            .pointer(&self.list.members.0)
            .and_then(Value::as_array)
            .ok_or_else(|| invalid!("the response has no list at {:?}", self.list.members.0))?;
        let mut members = BTreeMap::new();
        for element in list {
            if let Some(node) = nodes.iter().find(|node| self.identifies(element, node)) {
                members.insert(node.info.name.to_owned(), self.id(element)?);
            }
        }
        Ok(members)
    }

    /// Whether a list element describes this node.
    fn identifies(&self, element: &Value, node: &NodeIdentity<'_>) -> bool {
        self.list.identity.iter().all(|(pointer, template)| {
            let text = template.fill(|variable| match variable {
                ElementVariable::Member => node.info.name.to_owned(),
                ElementVariable::MemberIndex => node.info.index.to_string(),
                ElementVariable::MemberIp => node.ip.to_string(),
                ElementVariable::MemberJoins => node.joins.to_string(),
            });
            match element.pointer(&pointer.0) {
                Some(Value::String(actual)) => *actual == text,
                Some(Value::Number(actual)) => actual.to_string() == text,
                _ => false,
            }
        })
    }

    fn id(&self, element: &Value) -> Result<String, Invalid> {
        let id = match element.pointer(&self.list.id.0) {
            Some(Value::String(text)) => text.clone(),
            Some(Value::Number(number)) => number.to_string(),
            _ => {
                return Err(invalid!(
                    "a member has no string or number at {:?}",
                    self.list.id.0
                ));
            }
        };
        let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || ID_PUNCTUATION.contains(&byte);
        // In a path, `..` would name another resource.
        if id.bytes().any(|byte| byte != b'.') && id.len() <= ID_BYTES_MAX && id.bytes().all(is_allowed) {
            Ok(id)
        } else {
            Err(invalid!(
                "a member ID must have 1 to {ID_BYTES_MAX} letters, digits and the characters - _ . :"
            ))
        }
    }

    /// The request for a membership change. `asked` is the node that gets the request.
    pub fn change(
        &self,
        asked: NodeIdentity<'_>,
        member: NodeIdentity<'_>,
        change: MemberChange<'_>,
    ) -> HttpRequest {
        let (request, id) = match change {
            MemberChange::Remove(id) => (&self.remove, id),
            MemberChange::Add => (&self.add, ""),
        };
        let fill = |template: &ChangeTemplate| {
            template.fill(|variable| match variable {
                ChangeVariable::Node => asked.info.name.to_owned(),
                ChangeVariable::Index => asked.info.index.to_string(),
                ChangeVariable::Index0 => (asked.info.index - 1).to_string(),
                ChangeVariable::Port => asked.info.port().to_string(),
                ChangeVariable::Ip => asked.ip.to_string(),
                ChangeVariable::Member => member.info.name.to_owned(),
                ChangeVariable::MemberIndex => member.info.index.to_string(),
                ChangeVariable::MemberIp => member.ip.to_string(),
                ChangeVariable::MemberJoins => member.joins.to_string(),
                ChangeVariable::Id => id.to_owned(),
            })
        };
        let body = request.body.as_ref();
        filled_request(&request.method, &request.url, &request.headers, body, fill)
    }

    /// Checks that an HTTP status means that the change was accepted.
    ///
    /// # Errors
    /// If the change was not accepted. The error lists the expected statuses.
    pub fn check_status(&self, change: MemberChange<'_>, status: u16) -> Result<(), Invalid> {
        match change {
            MemberChange::Remove(_) => self.remove.status.check(status),
            MemberChange::Add => self.add.status.check(status),
        }
    }

    /// Additional arguments of a node that starts as a new member.
    pub(crate) fn joins_with(&self) -> &[CommandTemplate] {
        &self.joins_with
    }
}

type ChangeTemplate = Template<ChangeVariable>;

type ElementTemplate = Template<ElementVariable>;

#[cfg(test)]
mod tests {
    use super::*;
    use crate::System;

    const ETCD: &str = include_str!("../../../systems/etcd.toml");

    fn recipe() -> MemberRecipe {
        System::parse(ETCD, "etcd.toml").unwrap().node.member.unwrap()
    }

    fn node(number: usize) -> NodeIdentity<'static> {
        NodeIdentity {
            info: Box::leak(Box::new(NodeInfo::new(&format!("n{number}"), number))),
            ip: Ipv4Addr::new(10, 0, 0, number as u8),
            joins: number as u32 / 3,
        }
    }

    #[test]
    fn a_member_list_yields_names_and_ids() {
        let nodes = [node(1), node(2), node(3)];
        let parse = |body: &str| recipe().members(200, body.as_bytes(), &nodes);
        let answer = r#"{"members": [
            {"ID": "10.0.0.1:2380", "name": "n1", "peerURLs": ["http://10.0.0.1:2380"]},
            {"ID": 7, "peerURLs": ["http://10.0.0.3:2381"]},
            {"ID": 8, "peerURLs": ["http://10.0.0.3:2380"]},
            {"ID": "9", "peerURLs": ["http://10.0.0.9:2380"]}]}"#;
        let expected =
            [("n1", "10.0.0.1:2380"), ("n3", "7")].map(|(node, id)| (node.to_owned(), id.to_owned()));
        assert_eq!(parse(answer), Ok(expected.into()));
        for wrong in [
            "",
            "[]",
            r#"{"members": 1}"#,
            r#"{"members": [{"ID": "..", "peerURLs": ["http://10.0.0.1:2380"]}]}"#,
            r#"{"members": [{"peerURLs": ["http://10.0.0.1:2380"]}]}"#,
            r#"{"members": [{"ID": "1\", \"x\": \"", "peerURLs": ["http://10.0.0.1:2380"]}]}"#,
        ] {
            assert!(parse(wrong).is_err(), "{wrong}");
        }
        assert!(recipe().members(503, answer.as_bytes(), &nodes).is_err());
    }

    #[test]
    fn change_request_goes_to_one_node_and_names_another() {
        let removal = recipe().change(node(1), node(3), MemberChange::Remove("81"));
        assert_eq!(removal.url, "http://10.0.0.1:2379/v3/cluster/member/remove");
        assert_eq!(removal.body.as_deref(), Some(r#"{"ID": "81"}"#));
        let addition = recipe().change(node(2), node(3), MemberChange::Add);
        assert_eq!(addition.url, "http://10.0.0.2:2379/v3/cluster/member/add");
        assert_eq!(
            addition.body.as_deref(),
            Some(r#"{"peerURLs": ["http://10.0.0.3:2381"]}"#)
        );
        assert!(recipe().check_status(MemberChange::Add, 200).is_ok());
        assert!(recipe().check_status(MemberChange::Add, 500).is_err());
    }

    #[test]
    fn invalid_requests_are_refused() {
        for (from, to, reason) in [
            (
                r#"where = { "/peerURLs/0" = "http://{member_ip}:238{member_joins}" }"#,
                r#"where = { "/name" = "n1" }"#,
                "`where` must tell nodes apart",
            ),
            (
                r#"{"ID": "{id}"}"#,
                r#"{"ID": "{name}"}"#,
                "unknown variable {name}",
            ),
            (
                r#"{"peerURLs": ["http://{member_ip}:238{member_joins}"]}"#,
                r#"{"ID": "{id}"}"#,
                "{id} is unknown",
            ),
            ("http://{ip}:2379/v3/cluster/member/add", "{ip}/add", "add: url"),
            (
                r#"members = "/members""#,
                r#"members = "members""#,
                "JSON pointer",
            ),
        ] {
            assert!(ETCD.contains(from), "{from}");
            let text = ETCD.replace(from, to);
            let error = System::parse(&text, "etcd.toml").unwrap_err().to_string();
            assert!(error.contains(reason), "{error}");
        }
    }
}
