//! Violations of an isolation level: the level is named, and the transactions are shown with all their steps.

use crate::script::{Script, render_with};
use checker::{Model, Settings};
use serde_json::json;

#[test]
fn a_violation_of_transactions_names_the_level_and_shows_every_step() {
    let mut script = Script::new(&[]);
    script.header("model", json!("list-append")).phase(0, "run");
    let asked = [json!([["append", 1, 5], ["r", 2, null]]), json!([["r", 1, null]])];
    let answered = [json!([["append", 1, 5], ["r", 2, []]]), json!([["r", 1, []]])];
    script.op(0, "txn", &asked[0], &answered[0], 1_000, 1_010).op(
        1,
        "txn",
        &asked[1],
        &answered[1],
        1_020,
        1_030,
    );
    let (results, block, page) = render_with(&script.history(), Model::ListAppend, &Settings::default());
    assert_eq!(results.violations[0].code, "transactions.G-single-realtime");
    for line in [
        "   A  client 0 → n1   1.000 – 1.010 s   append 1 5, r 2 []\n",
        "   No order of A and B satisfies strict-serializable, whatever the others did.\n",
        " checks   ✕ isolated: not strict-serializable",
    ] {
        assert!(block.contains(line), "{line}: {block}");
    }
    assert!(page.contains("No order of A and B satisfies strict-serializable, "));
    assert!(page.contains("<h3>Operations in full</h3>") && page.contains("append 1 5<br>r 2 []<br>"));
    assert!(!page.contains("Outputs of"));
}
