//! The first mistakes in a new descriptor get advice that can help, and none that cannot.

use super::{assert_passes, doctor};
use crate::place::{Place, out, two_at_a_time};
use regex::Regex;
use std::fs;
use test_support::{NAMESPACES, PYTHON, require};

const EMPTY_RULE: &str = "{ status = 404, outcome = 'ok', empty = true }, ";
const ONE_NODE: [&str; 4] = ["--node-count", "1", "--recovery-time", "2s"];
const TWO_NODES: [&str; 4] = ["--node-count", "2", "--recovery-time", "2s"];
const LAST_LINE: &str = "First add `localhost = true`, as the hint above says.\n";

/// The descriptor of `first_mistakes.py`. Its stepped rounds are not of interest.
fn descriptor(habits: &str) -> String {
    let habits = habits.replace(' ', "', '");
    format!(
        "name = 'first'
description = 'registers on each node'
steps = false
[node]
command = ['python3', '-S', '{{dir}}/node.py', '{{index}}', '{{data}}', '{habits}']
ports = ['500{{index}}']
ready.log = 'ready'
[workload.register.write]
method = 'PUT'
url = 'http://{{ip}}:{{port}}/{{key}}'
body = '{{value}}'
answers = [{{ status = 200, outcome = 'ok' }}, {{ status = 503, outcome = 'fail' }}]
[workload.register.read]
method = 'GET'
url = 'http://{{ip}}:{{port}}/{{key}}'
answers = [{EMPTY_RULE}{{ status = 200, outcome = 'ok', value = '/data' }}, {{ status = '4xx', outcome = 'fail' }}]
"
    )
}

fn write(place: &Place, descriptor: &str) -> String {
    require(&[NAMESPACES, PYTHON]);
    place.write("node.py", include_str!("first_mistakes.py"));
    place.write("system.toml", descriptor)
}

fn check(place: &Place, descriptor: &str, options: &[&str]) -> String {
    out(&doctor(place, &write(place, descriptor), options))
}

/// The first group of a pattern.
#[track_caller]
fn find<'a>(pattern: &str, text: &'a str) -> &'a str {
    let found = Regex::new(pattern).unwrap().captures(text);
    found.expect(text).get(1).unwrap().as_str()
}

#[test]
#[ignore = "needs namespaces, Python"]
fn failover_ms_is_advised_only_if_a_longer_wait_may_help() {
    let cases = [
        (descriptor("refuses"), "set failover_ms"),
        (
            format!("failover_ms = 100\n{}", descriptor("refuses")),
            "includes the failover time",
        ),
        (descriptor("refuses hangs"), "n2 did not refuse, but timed out"),
        (descriptor("loopback"), LAST_LINE),
    ];
    two_at_a_time(cases, |(descriptor, words)| {
        let text = check(&Place::new(), &descriptor, &TWO_NODES);
        assert!(text.contains(words), "{words}: {text}");
        assert_eq!(text.contains("failover_ms"), words == "set failover_ms", "{text}");
        assert!(!text.contains("empty = true }; otherwise"), "{text}");
    });
}

