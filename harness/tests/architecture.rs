//! The dependency rule of the house: who may know whom, and nobody else.

use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::process::Command;

/// What each crate may depend on among ours, tests and benches included.
const ALLOWED: [(&str, &[&str]); 14] = [
    ("harness-client", &[]),
    ("test-support", &[]),
    ("history", &[]),
    ("isolation", &["history"]),
    ("linearizable-core", &[]),
    ("linearizable", &["linearizable-core"]),
    ("checker", &["history", "isolation", "linearizable-core"]),
    ("evidence", &["history", "checker"]),
    ("cluster", &["history", "test-support"]),
    ("images", &["history", "test-support"]),
    ("nemesis", &["cluster", "history"]),
    ("paxos", &[]),
    ("results", &["history", "checker", "evidence", "test-support"]),
    (
        "harness",
        &[
            "history",
            "isolation",
            "checker",
            "cluster",
            "evidence",
            "images",
            "nemesis",
            "paxos",
            "test-support",
            "results",
        ],
    ),
];

/// Crates that must stay plain libraries: no async, no network, no processes.
const PLAIN: [&str; 4] = ["history", "isolation", "linearizable-core", "checker"];
const NOT_PLAIN: [&str; 4] = ["tokio", "reqwest", "nix", "axum"];

fn cargo(arguments: &[&str]) -> String {
    let output = Command::new(env!("CARGO"))
        .args(arguments)
        .output()
        .expect("cargo runs");
    assert!(
        output.status.success(),
        "{}",
        String::from_utf8_lossy(&output.stderr)
    );
    String::from_utf8(output.stdout).expect("cargo prints UTF-8")
}

/// The dependencies of each of our crates, as `Cargo.toml` has them.
fn manifests() -> BTreeMap<String, Vec<Value>> {
    let metadata: Value = serde_json::from_str(&cargo(&["metadata", "--no-deps", "--format-version=1"]))
        .expect("cargo prints JSON");
    let packages = metadata["packages"]
        .as_array()
        .expect("there are packages")
        .iter();
    packages
        .map(|package| {
            let dependencies = package["dependencies"].as_array().expect("a list");
            (name(package), dependencies.clone())
        })
        .collect()
}

fn name(item: &Value) -> String {
    item["name"].as_str().expect("it has a name").to_owned()
}

fn dependencies() -> BTreeMap<String, BTreeSet<String>> {
    let manifests = manifests().into_iter();
    manifests
        .map(|(krate, dependencies)| {
            let named = dependencies.iter().filter(|it| it["kind"] != "build");
            (krate, named.map(name).collect())
        })
        .collect()
}

/// The edges among ours that `allowed` does not have.
fn forbidden(
    actual: &BTreeMap<String, BTreeSet<String>>,
    allowed: &BTreeMap<String, BTreeSet<String>>,
) -> Vec<String> {
    let ours: BTreeSet<&String> = actual.keys().collect();
    let mut found = Vec::new();
    for (krate, dependencies) in actual {
        for dependency in dependencies.iter().filter(|it| ours.contains(it)) {
            if !allowed
                .get(krate)
                .is_some_and(|allowed| allowed.contains(dependency))
            {
                found.push(format!("{krate} -> {dependency}"));
            }
        }
    }
    found
}

fn allowed() -> BTreeMap<String, BTreeSet<String>> {
    ALLOWED
        .iter()
        .map(|(name, to)| (name.to_string(), to.iter().map(ToString::to_string).collect()))
        .collect()
}

#[test]
fn no_crate_knows_more_than_it_may() {
    let actual = dependencies();
    assert_eq!(
        actual.len(),
        ALLOWED.len(),
        "a crate is missing from the rule: {:?}",
        actual.keys()
    );
    assert_eq!(forbidden(&actual, &allowed()), Vec::<String>::new());
}

#[test]
fn a_forbidden_edge_is_noticed() {
    let mut actual = dependencies();
    actual
        .get_mut("paxos")
        .expect("there is a paxos")
        .insert("cluster".to_owned());
    assert_eq!(forbidden(&actual, &allowed()), ["paxos -> cluster"]);
}

#[test]
fn the_crates_that_check_histories_are_plain_libraries() {
    let actual = dependencies();
    for krate in PLAIN {
        for banned in NOT_PLAIN {
            assert!(!actual[krate].contains(banned), "{krate} depends on {banned}");
        }
    }
}

/// What everybody compiles who tests with `linearizable`. The last two have no dependencies.
#[test]
fn linearizable_is_cheap_to_depend_on() {
    let manifests = manifests();
    let needed = |krate: &str| -> Vec<String> {
        let always = manifests[krate]
            .iter()
            .filter(|it| it["kind"].is_null() && it["optional"] == false);
        always.map(name).collect()
    };
    assert_eq!(needed("linearizable"), ["linearizable-core"]);
    assert_eq!(needed("linearizable-core"), ["rustc-hash", "smallvec"]);
}

/// The README has two commands, and who types both waits for one build.
#[test]
fn running_and_testing_share_their_dependencies() {
    let built = |of: &str, edges: &str| -> BTreeSet<String> {
        let form = ["tree", "--prefix=none", "--format={p} {f}"];
        let lines = cargo(&[&form[..], &[of, "--edges", edges]].concat());
        // A star marks a package that was listed before.
        let packages = lines.lines().map(|line| line.trim_end_matches(" (*)"));
        packages.map(ToOwned::to_owned).collect()
    };
    // Macros have their own build of a crate, with other features. In one list, it would hide a difference.
    let mut built_twice = BTreeSet::new();
    for (to_run, to_test) in [
        ("no-dev", "all"),
        ("normal,no-proc-macro", "normal,dev,no-proc-macro"),
    ] {
        built_twice.extend(&built("--package=harness", to_run) - &built("--workspace", to_test));
    }
    assert!(
        built_twice.is_empty(),
        "tests select more features of these; add them in harness/Cargo.toml: {built_twice:#?}"
    );
}
