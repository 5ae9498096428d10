//! The key `build`, and start scripts that build.

use crate::place::{Place, isolated_nodes, processes_of};
use crate::stepped::private_view::{ONE_STEP, one_step};
use crate::stepped::resets::{shell, system};

#[test]
#[ignore = "needs namespaces"]
fn each_command_builds_once_on_the_real_files() {
    let place = Place::new();
    let test = system(&place, "", "");
    let (descriptor, step) = (test.trim_start_matches("test "), one_step(&place));
    shell(
        &place,
        r#"mkdir suite; mv multipaxos source; sed -i '1i build = "cp source multipaxos; echo built >>builds"' system.toml"#,
    );
    place.write("suite/a.json", ONE_STEP);
    let suite = place.write("suite/b.json", ONE_STEP).replace("/b.json", "");
    for command in [
        format!("{test}{step} --test-count 2"),
        format!("{test} --schedule {suite}"),
        "replay latest --times 2".to_owned(),
        format!("campaign {descriptor} --runs 2 --{step}"),
        "campaign --resume latest --runs 3".to_owned(),
        format!("doctor {descriptor}"),
    ] {
        place.expect(0, &command);
        assert_eq!(
            shell(&place, "cat builds; rm builds multipaxos"),
            "built\n",
            "{command}"
        );
    }
}

#[test]
fn a_failed_build_is_an_error_with_its_output_and_leaves_no_process() {
    let place = Place::new();
    let test = |build: &str| {
        format!(
            "test {}",
            place.write(
                "system.toml",
                &format!("build = {build}{}", isolated_nodes("decrees"))
            )
        )
    };
    let script =
        r#"'setsid tail -f {dir}/system.toml >/dev/null & cat; echo first error >&2; seq 500; exit 3'"#;
    let text = place.expect_words(255, &test(script));
    assert!(
        ["failed with exit status 3", "| first error", "| … |", "| 500"]
            .iter()
            .all(|it| text.contains(it)),
        "{text}"
    );
    assert_eq!(processes_of(&place), [""; 0]);
    let text = place.expect(255, &(test(r#"["no-such-compiler"]"#) + " --format json"));
    assert!(text.contains("not found"), "{text}");
    for (build, error) in [("[]", "is empty"), (r#"["make", "{node}"]"#, "{node}")] {
        assert!(place.expect_words(254, &test(build)).contains(error));
    }
}

#[test]
#[ignore = "needs namespaces"]
fn no_round_sees_a_part_of_an_earlier_build_and_a_slow_build_names_the_key() {
    let place = Place::new();
    place.write("tool.c", "int main(void) { return 0; }");
    shell(&place, "mkdir dist; touch dist/old");
    // Only a limit on processor time takes as long under a virtual clock.
    let slow = "(ulimit -t 1; exec cat /dev/zero >/dev/null) || true";
    let build =
        format!("rm -r dist; mkdir dist; cp tool.c dist; cc -fsanitize=address -o dist/tool tool.c; {slow}");
    let script = format!(
        "[ $NODE = n1 ] || exec \"$@\"\n[ -e dist/tool ] || {{ {build}; }}; dist/tool; test -e dist/tool.c; test ! -e dist/old"
    );
    let test = system(&place, &script, "") + &one_step(&place);
    let text = place.expect_words(0, &test);
    assert!(text.contains("the descriptor's key `build`"), "{text}");
    assert_eq!(shell(&place, "ls dist"), "old\n");
}

#[test]
#[ignore = "needs namespaces"]
fn each_run_of_a_campaign_tests_its_own_build() {
    let place = Place::new();
    system(&place, "test $(cat built) = $VARIANT", "");
    let descriptor = shell(&place, "cat system.toml");
    let [first, second] = ["first", "second"].map(|name| {
        let descriptor = descriptor.replace("[node]", &format!("[node]\nenv.VARIANT = '{name}'"));
        place.write(
            &format!("{name}.toml"),
            &format!("build = 'echo {name} >built'\n{descriptor}"),
        )
    });
    let text = place.expect_words(
        0,
        &format!(
            "campaign {first} {second} --runs 6 --jobs 2 --{}",
            one_step(&place)
        ),
    );
    assert!(text.contains("No violation in 6 runs"), "{text}");
}
