//! A client operation over HTTP: a request, and the rules for its responses.
//!
//! `answer` interprets the responses. The harness sends the requests.

use crate::error::invalid;
pub(crate) use crate::placeholders::RequestVariable;
use crate::secret::Captured;
use crate::template::{Template, Variable, json_escaped};
use crate::validated::validated;
use crate::workload::answer::{AnswerRules, Response};
use crate::workload::preliminary::PreliminaryRequest;
use crate::workload::steps::{NO_WRITE, StepTemplates};
use crate::workload::values::plain;
use crate::{Addresses, Invalid, MatchedRule, NodeInfo};
use base64::Engine;
use base64::engine::general_purpose::STANDARD as BASE64;
use protocols::Completion;
use protocols::connector::{GRPC, HttpRequest};
use protocols::secret::percent_encode;
use protocols::sql::Dialect;
use serde_json::Value;
use std::borrow::Cow;
use std::collections::BTreeMap;

/// Executes a function of a workload with an HTTP request.
#[derive(Debug, Clone)]
pub struct HttpOperation {
    before: Vec<PreliminaryRequest>,
    pub(crate) call: HttpCall,
    pub(super) answers: AnswerRules,
}

/// An HTTP request with variables.
#[derive(Debug, Clone)]
pub(crate) struct HttpCall {
    pub method: Method,
    pub url: UrlTemplate,
    pub headers: BTreeMap<HeaderName, HeaderTemplate>,
    pub body: Option<RequestTemplate>,
    pub steps: Option<StepTemplates>,
}

/// Values of the variables in the request of an operation.
#[derive(Debug, Clone, Copy)]
pub struct RequestVariables<'a> {
    /// The node that gets the request, for `{node}`, `{index}` and `{port}`.
    pub node: &'a NodeInfo,
    /// `{ip}`: the node's address.
    pub ip: &'a str,
    /// For `{peers}` and the other placeholders about the whole cluster.
    pub addresses: &'a Addresses,
    /// `{key}`: key of the object. A JSON string in a body, percent-encoded in URL and headers.
    pub key: &'a str,
    /// `{value}`: the argument, as JSON in a body and as percent-encoded JSON in the URL and headers. The
    /// argument of a compare-and-set is a list of two values, `{old}` and `{new}`. The argument of a transfer
    /// is an object with the numbers `{from}`, `{to}` and `{amount}`.
    pub value: &'a Value,
    /// `{client}`: the client's ID. After an unknown outcome, the client continues with a new ID.
    pub client: u64,
    /// `{request}`: the request ID, which increases with each request.
    pub request: u64,
    /// Whether a string in the argument is written without quotes outside a JSON body. Lock owners keep their
    /// quotes.
    pub has_bare_strings: bool,
}

impl RequestVariables<'_> {
    /// The plain text of a variable, for a URL or a header. It is not yet encoded.
    pub(crate) fn text(&self, variable: RequestVariable) -> String {
        match variable {
            RequestVariable::Node => self.node.name.clone(),
            RequestVariable::Index => self.node.index.to_string(),
            RequestVariable::Index0 => (self.node.index - 1).to_string(),
            RequestVariable::Port => self.node.port().to_string(),
            // Commands run in the descriptor's directory.
            RequestVariable::Dir => ".".to_owned(),
            RequestVariable::Ip => self.ip.to_owned(),
            RequestVariable::First => {
                let mut hosts = self.addresses.hosts().iter();
                let first = hosts.find(|(node, _)| node.role == self.node.role);
                first.map_or(self.ip, |(_, ip)| ip).to_owned()
            }
            RequestVariable::Count => self.peers(RequestVariable::Peers).len().to_string(),
            RequestVariable::Peers | RequestVariable::Others => self.addresses.join(&self.peers(variable)),
            RequestVariable::Harness => self.addresses.harness.clone(),
            RequestVariable::Brace => "{".to_owned(),
            RequestVariable::Key => self.key.to_owned(),
            RequestVariable::KeyBase64 => BASE64.encode(self.key),
            RequestVariable::Value
            | RequestVariable::Old
            | RequestVariable::New
            | RequestVariable::From
            | RequestVariable::To
            | RequestVariable::Amount
            | RequestVariable::Field(_) => match self.argument(variable) {
                Value::String(text) if self.has_bare_strings => text.clone(),
                part => part.to_string(),
            },
            RequestVariable::Client => self.client.to_string(),
            RequestVariable::Request => self.request.to_string(),
            // HttpOperation::request fills it in, because it has the templates of the steps.
            RequestVariable::Steps => String::new(),
            RequestVariable::ValueBase64 | RequestVariable::OldBase64 | RequestVariable::NewBase64 => {
                BASE64.encode(self.argument(variable).to_string())
            }
        }
    }

    /// The entries of `{peers}` or `{others}`.
    fn peers(&self, list: RequestVariable) -> Vec<String> {
        let is_listed = |node: &NodeInfo| list == RequestVariable::Peers || node.name != self.node.name;
        self.addresses
            .list(|node| node.role == self.node.role && is_listed(node))
    }

    /// The text of a variable in a JSON body, inside or outside a string.
    fn json(&self, variable: RequestVariable, is_in_string: bool) -> String {
        match (variable, is_in_string) {
            (RequestVariable::Key, false) => Value::from(self.key).to_string(),
            (_, false) if is_argument(variable) => self.argument(variable).to_string(),
            (_, true) if is_argument(variable) => json_escaped(&plain(self.argument(variable))),
            (_, false) => self.text(variable),
            (_, true) => json_escaped(&self.text(variable)),
        }
    }

    /// The argument, or the part of it that a variable denotes.
    fn argument(&self, variable: RequestVariable) -> &Value {
        let steps = variable.part().into_iter().flat_map(|path| path.split('.'));
        steps.fold(self.value, |value, step| match step.parse::<usize>() {
            Ok(index) if value.is_array() => &value[index],
            _ => &value[step],
        })
    }
}

