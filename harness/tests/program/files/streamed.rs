//! `harness check --stream`: checks a history while it is read.

use crate::files::stored::{AGREED, TWICE};
use crate::place::{Place, err, out};

#[test]
fn a_streamed_check_reports_violations_with_their_proof() {
    let place = Place::new();
    let file = place.write("agreed.jsonl", AGREED);
    let valid = place.run(&["check", &file, "--stream"]);
    assert_eq!(valid.status.code(), Some(0), "{}", err(&valid));
    let text = out(&valid);
    assert!(
        text.contains("VALID  Both operations on 1 decree are linearizable."),
        "{text}"
    );
    assert!(
        text.contains("2 ok, 0 failed, 0 unknown; 4 events read"),
        "{text}"
    );
    let file = place.write("twice.jsonl", TWICE);
    let invalid = place.run(&["check", &file, "--stream"]);
    assert_eq!(invalid.status.code(), Some(1), "{}", err(&invalid));
    assert!(
        err(&invalid).contains("decree 1 is no longer linearizable at event 3"),
        "{}",
        err(&invalid)
    );
    assert!(out(&invalid).contains("was decided twice"), "{}", out(&invalid));
}

#[test]
fn unsupported_options_and_models_are_refused() {
    let place = Place::new();
    let file = place.write(
        "write.jsonl",
        "{\"process\":0,\"type\":\"invoke\",\"f\":\"write\",\"value\":1}\n",
    );
    for (arguments, code, words) in [
        (
            vec!["--stream", "--model", "register"],
            254,
            "supports only decrees",
        ),
        (
            vec!["--stream", "--format", "json"],
            254,
            "--stream supports only --format human",
        ),
        (vec!["--stream", "--key", "1"], 254, "cannot be used with"),
        (vec!["--stream"], 255, "has no operation `write`"),
    ] {
        let refused = place.run(&[vec!["check", &file], arguments.clone()].concat());
        assert_eq!(
            refused.status.code(),
            Some(code),
            "{arguments:?}: {}",
            err(&refused)
        );
        assert!(err(&refused).contains(words), "{arguments:?}: {}", err(&refused));
    }
}
