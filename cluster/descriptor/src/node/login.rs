//! The `[node.login]` table of a descriptor: the account of the clients, for every protocol.
//!
//! [`protocols::connector`] performs the logins.

use crate::error::invalid;
use crate::placeholders::LoginVariable;
use crate::port::Port;
use crate::template::{Template, json_escaped};
use crate::workload::condition::Pointer;
use crate::workload::http_operation::{HeaderName, Method, check_header, check_url, filled_request};
use crate::{Invalid, NodeInfo, Secret, fill_secrets};
use protocols::connector::{Login, TOKEN, TokenRequest};
use protocols::secret::percent_encode;
use schemars::JsonSchema;
use serde::Deserialize;
use std::collections::BTreeMap;

/// The account of clients and probes. Write secrets as {env.NAME} or {file(PATH)}.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, expecting = "a table")]
#[schemars(rename = "Login")]
pub struct LoginRecipe {
    /// The user. Default: the user in the URL for SQL, the default user for RESP.
    user: Option<String>,
    /// The password.
    password: Option<String>,
    /// HTTP: a bearer token.
    token: Option<String>,
    /// HTTP: a request that returns a token.
    request: Option<LoginRequest>,
    /// HTTP: the headers that every request gets. Variables: {user} {password} {token}. Default: an
    /// authorization header, Bearer with a token and Basic without.
    #[serde(default)]
    headers: BTreeMap<HeaderName, LoginTemplate>,
    /// The ports that need the login. Default: all.
    #[serde(default)]
    ports: Vec<Port>,
}

/// An HTTP request that returns a token. Variables: {user} {password} {node} {ip} {port}.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, expecting = "a table")]
#[schemars(transform = crate::grpc::add_keys)]
struct LoginRequest {
    /// The URL.
    url: LoginTemplate,
    /// The method. Default: POST.
    method: Option<Method>,
    /// Names and values of headers.
    #[serde(default)]
    headers: BTreeMap<HeaderName, LoginTemplate>,
    /// The body: JSON, or a form if the content-type header says so.
    body: Option<LoginTemplate>,
    /// JSON pointer to the token in the response.
    token: Pointer,
}

type LoginTemplate = Template<LoginVariable>;

impl LoginRecipe {
    pub(crate) fn check(&self) -> Result<(), Invalid> {
        if self.password.is_none() && self.token.is_none() && self.headers.is_empty() {
            return Err(invalid!(
                "login: add `password` or `token`, such as \"{{env.DB_PASSWORD}}\""
            ));
        }
        let of_request = self.request.iter().flat_map(|request| request.headers.values());
        for value in self.headers.values().chain(of_request) {
            check_header(&value.to_string()).map_err(|reason| invalid!("login: headers: {reason}"))?;
        }
        let Some(request) = &self.request else {
            return Ok(());
        };
        check_url(&request.url).map_err(|reason| invalid!("login.request: url: {reason}"))
    }

    /// The name of a value that the login uses, and that no hook has captured yet.
    pub fn missing_value(&self) -> Option<String> {
        let of_request = self
            .request
            .iter()
            .flat_map(|it| it.headers.values().chain([&it.url]).chain(&it.body));
        let templates = self.headers.values().chain(of_request).map(Template::to_string);
        let texts = [&self.user, &self.password, &self.token]
            .into_iter()
            .flatten()
            .cloned();
        texts
            .chain(templates)
            .find_map(|text| Secret::missing_in(&text).pop())
    }

    /// The fixed token, if there is one.
    pub fn token(&self) -> Option<String> {
        self.token.as_deref().map(fill_secrets)
    }

    /// The login at one node, with the values of the secrets. A fixed token takes precedence over `request`.
    pub fn login(&self, node: &NodeInfo, ip: &str) -> Login {
        let [user, password] = [&self.user, &self.password].map(|text| text.as_deref().map(fill_secrets));
        let text = |variable| match variable {
            LoginVariable::User => user.clone().unwrap_or_default(),
            LoginVariable::Password => password.clone().unwrap_or_default(),
            LoginVariable::Token => self.token().unwrap_or_else(|| TOKEN.to_owned()),
            LoginVariable::Node => node.name.clone(),
            LoginVariable::Index => node.index.to_string(),
            LoginVariable::Index0 => (node.index - 1).to_string(),
            LoginVariable::Ip => ip.to_owned(),
            LoginVariable::Port => node.port().to_string(),
        };
        let mut headers = self.headers.clone();
        if headers.is_empty() {
            let value = if self.token.is_some() || self.request.is_some() {
                "Bearer {token}"
            } else {
                "Basic {base64({user}:{password})}"
            };
            let value = Template::parse(value).expect("the variables exist");
            headers.insert(HeaderName("authorization".to_owned()), value);
        }
        let request = self.request.as_ref().filter(|_| self.token.is_none());
        Login {
            headers: headers
                .into_iter()
                .map(|(name, value)| (name.0, value.fill(text)))
                .collect(),
            request: request.map(|request| request.fill(&text)),
            ports: node.ports_of(&self.ports),
            user: user.clone(),
            password: password.clone(),
        }
    }
}

impl LoginRequest {
    fn fill(&self, text: &dyn Fn(LoginVariable) -> String) -> TokenRequest {
        let method = self.method.clone().unwrap_or_else(|| Method("POST".to_owned()));
        let mut request = filled_request(&method, &self.url, &self.headers, None, |template| {
            template.fill(text)
        });
        let encoded = |template: &LoginTemplate| {
            let template = template.with_secrets(&percent_encode);
            template.fill_as(&|variable| percent_encode(&text(variable)), text, &|it| {
                percent_encode(&it)
            })
        };
        request.url = encoded(&self.url);
        request.body = self.body.as_ref().map(|body| {
            if request.is_form() {
                encoded(body)
            } else {
                body.fill_json(&|variable, _| json_escaped(&text(variable)), text)
            }
        });
        TokenRequest {
            request,
            pointer: self.token.0.clone(),
        }
    }
}
