//! The sources of options: the command line, the environment and `harness.toml`.

use crate::place::{HARNESS, Place, err, out};
use std::process::{Command, Output};
use test_support::{NAMESPACES, REDIS, require};

fn in_directory(place: &Place, arguments: &[&str], variables: &[(&str, &str)]) -> Output {
    Command::new(HARNESS)
        .args(arguments)
        .current_dir(place.directory.path())
        .envs(variables.iter().copied())
        .output()
        .unwrap()
}

/// The line of an option in the output of --print-config, without alignment.
fn line(output: &Output, key: &str) -> String {
    let text = out(output);
    let mut lines = text.lines().map(|line| line.strip_prefix("# ").unwrap_or(line));
    let found = lines.find(|line| line.split_whitespace().next() == Some(key));
    let found = found.unwrap_or_else(|| panic!("no {key} in {text}{}", err(output)));
    found.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
fn a_flag_overrides_the_environment_which_overrides_the_file() {
    let place = Place::new();
    place.write(
        "harness.toml",
        "store = \"elsewhere\"\n\n[test]\nrate = 10\ntime-limit = \"5s\"\nnemesis = \"kill\"\n",
    );
    let environment = [
        ("HARNESS_RATE", "20"),
        ("HARNESS_TIME_LIMIT", "6s"),
        ("HARNESS_FAIL_FAST", "true"),
    ];
    let shown = in_directory(&place, &["test", "--print-config", "--rate", "30"], &environment);
    assert_eq!(shown.status.code(), Some(0), "{}", err(&shown));
    assert_eq!(line(&shown, "rate"), "rate = 30 # command line");
    assert_eq!(
        line(&shown, "time-limit"),
        "time-limit = \"6s\" # HARNESS_TIME_LIMIT"
    );
    assert_eq!(line(&shown, "fail-fast"), "fail-fast = true # HARNESS_FAIL_FAST");
    assert_eq!(line(&shown, "nemesis"), "nemesis = \"kill\" # harness.toml:6");
    assert_eq!(line(&shown, "store"), "store = \"elsewhere\" # harness.toml:1");
    assert_eq!(
        line(&shown, "client-timeout"),
        "client-timeout = \"1s\" # default"
    );
    // The output is itself a valid file.
    let again = place.write("again.toml", &out(&shown));
    let same = in_directory(&place, &["test", "--print-config", "--config", &again], &[]);
    assert_eq!(same.status.code(), Some(0), "{}", err(&same));
    assert!(line(&same, "rate").starts_with("rate = 30 # ") && line(&same, "rate").contains("again.toml:"));
    // Without a file, and with a missing one.
    let without = in_directory(&place, &["test", "--print-config", "--config", ""], &[]);
    assert_eq!(line(&without, "rate"), "rate = 5000 # default");
    let missing = in_directory(&place, &["test", "--config", "no-such.toml"], &[]);
    assert_eq!(missing.status.code(), Some(254));
    assert!(
        err(&missing).contains("no-such.toml: No such file"),
        "{}",
        err(&missing)
    );
}

#[test]
fn the_options_of_a_scenario_have_it_as_their_origin_unless_a_flag_overrides_them() {
    let typed = ["test", "nats", "--print-config", "--schedule", "nats-7567"];
    let place = Place::new();
    let shown = in_directory(&place, &typed, &[]);
    assert_eq!(line(&shown, "node-count"), "node-count = 3 # scenario");
    assert_eq!(line(&shown, "fail-fast"), "fail-fast = false # default");
    let shown = in_directory(&place, &[&typed[..], &["--node-count", "5"]].concat(), &[]);
    assert_eq!(line(&shown, "node-count"), "node-count = 5 # command line");
}

#[test]
fn a_flag_that_is_set_to_false_conflicts_with_nothing() {
    let place = Place::new();
    let shown = |file: &str, variables: &[(&str, &str)]| {
        place.write("harness.toml", file);
        in_directory(&place, &["test", "--print-config"], variables)
    };
    let off = ("HARNESS_NO_SHRINK", "false");
    let file = shown("[test]\nshrink-budget = \"7s\"\n", &[off]);
    assert_eq!(
        line(&file, "shrink-budget"),
        "shrink-budget = \"7s\" # harness.toml:2"
    );
    assert_eq!(line(&file, "no-shrink"), "no-shrink = false # HARNESS_NO_SHRINK");
    let variable = shown("", &[off, ("HARNESS_SHRINK_BUDGET", "8s")]);
    assert_eq!(
        line(&variable, "shrink-budget"),
        "shrink-budget = \"8s\" # HARNESS_SHRINK_BUDGET"
    );
    let both = shown(
        "",
        &[("HARNESS_NO_SHRINK", "true"), ("HARNESS_SHRINK_BUDGET", "8s")],
    );
    assert_eq!(both.status.code(), Some(254));
    let conflict = "no-shrink (HARNESS_NO_SHRINK) cannot be used with shrink-budget (HARNESS_SHRINK_BUDGET)";
    assert!(err(&both).contains(conflict), "{}", err(&both));
}

#[test]
#[ignore = "needs namespaces, Redis"]
fn the_printed_faults_match_the_run() {
    require(&[NAMESPACES, REDIS]);
    let place = Place::new();
    let typed = "test redis --workload jobs/lease --node-count 3 --concurrency 1n --time-limit 1";
    let typed: Vec<&str> = typed.split(' ').collect();
    let shown = in_directory(&place, &[&typed[..], &["--print-config"]].concat(), &[]);
    let (_, results) = place.run_test(&typed);
    let nemesis = results["run"]["options"]["nemesis"].as_str().unwrap();
    assert!(nemesis.contains("client-pause"), "{nemesis}");
    assert_eq!(
        line(&shown, "nemesis"),
        format!("nemesis = {nemesis:?} # default")
    );
    assert_eq!(line(&shown, "bug"), "bug is not set");
    assert!(out(&place.run(&["test", "--help"])).contains("--bug <NAME>"));
}

#[test]
fn errors_name_their_file_and_line_or_variable_and_suggest_a_name() {
    let place = Place::new();
    let refused = |file: &str, variables: &[(&str, &str)], words: &str| {
        place.write("harness.toml", file);
        let output = in_directory(&place, &["list"], variables);
        assert_eq!(output.status.code(), Some(254), "{}", err(&output));
        assert!(err(&output).contains(words), "{}", err(&output));
    };
    refused(
        "# a\nsotre = 1\n",
        &[],
        "harness.toml:2: unknown key `sotre`: did you mean `store`?",
    );
    refused("[test]\nnemesis = \"kil\"\n", &[], "harness.toml:2: nemesis: ");
    refused("[test\n", &[], "harness.toml:1: ");
    refused("", &[("HARNESS_SEED", "x")], "HARNESS_SEED: invalid value 'x'");
    place.write("harness.toml", "");
    let near = in_directory(&place, &["list"], &[("HARNESS_SORE", "x")]);
    assert!(
        err(&near).contains("did you mean HARNESS_STORE?"),
        "{}",
        err(&near)
    );
    let quiet = in_directory(&place, &["list", "-q"], &[("HARNESS_SORE", "x")]);
    assert!(!err(&quiet).contains("HARNESS_SORE"));
    let foreign = in_directory(&place, &["list"], &[("HARNESS_BUILD_TRIGGER_ID", "x")]);
    assert!(!err(&foreign).contains("HARNESS_BUILD"), "{}", err(&foreign));
}

#[test]
fn colours_follow_the_flag_and_the_environment() {
    let place = Place::new();
    place.put_three();
    let shown = |arguments: &[&str], variables: &[(&str, &str)]| {
        let mut command = place.command(&[&["show", "11"], arguments].concat());
        out(&command.envs(variables.iter().copied()).output().unwrap()).contains('\u{1b}')
    };
    assert!(!shown(&[], &[]), "nobody sees colours in a pipe");
    assert!(shown(&["--color", "always"], &[]));
    assert!(shown(&[], &[("CLICOLOR_FORCE", "1")]));
    assert!(!shown(&["--color", "never"], &[("CLICOLOR_FORCE", "1")]));
}
