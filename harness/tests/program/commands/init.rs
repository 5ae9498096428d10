//! `harness init`: jobs for CI servers, and descriptors of new systems.

use crate::place::{Place, ROOT, err, out};
use saphyr::{LoadableYamlNode, Yaml};
use std::fs;
use test_support::{NAMESPACES, PYTHON, require};

fn field<'a>(yaml: &'a Yaml<'a>, path: &[&str]) -> &'a Yaml<'a> {
    path.iter().fold(yaml, |yaml, name| {
        yaml.as_mapping_get(name)
            .unwrap_or_else(|| panic!("there is no {name} of {path:?}"))
    })
}

#[test]
fn the_job_for_github_always_keeps_the_runs_and_has_a_nightly_campaign() {
    let place = Place::new();
    let directory = place.directory.path().to_str().unwrap().to_owned();
    let odd = r#"test ./db.toml --name "a: b" # not a comment"#;
    let output = place.run(&["init", "--ci", "github", &directory, "--run", odd]);
    assert_eq!(output.status.code(), Some(0), "{}", err(&output));
    let path = place.directory.path().join(".github/workflows/harness.yml");
    assert!(out(&output).starts_with(path.to_str().unwrap()));
    let text = fs::read_to_string(&path).unwrap();
    let documents = Yaml::load_from_str(&text).unwrap();
    let steps = field(&documents[0], &["jobs", "harness", "steps"])
        .as_sequence()
        .unwrap();
    let says = |name: &str, value: &str| {
        let step = steps
            .iter()
            .find(|it| it.as_mapping_get(name).and_then(Yaml::as_str) == Some(value));
        step.unwrap_or_else(|| panic!("no step has {name}: {value}"))
    };
    says("run", &format!("harness {odd}"));
    let upload = says("name", "Upload the reports");
    assert_eq!(field(upload, &["if"]).as_str(), Some("always()"));
    assert!(
        field(upload, &["uses"])
            .as_str()
            .unwrap()
            .starts_with("actions/upload-artifact@")
    );
    assert_eq!(
        field(upload, &["with", "path"]).as_str().unwrap().lines().next(),
        Some("${{ env.HARNESS_STORE }}")
    );
    assert!(!field(&documents[0], &["on", "schedule"]).is_null());
    // This directory is not a clone of the harness, so the user has to name its repository.
    let install = field(&documents[0], &["env", "INSTALL_HARNESS"])
        .as_str()
        .unwrap();
    assert!(
        install.starts_with("cargo install --locked --git REPOSITORY_URL --rev "),
        "{install}"
    );
    assert_eq!(
        install.contains("REVISION"),
        out(&output).contains("REVISION in the job")
    );
    assert!(
        !text.contains("hashFiles"),
        "an edit of the job must not discard the cache"
    );
    // GitHub finds a cache only under the same paths.
    let cached = |step| field(says("name", step), &["with", "path"]).as_str().unwrap();
    assert_eq!(cached("Restore the harness"), cached("Save the harness"));
    assert!(
        out(&output).contains("Replace REPOSITORY_URL"),
        "{}",
        out(&output)
    );
    // Pull requests from forks get neither.
    assert!(!text.contains("vars.") && !text.contains("secrets."), "{text}");
    // Existing files are not overwritten.
    fs::write(&path, "mine").unwrap();
    let again = place.run(&["init", "--ci", "github", &directory]);
    assert_eq!(again.status.code(), Some(255));
    assert!(
        err(&again).contains("exists already; use --print to add the job by hand"),
        "{}",
        err(&again)
    );
    assert_eq!(fs::read_to_string(&path).unwrap(), "mine");
}

