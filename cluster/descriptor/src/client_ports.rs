//! The ports that a descriptor's clients connect to. They select the default readiness probe among the ports that an
//! image exposes.

use crate::{NodeInfo, Operation, System};

impl System {
    /// The ports that the operations name, for the first node. The ports of client programs are unknown.
    pub fn client_ports(&self) -> Vec<u16> {
        let node = NodeInfo::new("n1", 1);
        let workloads = self.workloads.values();
        let operations = workloads.flat_map(|workload| workload.operations.values());
        let port = |operation: &Operation| match operation {
            Operation::Http(operation) => port_of_url(&operation.sample_url()),
            Operation::Resp(operation) => Some(operation.port(&node)),
            Operation::Sql(_) => port_of_url(&self.node.database.as_ref()?.url(&node, "10.0.0.1")),
            Operation::Text(operation) => operation.tcp_port(&node),
        };
        operations.filter_map(port).collect()
    }
}

fn port_of_url(url: &str) -> Option<u16> {
    url::Url::parse(url).ok()?.port_or_known_default()
}
