//! Wrong descriptors and options. A reader who follows the printed advice literally gets a verdict.
//!
//! `ADVICE_CASES` selects cases by a part of their name.

use super::{one_line, store};
use crate::place::{Place, err, out};
use regex::Regex;
use std::fs;
use test_support::{NAMESPACES, PYTHON, require};

/// One mistake can hide another, and a busy machine can add one.
const RUNS_MAX: usize = 5;
/// The cases mostly wait.
const CASES_AT_ONCE: usize = 5;
const USUAL: &str = "--node-count 1 --nemesis none --time-limit 1 --rate 150 --concurrency 6 --key-count 2 \
                     --recovery-time 0.2s --client-timeout 5s --seed 1";

struct Case {
    name: &'static str,
    habits: &'static str,
    /// Replacements in the right descriptor.
    changes: &'static [(&'static str, &'static str)],
    options: &'static str,
    /// A part of the first advice.
    advice: &'static str,
}

const fn case(
    name: &'static str,
    habits: &'static str,
    changes: &'static [(&'static str, &'static str)],
    options: &'static str,
    advice: &'static str,
) -> Case {
    Case {
        name,
        habits,
        changes,
        options,
        advice,
    }
}

const EMPTY_RULE: &str = r#", { status = 404, outcome = "ok", empty = true }"#;
const REDIRECTS_FAIL: (&str, &str) = (
    "answers = [",
    r#"answers = [{ status = 307, outcome = "fail" }, "#,
);
const REDIRECTS_INFO: (&str, &str) = (
    "answers = [",
    r#"answers = [{ status = 307, outcome = "info" }, "#,
);
const SERVED_BY: (&str, &str) = (
    "[workload.register]\n",
    "[workload.register]\nserved_by = 'primary'\n",
);
const SLOW_PROBE: (&str, &str) = (
    "[workload.register]\n",
    "[node.primary]\ncommand = ['sleep', '0.2']\ntimeout_ms = 100\n[workload.register]\n",
);

