//! The further hints of `doctor`. Each case takes two complete runs of it.

use super::super::{doctor, forwarding};
use super::{Advice, STEPPED, USUAL, advice, write};
use crate::place::{Place, ROOT, out, two_at_a_time};
use test_support::{GRPC, NAMESPACES, POSTGRES, PYTHON, REDIS, require};

const READY: &str = "ready.log = 'ready'";
const READY_URL: &str = "ready.url = 'http://{ip}:{port}/ready'";
const TO_TOP: &[(&str, &str)] = &[("[node]", "$1\n[node]")];
const TO_VALUE: &[(&str, &str)] = &[("value = '/value'", "$1")];
const NOT_FOUND_RULE: &str = "{ status = 404, outcome = 'ok', empty = true }, ";

fn text(habit: &str) -> String {
    forwarding("{first}", habit)
}

/// The nodes with this habit, and other requests.
fn with_requests(habit: &str, requests: &str) -> String {
    text(habit).split("[workload").next().unwrap().to_owned() + requests
}

fn http(habit: &str) -> String {
    let requests = "[workload.register.write]
method = 'PUT'
url = 'http://{ip}:{port}/keys/{key}'
body = '{value}'
answers = [{ status = 200, outcome = 'ok' }]
[workload.register.read]
method = 'GET'
url = 'http://{ip}:{port}/keys/{key}'
answers = [{ status = 404, outcome = 'ok', empty = true }, { status = 200, outcome = 'ok', value = '/value' }]
";
    with_requests(habit, requests)
}

