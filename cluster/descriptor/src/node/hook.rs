//! `[[node.hook]]`: a request or a program that the harness repeats until it succeeds, during the start of
//! the cluster or of a node. The key `setup` of `[node]` is a short form of one hook.
//!
//! The `cluster` crate runs the hooks. Read next: `workload::expectation` for success and captured values.

use super::file::NodeFilter;
use super::{CommandLine, CommandTemplate, CommandVariable, NodeRecipe, NodeVariables};
use crate::error::invalid;
use crate::milliseconds::Milliseconds;
use crate::secret::{Captured, Secret};
use crate::template::Template;
use crate::validated::validated;
use crate::workload::capture::{Capture, CaptureName};
use crate::workload::expectation::{Expectation, UnexpectedResponse};
use crate::workload::http_operation::{HeaderName, Method, check_header, check_url, filled_request};
use crate::{HttpRequest, Invalid, StatusSet};
use protocols::connector::HttpResponse;
use protocols::secret::{hide, percent_encode};
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::Value;
use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

/// The moment at which a hook runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum HookEvent {
    /// Once, when the first node has been started. The node need not be ready.
    Setup,
    /// After every start of a node, before its readiness probe.
    Start,
    /// Once, when all nodes are ready.
    Ready,
}

/// A hook with its variables unexpanded.
#[derive(Debug, Clone)]
pub struct Hook {
    /// When the hook runs.
    pub event: HookEvent,
    /// Whether the hook waits until all nodes have been started, as the key `setup` does.
    pub needs_all_nodes: bool,
    /// The time limit of all attempts together. Default: the readiness timeout.
    pub timeout: Option<Duration>,
    nodes: NodeFilter,
    action: Action,
    expectation: Expectation<CommandVariable>,
}

#[derive(Debug, Clone)]
enum Action {
    Http {
        method: Method,
        url: CommandTemplate,
        headers: BTreeMap<HeaderName, CommandTemplate>,
        body: Option<CommandTemplate>,
        logs_in: bool,
    },
    Command(Vec<CommandTemplate>),
    Exec(Vec<CommandTemplate>),
}

/// One attempt of a hook.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum HookCall {
    /// An HTTP request.
    Http {
        /// The request.
        request: HttpRequest,
        /// Whether the request gets the headers of `[node.login]`.
        logs_in: bool,
    },
    /// A program on the machine of the harness. Its stdout is the response.
    Command(Vec<String>),
    /// A program inside the node.
    Exec(CommandLine),
}

/// A request or a program that is repeated until it succeeds. It has the variables of the node's command.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, expecting = "a table")]
#[schemars(rename = "Hook")]
#[schemars(transform = crate::grpc::add_keys)]
struct RawHook {
    /// When the hook runs.
    on: HookEvent,
    /// The nodes for which the hook runs. Default: all for "start", otherwise first.
    nodes: Option<NodeFilter>,
    /// HTTP: the URL.
    url: Option<CommandTemplate>,
    /// HTTP: the method. Default: GET.
    method: Option<Method>,
    /// HTTP: names and values of headers.
    #[serde(default)]
    headers: BTreeMap<HeaderName, CommandTemplate>,
    /// HTTP: the body.
    body: Option<CommandTemplate>,
    /// HTTP: whether the request uses [node.login]. Default: true.
    login: Option<bool>,
    /// HTTP: the statuses that mean success. Default: 2xx.
    status: Option<StatusSet>,
    /// A program on this machine that has to exit with status 0. Its stdout is the response.
    command: Option<Vec<CommandTemplate>>,
    /// A program inside the node that has to exit with status 0.
    exec: Option<Vec<CommandTemplate>>,
    /// A regular expression that the response has to contain.
    #[serde(rename = "match")]
    pattern: Option<String>,
    /// Conditions on the response, as in `answers`, or { length = "{count}" }.
    #[serde(default, rename = "where")]
    conditions: BTreeMap<String, Value>,
    /// The values of {captured.NAME}, by name.
    #[serde(default)]
    capture: BTreeMap<CaptureName, Capture>,
    /// The time limit of all attempts together. Default: the limit of [node.ready].
    #[schemars(with = "Option<u32>", range(max = 3_600_000))]
    timeout_ms: Option<Milliseconds>,
}

validated!(Hook from RawHook, "a table");

impl RawHook {
    fn take_action(&mut self) -> Result<Action, Invalid> {
        let has_http_keys = self.method.is_some()
            || !self.headers.is_empty()
            || self.body.is_some()
            || self.login.is_some()
            || self.status.is_some()
            || self.capture.values().any(Capture::reads_header);
        match (self.url.take(), self.command.take(), self.exec.take()) {
            (Some(url), None, None) => {
                check_url(&url).map_err(|reason| invalid!("url: {reason}"))?;
                self.headers
                    .values()
                    .try_for_each(|value| check_header(&value.to_string()))?;
                Ok(Action::Http {
                    method: self.method.take().unwrap_or_else(Method::get),
                    url,
                    headers: std::mem::take(&mut self.headers),
                    body: self.body.take(),
                    logs_in: self.login.unwrap_or(true),
                })
            }
            (None, Some(_), None) | (None, None, Some(_)) if has_http_keys => Err(invalid!(
                "`method`, `headers`, `body`, `login`, `status` and `header` are for HTTP and need `url`"
            )),
            (None, Some(words), None) if !words.is_empty() => Ok(Action::Command(words)),
            (None, None, Some(words)) if !words.is_empty() => Ok(Action::Exec(words)),
            _ => Err(invalid!(
                "expected one of `url`, `command` (a program on this machine) and `exec` (a program inside the node)"
            )),
        }
    }
}

