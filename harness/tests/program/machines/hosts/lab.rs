//! A small network of machines for a test: network namespaces on a bridge, each with an SSH server, and one
//! more namespace for the harness.
//!
//! A sleeping process keeps each namespace alive, and dies with the test's thread. All other processes in the
//! namespace are killed with it, even after a test has failed.

use crate::place::{HARNESS, wait_until};
use std::fs;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

/// The machines `n1`, `n2` and so on, which the harness reaches with the file [`Lab::hosts`].
pub struct Lab {
    pub directory: tempfile::TempDir,
    /// The machine of the harness, followed by the hosts.
    machines: Vec<Machine>,
}

struct Machine {
    sleeper: Child,
    server: Option<Child>,
}

impl Drop for Machine {
    fn drop(&mut self) {
        if let Some(namespace) = self.namespace() {
            let pids = processes().into_iter().map(|(pid, _)| pid);
            let inside = pids.filter(|pid| namespace_of(*pid).as_ref() == Some(&namespace));
            // Collect all processes before killing any, because the namespace ID can be reused once they have
            // exited.
            inside.collect::<Vec<u32>>().into_iter().for_each(super::kill);
        }
        for child in self.server.iter_mut().chain([&mut self.sleeper]) {
            // Both fail only if the process has already exited.
            let _ = child.kill();
            let _ = child.wait();
        }
    }
}

fn namespace_of(pid: u32) -> Option<PathBuf> {
    fs::read_link(format!("/proc/{pid}/ns/net")).ok()
}

/// A command that dies with the thread that starts it.
fn tied(words: &[&str]) -> Command {
    let mut command = Command::new("setpriv");
    command
        .args(["--pdeathsig", "KILL"])
        .args(words)
        .stdin(Stdio::null());
    command
}

fn run(words: &[&str]) {
    let output = Command::new(words[0]).args(&words[1..]).output().unwrap();
    assert!(
        output.status.success(),
        "{words:?}: {}",
        String::from_utf8_lossy(&output.stderr)
    );
}

impl Machine {
    fn new() -> Machine {
        let sleeper = tied(&["unshare", "--net", "sleep", "infinity"]).spawn().unwrap();
        let machine = Machine {
            sleeper,
            server: None,
        };
        // Until then, commands would change the network of the real machine.
        wait_until("the namespace exists", || {
            let is_sleeping = fs::read_to_string(format!("/proc/{}/comm", machine.pid()))
                .is_ok_and(|name| name == "sleep\n");
            is_sleeping && machine.namespace().is_some()
        });
        machine
    }

    /// The ID of the machine's network namespace, once it differs from the test's.
    fn namespace(&self) -> Option<PathBuf> {
        let own = namespace_of(std::process::id())?;
        namespace_of(self.sleeper.id()).filter(|other| *other != own)
    }

    fn pid(&self) -> String {
        self.sleeper.id().to_string()
    }

    fn ip(&self, arguments: &str) {
        let words: Vec<&str> = arguments.split(' ').collect();
        run(&[
            &["nsenter", "--target", &self.pid(), "--net", "ip"],
            words.as_slice(),
        ]
        .concat());
    }
}

