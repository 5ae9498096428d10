//! A program that calls another node on localhost gets `localhost = true` as its first advice.

use super::{doctor, forwarding};
use crate::place::{Place, err, out, two_at_a_time};
use test_support::{NAMESPACES, PYTHON, require};

const KEY: &str = "add `localhost = true` to [node]";
const SEARCH: &str = "--steps only --round-limit 2 --nemesis partition --no-shrink";

fn words_of_test(place: &Place, arguments: &str) -> String {
    let output = place.run(&Vec::from_iter(format!("test {arguments}").split(' ')));
    Vec::from_iter((err(&output) + &out(&output)).split_whitespace()).join(" ")
}

/// Returns the first hint.
#[track_caller]
fn assert_doctor_names_key(place: &Place, descriptor: &str, network: &str) -> String {
    let options = ["--network", network, "--recovery-time", "200ms"];
    let text = out(&doctor(place, descriptor, &options));
    let (before, after) = text.split_once("    hint ").expect(&text);
    let hint = after.lines().next().unwrap();
    assert!(hint.contains(KEY), "{text}");
    assert!(
        !before.contains("failover_ms") && !before.contains("compileall") && !text.contains("empty = true"),
        "{text}"
    );
    hint.to_owned()
}

#[test]
#[ignore = "needs namespaces, Python"]
fn a_node_that_calls_its_peer_on_localhost_is_searched_after_the_advice() {
    require(&[NAMESPACES, PYTHON]);
    two_at_a_time([("switch", "udp-peers"), ("proxy", "")], |(network, habit)| {
        let place = Place::new();
        let wrong = forwarding("localhost", habit);
        let path = place.write("system.toml", &wrong);
        // A library without bytecode gets advice too, which must come later.
        std::fs::create_dir(place.directory.path().join("site-packages")).unwrap();
        place.write("site-packages/library.py", "");
        let imports = "import sys\nsys.path.append(sys.path[0] + '/site-packages')\nimport library\n";
        place.write(
            "forwarding.py",
            &[imports, include_str!("forwarding.py")].concat(),
        );
        let hint = assert_doctor_names_key(&place, &path, network);
        let arguments = format!("{path} --network {network} {SEARCH}");
        let text = words_of_test(&place, &arguments);
        assert!(text.contains(KEY) && !text.contains("Unix sockets"), "{text}");
        assert_eq!(place.results()["advice"][0]["cause"], "localhost", "{text}");

        let key = hint.split('`').nth(1).unwrap();
        let port = hint.rsplit(' ').next().unwrap();
        let right = wrong
            .replace("ports = [", &format!("{key}\nports = ["))
            .replace("'500{index}'", &format!("'500{{index}}', {port}"));
        place.write("system.toml", &right);
        let text = words_of_test(&place, &arguments);
        assert!(!text.contains(KEY), "{text}");
        assert!(
            place.results()["search"]["rounds_with_messages"].as_u64() > Some(0),
            "{text}"
        );
    });
}

#[test]
#[ignore = "needs namespaces, Python"]
fn a_failed_start_a_command_and_a_hook_get_the_key_too() {
    require(&[NAMESPACES, PYTHON]);
    let call = r#"['bash', '-c', 'exec 3<>/dev/tcp/127.0.0.1/{port}']"#;
    let correct = forwarding("{first}", "");
    let impatient = |text: &str| text.replace("ready.log", "ready.timeout_ms = 3000\nready.log");
    let cases = [
        impatient(&forwarding("127.0.0.2", "needs-first"))
            .replace("ports = ['500{index}']", "ports = ['500{index}', '600{index}']"),
        correct.replace(r#"send = "GET {key}\n""#, &format!("command = {call}")),
        format!(
            "{}\n[[node.hook]]\non = 'setup'\ncommand = {call}",
            impatient(&correct)
        ),
    ];
    two_at_a_time(cases, |descriptor| {
        let place = Place::new();
        place.write("forwarding.py", include_str!("forwarding.py"));
        let path = place.write("system.toml", &descriptor);
        assert_doctor_names_key(&place, &path, "switch");
        let options = "--network switch --nemesis none --op-limit 10 --recovery-time 200ms";
        let text = words_of_test(&place, &format!("{path} {options}"));
        assert!(text.contains(KEY), "{text}");
    });
}

#[test]
#[ignore = "needs namespaces, Python"]
fn calls_to_own_ports_and_to_absent_services_need_no_key() {
    require(&[NAMESPACES, PYTHON]);
    two_at_a_time(["switch", "proxy"], |network| {
        let place = Place::new();
        place.write("forwarding.py", include_str!("forwarding.py"));
        let path = place.write("system.toml", &forwarding("{first}", "probes"));
        let options = "--nemesis none --op-limit 10 --evidence off --client-timeout 20s";
        let text = place.expect_words(0, &format!("test {path} --network {network} {options}"));
        assert!(!text.contains(KEY), "{text}");
    });
}

#[test]
#[ignore = "needs namespaces, Python"]
fn soak_the_turn_to_timed_faults_names_the_key() {
    require(&[NAMESPACES, PYTHON]);
    let place = Place::new();
    place.write("forwarding.py", include_str!("forwarding.py"));
    let path = place.write("system.toml", &forwarding("localhost", ""));
    let options = "--steps on --nemesis partition --time-limit 30 --rate 10 --recovery-time 200ms";
    let text = words_of_test(&place, &format!("{path} {options}"));
    let note = "timed faults, because no message between the nodes was seen: the descriptor lacks `localhost";
    assert!(text.contains(note) && !text.contains("Unix sockets"), "{text}");
}

#[test]
#[ignore = "needs namespaces, Python"]
fn a_call_to_the_own_address_gets_the_key_only_for_the_port_of_another_node() {
    require(&[NAMESPACES, PYTHON]);
    two_at_a_time(["switch", "proxy"], |network| {
        let place = Place::new();
        let probing = include_str!("forwarding.py")
            .replace(r#"call("localhost", closed"#, "call(socket.gethostname(), closed");
        place.write("forwarding.py", &probing);
        for (host, habit, needs_key) in [("{node}", "", true), ("{first}", "probes", false)] {
            let path = place.write("system.toml", &forwarding(host, habit));
            let options = "--nemesis none --op-limit 10 --evidence off --recovery-time 200ms";
            let text = words_of_test(&place, &format!("{path} --network {network} {options}"));
            assert_eq!(text.contains(KEY), needs_key, "{text}");
        }
    });
}

#[test]
#[ignore = "needs namespaces, Python"]
fn a_client_command_gets_the_key_if_its_node_listens_only_on_loopback() {
    require(&[NAMESPACES, PYTHON]);
    two_at_a_time([("loopback", true), ("", false)], |(habit, needs_key)| {
        let place = Place::new();
        place.write("forwarding.py", include_str!("forwarding.py"));
        let command = "command = ['bash', '-c', 'exec 3<>/dev/tcp/{ip}/{port} && exit 1 # {key}']";
        let descriptor = forwarding("{first}", habit)
            .replace(r#"send = "GET {key}\n""#, command)
            .replace(
                r#"send = "SET {key} {value}\n""#,
                &command.replace("{key}", "{key} {value}"),
            );
        let path = place.write("system.toml", &descriptor);
        let text = out(&doctor(&place, &path, &["--recovery-time", "200ms"]));
        assert_eq!(text.contains("localhost = true"), needs_key, "{text}");
    });
}
