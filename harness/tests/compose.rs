//! `harness init --compose`: Compose files as people have them, with the descriptor and the remarks that result.
//!
//! Each `NAME.yml` in `compose/` has its descriptor and its remarks in `NAME.snap`. With
//! `INSTA_UPDATE=always`, the test writes that file; review it. A new case is a new `NAME.yml`.

#![expect(clippy::unwrap_used, reason = "a test may panic")]

use descriptor::System;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

const FILES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/compose");

fn init(folder: &Path, arguments: &[&str]) -> Output {
    let mut command = Command::new(env!("CARGO_BIN_EXE_harness"));
    command.arg("init").args(arguments).current_dir(folder);
    command.env_remove("ETCD_VERSION").env_remove("DB_PASSWORD");
    command.output().unwrap()
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8(bytes.to_vec()).unwrap()
}

/// Writes a Compose file into a new folder and converts it. Returns the exit code, stdout and stderr.
fn convert(yaml: &str, arguments: &[&str]) -> (Option<i32>, String, String) {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("compose.yml"), yaml).unwrap();
    let arguments = [&["--compose", "compose.yml", "--print"], arguments].concat();
    let output = init(folder.path(), &arguments);
    (output.status.code(), text(&output.stdout), text(&output.stderr))
}

#[test]
fn every_file_becomes_its_descriptor() {
    let files = fs::read_dir(FILES).unwrap().map(|entry| entry.unwrap().path());
    let files: Vec<PathBuf> = files
        .filter(|path| path.extension().is_some_and(|it| it == "yml"))
        .collect();
    assert!(files.len() >= 7, "{files:?}");
    for file in files {
        let name = file.file_stem().unwrap().to_str().unwrap();
        let output = init(
            Path::new(FILES),
            &["--compose", &format!("{name}.yml"), "--print", name],
        );
        assert_eq!(output.status.code(), Some(0), "{name}: {}", text(&output.stderr));
        let system = System::parse(&text(&output.stdout), name).unwrap();
        assert!(!system.nodes.0.is_empty(), "{name}");
        let found = format!(
            "{}\n=== stderr ===\n{}",
            text(&output.stdout),
            text(&output.stderr)
        );
        insta::with_settings!({ snapshot_path => FILES, prepend_module_to_snapshot => false, omit_expression => true }, {
            insta::assert_snapshot!(name, found);
        });
    }
}

#[test]
fn operations_are_written_in_the_requested_language() {
    let folder = tempfile::tempdir().unwrap();
    let file = |name: &str| format!("{FILES}/{name}.yml");
    for (name, language, words) in [
        ("redis-cluster", "resp", "[workload.register.read]\nport = 6379"),
        (
            "postgres",
            "sql",
            "url = \"postgres://shop:s3cret%2Fword@{ip}:5432/shop\"",
        ),
        (
            "cockroach",
            "sql",
            "url = \"postgres://root@{ip}:26257/defaultdb\"",
        ),
        ("etcd", "python", "client = [\"python3\", \"{dir}/client.py\"]"),
        ("own", "http", "url = \"http://{ip}:7000/register/{key}/read\""),
    ] {
        let output = init(
            folder.path(),
            &["--compose", &file(name), "--lang", language, name],
        );
        assert_eq!(output.status.code(), Some(0), "{name}: {}", text(&output.stderr));
        let descriptor = fs::read_to_string(folder.path().join(name).join("system.toml")).unwrap();
        let system = System::parse(&descriptor, name).unwrap();
        assert!(system.operations("register").unwrap().is_some(), "{descriptor}");
        assert!(descriptor.contains(words), "{descriptor}");
        assert_eq!(
            folder.path().join(name).join("client.py").exists(),
            language == "python"
        );
        assert!(text(&output.stdout).contains(&format!("harness doctor ./{name}/system.toml")));
    }
    // Existing files are not overwritten.
    let again = init(folder.path(), &["--compose", &file("etcd"), "etcd"]);
    assert_eq!(again.status.code(), Some(255));
    assert!(
        text(&again.stderr).contains("system.toml exists already"),
        "{}",
        text(&again.stderr)
    );
}

