//! A Paxos whose response only says whether the proposed value has won.

use crate::place::{Place, ROOT};
use test_support::{NAMESPACES, PYTHON, require};

#[test]
#[ignore = "needs namespaces, Python"]
fn two_winners_are_a_violation_and_a_loser_reads_the_decision() {
    require(&[NAMESPACES, PYTHON]);
    let place = Place::new();
    let examples = format!("{ROOT}/docs/examples");
    let rules = r#"{ match = 'CHOSEN {value}$', outcome = "ok", chosen = true }, { match = "CHOSEN", outcome = "ok" }"#;
    let text = std::fs::read_to_string(format!("{examples}/paxos.toml"))
        .unwrap()
        .replace("{dir}", &examples)
        .replacen(r#"{ match = 'CHOSEN (\d+)', outcome = "ok" }"#, rules, 1);
    assert!(text.contains(rules));
    let test = format!(
        "test {} --schedule {examples}/accept-below-promise.json --no-shrink",
        place.write("paxos.toml", &text)
    );
    assert!(
        place
            .expect_words(1, &format!("{test} --set bug=accept-below-promise"))
            .contains("decided twice")
    );
    place.expect(0, &test);
}
