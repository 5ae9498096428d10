//! Node names, and settings that apply only to some nodes.

use crate::{VALID, assert_rejected};
use descriptor::{Image, ImageUser, NodeInfo, NodeVariables, System};
use std::collections::BTreeMap;
use std::net::Ipv4Addr;

/// The command line and the environment of a node.
fn started(system: &System, index: usize) -> (String, BTreeMap<String, String>) {
    let hosts = [("a", 1), ("b", 2)]
        .map(|(name, last)| (NodeInfo::new(name, last.into()), Ipv4Addr::new(10, 0, 0, last)));
    let command = system.node.command_line(&NodeVariables {
        node: &hosts[index - 1].0,
        ip: hosts[index - 1].1,
        data: "/d",
        harness: "h",
        dir: "/x",
        hosts: &hosts,
        joins: &BTreeMap::new(),
    });
    (command.argv.join(" "), command.env)
}

#[test]
fn others_adds_args_and_env_to_all_nodes_but_the_first() {
    let others =
        "[node.others]\nargs = [\"--of\", \"{first}\"]\nenv = { DATA = \"${brace}data}\" }\n\n[workload";
    let system = System::parse(&VALID.replacen("[workload", others, 1), "kv.toml").unwrap();
    let command = "kv --id 1 --join 10.0.0.1 10.0.0.2";
    assert_eq!(
        started(&system, 1),
        (
            command.to_owned(),
            BTreeMap::from([("DATA".to_owned(), "/d".to_owned())])
        )
    );
    let (command, env) = started(&system, 2);
    assert_eq!(command, "kv --id 2 --join 10.0.0.1 10.0.0.2 --of 10.0.0.1");
    assert_eq!(env["DATA"], "${data}");
}

#[test]
fn a_descriptor_may_name_its_nodes() {
    let named = |names: &str| VALID.replacen("\n\n", &format!("\nnodes = {names}\n\n"), 1);
    let system = System::parse(&named("[\"a\", \"b\"]"), "kv.toml").unwrap();
    assert_eq!(system.default_nodes(), ["a", "b"]);
    let refused = |names: &str, words: &str| {
        let named = named(names);
        assert_rejected(
            &named,
            "description =",
            "description =",
            &format!("3:9: nodes: {words}"),
        );
    };
    refused("[]", "0 names; a system has 1 to 99 nodes");
    refused("[\"a\", \"a\"]", "duplicate node name a");
    refused(
        "[\"a/b\"]",
        "\"a/b\": a node name must begin with a letter or digit and have at most 30 letters, digits, - and _",
    );
}

fn image(directory: &str, volume: &str) -> Image {
    Image {
        name: "x".to_owned(),
        pinned: "x".to_owned(),
        sha256: "1".to_owned(),
        root: "/images/x".into(),
        entrypoint: Vec::new(),
        command: Vec::new(),
        env: BTreeMap::new(),
        user: ImageUser {
            user: 1,
            group: 1,
            home: "/".to_owned(),
        },
        working_dir: directory.into(),
        volumes: vec![volume.to_owned()],
        stop_signal: None,
        health: None,
        ports: vec![1],
    }
}

#[test]
fn only_the_program_path_is_resolved_against_the_working_directory() {
    let text = "name = \"x\"\ndescription = \"x\"\n[node]\nimage = \"x\"\ncommand = [\"bin/x\", \"a/b\"]\n\
                first = { args = [\"c/d\"] }\nothers = { args = [\"e/f\"] }\n";
    let mut system = System::parse(text, "x.toml").unwrap();
    system.node.run_in(image("/app", "/data")).unwrap();
    assert_eq!(started(&system, 2).0, "/app/bin/x a/b e/f");
    let first = system.node.first_args(&NodeVariables {
        node: &NodeInfo::new("a", 1),
        ip: Ipv4Addr::LOCALHOST,
        data: "/d",
        harness: "h",
        dir: "/x",
        hosts: &[],
        joins: &BTreeMap::new(),
    });
    assert_eq!(first, ["c/d"]);
}

#[test]
fn nested_volumes_collapse_to_the_outermost() {
    let text = |volumes: &str| {
        format!(
            "name = \"x\"\ndescription = \"x\"\n[node]\nimage = \"x\"\ncommand = [\"{{data}}\"]\nvolumes = {volumes}\n"
        )
    };
    let run = |volumes: &str| {
        let mut system = System::parse(&text(volumes), "x.toml").unwrap();
        system.node.run_in(image("/", "/var/lib/db")).unwrap();
        let volumes = system.node.image.as_ref().unwrap().volumes.clone();
        (started(&system, 1).0, volumes)
    };
    assert_eq!(
        run("[\"/data\"]"),
        (
            "/data".to_owned(),
            vec!["/data".to_owned(), "/var/lib/db".to_owned()]
        )
    );
    assert_eq!(
        run("[\"/var/lib/db/data\"]"),
        ("/var/lib/db".to_owned(), vec!["/var/lib/db".to_owned()])
    );
    let error = System::parse(&text("[\"data\"]"), "x.toml")
        .unwrap_err()
        .to_string();
    assert!(error.contains("write its absolute path in the image"), "{error}");
}
