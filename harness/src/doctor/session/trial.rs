//! Repeats operations with changed requests, outside the history of the session.

use super::{Attempt, Session, header};
use crate::client::{Client, ClientSpec};
use crate::doctor::missing_rules::MissingRules;
use crate::doctor::testbed::Testbed;
use crate::recorder::Recorder;
use anyhow::{Context, Result};
use descriptor::Operations;
use history::Promises;
use std::sync::Arc;
use tokio::sync::mpsc;

impl Session {
    /// Performs the first `steps` steps of the script with these operations, on a new object if there is one.
    /// Returns the attempts.
    pub async fn trial(
        &mut self,
        testbed: &Testbed,
        operations: Operations,
        steps: usize,
    ) -> Result<Vec<Attempt>> {
        let (home, key) = (self.home, self.fresh_key(self.home).await?);
        let history = self
            .history
            .with_file_name(format!("trial-{}.jsonl", self.fresh_keys));
        let header = header(
            &self.workload.name,
            self.workload.kind.model,
            &self.nodes,
            self.spec.timeout,
        );
        let setup = (Promises::default(), self.spec.recorder.setup.clone());
        let recorder = Recorder::create(
            &history,
            &header,
            setup,
            testbed.epoch,
            mpsc::unbounded_channel().0,
        );
        let spec = ClientSpec {
            operations: Arc::new(operations),
            recorder: Arc::new(recorder.context("cannot record the operations")?),
            framing: Arc::default(),
            ..self.spec.clone()
        };
        spec.recorder.restart_excerpt(true);
        let node = &self.nodes[home];
        let client = Client::new(0, node, &testbed.cluster.ip(node).to_string(), None, &spec)?;
        let mut trial = Session {
            workload: self.workload.clone(),
            script: self.script.clone(),
            home: 0,
            acknowledgements: Default::default(),
            clients: vec![client],
            spec,
            history,
            logs: self.logs.clone(),
            nodes: vec![node.clone()],
            missing_rules: MissingRules::default(),
            stale_reads: Vec::new(),
            diagnosis: None,
            probe_failures: Default::default(),
            ..*self
        };
        let mut attempts = Vec::new();
        for step in self.script.steps.iter().take(steps) {
            attempts.push(trial.run(0, step, key).await?);
        }
        Ok(attempts)
    }
}
