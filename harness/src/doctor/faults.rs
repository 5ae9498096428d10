//! Checks how the clients and one node behave when nodes are killed, terminated or paused, or their clocks
//! jump. The outcomes that clients report must be true, and the node must serve requests again afterwards.

use super::lag;
use super::operations::{self, StepResult, outcome_name};
use super::oracle::Expected;
use super::report::{Evidence, Report, format_duration};
use super::session::{Probe, Session, Until};
use super::testbed::Testbed;
use anyhow::Result;
use checker::{Capability, Model};
use cluster::EndedBy;
use descriptor::ServedBy;
use history::EventType;
use history::fault::ClockEffect;
use results::text::counted;
use std::time::Duration;

/// Time limit for a node to exit after its stop signal.
const TERMINATION_TIMEOUT: Duration = Duration::from_secs(10);

/// The longest jump of `--nemesis clock`.
const CLOCK_JUMP_MS: i64 = 300_000;
/// Time between two jumps, long enough for a program that sleeps for a second to wake up.
const CLOCK_PHASE: Duration = Duration::from_millis(1500);

/// Hint for a program that exited when its clock jumped.
const CLOCK_EXIT: &str = "it exited during a clock fault. To exempt a helper program from clock faults, begin its command \
                          with \"env\", \"-u\", \"LD_PRELOAD\"";

/// Hint for acknowledged updates that were lost in a kill.
const DATA_LOST: &str = "acknowledged data is gone after the kill: sync it to {data} before the acknowledgement, and read it at \
                         the next start. A system that keeps everything in memory fails here by design, and in `harness test \
                         --nemesis kill`; test it with other faults, such as --nemesis partition,pause, which test no restart";

/// Hint for an update that succeeded although all other nodes were paused.
const ACKNOWLEDGED_ALONE: &str = "the node acknowledges an update that no other node has, so a failover can lose it. If the \
                                  system promises a quorum, this is a bug, or the nodes do not form one cluster";

pub async fn check(testbed: &mut Testbed, session: &mut Session, report: &mut Report) -> Result<()> {
    if session.workload.operations.start_nodes() {
        report.note(
            "skipped, because each node proposes only once; `harness test` injects faults in its rounds",
        );
        return Ok(());
    }
    if !check_kill(testbed, session, report).await? {
        return Ok(());
    }
    if !check_termination(testbed, session, report).await? {
        return Ok(());
    }
    check_pause(testbed, session, report).await?;
    if testbed.cluster.nodes().len() > 1 {
        check_pause_of_others(testbed, session, report).await?;
    }
    if testbed.cluster.clock(session.node_name(session.home)).is_ok() {
        check_clocks(testbed, session, report).await?;
    }
    Ok(())
}

/// Sets all clocks forward and back. Some programs exit when the time goes back.
async fn check_clocks(testbed: &mut Testbed, session: &mut Session, report: &mut Report) -> Result<()> {
    for ms in [CLOCK_JUMP_MS, -CLOCK_JUMP_MS, 0] {
        for node in testbed.cluster.nodes() {
            let set = testbed
                .cluster
                .clock(node)
                .and_then(|clock| clock.set(ClockEffect::Offset { ms }));
            set?;
        }
        tokio::time::sleep(CLOCK_PHASE).await;
    }
    if testbed.has_exits() {
        testbed.report_exits(report);
        report.hint(CLOCK_EXIT);
        return Ok(());
    }
    serves_again(testbed, session, report, "after jumps of the clock")
        .await
        .map(drop)
}

