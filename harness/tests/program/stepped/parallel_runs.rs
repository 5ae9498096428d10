//! The runs of a suite or a campaign do not affect each other.

use crate::place::Place;
use crate::stepped::private_view::ONE_STEP;
use crate::stepped::resets::{shell, system};

#[test]
#[ignore = "needs namespaces"]
fn a_suite_names_each_entry_and_a_damaged_file_fails_only_itself() {
    let place = Place::new();
    let test = system(&place, "", "");
    shell(
        &place,
        "mkdir suite other; cd suite; ln -s ../other linked; ln -s . loop; ln -s gone lost.json; touch .a.json a.jsn",
    );
    place.write("other/good.json", ONE_STEP);
    let suite = place
        .write("suite/cut.json", &ONE_STEP[..20])
        .replace("/cut.json", "");
    let text = place
        .expect_words(255, &format!("{test} --schedule {suite}"))
        .replace(&suite, "");
    for line in [
        "VALID /linked/good.json",
        "ERROR /cut.json",
        "ERROR /lost.json",
        "skipping /.a.json",
        "skipping /a.jsn",
        "skipping /loop",
        "3 files: 1 passed, 2 failed",
    ] {
        assert!(text.contains(line), "{line}: {text}");
    }
}

#[test]
#[ignore = "needs namespaces"]
fn the_files_of_a_suite_take_turns_if_their_nodes_share_a_pipe() {
    let place = Place::new();
    let test = system(&place, "[ $NODE != n1 ] || { exec 9<>pipe; flock -n 9; }", "");
    shell(&place, "mkdir suite; mkfifo pipe");
    place.write("suite/a.json", ONE_STEP);
    let suite = place.write("suite/b.json", ONE_STEP).replace("/b.json", "");
    let text = place.expect_words(0, &format!("{test} --schedule {suite} --jobs 2"));
    assert!(
        text.contains("take turns") && text.contains("2 files: 2 passed"),
        "{text}"
    );
}

#[test]
#[ignore = "needs namespaces"]
fn the_runs_of_a_campaign_take_turns_if_their_nodes_share_a_real_file() {
    let place = Place::new();
    let campaign = system(&place, "[ $NODE != n1 ] || { exec 9<>state; flock -n 9; }", "")
        .replacen("test", "campaign", 1);
    shell(&place, "sed -i '1i real_files = true' system.toml");
    let text = place.expect_words(
        0,
        &format!("{campaign} --runs 2 --jobs 2 -- --nemesis none --rate 30 --op-limit 100 --evidence off"),
    );
    assert!(text.contains("take turns") && text.contains("2 valid"), "{text}");
}
