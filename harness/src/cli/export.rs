//! Options of `harness export` and `harness init`.

use super::check::CheckArgs;
use super::values::parse_workload;
use crate::plan::config::Origins;
use clap::{Args, ValueEnum};
use std::path::PathBuf;

/// Options of `harness export`.
#[derive(Clone, Debug, Args)]
pub struct ExportOptions {
    /// Output format
    pub format: ExportFormat,

    /// Run (latest, latest:invalid, -1, a seed, a prefix of its id, a directory) or history file. For `issue`, also a
    /// step file that `harness shrink` has reduced: DIRECTORY/other-steps-1.json
    #[arg(default_value = "latest", allow_hyphen_values = true, value_name = "RUN|FILE")]
    pub what: String,

    /// Export a single object, without evidence rules
    #[arg(
        long,
        value_name = "KEY",
        conflicts_with = "evidence",
        allow_hyphen_values = true
    )]
    pub key: Option<String>,

    /// The model, the guarantees of the system, and the limits.
    #[command(flatten)]
    pub settings: CheckArgs,

    /// How to read a history file of another tool.
    #[command(flatten)]
    pub input: super::InputOptions,

    /// Output file [default: stdout]
    #[arg(short, long, value_name = "FILE")]
    pub output: Option<PathBuf>,

    /// Directory of the stored runs
    #[arg(long, value_name = "DIR", default_value = "store")]
    pub store: PathBuf,

    /// The source of each option.
    #[arg(skip)]
    pub origins: Origins,
}

impl ExportOptions {
    /// Whether the options ask for another check than a stored run's own.
    pub fn asks_for_new_check(&self) -> bool {
        self.settings.model.is_set() || CheckArgs::is_typed(&self.origins)
    }
}

/// The formats of `harness export`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum ExportFormat {
    /// Trace of the run for ui.perfetto.dev
    Perfetto,
    /// Jepsen history
    Edn,
    /// Table with a row for each operation
    Csv,
    /// Drawing of the counterexample
    Svg,
    /// Markdown bug report for the system's maintainers, with the operations, faults, logs and steps to
    /// reproduce. After `harness shrink`, it describes the minimal case
    Issue,
}

/// Options of `harness init`.
#[derive(Clone, Debug, Args)]
pub struct InitOptions {
    /// Directory of the project
    #[arg(default_value = ".")]
    pub directory: PathBuf,

    /// Write a descriptor, a client program in this language and an example server; http, grpc, resp,
    /// sql, text, command and terminal need no client program. On a terminal, `harness init` asks for missing options
    #[arg(long, value_name = "LANGUAGE", conflicts_with = "ci")]
    pub lang: Option<Language>,

    /// Convert this Compose file to a descriptor, which runs without Docker. --lang adds the operations of
    /// the clients
    #[arg(long, value_name = "FILE", conflicts_with_all = ["ci", "start"])]
    pub compose: Option<PathBuf>,

    /// Compose service to convert to a node (repeatable) [default: chosen automatically, see `harness docs
    /// images`]
    #[arg(long, value_name = "NAME", requires = "compose")]
    pub service: Vec<String>,

    /// Command that starts a node of your system, such as 'mydb --listen {ip}:7000 --dir {data}';
    /// {node} is its name, {first} the address of the first node. Quotes work as in a shell [default: the example server]
    #[arg(long, value_name = "COMMAND", conflicts_with_all = ["ci", "examples"], allow_hyphen_values = true)]
    pub start: Option<String>,

    /// URL that returns 2xx when a node is ready, such as http://{ip}:8000/health; with --lang resp
    /// also an address that answers PING: resp://{ip}:6379; with --lang sql the URL of the database:
    /// postgres://postgres@{ip}:5432/postgres or mysql://root@{ip}:3306/test [default: --port is open]
    #[arg(long, value_name = "URL", requires = "start")]
    pub ready: Option<String>,

    /// Port on which a node serves clients, such as 7000 or 500{index}; {port} in --start [default: 7000]
    #[arg(long, value_name = "PORT", requires = "start", conflicts_with = "ready")]
    pub port: Option<String>,

    /// Workload of your system (see `harness list workloads`) [default: register; client programs
    /// also get cas-register]. Needs --start or --compose
    #[arg(long, value_name = "WORKLOAD", value_parser = parse_workload)]
    pub clients_do: Option<String>,

    /// Write an example service with a custom workload, and a model program in Python or, with --lang go, in Go
    #[arg(long, conflicts_with_all = ["ci", "compose", "start", "clients_do"])]
    pub own_model: bool,

    /// Write the example programs of the tutorials to docs/examples
    #[arg(long, conflicts_with_all = ["lang", "ci", "compose", "own_model", "print"])]
    pub examples: bool,

    /// Do not run `harness doctor` on the new descriptor
    #[arg(long)]
    pub no_check: bool,

    /// Write a job for this CI server
    #[arg(long, value_name = "SERVER")]
    pub ci: Option<CiServer>,

    /// Arguments of `harness` in the job. A nightly campaign repeats the test with new seeds
    #[arg(
        long,
        value_name = "ARGUMENTS",
        default_value = "test --time-limit 60",
        allow_hyphen_values = true
    )]
    pub run: String,

    /// Command that installs the harness in the job [default: a cached build of this commit, from a Git
    /// repository whose address `init` asks for; in a clone of the harness, a build of that clone]
    #[arg(long, value_name = "COMMAND")]
    pub install: Option<String>,

    /// Number of pods in the Job of --ci kubernetes [default: 4]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=1000))]
    pub pods: Option<u32>,

    /// Container image with the harness and the system under test, for --ci kubernetes
    #[arg(long, value_name = "IMAGE")]
    pub pod_image: Option<String>,

    /// Print instead of writing files: the job with --ci, the descriptor with --compose, and the client
    /// program or the descriptor's workloads with --lang
    #[arg(long)]
    pub print: bool,

    /// The gRPC method that the user has chosen for each function.
    #[arg(skip)]
    pub methods: std::collections::BTreeMap<&'static str, String>,

    /// The subdirectory for the new programs, with a final slash. Empty if their names are free in the project.
    #[arg(skip)]
    pub programs: &'static str,
}

/// The values of `--lang`: languages of client programs, and protocols that need none.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Language {
    /// Python 3: client.py
    Python,
    /// Go: client.go
    Go,
    /// Bash with curl: client.sh
    #[value(alias = "sh")]
    Shell,
    /// Rust: client.rs
    #[value(alias = "rs")]
    Rust,
    /// Java 17 or later: Client.java
    Java,
    /// HTTP requests in the descriptor, without a client program
    Http,
    /// gRPC requests in the descriptor, from the project's .proto files; needs --start. The default if there are such files
    Grpc,
    /// Redis commands (RESP) in the descriptor, without a client program
    Resp,
    /// SQL statements in the descriptor, for servers with the protocol of PostgreSQL or MySQL,
    /// without a client program; needs --start
    Sql,
    /// Lines of text over TCP, without a client program; needs --start
    Text,
    /// Your own command-line client, which runs once for each operation; needs --start
    Command,
    /// Lines on the stdin of a node, with the responses in its output; needs --start
    Terminal,
}

/// The values of `--ci`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum CiServer {
    /// GitHub Actions: .github/workflows/harness.yml
    Github,
    /// GitLab: .gitlab-ci.yml
    Gitlab,
    /// A Kubernetes Job that divides a campaign among pods: harness-job.yml
    Kubernetes,
}
