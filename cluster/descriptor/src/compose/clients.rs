//! Guesses how clients connect to the nodes: the protocol (from the image or a port) and the database URL.

use super::Protocol;
use super::known::SERVERS;
use super::service::Service;
use protocols::secret::percent_encode;

/// The protocol of the nodes that serve clients.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Guess {
    /// The protocol.
    pub protocol: Protocol,
    /// The client port: a number, or `{port}` if it differs between nodes.
    pub port: String,
}

impl Guess {
    /// Returns `None` if the protocol is HTTP or unknown.
    pub(super) fn new(node: &Service, port: String) -> Option<Guess> {
        // Port 4000 is too common to indicate TiDB.
        let by_port = || {
            SERVERS
                .iter()
                .find(|known| node.ports.first() == Some(&known.port) && known.port != 4000)
        };
        let protocol = node.known().or_else(by_port)?.protocol;
        (protocol != Protocol::Http).then_some(Guess { protocol, port })
    }

    /// The protocol, if it is an SQL protocol.
    pub fn database(&self) -> Option<Protocol> {
        Some(self.protocol).filter(|protocol| matches!(protocol, Protocol::Sql | Protocol::MySql))
    }

    /// The URL of a node's database, with the user that the image creates.
    pub(super) fn url(&self, node: &Service) -> String {
        let value = |names: &[&str]| {
            names
                .iter()
                .find_map(|name| node.env.get(*name))
                .map(|value| encode(value))
        };
        let port = &self.port;
        let (scheme, user, password, database) = match self.protocol {
            Protocol::MySql => (
                "mysql",
                "root".to_owned(),
                value(&["MYSQL_ROOT_PASSWORD", "MARIADB_ROOT_PASSWORD"]),
                value(&["MYSQL_DATABASE", "MARIADB_DATABASE"]).unwrap_or_else(|| "mysql".to_owned()),
            ),
            _ if node.name_matches("cockroach") => {
                ("postgres", "root".to_owned(), None, "defaultdb".to_owned())
            }
            _ => {
                let user = value(&[
                    "POSTGRES_USER",
                    "POSTGRESQL_USERNAME",
                    "PATRONI_SUPERUSER_USERNAME",
                ])
                .unwrap_or_else(|| "postgres".to_owned());
                let database = value(&["POSTGRES_DB", "POSTGRESQL_DATABASE"]);
                let database = database.unwrap_or_else(|| user.clone());
                (
                    "postgres",
                    user,
                    value(&[
                        "POSTGRES_PASSWORD",
                        "POSTGRESQL_PASSWORD",
                        "PATRONI_SUPERUSER_PASSWORD",
                    ]),
                    database,
                )
            }
        };
        let password = password.map_or(String::new(), |password| format!(":{password}"));
        format!("{scheme}://{user}{password}@{{ip}}:{port}/{database}")
    }
}

/// Percent-encodes a URL component. The references to outside values stay, because a run encodes their values.
fn encode(text: &str) -> String {
    let (mut encoded, mut rest) = (String::new(), text);
    while let Some(start) = rest.find('\0')
        && let Some(length) = rest[start..].find(")}")
    {
        let (reference, after) = rest[start..].split_at(length + ")}".len());
        encoded += &(percent_encode(&rest[..start]) + &reference.replace('\0', "{"));
        rest = after;
    }
    encoded + &percent_encode(rest)
}