#[test]
#[ignore = "needs namespaces, Python"]
fn all_fixed_ports_are_named_with_and_without_localhost() {
    let (place, descriptor) = (Place::new(), descriptor("refuses calls ports"));
    let text = check(&place, &descriptor, &TWO_NODES);
    assert!(
        text.contains(r#""600{index}", "700{index}""#) && text.ends_with(LAST_LINE),
        "{text}"
    );

    let descriptor = descriptor.replace(
        "ports = ['500{index}'",
        "localhost = true\nports = ['500{index}', '600{index}'",
    );
    let text = check(&place, &descriptor, &TWO_NODES);
    assert!(
        text.contains("cannot reach n1's port 7001") && !text.contains("failover_ms"),
        "{text}"
    );
    assert_eq!(text.matches("also listens on port").count(), 2, "{text}");
}

#[test]
#[ignore = "needs namespaces, Python"]
fn the_rule_for_an_empty_object_is_offered_although_another_rule_matches() {
    two_at_a_time(["", "blank"], |habit| {
        let (place, wrong) = (Place::new(), descriptor(habit).replace(EMPTY_RULE, ""));
        let text = check(&place, &wrong, &ONE_NODE);
        let rule = find(r"begin `answers` with (\{.*\});", &text);
        let read = "{ status = 200, outcome = 'ok', value";
        assert_passes(
            &place,
            &write(&place, &wrong.replace(read, &format!("{rule}, {read}"))),
            &ONE_NODE,
        );
    });
}

#[test]
#[ignore = "needs namespaces, Python"]
fn nodes_is_named_if_only_the_last_nodes_exit() {
    let (place, wrong) = (Place::new(), descriptor("three"));
    let text = check(&place, &wrong, &[]);
    let right = format!("{}\n{wrong}", find(r"as in (nodes = \d)", &text));
    let text = check(&place, &right, &["--recovery-time", "200ms"]);
    assert!(text.contains("✓ n3 is ready") && !text.contains("n4"), "{text}");
}

#[test]
#[ignore = "needs namespaces, Python"]
fn working_dir_is_named_if_a_missing_file_is_beside_the_descriptor() {
    two_at_a_time(["configured", "configured-late"], |habit| {
        let (place, wrong) = (Place::new(), descriptor(habit));
        place.write("settings.txt", "");
        let text = check(&place, &wrong, &ONE_NODE);
        assert!(text.contains("    command "), "{text}");
        let key = find(r"add (working_dir = \S+) to", &text);
        let right = wrong.replace("[node]", &format!("[node]\n{key}"));
        assert_passes(&place, &write(&place, &right), &ONE_NODE);
    });
}

#[test]
#[ignore = "needs namespaces, Python"]
fn a_stale_read_after_a_restart_is_not_taken_for_lag() {
    let text = check(&Place::new(), &descriptor("recovers-late"), &ONE_NODE);
    assert!(
        text.contains("before it has recovered its data") && !text.contains("reads_may_lag"),
        "{text}"
    );
}

#[test]
#[ignore = "needs namespaces, Python"]
fn compileall_is_named_for_a_start_that_compiles_a_library() {
    let place = Place::new();
    fs::create_dir(place.directory.path().join("site-packages")).unwrap();
    place.write("site-packages/library.py", "");
    let imports = "import sys\nsys.path.append(sys.path[0] + '/site-packages')\nimport library\n";
    place.write("quick.py", &format!("{imports}import node"));
    place.write("slow.py", &format!("{imports}while True: pass"));
    let (quick, slow) = (
        descriptor("").replace("node.py", "quick.py"),
        descriptor("").replace("node.py", "slow.py"),
    );
    let pattern = r"(python3 -m compileall -q \S+/site-packages)";

    let impatient = slow.replace("[node]", "[node]\nready.timeout_ms = 3000");
    find(
        &format!("hint .*{pattern}"),
        &check(&place, &impatient, &ONE_NODE),
    );

    fs::remove_dir_all(place.directory.path().join("site-packages/__pycache__")).ok();
    let text = check(&place, &quick, &ONE_NODE);
    assert!(place.shell(find(pattern, &text)).status().unwrap().success());
    let text = check(&place, &quick, &ONE_NODE);
    assert!(!text.contains("site-packages"), "{text}");
}

/// The start has to outlast the 40 s that a short run adds for its search.
#[test]
#[ignore = "needs namespaces, Python"]
fn soak_a_start_that_outlasts_the_search_names_compileall_and_steps_only() {
    let place = Place::new();
    fs::create_dir(place.directory.path().join("site-packages")).unwrap();
    place.write("site-packages/library.py", "");
    let imports = "import sys\nsys.path.append(sys.path[0] + '/site-packages')\nimport library\n";
    let slow = descriptor("").replace("node.py", "slow.py");
    let pattern = r"(python3 -m compileall -q \S+/site-packages)";
    // Only a limit on processor time takes as long under a virtual clock. System calls would be slow under the tracer.
    let work = "import os\nos.system('ulimit -t 55; while :; do :; done')\n";
    place.write("slow.py", &format!("{imports}{work}import node"));
    let patient = slow
        .replace("[node]", "[node]\nready.timeout_ms = 900000")
        .replace("steps = false", "");
    let options =
        "--node-count 2 --time-limit 1 --steps on --jobs 1 --recovery-time 100ms --evidence off --no-shrink";
    let arguments = format!("test {} {options}", write(&place, &patient));
    let arguments = Vec::from_iter(arguments.split(' '));
    let output = place.run(&arguments);
    let text = Vec::from_iter((crate::place::err(&output) + &out(&output)).split_whitespace()).join(" ");
    find(&format!("takes too long.*{pattern}"), &text);
    let only = find("a higher --time-limit, or with (--steps only)", &text);
    let options = "--node-count 2 --time-limit 15m --round-limit 1 --jobs 1 --evidence off --no-shrink";
    let arguments = format!("test {} {options} {only}", write(&place, &patient));
    let output = place.run(&Vec::from_iter(arguments.split(' ')));
    assert_eq!(place.results()["stepped_rounds"], 1, "{}", out(&output));
    assert!(!(crate::place::err(&output) + &out(&output)).contains("too long"));
}

#[test]
fn a_draft_explains_the_placeholders_for_numbers_and_peers() {
    let place = Place::new();
    let start = "sleep {index} {peers}";
    let mut init = place.command(&["init", "--lang", "http", "--port", "500{index}", "--start", start]);
    let output = init.current_dir(place.directory.path()).output().unwrap();
    assert!(output.status.success(), "{}", crate::place::err(&output));
    let draft = fs::read_to_string(place.directory.path().join("system.toml")).unwrap();
    assert!(
        draft.contains("{index0} counts from 0") && draft.contains("{others} for every other node"),
        "{draft}"
    );
}
