//! The clues that a run records for its report: log lines, captured messages and the sizes of data files.

use crate::place::Place;
use serde_json::{Value, json};
use test_support::{FUSE, NAMESPACES, PYTHON, require};

fn place_with(descriptor: &str) -> (Place, String) {
    let place = Place::new();
    place.write("clues.py", include_str!("clues.py"));
    let path = place.write("system.toml", descriptor);
    (place, path)
}

/// The table of messages in the latest report.
fn messages(place: &Place) -> String {
    let page = place.read("report.html");
    let (_, table) = page.split_once("<table class=\"messages\">").unwrap();
    table.split_once("</table>").unwrap().0.to_owned()
}

#[test]
#[ignore = "needs namespaces, Python"]
fn the_report_has_http_bodies_and_the_output_during_an_operation() {
    require(&[NAMESPACES, PYTHON]);
    let (place, path) = place_with(
        r#"name = "drop"
        description = "drops its writes"
        nodes = 1
        [node]
        command = ["python3", "-S", "{dir}/clues.py", "drop", "{ip}"]
        ports = [7000]
        [workload.register.write]
        method = "POST"
        url = "http://{ip}:7000/{key}"
        body = "{value}"
        answers = [{ status = 200, outcome = "ok" }]
        [workload.register.read]
        method = "GET"
        url = "http://{ip}:7000/{key}"
        answers = [{ status = 200, outcome = "ok", value = "/value" }]
        "#,
    );
    let options = "--nemesis none --op-limit 30 --rate 100 --recovery-time 0.2 --seed 1 --capture";
    place.expect(1, &format!("test {path} {options}"));
    let messages = messages(&place);
    assert!(messages.contains("200 replicated=too-few-copies"), "{messages}");
    assert!(messages.contains("POST /") && !messages.contains("Cache-Control"));
    assert!(place.read("report.html").contains("replication refused"));
}

#[test]
#[ignore = "needs namespaces, Python"]
fn on_localhost_each_message_has_its_sender_and_receiver() {
    require(&[NAMESPACES, PYTHON]);
    let (place, path) = place_with(
        r#"name = "pair"
        description = "two nodes that never agree"
        nodes = 2
        [node]
        command = ["python3", "-S", "{dir}/clues.py", "pair", "{index}"]
        localhost = true
        ports = ["610{index}"]
        [workload.decree.propose]
        send = "PROPOSE {value}\n"
        answers = [{ match = 'CHOSEN (\d+)', outcome = "ok" }]
        "#,
    );
    let options = "--nemesis none --steps off --capture --fail-fast --time-limit 20";
    place.expect(1, &format!("test {path} {options}"));
    let messages = messages(&place);
    for route in ["client → n1", "n1 → n2", "n2 → n1", "n2 → client"] {
        assert!(messages.contains(route), "{route}: {messages}");
    }
    assert!(!messages.contains("n1 → n1") && !messages.contains("n2 → n2"));
    assert_eq!(messages.matches("<text ").count(), 3, "a lane for each endpoint");
}

#[test]
#[ignore = "needs namespaces, FUSE"]
fn data_files_are_listed_below_a_simulated_disk() {
    require(&[NAMESPACES, FUSE]);
    let place = Place::new();
    let fault = json!({"kind": "kill", "nodes": ["n1"], "power": true});
    let schedule = json!({"faults": [{"start_ms": 300, "end_ms": 500, "fault": fault}]});
    let schedule = place.write("faults.json", &schedule.to_string());
    let options = "--node-count 3 --op-limit 100 --rate 100 --evidence off";
    place.expect(0, &format!("test --schedule {schedule} {options}"));
    let listings = place.read("data-files.jsonl");
    let mut listings = listings
        .lines()
        .map(|line| serde_json::from_str::<Value>(line).unwrap());
    let after = listings.find(|listing| listing["moment"] == "after").unwrap();
    for node in after["nodes"].as_array().unwrap() {
        assert!(
            node["count"].as_u64() > Some(0) && node["is_partial"] == false,
            "{node}"
        );
    }
    assert_eq!(after["nodes"][2]["node"], "n3");
}