/// Kills the node with SIGKILL, calls it while it is down, restarts it, and checks that it still
/// returns the old data. Returns whether it serves requests again.
async fn check_kill(testbed: &mut Testbed, session: &mut Session, report: &mut Report) -> Result<bool> {
    let home = session.home;
    let node = session.node_name(home).to_owned();
    session
        .probe_until_ok(
            testbed,
            &[home],
            testbed.grace_period,
            Probe::Update,
            Until::PermanentError,
        )
        .await?;
    let (key_before, attempt) = session.update(home).await?;
    if operations::check_outcome(testbed, session, report, &attempt, false).await != StepResult::Passed {
        return Ok(false);
    }
    if let Err(error) = testbed.cluster.kill(&node).await {
        testbed.report_exits(report);
        report.fail(&error.to_string(), &Evidence::default());
        return Ok(false);
    }
    let (key_during, attempt) = session.update(home).await?;
    let line = format!("{} while {node} is down", operations::describe(session, &attempt));
    match attempt.completion.kind {
        // A command may contact other nodes, as a proposer does.
        EventType::Ok if !session.workload.operations.may_bypass_node() => {
            let evidence =
                operations::evidence(testbed, session, report, &attempt, &Expected::Fail, None).await;
            report.fail(
                &format!("{line}: expected fail or info, was ok"),
                &evidence.hints(vec![other_node_responded(&node, "down")]),
            );
        }
        kind => report.pass(&format!("{line}: {}", outcome_name(kind))),
    }
    let result = testbed.cluster.start(&node).await;
    testbed.report_start(report, &node, "is ready again", &result);
    if result.is_err() || !serves_again(testbed, session, report, "after SIGKILL").await? {
        return Ok(false);
    }
    if session.workload.is_write_only() {
        return Ok(true);
    }
    let timeout = testbed.recovery_timeout;
    let mut attempt = session
        .verify_with_retries(session.home, key_before, timeout)
        .await?;
    // A node that stores nothing can get the data from its peers.
    attempt.step.when = if testbed.cluster.nodes().len() == 1 {
        "(old data must survive the kill)"
    } else {
        "(old data, from the restarted node or its peers)"
    };
    session.reads_after_restart = true;
    let result = operations::check_outcome(testbed, session, report, &attempt, false).await;
    session.reads_after_restart = false;
    match result {
        StepResult::Passed => {
            let when = "after the update sent while it was down";
            check_reported_outcome(testbed, session, report, key_during, when).await?;
        }
        StepResult::Contradiction => {
            report.hint(DATA_LOST);
            session.is_contradicted = session.workload.is_keyless;
        }
        StepResult::Stale => session.is_contradicted = session.workload.is_keyless,
        StepResult::Refused | StepResult::Failed => {}
    }
    Ok(true)
}

/// Terminates the node with its stop signal and restarts it. Returns whether it serves requests again.
async fn check_termination(
    testbed: &mut Testbed,
    session: &mut Session,
    report: &mut Report,
) -> Result<bool> {
    let node = session.node_name(session.home).to_owned();
    let signal = testbed.cluster.stop_signal();
    // Some primaries hand over their role first.
    let grace_period = TERMINATION_TIMEOUT + testbed.failover;
    match testbed.cluster.terminate(&node, grace_period).await {
        Ok(terminated) if terminated.by == EndedBy::Sigterm => {
            report.pass(&format!(
                "{node} exits {} after {signal}, with {}",
                format_duration(terminated.took),
                terminated.status
            ));
        }
        Ok(_) => {
            let line = format!(
                "{node} exits after {signal}: not within {}",
                format_duration(grace_period)
            );
            let hint = format!(
                "the node ignores {signal}, or its handler hangs; the handler must end the process. `stop_signal` of \
                 [node] selects another signal"
            );
            let evidence = Evidence::default()
                .log(&format!("{node} log"), &testbed.log(&node))
                .hints(vec![hint]);
            report.fail(&line, &evidence);
        }
        Err(error) => {
            testbed.report_exits(report);
            report.fail(&error.to_string(), &Evidence::default());
            return Ok(false);
        }
    }
    let result = testbed.cluster.start(&node).await;
    testbed.report_start(report, &node, "is ready again", &result);
    Ok(result.is_ok() && serves_again(testbed, session, report, &format!("after {signal}")).await?)
}

