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

    /// Replaces this client by one with other options and a new connection. The history sees the same process.
    pub fn reconnected(self, cluster: &Cluster, spec: &ClientSpec) -> Result<Client> {
        let (number, process, node, ip) = (self.number(), self.process, self.node.clone(), self.ip.clone());
        // A message network has one mailbox for each client.
        drop(self);
        let maelstrom = cluster.network().maelstrom_client(number + 1);
        Ok(Client {
            process,
            ..Client::new(number, &node, &ip, maelstrom, spec)?
        })
    }
}