#[test]
fn a_file_without_a_system_to_test_is_refused() {
    let two = "services:\n  web:\n    image: nginx\n  db:\n    image: postgres\n";
    for (yaml, words) in [
        ("services: {}", "line 1: there are no services"),
        ("a: 1", "there is no `services`, so this is no Compose file"),
        (
            "services:\n  a:\n    command: x\n",
            "no service with an image, so there is nothing to test",
        ),
        (
            two,
            "any of these could be the nodes: web, or db; choose with --service web",
        ),
        (
            "services:\n  a:\n\timage: x\n",
            "line 3: a tab; YAML is indented with spaces",
        ),
        (
            "services:\n  a:\n    image: ${X:?name it}\n",
            "line 3: the variable X is not set: name it",
        ),
        (
            "services:\n  a.b:\n    image: x\n",
            "line 2: the service a.b becomes a node, but a node name must",
        ),
        (
            "services:\n  a: &a\n    image: x\n    command: x one\n  b:\n    <<: *a\n    command: x two\n",
            "line 4: the commands of a and b (line 7) differ by more than names, numbers and options",
        ),
        (
            "services:\n  a:\n    image: x\n    command: tail -f /dev/null\n",
            "no service has the program of a node; name the nodes with --service",
        ),
    ] {
        let (code, out, err) = convert(yaml, &[]);
        assert_eq!((code, out.as_str()), (Some(255), ""), "{yaml}");
        assert!(err.contains(words), "{err}");
    }
    let (code, out, err) = convert(two, &["--service", "db"]);
    assert_eq!(code, Some(0), "{err}");
    assert!(
        out.contains("nodes = [\"db\"]") && err.contains("compose.yml:2: web is not started"),
        "{out}{err}"
    );
    let (_, _, err) = convert(two, &["--service", "dp"]);
    assert!(err.contains("did you mean `db`?"), "{err}");
}

#[test]
fn values_that_no_descriptor_can_have_become_remarks() {
    let yaml = r#"
services:
  primary:
    image: x
    working_dir: /app/
    volumes: [/proc/x, /data/]
    ports: ["1-65535"]
"#;
    let (code, out, err) = convert(yaml, &[]);
    assert_eq!(code, Some(0), "{err}");
    assert!(
        out.contains("working_dir = \"/app\"\nvolumes = [\"/data\"]\n"),
        "{out}"
    );
    for words in [
        "compose.yml:3: a node with the name primary hides the target primary of faults",
        "compose.yml:6: a volume is left out: \"/proc/x\" cannot be used: a node has its own /proc",
        "compose.yml:7: the ports after the first 16 are left out",
    ] {
        assert!(err.contains(words), "{err}");
    }
}

#[test]
fn no_text_of_the_file_becomes_syntax() {
    let odd = r#"
services:
  db:
    image: "x\"\n[node.ready]\nurl = '"
    command: ["\e[31m", "'''", "\"\"\"", "a\nb\"\"\"", "\u009b1m", "{node}", "${HOME:+{settings.x}}", "\\", "\u202Ex"]
    environment: { "A\nB": "\e]0;x\a", "C D": "{base64({node})}" }
    "\e[31m": 1
"#;
    let (code, out, err) = convert(odd, &[]);
    assert_eq!(code, Some(0), "{err}");
    let is_unsafe = |c: char| c != '\n' && results::text::is_hidden(c);
    assert!(
        !out.contains(is_unsafe) && !err.contains(is_unsafe),
        "{out:?}{err:?}"
    );
    let table: toml::Table = out.parse().unwrap();
    let node = &table["node"];
    let words: Vec<&str> = node["command"]
        .as_array()
        .unwrap()
        .iter()
        .map(|word| word.as_str().unwrap())
        .collect();
    let expected = [
        "\u{1b}[31m",
        "'''",
        "\"\"\"",
        "a\nb\"\"\"",
        "\u{9b}1m",
        "{brace}node}",
        "{brace}settings.x}",
        "\\",
        "\u{202e}x",
    ];
    assert_eq!(words, expected);
    assert_eq!(node["image"].as_str(), Some("x\"\n[node.ready]\nurl = '"));
    assert_eq!(node["env"]["C D"].as_str(), Some("{brace}base64({brace}node})}"));
    assert!(node.get("ready").is_none(), "{out}");
}
