//! The explanation of a history file uses the terms of the file, and claims only what the file shows.

use crate::place::{Place, err, out};

/// The output of a check with this exit code, on one line.
pub fn check(code: i32, file: &str, options: &str) -> String {
    let place = Place::new();
    let file = place.write("history", file);
    let output = place.run(&Vec::from_iter(
        ["check", &file].into_iter().chain(options.split_whitespace()),
    ));
    let text = out(&output) + &err(&output);
    assert_eq!(output.status.code(), Some(code), "{text}");
    Vec::from_iter(text.split_whitespace()).join(" ")
}

/// EDN for events such as `0 invoke read nil`, separated by semicolons.
pub fn edn(events: &str) -> String {
    let event = |event: &str| {
        let [process, kind, f, value] = Vec::from_iter(event.trim().splitn(4, ' '))[..] else {
            panic!("{event}")
        };
        format!("{{:process {process}, :type :{kind}, :f :{f}, :value {value}}}\n")
    };
    events.split(';').map(event).collect()
}

#[test]
fn an_operation_has_its_position_and_its_client_from_the_file() {
    let read = r#"{"client":7,"op":"read","value":9,"start":30,"end":40}"#;
    let timeout = r#"{"client":7,"op":"write","value":1,"start":10}"#;
    let event = |process: &str, kind: &str, f: &str, value: &str, time: u32| {
        format!(r#"{{"process":"{process}","type":"{kind}","f":"{f}","value":{value},"time":{time}}}"#) + "\n"
    };
    let logs = [
        event("b", "invoke", "read", "null", 30),
        "\n".to_owned(),
        event("b", "ok", "read", "9", 40),
        event("a", "invoke", "write", "1", 10),
        event("a", "ok", "write", "1", 20),
    ];
    let repeated = "0\t:invoke\t:read\tnil\n0\t:ok\t:read\tnil\n\n:nemesis\t:info\t:start\tnil\n4\t:invoke\t:read\tnil\n4\t:ok\t:read\t9\n";
    for (file, expected) in [
        (repeated.to_owned(), "client 4 lines 5, 6"),
        (
            format!("; a comment\n{}", edn(":ann invoke read nil; :ann ok read 9")),
            "client ann lines 2, 3",
        ),
        (logs.concat(), "client b lines 1, 3"),
        (format!("{read}\n{timeout}\n"), "client 7 line 1"),
        (format!("[{timeout},{read}]"), "client 7 index 1"),
        (
            "op,value,start,end\nwrite,1,1,2\nread,9,3,4\n".to_owned(),
            "Client of line 3 read 9",
        ),
    ] {
        let summary = check(1, &file, "--model register --initial null");
        assert!(summary.contains(expected), "{summary}");
    }
    let drain = edn("0 invoke enqueue 1; 3 invoke drain nil; 0 ok enqueue 1; 3 ok drain [1 9]");
    assert!(check(1, &drain, "--model queue").contains("client 3 lines 2, 4"));
}

#[test]
fn a_read_from_the_future_is_not_called_stale() {
    let file = edn("0 invoke read nil; 0 ok read 1; 1 invoke write 1; 1 ok write 1");
    let summary = check(1, &file, "--initial 0");
    assert!(!summary.to_lowercase().contains("stale"), "{summary}");
}

#[test]
fn the_faults_of_a_file_are_listed_without_a_claim_about_their_effect() {
    let file = edn(concat!(
        r#":nemesis info start nil :time 1; :nemesis info start [:isolated {"n1" #{"n2"}}] :time 2;"#,
        "0 invoke write 1 :time 3; 0 ok write 1 :time 4; 0 invoke read nil :time 4; 0 ok read 1 :time 4;",
        ":nemesis info stop nil :time 5; :nemesis info stop :network-healed :time 6"
    ));
    for options in ["", "--format json"] {
        let output = check(0, &file, options);
        assert!(
            output.contains("1 partition") && !output.contains(" effect"),
            "{output}"
        );
    }
}

#[test]
fn advice_for_a_file_has_no_option_of_a_test() {
    let events = |kind: &str| Vec::from_iter((0..40).map(|it| format!("{it} {kind} write {it}"))).join(";");
    let file = edn(&format!(
        "{};{}; 0 invoke read nil; 0 ok read 99",
        events("invoke"),
        events("ok")
    ));
    let summary = check(2, &file, "--algorithm search --checker-memory 1KiB");
    assert!(
        summary.contains("--checker-memory") && !summary.contains("--ops-per-key"),
        "{summary}"
    );
}

#[test]
fn the_usual_lines_of_a_nemesis_do_not_hide_a_loss() {
    for (start, stop, expected) in [
        (
            r#"kill {"n1" ""}"#,
            r#"start {"n1" :started}"#,
            "faults 1 kill checks",
        ),
        (
            r#"start {"n1" [:paused "db"]}"#,
            r#"stop {"n1" [:resumed "db"]}"#,
            "faults 1 pause checks",
        ),
        (
            r#"start [:isolated {"n1" #{"n2"}}]"#,
            "stop :network-healed",
            "faults 1 partition checks",
        ),
        ("bump 5", "reset 0", "3 actions not interpreted"),
    ] {
        let [start, stop] = [start, stop].map(|it| format!(":nemesis info {it}; :nemesis info {it}"));
        let events = edn(&format!(
            "{start}; 0 invoke add 2; 0 ok add 2; 1 invoke read nil; 1 ok read [2]; {stop}; {stop}; 1 invoke read nil; 1 ok read []"
        ));
        let timed = (1..)
            .zip(events.lines())
            .map(|(time, line)| format!("{{:time {time}0000000000, {}", &line[1..]));
        let text = check(1, &Vec::from_iter(timed).join("\n"), "--model set");
        assert!(text.contains("1 lost (2)") && text.contains(expected), "{text}");
    }
}

#[test]
fn a_message_is_not_called_lost_if_its_node_has_no_final_read() {
    for (last, expected) in [
        ("info read nil", "1 missing at the end (7)"),
        ("ok read []", "1 lost (7)"),
    ] {
        let reads = format!("1 invoke read nil; 0 invoke read nil; 1 ok read []; 0 {last}");
        let text = check(
            1,
            &edn(&format!("0 invoke broadcast 7; 0 ok broadcast 7; {reads}")),
            "",
        );
        assert!(text.contains(expected), "{text}");
    }
}

#[test]
fn a_later_partition_does_not_excuse_an_earlier_loss() {
    let place = Place::new();
    for (model, update, read, empty) in [
        (
            "g-set",
            r#""add","value":1"#,
            r#""read","value":null"#,
            r#""read","value":[]"#,
        ),
        (
            "list-append --isolation serializable",
            r#""txn","value":[["append",1,1]]"#,
            r#""txn","value":[["r",1,null]]"#,
            r#""txn","value":[["r",1,[]]]"#,
        ),
    ] {
        let event = |process, kind, call, second| {
            format!("{{\"process\":{process},\"type\":\"{kind}\",\"f\":{call},\"time\":{second}000000000}}\n")
        };
        let operation =
            |call, result, second| event("0", "invoke", call, second) + &event("0", "ok", result, second + 1);
        let partition = event(r#""nemesis""#, "info", r#""start-partition","value":null"#, 20).repeat(2);
        let history = [
            operation(update, update, 1),
            operation(read, empty, 5),
            partition,
            operation(read, empty, 21),
        ];
        place.expect(
            1,
            &format!(
                "check {} --model {model}",
                place.write("history.jsonl", &history.concat())
            ),
        );
    }
}
