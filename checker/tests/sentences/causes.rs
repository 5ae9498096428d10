//! The evidence that a missed update of a register needs to be called stale or lost.

use checker::{Model, check};

/// The code for a register. Each line has the time in seconds, the node or `nemesis`, the function and the value.
fn code(script: &str) -> &'static str {
    let mut lines = String::new();
    for line in script.split(';') {
        let [time, node, f, value] = line.trim().splitn(4, ' ').collect::<Vec<_>>()[..] else {
            panic!("{line}");
        };
        let (process, kinds) = if node == "nemesis" {
            ("\"nemesis\"", ["info"; 2])
        } else {
            ("0", ["invoke", "ok"])
        };
        for kind in kinds {
            lines += &format!(
                r#"{{"process":{process},"node":"{node}","type":"{kind}","f":"{f}","value":{value},"time":{time}000000000}}"#
            );
            lines.push('\n');
        }
    }
    let history = history::read_bytes(lines.as_bytes()).unwrap();
    check(&history, Model::CasRegister).unwrap().violations[0].code
}

#[test]
fn without_final_reads_a_loss_has_to_outlast_the_usual_lag_and_the_faults() {
    let lag = "1 n1 write 1; 5 n2 read null; 6 n2 read 1; 10 n1 write 2";
    assert_eq!(code(&format!("{lag}; 15 n2 read 1")), "register.stale-read");
    assert_eq!(code(&format!("{lag}; 30 n1 read 1")), "register.lost-write");
    let cut = r#"1 nemesis start ["isolated",{"n2":["n1"]}]; 2 n1 write 1"#;
    let healed = format!(r#"{cut}; 9 nemesis stop "network-healed""#);
    for (start, read, expected) in [
        (cut, "30 n2", "missed-update"),
        (cut, "30 n1", "lost-write"),
        (&healed, "9 n2", "missed-update"),
        (&healed, "30 n2", "missed-update"),
        (&healed, "10 n2 read 1; 30 n2", "lost-write"),
        (
            "1 nemesis unplug null; 2 n1 write 1",
            "3 n2 read 1; 30 n2",
            "lost-write",
        ),
    ] {
        let script = format!("{start}; {read} read null");
        assert_eq!(code(&script), format!("register.{expected}"), "{script}");
    }
}

#[test]
fn another_write_of_the_same_value_does_not_show_that_a_read_was_stale() {
    let missed = "1 n1 write 1; 2 n1 read null";
    assert_eq!(code(&format!("{missed}; 4 n1 read 1")), "register.stale-read");
    assert_eq!(
        code(&format!("{missed}; 3 n1 write 1; 4 n1 read 1")),
        "register.missed-update"
    );
}

#[test]
fn a_replaced_write_that_no_read_saw_was_stale_only_if_other_writes_lagged_as_long() {
    let lag = "20 n1 write 2; 23 n1 read null; 24 n1 read 2";
    assert_eq!(
        code(&format!("1 n1 write 1; 2 n1 read null; {lag}")),
        "register.stale-read"
    );
    let lag = "20 n1 write 2; 21 n1 read 2; 22 n1 write 3; 25 n1 read 2; 26 n1 read 3";
    assert_eq!(
        code(&format!("1 n1 write 1; 4 n1 read null; {lag}")),
        "register.stale-read"
    );
    assert_eq!(
        code(&format!("1 n1 write 1; 19 n1 read null; {lag}")),
        "register.missed-update"
    );
}
