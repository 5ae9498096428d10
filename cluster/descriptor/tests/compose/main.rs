//! Converts realistic Compose files.
//!
//! For each `files/NAME.yml`, the snapshot `NAME.snap` holds the descriptor and the remarks. With
//! `INSTA_UPDATE=always`, the test rewrites the snapshot; review the result. To add a case, add a `NAME.yml`.

#![expect(clippy::unwrap_used, reason = "a test may panic")]

mod references;
mod refusals;

use descriptor::compose::{ClientSections, Conversion, Protocol, Remarks};
use std::fs;
use std::path::{Path, PathBuf};

const FILES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/compose/files");

/// Returns the descriptor and the remarks, or the error.
fn convert_file(path: &Path, services: &[&str]) -> Result<(String, String), String> {
    let mut remarks = Remarks::default();
    let services: Vec<String> = services.iter().map(|name| (*name).to_owned()).collect();
    let clients = ClientSections {
        failover_ms: None,
        database: String::new(),
        workloads: String::new(),
    };
    let conversion = Conversion::read(path, &services, Path::new("db"), &mut remarks);
    let text = conversion.and_then(|conversion| conversion.descriptor("db", &clients));
    let relative = |text: String| text.replace(path.parent().unwrap().to_str().unwrap(), ".");
    let text = text.map_err(|error| relative(format!("{error:#}")))?;
    Ok((text, relative(remarks.text(Path::new(path.file_name().unwrap())))))
}

fn convert(yaml: &str, services: &[&str]) -> Result<(String, String), String> {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("compose.yml");
    fs::write(&path, yaml).unwrap();
    convert_file(&path, services)
}

fn fixture(name: &str) -> PathBuf {
    Path::new(FILES).join(format!("{name}.yml"))
}

#[test]
fn fixtures_match_their_descriptor_snapshots() {
    let files = fs::read_dir(FILES).unwrap().map(|entry| entry.unwrap().path());
    let files: Vec<PathBuf> = files
        .filter(|path| path.extension().is_some_and(|it| it == "yml"))
        .collect();
    assert!(files.len() >= 15, "{files:?}");
    for file in files {
        let name = file.file_stem().unwrap().to_str().unwrap();
        let (text, remarks) = convert_file(&file, &[]).unwrap_or_else(|error| panic!("{name}: {error}"));
        insta::with_settings!({ snapshot_path => FILES, prepend_module_to_snapshot => false, omit_expression => true }, {
            insta::assert_snapshot!(name, format!("{text}=== remarks ===\n{remarks}"));
        });
    }
}

#[test]
fn clients_get_the_port_and_protocol_of_the_serving_nodes() {
    let read =
        |name| Conversion::read(&fixture(name), &[], Path::new("db"), &mut Remarks::default()).unwrap();
    for (name, image, port, protocol) in [
        ("etcd", "etcd", Some("2379"), None),
        ("own", "mydb", Some("7000"), None),
        ("own-ports", "db", Some("{port}"), Some(Protocol::Resp)),
        ("redis-sentinel", "redis", Some("6379"), Some(Protocol::Resp)),
        ("tikv", "tidb", Some("4000"), Some(Protocol::MySql)),
        ("two-images", "store", None, None),
    ] {
        let conversion = read(name);
        assert_eq!(conversion.image_name(), image);
        assert_eq!(conversion.client_port().as_deref(), port, "{name}");
        assert_eq!(
            conversion.guess_protocol().map(|guess| guess.protocol),
            protocol,
            "{name}"
        );
    }
    for (name, url) in [
        ("postgres", "postgres://shop:s3cret%2Fword@{ip}:5432/shop"),
        ("cockroach", "postgres://root@{ip}:26257/defaultdb"),
        ("patroni", "postgres://postgres:secret@{ip}:5432/postgres"),
    ] {
        let conversion = read(name);
        assert_eq!(
            conversion.database_url(&conversion.guess_protocol().unwrap()),
            format!("{url:?}")
        );
    }
}

#[test]
fn selected_services_must_include_their_dependencies() {
    let file = fixture("two-images");
    let error = convert_file(&file, &["meta1"]).unwrap_err();
    assert!(
        error.ends_with("use --service meta1 --service meta2 --service meta3"),
        "{error}"
    );
    let (text, remarks) = convert_file(&file, &["meta1", "meta2", "meta3"]).unwrap();
    assert!(
        text.contains("nodes = [\"meta1\", \"meta2\", \"meta3\"]") && !text.contains("[role"),
        "{text}"
    );
    assert!(
        remarks.contains("two-images.yml:6: store1 is not started"),
        "{remarks}"
    );
    let error = convert_file(&file, &["meta11"]).unwrap_err();
    assert!(error.contains("did you mean `meta1`?"), "{error}");
}

#[test]
fn harmless_differences_become_remarks() {
    let yaml = r#"
services:
  primary:
    image: x
    working_dir: /app/
    volumes: ["/etc/localtime:/etc/localtime:ro", /data/]
    ports: ["1-65535"]
"#;
    let (text, remarks) = convert(yaml, &[]).unwrap();
    assert!(
        text.contains("working_dir = \"/app\"\nvolumes = [\"/data\"]\n"),
        "{text}"
    );
    for words in [
        "compose.yml:3: a node with the name primary hides the target primary of faults",
        "compose.yml:6: the mount of /etc/localtime is left out",
        "compose.yml:7: the ports after the first 16 are left out",
    ] {
        assert!(remarks.contains(words), "{remarks}");
    }
}

