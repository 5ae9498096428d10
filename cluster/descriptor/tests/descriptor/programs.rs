//! User-supplied client programs.

use crate::VALID;
use descriptor::{Operations, System};

#[test]
fn a_client_program_replaces_functions() {
    let descriptor = |workload: &str| {
        let (node, _) = VALID.split_once("[workload").unwrap();
        System::parse(&format!("{node}[workload.register]\n{workload}\n"), "kv.toml")
    };
    let system = descriptor(r#"client = ["python3", "{dir}/client.py", "{node}@{ip}", "{peers}"]"#).unwrap();
    let Operations::Program(client) = system.operations("register").unwrap().unwrap() else {
        panic!("expected a client program");
    };
    let layout = system.layout(&["a".to_owned(), "b".to_owned()]).unwrap();
    let addresses = system.addresses("register", &layout, str::to_uppercase, "h");
    assert_eq!(
        client.argv("/my systems", &layout[1], "B", &addresses),
        ["python3", "/my systems/client.py", "b@B", "A B"]
    );
    for (workload, words) in [
        ("client = []", "workload.register.client: the command is empty"),
        (
            "client = \"client.py\"",
            "workload.register.client: invalid type: string",
        ),
        (
            "client = [\"{key}\"]",
            "unknown variable {key}; expected one of {node} {index}",
        ),
        (
            "client = [\"x\"]\nread = { method = \"GET\", url = \"http://x\", answers = [{ status = 200, outcome = \"ok\" }] }",
            "must not define functions as well",
        ),
    ] {
        let error = descriptor(workload).unwrap_err().to_string();
        assert!(error.contains(words), "{error}");
    }
}
