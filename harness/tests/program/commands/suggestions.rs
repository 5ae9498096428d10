//! A word of another tool leads to the option with its meaning, and not to one with a similar spelling.

use crate::place::{Place, err};

#[test]
fn a_duration_and_a_fault_lead_to_their_options() {
    let place = Place::new();
    for (arguments, expected, misleading) in [
        ("test --duration 30", "--time-limit", "--isolation"),
        ("test partition", "`--nemesis partition`", "patroni"),
        (
            "test kill,partition:halves",
            "`--nemesis kill,partition:halves`",
            "patroni",
        ),
    ] {
        let output = place.run(&Vec::from_iter(arguments.split(' ')));
        let text = Vec::from_iter(err(&output).split_whitespace()).join(" ");
        assert!(!output.status.success());
        assert!(text.contains(expected) && !text.contains(misleading), "{text}");
    }
}
