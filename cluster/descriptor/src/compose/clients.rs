//! How clients may reach the nodes: the protocol that fits the image or a port, and the URL of a database.

use super::Protocol;
use super::recipe::Recipe;
use super::same_image::short_name;

/// Parts of the names of images, with their protocol and its port.
const KNOWN: [(&[&str], Protocol, u16); 6] = [
    (
        &["redis", "valkey", "keydb", "dragonfly", "kvrocks"],
        Protocol::Resp,
        6379,
    ),
    (
        &["postgres", "postgis", "timescale", "pgvector", "patroni", "spilo"],
        Protocol::Sql,
        5432,
    ),
    (&["cockroach"], Protocol::Sql, 26257),
    (&["yugabyte"], Protocol::Sql, 5433),
    (&["mysql", "mariadb", "percona"], Protocol::MySql, 3306),
    (&["tidb"], Protocol::MySql, 4000),
];

/// The protocol of the nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Guess {
    /// The protocol.
    pub protocol: Protocol,
    /// Its port.
    pub port: u16,
}

impl Guess {
    /// Finds a protocol other than HTTP.
    pub(super) fn new(image: &str, ports: &[u16]) -> Option<Guess> {
        let image = short_name(image);
        let by_name = KNOWN
            .iter()
            .find(|(names, ..)| names.iter().any(|name| image.contains(name)));
        let by_port = || KNOWN.iter().find(|(.., port)| ports.contains(port));
        let (_, protocol, usual) = by_name.or_else(by_port)?;
        let other = ports.first().filter(|_| !ports.contains(usual));
        Some(Guess {
            protocol: *protocol,
            port: *other.unwrap_or(usual),
        })
    }

    /// The protocol of an SQL server.
    pub fn database(self) -> Option<Protocol> {
        Some(self.protocol).filter(|protocol| matches!(protocol, Protocol::Sql | Protocol::MySql))
    }

    /// The URL of a node's database, with the user whom the image creates.
    pub(super) fn url(self, recipe: &Recipe, image: &str) -> String {
        let value = |names: &[&str]| {
            names
                .iter()
                .find_map(|name| recipe.env.get(*name))
                .map(|value| encode(value))
        };
        let port = self.port;
        let (scheme, user, password, database) = match self.protocol {
            Protocol::MySql => (
                "mysql",
                "root".to_owned(),
                value(&["MYSQL_ROOT_PASSWORD", "MARIADB_ROOT_PASSWORD"]),
                value(&["MYSQL_DATABASE", "MARIADB_DATABASE"]).unwrap_or_else(|| "mysql".to_owned()),
            ),
            _ if image.contains("cockroach") => ("postgres", "root".to_owned(), None, "defaultdb".to_owned()),
            _ => {
                let user =
                    value(&["POSTGRES_USER", "POSTGRESQL_USERNAME"]).unwrap_or_else(|| "postgres".to_owned());
                let database = value(&["POSTGRES_DB", "POSTGRESQL_DATABASE"]);
                let database = database.unwrap_or_else(|| user.clone());
                (
                    "postgres",
                    user,
                    value(&["POSTGRES_PASSWORD", "POSTGRESQL_PASSWORD"]),
                    database,
                )
            }
        };
        let password = password.map_or(String::new(), |password| format!(":{password}"));
        format!("{scheme}://{user}{password}@{{ip}}:{port}/{database}")
    }
}

/// Encodes a part of a URL.
fn encode(text: &str) -> String {
    let is_plain = |b: u8| b.is_ascii_alphanumeric() || b"-._~".contains(&b);
    let encoded = |b: u8| {
        if is_plain(b) {
            char::from(b).to_string()
        } else {
            format!("%{b:02X}")
        }
    };
    text.replace("{brace}", "{").bytes().map(encoded).collect()
}
