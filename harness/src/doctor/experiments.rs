//! Experiments that tell the causes of a failure apart.

use super::report::{Evidence, Report};
use super::session::{Attempt, PAUSE, Session};
use super::testbed::Testbed;
use crate::model_program;
use anyhow::Result;
use descriptor::{Correction, Operations, ReadyProbe};
use history::EventType;

const LITERAL_NEWLINE: &str = "the request ends with a backslash and an n, not with a newline: in TOML, \\n is a newline \
                               only in double quotes";

const UNKNOWN_OUTCOMES: &str = "a request has no `output` if the outcome of the operation is unknown, as after a \
                                timeout; the model must then allow every result, and return the next state";

/// Finds a correction of the requests that helps the first wrong attempt of the script. Returns it as a hint.
pub async fn diagnose(
    testbed: &mut Testbed,
    session: &mut Session,
    report: &mut Report,
    attempts: &[Attempt],
) -> Result<Option<String>> {
    let Some(index) = attempts.iter().position(|attempt| !attempt.is_correct()) else {
        return Ok(None);
    };
    let is_text = session.workload.operations.text(attempts[index].step.f).is_some();
    if is_text && attempts[index].exchange.sent.ends_with(br"\n") {
        return Ok(Some(LITERAL_NEWLINE.to_owned()));
    }
    let original = Operations::clone(&session.workload.operations);
    // Many programs expect only their peers on the other transport of a port, and parse its messages without a guard.
    let is_transport_known = session.has_response || responds_to_probe(testbed, session, &attempts[index]);
    for correction in Correction::ALL {
        let changes_transport = matches!(correction, Correction::Udp | Correction::Tcp);
        let corrected = correction.apply(&original);
        let Some(corrected) = corrected.filter(|_| !(changes_transport && is_transport_known)) else {
            continue;
        };
        let Some(with) = experiment(testbed, session, report, corrected, index, change(correction)).await?
        else {
            break;
        };
        if progress(&with) <= progress(&attempts[index]) {
            continue;
        }
        // The control rules out that the system has recovered by itself.
        let Some(control) =
            experiment(testbed, session, report, original.clone(), index, "unchanged").await?
        else {
            break;
        };
        if progress(&with) > progress(&control) {
            return Ok(Some(hint(correction).to_owned()));
        }
    }
    Ok(None)
}

/// Whether the node has responded over TCP to its readiness probe, at the address of an attempt.
fn responds_to_probe(testbed: &Testbed, session: &Session, attempt: &Attempt) -> bool {
    let probe = testbed.cluster.ready_probe(session.node_name(attempt.node));
    let sends_tcp = Correction::Udp.apply(&session.workload.operations).is_some();
    matches!(probe, ReadyProbe::Text { address, .. } if sends_tcp && attempt.exchange.address == Some(address.to_string()))
}

/// Repeats the script up to the step `last` with other operations, and returns the attempt of that step. If a node exits
/// meanwhile, reports the requests, starts the node again, and returns `None`. `change` completes "sent the requests".
async fn experiment(
    testbed: &mut Testbed,
    session: &mut Session,
    report: &mut Report,
    operations: Operations,
    last: usize,
    change: &str,
) -> Result<Option<Attempt>> {
    let had_exits = testbed.has_exits();
    let mut attempts = session.trial(testbed, operations, last + 1).await?;
    if !attempts.iter().all(Attempt::is_correct) {
        // A node closes its connections before its exit is known.
        tokio::time::sleep(PAUSE).await;
    }
    if had_exits || !testbed.has_exits() || testbed.has_finished_nodes() {
        return Ok(attempts.pop());
    }
    let sent = attempts
        .iter()
        .map(|it| String::from_utf8_lossy(&it.exchange.sent));
    let sent = Vec::from_iter(sent.map(|it| it.trim_end().to_owned())).join("\n");
    while let Ok(exit) = testbed.exits.try_recv() {
        let line = format!(
            "to explain the next failure, doctor sent the requests {change}, and {} then exited: {}",
            exit.node, exit.status
        );
        let evidence = Evidence::default().text("sent", &sent).log("log", &exit.stderr);
        report.warn(&line, &evidence);
        let result = testbed.cluster.start(&exit.node).await;
        testbed.report_start(report, &exit.node, "is ready again", &result);
    }
    Ok(None)
}

fn change(correction: Correction) -> &'static str {
    match correction {
        Correction::Newline => "with a newline at their end",
        Correction::CrLf => "with a carriage return and a newline at their end",
        Correction::HalfClose => "and closed its side of each connection",
        Correction::Udp => "as UDP datagrams to the same port",
        Correction::Tcp => "over TCP to the same port",
        Correction::JsonContentType => "with the content type application/json",
    }
}

/// How far an operation got: whether it succeeded correctly, succeeded, and got a response.
fn progress(attempt: &Attempt) -> (bool, bool, bool) {
    let is_ok = attempt.completion.kind == EventType::Ok;
    (attempt.is_correct(), is_ok, !attempt.exchange.received.is_empty())
}

fn hint(correction: Correction) -> &'static str {
    match correction {
        Correction::Newline => {
            "the node responds if the request ends with a newline: add \\n to the end of each `send`, in double quotes"
        }
        Correction::CrLf => {
            "the node responds if the request ends with a carriage return and a newline: end each `send` with \
             \\r\\n, in double quotes"
        }
        Correction::HalfClose => {
            "the node reads a request to the end of the stream: add half_close = true to each function with `send`"
        }
        Correction::Udp => "the node responds over UDP: add transport = \"udp\" to each function with `send`",
        Correction::Tcp => "the node responds over TCP: remove `transport` from each function",
        Correction::JsonContentType => {
            "the request works if it declares its body as JSON: add headers = { content-type = \"application/json\" } to \
             each function with a `body`"
        }
    }
}

/// Checks that a model program also accepts the correct history of `last` if an outcome is unknown. Otherwise the
/// first timeout of a test would end it with an error or a false violation. Returns whether the model passes.
pub fn check_unknown_outcomes(session: &Session, last: &Attempt, report: &mut Report) -> bool {
    for (f, relaxed) in last.oracle.with_unknown_outcomes() {
        let is_rejected = relaxed.violation().is_some();
        let reason = match model_program::confirm(session.workload.kind.model) {
            Err(error) => format!("{error:#}"),
            Ok(()) if is_rejected => {
                "the model rejects a history that it accepts with the known outcome".to_owned()
            }
            Ok(()) => continue,
        };
        let evidence = Evidence::default().text("because", &reason);
        let line = format!("the model accepts a {f} with an unknown outcome: it does not");
        report.fail(&line, &evidence.hints(vec![UNKNOWN_OUTCOMES.to_owned()]));
        return false;
    }
    report.pass("the model accepts operations with an unknown outcome");
    true
}