/// Whether a variable is the argument or a part of it, without an encoding.
fn is_argument(variable: RequestVariable) -> bool {
    use RequestVariable::{Amount, Field, From, New, Old, To, Value};
    matches!(variable, Value | Old | New | From | To | Amount | Field(_))
}

/// Builds a request from templates that share one set of variables and need no encoding.
pub(crate) fn filled_request<V>(
    method: &Method,
    url: &Template<V>,
    headers: &BTreeMap<HeaderName, Template<V>>,
    body: Option<&Template<V>>,
    fill: impl Fn(&Template<V>) -> String,
) -> HttpRequest {
    let headers = headers.iter().map(|(name, value)| (name.0.clone(), fill(value)));
    HttpRequest {
        method: method.0.clone(),
        url: fill(url),
        headers: headers.collect(),
        body: body.map(fill),
    }
}

impl HttpOperation {
    pub(crate) fn new(call: HttpCall, answers: AnswerRules) -> Result<HttpOperation, Invalid> {
        if call.uses(RequestVariable::Steps) && call.steps.is_none() {
            return Err(invalid!(
                "{{steps}} is used but not defined; add `steps` with a text for `read` and `write`"
            ));
        }
        if call.steps.as_ref().is_some_and(|steps| !steps.has_update()) {
            return Err(invalid!("{NO_WRITE}"));
        }
        let before = Vec::new();
        Ok(HttpOperation {
            before,
            call,
            answers,
        })
    }

    pub(crate) fn after(self, before: Vec<PreliminaryRequest>) -> HttpOperation {
        HttpOperation { before, ..self }
    }

    /// The requests that precede the operation's own request.
    pub fn before(&self) -> &[PreliminaryRequest] {
        &self.before
    }

    /// Like [`HttpOperation::request`], with the values that the preceding requests have captured.
    pub fn last_request(&self, variables: &RequestVariables<'_>, captured: &Captured) -> HttpRequest {
        self.call.with_captured(captured).request(variables)
    }

    pub(crate) fn uses(&self, variable: RequestVariable) -> bool {
        self.call.uses(variable) || self.before.iter().any(|request| request.uses(variable))
    }

    /// The request for these variables.
    pub fn request(&self, variables: &RequestVariables<'_>) -> HttpRequest {
        self.call.request(variables)
    }

    /// Interprets the response to an operation without an argument. Accepts any body; the result's size is
    /// bounded by the body's size.
    pub fn judge(&self, status: u16, body: &[u8]) -> Completion {
        self.judge_with_argument(status, body, &Value::Null)
    }

    /// Interprets the response to an operation with this argument. The result of a transaction includes the
    /// argument.
    pub fn judge_with_argument(&self, status: u16, body: &[u8], argument: &Value) -> Completion {
        self.answers.judge(Response::of_http(status, body), argument)
    }

    /// Describes the rule in `answers` that matches a response, if any: `answers[1]: status 409, so fail`.
    pub fn matching_rule(&self, status: u16, body: &[u8]) -> Option<MatchedRule> {
        self.answers.matching_rule(Response::of_http(status, body))
    }

    /// The response's values that violate the `where` of an ok rule, by JSON pointer. `None` if no ok rule
    /// with this status has an unmet condition.
    pub fn unmet_conditions(&self, status: u16, body: &[u8]) -> Option<Vec<(String, Value)>> {
        self.answers.unmet_by_response(Response::of_http(status, body))
    }

