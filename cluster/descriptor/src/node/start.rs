//! Startup and shutdown options: `first`, `others` and `stop_signal` in the `[node]` table of a descriptor.

use crate::node::CommandTemplate;

use schemars::JsonSchema;
use serde::Deserialize;
use std::collections::BTreeMap;

/// The first node starts alone; the others start when it is ready.
#[derive(Debug, Clone, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, expecting = "a table")]
pub struct FirstNode {
    /// Extra arguments for the first node until it has been ready once, such as --wsrep-new-cluster.
    #[serde(default)]
    pub(crate) args: Vec<CommandTemplate>,
}

/// Extra arguments and environment variables for all nodes except the first, such as --replicaof.
#[derive(Debug, Clone, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, expecting = "a table")]
pub struct OtherNodes {
    /// Extra arguments.
    #[serde(default)]
    pub(crate) args: Vec<CommandTemplate>,
    /// Environment variables to add or override.
    #[serde(default)]
    pub(crate) env: BTreeMap<String, CommandTemplate>,
}

/// The signal that requests a graceful shutdown.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "UPPERCASE")]
pub enum StopSignal {
    /// The default.
    #[default]
    SigTerm,
    /// For servers that wait for their clients after SIGTERM, such as PostgreSQL.
    SigInt,
    /// For servers that shut down gracefully only on SIGQUIT, such as nginx.
    SigQuit,
}

impl StopSignal {
    /// Parses the stop signal of a container image: `SIGINT`, `INT` or `2`. Returns `None` for unsupported
    /// signals.
    pub fn parse(text: &str) -> Option<StopSignal> {
        let all = [StopSignal::SigTerm, StopSignal::SigInt, StopSignal::SigQuit];
        all.into_iter().find(|signal| {
            let name = signal.name();
            text == name || text == &name[3..] || text == signal.number().to_string()
        })
    }

    /// The name of the signal: `SIGTERM`.
    pub fn name(self) -> &'static str {
        match self {
            StopSignal::SigTerm => "SIGTERM",
            StopSignal::SigInt => "SIGINT",
            StopSignal::SigQuit => "SIGQUIT",
        }
    }

    /// The signal number, as defined by POSIX.
    pub fn number(self) -> i32 {
        match self {
            StopSignal::SigTerm => 15,
            StopSignal::SigInt => 2,
            StopSignal::SigQuit => 3,
        }
    }
}
