//! The `[node.member]` table of a descriptor: how to list, remove and add members, and how to start a node as
//! a new member.
//!
//! The `cluster` crate sends the requests. The `nemesis` crate decides which member to remove, and when.

use crate::error::invalid;
use crate::node::CommandTemplate;
use crate::node::readiness::{check_not_empty, milliseconds};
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
    list: RequestTemplate,
    remove: RequestTemplate,
    add: RequestTemplate,
    members: Pointer,
    identity: BTreeMap<Pointer, ElementTemplate>,
    id: Pointer,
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

/// A request to one node.
#[derive(Debug, Clone)]
pub enum MemberRequest {
    /// An HTTP or gRPC request.
    Http(HttpRequest, ExpectedStatus),
    /// A program and its arguments, to be run in the descriptor's directory. Exit status 0 means success.
    Program(Vec<String>),
}

/// The statuses that mean success.
#[derive(Debug, Clone)]
pub struct ExpectedStatus(StatusSet);

impl ExpectedStatus {
    /// # Errors
    /// If the status means no success. The error lists the expected statuses.
    pub fn check(&self, status: u16) -> Result<(), Invalid> {
        self.0.check(status)
    }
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
    remove: RequestTemplate,
    /// The request to add a node. Variables: as in `remove`, without {id}.
    add: RequestTemplate,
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

/// An HTTP request or a program that changes the membership.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, expecting = "a table")]
#[schemars(rename = "MemberRequest")]
#[schemars(transform = crate::grpc::add_keys)]
struct RequestTemplate {
    /// The URL.
    url: Option<ChangeTemplate>,
    /// In place of `url`: a program, then its arguments. Exit status 0 means success.
    command: Option<Vec<ChangeTemplate>>,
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

/// An HTTP request or a program that returns the member list.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, expecting = "a table")]
#[schemars(rename = "MemberList")]
#[schemars(transform = crate::grpc::add_keys)]
struct ListRequest {
    /// The URL. Variables: {node} {index} {ip}.
    url: Option<ChangeTemplate>,
    /// In place of `url`: a program that prints the response, then its arguments.
    command: Option<Vec<ChangeTemplate>>,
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
        use ChangeVariable::{Id, Member, MemberIndex, MemberIp, MemberJoins};
        let (list, remove, add) = (raw.list, raw.remove, raw.add);
        if list.identity.values().all(|text| text.variables().is_empty()) {
            return Err(invalid!(
                "list: `where` must tell nodes apart, as in {{ \"/name\" = \"{{member}}\" }}"
            ));
        }
        let request = RequestTemplate {
            url: list.url,
            command: list.command,
            method: list.method,
            headers: list.headers,
            body: list.body,
            status: list.status,
        };
        request.check("list", &[Member, MemberIndex, MemberIp, MemberJoins, Id])?;
        remove.check("remove", &[])?;
        add.check("add", &[Id])?;
        Ok(MemberRecipe {
            list: request,
            remove,
            add,
            members: list.members,
            identity: list.identity,
            id: list.id,
            joins_with: raw.joins_with,
            timeout: milliseconds("timeout_ms", raw.timeout_ms, 60_000)?,
        })
    }
}

impl RequestTemplate {
    /// Checks the request in the field `name`, for which some variables have no value.
    fn check(&self, name: &str, unknown: &[ChangeVariable]) -> Result<(), Invalid> {
        let has_http_keys = self.method.0 != Method::get().0
            || self.status != StatusSet::success()
            || !self.headers.is_empty()
            || self.body.is_some();
        let checked = match (&self.url, &self.command) {
            (Some(url), None) => check_url(url).map_err(|reason| invalid!("url: {reason}")),
            (None, Some(words)) if !has_http_keys => {
                check_not_empty(words, "the program, then its arguments")
            }
            _ => Err(invalid!("expected `url` or `grpc`, or else only `command`")),
        };
        checked.map_err(|reason| invalid!("{name}: {reason}"))?;
        for value in self.headers.values() {
            check_header(&value.to_string()).map_err(|reason| invalid!("{name}: headers: {reason}"))?;
        }
        let words = self.command.iter().flatten();
        let templates = self
            .headers
            .values()
            .chain(&self.url)
            .chain(&self.body)
            .chain(words);
        match templates
            .flat_map(Template::variables)
            .find(|it| unknown.contains(it))
        {
            Some(variable) => Err(invalid!(
                "{name}: {{{}}} is unknown in this request; `add` can use {{member}}, and `list` {{node}}",
                variable.name()
            )),
            None => Ok(()),
        }
    }