fn assert_all_keep_search<const N: usize>(cases: [(String, Advice<'_>); N]) {
    two_at_a_time(cases, |(descriptor, advice)| {
        advice.assert_keeps_search(&descriptor, USUAL);
    });
}

#[test]
#[ignore = "needs namespaces, Python"]
#[rustfmt::skip]
fn soak_the_hints_for_a_start_work() {
    require(&[NAMESPACES, PYTHON]);
    let probed = |habit| text(habit).replace(READY, &format!("{READY_URL}\nready.timeout_ms = 5000"));
    assert_all_keep_search([
        (text("counts-from-0"), advice(r"write (\{index0\}) in `command`", &[("'{index}'", "'$1'")])),
        (text("not-root"), advice(r"set `user` in \[node\]", &[("[node]", "[node]\nuser = 'nobody'")])),
        (
            text("slow-start").replace(READY, "ready.timeout_ms = 1000"),
            advice(r"raise `timeout_ms` in \[node.ready\]", &[("= 1000", "= 20000")]),
        ),
        (
            text("").replace(READY, "ready.timeout_ms = 5000").replace("'500{index}'", "'400{index}'"),
            advice(r"listens on port (\d+)1 .*correct `ports`", &[("'400{index}'", "'$1{index}'")]),
        ),
        (
            probed("").replace("{port}/ready", "4000/ready"),
            advice(r"listens at \S+:(\d+)1,.* correct the port in \[node.ready\]", &[(":4000", ":$1{index}")]),
        ),
        (probed("no-probe"), advice("`status`, which lists", &[("[node]", "[node]\nready.status = 404")])),
        (probed("slow-probe"), advice("`try_timeout_ms` limits", &[("[node]", "[node]\nready.try_timeout_ms = 3000")])),
        (
            text("").replace("['python3',", r#"['sh', '-c', 'sleep 2; exec "$@"', 'sh', 'python3',"#),
            advice(r"the launcher of n1 .* into `command`: (\S+) -S", &[(r#"'sh', '-c', 'sleep 2; exec "$@"', 'sh', 'python3'"#, "'$1'")]),
        ),
    ]);
}

#[test]
#[ignore = "needs namespaces, Python"]
#[rustfmt::skip]
fn soak_the_hints_for_a_request_work() {
    require(&[NAMESPACES, PYTHON]);
    assert_all_keep_search([
        (
            forwarding("localhost", "loopback"),
            advice(r"\[node\]\s+localhost = true\s+(ports = \[.*\])", &[("ports = ['500{index}']", "localhost = true\n$1")]),
        ),
        (
            http("").replace("{port}", "4000"),
            advice(r"listens at \S+:(\d+)1,.* correct the port in the `url`", &[(":4000", ":$1{index}")]),
        ),
        (
            text("").replace("\nsend =", "\ntransport = 'udp'\nsend ="),
            advice("remove `transport`", &[("transport = 'udp'\n", "")]),
        ),
        (http("").replace("'PUT'", "'PATCH'"), advice("does not support this `method`", &[("'PATCH'", "'PUT'")])),
    ]);
    advice("--client-timeout sets the limit", &[("100ms", "3s")])
        .assert_keeps_search(&text("slow"), &format!("{USUAL} --client-timeout 100ms"));
}

#[test]
#[ignore = "needs namespaces, Python"]
#[rustfmt::skip]
fn soak_the_hints_for_a_response_work() {
    require(&[NAMESPACES, PYTHON]);
    let pointed = |habit| text(habit).replace(r"'VALUE (\d+)'", "'VALUE', value = '/value'");
    let requests = http("").split_once("[workload").unwrap().1.to_owned();
    let set = format!("[workload{requests}")
        .replace("register.write", "set.add")
        .replace("register", "set")
        .replace("'PUT'", "'POST'")
        .replace("/keys/", "/sets/")
        .replace("'/value'", "{ at = '/value' }");
    assert_all_keep_search([
        (
            http("").replace(NOT_FOUND_RULE, ""),
            advice(r"add (\{ status = 404.*? \})", &[("value = '/value' }", "value = '/value' }, $1")]),
        ),
        (
            http("").replace("200, outcome = 'ok' }", "201, outcome = 'ok' }"),
            advice(r"add a rule for status (\d+)", &[("201", "$1")]),
        ),
        (http("").replace("'/value'", "'/data'"), advice(r#"set (value = "\S+")"#, &[("value = '/data'", "$1")])),
        (
            http("base64").replace("'/value'", "{ at = '/data', missing = 'null' }"),
            advice(r"set value = \{ (at = .*encoding.*) \}", &[("at = '/data'", "$1")]),
        ),
        (pointed("json"), advice(r#"set (value = "\S+")"#, TO_VALUE)),
        (pointed(""), advice("use a group in `match` instead", &[("'VALUE', value = '/value'", r"'VALUE (\d+)'")])),
        (http("omits"), advice(r"add `missing`, as in (value = \{.*?\})", TO_VALUE)),
        (http("") + &set, advice("set `each`", &[("at = '/value'", "at = '/value', each = '/id'")])),
    ]);
}

#[test]
#[ignore = "needs namespaces, grpcio"]
#[rustfmt::skip]
fn soak_the_hints_for_grpc_work() {
    require(&[NAMESPACES, GRPC]);
    let requests = r#"[workload.register.write]
grpc = 'Store/Access'
body = '{"key": "{key}", "value": "{value}"}'
answers = [{ status = 'OK', outcome = 'ok' }]
[workload.register.read]
grpc = 'Store/Access'
body = '{"key": "{key}"}'
answers = [{ status = 'OK', outcome = 'ok', value = '/value' }]"#;
    let with_library = |text: String| text.replace("'python3', '-S'", "'/usr/bin/python3'");
    let grpc = |habits| {
        with_library(with_requests(habits, requests)).replace("[node]", "proto = ['{dir}/forwarding.proto']\n[node]")
    };
    let to_read = &[("{ status = 'OK', outcome = 'ok', value", "$1, { status = 'OK', outcome = 'ok', value")];
    assert_all_keep_search([
        (grpc("grpc-clients"), advice(r#"add (\{ status = "NOT_FOUND".* \})"#, to_read)),
        (grpc("grpc-clients', 'omits"), advice(r"begin `answers` with (\{.*\})", to_read)),
        (with_library(text("grpc-peers")), advice(r"add (proto = \[.*\]) at the top", TO_TOP)),
    ]);
}

#[test]
#[ignore = "needs namespaces, Python"]
#[rustfmt::skip]
fn soak_the_hints_for_a_fault_work() {
    require(&[NAMESPACES, PYTHON]);
    let helper = "[[node.also]]\nname = 'helper'\ncommand = ['sh', '-c', \
                  'last=$(date +%s); while sleep 0.1; now=$(date +%s); [ $now -ge $last ]; do last=$now; done']\n";
    let cases = [
        (text("ignores-sigterm"), USUAL, advice("`stop_signal` of", &[("[node]", "[node]\nstop_signal = 'SIGINT'")])),
        (
            text("") + helper,
            "--recovery-time 2s --with clock",
            advice(r#"begin its command with ("env", .*"LD_PRELOAD")"#, &[("['sh',", "[$1, 'sh',")]),
        ),
        (
            text("takes-over"),
            USUAL,
            advice("set `failover_ms`; a test then reports only longer stalls", &[("[node]", "failover_ms = 8000\n[node]")]),
        ),
        (
            text("takes-over"),
            "--recovery-time 20s",
            advice(r"put (failover_ms = \d+) above .* reports only longer stalls", TO_TOP),
        ),
    ];
    two_at_a_time(cases, |(descriptor, options, advice)| advice.assert_keeps_search(&descriptor, options));
}

#[test]
#[ignore = "needs namespaces, Python"]
fn soak_a_hint_for_other_options_states_what_they_lose() {
    require(&[NAMESPACES, PYTHON]);
    let cases = [
        ("forgets", r"(--nemesis \S+), which test no restart", true),
        ("", r"(--nemesis \S+), which has no stepped rounds", false),
    ];
    two_at_a_time(cases, |(habit, pattern, is_searched)| {
        let place = Place::new();
        let path = write(&place, &text(habit));
        // These hints are last resorts, so they need not come first.
        let output = out(&doctor(&place, &path, &["--recovery-time", "2s"])).replace('✕', "");
        let test = format!("test {path} FAULTS --time-limit 45 --rate 20 --jobs 1 --evidence off");
        let output = place.expect_words(0, &advice(pattern, &[("FAULTS", "$1")]).follow(&test, &output));
        let rounds = place.results()["search"]["rounds_with_messages"].as_u64();
        assert_eq!(rounds > Some(0), is_searched, "{output}");
    });
    // Each node takes itself for the first.
    let isolated = text("")
        .replace("'{index}'", "'1'")
        .replace("'500{index}'", "5001");
    let one_node = advice(
        r"(--node-count 1), which has no stepped rounds",
        &[("--node-count 2", "$1")],
    );
    let output = one_node.assert_cures(&isolated, &format!("{USUAL} --node-count 2"));
    assert!(!output.contains(STEPPED), "{output}");
}

/// One node has no search to keep.
#[test]
#[ignore = "needs namespaces, PostgreSQL, Redis"]
#[rustfmt::skip]
fn soak_the_hints_for_a_database_work() {
    require(&[NAMESPACES, POSTGRES, REDIS]);
    let systems = format!("{ROOT}/cluster/systems");
    let read = |name| std::fs::read_to_string(format!("{systems}/{name}.toml")).unwrap().replace("{dir}", &systems);
    let cases = [
        (
            read("postgres").replace("TABLE registers", "TABLE other"),
            advice("create the table in `setup`", &[("TABLE other", "TABLE registers")]),
        ),
        (
            read("redis").replace(r#"value = """#, "value = '/value'"),
            advice(r#"set (value = "")"#, TO_VALUE),
        ),
    ];
    two_at_a_time(cases, |(descriptor, advice)| {
        advice.assert_cures(&descriptor, "--node-count 1 --workload register");
    });
}
