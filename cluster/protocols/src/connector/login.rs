//! The account of the clients, and the headers that prove it in HTTP and gRPC.
//!
//! All clients and probes of a node share the token of a login request, and keep it until the node responds
//! with status 401 or UNAUTHENTICATED. A login for each connection would hide faults: etcd, for example, needs a quorum to log a
//! client in, but not to serve a stale read.

use super::{Connector, HttpRequest, Rejection};
use crate::{secret, status};
use serde_json::Value;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::{fmt, io};

/// Stands for the token of the login request in [`Login::headers`].
pub const TOKEN: &str = "\0";

/// The login settings of one node.
#[derive(Clone, Default)]
pub struct Login {
    /// The user for RESP and SQL.
    pub user: Option<String>,
    /// The password for RESP and SQL.
    pub password: Option<String>,
    /// The headers that every HTTP request gets, with names in lower case.
    pub headers: Vec<(String, String)>,
    /// The request that returns the value for [`TOKEN`].
    pub request: Option<TokenRequest>,
    /// The ports that need the login. Empty means all ports.
    pub ports: Vec<u16>,
}

impl fmt::Debug for Login {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Login").finish_non_exhaustive()
    }
}

/// An HTTP request that returns a token.
#[derive(Clone)]
pub struct TokenRequest {
    /// The request, which includes the password.
    pub request: HttpRequest,
    /// JSON pointer to the token in the response.
    pub pointer: String,
}

/// The login headers for one HTTP request.
#[derive(Default)]
pub struct Credentials {
    pub(super) headers: Vec<(String, String)>,
    token: Option<String>,
}

/// The current token of a node.
#[derive(Default)]
pub struct Session {
    token: Mutex<Option<String>>,
    /// Held during a login request, so that waiting clients use its token instead of logging in too.
    login_lock: tokio::sync::Mutex<()>,
}

impl Session {
    pub fn end(&self) {
        *self.token() = None;
    }

    fn token(&self) -> MutexGuard<'_, Option<String>> {
        self.token.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl fmt::Debug for Session {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Session").finish_non_exhaustive()
    }
}

impl Connector {
    /// The login headers for a request. Sends the login request if there is no current token.
    ///
    /// # Errors
    /// If the login request fails.
    pub async fn credentials(&self, request: &HttpRequest) -> io::Result<Credentials> {
        let login = match self.current_login() {
            Some(_) => self.login(request.address()?.1),
            None => None,
        };
        let Some(login) = login else {
            return Ok(Credentials::default());
        };
        let token = match &login.request {
            Some(request) => Some(self.token(request).await?),
            None => None,
        };
        let with_token = |(name, value): &(String, String)| {
            (
                name.clone(),
                value.replace(TOKEN, token.as_deref().unwrap_or_default()),
            )
        };
        let headers = login.headers.iter().map(with_token).collect();
        Ok(Credentials { headers, token })
    }

    /// Discards the token of these credentials if the node no longer accepts it. The next request logs in
    /// again.
    pub fn observe_status(&self, credentials: &Credentials, status: u16) {
        if status::demands_login(status) {
            // Another client may have replaced the token already.
            self.session
                .token()
                .take_if(|token| credentials.token.as_ref() == Some(&*token));
        }
    }

    /// The rejection that the status of a response implies, if any.
    pub fn rejection(&self, request: &HttpRequest, status: u16) -> Option<Rejection> {
        let (_, port) = request.address().ok().filter(|_| status::demands_login(status))?;
        let response = format!("status {}", status::name(status));
        Some(match self.login(port) {
            Some(_) => Rejection::login(&response),
            None => Rejection::no_login(&response),
        })
    }

    async fn token(&self, login: &TokenRequest) -> io::Result<String> {
        let _login = self.session.login_lock.lock().await;
        if let Some(token) = self.session.token().clone() {
            return Ok(token);
        }
        let response = self.send(&login.request, &Credentials::default(), true).await?;
        let token = parse_token(response.status, &response.body, &login.pointer)?;
        secret::hide_temporary(&token);
        *self.session.token() = Some(token.clone());
        Ok(token)
    }
}

fn parse_token(status: u16, body: &[u8], pointer: &str) -> io::Result<String> {
    let name = status::name(status);
    // Timeouts and overload say nothing about the password.
    if status::is_transient(status) {
        return Err(io::Error::other(format!("the login request got status {name}")));
    }
    if !status::is_success(status) {
        let body = String::from_utf8_lossy(body);
        return Err(Rejection::login(&format!("status {name} {}", secret::mask(body.trim()))).into());
    }
    let document: Value = serde_json::from_slice(body).unwrap_or_default();
    let token = document.pointer(pointer).and_then(Value::as_str);
    let token = token.filter(|token| !token.is_empty() && token.bytes().all(|byte| byte.is_ascii_graphic()));
    // The message omits the body, which may have the token in another place.
    let missing = || Rejection::login(&format!("the response has no token at {pointer:?}")).into();
    token.map(str::to_owned).ok_or_else(missing)
}
