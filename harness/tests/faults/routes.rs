//! No command of a tested program has a route to the outside. Each command here writes down its network namespace and
//! its routes, and sends nothing.

use crate::place::Place;
use std::os::unix::fs::PermissionsExt;
use test_support::{NAMESPACES, require};

/// Writes a program that appends a line to a file, with its first argument, and then fails.
fn reporter(place: &Place, name: &str, report: &str) -> String {
    let script = format!(
        "#!/bin/sh\necho \"${{1:-node}}\" $(readlink /proc/self/ns/net) $(tail -n +2 /proc/self/net/route | \
         cut -f 2) >>{report}\n\
         [ \"$1\" = version ] && echo 1.${{#0}} || exit 1\n"
    );
    let path = place.write(name, &script);
    std::fs::set_permissions(&path, PermissionsExt::from_mode(0o755)).unwrap();
    path
}

/// Checks the lines of a report, and returns how many begin with a word.
fn check(report: &str, word: &str) -> usize {
    let own = std::fs::read_link("/proc/self/ns/net").unwrap();
    let text = std::fs::read_to_string(report).unwrap();
    for line in text.lines() {
        let words = Vec::from_iter(line.split(' '));
        assert!(
            words[1].starts_with("net:") && words[1] != own.as_os_str(),
            "{text}"
        );
        // Routes lead only to the switch: 10.0.0.0/24, the clients in 10.254.0.0/16, multicast and broadcast.
        assert!(
            words[2..]
                .iter()
                .all(|destination| ["0000000A", "0000FE0A", "000000E0", "FFFFFFFF"].contains(destination)),
            "{text}"
        );
    }
    text.lines().filter(|line| line.starts_with(word)).count()
}

#[test]
#[ignore = "needs namespaces"]
fn nodes_and_the_commands_for_their_versions_have_no_route_to_the_outside() {
    require(&[NAMESPACES]);
    let place = Place::new();
    let report = place.write("report", "");
    let [old, new] = ["old", "newer"].map(|name| reporter(&place, name, &report));
    let descriptor = format!(
        "name = 'routes'\ndescription = 'routes'\nreal_files = true\nversion_args = ['version']\n\
         [node]\ncommand = ['{old}', 'node', '{report}']\nports = [7000]\n\
         [workload.register.read]\nsend = 'read {{key}}'\nanswers = [{{ match = '(\\d+)', outcome = 'ok' }}]\n\
         [workload.register.write]\nsend = 'write {{key}} {{value}}'\nanswers = [{{ match = 'ok', outcome = 'ok' }}]\n"
    );
    let descriptor = place.write("system.toml", &descriptor);
    let output = place.output(&[&descriptor, "--network", "switch", "--upgrade-to", &new]);
    assert!(
        check(&report, "version") >= 2 && check(&report, "node") > 0,
        "{output:?}"
    );

    std::fs::write(&report, "").unwrap();
    let output = place.output(&["--maelstrom", &old, "--workload", "echo"]);
    let kept = format!("{}/latest/files{report}", place.store().display());
    assert!(check(&kept, "node") > 0, "{output:?}");
}
