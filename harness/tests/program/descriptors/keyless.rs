//! Systems without `{key}` in their requests: they have one object, in `test` and in `doctor`.

use crate::place::{Place, assert_valid_history, out};
use test_support::{NAMESPACES, PYTHON};

const WORKLOADS: [(&str, &[&str]); 6] = [
    ("decree", &["propose", "read"]),
    ("cas-register", &["write", "cas", "read"]),
    ("append", &["append", "read"]),
    ("queue", &["enqueue", "dequeue"]),
    ("counter", &["add", "read"]),
    ("lock", &["acquire", "release"]),
];

/// Writes the descriptor of `keyless.py`, and returns its path.
fn descriptor(place: &Place, is_durable: bool) -> String {
    place.write("keyless.py", include_str!("keyless.py"));
    let state_file = if is_durable { ", '{data}/state'" } else { "" };
    let mut text = format!(
        "name = 'keyless'\ndescription = 'one object'\n[node]\nready = {{ port = 7000 }}\n\
         command = ['python3', '-S', '{{dir}}/keyless.py', '{{ip}}'{state_file}]\n"
    );
    for (workload, functions) in WORKLOADS {
        for f in functions {
            let returns_value = ["propose", "read", "dequeue"].contains(f);
            let value = if returns_value { ", value = '/value'" } else { "" };
            text += &format!(
                "[workload.{workload}.{f}]\nmethod = 'GET'\nurl = 'http://{{ip}}:7000/{workload}/{f}/{{value}}'\n\
                 answers = [{{ status = 200, outcome = 'ok'{value} }}, {{ status = 409, outcome = 'fail' }}]\n"
            );
        }
    }
    place.write("system.toml", &text)
}

#[test]
#[ignore = "needs namespaces, Python"]
fn a_correct_server_without_keys_has_no_violation() {
    test_support::require(&[NAMESPACES, PYTHON]);
    for (workload, functions) in [WORKLOADS[0], WORKLOADS[3]] {
        let place = Place::new();
        let path = descriptor(&place, false);
        let options = "--node-count 1 --nemesis none --op-limit 60 --rate 200 --concurrency 4 --client-timeout 10s --seed 1";
        let arguments = ["test", &path, "--workload", workload]
            .into_iter()
            .chain(options.split(' '));
        let (_, results) = place.run_test(&arguments.collect::<Vec<_>>());
        assert_valid_history(&results, functions);
    }
}

#[test]
#[ignore = "needs namespaces, Python"]
fn doctor_passes_a_server_without_keys_unless_it_loses_its_object() {
    test_support::require(&[NAMESPACES, PYTHON]);
    for (workload, is_durable) in [("decree", true), ("lock", true), ("cas-register", false)] {
        let place = Place::new();
        let path = descriptor(&place, is_durable);
        let output = place.run(&["doctor", &path, "--node-count", "1", "--workload", workload]);
        let text = out(&output);
        assert!(text.contains("all operations use one object"), "{text}");
        assert_eq!(output.status.success(), is_durable, "{text}");
        assert_eq!(text.contains("acknowledged data is gone"), !is_durable, "{text}");
        assert!(!text.contains("contradicts the outcome"), "{text}");
    }
}
