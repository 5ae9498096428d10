//! The `[node.database]` part of a descriptor: how clients connect to an SQL server, and the
//! statements that create its tables.
//!
//! [`protocols::sql`] opens the connections. Operations, readiness and the question for the primary share
//! them.

use crate::Invalid;
use crate::error::invalid;
use crate::template::{Template, variables};
use crate::validated::validated;
use protocols::sql::{self, Dialect};
use schemars::JsonSchema;
use serde::Deserialize;

/// How to connect to an SQL server.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, expecting = "a table")]
pub struct Database {
    /// The server's address, user and database: postgres://postgres@{ip}:5432/postgres, or
    /// mysql://root@{ip}:3306/test. Variables: {node} {ip}.
    url: UrlTemplate,
    /// Statements that create the tables. They are executed once, when all nodes are ready, each
    /// at the first node that accepts it.
    #[serde(default)]
    pub setup: Vec<String>,
}

impl Database {
    /// The URL of one node's server.
    pub fn url(&self, node: &str, ip: &str) -> String {
        self.url.template.fill(|variable| match variable {
            UrlVariable::Node => node.to_owned(),
            UrlVariable::Ip => ip.to_owned(),
        })
    }

    /// The SQL that the servers understand.
    pub(crate) fn dialect(&self) -> Dialect {
        self.url.dialect
    }
}

variables! {
    enum UrlVariable {
        Node = "node",
        Ip = "ip",
    }
}

#[derive(Debug, Clone)]
struct UrlTemplate {
    template: Template<UrlVariable>,
    dialect: Dialect,
}

validated!(UrlTemplate from String, "a string");

impl TryFrom<String> for UrlTemplate {
    type Error = Invalid;

    fn try_from(text: String) -> Result<Self, Invalid> {
        let template = Template::parse(&text)?;
        let dialect = sql::check_url(&template.fill(|variable| match variable {
            UrlVariable::Node => "n1".to_owned(),
            UrlVariable::Ip => "10.0.0.1".to_owned(),
        }))
        .map_err(|error| invalid!("{error}"))?;
        Ok(Self { template, dialect })
    }
}
