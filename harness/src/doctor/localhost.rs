//! Names a missing `localhost = true`. Call this before reporting a failure, because other hints would mislead.

use super::report::{Evidence, Report};
use super::testbed::Testbed;

/// Warns once if a program has called another node on localhost, and returns whether one has.
pub async fn check(testbed: &Testbed, report: &mut Report) -> bool {
    let Some(call) = testbed.cluster.loopback_call(true).await else {
        return false;
    };
    if report.is_first("localhost".to_owned()) {
        report.warn(&call.finding, &Evidence::default().hints(vec![call.remedy]));
    }
    true
}
