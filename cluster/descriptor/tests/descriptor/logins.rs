//! `[node.login]`, `[when.*]` and secrets.

use descriptor::{NodeInfo, Settings, System};

const BASE: &str = r#"
name = "a"
description = "a"
[node]
command = ["db"]
ports = [7000]
file = [{ path = "{data}/conf", text = "base" }]
[when.login]
login.user = "root"
file = [{ path = "{data}/conf", text = "user {login.user} {login.password}\n" }]
"#;

fn parse(more: &str, settings: &[&str]) -> System {
    let settings = Settings::parse(&Vec::from_iter(settings.iter().map(|it| it.to_string()))).unwrap();
    System::parse_with(&format!("{BASE}{more}"), "a.toml", &settings).unwrap()
}

#[test]
fn when_applies_only_with_its_table_and_supplies_defaults() {
    let text = |settings| parse("", settings).node.file_templates().remove(0).1;
    assert_eq!(text(&[]), "base");
    assert_eq!(text(&["login.password={env.A}"]), "user root {env.A}\nbase");
    assert_eq!(
        text(&["login.password={env.A}", "login.user=app"]),
        "user app {env.A}\nbase"
    );
}

#[test]
fn http_logins_are_basic_or_bearer_and_escape_their_secrets() {
    let directory = tempfile::tempdir().unwrap();
    std::fs::write(directory.path().join("password"), "a\"b&c\n").unwrap();
    let login = |keys: &str| {
        let mut system = parse(
            &format!("[node.login]\npassword = '{{file({{dir}}/password)}}'\n{keys}"),
            &[],
        );
        system.dir = directory.path().display().to_string();
        system.load_secrets().unwrap();
        system
            .node
            .login
            .unwrap()
            .login(&NodeInfo::new("n1", 1), "10.0.0.1")
    };
    // The output of `printf 'root:a"b&c' | base64`.
    assert_eq!(login("").headers[0].1, "Basic cm9vdDphImImYw==");
    assert_eq!(protocols::secret::mask("Basic cm9vdDphImImYw=="), "Basic ███");
    assert_eq!(login("token = 't0ken'").headers[0].1, "Bearer t0ken");
    let body = |keys: &str| {
        let request = format!("[node.login.request]\nurl = 'http://{{ip}}/'\ntoken = ''\n{keys}");
        login(&request).request.unwrap().request.body.unwrap()
    };
    assert_eq!(body(r#"body = '{"p": "{password}"}'"#), r#"{"p": "a\"b&c"}"#);
    let form = "headers.content-type = 'application/x-www-form-urlencoded'\nbody = 'p={password}'";
    assert_eq!(body(form), "p=a%22b%26c");
}
