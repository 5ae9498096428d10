use super::*;
use crate::coverage::Coverage;
use history::{Fault, FaultNote, FaultStep, Note, Phase};
use serde_json::json;

const SECOND: u64 = 1_000_000_000;

/// A run with a main phase of 20 s. Each of five nodes has two clients, which invoke a `propose` and a `read`
/// every 50 ms. The test chooses the outcomes.
struct Run {
    notes: Vec<(u64, Note)>,
    invokes_every_ms: u64,
    failover_ms: Option<u64>,
    fixed_primary: bool,
    election_timeout_ms: Option<u64>,
}

impl Run {
    fn new() -> Run {
        let phases = [(0, Phase::Run), (20 * SECOND, Phase::Final)];
        Run {
            notes: phases
                .map(|(time_ns, phase)| (time_ns, Note::Phase(phase)))
                .to_vec(),
            invokes_every_ms: 50,
            failover_ms: None,
            fixed_primary: false,
            election_timeout_ms: None,
        }
    }

    /// Adds a fault with its start and end.
    fn fault(mut self, fault: &Fault, from_ms: u64, to_ms: u64) -> Run {
        let id = self.notes.len() as u32;
        let steps = [
            (from_ms, FaultStep::Requested),
            (from_ms, FaultStep::Installed),
            (to_ms, FaultStep::Healing),
            (to_ms, FaultStep::Healed),
        ];
        self.notes.extend(steps.map(|(ms, step)| {
            let (fault, felt, evidence) = (fault.clone(), None, None);
            let note = FaultNote {
                id,
                step,
                fault,
                felt,
                evidence,
            };
            (ms * 1_000_000, Note::Fault(note))
        }));
        self
    }

    fn kill(self, node: u64, from_ms: u64, to_ms: u64) -> Run {
        let nodes = vec![format!("n{node}")];
        self.fault(
            &Fault::Kill {
                nodes,
                power: false,
                flap: None,
                slow_start: None,
            },
            from_ms,
            to_ms,
        )
    }

    /// A run of a system that declares how long a failover may take.
    fn with_failover(failover_ms: u64) -> Run {
        Run {
            failover_ms: Some(failover_ms),
            ..Run::new()
        }
    }

    /// Judges the run. `is_ok` takes the time, node and function of an operation.
    fn judge(&self, is_ok: impl Fn(u64, u64, &str) -> bool) -> Progress {
        self.judge_outcomes(|ms, node, f| Some((if is_ok(ms, node, f) { "ok" } else { "fail" }, 1)))
    }

