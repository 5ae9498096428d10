//! Registry credentials, as stored by `docker login` and `podman login`.

use std::collections::HashMap;
use std::env;
use std::fs::File;
use std::io::Read;
use std::path::{Path, PathBuf};
use std::time::Duration;

use base64::{Engine, prelude::BASE64_STANDARD};
use serde::Deserialize;

use super::config_files::user_configuration;
use crate::program;
use crate::source::Name;

/// The key for Docker Hub in the credential files.
const DOCKER_HUB: &str = "https://index.docker.io/v1/";

/// A credential helper may have to prompt the user.
const HELPER_TIMEOUT: Duration = Duration::from_secs(60);

/// A user's credentials for a registry.
#[derive(Debug, PartialEq)]
pub enum Login {
    Password {
        user: String,
        password: String,
    },
    /// An identity token, which is exchanged for an access token.
    Identity(String),
}

#[derive(Deserialize, Default)]
#[serde(default, rename_all = "camelCase")]
struct LoginFile {
    auths: HashMap<String, Entry>,
    cred_helpers: HashMap<String, String>,
    creds_store: Option<String>,
}

#[derive(Deserialize, Default)]
#[serde(default)]
struct Entry {
    /// `user:password` in Base64.
    auth: Option<String>,
    identitytoken: Option<String>,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct HelperOutput {
    username: String,
    secret: String,
}

/// The paths of Docker's and Podman's credential files, which may not exist.
pub fn default_files() -> Vec<PathBuf> {
    let docker = env::var_os("DOCKER_CONFIG").map(PathBuf::from);
    let docker = docker.or_else(|| Some(env::home_dir()?.join(".docker")));
    let docker = docker.map(|directory| directory.join("config.json"));
    let named = env::var_os("REGISTRY_AUTH_FILE").map(PathBuf::from);
    let of_session = match env::var_os("XDG_RUNTIME_DIR") {
        Some(directory) => Path::new(&directory).join("containers/auth.json"),
        None => format!("/run/containers/{}/auth.json", nix::unistd::getuid()).into(),
    };
    let persistent = user_configuration().map(|directory| directory.join("containers/auth.json"));
    [named, docker, Some(of_session), persistent]
        .into_iter()
        .flatten()
        .collect()
}

/// The credentials for an image, from the first file that has any.
pub fn find(files: &[PathBuf], name: &Name) -> Option<Login> {
    files.iter().find_map(|path| {
        let mut text = String::new();
        File::open(path)
            .ok()?
            .take(1 << 20)
            .read_to_string(&mut text)
            .ok()?;
        let file: LoginFile = serde_json::from_str(&text).ok()?;
        file.login(name)
    })
}

impl LoginFile {
    fn login(&self, name: &Name) -> Option<Login> {
        let server = if name.registry == "docker.io" {
            DOCKER_HUB
        } else {
            &name.registry
        };
        let helper = self
            .cred_helpers
            .iter()
            .find(|(key, _)| place(key) == name.registry);
        if let Some((_, helper)) = helper {
            return run_credential_helper(helper, server);
        }
        // Podman may have several entries for one registry. The most specific entry wins.
        let whole = format!("{}/{}/", name.registry, name.repository);
        let suits = |key: &str| whole.starts_with(&format!("{}/", place(key)));
        let entries = self.auths.iter().filter(|(key, _)| suits(key));
        let entry = entries
            .max_by_key(|(key, _)| place(key).len())
            .and_then(|(_, entry)| entry.login());
        entry.or_else(|| run_credential_helper(self.creds_store.as_ref()?, server))
    }
}

impl Entry {
    fn login(&self) -> Option<Login> {
        if let Some(token) = self.identitytoken.as_ref().filter(|token| !token.is_empty()) {
            return Some(Login::Identity(token.clone()));
        }
        let text = BASE64_STANDARD.decode(self.auth.as_ref()?).ok()?;
        let text = String::from_utf8(text).ok()?;
        let (user, password) = text.trim_end_matches('\0').split_once(':')?;
        Some(Login::Password {
            user: user.to_owned(),
            password: password.to_owned(),
        })
    }
}

/// Registry and namespace of a key such as `https://index.docker.io/v1/` or `quay.io/coreos`.
fn place(key: &str) -> &str {
    let key = key
        .trim_start_matches("https://")
        .trim_start_matches("http://")
        .trim_end_matches('/');
    match key.trim_end_matches("/v1").trim_end_matches("/v2") {
        "index.docker.io" | "registry-1.docker.io" => "docker.io",
        place => place,
    }
}

/// Gets credentials from the `docker-credential-HELPER` program.
fn run_credential_helper(helper: &str, server: &str) -> Option<Login> {
    if !helper
        .bytes()
        .all(|b| b.is_ascii_alphanumeric() || matches!(b, b'-' | b'_' | b'.'))
    {
        return None;
    }
    let program = format!("docker-credential-{helper}");
    let output = program::capture_output(Path::new(&program), &["get"], server, HELPER_TIMEOUT)?;
    let HelperOutput { username, secret } = serde_json::from_str(&output).ok()?;
    Some(match username.as_str() {
        "<token>" => Login::Identity(secret),
        _ => Login::Password {
            user: username,
            password: secret,
        },
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn password(user: &str) -> Option<Login> {
        Some(Login::Password {
            user: user.to_owned(),
            password: "p:w".to_owned(),
        })
    }

    #[test]
    fn the_most_specific_login_wins() {
        let auth = |user: &str| {
            format!(
                r#"{{"auth":"{}"}}"#,
                BASE64_STANDARD.encode(format!("{user}:p:w"))
            )
        };
        let file = format!(
            r#"{{"auths":{{"https://index.docker.io/v1/":{},"quay.io":{},"quay.io/coreos":{},"ghcr.io":{{"identitytoken":"t"}}}}}}"#,
            auth("hub"),
            auth("quay"),
            auth("core")
        );
        let file: LoginFile = serde_json::from_str(&file).unwrap();
        let login = |name: &str| file.login(&name.parse().unwrap());
        assert_eq!(login("redis"), password("hub"));
        assert_eq!(login("quay.io/a/b"), password("quay"));
        assert_eq!(login("quay.io/coreos/etcd"), password("core"));
        assert_eq!(login("quay.io/coreosx/etcd"), password("quay"));
        assert_eq!(login("ghcr.io/a/b"), Some(Login::Identity("t".to_owned())));
        assert_eq!(login("localhost:5000/a"), None);
    }

    #[test]
    fn a_file_without_logins_is_no_error() {
        let directory = tempfile::tempdir().unwrap();
        let broken = directory.path().join("config.json");
        std::fs::write(&broken, "{").unwrap();
        assert_eq!(
            find(
                &[broken, directory.path().join("missing")],
                &"redis".parse().unwrap()
            ),
            None
        );
    }
}
