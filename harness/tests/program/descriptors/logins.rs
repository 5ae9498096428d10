//! `{env.NAME}` and `{file(PATH)}`: secrets reach the nodes and the clients, but no file or output of a run.
//! Read next: `tls` for real servers with TLS and logins.

use crate::place::{Place, err, isolated_nodes, out};
use std::fs;
use std::path::Path;
use std::process::Output;

/// Needs escaping in JSON, URLs and shells.
pub const PASSWORD: &str = "sesame+7/&{x} #1";

/// Runs the harness in the test's directory, with the password in `DB_PASSWORD`.
pub fn run(place: &Place, arguments: &str) -> Output {
    let mut command = place.command(&arguments.split_whitespace().collect::<Vec<_>>());
    let output = command
        .env("DB_PASSWORD", PASSWORD)
        .current_dir(place.directory.path())
        .output()
        .unwrap();
    let text = out(&output) + &err(&output);
    assert!(!text.contains("sesame"), "{text}");
    output
}

/// Checks that no file below the directory has the beginning of the password, which no escaping changes.
pub fn assert_no_password(directory: &Path) {
    for entry in fs::read_dir(directory).unwrap().map(Result::unwrap) {
        let kind = entry.file_type().unwrap();
        if kind.is_dir() {
            assert_no_password(&entry.path());
        } else if kind.is_file() {
            let found = memchr::memmem::find(&fs::read(entry.path()).unwrap(), b"sesame");
            assert_eq!(found, None, "{}", entry.path().display());
        }
    }
}

const SHORT_RUN: &str = "--nemesis none --node-count 1 --concurrency 1 --rate 20 --op-limit 20 --recovery-time 1 \
                         --evidence off";

/// A node that prints and stores its secrets, and operations that return them.
fn talkative_system(place: &Place) {
    place.write("password.txt", &format!("{PASSWORD}\n"));
    let descriptor = isolated_nodes("decrees");
    let descriptor = descriptor.split("[workload").next().unwrap().replace(
        r#"command = ["#,
        r#"env.PASSWORD = "{env.DB_PASSWORD}"
           login.password = "{file({dir}/password.txt)}"
           file = [{ path = "{data}/node.conf", text = "password {env.DB_PASSWORD} {dir}/password.txt" }]
           command = ["sh", "-c", 'echo "length ${#PASSWORD}: $PASSWORD" | tee copy >&2; exec "$@"', "{env.DB_PASSWORD}", "#,
    );
    let operations = r#"
[workload.register.write]
command = ["sh", "-c", 'echo "length ${#HARNESS_LOGIN_PASSWORD}: $HARNESS_LOGIN_PASSWORD" | tee /dev/stderr', "{key}"]
answers = [{ match = "never", outcome = "ok" }]
[workload.register.read]
command = ["sh", "-c", 'echo "$HARNESS_LOGIN_PASSWORD"', "{key}"]
answers = [{ match = "(.+)", outcome = "ok" }]
"#;
    place.write("system.toml", &(descriptor + operations));
}

#[test]
fn a_secret_that_spans_segments_is_in_neither_the_capture_nor_the_report() {
    let place = Place::new();
    // The proxies cut a stream into segments of at most 1,460 bytes.
    place.write("token.txt", &"sesame".repeat(300));
    let descriptor = isolated_nodes("decrees").replace("{value}}", r#"{value}, "by": "{file(token.txt)}"}"#);
    place.write("system.toml", &descriptor);
    let output = run(
        &place,
        "test system.toml --network proxy --nemesis none --steps off --node-count 2 --fail-fast --capture",
    );
    assert_eq!(output.status.code(), Some(1), "{}{}", out(&output), err(&output));
    assert!(
        place.read("report.html").contains("********"),
        "the requests are shown"
    );
    assert_no_password(&place.store());
}

#[test]
fn a_secret_is_in_no_file_or_output_and_a_replay_reads_it_again() {
    let place = Place::new();
    talkative_system(&place);
    let output = run(
        &place,
        &format!("test system.toml {SHORT_RUN} --keep-data --capture --log-stderr -vv"),
    );
    assert!(
        matches!(output.status.code(), Some(0 | 2)),
        "{}{}",
        out(&output),
        err(&output)
    );
    let printed = format!("length {}: ███", PASSWORD.len());
    assert!(place.read("nodes/n1/stderr.log").contains(&printed));
    assert!(place.read("clients/0.log").contains(&printed));
    assert!(place.read("nodes/n1/data/node.conf").starts_with("password ****"));
    assert!(
        place
            .read("history.jsonl")
            .contains("the response contains a secret")
    );
    assert!(place.read("options.json").contains("{env.DB_PASSWORD}"));

    fs::write(place.directory.path().join("password.txt"), "sesame").unwrap();
    run(&place, "replay latest --times 1");
    assert!(place.read("clients/0.log").contains("length 6: ███"));
    assert_no_password(&place.store());
}

#[test]
fn mistakes_in_secrets_and_certificates_are_refused_before_a_node_starts() {
    let place = Place::new();
    place.write("short.txt", "abc\n");
    for (settings, reason) in [
        (
            "login.password={env.NO_SUCH_VARIABLE}",
            "cannot read the secret {env.NO_SUCH_VARIABLE}",
        ),
        (
            "login.password={file(missing.txt)}",
            "cannot read the secret {file(missing.txt)}",
        ),
        ("login.password={file(short.txt)}", "must be one line of 4 to"),
        ("login.password=sesame", "write {env.NAME} or {file(PATH)}"),
        ("login.user=app", "add `password` or `token`"),
        ("tls.ca=missing.pem", "cannot read `ca`, missing.pem"),
        ("tls.ca=short.txt", "`ca` has no certificate"),
        ("tls.cert=short.txt", "needs both `cert` and `key`"),
        ("tls.verfy=false", "unknown field `verfy`"),
        ("tls.generate=true", "do not use the certificates"),
    ] {
        let output = run(&place, &format!("test --set {settings}"));
        assert_eq!(output.status.code(), Some(254), "{settings}: {}", err(&output));
        assert!(err(&output).contains(reason), "{settings}: {}", err(&output));
    }
    assert!(!place.store().exists());
}

#[test]
fn a_node_without_tls_ends_the_start_instead_of_getting_plain_text() {
    let place = Place::new();
    // The default readiness probe sends nothing, so the check of the workload's port has to find the error.
    let open_port = isolated_nodes("decrees").replace("url = \"http://{ip}:7000/health\"", "");
    for descriptor in [isolated_nodes("decrees"), open_port] {
        place.write(
            "system.toml",
            &descriptor.replace("[node.ready]", "[node.ready]\ntimeout_ms = 600000"),
        );
        let output = run(
            &place,
            &format!("test system.toml {SHORT_RUN} --set tls.verify=false"),
        );
        let text = out(&output) + &err(&output);
        assert_eq!(output.status.code(), Some(255), "{text}");
        assert!(text.contains("does not offer TLS"), "{text}");
    }
}
