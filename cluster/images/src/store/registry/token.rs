//! Responds to a registry's authentication challenge to get pull access to an image.
//!
//! Follows the [token authentication](https://distribution.github.io/distribution/spec/auth/token/)
//! specification.

use base64::{Engine, prelude::BASE64_STANDARD};
use reqwest::Url;
use reqwest::header::{self, HeaderMap};
use serde::Deserialize;

use super::client::{Client, Failure, text};
use super::logins::Login;
use crate::error::Problem;
use crate::source::is_local;

#[derive(Deserialize)]
struct TokenResponse {
    token: Option<String>,
    access_token: Option<String>,
}

/// Returns the value for the `Authorization` header.
pub fn authorize(client: &Client, challenge: &HeaderMap, login: Option<&Login>) -> Result<String, Failure> {
    let needed = || Problem::LoginNeeded {
        registry: client.name.registry.clone(),
    };
    let challenges = challenge
        .get_all(header::WWW_AUTHENTICATE)
        .iter()
        .filter_map(|value| value.to_str().ok());
    let challenges: Vec<(String, Vec<(String, String)>)> = challenges.map(parse).collect();
    let parameters = |scheme: &str| {
        challenges
            .iter()
            .find(|(found, _)| found == scheme)
            .map(|(_, values)| values)
    };
    if let Some(parameters) = parameters("bearer") {
        return Ok(format!("Bearer {}", token(client, parameters, login)?));
    }
    match (parameters("basic"), login) {
        (Some(_), Some(Login::Password { user, password })) => Ok(basic(user, password)),
        _ => Err(needed().into()),
    }
}

fn token(client: &Client, parameters: &[(String, String)], login: Option<&Login>) -> Result<String, Failure> {
    let parameter = |name: &str| {
        parameters
            .iter()
            .find(|(found, _)| found == name)
            .map(|(_, value)| value.as_str())
    };
    let realm = parameter("realm").unwrap_or_default();
    let uri: Url = realm
        .parse()
        .map_err(|_| client.broken("its login server has no valid address"))?;
    // Never send a password to another machine unencrypted, unless the user has configured that.
    let is_protected = uri.scheme() == "https" || uri.host_str().is_some_and(is_local);
    if !is_protected && !client.security.allows_plain_login() {
        return Err(client.broken("its login server does not use HTTPS"));
    }
    let scope = format!("repository:{}:pull", client.name.repository);
    let mut query = vec![("scope", parameter("scope").unwrap_or(&scope))];
    query.extend(parameter("service").map(|service| ("service", service)));
    let response = match login {
        Some(Login::Identity(token)) => {
            query.extend([
                ("grant_type", "refresh_token"),
                ("client_id", "harness"),
                ("refresh_token", token),
            ]);
            client.http.post(realm).form(&query).send()
        }
        Some(Login::Password { user, password }) => {
            let request = client.http.get(realm).query(&query);
            request
                .header(header::AUTHORIZATION, basic(user, password))
                .send()
        }
        None => client.http.get(realm).query(&query).send(),
    };
    let response = client.checked(response.map_err(|error| client.failed(&error))?)?;
    let body: Option<TokenResponse> = serde_json::from_str(&text(response)).ok();
    let token = body.and_then(|body| body.token.or(body.access_token));
    token.ok_or_else(|| client.broken("its login server sent no token"))
}

fn basic(user: &str, password: &str) -> String {
    format!("Basic {}", BASE64_STANDARD.encode(format!("{user}:{password}")))
}

/// Splits `Bearer realm="https://…",scope="a,b"` into the scheme in lower case and its parameters.
fn parse(challenge: &str) -> (String, Vec<(String, String)>) {
    let (scheme, mut rest) = challenge.trim().split_once(' ').unwrap_or((challenge, ""));
    let mut parameters = Vec::new();
    while let Some((name, value)) = rest.split_once('=') {
        let (value, after) = match value.strip_prefix('"') {
            Some(quoted) => quoted.split_once('"').unwrap_or((quoted, "")),
            None => value.split_once(',').unwrap_or((value, "")),
        };
        let name = name.trim_matches([',', ' ']).to_ascii_lowercase();
        parameters.push((name, value.to_owned()));
        rest = after;
    }
    (scheme.to_ascii_lowercase(), parameters)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn challenges_may_have_commas_in_quotes() {
        let (scheme, parameters) = parse(
            r#"Bearer realm="https://auth.docker.io/token",service=registry, scope="repository:a/b:pull,push""#,
        );
        assert_eq!(scheme, "bearer");
        let parameters: Vec<(&str, &str)> =
            parameters.iter().map(|(a, b)| (a.as_str(), b.as_str())).collect();
        assert_eq!(
            parameters,
            [
                ("realm", "https://auth.docker.io/token"),
                ("service", "registry"),
                ("scope", "repository:a/b:pull,push"),
            ]
        );
        assert_eq!(parse("Basic"), ("basic".to_owned(), Vec::new()));
    }
}
