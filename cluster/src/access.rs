//! How clients reach each node: the connector for `[node.tls]` and `[node.login]`, the same settings as
//! environment variables for programs, and the generated certificates.

use crate::error::{Context, Error, failure};
use crate::kernel::trace::Tracing;
use crate::network::Network;
use crate::threads::lock;
use descriptor::text_file::read_text;
use descriptor::{NodeInfo, NodeRecipe, System, TLS_DIRECTORY, TlsRecipe};
use protocols::connector::{Authority, Connector, Identity, Tls, TlsConfig, Trust};
use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::sync::Mutex;

const PEM_BYTES_MAX: u64 = 4 << 20;

/// The TLS and login settings of one node.
#[derive(Debug, Default)]
pub struct Access {
    /// Opens the connections of the built-in protocols.
    pub connector: Connector,
    tls_variables: Variables,
    login_variables: Mutex<Variables>,
    pub(crate) tracing: Mutex<Option<Tracing>>,
}

/// Environment variables without their prefix. A variable without a value is not set.
type Variables = Vec<(&'static str, Option<String>)>;

impl Access {
    /// The variables for client programs and probe programs, such as `HARNESS_LOGIN_PASSWORD`.
    pub fn environment(&self) -> BTreeMap<String, String> {
        let login = lock(&self.login_variables);
        let variables = self.tls_variables.iter().chain(login.iter());
        variables
            .filter_map(|(name, value)| Some((format!("HARNESS_{name}"), value.clone()?)))
            .collect()
    }

    /// How client programs, probes and hooks get the nodes' private view of the files, and their translated addresses.
    pub fn tracing(&self) -> Option<Tracing> {
        lock(&self.tracing).clone()
    }

    /// Applies `[node.login]`. There is no login until the hooks have captured all its values.
    pub(crate) fn update_login(&self, system: &System, node: &NodeInfo, ip: &str) {
        let recipe = system
            .node
            .login
            .as_ref()
            .filter(|recipe| recipe.missing_value().is_none());
        let login = recipe.map(|recipe| recipe.login(node, ip));
        *lock(&self.login_variables) = vec![
            ("LOGIN_USER", login.as_ref().and_then(|login| login.user.clone())),
            (
                "LOGIN_PASSWORD",
                login.as_ref().and_then(|login| login.password.clone()),
            ),
            ("LOGIN_TOKEN", recipe.and_then(|recipe| recipe.token())),
        ];
        self.connector.set_login(login);
    }
}

/// The certificates of the clients.
struct ClientFiles {
    ca: Option<PathBuf>,
    client: Option<[PathBuf; 2]>,
    verifies: bool,
}

/// Checks `[node.tls]` before anything starts. `is_attached` means that some node is a running service.
pub(crate) fn check(system: &System, is_attached: bool) -> Result<(), Error> {
    let (name, tls) = (&system.name, system.node.tls.as_ref());
    let uses_certificates = system.node.all().any(NodeRecipe::uses_certificates);
    match (
        tls.is_some_and(|tls| tls.generate),
        uses_certificates,
        is_attached,
    ) {
        (true, _, true) => Err(failure!(
            "an attached service cannot get a generated certificate; set `ca` instead of `generate` in [node.tls]"
        )),
        (true, false, _) => Err(failure!(
            "the nodes of {name} do not use the certificates of `generate` in [node.tls]; pass {{tls}}/node.pem and \
             {{tls}}/node.key to the server in the descriptor"
        )),
        (false, true, false) => Err(failure!(
            "the nodes of {name} need certificates in {{tls}}; add `generate = true` to [node.tls], or --set \
             tls.generate=true"
        )),
        _ => tls.map_or(Ok(()), |tls| {
            ClientFiles::named(tls, &system.dir).load().map(drop)
        }),
    }
}

/// Creates the access to each node, and writes the generated certificates below the run's directory. The
/// logins follow with [`Access::update_login`].
pub(crate) fn create(
    system: &System,
    layout: &[NodeInfo],
    network: &Network,
    dir: &Path,
) -> Result<Vec<Access>, Error> {
    let mut tls = None;
    if let Some(recipe) = &system.node.tls {
        let mut files = ClientFiles::named(recipe, &system.dir);
        if recipe.generate {
            generate(system, layout, network, dir).context("cannot generate the certificates")?;
            let path = |name: &str| dir.join(TLS_DIRECTORY).join(name);
            files.ca.get_or_insert_with(|| path("ca.pem"));
            files
                .client
                .get_or_insert_with(|| ["client.pem", "client.key"].map(path));
        }
        tls = Some((recipe, files.load()?, files.environment()));
    }
    let access = |node: &NodeInfo| {
        let ip = network.ip(&node.name).to_string();
        let mut variables = tls.as_ref().map_or_default(|(.., variables)| variables.clone());
        let tls = tls.as_ref().map(|(recipe, config, _)| Tls {
            config: config.clone(),
            server_name: recipe.server_name(node, &ip),
            ports: recipe.ports(node),
        });
        let server_name = tls.as_ref().map(|tls| tls.server_name.clone().unwrap_or(ip));
        variables.push(("TLS_SERVER_NAME", server_name));
        Access {
            connector: Connector::new(tls, None)
                .with_grpc_methods(&system.proto_schema.methods)
                .with_route(network.router(crate::network::CLIENT)),
            tls_variables: variables,
            login_variables: Mutex::default(),
            tracing: Mutex::default(),
        }
    };
    Ok(layout.iter().map(access).collect())
}

impl ClientFiles {
    fn named(recipe: &TlsRecipe, dir: &str) -> ClientFiles {
        ClientFiles {
            ca: recipe.ca(dir),
            client: recipe.client(dir),
            verifies: recipe.verify,
        }
    }

    fn load(&self) -> Result<TlsConfig, Error> {
        let read = |key: &str, path: &Path| {
            let text = read_text(path, PEM_BYTES_MAX);
            text.context(format_args!(
                "[node.tls]: cannot read `{key}`, {}",
                path.display()
            ))
        };
        let ca = self.ca.as_ref().map(|path| read("ca", path)).transpose()?;
        let client = match &self.client {
            Some([certificate, key]) => Some(Identity {
                certificate: read("cert", certificate)?,
                key: read("key", key)?,
            }),
            None => None,
        };
        let trust = match &ca {
            _ if !self.verifies => Trust::Any,
            Some(pem) => Trust::Authorities(pem),
            None => Trust::System,
        };
        TlsConfig::new(trust, client.as_ref()).context("[node.tls]")
    }

    fn environment(&self) -> Variables {
        // Programs run in other directories.
        let absolute = |path: Option<&PathBuf>| Some(std::path::absolute(path?).ok()?.display().to_string());
        vec![
            ("TLS_VERIFY", Some(self.verifies.to_string())),
            ("TLS_CA", absolute(self.ca.as_ref())),
            (
                "TLS_CERT",
                absolute(self.client.as_ref().map(|[certificate, _]| certificate)),
            ),
            ("TLS_KEY", absolute(self.client.as_ref().map(|[_, key]| key))),
        ]
    }
}

/// Writes `tls/` for the clients, and `nodes/NAME/tls/` for each node. The latter is outside `{data}`, so it
/// survives disk faults, and servers that need an empty data directory get one.
fn generate(system: &System, layout: &[NodeInfo], network: &Network, dir: &Path) -> std::io::Result<()> {
    let authority = Authority::generate()?;
    let write = |dir: &Path, name: &str, identity: Identity, key_mode: u32| {
        let dir = dir.join(TLS_DIRECTORY);
        fs::create_dir_all(&dir)?;
        fs::set_permissions(&dir, Permissions::from_mode(0o755))?;
        let files = [
            ("ca.pem".to_owned(), &authority.certificate, 0o644),
            (format!("{name}.pem"), &identity.certificate, 0o644),
            (format!("{name}.key"), &identity.key, key_mode),
        ];
        files.into_iter().try_for_each(|(name, text, mode)| {
            fs::write(dir.join(&name), text)?;
            fs::set_permissions(dir.join(&name), Permissions::from_mode(mode))
        })
    };
    write(dir, "client", authority.issue(&[])?, 0o600)?;
    for node in layout {
        // With proxies, every node sees this node at another address.
        let addresses = layout
            .iter()
            .map(|viewer| network.address(&viewer.name, &node.name));
        let addresses = addresses.chain([network.ip(&node.name)]).map(|ip| ip.to_string());
        let aliases = system
            .node
            .aliases
            .iter()
            .filter(|(_, target)| **target == node.name);
        let mut others: BTreeSet<String> = addresses.chain(aliases.map(|(alias, _)| alias.clone())).collect();
        others.extend(["localhost", "127.0.0.1"].map(str::to_owned));
        let names: Vec<String> = [node.name.clone()].into_iter().chain(others).collect();
        // PostgreSQL refuses a key that others can read, but an image that starts as root may change its user.
        let may_change_user = system
            .node
            .of(node)
            .image
            .as_ref()
            .is_some_and(|image| image.user.user == 0);
        let key_mode = if may_change_user { 0o644 } else { 0o600 };
        write(
            &dir.join("nodes").join(&node.name),
            "node",
            authority.issue(&names)?,
            key_mode,
        )?;
    }
    Ok(())
}
