//! The options and the state that all clients of a run share.

use super::protocol::text::Terminals;
use super::{Backlog, DecreeResults, Framing, KeyShift, LastValues, Resources, StepSignal};
use crate::recorder::Recorder;
use checker::Model;
use cluster::{Access, Cluster};
use descriptor::{Addresses, NodeInfo, Operations};
use std::collections::HashMap;
use std::path::PathBuf;
use std::sync::{Arc, Weak};
use std::time::Duration;

/// Options that all clients of a run share.
#[derive(Clone)]
pub struct ClientSpec {
    /// The workload's functions in the system's protocol.
    pub operations: Arc<Operations>,
    pub recorder: Arc<Recorder>,
    pub clients: u64,
    /// Timeout for a response.
    pub timeout: Duration,
    /// Working directory and logs of client programs. It must exist if there are any.
    pub dir: PathBuf,
    /// Directory of the system's descriptor.
    pub descriptor_dir: String,
    pub workload: String,
    /// Whether to record the bytes on the wire, for [`Client::exchange`](super::Client::exchange).
    pub keeps_exchanges: bool,
    /// Tracks the messages that queues have acknowledged but not delivered.
    pub backlog: Arc<Backlog>,
    /// The values that a compare-and-set expects.
    pub last_values: Arc<LastValues>,
    /// How the system ends its responses in raw text.
    pub framing: Arc<Framing>,
    /// Shared counters for clients that run jobs under a lock.
    pub resources: Option<Arc<Resources>>,
    pub model: Model,
    /// Whether a result that does not fit the model is recorded. Otherwise its outcome is unknown.
    pub keeps_malformed_results: bool,
    /// The offset between the keys in the history and the keys in requests.
    pub keys: KeyShift,
    /// Whether a read of a register first waits for its node to catch up.
    pub fences_reads: bool,
    /// The functions whose repeated requests the system recognises.
    pub retried_functions: Vec<String>,
    /// Set if the workload has decrees.
    pub decrees: Option<Arc<DecreeResults>>,
    /// In stepped rounds: changes after each step. A client then waits for that instead of a time.
    pub steps: Option<Arc<StepSignal>>,
    pub terminals: Arc<Terminals>,
    pub addresses: Arc<Addresses>,
    /// The TLS and login settings, by node.
    pub access: Arc<HashMap<String, Arc<Access>>>,
    /// For the stdin and the state of the nodes.
    pub cluster: Weak<Cluster>,
}

impl ClientSpec {
    /// The value of [`ClientSpec::access`] for a cluster.
    pub fn access_to(cluster: &Cluster) -> Arc<HashMap<String, Arc<Access>>> {
        let nodes = cluster.nodes().iter();
        Arc::new(
            nodes
                .map(|node| (node.clone(), Arc::clone(cluster.access(node))))
                .collect(),
        )
    }

    /// The value of [`ClientSpec::addresses`] for a workload.
    pub fn addresses_in(cluster: &Cluster, workload: &str) -> Arc<Addresses> {
        let (ip_of, harness) = (
            |node: &str| cluster.ip(node).to_string(),
            cluster.harness().to_string_lossy(),
        );
        Arc::new(
            cluster
                .system()
                .addresses(workload, cluster.layout(), ip_of, &harness),
        )
    }

    /// Whether the workload is the user's own, so that a program is its model.
    pub(super) fn has_model_program(&self) -> bool {
        crate::model_program::is_custom(self.model)
    }

    /// The role, number and ports of a node.
    pub fn info(&self, node: &str) -> &NodeInfo {
        let mut layout = self.addresses.hosts().iter().map(|(info, _)| info);
        layout
            .find(|info| info.name == node)
            .expect("clients talk to nodes of the run")
    }
}