/// Pauses the node and sends it a request. Without a response, the outcome must be info.
async fn check_pause(testbed: &mut Testbed, session: &mut Session, report: &mut Report) -> Result<()> {
    let home = session.home;
    let node = session.node_name(home).to_owned();
    // Some clients create an object on first use. If that request got no response, the update would never be
    // sent, so create the object first.
    let key = session.fresh_key(home).await?;
    session.verify(home, key).await?;
    if let Err(error) = testbed.cluster.pause(&node).await {
        testbed.report_exits(report);
        report.fail(&error.to_string(), &Evidence::default());
        return Ok(());
    }
    let attempt = session.update_object(home, key).await?;
    let outcome = attempt.completion.kind;
    // The evidence has to be collected before the node is resumed.
    let evidence = match outcome {
        EventType::Info => Evidence::default(),
        _ => operations::evidence(testbed, session, report, &attempt, &Expected::Unknown, None).await,
    };
    let resumed = testbed.cluster.resume(&node).await;
    let line = format!(
        "{} while {node} is paused",
        operations::describe(session, &attempt)
    );
    if outcome == EventType::Ok && session.workload.operations.may_bypass_node() {
        report.pass(&format!("{line}: ok"));
    } else if outcome == EventType::Info || attempt.exchange.is_preliminary {
        let reason = attempt.completion.error.as_deref().unwrap_or("no reason given");
        report.pass(&format!("{line}: {} ({reason})", outcome_name(outcome)));
    } else {
        let hint = match outcome {
            EventType::Fail => {
                "without an answer the request may still take effect, which is info. Use fail only for \
                 requests that were refused, or certainly never sent"
                    .to_owned()
            }
            _ => other_node_responded(&node, "paused"),
        };
        report.fail(
            &format!("{line}: expected info, was {}", outcome_name(outcome)),
            &evidence.hints(vec![hint]),
        );
    }
    if let Err(error) = resumed {
        testbed.report_exits(report);
        report.fail(&error.to_string(), &Evidence::default());
        return Ok(());
    }
    if serves_again(testbed, session, report, "after the pause").await? {
        let when = "after the update sent while it was paused";
        check_reported_outcome(testbed, session, report, key, when).await?;
    }
    Ok(())
}

/// Pauses all nodes but the primary, or but the home node if no primary is known, and sends it an update. Any
/// outcome passes as long as it is true, but a success gets a warning.
async fn check_pause_of_others(
    testbed: &mut Testbed,
    session: &mut Session,
    report: &mut Report,
) -> Result<()> {
    let primary = testbed.primary().await.ok();
    let home = primary
        .and_then(|name| session.node_index(&name))
        .unwrap_or(session.home);
    let node = session.node_name(home).to_owned();
    let nodes = testbed.cluster.nodes().to_vec();
    let mut paused = Vec::new();
    for other in nodes.iter().filter(|other| **other != node) {
        match testbed.cluster.pause(other).await {
            Ok(_) => paused.push(other),
            Err(error) => report.note(&error.to_string()),
        }
    }
    let (key, attempt) = session.update(home).await?;
    let reason = match &attempt.completion.error {
        Some(error) => format!(" ({error})"),
        None => String::new(),
    };
    let line = format!(
        "{} while all others are paused: {}{reason}",
        operations::describe(session, &attempt),
        outcome_name(attempt.completion.kind)
    );
    let model = session.workload.kind.model;
    let needs_others =
        !session.has_single_decree() && !model.has(Capability::Eventual) && model != Model::UniqueIds;
    if attempt.completion.kind == EventType::Ok && needs_others && paused.len() + 1 == nodes.len() {
        report.warn(
            &line,
            &Evidence::default().hints(vec![ACKNOWLEDGED_ALONE.to_owned()]),
        );
    } else {
        report.note(&line);
    }
    for other in paused {
        if let Err(error) = testbed.cluster.resume(other).await {
            report.fail(&error.to_string(), &Evidence::default());
        }
    }
    if serves_again(testbed, session, report, "after the pause of all others").await? {
        let when = "after the update sent while all others were paused";
        check_reported_outcome(testbed, session, report, key, when).await?;
    }
    Ok(())
}

