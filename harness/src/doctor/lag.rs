//! Tells a stale read from a lost update and from a wrong descriptor, by repeating the read.

use super::hints;
use super::oracle::Expected;
use super::report::{Evidence, format_duration};
use super::session::{Attempt, PAUSE, Session, Workload};
use super::testbed::Testbed;
use checker::Consistency;
use history::EventType;
use results::document::advice::suggestion::table;
use serde_json::Value;
use std::time::{Duration, Instant};

/// The wait for a read whose response the descriptor does not understand. That is usually a mistake.
const UNREADABLE_WAIT: Duration = Duration::from_secs(1);

const UNRECOVERED: &str = "the restarted node serves reads before it has recovered its data. If clients are meant to wait for \
                           the recovery, let [node.ready] wait for its end; otherwise this is a bug";

/// The hint for a node that acknowledges updates before its reads show them.
fn hint(workload: &Workload) -> String {
    const CAUSE: &str = "the node acknowledges updates before its reads show them. If that is a bug, `harness test` \
                         reports it; if the node has a stronger kind of read, use that";
    let table = table(&workload.name, None);
    if workload.allows_reads_may_lag() {
        format!(
            "{CAUSE}. Otherwise add reads_may_lag = true to {table}: a test then checks the writes, but reports no \
             stale read. All keys must share one log"
        )
    } else if workload.kind.model.supports(Consistency::Sequential) {
        format!(
            "{CAUSE}. Otherwise add consistency = \"sequential\" to {table}: a test then allows stale reads, and has \
             no stepped rounds"
        )
    } else {
        CAUSE.to_owned()
    }
}

/// If a read has missed an update, repeats it until the recovery time is over. Returns the evidence for a stale
/// read if the node catches up.
pub async fn stale_read(testbed: &mut Testbed, session: &mut Session, read: &Attempt) -> Option<Evidence> {
    // A node that lacks an object may respond in a way that no rule expects, such as with status 404.
    let is_unreadable = read.is_read()
        && read.completion.kind == EventType::Info
        && !read.is_temporary()
        && matches!(read.oracle.expected(), Expected::Ok(values) if !values.contains(&Value::Null));
    let wait = if read.is_outdated() {
        if session.workload.may_be_stale {
            // The session has waited already.
            return None;
        }
        if hints::is_lagging_learner(&session.workload, read) {
            // A learner may never hear of a decision.
            testbed.lag_max.min(UNREADABLE_WAIT)
        } else {
            testbed.lag_max
        }
    } else if is_unreadable {
        testbed.lag_max.min(UNREADABLE_WAIT)
    } else {
        return None;
    };
    let (start, mut pause) = (Instant::now(), PAUSE);
    while let Some(left) = wait.checked_sub(start.elapsed()) {
        tokio::time::sleep(pause.min(left)).await;
        pause = pause.saturating_mul(2).min(Duration::from_secs(1));
        let again = session.repeat(read).await.ok()?;
        if again.completion.kind == EventType::Ok && read.oracle.accepts_last_of(&again.oracle) {
            let reason = format!(
                "{}: {} later, its result was correct",
                if is_unreadable {
                    "the read is stale, or was refused"
                } else {
                    "the read is stale"
                },
                format_duration(start.elapsed())
            );
            let hint = if is_unreadable {
                "the request is right, but `answers` lacks a rule for this response".to_owned()
            } else if hints::is_lagging_learner(&session.workload, read) {
                hints::READS_MAY_LAG.to_owned()
            } else if session.reads_after_restart {
                UNRECOVERED.to_owned()
            } else {
                hint(&session.workload)
            };
            let evidence = Evidence::default().exchange(&read.exchange, !session.has_programs());
            return Some(evidence.text("because", &reason).hints(vec![hint]));
        }
    }
    if !is_unreadable {
        testbed.lag_max = Duration::ZERO;
    }
    None
}

/// For a read that keeps missing an update, the evidence that its request and its rule are right.
pub fn proof_of_descriptor(session: &Session, read: &Attempt) -> Option<String> {
    let value = &read.completion.value;
    if !read.is_outdated() {
        None
    } else if read.node != session.home {
        Some(format!(
            "the request is right, because it returned the update through {}",
            session.node_name(session.home)
        ))
    } else if value.is_number() && *value != 0 {
        Some("the request is right, because it returns an earlier value of this object".to_owned())
    } else {
        None
    }
}
