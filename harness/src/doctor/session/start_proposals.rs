//! Checks a decree whose proposals are arguments of the nodes. Each node proposes only once, and may need the
//! other nodes for a quorum, so all proposals begin together.

use super::super::operations::Rating;
use super::super::oracle::Oracle;
use super::super::report::{Evidence, Report};
use super::super::testbed::Testbed;
use super::Session;
use crate::plan::workload::{Argument, PlannedOperation};
use anyhow::{Context, Result};
use futures_util::future::join_all;
use results::text::visible;

const NO_DECISION: &str = "check that `log` of the read matches the line with the decision, and that the node \
                           flushes its output; a slow proposal needs a longer --client-timeout";

impl Session {
    /// Starts each proposer with another value, and reports what the nodes decide.
    pub async fn check_start_proposals(&mut self, testbed: &Testbed, report: &mut Report) -> Result<Rating> {
        let (key, decrees) = (
            self.first_key,
            self.decrees.as_ref().context("only decrees have proposals")?,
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
        for (node, (value, result)) in self.nodes.iter().zip(join_all(proposals).await) {
            let line = format!("{} propose {value} as an argument of {node}", self.workload.name);
            if let Some(result) = result {
                report.pass(&format!("{line}: {}", visible(&result.to_string(), 60)));
                continue;
            }
            let evidence = Evidence::default().log(&format!("{node} log"), &testbed.log(node));
            report.fail(
                &format!("{line}: no decision"),
                &evidence.hints(vec![NO_DECISION.to_owned()]),
            );
            rating = Rating::Failed;
        }
        if let Some(violation) =
            Oracle::from_file(&self.history, self.workload.kind.model, key, &[])?.violation()
        {
            let line = "the nodes decide one of the proposed values: they do not";
            report.fail(line, &Evidence::default().text("because", &violation));
            rating = Rating::Failed;
        }
        Ok(rating)
    }
}
