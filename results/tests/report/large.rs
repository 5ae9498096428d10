//! An unshrunk counterexample: reports list and draw only its end, and say that there is more.

use crate::script::{Script, render_with};
use checker::{Model, Settings, ShrinkBudget};
use history::History;
use serde_json::{Value, json};

/// A register that cycles through three values, with a read after each write. The last read returns the
/// overwritten value.
fn history_with_stale_last_read(rounds: u64) -> History {
    let mut script = Script::new(&[]);
    script
        .header("model", json!("register"))
        .header("workload", json!("register"))
        .phase(0, "run");
    for round in 0..rounds {
        let (at_ms, value) = (10 + round * 20, json!(round % 3));
        let returned = if round + 1 == rounds {
            json!((round + 2) % 3)
        } else {
            value.clone()
        };
        script.op(0, "write", &value, &Value::Null, at_ms, at_ms + 10).op(
            1,
            "read",
            &Value::Null,
            &returned,
            at_ms + 12,
            at_ms + 18,
        );
    }
    script.history()
}

#[test]
fn only_the_end_of_an_unshrunk_counterexample_is_shown() {
    let options = Settings {
        shrink: ShrinkBudget::Nothing,
        ..Settings::default()
    };
    let (results, block, page) =
        render_with(&history_with_stale_last_read(400), Model::CasRegister, &options);
    let violation = &results.violations[0];
    assert_eq!(violation.core.len(), 800);
    let labels = [0, 25, 26, 799].map(|place| violation.core[place].label.as_str());
    assert_eq!(labels, ["A", "Z", "AA", "ADT"]);
    assert_eq!(
        violation.edges[0].sentence,
        "No order explains the responses of A to ADT."
    );
    assert_eq!(violation.detail[0], "The last 12 operations:");
    assert_eq!(violation.detail.len(), 13);
    let hidden = "774 operations that began earlier are in results.json.";
    let markdown = results::markdown(&results, None);
    for text in [&block, &markdown] {
        assert!(text.contains(hidden), "{text}");
        assert!(text.contains("ADT") && text.contains("ACU"), "{text}");
        assert!(!text.contains("ACT "), "{text}");
    }
    assert!(block.lines().count() < 60, "{block}");
    assert!(page.contains("the last 26 operations"));
    // Each operation is drawn twice: with nearby operations, and with all operations.
    assert_eq!(page.matches("class=\"op core ").count(), 2 * 26);
}
