//! What stepped rounds need from a client: operations that end with their round instead of a timeout.

use super::{Client, ClientSpec};
use crate::plan::workload::PlannedOperation;
use anyhow::Result;
use cluster::Cluster;
use history::EventType;
use tokio::sync::{oneshot, watch};

/// Changes after each step. It names the proposers whose clients may now read from other nodes.
pub type StepSignal = watch::Sender<Vec<String>>;

impl Client {
    /// Like [`Client::perform`], but gives up when the sender of `give_up` is dropped. Drops `starting` once the client
    /// program is ready.
    pub async fn perform_until(
        &mut self,
        operation: &PlannedOperation,
        mut give_up: oneshot::Receiver<()>,
        starting: impl Send,
    ) -> EventType {
        tokio::select! {
        biased;
        // After an error, the operation tries again and records the reason.
        _ = self.open() => drop(starting),
        _ = &mut give_up => return EventType::Fail,
        }
        self.give_up = Some(give_up);
        let outcome = self.perform(operation).await;
        self.give_up = None;
        outcome
    }

    pub fn process(&self) -> u64 {
        self.process
    }

    /// Goes on as a process above `last`. The clients of several clusters take turns with the further numbers, so that one
    /// history can hold them all. This client belongs to the cluster at `position`.
    pub fn renumber(&mut self, last: u64, position: u64, clusters: u64) {
        self.process_step = self.spec.clients * clusters;
        if self.process <= last {
            self.process =
                (last + 1).next_multiple_of(self.process_step) + self.spec.clients * position + self.number();
        }
    }

    /// Replaces this client by one with other options and a new connection. The history sees the same process.
    pub fn reconnected(self, cluster: &Cluster, spec: &ClientSpec) -> Result<Client> {
        let (number, process, node, ip) = (self.number(), self.process, self.node.clone(), self.ip.clone());
        let process_step = self.process_step;
        // A message network has one mailbox for each client.
        drop(self);
        let maelstrom = cluster.network().maelstrom_client(number + 1);
        Ok(Client {
            process,
            process_step,
            ..Client::new(number, &node, &ip, maelstrom, spec)?
        })
    }
}