#[test]
#[ignore = "needs Bash, find, tar"]
fn the_job_for_github_packs_the_files_whose_names_an_upload_refuses() {
    let place = Place::new();
    let text = out(&place.run(&["init", "--ci", "github", "--print"]));
    let documents = Yaml::load_from_str(&text).unwrap();
    let steps = field(&documents[0], &["jobs", "harness", "steps"])
        .as_sequence()
        .unwrap();
    let pack = &steps[steps.len() - 2];
    assert_eq!(field(pack, &["if"]).as_str(), Some("always()"));
    let script = place.write("pack.sh", field(pack, &["run"]).as_str().unwrap());
    let store = place.directory.path().join("my runs");
    let run = |command: &str| {
        let output = place
            .shell(command)
            .env("HARNESS_STORE", &store)
            .output()
            .unwrap();
        assert!(output.status.success(), "{}", err(&output));
    };
    // A job may fail before it has a store.
    run(&format!("bash -e {script}"));
    let refused = ["10.0.0.1:7000.json", "n1:7000/log", "two\nlines", "a\\n?"].map(|name| store.join(name));
    let report = store.join("report.html");
    fs::create_dir_all(store.join("n1:7000")).unwrap();
    for file in refused.iter().chain([&report]) {
        fs::write(file, "data").unwrap();
    }
    run(&format!("bash -e {script}"));
    assert!(report.exists() && !refused.iter().any(|file| file.exists()));
    run(r#"cd "$HARNESS_STORE" && tar -xf special-names.tar"#);
    assert!(refused.iter().all(|file| file.exists()));
}

#[test]
fn the_job_for_gitlab_always_keeps_the_run_and_reports_junit() {
    let place = Place::new();
    let output = place.run(&["init", "--ci", "gitlab", "--print", ROOT]);
    assert_eq!(output.status.code(), Some(0), "{}", err(&output));
    let text = out(&output);
    let documents = Yaml::load_from_str(&text).unwrap();
    let install = field(&documents[0], &[".harness", "before_script"]);
    assert_eq!(
        install.as_sequence().unwrap()[1].as_str(),
        Some("cargo install --locked --path harness")
    );
    let artifacts = field(&documents[0], &[".harness", "artifacts"]);
    assert_eq!(field(artifacts, &["when"]).as_str(), Some("always"));
    assert_eq!(
        field(artifacts, &["paths"]).as_sequence().unwrap()[0].as_str(),
        Some("$HARNESS_STORE/")
    );
    let junit = field(artifacts, &["reports", "junit"]).as_sequence().unwrap()[0]
        .as_str()
        .unwrap();
    for (job, command) in [("harness", "test"), ("harness-nightly", "campaign")] {
        assert_eq!(field(&documents[0], &[job, "extends"]).as_str(), Some(".harness"));
        let script = field(&documents[0], &[job, "script"]).as_sequence().unwrap();
        let beginning = format!("harness {command} --junit {junit} ");
        assert!(
            script.last().unwrap().as_str().unwrap().starts_with(&beginning),
            "{script:?}"
        );
        assert_eq!(
            script[0].as_str().unwrap().contains("--schedule regressions"),
            command == "test"
        );
    }
}

#[test]
fn a_job_uploads_the_store_of_its_command() {
    let place = Place::new();
    for (run, store) in [
        ("test", "store"),
        ("test --store 'my runs' --test-count 3", "my runs"),
        ("campaign --time 1h --store=runs", "runs"),
        // This option belongs to the nodes.
        ("test --maelstrom ./node -- --store data", "store"),
    ] {
        for (server, variable) in [
            ("github", &["env", "HARNESS_STORE"][..]),
            ("gitlab", &[".harness", "variables", "HARNESS_STORE"]),
        ] {
            let text = out(&place.run(&["init", "--ci", server, "--print", "--run", run]));
            let documents = Yaml::load_from_str(&text).unwrap();
            assert_eq!(field(&documents[0], variable).as_str(), Some(store), "{text}");
        }
    }
}

#[test]
fn a_new_descriptor_is_valid_or_not_written() {
    let place = Place::new();
    let directory = place.directory.path().join("mydb").display().to_string();
    let start = "/usr/bin/mydb --listen {ip}:7000 --dir {data}";
    let init = |start: &str, ready: &str| {
        let arguments = [
            "init", "--lang", "sh", &directory, "--start", start, "--ready", ready,
        ];
        place.run(&[&arguments[..], &["--clients-do", "queue"]].concat())
    };
    let wrong = init("mydb {prot}", "http://{ip}:7000/up");
    assert_eq!(wrong.status.code(), Some(255));
    assert!(err(&wrong).contains("prot"), "{}", err(&wrong));
    assert!(!place.directory.path().join("mydb/system.toml").exists());
    let right = init(start, "http://{ip}:7000/up");
    assert_eq!(right.status.code(), Some(0), "{}", err(&right));
    assert!(
        out(&right).contains("enqueue") && out(&right).contains("harness doctor"),
        "{}",
        out(&right)
    );
    let text = fs::read_to_string(place.directory.path().join("mydb/system.toml")).unwrap();
    for line in [
        r#"name = "mydb""#,
        r#"command = ["/usr/bin/mydb", "--listen", "{ip}:7000", "--dir", "{data}"]"#,
        "ports = [7000]",
        r#"url = "http://{ip}:7000/up""#,
        "[workload.queue]",
    ] {
        assert!(text.lines().any(|it| it == line), "{line}\n{text}");
    }
    assert!(!place.directory.path().join("mydb/server.py").exists());
    let alone = place.run(&["init", "--lang", "sql", "--start", "mydb", "--no-check"]);
    assert!(
        !alone.status.success() && err(&alone).contains("--ready"),
        "{}",
        err(&alone)
    );
}

#[test]
fn a_descriptor_has_the_ports_of_its_arguments_and_declares_json() {
    for (language, line) in [
        (
            "http",
            "headers = { content-type = \"application/json\" }\nbody = ",
        ),
        ("python", r#"client = ["python3", "{dir}/client.py", "{port}"]"#),
    ] {
        let place = Place::new();
        let directory = place.directory.path().to_str().unwrap();
        let start = "db {index} --peers 127.0.0.1:8001,127.0.0.1:8002,127.0.0.1:8003";
        let output = place.run(&[
            "init",
            directory,
            "--lang",
            language,
            "--start",
            start,
            "--port",
            "525{index}",
        ]);
        assert_eq!(output.status.code(), Some(0), "{}", err(&output));
        let text = fs::read_to_string(place.directory.path().join("system.toml")).unwrap();
        let ports = r#"ports = ["525{index}", "800{index}"]"#;
        for line in [line, ports, "\nlocalhost = true\n", "\nnodes = 3\n"] {
            assert!(text.contains(line), "{line}: {text}");
        }
    }
}

#[test]
fn the_files_of_a_project_do_not_stop_init() {
    for (language, own, command) in [("python", "client.py", "client.py"), ("go", "client", "client")] {
        let place = Place::new();
        let own = place.write(own, "mine");
        let directory = place.directory.path();
        let output = place.run(&[
            "init",
            directory.to_str().unwrap(),
            "--lang",
            language,
            "--start",
            "sh -c 'echo {index} | db'",
        ]);
        assert_eq!(output.status.code(), Some(0), "{}", err(&output));
        assert_eq!(fs::read_to_string(own).unwrap(), "mine");
        assert_eq!(
            fs::read_dir(directory.join("harness-programs")).unwrap().count(),
            1
        );
        let text = fs::read_to_string(directory.join("system.toml")).unwrap();
        assert!(
            text.contains(&format!("{{dir}}/harness-programs/{command}")),
            "{text}"
        );
        assert!(
            text.contains(r#"command = ["sh", "-c", "echo {index} | db"]"#),
            "{text}"
        );
    }
}

#[test]
fn a_list_of_the_nodes_has_a_default() {
    let place = Place::new();
    let directory = place.directory.path().join("mydb").display().to_string();
    let arguments = [
        "init",
        "--lang",
        "http",
        &directory,
        "--start",
        "mydb --join {peers}",
    ];
    let output = place.run(&[&arguments[..], &["--ready", "http://{ip}:7000/up"]].concat());
    assert_eq!(output.status.code(), Some(0), "{}", err(&output));
    let text = fs::read_to_string(place.directory.path().join("mydb/system.toml")).unwrap();
    assert!(text.contains("[node.peers]\neach = \"{ip}:7000\"\n"), "{text}");
}

#[test]
fn operations_use_the_port_template_of_the_ready_url() {
    let place = Place::new();
    let directory = place.directory.path().join("mydb").display().to_string();
    let options = "--lang http --clients-do decree --no-check --start mydb --ready http://{ip}:500{index}/up";
    place.expect(0, &format!("init {directory} {options}"));
    let text = fs::read_to_string(place.directory.path().join("mydb/system.toml")).unwrap();
    assert!(
        text.contains("ports = [\"500{index}\"]") && !text.contains(":80/"),
        "{text}"
    );
}

#[test]
fn a_text_interface_needs_no_ready_url() {
    let place = Place::new();
    for (language, request) in [
        ("text", "send = "),
        ("command", "command = [\"./client"),
        ("terminal", "stdin = "),
    ] {
        let directory = place.directory.path().join(language);
        let options = "--clients-do decree --no-check --start mydb --port 500{index}";
        place.expect(
            0,
            &format!("init {} --lang {language} {options}", directory.display()),
        );
        let text = fs::read_to_string(directory.join("system.toml")).unwrap();
        assert!(
            text.contains("ports = [\"500{index}\"]") && text.contains(request),
            "{text}"
        );
    }
}

#[test]
fn an_unknown_ci_server_and_a_missing_directory_are_refused() {
    let place = Place::new();
    let unknown = place.run(&["init", "--ci", "gitub"]);
    assert_eq!(unknown.status.code(), Some(254));
    assert!(err(&unknown).contains("github"), "{}", err(&unknown));
    let nothing = place.run(&["init"]);
    assert_eq!(nothing.status.code(), Some(254));
    assert!(
        err(&nothing).contains("--lang python, go, shell, rust or java"),
        "{}",
        err(&nothing)
    );
    let nowhere = place.run(&["init", "--ci", "github", "/no/such/directory"]);
    assert_eq!(nowhere.status.code(), Some(255));
    assert!(err(&nowhere).contains("the directory /no/such/directory does not exist"));
}

#[test]
fn a_descriptor_without_a_program_has_the_functions_of_its_protocol() {
    let place = Place::new();
    let listing = out(&place.run(&["list", "workloads", "--format", "json"]));
    let rows: Vec<serde_json::Value> = serde_json::from_str(&listing).unwrap();
    // These use the functions of other workloads.
    let names = rows.iter().map(|row| row["name"].as_str().unwrap());
    let workloads = names.filter(|name| !name.ends_with("jobs") && *name != "long-fork");
    // The workloads that each protocol supports; HTTP supports all.
    let of_redis = ["register", "set", "append", "queue", "counter"];
    let in_sql = ["register", "cas-register", "multi-key", "txn", "set"];
    for workload in workloads {
        for (language, ready, known) in [
            ("http", "http://{ip}:7000/up", &[workload][..]),
            ("resp", "resp://{ip}:7000", &of_redis[..]),
            ("sql", "postgres://me@{ip}:7000/db", &in_sql[..]),
            ("sql", "mysql://me@{ip}:7000/db", &in_sql[..]),
        ] {
            let scheme = ready.split(':').next().unwrap();
            let directory = place.directory.path().join(scheme).join(workload);
            let shown = directory.to_str().unwrap();
            let arguments = [
                "init",
                "--lang",
                language,
                shown,
                "--start",
                "mydb {ip}",
                "--ready",
                ready,
            ];
            let output = place.run(&[&arguments[..], &["--clients-do", workload]].concat());
            if !known.contains(&workload) {
                assert_eq!(output.status.code(), Some(255), "{workload}");
                let words = format!("only for {}", known.join(", "));
                assert!(err(&output).contains(&words), "{}", err(&output));
                continue;
            }
            assert_eq!(output.status.code(), Some(0), "{workload}: {}", err(&output));
            let text = fs::read_to_string(directory.join("system.toml")).unwrap();
            assert!(text.contains(&format!("[workload.{workload}.")), "{text}");
            let has_level = text.contains("[workload.txn]\nisolation = \"serializable\"\n");
            assert_eq!(has_level, language == "sql" && workload == "txn", "{text}");
            assert!(text.contains("7000") && !text.contains("client ="), "{text}");
        }
    }
    let directory = place.directory.path().join("portless");
    let shown = directory.to_str().unwrap();
    let portless = place.run(&[
        "init",
        "--lang",
        "resp",
        shown,
        "--start",
        "mydb",
        "--ready",
        "resp://{ip}",
    ]);
    assert_eq!(portless.status.code(), Some(255));
    assert!(err(&portless).contains("has no port"), "{}", err(&portless));
}

#[test]
#[ignore = "needs namespaces, Python"]
fn a_new_descriptor_is_checked_at_once_if_its_program_exists() {
    require(&[NAMESPACES, PYTHON]);
    let place = Place::new();
    let directory = |name: &str| place.directory.path().join(name).display().to_string();
    let example = place.run(&["init", "--lang", "http", &directory("example")]);
    assert_eq!(
        example.status.code(),
        Some(0),
        "{}{}",
        out(&example),
        err(&example)
    );
    let text = out(&example);
    assert!(
        text.contains("Checking the descriptor: harness doctor "),
        "{text}"
    );
    assert!(text.trim_end().ends_with("checks passed."), "{text}");
    // The node exits at once. The files remain, and the error is reported.
    let start = |program: &str| {
        let arguments = ["--start", program, "--ready", "resp://{ip}:7000"];
        place.run(&[&["init", "--lang", "resp", &directory(program)][..], &arguments].concat())
    };
    let wrong = start("false");
    assert_eq!(wrong.status.code(), Some(255), "{}{}", out(&wrong), err(&wrong));
    assert!(
        out(&wrong).contains("is ready: ended with exit status 1"),
        "{}",
        out(&wrong)
    );
    assert!(place.directory.path().join("false/system.toml").is_file());
    // A program that does not exist yet is not an error.
    let later = start("no-such-program-yet");
    assert_eq!(later.status.code(), Some(0), "{}{}", out(&later), err(&later));
    let words = "Not checked yet: the program of the nodes, no-such-program-yet, does not exist";
    assert!(out(&later).contains(words), "{}", out(&later));
    let files_only = place.run(&["init", "--lang", "http", &directory("files"), "--no-check"]);
    assert_eq!(files_only.status.code(), Some(0), "{}", err(&files_only));
    assert!(
        !out(&files_only).contains("Checking the descriptor"),
        "{}",
        out(&files_only)
    );
}