    /// Judges the run. `outcome` returns an outcome and its latency, or `None` for an open
    /// operation.
    fn judge_outcomes(&self, outcome: impl Fn(u64, u64, &str) -> Option<(&'static str, u64)>) -> Progress {
        self.coverage(outcome).progress
    }

    fn coverage(&self, outcome: impl Fn(u64, u64, &str) -> Option<(&'static str, u64)>) -> Coverage {
        let mut lines = Vec::from_iter(self.failover_ms.map(|ms| {
            json!({"schema": "harness.history/v1", "run": "r", "system": "mydb", "workload": "register", "model": "cas-register", "seed": 1,
                   "nodes": ["n1", "n2", "n3", "n4", "n5"], "clients": 10, "nemesis": ["kill"], "client_timeout_ns": 1_000_000_000,
                   "started_at": "2026-11-23T06:45:12Z", "failover_ns": ms * 1_000_000})
        }));
        lines.extend(self.election_timeout_ms.map(|ms| {
            json!({"process": "harness", "type": "info", "f": "search", "value": {"rounds": 0, "log": {"election_timeout_ms": ms}}, "time": 0})
        }));
        for ms in (0..20_000).step_by(self.invokes_every_ms as usize) {
            for (node, f) in (1..=5).flat_map(|node| [(node, "propose"), (node, "read")]) {
                let process = 10 * ms + node + if f == "read" { 5 } else { 0 };
                let completion = outcome(ms, node, f).map(|(outcome, after_ms)| (outcome, ms + after_ms));
                for (kind, ms) in [("invoke", ms)].into_iter().chain(completion) {
                    lines.push(json!({
                        "process": process, "type": kind, "f": f, "key": 1, "value": 1,
                        "node": format!("n{node}"), "time": ms * 1_000_000,
                    }));
                }
            }
        }
        lines.sort_by_key(|line| line["time"].as_u64());
        let text: Vec<String> = lines.iter().map(ToString::to_string).collect();
        let mut history = history::read_bytes((text.join("\n") + "\n").as_bytes()).unwrap();
        history.nodes.sort();
        history.promises.fixed_primary = self.fixed_primary;
        history.notes.extend_from_slice(&self.notes);
        Coverage::new(&history)
    }
}

/// A partition between n1 n2 and n3 n4 n5.
fn halves() -> Fault {
    let sides = [["n1", "n2"].as_slice(), &["n3", "n4", "n5"]]
        .map(|side| side.iter().map(ToString::to_string).collect());
    let sides: Vec<Vec<String>> = sides.to_vec();
    let cut = sides[0]
        .iter()
        .flat_map(|a| sides[1].iter().map(move |b| (a.clone(), b.clone())));
    let cut = cut.flat_map(|(a, b)| [(a.clone(), b.clone()), (b, a)]).collect();
    Fault::Partition {
        shape: "halves".into(),
        sides,
        cut,
        flap: None,
    }
}

#[test]
fn a_run_with_progress_under_faults_has_no_stall() {
    let run = Run::new().fault(&halves(), 2_000, 5_000).kill(1, 8_000, 11_000);
    let progress = run.judge(|_, _, _| true);
    assert_eq!(progress.stalls, []);
    assert_eq!(progress.judged, 4, "two functions during two faults");
    // A few late successes are enough.
    let cut_off = |node: u64| node < 3;
    let progress = run.judge(|ms, node, _| ms % 1_000 == 950 && !cut_off(node));
    assert_eq!(progress.stalls, []);
    let progress = run.judge(|ms, _, _| !(2_000..4_900).contains(&ms));
    assert_eq!(progress.stalls, []);
}

#[test]
fn a_majority_without_the_fixed_primary_does_not_have_to_serve() {
    let killed = |node: u64| {
        let run = Run {
            fixed_primary: true,
            ..Run::new()
        };
        let run = run.kill(node, 2_000, 6_000);
        run.judge(|ms, _, _| !(2_000..6_000).contains(&ms))
    };
    let (first, second) = (killed(1), killed(2));
    assert_eq!((first.judged, first.stalls), (0, vec![]));
    assert_eq!(second.stalls.len(), 2);
}

#[test]
fn a_majority_without_success_is_a_stall_of_that_function() {
    let run = Run::new().fault(&halves(), 2_000, 5_100);
    let progress = run.judge(|ms, _, f| f == "read" || !(2_000..5_100).contains(&ms));
    let nodes: Vec<String> = ["n3", "n4", "n5"].map(str::to_owned).to_vec();
    let stall = Stall {
        function: "propose".into(),
        begun: 60 * 3,
        from_ns: 2 * SECOND,
        to_ns: 5_100_000_000,
        lasted_ns: 3_100_000_000,
        spans: 1,
        nodes,
        includes_failover: false,
        is_final: true,
    };
    assert_eq!(progress.stalls, [stall]);
    // Success on the minority side does not count.
    let progress = run.judge(|ms, node, f| f == "read" || node < 3 || !(2_000..5_100).contains(&ms));
    assert_eq!(progress.stalls.len(), 1);
}

#[test]
fn a_span_that_is_too_short_for_the_measured_elections_is_no_stall() {
    let stalls = [300, 1500].map(|ms| {
        let run = Run {
            election_timeout_ms: Some(ms),
            ..Run::new()
        }
        .fault(&halves(), 2_000, 5_100);
        run.judge(|ms, _, _| !(2_000..5_100).contains(&ms)).stalls.len()
    });
    assert_eq!(stalls, [2, 0]);
}

#[test]
fn nothing_has_to_succeed_during_faults_that_are_too_short_for_the_measured_elections() {
    for (election_timeout_ms, is_excused) in [(Some(600), true), (Some(200), false), (None, false)] {
        let run = Run {
            election_timeout_ms,
            ..Run::new()
        };
        let run = run.kill(1, 2_000, 4_000);
        let outcome = |ms| {
            if (1_000..6_000).contains(&ms) {
                "fail"
            } else {
                "ok"
            }
        };
        let coverage = run.coverage(|ms, _, _| Some((outcome(ms), 1)));
        let rule = crate::under_faults::worked(&["kill".to_owned()], &coverage);
        assert_eq!(rule.sign(), if is_excused { "–" } else { "✕" }, "{}", rule.value);
    }
}

#[test]
fn an_open_operation_may_yet_succeed() {
    let run = Run::new().fault(&halves(), 2_000, 5_100);
    let outcome = |ms, node, f: &str| match (ms, node, f) {
        (4_000, 3, "propose") => None,
        (2_000..5_100, _, "propose") => Some(("fail", 1)),
        _ => Some(("ok", 1)),
    };
    assert_eq!(run.judge_outcomes(outcome).stalls, []);
    let ended = |ms, node, f: &str| Some(outcome(ms, node, f).unwrap_or(("fail", 1)));
    assert_eq!(run.judge_outcomes(ended).stalls.len(), 1);
}

#[test]
fn success_after_a_fault_does_not_count_as_progress() {
    let run = Run::new().fault(&halves(), 2_000, 5_100);
    let completed_after = |after_ms| {
        run.judge_outcomes(|ms, node, f| match (ms, node, f) {
            (4_000, 3, "propose") => Some(("ok", after_ms)),
            (2_000..5_100, _, "propose") => Some(("fail", 1)),
            _ => Some(("ok", 1)),
        })
    };
    assert_eq!(completed_after(1_099).stalls, []);
    assert_eq!(completed_after(1_110).stalls.len(), 1);
}

#[test]
fn a_connected_minority_is_not_judged() {
    // Two pairs remain, n1 n2 and n3 n4.
    let run = Run::new().fault(&halves(), 2_000, 8_000).kill(5, 2_000, 8_000);
    let progress = run.judge(|ms, _, _| !(2_000..8_000).contains(&ms));
    assert_eq!((progress.judged, progress.stalls.len()), (0, 0));
}

#[test]
fn only_faults_in_the_main_phase_are_judged() {
    let progress = Run::new().judge(|_, _, _| false);
    assert_eq!((progress.judged, progress.stalls.len()), (0, 0));
    let after = Run::new().kill(1, 19_000, 30_000);
    let progress = after.judge(|_, _, _| false);
    assert_eq!((progress.judged, progress.stalls.len()), (0, 0));
}

#[test]
fn too_few_operations_are_not_judged() {
    // Four nodes are up for 3 s. Each gets 3 operations that begin 1 s or more before the end: 12.
    let enough = Run {
        invokes_every_ms: 1_000,
        ..Run::new()
    }
    .kill(1, 1_900, 5_000);
    assert_eq!(enough.judge(|_, _, _| false).stalls.len(), 2);
    let too_few = Run {
        invokes_every_ms: 1_000,
        ..Run::new()
    }
    .kill(1, 1_900, 4_900);
    let progress = too_few.judge(|_, _, _| false);
    assert_eq!((progress.judged, progress.stalls.len()), (0, 0));
}

#[test]
fn short_spans_are_judged_together() {
    let mut run = Run::new();
    for second in [1, 3, 5, 7] {
        run = run.kill(1, second * 1_000, second * 1_000 + 800);
    }
    let progress = run.judge(|ms, _, _| ms % 2_000 < 1_000);
    assert_eq!(progress.judged, 2);
    let stall = |function: &str| Stall {
        function: function.into(),
        begun: 4 * 4 * 14,
        from_ns: SECOND,
        to_ns: 7_800_000_000,
        lasted_ns: 3_200_000_000,
        spans: 4,
        nodes: vec![],
        includes_failover: false,
        is_final: true,
    };
    assert_eq!(progress.stalls, [stall("propose"), stall("read")]);
    let once = run.judge(|ms, node, _| ms % 2_000 < 1_000 || (ms == 5_750 && node == 4));
    assert_eq!((once.judged, once.stalls.len()), (2, 0));
    // A long span with enough operations takes precedence over the short ones.
    let with_long = run.kill(1, 10_000, 13_000);
    let progress = with_long.judge(|ms, _, _| !(1_000..8_000).contains(&ms));
    assert_eq!((progress.judged, progress.stalls.len()), (2, 0));
}

#[test]
fn a_majority_is_not_judged_during_a_failover() {
    let run = Run::with_failover(4_000).fault(&halves(), 2_000, 12_000);
    let stalls_until = |end_ms| move |ms, _: u64, _: &str| !(2_000..end_ms).contains(&ms);
    let progress = run.judge(stalls_until(5_900));
    assert_eq!((progress.judged, progress.stalls.len()), (2, 0));
    assert_eq!(run.judge(stalls_until(8_000)).stalls, [], "late progress counts");
    // A longer stall is reported including the failover time.
    let stalls = run.judge(stalls_until(12_000)).stalls;
    assert_eq!((stalls.len(), stalls[0].from_ns), (1, 2 * SECOND));
    assert_eq!(
        (stalls[0].function.as_str(), stalls[0].lasted_ns),
        ("operation", 9_951_000_000)
    );
    // Success during the failover does not count.
    let worked_before = run.judge(|ms, _, _| !(6_000..12_000).contains(&ms));
    assert_eq!(worked_before.stalls.len(), 2);
    // Without a declared failover, the whole span is judged.
    let without_failover = Run::new().fault(&halves(), 2_000, 5_900);
    assert_eq!(without_failover.judge(stalls_until(5_900)).stalls.len(), 2);
}

#[test]
fn spans_shorter_than_a_failover_are_not_judged_together_either() {
    let short = |mut run: Run, lasts_ms: u64| {
        for start in [1_000, 5_000, 9_000, 13_000, 17_000] {
            run = run.kill(1, start, start + lasts_ms);
        }
        run.judge(|ms, _, _| ms % 4_000 < 1_000)
    };
    assert_eq!(short(Run::new(), 1_900).stalls.len(), 2);
    assert_eq!(short(Run::with_failover(2_000), 1_900).judged, 0);
    // 400 ms of each fault remain, which is too short for a span. 900 ms are enough.
    assert_eq!(short(Run::with_failover(2_000), 2_400).judged, 0);
    let stalls = short(Run::with_failover(2_000), 2_900).stalls;
    assert_eq!((stalls[0].spans, stalls[0].lasted_ns), (5, 4_500_000_000));
}

#[test]
fn every_change_may_start_another_failover() {
    // The leader n4 is killed while n5 is down. Then n4 comes back, and n5 is still down.
    let run = Run::with_failover(4_000)
        .kill(5, 1_000, 16_000)
        .kill(4, 6_000, 9_900);
    let progress = run.judge(|ms, _, _| ms < 6_000);
    assert_eq!(progress.judged, 2, "only from 13.9 to 16 s");
    assert_eq!(progress.stalls[0].from_ns, 9_900_000_000, "n4 was back");
    let progress = run.judge(|ms, _, _| !(6_000..14_000).contains(&ms));
    assert_eq!((progress.judged, progress.stalls.len()), (2, 0));
}

#[test]
fn a_failover_cannot_complete_under_a_flapping_fault() {
    let mut flapping = halves();
    if let Fault::Partition { flap, .. } = &mut flapping {
        let (cut_ms, whole_ms) = (500, 500);
        *flap = Some(history::Flap { cut_ms, whole_ms });
    }
    let run = |run: Run| run.fault(&flapping, 2_000, 10_000).judge(|ms, _, _| ms < 2_000);
    assert_eq!(run(Run::new()).stalls.len(), 2);
    assert_eq!(run(Run::with_failover(2_000)).judged, 0);
}

#[test]
fn a_failover_of_centuries_does_not_overflow() {
    let run = Run::with_failover(u64::MAX / 1_000_000).fault(&halves(), 2_000, 12_000);
    assert_eq!(run.judge(|_, _, _| false).judged, 0);
}

#[test]
fn time_and_operations_of_two_majorities_count_once() {
    // Without the link from n1 to n2, there are two majorities of four nodes.
    let cut = vec![("n1".to_owned(), "n2".to_owned())];
    let (shape, sides) = ("one-way".to_owned(), vec![]);
    let one_way = Fault::Partition {
        shape,
        sides,
        cut,
        flap: None,
    };
    let cuts = |lasts_ms: u64| {
        let starts = [1_000, 3_000, 5_000];
        let add = |run: Run, from_ms: u64| run.fault(&one_way, from_ms, from_ms + lasts_ms);
        starts.into_iter().fold(Run::new(), add)
    };
    assert_eq!(cuts(900).judge(|_, _, _| false).judged, 0, "2.7 s, not 5.4 s");
    let stall = &cuts(1_100).judge(|_, _, _| false).stalls[0];
    assert_eq!((stall.begun, stall.lasted_ns), (3 * 5 * 20, 3_300_000_000));
    assert_eq!(stall.spans, 3);
}

#[test]
fn a_few_short_spans_are_not_judged() {
    let mut run = Run::new();
    for second in [1, 3, 5] {
        run = run.kill(1, second * 1_000, second * 1_000 + 900);
    }
    // The spans last 2.7 s in total. Spans of 400 ms do not count at all.
    assert_eq!(run.judge(|_, _, _| false).judged, 0);
    let mut run = Run::new();
    for number in 0..20 {
        run = run.kill(1, number * 900, number * 900 + 400);
    }
    assert_eq!(run.judge(|_, _, _| false).judged, 0);
}

#[test]
fn timestamps_may_run_backwards() {
    let times_ms = [9_000, 2_000, 7_000, 1_000, 2_500, 3_000, 0, 4_000];
    let line = |(process, ms): (usize, &u64)| {
        let event = |kind: &str, ms: u64| {
            json!({
                "process": process, "type": kind, "f": "read", "key": 1, "node": "n1", "time": ms * 1_000_000,
            })
        };
        format!("{}\n{}\n", event("invoke", *ms), event("fail", ms + 1))
    };
    let text: String = times_ms.iter().enumerate().map(line).collect();
    let mut history = history::read_bytes(text.as_bytes()).unwrap();
    history.nodes = (1..=3).map(|node| format!("n{node}")).collect();
    history.notes = Run::new().kill(3, 1_000, 8_000).kill(3, 8_500, 9_500).notes;
    assert_eq!(Coverage::new(&history).progress.judged, 0);
}