#[test]
fn mysql_servers_outside_a_galera_cluster_get_a_remark() {
    for (option, has_remark) in [("--log-bin", true), ("--wsrep-on=ON", false)] {
        let server = format!("{{ image: 'mariadb:11.4', command: {option} }}");
        let (_, remarks) = convert(&format!("services:\n  db1: {server}\n  db2: {server}\n"), &[]).unwrap();
        assert_eq!(
            remarks.contains("assume a Galera cluster"),
            has_remark,
            "{remarks}"
        );
    }
}

#[test]
fn data_of_earlier_runs_is_left_out_and_configuration_is_kept() {
    let directory = tempfile::tempdir().unwrap();
    let path = |name: &str| directory.path().join(name);
    fs::create_dir(path("db")).unwrap();
    fs::write(path("db/state.json"), "{}").unwrap();
    fs::write(path("db/db.conf"), "port 7000").unwrap();
    // This is version 1 of the format.
    fs::write(path("compose.yml"), "db: { image: x, volumes: ['./db:/data'] }").unwrap();
    let (text, remarks) = convert_file(&path("compose.yml"), &[]).unwrap();
    assert!(
        text.contains("volumes = [\"/data\"]\nports = [7000]") && text.contains("/data/db.conf"),
        "{text}"
    );
    assert!(
        !text.contains("state.json") && remarks.contains("the data in ./db is left out"),
        "{text}{remarks}"
    );
    fs::write(
        path("compose.yml"),
        "db: { image: x, command: -f /data/state.json, volumes: ['./db:/data'] }",
    )
    .unwrap();
    let error = convert_file(&path("compose.yml"), &[]).unwrap_err();
    assert!(
        error.contains("/data/state.json is in a data directory"),
        "{error}"
    );
}

#[test]
fn host_ports_and_static_addresses_become_node_addresses() {
    let yaml = r#"
services:
  db1:
    image: x
    command: --listen 172.20.0.2:80 --peer host.docker.internal:8002 --admin localhost:8001
    ports: ["8001:80"]
    networks: { a: { ipv4_address: 172.20.0.2 } }
  db2:
    image: x
    command: --peer 172.20.0.2:80 --advertise localhost:8002
    ports: ["8002:80"]
"#;
    let (text, _) = convert(yaml, &[]).unwrap();
    for command in [
        r#"["--listen", "{ip}:80", "--peer", "db2:80", "--admin", "localhost:8001"]"#,
        r#"["--peer", "db1:80", "--advertise", "{ip}:80"]"#,
    ] {
        assert!(text.contains(command), "{text}");
    }
}

#[test]
fn compose_text_cannot_inject_toml_or_variables() {
    let odd = r#"
services:
  db:
    image: "x\"\n[node.ready]\nurl = '"
    command: ["\e[31m", "'''", "\"\"\"", "a\nb\"\"\"", "\u009b1m", "{node}", "{settings.x}", "{role.db}", "\\", "\u202Ex"]
    environment: { "A\nB": "\e]0;x\a", "C D": "{base64({node})}" }
    user: "{settings.x}"
  "\e[31m-exporter": { image: x }
"#;
    let (out, err) = convert(odd, &[]).unwrap();
    let is_unsafe = |c: char| c != '\n' && history::text::is_hidden(c);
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
        "{brace}role.db}",
        "\\",
        "\u{202e}x",
    ];
    assert_eq!(words, expected);
    assert_eq!(node["image"].as_str(), Some("x\"\n[node.ready]\nurl = '"));
    assert_eq!(node["env"]["C D"].as_str(), Some("{brace}base64({brace}node})}"));
    assert_eq!(node["user"].as_str(), Some("{settings.x}"));
    assert!(node.get("ready").is_none(), "{out}");
}

#[test]
fn a_closing_bracket_below_its_key_and_a_lone_dollar_sign_are_accepted() {
    let yaml = r#"
services:
  db1:
    image: example/db:1
    ports: ["7000"]
    command: [
      "sh", "-c",
      "exec db-server --name $(hostname)"
    ]
"#;
    let (text, _) = convert(yaml, &[]).unwrap();
    assert!(text.contains("exec db-server --name $(hostname)"), "{text}");
}

#[test]
fn a_server_whose_program_is_named_like_a_client_becomes_a_node() {
    let service = |name: &str, more: &str| {
        format!("  {name}: {{ image: 'example/db:1', command: dbctl run --foreground, {more} }}\n")
    };
    let with_port = |name| service(name, "expose: [7000]");
    let init = "  init: { image: 'example/db:1', command: dbctl init }\n";
    for (services, requested, nodes) in [
        (with_port("db1") + &with_port("db2"), &["db1", "db2"][..], 2),
        (with_port("db1") + &with_port("db2"), &[], 2),
        (with_port("db1") + &with_port("db2") + init, &[], 2),
        (with_port("db") + init, &["db", "init"], 1),
        (with_port("db"), &[], 1),
        (service("left", "") + &service("right", ""), &["left", "right"], 2),
    ] {
        let converted = convert(&format!("services:\n{services}"), requested);
        let (text, _) = converted.unwrap_or_else(|error| panic!("{services}: {error}"));
        let lists = text.lines().filter(|line| line.starts_with("nodes = ["));
        let count: usize = lists.map(|list| list.split(',').count()).sum();
        assert_eq!(count, nodes, "{text}");
        assert_eq!(text.contains("setup = "), services.contains("init"), "{text}");
    }
}
