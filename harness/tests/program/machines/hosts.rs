//! Nodes on other machines: `--hosts`, `harness doctor --hosts` and `harness heal`.
//!
//! Each test builds its machines from network namespaces; see `lab`. `HOST_KILLS=100` kills more runs at
//! random moments, and `HOST_SEEDS=20` tests more seeds.

mod faults;
mod lab;
mod tls;

use crate::place::{HARNESS, assert_functions_succeeded, err, out, wait_until};
use lab::{Lab, processes};
use nix::errno::Errno;
use nix::sys::signal::Signal;
use nix::unistd::Pid;
use serde_json::Value;
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::PathBuf;
use std::process::Stdio;
use std::time::{Duration, Instant};
use test_support::{FUSE, IPROUTE2, NAMESPACES, NFTABLES, ROOT_USER, SSHD, hunt, require};

/// Runs a test on the hosts of a lab until its verdict, and returns its results.
fn run_test(lab: &Lab, arguments: &str) -> Value {
    let output = lab
        .harness(&format!("test --hosts hosts.toml --yes {arguments}"))
        .output()
        .unwrap();
    assert!(
        matches!(output.status.code(), Some(0..=2)),
        "{}{}",
        out(&output),
        err(&output)
    );
    let results = fs::read(lab.path("store/latest/results.json")).unwrap();
    serde_json::from_slice(&results).unwrap()
}

/// Whether a fault of this kind took effect.
fn is_confirmed(results: &Value, kind: &str) -> bool {
    let mut faults = results["faults"].as_array().unwrap().iter();
    faults.any(|fault| fault["kind"] == kind && fault["confirmed"] == true)
}

fn bound(variable: &str, default: u64) -> u64 {
    std::env::var(variable).map_or(default, |value| value.parse().unwrap())
}

#[test]
#[ignore = "needs root, sshd, ip, nft"]
fn a_remote_cluster_is_tested_like_a_local_one_and_cleaned_up() {
    require(&[ROOT_USER, SSHD, IPROUTE2, NFTABLES]);
    let lab = Lab::new(3);
    for seed in 1..=bound("HOST_SEEDS", 1) {
        let results = run_test(
            &lab,
            &format!("--nemesis partition,kill,pause --op-limit 1500 --rate 300 --seed {seed}"),
        );
        assert_eq!(
            results["violations"].as_array().map(Vec::len),
            Some(0),
            "seed {seed}: {results}"
        );
        assert_functions_succeeded(&results, &["propose", "read"]);
        for kind in ["partition", "kill", "pause"] {
            assert!(
                is_confirmed(&results, kind),
                "seed {seed}: no {kind} took effect: {results}"
            );
        }
        assert_eq!(lab.left(), Vec::<String>::new());
    }
}

#[test]
#[ignore = "needs root, sshd, ip, nft"]
fn soak_partitions_take_effect_once_the_named_port_is_in_ports() {
    require(&[ROOT_USER, SSHD, IPROUTE2, NFTABLES]);
    let lab = Lab::new(3);
    let test = |ports: &str| {
        let descriptor = include_str!("../../../../cluster/systems/paxos.toml");
        fs::write(lab.path("mydb.toml"), descriptor.replace("[7000, 7001]", ports)).unwrap();
        run_test(
            &lab,
            "mydb.toml --nemesis partition --time-limit 5 --rate 100 --seed 1",
        )
    };
    let results = test("[7000]");
    assert!(
        results["advice"]
            .to_string()
            .contains("adding port 7001 to `ports`"),
        "{results}"
    );
    let results = test("[7000, 7001]");
    assert!(is_confirmed(&results, "partition"), "{results}");
}

#[test]
#[ignore = "needs root, sshd, ip, nft, luck"]
fn soak_a_planted_bug_is_found_on_other_machines() {
    require(&[ROOT_USER, SSHD, IPROUTE2, NFTABLES]);
    let lab = Lab::new(3);
    let bug = "--bug accept-below-promise --nemesis partition,kill --time-limit 60 --fail-fast";
    hunt(bug, 4, |seed| {
        run_test(&lab, &format!("{bug} --seed {seed}"))["verdict"] == "invalid"
    });
    assert_eq!(lab.left(), Vec::<String>::new());
}