impl Lab {
    pub fn new(hosts: usize) -> Lab {
        let directory = tempfile::tempdir().unwrap();
        let machines: Vec<Machine> = (0..=hosts).map(|_| Machine::new()).collect();
        let mut lab = Lab { directory, machines };
        lab.connect();
        lab.start_servers();
        lab.write_hosts("");
        lab
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    /// The file for `--hosts`.
    pub fn hosts(&self) -> String {
        self.path("hosts.toml").display().to_string()
    }

    /// Writes the hosts file. `attach` is an extra setting for all hosts.
    pub fn write_hosts(&self, attach: &str) {
        let mut text = format!(
            "transport = \"ssh -F {} {{host}}\"\nprogram = \"{HARNESS}\"\ndirectory = \"{}\"\n{attach}\n",
            self.path("ssh_config").display(),
            self.path("remote").display(),
        );
        for host in 1..self.machines.len() {
            text += &format!("[[host]]\nname = \"n{host}\"\n");
        }
        fs::write(self.hosts(), text).unwrap();
    }

    /// Writes the hosts file with other hosts. Missing keys get the values of [`Lab::write_hosts`].
    pub fn write_other_hosts(&self, hosts: &str) {
        self.write_hosts("");
        let usual = fs::read_to_string(self.hosts()).unwrap();
        let keys = usual
            .lines()
            .take_while(|line| !line.starts_with("[["))
            .filter(|line| {
                let key = line.split(' ').next().unwrap();
                key.is_empty() || !hosts.starts_with(key)
            });
        let keys: Vec<&str> = keys.collect();
        fs::write(self.hosts(), format!("{}\n{hosts}\n", keys.join("\n"))).unwrap();
    }

    fn connect(&self) {
        let (harness, hosts) = self.machines.split_first().unwrap();
        harness.ip("link set lo up");
        harness.ip("link add bridge type bridge");
        harness.ip("addr add 10.99.0.254/24 dev bridge");
        harness.ip("link set bridge up");
        for (number, host) in (1..).zip(hosts) {
            harness.ip(&format!(
                "link add to{number} type veth peer name eth0 netns {}",
                host.pid()
            ));
            harness.ip(&format!("link set to{number} master bridge up"));
            host.ip("link set lo up");
            host.ip(&format!("addr add 10.99.0.{number}/24 dev eth0"));
            host.ip("link set eth0 up");
        }
    }

    fn start_servers(&mut self) {
        // Debian's sshd needs this directory, and its package creates it only when it starts the service.
        fs::create_dir_all("/run/sshd").unwrap();
        for key in ["id", "host"] {
            let path = self.path(key).display().to_string();
            run(&["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", &path]);
        }
        let directory = self.directory.path().display().to_string();
        let mut client = String::new();
        for (number, host) in (0..).zip(&mut self.machines).skip(1) {
            let file = format!("{directory}/sshd{number}");
            // A different home directory keeps logins from waiting for the user's `.bashrc`.
            let config = format!(
                "ListenAddress 10.99.0.{number}\nHostKey {directory}/host\n\
                 AuthorizedKeysFile {directory}/id.pub\nStrictModes no\n\
                 UsePAM no\nPidFile none\nPermitRootLogin yes\nSetEnv HOME={directory}\n\
                 KexAlgorithms curve25519-sha256\n"
            );
            fs::write(&file, config).unwrap();
            let pid = host.pid();
            let server = [
                "nsenter",
                "--target",
                &pid,
                "--net",
                "/usr/sbin/sshd",
                "-D",
                "-f",
                &file,
            ];
            host.server = Some(tied(&server).stderr(Stdio::null()).spawn().unwrap());
            client += &format!("Host n{number}\n  HostName 10.99.0.{number}\n");
        }
        client += &format!(
            "Host *\n  IdentityFile {directory}/id\n  StrictHostKeyChecking no\n  UserKnownHostsFile \
             /dev/null\n  LogLevel ERROR\n"
        );
        fs::write(self.path("ssh_config"), client).unwrap();
        for number in 1..self.machines.len() {
            let config = format!("{directory}/ssh_config");
            wait_until("the SSH server answers", || {
                let mut ssh = self.command(&["ssh", "-F", &config, &format!("n{number}"), "true"]);
                ssh.stderr(Stdio::null()).status().unwrap().success()
            });
        }
    }

    /// A command on the machine of the harness.
    pub fn command(&self, words: &[&str]) -> Command {
        self.command_on(0, words)
    }

    /// A command on a host by its number, or on the machine of the harness with 0.
    pub fn command_on(&self, machine: usize, words: &[&str]) -> Command {
        let pid = self.machines[machine].pid();
        tied(&[&["nsenter", "--target", &pid, "--net"], words].concat())
    }

    /// `harness` with these arguments, storing its runs in the lab's `store` directory.
    pub fn harness(&self, arguments: &str) -> Command {
        let words: Vec<&str> = arguments.split(' ').collect();
        let mut command = self.command(&[&[HARNESS], words.as_slice()].concat());
        command.current_dir(self.directory.path());
        command
    }

    /// Cuts or restores the network between the harness and all hosts.
    pub fn set_connected(&self, is_connected: bool) {
        let state = if is_connected { "up" } else { "down" };
        self.machines[0].ip(&format!("link set bridge {state}"));
    }

    /// The leftovers of faults on the hosts: nftables tables, node processes, run directories, and mounts.
    pub fn left(&self) -> Vec<String> {
        let mut left = Vec::new();
        for host in 1..self.machines.len() {
            let output = self
                .command_on(host, &["nft", "list", "tables"])
                .output()
                .unwrap();
            let tables = String::from_utf8_lossy(&output.stdout).into_owned();
            left.extend(tables.lines().map(|table| format!("n{host}: {table}")));
        }
        let directories = fs::read_dir(self.path("remote")).into_iter().flatten().flatten();
        let directories = directories.map(|directory| directory.file_name().to_string_lossy().into_owned());
        left.extend(directories.filter(|name| name.starts_with("harness-run-")));
        let remote = self.path("remote").display().to_string();
        let mounts = fs::read_to_string("/proc/self/mounts").unwrap();
        left.extend(
            mounts
                .lines()
                .filter(|mount| mount.contains(&remote))
                .map(str::to_owned),
        );
        left.extend(
            processes()
                .into_iter()
                .filter(|(_, command)| command.contains(&remote))
                .map(|(_, command)| command),
        );
        left
    }

    /// Waits until nothing is left on the hosts. Panics after the promised ten seconds.
    pub fn wait_until_healed(&self) {
        let since = Instant::now();
        while !self.left().is_empty() {
            assert!(since.elapsed() < Duration::from_secs(10), "{:#?}", self.left());
            std::thread::sleep(Duration::from_millis(50));
        }
    }
}

/// The process IDs and command lines of this machine.
pub fn processes() -> Vec<(u32, String)> {
    let entries = fs::read_dir("/proc").unwrap().flatten();
    let processes = entries.filter_map(|entry| {
        let pid = entry.file_name().to_str()?.parse().ok()?;
        let command = fs::read(entry.path().join("cmdline")).ok()?;
        Some((pid, String::from_utf8_lossy(&command).replace('\0', " ")))
    });
    processes.collect()
}
