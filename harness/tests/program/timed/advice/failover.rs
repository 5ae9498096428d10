//! `harness doctor` kills the leader, and suggests rules for the responses of the followers.

use super::{one_line, store};
use crate::place::{Place, out};
use test_support::{NAMESPACES, PYTHON, require};

const RULE: &str = r#"[workload.register.write]: { status = 307, outcome = "fail" } only if it guarantees"#;

#[test]
#[ignore = "needs namespaces, Python"]
fn soak_the_successor_is_timed_and_a_rule_is_suggested_unless_it_is_false() {
    require(&[NAMESPACES, PYTHON]);
    // Only writes lack a rule, and the other checks send none to a follower.
    let changes = [
        (
            "[workload.register]\n",
            "[workload.register]\nserved_by = 'primary'\n",
        ),
        (
            "empty = true }",
            "empty = true }, { status = 307, outcome = 'fail' }",
        ),
    ];
    let check = |habits: &str| {
        let place = Place::new();
        let path = store::write(&place, habits, &changes);
        let output = place.run(&["doctor", &path, "--node-count", "2"]);
        let text = out(&output);
        assert!(output.status.success(), "{text}");
        let text = one_line(&text);
        assert!(
            text.contains("after the kill of n") && !text.contains("no node serves"),
            "{text}"
        );
        assert!(
            text.contains("while all others are paused: ok hint the node acknowledges"),
            "{text}"
        );
        assert_eq!(text.contains(RULE), habits.is_empty(), "{text}");
        assert_eq!(
            text.contains("such an update took effect"),
            !habits.is_empty(),
            "{text}"
        );
    };
    std::thread::scope(|scope| {
        scope.spawn(|| check("forwards"));
        check("");
    });
}
