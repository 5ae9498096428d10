//! Small histories with lost locks.

use crate::{Algorithm, Model, Promises, Settings, Verdict};
use history::{History, read_bytes};

/// A history of events `seconds process type f value`. The line `seconds process end` means that the client
/// exits.
fn history(script: &str) -> History {
    let line = |line: &str| {
        let words: Vec<&str> = line.split_whitespace().collect();
        let time = words[0].parse::<u64>().unwrap() * 1_000_000_000;
        match words[1..] {
            [process, "end"] => format!(
                r#"{{"time":{time},"process":"harness","type":"info","f":"client-end","value":{{"process":{process}}}}}"#
            ),
            [process, kind, f, value] => {
                format!(r#"{{"time":{time},"process":{process},"type":"{kind}","f":"{f}","value":{value}}}"#)
            }
            _ => panic!("{line}"),
        }
    };
    let lines: Vec<String> = script.lines().map(line).collect();
    read_bytes(lines.join("\n").as_bytes()).unwrap()
}

fn settings(lease_s: Option<u64>) -> Settings {
    Settings {
        holds_end_with_release: true,
        promises: Promises {
            lease_ns: lease_s.map(|seconds| seconds * 1_000_000_000),
            ..Promises::default()
        },
        ..Settings::default()
    }
}

/// The code of the violation, if there is one. The general search has to agree.
fn violation(model: Model, script: &str, settings: Settings) -> Option<&'static str> {
    let history = history(script);
    let analysis = model.check(&history, &settings).unwrap();
    let by_search = Settings {
        algorithm: Algorithm::Search,
        ..settings.clone()
    };
    let second = model.check(&history, &by_search).unwrap();
    assert_eq!(analysis.verdict, second.verdict, "{script}");
    let orders = model.witnesses(&history, &settings).unwrap();
    assert_eq!(orders.len() == 1, analysis.verdict == Verdict::Valid, "{script}");
    analysis.violations.first().map(|violation| violation.code)
}

const LATE_RELEASE: &str = r#"1 0 invoke acquire "a"
1 0 ok acquire "a"
5 0 invoke release "a"
5 0 fail release null
6 1 invoke acquire "b"
6 1 ok acquire "b"
7 1 invoke release "b"
7 1 ok release "b""#;

#[test]
fn a_failed_release_ends_the_hold() {
    assert_eq!(violation(Model::OwnedMutex, LATE_RELEASE, settings(None)), None);
    let default = violation(Model::OwnedMutex, LATE_RELEASE, Settings::default());
    assert_eq!(
        default,
        Some("lock.two-holders"),
        "a failed release has no effect by default"
    );
    // A second release proves nothing, regardless of its response.
    let again = format!("{LATE_RELEASE}\n8 0 invoke release \"a\"\n8 0 ok release \"a\"");
    assert_eq!(violation(Model::OwnedMutex, &again, settings(None)), None);
}

#[test]
fn until_its_release_begins_an_owner_holds_the_lock() {
    let overlap = r#"1 0 invoke acquire "a"
1 0 ok acquire "a"
3 1 invoke acquire "b"
3 1 ok acquire "b"
5 0 invoke release "a"
5 0 fail release null"#;
    let with_lease = |lease_s| violation(Model::OwnedMutex, overlap, settings(lease_s));
    assert_eq!(with_lease(None), Some("lock.two-holders"));
    assert_eq!(with_lease(Some(3)), Some("lock.two-holders"));
    assert_eq!(with_lease(Some(2)), None, "it had ended");
}

#[test]
fn a_release_after_the_lease_may_be_confirmed() {
    let script = r#"1 0 invoke acquire "a"
1 0 ok acquire "a"
4 1 invoke acquire "b"
4 1 ok acquire "b"
5 0 invoke release "a"
5 0 ok release "a"
6 1 invoke release "b"
6 1 ok release "b""#;
    assert_eq!(violation(Model::OwnedMutex, script, settings(Some(3))), None);
    let early = violation(Model::OwnedMutex, script, settings(Some(5)));
    assert_eq!(early, Some("lock.two-holders"));
}

#[test]
fn an_acquire_may_complete_after_its_lease_expired() {
    // Client 0 acquired the lock first, but was paused and received the response late.
    let script = "1 0 invoke acquire null
1 1 invoke acquire null
5 1 ok acquire 8
6 1 invoke release null
6 1 ok release null
7 0 ok acquire 7";
    assert_eq!(violation(Model::FencedLock, script, settings(Some(2))), None);
    assert!(violation(Model::FencedLock, script, settings(None)).is_some());
}

#[test]
fn an_exited_client_holds_no_lock() {
    let script = r#"1 0 invoke acquire "a"
1 0 ok acquire "a"
2 1 invoke acquire "b"
2 1 ok acquire "b"
3 0 end"#;
    assert_eq!(violation(Model::OwnedMutex, script, settings(None)), None);
    let alive = script.replace("\n3 0 end", "");
    assert_eq!(
        violation(Model::OwnedMutex, &alive, settings(None)),
        Some("lock.two-holders")
    );
}

#[test]
fn a_lease_of_0_guarantees_only_increasing_tokens() {
    let script = "1 0 invoke acquire null
1 0 ok acquire 7
2 1 invoke acquire null
2 1 ok acquire 8
3 0 invoke release null
3 0 ok release null";
    assert_eq!(violation(Model::FencedLock, script, settings(Some(0))), None);
    assert_eq!(
        violation(Model::FencedLock, script, settings(None)),
        Some("lock.two-holders")
    );
    for (token, code) in [("7", "lock.token-repeated"), ("5", "lock.token-went-back")] {
        let wrong = script.replace("ok acquire 8", &format!("ok acquire {token}"));
        assert_eq!(
            violation(Model::FencedLock, &wrong, settings(Some(0))),
            Some(code)
        );
    }
}
