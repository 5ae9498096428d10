//! Checks membership changes, if the descriptor defines them: the last node is removed and returns
//! as a new member, as with `--nemesis member`.

use super::report::{Evidence, Report};
use super::testbed::Testbed;
use history::{Fault, FaultNote, FaultStep, Note};
use nemesis::schedule::SCHEMA;
use nemesis::{Journal, PlannedFault, Schedule};
use std::sync::{Arc, Mutex};
use tokio::sync::watch;
use tokio::time::Instant;

/// With fewer nodes, no minority could be removed.
const NODES_MIN: usize = 3;
/// Time from the start of the removal until the node rejoins, in milliseconds. The removal may take longer.
const REMOVED_MS: u64 = 5_000;

const NOT_REMOVED: &str = "check the requests in [node.member.list] and [node.member.remove], and whether `where` matches an \
                           element of the list";
const NOT_ADDED: &str =
    "check the request in [node.member.add], and whether the new node needs other arguments: `joins_with`";

#[derive(Default)]
struct StepRecorder(Mutex<Vec<FaultNote>>);

impl Journal for StepRecorder {
    fn note(&self, note: Note) {
        if let Note::Fault(step) = note {
            let mut steps = self.0.lock().expect("no thread panics while holding this lock");
            steps.push(step);
        }
    }

    fn operations(&self) -> u64 {
        0
    }
}

/// Removes a node and adds it again. Reports the result of both steps.
pub async fn check(testbed: &mut Testbed, report: &mut Report) {
    let nodes = testbed.cluster.nodes();
    if nodes.len() < NODES_MIN {
        report.note(&format!(
            "membership changes need at least {NODES_MIN} nodes, not {}; skipped",
            nodes.len()
        ));
        return;
    }
    let node = nodes[nodes.len() - 1].clone();
    let steps = change_membership(testbed, &node).await;
    testbed.report_exits(report);
    // The evidence of a step; `None` if it did not happen.
    let find = |wanted: FaultStep| {
        let note = steps.iter().find(|note| note.step == wanted)?;
        Some(note.evidence.clone().unwrap_or_default())
    };
    let Some(evidence) = find(FaultStep::Installed) else {
        let reason = find(FaultStep::Skipped).or_else(|| find(FaultStep::Failed));
        let evidence = Evidence::default()
            .text("reason", &reason.unwrap_or_default())
            .hints(vec![NOT_REMOVED.to_owned()]);
        return report.fail(
            &format!("{node} is removed from the membership: failed"),
            &evidence,
        );
    };
    report.pass(&format!("{node} is removed from the membership: {evidence}"));
    let Some(evidence) = find(FaultStep::Healed) else {
        let reason = find(FaultStep::Failed).or_else(|| find(FaultStep::Skipped));
        let evidence = Evidence::default()
            .text("reason", &reason.unwrap_or_default())
            .log("stderr", &testbed.log(&node))
            .hints(vec![NOT_ADDED.to_owned()]);
        return report.fail(&format!("{node} returns as a new member: failed"), &evidence);
    };
    report.pass(&format!("{node} returns as a new member: {evidence}"));
}

/// Executes a schedule with this single fault. Returns its steps.
async fn change_membership(testbed: &Testbed, node: &str) -> Vec<FaultNote> {
    let fault = Fault::Member {
        nodes: vec![node.to_owned()],
    };
    let schedule = Schedule {
        schema: SCHEMA.to_owned(),
        seed: 0,
        waits_for_failovers: false,
        every_ms: None,
        faults: vec![PlannedFault {
            id: 1,
            ..PlannedFault::new(0, REMOVED_MS, fault)
        }],
    };
    let recorder = Arc::new(StepRecorder::default());
    let journal: Arc<dyn Journal> = Arc::clone(&recorder) as Arc<dyn Journal>;
    // Nothing stops the schedule early.
    let (_sender, stop) = watch::channel(false);
    nemesis::execute(
        &schedule,
        Arc::clone(&testbed.cluster),
        journal,
        Arc::new(()),
        Instant::now(),
        None,
        stop,
    )
    .await;
    let steps = recorder
        .0
        .lock()
        .expect("no thread panics while holding this lock");
    steps.clone()
}
