//! A write is called lost only if it is still missing at the end of `--recovery-time`, in `test` and in `doctor`.

use crate::descriptors::own_responses::system_of_commands;
use crate::place::{Place, out};

/// A register store that shows a write only when it is this old.
fn lagging_store(place: &Place, lag_ms: u32) -> String {
    let workload = format!(
        r#"[workload.register.write]
        command = ["sh", "-c", 'echo $(($(date +%s%3N) + {lag_ms})) {{value}} >>key{{key}}']
        answers = [{{ exit = 0, outcome = "ok" }}]
        [workload.register.read]
        command = ["sh", "-c", """now=$(date +%s%3N); result=none; touch key{{key}}
            while read due value; do [ $due -gt $now ] || result=$value; done <key{{key}}
            echo $result"""]
        answers = [{{ match = '^(\d+)', outcome = "ok" }}, {{ match = "none", outcome = "ok", empty = true }}]"#
    );
    system_of_commands(place, &workload)
}

/// The lag, the recovery time, and whether writes count as lost.
const CASES: [(u32, &str, bool); 2] = [(1_500, "60s", false), (1_000_000, "300ms", true)];

#[test]
fn late_writes_are_stale_reads_in_a_test() {
    for (lag_ms, recovery_time, is_lost) in CASES {
        let place = Place::new();
        let path = lagging_store(&place, lag_ms);
        let load = "--nemesis none --concurrency 1 --key-count 1 --op-limit 12 --client-timeout 20s --seed 1";
        let text = place.expect(1, &format!("test {path} {load} --recovery-time {recovery_time}"));
        let headline = text.lines().find(|line| line.contains("INVALID")).unwrap();
        assert_eq!(headline.contains("lost"), is_lost, "{text}");
        assert!(is_lost || headline.contains("stale read"), "{text}");
    }
}

#[test]
fn late_writes_are_stale_reads_in_doctor() {
    for (lag_ms, recovery_time, is_lost) in CASES {
        let place = Place::new();
        let path = lagging_store(&place, lag_ms);
        let output = place.run(&[
            "doctor",
            &path,
            "--client-timeout=20s",
            "--recovery-time",
            recovery_time,
        ]);
        let text = out(&output);
        assert!(
            !output.status.success() && text.contains("register read: expected"),
            "{text}"
        );
        assert_eq!(text.contains("the read is stale"), !is_lost, "{text}");
    }
}

/// The first read after each write finds nothing. With `has_empty_rule`, that is a result.
fn store_with_one_stale_read(place: &Place, settings: &str, has_empty_rule: bool) -> String {
    let empty = if has_empty_rule { "none" } else { "new" };
    let workload = format!(
        r#"[workload.register]
        {settings}
        [workload.register.write]
        command = ["sh", "-c", 'echo {{value}} >key{{key}}; touch stale{{key}}']
        answers = [{{ exit = 0, outcome = "ok" }}]
        [workload.register.read]
        command = ["sh", "-c", 'if rm stale{{key}} 2>&-; then echo none; else cat key{{key}} 2>&- || echo {empty}; fi']
        answers = [{{ match = '^(\d+)', outcome = "ok" }}, {{ match = "{empty}", outcome = "ok", empty = true }}]"#
    );
    system_of_commands(place, &workload)
}

#[test]
fn doctor_accepts_stale_reads_that_the_workload_allows_and_blames_no_request_for_them() {
    for (settings, has_empty_rule, passes, words) in [
        (
            "consistency = 'sequential'",
            true,
            true,
            "which `consistency` allows",
        ),
        (
            "",
            false,
            false,
            "the request is right, but `answers` lacks a rule",
        ),
    ] {
        let place = Place::new();
        let path = store_with_one_stale_read(&place, settings, has_empty_rule);
        let output = place.run(&["doctor", &path, "--client-timeout=20s"]);
        let text = out(&output);
        assert!(
            output.status.success() == passes && text.contains(words),
            "{text}"
        );
    }
}
