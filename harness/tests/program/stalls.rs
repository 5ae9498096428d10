//! Stalls and crashes in stepped rounds, planted in the tutorial's Paxos, and what their step files prove.

use crate::place::{Place, ROOT};
use test_support::{NAMESPACES, PYTHON, require};

const SEARCH: &str = "--steps only --time-limit 2m --fail-fast --shrink-budget 3s --seed 1";
const NEEDS_ALL: (&str, &str) = ("len(PORTS) // 2 + 1", "len(PORTS)");
const EXITS: (&str, &str) = (r#"return "ACCEPTED""#, "os._exit(7)");

/// Copies the Paxos with replacements in its program, and further keys. Returns the command that tests it.
fn paxos(place: &Place, changes: &[(&str, &str)], keys: &str) -> String {
    let example = |name| std::fs::read_to_string(format!("{ROOT}/docs/examples/{name}")).unwrap();
    let mut program = example("paxos.py");
    for (old, new) in changes {
        assert!(program.contains(old), "{old}");
        program = program.replace(old, new);
    }
    place.write("paxos.py", &program);
    let descriptor = format!("{keys}\n{}", example("paxos.toml"));
    format!("test {}", place.write("paxos.toml", &descriptor))
}

#[test]
#[ignore = "needs namespaces, Python"]
fn a_stall_replays_until_it_is_fixed_or_declared() {
    require(&[NAMESPACES, PYTHON]);
    let place = Place::new();
    let is_stall = || place.results()["steps"]["progress_check"]["is_stall"] == true;
    let text = place.expect(2, &format!("{} {SEARCH}", paxos(&place, &[NEEDS_ALL], "")));
    assert!(is_stall(), "{text}");
    assert!(place.schema("results").is_valid(&place.results()));
    let steps = place.write("steps.json", &place.read("steps.json"));
    let text = place.expect(2, "replay latest");
    assert!(is_stall(), "{text}");
    place.expect(0, &format!("{} --schedule {steps}", paxos(&place, &[], "")));
    let declared = paxos(&place, &[NEEDS_ALL], "tolerated_failures = 0");
    place.expect(0, &format!("{declared} --steps only --time-limit 8 --seed 1"));
}

#[test]
#[ignore = "needs namespaces, Python"]
fn the_steps_of_a_crash_pass_after_the_fix_but_not_with_another_protocol() {
    require(&[NAMESPACES, PYTHON]);
    let place = Place::new();
    let text = place.expect(2, &format!("{} {SEARCH}", paxos(&place, &[EXITS], "")));
    assert!(place.results()["steps"]["exit"].is_object(), "{text}");
    let steps = place.write("steps.json", &place.read("steps.json"));
    let replay = |code, changes| {
        place.expect(
            code,
            &format!("{} --schedule {steps}", paxos(&place, changes, "")),
        )
    };
    assert!(replay(2, &[EXITS]).contains("exit status 7"));
    replay(0, &[]);
    replay(2, &[("PREPARE", "SOLICIT")]);
    assert_eq!(place.results()["reason"]["code"], "steps-fit");
}
