//! Tests the advice for small histories under different options.

use super::{Options, Run, operations};
use crate::document::Results;
use crate::document::run_info::RunInfo;
use checker::{Model, Settings};
use evidence::coverage::Coverage;
use history::Cause;
use serde_json::{Value, json};

/// A function, its value, and its error if it has no known outcome.
type Call = (&'static str, u64, &'static str);

const REDIRECT: &str = "status 307 matches no answer in the descriptor: ";
const WORKING: [Call; 2] = [("write", 1, ""), ("read", 1, "")];

/// The advice for a finished run of these calls, two at a time, with these options instead of the defaults.
fn advice(calls: &[Call], nemesis: &[&str], options: &Value) -> String {
    advice_with_cause(calls, nemesis, options, None)
}

/// Like [`advice`], for a history that records this cause for all errors.
fn advice_with_cause(calls: &[Call], nemesis: &[&str], options: &Value, cause: Option<Cause>) -> String {
    with_run(calls, nemesis, options, cause, |run| {
        run.results
            .remedy()
            .unwrap_or_else(|| panic!("{:?}", run.results.reason))
    })
}

fn with_run(
    calls: &[Call],
    nemesis: &[&str],
    options: &Value,
    cause: Option<Cause>,
    advise: impl Fn(&Run<'_>) -> String,
) -> String {
    let mut lines = json!({
        "schema": "harness.history/v1", "run": "r", "system": "mydb", "workload": "register",
        "model": "cas-register", "seed": 1, "nodes": ["n1"], "clients": 60, "nemesis": nemesis,
        "client_timeout_ns": 1_000_000_000, "started_at": "2026-11-23T06:45:12Z",
        "served_by_primary": options["served_by_primary"] == true,
    })
    .to_string();
    let phase = |name: &str| json!({"process": "harness", "type": "info", "f": "phase", "value": name});
    let mut events = vec![phase("run")];
    for (number, pair) in (0..).zip(calls.chunks(2)) {
        for is_end in [false, true] {
            for (process, (f, value, error)) in (2 * number..).zip(pair) {
                let kind = match (is_end, error.is_empty()) {
                    (false, _) => "invoke",
                    (true, true) => "ok",
                    (true, false) => "info",
                };
                let error = (kind == "info").then_some(error);
                let value = if *f == "cas" {
                    json!([1, value])
                } else {
                    json!(value)
                };
                events.push(json!({
                    "process": process, "type": kind, "f": f, "key": 1, "value": value, "node": "n1",
                    "error": error,
                }));
                if let (Some(event), Some(cause)) = (events.last_mut(), error.and(cause)) {
                    event["error_cause"] = json!(cause);
                }
            }
        }
    }
    events.extend(["heal", "recover", "final"].map(phase));
    let last = calls
        .iter()
        .rfind(|call| call.0 == "read" && call.2.is_empty())
        .map_or(1, |call| call.1);
    events.extend(["invoke", "ok"].map(
        |kind| json!({"process": 999, "type": kind, "f": "read", "key": 1, "value": last, "node": "n1"}),
    ));
    events.push(phase("tear-down"));
    for (index, mut event) in events.into_iter().enumerate() {
        (event["index"], event["time"]) = (index.into(), (index * 1_000_000).into());
        lines += &format!("\n{event}");
    }
    let mut all = json!({
        "concurrency": 60, "rate": 5000, "client_timeout_s": 1, "time_limit_s": 2, "key_count": 8,
        "nemesis": nemesis.join(","), "nemesis_interval_s": 30, "recovery_time_s": 10,
    });
    all.as_object_mut()
        .unwrap()
        .extend(options.as_object().unwrap().clone());
    let info: RunInfo = serde_json::from_value(json!({
        "id": "r", "system": "mydb", "workload": "register", "nemesis": nemesis, "seed": 1, "argv": ["test"],
        "options": all, "started_at": "2026-11-23T06:45:12Z", "nodes": ["n1"], "clients": 60, "command": [],
        "environment": {"harness": "0.1.0", "os": "Linux", "cpus": 1, "memory_bytes": 1, "network": "switch", "load_max": 1},
    }))
    .unwrap();
    let history = history::read_bytes((lines + "\n").as_bytes()).unwrap();
    let model = Model::from_name(&history.header.as_ref().unwrap().model).unwrap();
    let analysis = model.check(&history, &Settings::default()).unwrap();
    let coverage = Coverage::new(&history);
    advise(&Run {
        results: &Results::new(Some(&info), &history, &analysis, &coverage),
        history: &history,
        coverage: &coverage,
        options: Options {
            info: &info,
            history: &history,
        },
    })
}

#[test]
fn only_options_with_an_effect_are_advised() {
    for (options, expected) in [
        (json!({}), "--nemesis-interval 0.5s --time-limit 5s"),
        (json!({"schedule": "faults.json"}), "--time-limit 6s"),
        (json!({"op_limit": 2}), "--op-limit 200"),
    ] {
        assert_eq!(
            advice(&WORKING, &["kill"], &options),
            format!("What helps: {expected}.")
        );
    }
}

#[test]
fn unmatched_responses_get_rules_and_timeouts_get_a_lower_load() {
    let with = |error| {
        advice(
            &[WORKING, [("write", 2, error), ("read", 0, error)]].concat(),
            &[],
            &json!({}),
        )
    };
    let rules = with(REDIRECT);
    assert!(
        rules.contains(r#"read]: { status = 307, outcome = "fail" }."#),
        "{rules}"
    );
    assert!(
        rules.contains(r#"write]: { status = 307, outcome = "fail" } only if"#),
        "{rules}"
    );
    assert!(
        rules.starts_with("2 of 5 operations got status 307") && !rules.contains("--"),
        "{rules}"
    );
    let load = with("timed out");
    assert!(
        load.ends_with("--concurrency 4 --rate 2 --client-timeout 6s."),
        "{load}"
    );
}

#[test]
fn no_rule_declares_an_update_failed_whose_value_was_read() {
    let calls = [
        WORKING,
        [("write", 2, REDIRECT), ("read", 0, REDIRECT)],
        [("read", 2, ""), ("read", 0, REDIRECT)],
    ];
    let advice = advice(&calls.concat(), &[], &json!({}));
    assert!(
        advice.contains("register.read]") && !advice.contains("register.write]"),
        "{advice}"
    );
}

#[test]
fn a_function_that_never_works_needs_the_doctor_unless_there_is_no_descriptor() {
    let missing = "status 404 matches no answer in the descriptor: ";
    let calls = [WORKING, [("cas", 0, missing), ("cas", 0, missing)]].concat();
    let with_descriptor = advice(&calls, &[], &json!({}));
    assert!(
        with_descriptor.contains("`harness doctor mydb`") && !with_descriptor.contains("outcome ="),
        "{with_descriptor}"
    );
    assert!(!advice(&calls, &[], &json!({"maelstrom": "node"})).contains("doctor"));
}

#[test]
fn the_advice_follows_the_recorded_cause_and_not_the_wording_of_an_error() {
    let remedy = |error: &'static str, cause| {
        let calls = [WORKING, [("write", 2, error), ("read", 0, error)]].concat();
        advice_with_cause(&calls, &[], &json!({}), Some(cause))
            .replace(error.trim_end_matches([':', ' ']), "E")
    };
    for error in [
        "the leader is n2, but it is busy",
        "no response from the leader",
        "Too many open files (os error 24)",
        REDIRECT,
    ] {
        assert_eq!(remedy(error, Cause::Reported), remedy("busy", Cause::Reported));
    }
    assert!(remedy("busy", Cause::TimedOut).contains("--client-timeout"));
    assert!(remedy("busy", Cause::NotSent).contains("a lower --rate"));
}

#[test]
fn the_count_beside_an_error_has_only_that_error() {
    let errors = [
        "key 1 is too long",
        "key 2 is too long",
        "key 3 is too long",
        "disk full",
        "disk full",
        "no",
    ];
    let calls = errors.map(|error| ("write", 1, error)).repeat(20);
    let text = advice_with_cause(&calls, &[], &json!({}), Some(Cause::Reported));
    assert!(
        text.contains("60 of 121 operations had an error like this: key 1 is too long."),
        "{text}"
    );
}

#[test]
fn the_response_of_the_leader_is_blamed_and_not_the_redirects_of_its_followers() {
    let writes = [
        ("write", 1, "status 307"),
        ("write", 1, "status 409"),
        ("write", 1, "status 307"),
    ];
    let advice = advice(&writes, &[], &json!({}));
    assert!(
        advice.contains("status 409") && !advice.contains("307"),
        "{advice}"
    );
}

#[test]
fn an_error_that_a_working_function_gets_too_is_the_refusal_of_a_follower() {
    for (of_leader, blamed) in [("status 507", "status 507"), ("timed out", "timed out")] {
        let [read, write] = ["read", "write"].map(|f| (f, 1, "status 421"));
        let calls = [("read", 1, ""), read, read, write, write, ("write", 1, of_leader)];
        for (served_by_primary, blamed) in [(true, blamed), (false, "status 421")] {
            let options = json!({"served_by_primary": served_by_primary});
            let finding = with_run(&calls, &[], &options, None, |run| {
                let is_write = |it: &history::Operation| run.history.function_name(it) == "write";
                run.dominant(is_write).unwrap().finding(run)
            });
            assert!(finding.contains(blamed), "{finding}");
        }
    }
}

#[test]
fn an_error_that_a_working_function_gets_rarely_is_still_the_response_of_the_leader() {
    // In the last case, the followers forward writes and refuse only compare-and-set.
    for (refusal, refused_writes) in [("NOT_LEADER", 2), ("status 421", 2), ("NOT_LEADER", 0)] {
        let mut calls = vec![("write", 1, ""), ("write", 1, "UNKNOWN"), ("cas", 1, "UNKNOWN")];
        calls.extend([("write", 1, refusal)].repeat(refused_writes));
        calls.extend([("cas", 1, refusal)].repeat(2));
        let options = json!({"served_by_primary": true});
        let finding = with_run(&calls, &[], &options, None, |run| {
            let is_cas = |it: &history::Operation| run.history.function_name(it) == "cas";
            run.dominant(is_cas).unwrap().finding(run)
        });
        assert!(finding.contains("UNKNOWN"), "{refusal}: {finding}");
    }
}

#[test]
fn rounds_get_advice_about_elections_only_after_a_sign_of_one() {
    for (errors, is_advised) in [
        (["bad request", "bad request"], false),
        (["no leader", "no leader"], true),
        (["status 503", ""], true),
    ] {
        let calls = errors.map(|error| ("write", 1, error));
        let remedy = with_run(&calls, &[], &json!({}), Some(Cause::Reported), |run| {
            operations::for_rounds(run, evidence::table::ROUNDS_DECIDED)
                .unwrap()
                .remedy
        });
        assert_eq!(remedy.contains("failover_ms"), is_advised, "{remedy}");
        assert!(!remedy.contains("--client-timeout"), "{remedy}");
    }
}

#[test]
fn a_function_without_a_success_is_not_said_to_have_succeeded_later() {
    let calls = [("write", 1, "timed out"); 2];
    let finding = with_run(&calls, &[], &json!({"client_timeout_s": null}), None, |run| {
        operations::for_missing_functions(run).unwrap().finding
    });
    assert_eq!(finding, "2 of 3 operations timed out.");
}

#[test]
fn advice_for_fewer_faults_names_the_loss() {
    let remedy = with_run(&WORKING, &["partition", "kill"], &json!({}), None, |run| {
        run.options.nemesis(|kind| kind == "kill").unwrap()
    });
    assert_eq!(remedy, "--nemesis kill (the run then lacks `partition`)");
}

#[test]
fn a_broken_connection_is_not_offered_as_a_failure() {
    for (error, is_offered) in [("busy", true), ("read: connection reset by peer", false)] {
        let calls = [WORKING, [("write", 2, error), ("read", 0, error)]].concat();
        let text = advice_with_cause(&calls, &[], &json!({}), Some(Cause::Reported));
        assert_eq!(text.contains("the outcome fail"), is_offered, "{text}");
    }
}
