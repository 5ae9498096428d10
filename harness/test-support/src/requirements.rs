//! The requirements of live tests: programs, kernel features and privileges.
//!
//! A test that needs more than Linux and Rust has `#[ignore = "needs etcd"]` and starts with
//! `require(&[NAMESPACES, ETCD])`. It then runs only with `--ignored`, and fails if a requirement is missing.
//! No test skips itself. `docs/internals/contributing.md` describes the tiers of tests.

use std::fs::File;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// Where `.ci/install` puts the programs that Debian lacks.
const PREFIX: &str = "/opt/harness-tests";

/// A program, kernel feature or privilege that a machine may lack.
#[derive(Clone, Copy, Debug)]
pub struct Requirement {
    /// The name in error messages and in the reasons of ignored tests.
    pub name: &'static str,
    probe: Probe,
    source: Source,
}

/// How to find out whether a requirement is met.
#[derive(Clone, Copy, Debug)]
enum Probe {
    /// The program is on the `PATH`.
    Program(&'static str),
    /// The command succeeds.
    Command(&'static [&'static str]),
    /// The file or directory exists.
    File(&'static str),
    /// The function returns `true`.
    Function(fn() -> bool),
}

/// How to obtain a missing requirement.
#[derive(Clone, Copy, Debug)]
enum Source {
    /// Debian packages, separated by spaces.
    Debian(&'static str),
    /// A package of conda-forge.
    CondaForge(&'static str),
    /// A package of npm.
    Npm(&'static str),
    /// A package of PyPI.
    Pip(&'static str),
    /// A crate in `cluster/systems`.
    Example(&'static str),
    /// An instruction for configuring the machine.
    Setting(&'static str),
}

macro_rules! requirements {
    ($($constant:ident: $name:literal, $probe:expr, $source:expr;)*) => {
        $(
            #[doc = concat!("Requires ", $name, ".")]
            pub const $constant: Requirement = {
                use {Probe::*, Source::*};
                Requirement { name: $name, probe: $probe, source: $source }
            };
        )*
        #[cfg(test)]
        const ALL: &[Requirement] = &[$($constant),*];
    };
}

requirements! {
    NAMESPACES: "namespaces", Function(has_namespaces),
        Setting("allow user namespaces and access to /dev/net/tun; `harness doctor` shows how");
    FUSE: "FUSE", Function(|| can_open("/dev/fuse")), Setting("allow access to /dev/fuse; `harness doctor` shows how");
    PRIVATE_PROC: "a private /proc", Command(&["unshare", "--user", "--map-root-user", "--pid", "--fork", "--mount-proc", "true"]),
        Setting("run the test outside a container, or in one that hides no part of /proc");
    ROOT_USER: "root", Command(&["sh", "-c", "[ $(id -u) -eq 0 ]"]), Setting("run the test as root");

    AXE_CORE: "axe-core", Function(|| axe_core_script().is_file()), Npm("axe-core");
    BUSYBOX: "BusyBox", Program("busybox"), Debian("busybox");
    CHROMIUM: "Chromium", Program("chromium"), Debian("chromium");
    CPP: "C++", Program("c++"), Debian("g++");
    CURL: "curl", Program("curl"), Debian("curl");
    DOCKER_REGISTRY: "docker-registry", Program("docker-registry"), Debian("docker-registry");
    GO: "Go", Program("go"), Debian("golang-go");
    IPROUTE2: "ip", Program("ip"), Debian("iproute2");
    HASHICORP_RAFT: "hashicorp/raft", File("/usr/share/gocode/src/github.com/hashicorp/raft-boltdb"),
        Debian("golang-github-hashicorp-raft-dev golang-github-hashicorp-raft-boltdb-dev");
    ETCD_RAFT: "etcd's raft", File("/usr/share/gocode/src/go.etcd.io/etcd/raft"), Debian("golang-etcd-server-dev");
    CANONICAL_RAFT: "Canonical's raft", File("/usr/include/raft/uv.h"), Debian("libraft-dev libuv1-dev");
    DQLITE: "dqlite", File("/usr/share/gocode/src/github.com/canonical/go-dqlite"),
        Debian("golang-github-canonical-go-dqlite-dev libdqlite-dev libsqlite3-dev");
    JAVA: "Java", Program("javac"), Debian("default-jdk-headless");
    NFTABLES: "nft", Program("nft"), Debian("nftables");
    NODE: "Node", Program("node"), CondaForge("nodejs");
    OPENSSL: "openssl", Program("openssl"), Debian("openssl");
    PDFTOTEXT: "pdftotext", Program("pdftotext"), Debian("poppler-utils");
    PYTHON: "Python", Program("python3"), Debian("python3");
    SQLITE: "sqlite3", Program("sqlite3"), Debian("sqlite3");
    SSHD: "sshd", File("/usr/sbin/sshd"), Debian("openssh-server");
    PODMAN: "Podman", Program("podman"), Debian("podman runc");
    STRACE: "strace", Program("strace"), Debian("strace");
    UIDMAP: "newuidmap", Program("newuidmap"), Debian("uidmap");

    ETCD: "etcd", Command(&["sh", "-c", "command -v etcd && command -v etcdctl"]), Debian("etcd-server etcd-client");
    H2: "H2", File("/usr/share/java/h2.jar"), Debian("libh2-java");
    GRPC: "grpcio", File("/usr/lib/python3/dist-packages/grpc"), Debian("python3-grpcio");
    LEVELDB: "LevelDB", File("/usr/include/leveldb/c.h"), Debian("libleveldb-dev");
    LMDB: "LMDB", File("/usr/lib/python3/dist-packages/lmdb"), Debian("python3-lmdb");
    MARIADB: "MariaDB", Function(|| exist(&["/usr/sbin/mariadbd", "/usr/lib/galera/libgalera_smm.so"])),
        Debian("mariadb-server galera-4");
    MOSQUITTO: "Mosquitto", File("/usr/sbin/mosquitto"), Debian("mosquitto");
    MYSQL: "MySQL", Program("mysqld-9"), CondaForge("mysql-server");
    NATS: "NATS", Program("nats-server"), Debian("nats-server");
    OMNIPAXOS: "the OmniPaxos example", Program("omnipaxos-kv"), Example("omnipaxos");
    OPENRAFT: "the openraft example", Program("openraft-kv"), Example("openraft");
    PATRONI: "Patroni", Command(&["/usr/bin/python3", "-c", "import patroni, etcd, psycopg2"]),
        Debian("patroni python3-etcd python3-psycopg2");
    POSTGRES: "PostgreSQL", File("/usr/lib/postgresql"), Debian("postgresql");
    RABBITMQ: "RabbitMQ",
        Function(|| exist(&["/usr/lib/rabbitmq/bin/rabbitmq-server", "/usr/lib/python3/dist-packages/pika"])),
        Debian("rabbitmq-server python3-pika");
    PYSYNCOBJ: "PySyncObj", Function(|| python_packages().join("pysyncobj").is_dir()), Pip("pysyncobj");
    REDIS: "Redis", Function(|| is_on_path("redis-server") && exist(&["/usr/lib/python3/dist-packages/redis"])),
        Debian("redis-server python3-redis");
    SEAWEEDFS: "SeaweedFS", Program("weed"), CondaForge("seaweedfs");
    TARANTOOL: "Tarantool", Program("tarantool"), Debian("tarantool");
    VALKEY: "Valkey", Program("valkey-server"), CondaForge("valkey-server");
    ZOOKEEPER: "ZooKeeper",
        Function(|| exist(&["/usr/share/java/zookeeper.jar", "/usr/lib/python3/dist-packages/kazoo"])),
        Debian("zookeeper python3-kazoo");
}

/// Checks that the machine meets the requirements of a live test.
///
/// # Panics
///
/// If a requirement is missing; the message names the package. Also if the calling test lacks `#[ignore]`, so
/// that its author notices even on a machine that has everything.
#[track_caller]
pub fn require(requirements: &[Requirement]) {
    let is_live_tier = std::env::args().any(|flag| flag == "--ignored" || flag == "--include-ignored");
    if let Some(error) = error(requirements, is_live_tier) {
        panic!("{error}");
    }
}

fn error(requirements: &[Requirement], is_live_tier: bool) -> Option<String> {
    if !is_live_tier {
        let reason = reason(requirements);
        return Some(format!(
            "this test belongs to the live tier: add #[ignore = \"{reason}\"]"
        ));
    }
    let missing = requirements.iter().filter(|requirement| !requirement.is_met());
    let lines: Vec<String> = missing
        .map(|requirement| format!("this test needs {}: {}", requirement.name, requirement.remedy()))
        .collect();
    (!lines.is_empty()).then(|| lines.join("\n"))
}

/// The reason for ignoring a test by default, such as "needs namespaces, etcd".
pub fn reason(requirements: &[Requirement]) -> String {
    let names: Vec<&str> = requirements.iter().map(|requirement| requirement.name).collect();
    format!("needs {}", names.join(", "))
}

/// The path of axe-core's script: the variable `AXE_CORE`, or else the copy of `.ci/install`.
pub fn axe_core_script() -> PathBuf {
    let installed = || Path::new(PREFIX).join("node_modules/axe-core/axe.min.js");
    std::env::var_os("AXE_CORE").map_or_else(installed, PathBuf::from)
}

/// The directory with the packages that `.ci/install` gets with pip.
pub fn python_packages() -> PathBuf {
    Path::new(PREFIX).join("python")
}

impl Requirement {
    fn is_met(&self) -> bool {
        match self.probe {
            Probe::Program(program) => is_on_path(program),
            Probe::Command(command) => succeeds(command),
            Probe::File(path) => exist(&[path]),
            Probe::Function(is_met) => is_met(),
        }
    }

    fn remedy(&self) -> String {
        match self.source {
            Source::Debian(packages) => format!("run `apt-get install {packages}`, or `.ci/install`"),
            Source::CondaForge(package) => {
                format!("install {package} from conda-forge, or run `.ci/install`")
            }
            Source::Npm(package) => {
                format!("run `npm install --prefix {PREFIX} {package}`, or `.ci/install`")
            }
            Source::Pip(package) => {
                format!("run `pip install --target {PREFIX}/python {package}`, or `.ci/install`")
            }
            Source::Example(name) => {
                format!("run `cargo install --path cluster/systems/{name}`, or `.ci/install`")
            }
            Source::Setting(instruction) => instruction.to_owned(),
        }
    }
}

fn is_on_path(program: &str) -> bool {
    let path = std::env::var_os("PATH").unwrap_or_default();
    std::env::split_paths(&path).any(|directory| directory.join(program).is_file())
}

fn exist(paths: &[&str]) -> bool {
    paths.iter().all(|path| Path::new(path).exists())
}

fn succeeds(command: &[&str]) -> bool {
    let output = Command::new(command[0])
        .args(&command[1..])
        .stdin(Stdio::null())
        .output();
    output.is_ok_and(|output| output.status.success())
}

fn can_open(device: &str) -> bool {
    File::options().read(true).write(true).open(device).is_ok()
}

fn has_namespaces() -> bool {
    can_open("/dev/net/tun")
        && succeeds(&["unshare", "--user", "--map-root-user", "--net", "--mount", "true"])
}

#[cfg(test)]
mod tests {
    use super::*;

    const SHELL: Requirement = Requirement {
        name: "a shell",
        probe: Probe::Program("sh"),
        source: Source::Debian("dash"),
    };

    #[test]
    fn a_missing_requirement_is_an_error_that_names_the_package() {
        assert_eq!(error(&[SHELL], true), None);
        for probe in [
            Probe::Program("no-such-database"),
            Probe::Command(&["sh", "-c", "exit 1"]),
            Probe::Command(&["no-such-database"]),
            Probe::File("/no/such/database"),
        ] {
            assert_eq!(
                error(&[SHELL, Requirement { probe, ..NATS }], true).unwrap(),
                "this test needs NATS: run `apt-get install nats-server`, or `.ci/install`"
            );
        }
    }

    #[test]
    fn a_default_test_cannot_have_requirements_even_if_they_are_met() {
        assert_eq!(
            error(&[SHELL], false).unwrap(),
            "this test belongs to the live tier: add #[ignore = \"needs a shell\"]"
        );
    }

    #[test]
    fn the_install_script_has_every_package() {
        let script =
            std::fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/../../.ci/install")).unwrap();
        let words: Vec<&str> = script.split([' ', '\n', '=', '@', '(', ')', ';']).collect();
        for requirement in ALL {
            if let Source::Debian(names)
            | Source::CondaForge(names)
            | Source::Npm(names)
            | Source::Pip(names)
            | Source::Example(names) = requirement.source
            {
                for name in names.split(' ') {
                    assert!(words.contains(&name), "add {name} to .ci/install");
                }
            }
        }
    }
}