/// Waits until the node serves updates again, or until any node does if only the primary serves them. If the
/// node refuses updates and another node serves them, the session moves to that node.
async fn serves_again(
    testbed: &mut Testbed,
    session: &mut Session,
    report: &mut Report,
    when: &str,
) -> Result<bool> {
    let home = session.home;
    let node = session.node_name(home).to_owned();
    let timeout = testbed.recovery_timeout;
    let others: Vec<usize> = (0..session.node_count()).filter(|other| *other != home).collect();
    let candidates = match session.workload.served_by {
        ServedBy::Primary => [&[home], &others[..]].concat(),
        ServedBy::EveryNode => vec![home],
    };
    let (attempt, took, attempts) = session
        .probe_until_ok(testbed, &candidates, timeout, Probe::KeepingState, Until::Timeout)
        .await?;
    if attempt.completion.kind == EventType::Ok {
        session.home = attempt.node;
        let took = format_duration(took);
        report.pass(&if attempt.node == home {
            format!("{node} serves again {when}, in {took}")
        } else {
            format!(
                "{} serves in place of {node} {when}, in {took}",
                session.node_name(attempt.node)
            )
        });
        return Ok(true);
    }
    // Try the other nodes, unless they were candidates already or there are none.
    if attempt.is_refusal() && candidates == [home] && !others.is_empty() {
        let reason = attempt.completion.error.clone().unwrap_or_default();
        let (other_attempt, ..) = session
            .probe_until_ok(testbed, &others, timeout, Probe::KeepingState, Until::Timeout)
            .await?;
        if other_attempt.completion.kind == EventType::Ok {
            session.home = other_attempt.node;
            let other = session.node_name(other_attempt.node);
            report.note(&format!(
                "{node} refuses updates {when} ({reason}); {other} serves them"
            ));
            return Ok(true);
        }
    }
    let line = format!(
        "{node} serves again {when}: not within {}; still {} after {} ({})",
        format_duration(timeout),
        outcome_name(attempt.completion.kind),
        format_duration(took),
        counted(attempts, "attempt")
    );
    let evidence = operations::evidence(testbed, session, report, &attempt, &Expected::Unknown, None).await;
    testbed.report_exits(report);
    report.fail(&line, &evidence);
    Ok(false)
}

/// Reads an object that was updated during a fault, and checks that the result is consistent with
/// the outcome that the client reported then.
async fn check_reported_outcome(
    testbed: &mut Testbed,
    session: &mut Session,
    report: &mut Report,
    key: u64,
    when: &'static str,
) -> Result<()> {
    if session.is_contradicted || session.workload.is_write_only() {
        return Ok(());
    }
    let mut attempt = session.verify(session.home, key).await?;
    attempt.step.when = when;
    let line = operations::describe(session, &attempt);
    let Some(violation) = attempt.oracle.violation() else {
        // A read without a result proves nothing.
        if attempt.completion.kind == EventType::Ok {
            report.pass(&format!("{line}: the result fits the outcome of that update"));
        }
        return Ok(());
    };
    session.is_contradicted = session.workload.is_keyless;
    if let Some(evidence) = lag::stale_read(testbed, session, &attempt).await {
        report.fail(&format!("{line}: the result is stale"), &evidence);
        return Ok(());
    }
    let expected = attempt.oracle.expected();
    let evidence =
        operations::evidence(testbed, session, report, &attempt, &expected, Some(&violation)).await;
    let hint = "the client reported a wrong outcome: fail means that the operation has no effect, ok that it took effect";
    report.fail(
        &format!("{line}: the result contradicts the outcome of that update"),
        &evidence.hints(vec![hint.to_owned()]),
    );
    Ok(())
}

fn other_node_responded(node: &str, state: &str) -> String {
    format!("{node} is {state}, so another node answered: a client may only talk to its own node, {{ip}}")
}
