//! The `[node.database]` table of a descriptor: how clients connect to an SQL server, and the statements that
//! create its tables.
//!
//! [`protocols::sql`] opens the connections. Operations, the readiness probe and the primary probe all use
//! these settings.

use crate::error::invalid;
use crate::node_info::{AddressTemplate, fill_address};
use crate::template::Template;
use crate::validated::validated;
use crate::{Invalid, NodeInfo};
use protocols::secret::percent_encode;
use protocols::sql::{self, Dialect};
use schemars::JsonSchema;
use serde::Deserialize;

/// How to connect to an SQL server.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, expecting = "a table")]
pub struct Database {
    /// The server's address, user and database: postgres://postgres@{ip}:5432/postgres, or
    /// mysql://root@{ip}:3306/test. Variables: {node} {index} {index0} {ip} {port}.
    url: UrlTemplate,
    /// Statements that create the tables. They run once, when all nodes are ready. Each runs on the first
    /// node that accepts it.
    #[serde(default)]
    pub setup: Vec<String>,
}

impl Database {
    /// The URL of one node's server.
    pub fn url(&self, node: &NodeInfo, ip: &str) -> String {
        fill_address(&self.url.template.with_secrets(&percent_encode), node, ip)
    }

    /// The servers' SQL dialect.
    pub(crate) fn dialect(&self) -> Dialect {
        self.url.dialect
    }
}

#[derive(Debug, Clone)]
struct UrlTemplate {
    template: AddressTemplate,
    dialect: Dialect,
}

validated!(UrlTemplate from String, "a string");

impl TryFrom<String> for UrlTemplate {
    type Error = Invalid;

    fn try_from(text: String) -> Result<Self, Invalid> {
        let template = Template::parse(&text)?;
        let node = NodeInfo {
            ports: vec![1],
            ..NodeInfo::new("n1", 2)
        };
        let dialect = sql::check_url(&fill_address(
            &template.with_secrets(&|_| "secret".to_owned()),
            &node,
            "10.0.0.1",
        ))
        .map_err(|error| invalid!("{error}"))?;
        Ok(Self { template, dialect })
    }
}