    /// The operation with the placeholders of its response rules replaced, for the response to one request.
    pub fn for_request(&self, variables: &RequestVariables<'_>) -> Cow<'_, HttpOperation> {
        match self.answers.for_request(variables) {
            Some(answers) => Cow::Owned(HttpOperation {
                answers,
                ..self.clone()
            }),
            None => Cow::Borrowed(self),
        }
    }

    /// Whether every successful call returns a value.
    pub fn returns_value(&self) -> bool {
        self.answers.return_value()
    }

    /// The URL, with a sample value for each variable.
    pub(crate) fn sample_url(&self) -> String {
        self.call
            .url
            .0
            .with_roles(&|_| Some("1".to_owned()))
            .fill(|_| "1".to_owned())
    }

    pub(crate) fn names_key(&self, place: KeyPlace) -> bool {
        let steps = self.call.steps.as_ref();
        let steps = steps.filter(|_| self.call.uses(RequestVariable::Steps));
        place.variables().iter().any(|variable| self.uses(*variable))
            || steps.is_some_and(|steps| steps.name_key(place))
    }
}

impl HttpCall {
    pub fn with_captured(&self, captured: &Captured) -> Cow<'_, HttpCall> {
        if captured.is_empty() {
            return Cow::Borrowed(self);
        }
        let mut call = self.clone();
        let headers = call.headers.values_mut().map(|header| &mut header.0);
        for template in headers.chain([&mut call.url.0]).chain(&mut call.body) {
            *template = template.with_captured(captured);
        }
        call.steps = call.steps.map(|steps| steps.with_captured(captured));
        Cow::Owned(call)
    }

    pub fn uses(&self, variable: RequestVariable) -> bool {
        let headers = self.headers.values().map(|header| &header.0);
        let mut templates = headers.chain([&self.url.0]).chain(&self.body);
        templates.any(|template| template.uses(variable))
    }

    /// The request for these variables.
    pub fn request(&self, variables: &RequestVariables<'_>) -> HttpRequest {
        let text = |variable| match (variable, &self.steps) {
            (RequestVariable::Steps, Some(steps)) => steps.fill(variables),
            _ => variables.text(variable),
        };
        // Names and addresses of nodes are safe. Keys and values may contain any character.
        let escaped = |variable| match variable {
            RequestVariable::Node
            | RequestVariable::Ip
            | RequestVariable::First
            | RequestVariable::Peers
            | RequestVariable::Others => variables.text(variable),
            _ => percent_encode(&text(variable)),
        };
        let encoded = |template: &Template<RequestVariable>| {
            template
                .with_role_lists(variables)
                .fill_as(&escaped, &text, &|base64| percent_encode(&base64))
        };
        // Unlike JSON, form encoding does not quote strings.
        let is_form = self.headers.iter().any(|(name, value)| {
            name.0 == "content-type" && value.0.to_string().contains("x-www-form-urlencoded")
        });
        let json = |variable, is_in_string| match variable {
            _ if is_argument(variable) && is_form && variables.has_bare_strings => escaped(variable),
            RequestVariable::Steps => text(variable),
            _ => variables.json(variable, is_in_string),
        };
        let body = self.body.as_ref().map(|body| body.with_role_lists(variables));
        let body = body.map(|body| {
            if is_form {
                body.with_secrets(&percent_encode).fill_json(&json, &text)
            } else {
                body.fill_json(&json, &text)
            }
        });
        let headers = self
            .headers
            .iter()
            .map(|(name, value)| (name.0.clone(), encoded(&value.0)));
        HttpRequest {
            method: self.method.0.clone(),
            url: encoded(&self.url.0.with_secrets(&percent_encode)),
            headers: headers.collect(),
            body,
        }
    }
}

/// Checks the URL of a request, with sample values for the variables.
pub(crate) fn check_url<V: Variable>(url: &Template<V>) -> Result<(), Invalid> {
    let url = url.with_roles(&|_| Some("1".to_owned()));
    let example = url.with_secrets(&|_| "1".to_owned()).fill(|_| "1".to_owned());
    if !example.starts_with("http://") && !example.starts_with("https://") {
        return Err(invalid!(
            "only URLs that begin with http:// or https:// are supported"
        ));
    }
    let parsed = url::Url::parse(&example).map_err(|error| invalid!("invalid URL: {error}"))?;
    if parsed.username().is_empty() && parsed.password().is_none() {
        Ok(())
    } else {
        Err(invalid!(
            "the URL must not contain a user; use an authorization header, or [node.login]"
        ))
    }
}

/// Where the operations of a workload have their keys.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum KeyPlace {
    /// Each operation has one key.
    Operation,
    /// Each step of a transaction has a key, as in `["r", 5, null]`.
    Steps,
}

