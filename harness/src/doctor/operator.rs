//! Checks that some node accepts each request of `[operator]`.

use super::report::{Evidence, Report};
use crate::client::{ClientSpec, operate};
use descriptor::{OperatorRequest, System};
use std::time::{Duration, Instant};

/// An earlier request or fault may have cost the cluster its leader.
const PATIENCE_MIN: Duration = Duration::from_secs(3);
const PAUSE: Duration = Duration::from_millis(200);

pub async fn check(system: &System, spec: &ClientSpec, report: &mut Report) {
    let patience = system.failover.map_or(PATIENCE_MIN, |it| it.0.max(PATIENCE_MIN));
    for request in &system.operator_requests {
        let table = format!("[operator.{}]", request.name);
        match send_until(Instant::now() + patience, request, spec).await {
            Ok(node) => report.pass(&format!("{table} succeeds on {node}")),
            Err(errors) => {
                let hint = format!("check the request in {table}, and its `answers`");
                report.fail(
                    &format!("{table} succeeds on no node"),
                    &Evidence::default()
                        .text("reason", &errors.join("; "))
                        .hints(vec![hint]),
                );
            }
        }
    }
}

/// Returns the node that has accepted the request, or else the last error of each node.
async fn send_until(
    deadline: Instant,
    request: &OperatorRequest,
    spec: &ClientSpec,
) -> Result<String, Vec<String>> {
    let nodes = spec.addresses.hosts().len();
    loop {
        let mut errors = Vec::new();
        for node in 0..nodes {
            let (_, note) = operate(spec, request, node, (node + 1) % nodes).await;
            let Some(error) = note.error else {
                return Ok(note.node);
            };
            errors.push(format!("{}: {error}", note.node));
        }
        if Instant::now() > deadline {
            return Err(errors);
        }
        tokio::time::sleep(PAUSE).await;
    }
}