#[test]
#[ignore = "needs root, sshd, ip, nft"]
fn soak_an_attached_cluster_is_tested_repeatedly_without_a_restart() {
    require(&[ROOT_USER, SSHD, IPROUTE2, NFTABLES]);
    let lab = Lab::new(3);
    let services = Services::start(&lab);
    lab.write_hosts("attach = { port = 7000 }");
    let before = services.pids();
    // Decrees are decided once, so a second run that reused the first run's keys would see its values.
    for seed in 1..=2 {
        let results = run_test(
            &lab,
            &format!("--nemesis partition,pause --time-limit 4 --rate 200 --seed {seed}"),
        );
        assert_eq!(
            results["violations"].as_array().map(Vec::len),
            Some(0),
            "{results}"
        );
        assert_functions_succeeded(&results, &["propose", "read"]);
        assert!(is_confirmed(&results, "pause"), "{results}");
    }
    assert_eq!(services.pids(), before);
    assert!(services.are_running());
    for (fault, reason) in [
        ("kill", "there is no command to restart the service; add `start`"),
        ("disk", "only for a node that it starts itself"),
        ("clock", "only for a node that it starts itself"),
    ] {
        let mut test = lab.harness(&format!("test --hosts hosts.toml --yes --nemesis {fault}"));
        let output_text = err(&test.output().unwrap());
        assert!(output_text.contains(reason), "{output_text}");
    }
    let mut all = lab.harness("test --hosts hosts.toml --yes --nemesis all --time-limit 1 --rate 100");
    let output_text = err(&all.output().unwrap());
    assert!(
        output_text.contains("note: --nemesis all leaves out kill and terminate (n1: "),
        "{output_text}"
    );

    // A service skips the setup, so a request must not be sent without the value that the setup captures.
    let hook = "[[node.hook]]\non = 'setup'\nurl = 'http://{ip}:7000/'\ncapture.path = ''\n";
    let paxos =
        include_str!("../../../../cluster/systems/paxos.toml").replace("/decrees/", "/{captured.path}/");
    std::fs::write(lab.path("hook.toml"), format!("{paxos}\n{hook}")).unwrap();
    let mut test = lab.harness("test hook.toml --hosts hosts.toml --yes --nemesis none");
    let output = test.output().unwrap();
    let output_text = out(&output) + &err(&output);
    let words = Vec::from_iter(output_text.split_whitespace()).join(" ");
    assert!(
        words.contains("no hook has captured path, because an attached service"),
        "{output_text}"
    );

    // With a start command, the services can be killed, and they are running again however the run ends.
    lab.write_hosts(&format!(
        "attach = {{ port = 7000, start = \"{}\" }}",
        services.script.display()
    ));
    let results = run_test(&lab, "--nemesis kill --time-limit 4 --rate 200 --seed 3");
    assert_eq!(
        results["violations"].as_array().map(Vec::len),
        Some(0),
        "{results}"
    );
    assert!(is_confirmed(&results, "kill"), "{results}");
    let mut run = lab
        .harness(
            "test --hosts hosts.toml --yes --nemesis kill,pause --nemesis-interval 100ms --time-limit 60 \
             --rate 100",
        )
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn()
        .unwrap();
    wait_until("a service was killed or stopped", || !services.are_running());
    run.kill().unwrap();
    run.wait().unwrap();
    let since = Instant::now();
    while !(services.are_running() && lab.left().is_empty()) {
        assert!(
            since.elapsed() < Duration::from_secs(10),
            "{:?} {:#?}",
            services.pids(),
            lab.left()
        );
        std::thread::sleep(Duration::from_millis(20));
    }
}

/// A cluster that the harness did not start: Paxos, with a node on each host.
struct Services<'a> {
    lab: &'a Lab,
    /// A script that starts the node of the host on which it runs.
    script: PathBuf,
}

impl Services<'_> {
    fn start(lab: &Lab) -> Services<'_> {
        let script = lab.path("start-service");
        let text = format!(
            "#!/bin/sh\nip=$(ip -4 -o addr show dev eth0 | sed 's|.*inet \\([0-9.]*\\)/.*|\\1|')\ncd {directory}\n\
             mkdir -p service-$ip\n\
             exec setsid {HARNESS} paxos-node --id n${{ip##*.}} --listen $ip:7000 --data service-$ip \
             --peers n1=10.99.0.1:7001,n2=10.99.0.2:7001,n3=10.99.0.3:7001 </dev/null >>service-$ip.log 2>&1\n",
            directory = lab.directory.path().display()
        );
        fs::write(&script, text).unwrap();
        fs::set_permissions(&script, fs::Permissions::from_mode(0o755)).unwrap();
        let services = Services { lab, script };
        for host in 1..=3 {
            let start = services.script.display().to_string();
            // The node outlives this command, and ends with the test.
            let _ = lab
                .command_on(host, &["sh", "-c", &format!("{start} &")])
                .status()
                .unwrap();
        }
        wait_until("the services run", || services.are_running());
        services
    }

    fn pids(&self) -> Vec<u32> {
        pids("paxos-node --id n")
            .into_iter()
            .filter(|pid| {
                fs::read_link(format!("/proc/{pid}/cwd")).is_ok_and(|cwd| cwd == self.lab.directory.path())
            })
            .collect()
    }

    /// Whether all three nodes are running, and none is stopped.
    fn are_running(&self) -> bool {
        let is_stopped = |pid: &u32| {
            let status = fs::read_to_string(format!("/proc/{pid}/status")).unwrap_or_default();
            status.contains("State:\tT")
        };
        let pids = self.pids();
        pids.len() == 3 && !pids.iter().any(is_stopped)
    }
}

