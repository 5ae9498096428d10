//! Kills the primary of a cluster that has just become ready, and measures how long the others take to serve.
//!
//! The cluster is new, for two reasons: the first fault of a test can come this early, and a failover may lose
//! updates that other checks rely on. A system without a failover can be correct, so problems are warnings.

use super::Target;
use super::report::{Evidence, Report, format_duration};
use super::session::{Attempt, PAUSE, Probe, Session, Until};
use super::testbed::Testbed;
use anyhow::Result;
use descriptor::ServedBy;
use history::EventType;
use std::time::{Duration, Instant};

/// The wait for a successor, beyond `failover_ms`, if nothing suggests that the system elects one.
const SHORT_WAIT: Duration = Duration::from_secs(3);
/// A test tolerates about this much time without progress, beyond `failover_ms`.
const TOLERANCE: Duration = Duration::from_millis(1500);

const NO_SUCCESSOR: &str = "if the nodes cannot vote yet when they are ready, let [node.ready] wait for \
                            that. If a failover takes longer, set `failover_ms`; a test then reports only longer \
                            stalls. If the system has none, inject faults only into the other nodes, as with \
                            --nemesis kill:n2, which has no stepped rounds";

/// Why there is no failover to check. `None` if there is one.
pub fn obstacle(target: &Target) -> Option<&'static str> {
    let primary = target.system.node.primary.as_ref();
    match target.layout.iter().filter(|node| node.serves_clients).count() {
        _ if primary.is_some_and(|primary| primary.is_fixed) => Some("the primary is fixed"),
        _ if target.system.has_start_proposals() => Some("each node proposes only once"),
        1 if primary.is_none() => Some("only one node serves clients, and [node.primary] is missing"),
        _ => None,
    }
}

/// Starts the nodes of `testbed`, and leaves one of them down.
pub async fn check(
    target: &Target,
    testbed: &mut Testbed,
    session: &mut Session,
    report: &mut Report,
) -> Result<()> {
    if let Err(error) = begin(testbed, session).await {
        let evidence = Evidence::default().text("reason", &format!("{error:#}"));
        report.warn("not checked, because a second cluster did not come up", &evidence);
        return Ok(());
    }
    let primary = testbed.wait_for_primary().await.ok();
    let victim = primary
        .clone()
        .unwrap_or_else(|| session.node_name(session.home).to_owned());
    let is_survivor = |node: &usize| session.node_name(*node) != victim;
    let survivors: Vec<usize> = (0..session.node_count()).filter(is_survivor).collect();
    if survivors.is_empty() {
        report.note(&format!(
            "skipped, because only {victim}, the primary, serves clients"
        ));
        return Ok(());
    }
    if let Err(error) = testbed.cluster.kill(&victim).await {
        testbed.report_exits(report);
        report.fail(&error.to_string(), &Evidence::default());
        return Ok(());
    }
    let has_leader = primary.is_some() || session.workload.served_by == ServedBy::Primary;
    let (attempt, took) = wait_for_successor(target, testbed, session, &survivors, has_leader).await?;
    super::localhost::check(testbed, report).await;
    testbed.report_exits(report);
    let kill = if has_leader {
        format!("the kill of {victim}, the primary")
    } else {
        format!("the kill of {victim}")
    };
    if attempt.completion.kind != EventType::Ok {
        let reason = attempt.completion.error.as_deref().unwrap_or("no reason given");
        let evidence = Evidence::default()
            .text("reason", reason)
            .hints(vec![NO_SUCCESSOR.to_owned()]);
        report.warn(
            &format!("no node serves within {} after {kill}", format_duration(took)),
            &evidence,
        );
        return Ok(());
    }
    let line = format!(
        "{} serves {} after {kill}",
        session.node_name(attempt.node),
        format_duration(took)
    );
    if took > testbed.failover + TOLERANCE + target.timeout {
        let hint = format!(
            "if failovers take this long, put failover_ms = {} above the first table of the descriptor; \
             a test then reports only longer stalls",
            (took.as_secs() + 1) * 1500
        );
        report.warn(&line, &Evidence::default().hints(vec![hint]));
    } else {
        report.pass(&line);
    }
    if !has_leader {
        report.note(&format!(
            "without [node.primary], {victim} may not have been a leader"
        ));
    }
    session.withdraw_false_rules(attempt.node).await
}

/// Starts the nodes and the clients, and sends requests through every node, to meet the responses of followers.
async fn begin(testbed: &Testbed, session: &mut Session) -> Result<()> {
    testbed.cluster.start_all().await?;
    let nodes: Vec<usize> = (0..session.node_count()).collect();
    for node in &nodes {
        session.start_client(*node).await?;
    }
    // After the decision, a proposal may need no other node.
    if session.has_single_decree() {
        return Ok(());
    }
    let (first, ..) = session
        .probe_until_ok(
            testbed,
            &nodes,
            testbed.recovery_timeout,
            Probe::Update,
            Until::Timeout,
        )
        .await?;
    anyhow::ensure!(first.completion.kind == EventType::Ok, "no node served an update");
    session.home = first.node;
    for node in nodes.into_iter().filter(|node| *node != first.node) {
        update_and_read(session, node).await?;
    }
    Ok(())
}

/// Sends an update. If no rule matches its response, a read probably lacks a rule, too.
async fn update_and_read(session: &mut Session, node: usize) -> Result<Attempt> {
    let (key, attempt) = session.update(node).await?;
    if attempt.unmatched().is_some() {
        session.verify(node, key).await?;
    }
    Ok(attempt)
}

/// Sends updates through the survivors in turn. Returns the first success or the last attempt, and its time.
async fn wait_for_successor(
    target: &Target,
    testbed: &Testbed,
    session: &mut Session,
    survivors: &[usize],
    mut has_leader: bool,
) -> Result<(Attempt, Duration)> {
    let start = Instant::now();
    loop {
        for node in survivors {
            let attempt = update_and_read(session, *node).await?;
            has_leader |= attempt.is_from_follower();
            let limit = if has_leader {
                testbed.recovery_timeout
            } else {
                testbed.failover + SHORT_WAIT.max(2 * target.timeout).min(target.recovery_time)
            };
            if attempt.completion.kind == EventType::Ok || start.elapsed() > limit || testbed.has_exits() {
                return Ok((attempt, start.elapsed()));
            }
        }
        tokio::time::sleep(PAUSE).await;
    }
}