    fn fill(&self, asked: NodeIdentity<'_>, member: NodeIdentity<'_>, id: &str) -> MemberRequest {
        let fill = |template: &ChangeTemplate| {
            template.fill(|variable| match variable {
                ChangeVariable::Node => asked.info.name.to_owned(),
                ChangeVariable::Index => asked.info.index.to_string(),
                ChangeVariable::Index0 => (asked.info.index - 1).to_string(),
                ChangeVariable::Port => asked.info.port().to_string(),
                ChangeVariable::Ip => asked.ip.to_string(),
                ChangeVariable::Dir => ".".to_owned(),
                ChangeVariable::Member => member.info.name.to_owned(),
                ChangeVariable::MemberIndex => member.info.index.to_string(),
                ChangeVariable::MemberIp => member.ip.to_string(),
                ChangeVariable::MemberJoins => member.joins.to_string(),
                ChangeVariable::Id => id.to_owned(),
            })
        };
        match &self.url {
            Some(url) => MemberRequest::Http(
                filled_request(&self.method, url, &self.headers, self.body.as_ref(), fill),
                ExpectedStatus(self.status.clone()),
            ),
            None => MemberRequest::Program(self.command.iter().flatten().map(fill).collect()),
        }
    }
}

impl MemberRecipe {
    /// The request for the member list. `asked` is the node that gets the request.
    pub fn list(&self, asked: NodeIdentity<'_>) -> MemberRequest {
        self.list.fill(asked, asked, "")
    }

    /// Parses the member list from a response. Returns the member ID of each node in `nodes` that is a
    /// member, by node name.
    ///
    /// # Errors
    /// If the response is not a member list. The message may contain control characters.
    pub fn members(
        &self,
        body: &[u8],
        nodes: &[NodeIdentity<'_>],
    ) -> Result<BTreeMap<String, String>, Invalid> {
        let document: Value =
            serde_json::from_slice(body).map_err(|error| invalid!("the response is not JSON: {error}"))?;
        let list = document
            .pointer(&self.members.0)
            .and_then(Value::as_array)
            .ok_or_else(|| invalid!("the response has no list at {:?}", self.members.0))?;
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
        self.identity.iter().all(|(pointer, template)| {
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
        let id = match element.pointer(&self.id.0) {
            Some(Value::String(text)) => text.clone(),
            Some(Value::Number(number)) => number.to_string(),
            _ => {
                return Err(invalid!("a member has no string or number at {:?}", self.id.0));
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
    ) -> MemberRequest {
        match change {
            MemberChange::Remove(id) => self.remove.fill(asked, member, id),
            MemberChange::Add => self.add.fill(asked, member, ""),
        }
    }

    /// The words of the requests that are programs, with their placeholders.
    pub(crate) fn command_words(&self) -> impl Iterator<Item = String> {
        let requests = [&self.list, &self.remove, &self.add].into_iter();
        requests
            .flat_map(|it| it.command.iter().flatten())
            .map(Template::to_string)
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
        let parse = |body: &str| recipe().members(body.as_bytes(), &nodes);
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
    }

    #[test]
    fn change_request_goes_to_one_node_and_names_another() {
        let http = |request| match request {
            MemberRequest::Http(request, status) => (request, status),
            MemberRequest::Program(argv) => panic!("{argv:?}"),
        };
        let (removal, _) = http(recipe().change(node(1), node(3), MemberChange::Remove("81")));
        assert_eq!(removal.url, "http://10.0.0.1:2379/v3/cluster/member/remove");
        assert_eq!(removal.body.as_deref(), Some(r#"{"ID": "81"}"#));
        let (addition, status) = http(recipe().change(node(2), node(3), MemberChange::Add));
        assert_eq!(addition.url, "http://10.0.0.2:2379/v3/cluster/member/add");
        assert_eq!(
            addition.body.as_deref(),
            Some(r#"{"peerURLs": ["http://10.0.0.3:2381"]}"#)
        );
        assert!(status.check(200).is_ok());
        assert!(status.check(500).is_err());
    }

    #[test]
    fn a_command_has_no_http_keys() {
        let parse = |keys: &str| {
            let text = include_str!("../../../systems/zookeeper-reconfig.toml");
            let table = "[node.member.remove]\n";
            System::parse(
                &text.replace(table, &format!("{table}{keys}\n")),
                "zookeeper.toml",
            )
        };
        assert!(parse("").is_ok());
        for key in [
            "method = 'DELETE'",
            "status = 404",
            "body = 'x'",
            "headers.x = 'y'",
        ] {
            let error = parse(key).unwrap_err().to_string();
            assert!(error.contains("or else only `command`"), "{error}");
        }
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
                "/member/list",
                "/member/list/{member}",
                "list: {member} is unknown",
            ),
            (
                r#"url = "http://{ip}:2379/v3/cluster/member/add""#,
                "",
                "add: expected `url`",
            ),
            (
                r#"url = "http://{ip}:2379/v3/cluster/member/add""#,
                r#"command = ["add"]"#,
                "add: expected `url`",
            ),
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