impl TryFrom<RawHook> for Hook {
    type Error = Invalid;

    fn try_from(mut raw: RawHook) -> Result<Self, Invalid> {
        let action = raw.take_action()?;
        let expectation = Expectation::new(raw.status, raw.pattern, raw.conditions, raw.capture)?;
        if matches!(action, Action::Exec(_)) && expectation.reads_body() {
            return Err(invalid!(
                "`exec` has only an exit status; for `match`, `where` and `capture`, use `command` or `url`"
            ));
        }
        let nodes = match (raw.on, raw.nodes) {
            (HookEvent::Start, nodes) => nodes.unwrap_or(NodeFilter::All),
            (_, None | Some(NodeFilter::First)) => NodeFilter::First,
            (HookEvent::Ready, Some(nodes)) if expectation.captures.is_empty() => nodes,
            _ => {
                return Err(invalid!(
                    "a \"setup\" hook, and a \"ready\" hook with `capture`, run only for the first node; remove `nodes`"
                ));
            }
        };
        Ok(Hook {
            event: raw.on,
            needs_all_nodes: false,
            timeout: raw.timeout_ms.map(|limit| limit.0),
            nodes,
            action,
            expectation,
        })
    }
}

impl fmt::Display for Hook {
    /// Writes the request or the command, with its variables unexpanded.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.action {
            Action::Http { method, url, .. } => write!(f, "{} {url}", method.0),
            Action::Command(words) | Action::Exec(words) => {
                f.write_str(&Vec::from_iter(words.iter().map(Template::to_string)).join(" "))
            }
        }
    }
}

impl Hook {
    /// The hook for the key `setup` of `[node]`, unless the command is empty.
    pub(super) fn setup(command: Vec<CommandTemplate>) -> Option<Hook> {
        (!command.is_empty()).then(|| Hook {
            event: HookEvent::Setup,
            needs_all_nodes: true,
            timeout: None,
            nodes: NodeFilter::First,
            action: Action::Exec(command),
            expectation: Expectation::default(),
        })
    }

    /// Whether the hook runs for a node. `number` counts the nodes that have this hook, from 1.
    pub fn selects(&self, number: usize) -> bool {
        self.nodes.selects(number)
    }

    /// Whether the hook is a program inside the node.
    pub fn is_exec(&self) -> bool {
        matches!(self.action, Action::Exec(_))
    }

    /// Whether the hook may change something, so that a second success cannot be expected.
    pub fn may_change_state(&self) -> bool {
        matches!(&self.action, Action::Http { method, .. } if !method.is_safe())
    }

    /// The name of a value that the hook uses, and that no hook has captured yet.
    pub fn missing_value(&self, captured: &Captured) -> Option<String> {
        let texts = Vec::from_iter(self.templates().map(Template::to_string));
        let missing = texts.iter().flat_map(|text| Secret::missing_in(text));
        missing.into_iter().find(|name| !captured.contains_key(name))
    }

    /// Builds an attempt. The values in `captured` take precedence over the values of the cluster.
    pub fn call(&self, node: &NodeRecipe, variables: &NodeVariables<'_>, captured: &Captured) -> HookCall {
        let bind =
            |words: &[CommandTemplate]| Vec::from_iter(words.iter().map(|it| it.with_captured(captured)));
        let fill = |template: &CommandTemplate| node.fill(&template.with_captured(captured), variables);
        let (method, url, headers, body, logs_in) = match &self.action {
            Action::Exec(words) => {
                return HookCall::Exec(node.fill_command(&bind(words), &node.env, variables));
            }
            Action::Command(words) => return HookCall::Command(words.iter().map(fill).collect()),
            Action::Http {
                method,
                url,
                headers,
                body,
                logs_in,
            } => (method, url, headers, body, *logs_in),
        };
        let mut request = filled_request(method, url, headers, None, fill);
        let encoded =
            |text: &CommandTemplate| fill(&text.with_captured(captured).with_secrets(&percent_encode));
        request.url = encoded(url);
        request.body = body.as_ref().map(|body| {
            if request.is_form() {
                encoded(body)
            } else {
                fill(&body.with_captured(captured).with_secrets_for_json())
            }
        });
        HookCall::Http { request, logs_in }
    }

    /// Checks the response of an attempt, and returns its values. The secrets among them are hidden from now on.
    ///
    /// # Errors
    /// If the attempt has not succeeded.
    pub fn check(
        &self,
        response: &HttpResponse,
        node: &NodeRecipe,
        variables: &NodeVariables<'_>,
        captured: &Captured,
    ) -> Result<Captured, UnexpectedResponse> {
        let fill = |template: &CommandTemplate| node.fill(&template.with_captured(captured), variables);
        let values = self.expectation.check(response, &fill)?;
        let captures = self.expectation.captures.iter();
        let secrets = captures.filter(|(_, capture)| capture.is_secret != Some(false));
        secrets.for_each(|(name, _)| hide(&values[&name.0]));
        Ok(values)
    }

    pub(super) fn templates(&self) -> impl Iterator<Item = &CommandTemplate> {
        let own: Vec<_> = match &self.action {
            Action::Http {
                url, headers, body, ..
            } => headers.values().chain([url]).chain(body).collect(),
            Action::Command(words) | Action::Exec(words) => words.iter().collect(),
        };
        own.into_iter().chain(self.expectation.templates())
    }
}