impl KeyPlace {
    /// The variables that pass a key to the system.
    pub(crate) fn variables(self) -> &'static [RequestVariable] {
        use RequestVariable::{Key, KeyBase64, Value, ValueBase64};
        match self {
            KeyPlace::Operation => &[Key, KeyBase64],
            KeyPlace::Steps => &[Key, KeyBase64, Value, ValueBase64],
        }
    }
}

pub(crate) type RequestTemplate = Template<RequestVariable>;

impl RequestTemplate {
    pub(crate) fn names_key(&self, place: KeyPlace) -> bool {
        place.variables().iter().any(|variable| self.uses(*variable))
    }

    /// The text with the values of the variables, without any encoding.
    pub(crate) fn word(&self, variables: &RequestVariables<'_>) -> String {
        self.with_role_lists(variables)
            .fill(|variable| variables.text(variable))
    }

    /// Like [`RequestTemplate::word`], but a list of nodes alone may become one word for each node.
    pub(crate) fn words(&self, variables: &RequestVariables<'_>) -> Vec<String> {
        let is_split = variables.addresses.format.split && self.is_one_variable();
        let list = match (&self.variables()[..], &self.roles()[..]) {
            _ if !is_split => None,
            ([list @ (RequestVariable::Peers | RequestVariable::Others)], _) => Some(variables.peers(*list)),
            (_, [role]) => variables.addresses.of_role(role),
            _ => None,
        };
        list.unwrap_or_else(|| vec![self.word(variables)])
    }

    fn with_role_lists(&self, RequestVariables { addresses, .. }: &RequestVariables<'_>) -> Cow<'_, Self> {
        if self.roles().is_empty() {
            Cow::Borrowed(self)
        } else {
            Cow::Owned(self.with_roles(&|role| Some(addresses.join(&addresses.of_role(role)?))))
        }
    }

    /// The text with the values of the variables as SQL literals.
    pub(crate) fn sql(&self, dialect: Dialect, variables: &RequestVariables<'_>) -> String {
        self.with_role_lists(variables)
            .fill_sql(dialect, |variable| variables.text(variable))
    }
}

#[derive(Debug, Clone)]
pub(crate) struct UrlTemplate(Template<RequestVariable>);

validated!(UrlTemplate from String, "a string");

impl TryFrom<String> for UrlTemplate {
    type Error = Invalid;

    fn try_from(text: String) -> Result<Self, Invalid> {
        let template = Template::parse(&text)?;
        check_url(&template)?;
        Ok(Self(template))
    }
}

/// Checks the value of a header, or a part of it.
pub(crate) fn check_header(value: &str) -> Result<(), Invalid> {
    if value.bytes().all(|b| matches!(b, b' '..=b'~')) {
        Ok(())
    } else {
        Err(invalid!("a header value must be printable ASCII"))
    }
}

#[derive(Debug, Clone)]
pub(crate) struct HeaderTemplate(Template<RequestVariable>);

validated!(HeaderTemplate from String, "a string");

impl TryFrom<String> for HeaderTemplate {
    type Error = Invalid;

    fn try_from(text: String) -> Result<Self, Invalid> {
        check_header(&text)?;
        Template::parse(&text).map(Self)
    }
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct HeaderName(pub String);

validated!(HeaderName from String, "a string");

impl TryFrom<String> for HeaderName {
    type Error = Invalid;

    fn try_from(text: String) -> Result<Self, Invalid> {
        // `token` of RFC 9110, section 5.6.2.
        let is_token = |b: u8| b.is_ascii_alphanumeric() || b"!#$%&'*+-.^_`|~".contains(&b);
        if text.is_empty() || !text.bytes().all(is_token) {
            return Err(invalid!(
                "{text:?} is not the name of an HTTP header; an example is content-type"
            ));
        }
        Ok(Self(text.to_ascii_lowercase()))
    }
}

const METHODS: [&str; 6] = ["GET", "POST", "PUT", "PATCH", "DELETE", "HEAD"];

#[derive(Debug, Clone)]
pub(crate) struct Method(pub String);

validated!(Method from String, "a string");

impl Method {
    /// The default.
    pub(crate) fn get() -> Method {
        Method("GET".to_owned())
    }

    /// Whether the method only reads, according to RFC 9110, section 9.2.1.
    pub(crate) fn is_safe(&self) -> bool {
        ["GET", "HEAD"].contains(&self.0.as_str())
    }
}

impl TryFrom<String> for Method {
    type Error = Invalid;

    fn try_from(text: String) -> Result<Self, Invalid> {
        if METHODS.contains(&text.as_str()) || text == GRPC {
            Ok(Self(text))
        } else {
            Err(invalid!(
                "unknown method {text:?}; expected one of {}",
                METHODS.join(" ")
            ))
        }
    }
}
