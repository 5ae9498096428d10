//! Verdicts and sentences for ids that are issued twice.

use crate::Model;
use crate::tests::script::{assert_violation, is_legal};

#[test]
fn an_id_that_is_issued_twice_is_reported_with_both_clients() {
    assert_violation(
        Model::UniqueIds,
        &[
            (0, "invoke", "generate", "null"),
            (0, "ok", "generate", "\"a-1\""),
            (1, "invoke", "generate", "null"),
            (1, "info", "generate", "null"),
            (2, "invoke", "generate", "null"),
            (2, "ok", "generate", "\"a-1\""),
        ],
        "unique-ids.duplicate",
        "Id \"a-1\" was issued twice: to client 0 and, 3 ms later, to client 2.",
    );
}

#[test]
fn ids_need_no_order() {
    assert!(is_legal(
        Model::UniqueIds,
        &[
            (0, "invoke", "generate", "null"),
            (0, "ok", "generate", "9"),
            (0, "invoke", "generate", "null"),
            (0, "ok", "generate", "[1]"),
            (0, "invoke", "generate", "null"),
            (0, "ok", "generate", "1"),
        ]
    ));
}