#[test]
#[ignore = "needs root, sshd, ip, nft"]
fn no_process_outlives_a_lab() {
    require(&[ROOT_USER, SSHD, IPROUTE2, NFTABLES]);
    let lab = Lab::new(1);
    let mark = lab.path("stays").display().to_string();
    let script = format!("setsid sh -c 'sleep 600; :' {mark} >/dev/null 2>&1 &");
    assert!(
        lab.command_on(1, &["sh", "-c", &script])
            .status()
            .unwrap()
            .success()
    );
    // A process has no command line during an exec.
    wait_until("the process runs", || !pids(&mark).is_empty());
    drop(lab);
    wait_until("the process is gone", || pids(&mark).is_empty());
}

#[test]
#[ignore = "needs root, sshd, ip, nft"]
fn heal_removes_the_leftovers_of_killed_agents() {
    require(&[ROOT_USER, SSHD, IPROUTE2, NFTABLES]);
    let lab = Lab::new(2);
    let mut run = lab
        .harness(
            "test --hosts hosts.toml --yes --nemesis partition --nemesis-interval 1s --time-limit 60 --rate \
             100",
        )
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn()
        .unwrap();
    let has_table = || lab.left().iter().any(|left| left.contains("table ip harness_"));
    wait_until("packets are dropped", has_table);
    // A stopped agent does not notice that its reaper is gone, so nothing undoes the faults.
    let agents = agents(&lab);
    agents.iter().for_each(|pid| signal(*pid, Signal::SIGSTOP));
    agents.iter().copied().for_each(kill);
    run.wait().unwrap();
    let has_temporary_directory = || {
        let entries = std::fs::read_dir("/tmp").unwrap().flatten();
        let mut names = entries.map(|entry| entry.file_name().to_string_lossy().into_owned());
        names.any(|name| {
            agents
                .iter()
                .any(|pid| name.starts_with(&format!("harness-{pid}-")))
        })
    };
    assert!(has_table() && has_temporary_directory());
    let healed = lab.harness("heal --hosts hosts.toml").output().unwrap();
    assert_eq!(healed.status.code(), Some(0), "{}{}", out(&healed), err(&healed));
    assert!(
        out(&healed).contains("removed the nftables table harness_"),
        "{}",
        out(&healed)
    );
    lab.wait_until_healed();
    assert!(!has_temporary_directory());
    let again = lab.harness("heal --hosts hosts.toml").output().unwrap();
    assert_eq!(out(&again), "n1: ✓ nothing was left\nn2: ✓ nothing was left\n");
}