#[rustfmt::skip]
const CASES: &[Case] = &[
    case("unmatched refusals", "refuses-half", &[], "", "got status 307, which no rule matches"),
    case("no rule for an empty key", "", &[(EMPTY_RULE, "")], "--read-share 0.8 --ops-per-key 4", "empty = true"),
    case("wrong status of success", "", &[(r#"200, outcome = "ok" }"#, r#"201, outcome = "ok" }"#)], "", "got status 200"),
    case("timeout below the latency", "slow", &[], "--client-timeout 100ms", "--client-timeout 2s"),
    case("one client", "", &[], "--concurrency 1", "--concurrency 4"),
    case("wrong pointer", "", &[("/value", "/vlaue")], "", "harness doctor"),
    case("wrong port", "", &[("{ip}:7000", "{ip}:7001")], "", "harness doctor"),
    case("overload", "serial", &[], "--concurrency 150 --rate 5000 --client-timeout 1s --time-limit 5", "a second succeeded"),
    case("no messages", "", &[REDIRECTS_FAIL, SERVED_BY], "--node-count 2 --steps only --time-limit 3", "--steps off (the run then has only timed faults"),
    case("rare faults", "", &[], "--nemesis pause,kill,terminate --nemesis-interval 10m --time-limit 5", "--nemesis-interval"),
    case("only the leader serves", "", &[REDIRECTS_FAIL], "--node-count 3 --nemesis pause:one --time-limit 5", "served_by"),
    case("slow failover", "slow-election", &[REDIRECTS_FAIL, SERVED_BY, ("[node]\n", "failover_ms = 1000\n[node]\n")], "--node-count 3 --nemesis kill:all --nemesis-interval fixed:9s --time-limit 30 --recovery-time 10", "failover_ms"),
    case("low rate", "", &[], "--rate 0.5 --time-limit 2", "--rate"),
    case("few operations", "", &[], "--op-limit 5 --nemesis pause,kill,terminate --time-limit 5", "--op-limit"),
    case("refusals declared unknown", "refuses-half", &[REDIRECTS_INFO], "", "status 307"),
    case("slow recovery", "leaderless,slow-recovery", &[REDIRECTS_FAIL], "--node-count 3 --nemesis kill:one --nemesis-interval fixed:2s --time-limit 5", "--recovery-time 10s"),
    case("slow probe", "", &[SLOW_PROBE], "--nemesis pause:primary --time-limit 5", "a higher `timeout_ms` of [node.primary]"),
];

/// The options of a run. Later values replace earlier ones.
#[derive(Default)]
struct Flags(Vec<(String, String)>);

impl Flags {
    fn set(&mut self, flags: &str) {
        let words: Vec<&str> = flags.split_whitespace().collect();
        for pair in words.chunks(2) {
            self.0.retain(|(flag, _)| flag != pair[0]);
            self.0.push((
                pair[0].to_owned(),
                pair[1].trim_end_matches(['.', ',', ';']).to_owned(),
            ));
        }
    }
}

fn matches(pattern: &str, text: &str) -> Vec<Vec<String>> {
    let groups = |found: regex::Captures<'_>| {
        found
            .iter()
            .flatten()
            .skip(1)
            .map(|it| it.as_str().to_owned())
            .collect()
    };
    Regex::new(pattern)
        .unwrap()
        .captures_iter(text)
        .map(groups)
        .collect()
}

/// Makes the changes of the descriptor that a summary or the doctor has printed.
fn edit(mut descriptor: String, printed: &str) -> String {
    for found in matches(r#"(\[workload\.\w+\.\w+\]): (\{ .*?outcome = [^}]*\})"#, printed) {
        let table = descriptor.find(&found[0]).unwrap();
        let end = table + descriptor[table..].find("}]\n").unwrap();
        descriptor.insert_str(end + 1, &format!(", {}", found[1]));
    }
    for found in matches(r#"(\[workload\.\w+\]): (\w+ = "\w+")"#, printed) {
        descriptor = descriptor.replace(&found[0], &found.join("\n"));
    }
    for found in matches(r"before the first table: (\w+) = (\d+)", printed) {
        let others = descriptor.lines().filter(|line| !line.starts_with(&found[0]));
        descriptor = format!(
            "{} = {}\n{}\n",
            found[0],
            found[1],
            Vec::from_iter(others).join("\n")
        );
    }
    for found in matches(r#"with the value at ("\S+").*? set value = ("\S+")"#, printed) {
        descriptor = descriptor.replace(&found[0], &found[1]);
    }
    for found in matches(
        r"nothing listens at \S+(:\d+); the node listens at \S+?(:\d+)",
        printed,
    ) {
        descriptor = descriptor.replace(&found[0], &found[1]);
    }
    if printed.contains("What helps: a higher `timeout_ms` of [node.primary]") {
        descriptor = descriptor.replace("timeout_ms = 100", "timeout_ms = 5000");
    }
    if printed.contains("What helps: the outcome fail for this error") {
        descriptor = descriptor.replace("\"info\"", "\"fail\"");
    }
    descriptor
}

/// Runs a case, and follows the advice until the run is valid.
fn follow(case: &Case) {
    let place = Place::new();
    let path = store::write(&place, case.habits, case.changes);
    let mut flags = Flags::default();
    flags.set(&format!("{USUAL} {}", case.options));
    let mut story = String::new();
    for run in 0..RUNS_MAX {
        let _ = fs::remove_dir_all(place.directory.path().join("shared"));
        let mut test = place.command(&["test", &path]);
        let output = test
            .args(flags.0.iter().flat_map(|(flag, value)| [flag, value]))
            .output()
            .unwrap();
        story += &out(&output);
        if output.status.code() == Some(0) && run > 0 {
            return println!("{}: valid after {run} changes\n{story}", case.name);
        }
        assert_eq!(
            output.status.code(),
            Some(2),
            "{}: {story}{}",
            case.name,
            err(&output)
        );
        let mut printed = one_line(&out(&output));
        assert!(run > 0 || printed.contains(case.advice), "{}: {story}", case.name);
        for found in matches(r"What helps: ((?:--\S+ \S+ ?)+)", &printed) {
            flags.set(&found[0]);
        }
        if let Some(found) = matches(r"What helps: `harness (doctor [^`]+)`", &printed).first() {
            let _ = fs::remove_dir_all(place.directory.path().join("shared"));
            let checked = out(&place.run(&Vec::from_iter(found[0].split(' '))));
            printed = one_line(&checked);
            story += &checked;
        }
        fs::write(&path, edit(fs::read_to_string(&path).unwrap(), &printed)).unwrap();
    }
    panic!("{}: still unknown\n{story}", case.name);
}

#[test]
#[ignore = "needs namespaces, Python"]
fn soak_following_the_advice_leads_to_a_verdict() {
    require(&[NAMESPACES, PYTHON]);
    let part = std::env::var("ADVICE_CASES").unwrap_or_default();
    let cases = Vec::from_iter(CASES.iter().filter(|case| case.name.contains(&part)));
    assert!(!cases.is_empty());
    for cases in cases.chunks(CASES_AT_ONCE) {
        std::thread::scope(|scope| {
            for case in cases {
                scope.spawn(|| follow(case));
            }
        });
    }
}
