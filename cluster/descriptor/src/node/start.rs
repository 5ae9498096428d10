//! What real servers need at their start and end: `first`, `others` and `stop_signal` of `[node]` in
//! a descriptor.

use crate::node::CommandTemplate;

use schemars::JsonSchema;
use serde::Deserialize;
use std::collections::BTreeMap;

/// The first node starts alone; the others start when it is ready.
#[derive(Debug, Clone, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, expecting = "a table")]
pub struct FirstNode {
    /// Extra arguments of the first node until it has been ready once: --wsrep-new-cluster.
    #[serde(default)]
    pub(crate) args: Vec<CommandTemplate>,
}

/// What all nodes but the first have in addition: --replicaof.
#[derive(Debug, Clone, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, expecting = "a table")]
pub struct OtherNodes {
    /// Extra arguments.
    #[serde(default)]
    pub(crate) args: Vec<CommandTemplate>,
    /// Extra or different environment variables.
    #[serde(default)]
    pub(crate) env: BTreeMap<String, CommandTemplate>,
}

/// The signal that asks a node to end.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "UPPERCASE")]
pub enum StopSignal {
    /// The default.
    #[default]
    SigTerm,
    /// For servers that wait for their clients after SIGTERM, such as PostgreSQL.
    SigInt,
    /// For servers that end gracefully only after this one, such as nginx.
    SigQuit,
}

impl StopSignal {
    /// Reads the signal of a container image: `SIGINT`, `INT` or `2`. `None` for other signals.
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

    /// The number of the signal, which POSIX fixes.
    pub fn number(self) -> i32 {
        match self {
            StopSignal::SigTerm => 15,
            StopSignal::SigInt => 2,
            StopSignal::SigQuit => 3,
        }
    }
}
