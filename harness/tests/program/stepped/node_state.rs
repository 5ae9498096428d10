//! Which files count as the state of a node.

use crate::place::Place;
use crate::stepped::logs::{changed, example};
use serde_json::Value;
use test_support::{NAMESPACES, PYTHON, require};

/// Tests the tutorial's Paxos in a directory of this name, which is also its working directory. Each node keeps its state in
/// the file that a Python expression names, and runs `at_start` first.
fn results(directory: &str, file: &str, at_start: &str, options: &str) -> Value {
    require(&[NAMESPACES, PYTHON]);
    let place = Place::new();
    std::fs::create_dir(place.directory.path().join(directory)).unwrap();
    let program = changed(
        example("paxos.py"),
        &[
            ("\"state.json\"", "FILE"),
            ("\"state.new\"", "f'{FILE}.{sys.argv[1]}'"),
        ],
    );
    place.write(
        &format!("{directory}/paxos.py"),
        &format!("import os, sys\nFILE = {file}\n{at_start}\n{program}"),
    );
    let descriptor = changed(example("paxos.toml"), &[("\"{data}\"", "\"{dir}\"")]);
    let descriptor = place.write(&format!("{directory}/paxos.toml"), &descriptor);
    let steps = r#"{"steps": [{"do": "propose", "node": "n1", "value": 1}, {"do": "crash", "node": "n1", "kind": "kill"}]}"#;
    let options = options.replace("STEPS", &place.write("steps.json", steps));
    place.run(&Vec::from_iter(
        format!("test {descriptor} --no-shrink --seed 1 {options}").split(' '),
    ));
    place.results()
}

#[test]
#[ignore = "needs namespaces, Python"]
fn only_a_common_file_with_state_is_called_shared() {
    let shared = |file, at_start| {
        let results = results("paxos-cache", file, at_start, "--schedule STEPS");
        assert_eq!(results["stepped_rounds"], 1, "{results}");
        results["run"]["observations"]["shared_file"]
            .as_str()
            .map(str::to_owned)
    };
    assert!(
        shared("'state.json'", "")
            .unwrap()
            .ends_with("paxos-cache/state.json")
    );
    // Each node has its own /tmp. The other two files are common, but hold no state.
    let others = "sys.stdout = open('output', 'a'); open('index', 'a+').write('start'); open('index').read()";
    assert_eq!(shared("'/tmp/state.json'", others), None);
}

#[test]
#[ignore = "needs namespaces, Python"]
fn state_beside_the_program_is_not_taken_for_state_in_memory() {
    let forgets = "os.path.exists(FILE) and os.remove(FILE)";
    let results = results(
        "paxos",
        "'state-' + sys.argv[1]",
        forgets,
        "--steps only --time-limit 3m",
    );
    assert_eq!(results["verdict"], "invalid");
    assert_eq!(results["search"]["restarts_without_data"], Value::Null);
}
