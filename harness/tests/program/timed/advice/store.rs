//! A small register store with a leader, whose habits and descriptor the tests of advice vary.

use crate::place::Place;

const DESCRIPTOR: &str = r#"name = "store"
description = "registers in shared files"
[node]
command = ["python3", "-S", "{dir}/store.py", "{ip}", "{dir}/shared", "HABITS"]
ports = [7000]
[workload.register]
[workload.register.write]
method = "PUT"
url = "http://{ip}:7000/{key}"
body = "{value}"
answers = [{ status = 200, outcome = "ok" }]
[workload.register.read]
method = "GET"
url = "http://{ip}:7000/{key}"
answers = [{ status = 200, outcome = "ok", value = "/value" }, { status = 404, outcome = "ok", empty = true }]
"#;

/// Writes the store and its descriptor, in which these texts are replaced. Returns the descriptor's path.
pub fn write(place: &Place, habits: &str, changes: &[(&str, &str)]) -> String {
    place.write("store.py", include_str!("../leader_store.py"));
    let text = changes
        .iter()
        .fold(DESCRIPTOR.replace("HABITS", habits), |text, (from, to)| {
            assert!(text.contains(from), "{from}");
            text.replace(from, to)
        });
    place.write("store.toml", &text)
}