#[test]
#[ignore = "needs root, sshd, ip, nft"]
fn hosts_need_confirmation_and_the_local_machine_is_refused() {
    require(&[ROOT_USER, SSHD, IPROUTE2, NFTABLES]);
    let lab = Lab::new(2);
    let refused = lab
        .harness("test --hosts hosts.toml --nemesis kill")
        .output()
        .unwrap();
    assert_eq!(refused.status.code(), Some(254));
    let output_text = err(&refused);
    assert!(
        output_text.contains("2 hosts will be subjected to faults")
            && output_text.contains("on the ports 7000 and 7001"),
        "{output_text}"
    );
    assert!(output_text.contains("add --yes"), "{output_text}");
    assert!(!lab.path("remote").exists());

    let examined = lab.harness("doctor paxos --hosts hosts.toml").output().unwrap();
    let output_text = out(&examined);
    assert_eq!(examined.status.code(), Some(0), "{output_text}{}", err(&examined));
    assert!(
        output_text.contains("✓ n2: 10.99.0.2, its clock is known to")
            && output_text.contains("  ✓ packets: nftables"),
        "{output_text}"
    );
    assert!(output_text.contains("  ✓ delay\n"), "{output_text}");
    assert_eq!(lab.left(), Vec::<String>::new());

    for (hosts, expected) in [
        // A local transport reaches this machine, and two names may reach the same host.
        (
            "transport = \"env HOST={host}\"\n[[host]]\nname = \"a\"\naddress = \"10.99.0.254\"",
            "is this machine",
        ),
        (
            "[[host]]\nname = \"n1\"\n[[host]]\nname = \"root@n1\"\nnode = \"x\"",
            "are on the same host",
        ),
        (
            "[[host]]\nname = \"n1\"\naddress = \"10.99.0.2\"",
            "10.99.0.2 is not an address of this host",
        ),
        (
            "transport = \"false {host}\"\n[[host]]\nname = \"n1\"\naddress = \"10.99.0.1\"",
            "try `false n1 true`",
        ),
        (
            "program = \"/no/harness\"\n[[host]]\nname = \"n1\"",
            "there is no program /no/harness",
        ),
    ] {
        lab.write_other_hosts(hosts);
        let refused = lab
            .harness("test --hosts hosts.toml --yes --nemesis kill")
            .output()
            .unwrap();
        assert_eq!(refused.status.code(), Some(255), "{hosts}");
        assert!(err(&refused).contains(expected), "{hosts}\n{}", err(&refused));
    }
    for (arguments, expected) in [
        ("--hosts none.toml", "--hosts none.toml"),
        ("--hosts n1,-x", "is not a valid host name"),
        ("--hosts n1,n2 --node-count 3", "--hosts has only 2"),
        ("--hosts n1,n2 --nodes n3", "--hosts has no node n3"),
        (
            "--hosts n1,n2 --leave-db-running",
            "is not supported with --hosts",
        ),
        ("--hosts n1,n2 --capture", "cannot be used with"),
    ] {
        let refused = lab.harness(&format!("test {arguments} --yes")).output().unwrap();
        assert_eq!(refused.status.code(), Some(254), "{arguments}: {}", err(&refused));
        assert!(err(&refused).contains(expected), "{arguments}\n{}", err(&refused));
    }
    assert_eq!(lab.left(), Vec::<String>::new());
}

#[test]
#[ignore = "needs namespaces, FUSE, root, sshd, ip, nft"]
fn every_host_is_healed_within_ten_seconds_after_any_component_is_killed() {
    require(&[NAMESPACES, FUSE, ROOT_USER, SSHD, IPROUTE2, NFTABLES]);
    let lab = Lab::new(3);
    for number in 0..bound("HOST_KILLS", 4) {
        let victim = [
            Victim::Harness,
            Victim::Agent,
            Victim::Connection,
            Victim::Network,
        ][number as usize % 4];
        let mut run = lab
            .harness(
                "test --hosts hosts.toml --yes --nemesis partition,kill,pause,packet,disk,clock --time-limit \
                 60 --rate 100",
            )
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .unwrap();
        // Kill at an arbitrary moment between the first connection and the middle of the run.
        wait_until("a host was reached", || !agents(&lab).is_empty());
        std::thread::sleep(Duration::from_millis(number.wrapping_mul(7919) % 4000));
        match victim {
            Victim::Harness => run.kill().unwrap(),
            Victim::Agent => kill(agents(&lab)[0]),
            Victim::Connection => kill(connections(&lab)[0]),
            Victim::Network => lab.set_connected(false),
        }
        lab.wait_until_healed();
        lab.set_connected(true);
        let output = run.wait_with_output().unwrap();
        if victim != Victim::Harness {
            assert_eq!(output.status.code(), Some(255), "{victim:?}: {}", err(&output));
            let output_text = out(&output) + &err(&output);
            // The wording differs if some hosts were not connected yet.
            assert!(
                output_text.contains("the connection"),
                "{victim:?}: {output_text}"
            );
        }
    }
}

/// The component that is killed while a run injects faults on hosts.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Victim {
    Harness,
    Agent,
    /// The ssh process that connects to a host.
    Connection,
    /// The network between the harness and the hosts, which fails silently.
    Network,
}

/// The process IDs of the agents on the hosts, and of their reapers.
fn agents(lab: &Lab) -> Vec<u32> {
    pids(&format!("agent --directory {}", lab.path("remote").display()))
}

/// The process IDs of the ssh connections to the hosts.
fn connections(lab: &Lab) -> Vec<u32> {
    pids(&format!("ssh -F {} n", lab.path("ssh_config").display()))
}

fn pids(command: &str) -> Vec<u32> {
    let with_command = processes()
        .into_iter()
        .filter(|(_, other)| other.contains(command));
    with_command.map(|(pid, _)| pid).collect()
}

fn kill(pid: u32) {
    signal(pid, Signal::SIGKILL);
}

/// Signals a process, unless it has exited since it was listed.
fn signal(pid: u32, signal: Signal) {
    let sent = nix::sys::signal::kill(Pid::from_raw(pid.cast_signed()), signal);
    assert!(matches!(sent, Ok(()) | Err(Errno::ESRCH)), "{sent:?}");
}
