//! Checks a decree whose proposals are arguments of the nodes. Each node proposes only once, and may need the
//! other nodes for a quorum, so all proposals begin together.

use super::super::hints;
use super::super::operations::Rating;
use super::super::oracle::Oracle;
use super::super::report::{Evidence, Report};
use super::super::testbed::Testbed;
use super::Session;
use crate::plan::workload::{Argument, PlannedOperation};
use anyhow::{Context, Result};
use futures_util::future::join_all;
use results::text::visible;
use serde_json::Value;

impl Session {
    /// Starts each proposer with another value, and reports what the nodes decide.
    pub async fn check_start_proposals(&mut self, testbed: &Testbed, report: &mut Report) -> Result<Rating> {
        let (key, decrees) = (
            self.first_key,
            self.spec
                .decrees
                .as_ref()
                .context("only decrees have proposals")?,
        );
        let proposals = (1..).zip(&mut self.clients).map(async |(number, client)| {
            let value = decrees.values.nth(number);
            client
                .perform(&PlannedOperation::new(
                    key,
                    "propose",
                    Argument::Fixed(value.clone()),
                ))
                .await;
            (value, client.last_result().cloned())
        });
        let mut rating = Rating::Passed;
        let outcomes = join_all(proposals).await;
        super::super::localhost::check(testbed, report).await;
        for (node, (value, result)) in self.nodes.iter().zip(&outcomes) {
            let line = format!("{} propose {value} as an argument of {node}", self.workload.name);
            if let Some(result) = result {
                report.pass(&format!("{line}: {}", visible(&result.to_string(), 60)));
                continue;
            }
            let evidence = Evidence::default().log(&format!("{node} log"), &testbed.log(node));
            let hint = hints::for_missing_decision(&testbed.cluster, &self.workload, node);
            report.fail(&format!("{line}: no decision"), &evidence.hints(vec![hint]));
            rating = Rating::Failed;
        }
        if let Some(violation) =
            Oracle::new(&self.spec.recorder, self.workload.kind.model, key, &[]).violation()
        {
            let line = "the nodes decide one of the proposed values: they do not";
            let is_proposed = |result: &Value| outcomes.iter().any(|(value, _)| value == result);
            let mut results = outcomes.iter().filter_map(|(_, result)| result.as_ref());
            let is_own = !self.spec.recorder.setup.own_values && !results.all(is_proposed);
            let hints = Vec::from_iter(is_own.then(|| hints::OWN_VALUES.to_owned()));
            report.fail(
                line,
                &Evidence::default().text("because", &violation).hints(hints),
            );
            rating = Rating::Failed;
        }
        Ok(rating)
    }
}
