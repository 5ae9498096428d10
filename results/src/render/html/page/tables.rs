//! The tables in the lower half of the page: coverage, checks, environment and files.

use crate::document::versions::VersionMixRow;
use crate::document::{Check, Environment, Results, RunInfo, SystemRow};
use crate::run::Run;
use crate::text::{binary, count, counted, file_size, names, seconds, stretch, visible};
use checker::{Analysis, Capability};
use evidence::coverage::{Coverage, Tally};

/// Operations under one kind of fault.
pub struct KindView {
    pub name: String,
    pub count: String,
    /// How long faults were active.
    pub active: String,
    /// Operations that started during that time.
    pub started: Tally,
    /// The CSS class of the fault kind in the drawings.
    pub swatch: &'static str,
}

/// The CSS class that a fault kind has in the drawings.
pub fn swatch(kind: &str) -> &'static str {
    match kind {
        "partition" => "partition",
        "kill" | "terminate" | "member" | "upgrade" => "kill",
        "pause" => "pause",
        _ => "disturbed",
    }
}

pub fn kinds(coverage: &Coverage) -> Vec<KindView> {
    let view = |name: String, swatch, number: String, active_ns, started: Tally| KindView {
        name,
        count: number,
        active: format!("{:.1} s", seconds(active_ns)),
        started,
        swatch,
    };
    let mut views: Vec<KindView> = coverage
        .kinds
        .iter()
        .map(|kind| {
            let name = crate::text::fault::kind(&kind.kind);
            let swatch = swatch(&kind.kind);
            view(name, swatch, count(kind.installed), kind.active_ns, kind.begun)
        })
        .collect();
    if !coverage.kinds.is_empty() && coverage.knows_nodes {
        views.push(view(
            "no quorum (caused by the above)".to_owned(),
            "no-quorum",
            count(coverage.no_quorum.len()),
            coverage.no_quorum_ns(),
            coverage.no_quorum_begun,
        ));
    }
    if !coverage.quorum_on_and_off.is_empty() {
        views.push(view(
            "quorum on and off (caused by the above)".to_owned(),
            "on-and-off",
            count(coverage.quorum_on_and_off.len()),
            coverage.quorum_on_and_off_ns(),
            coverage.on_and_off_begun,
        ));
    }
    let calm = "no active fault".to_owned();
    views.push(view(calm, "none", String::new(), coverage.calm_ns, coverage.calm));
    views
}

/// The cells for a period in which the nodes had certain versions: `3 × 2.10, 2 × 2.12`, its duration, and
/// `read 1,200 of 1,210, write 980 of 1,004`.
pub fn versions(mix: &VersionMixRow) -> [String; 3] {
    let nodes = mix
        .nodes
        .iter()
        .map(|(version, nodes)| format!("{nodes} × {version}"));
    let served = mix.operations.iter();
    let served = served.map(|(f, served)| format!("{f} {} of {}", count(served.ok), count(served.total)));
    [
        Vec::from_iter(nodes).join(", "),
        format!("{:.1} s", mix.duration_s),
        Vec::from_iter(served).join(", "),
    ]
}

/// Figures with their descriptions, below the table of faults.
pub fn figures(results: &Results, coverage: &Coverage) -> Vec<(String, String)> {
    let whole = coverage.whole_of_shares();
    let mut figures = vec![
        (
            format!("{:.0} %", results.coverage.overlap_share * 100.0),
            format!("of {whole} overlapped another on the same object"),
        ),
        (
            format!("{:.1} %", results.coverage.unknown_share * 100.0),
            format!("of {whole} have an unknown outcome; each one weakens the check"),
        ),
    ];
    if let Some(latency) = &results.ops.latency_ms {
        let [median, p99] = [latency.p50, latency.p99].map(|ms| stretch((ms * 1e6) as u64));
        figures.push((
            median,
            format!("median latency of successful operations; 99 % of them took at most {p99}"),
        ));
    }
    if let Some((median, worst)) = coverage.recovery() {
        figures.push((
            stretch(median),
            format!(
                "median time from a fault's end until each kind of operation succeeded; {} at worst",
                stretch(worst)
            ),
        ));
    }
    figures
}

/// The figures of a run that has only stepped rounds.
pub fn search(results: &Results) -> Vec<(&'static str, String)> {
    let mut rows = Vec::from_iter(results.stepped_rounds.map(|it| ("Stepped rounds", count(it))));
    let faults = results.run.as_ref().map_or_default(RunInfo::stepped_faults);
    rows.extend((!faults.is_empty()).then(|| ("Faults of the search", names(&faults))));
    if let Some(trace) = &results.steps {
        let elapsed_ms = trace
            .steps
            .iter()
            .fold(0u64, |sum, it| sum.saturating_add(it.elapsed_ms));
        let time = stretch(elapsed_ms.saturating_mul(1_000_000));
        rows.push((
            "The round above",
            format!("{} in {time} of virtual time", counted(trace.steps.len(), "step")),
        ));
    }
    rows
}

/// The CSS class and the symbol for the verdict of a check.
pub fn sign(check: &Check) -> (&'static str, &'static str) {
    match check.verdict.as_str() {
        "valid" => ("sign-valid", "✓"),
        "invalid" => ("sign-invalid", "✕"),
        "not-asked" => ("sign-none", "–"),
        _ => ("sign-unknown", "?"),
    }
}

/// Whether an independent checker verified the verdict's proof. Individual anomalies need no proof.
pub fn is_verified(analysis: &Analysis) -> bool {
    let has_proofs = !analysis.model.has(Capability::Anomalies) || analysis.isolation.is_some();
    has_proofs && analysis.violations.iter().all(|it| it.shrink.verified)
}

pub fn checker_note(analysis: &Analysis) -> String {
    let searched = match analysis.stats.states {
        0 => "no search needed".to_owned(),
        states => format!(
            "{} searched with up to {}",
            counted(states, "state"),
            binary(analysis.stats.peak_bytes)
        ),
    };
    let objects = if analysis.consistency.is_compositional() {
        format!(
            "{} in parallel",
            counted(analysis.keys.total, analysis.model.noun())
        )
    } else {
        format!("all {}s together", analysis.model.noun())
    };
    let is_undecided = !analysis.undecided.is_empty()
        || !analysis.consistency.is_compositional() && analysis.keys.unknown > 0;
    let limit = if !is_undecided && !analysis.reached_time_limit() {
        "no limit was reached"
    } else {
        "a limit was reached"
    };
    let verified = if is_verified(analysis) {
        "; every proof was verified by a second, independent checker"
    } else {
        ""
    };
    format!(
        "Checker: {objects}, the largest with {}; algorithm “{}”; {searched}; {limit}{verified}.",
        counted(analysis.stats.largest_key_ops, "operation"),
        analysis.stats.algorithm
    )
}

pub fn environment(run: &RunInfo, results: &Results) -> Vec<(&'static str, String)> {
    let machine = &run.environment;
    let (os, cores) = (visible(&machine.os, 80), counted(machine.cpus, "core"));
    let mut host = format!(
        "{os} · {cores} · {:.0} GiB",
        machine.memory_bytes as f64 / (1u64 << 30) as f64
    );
    host.extend(machine.load_max.map(|load| format!(" · load up to {load:.1}")));
    let clock = match machine.clock_error_ms {
        None => "one monotonic clock since the start of the setup; log lines are timed on arrival".to_owned(),
        Some(error) => format!(
            "operations and faults: the monotonic clock of the harness; log lines of the hosts: the same clock, \
             give or take {error:.1} ms"
        ),
    };
    let program = results.system.as_ref().map(|it| it.checksums(12));
    let mut rows = vec![
        ("System under test", system(run, results.system.as_ref())),
        (
            "Program",
            program
                .filter(|it| !it.is_empty())
                .unwrap_or("unknown".to_owned()),
        ),
        ("Started by", visible(&run.command.join(" "), 300)),
        ("Nodes", format!("{}, one process each", names(&run.nodes))),
        ("Network", network(&machine.network)),
        ("Harness", harness(machine, run.seed)),
        ("Host", host),
        ("Clock", clock),
        ("Started", visible(&run.started_at, 40)),
    ];
    rows.extend(run.replay_of.as_ref().map(|id| ("Replay of", visible(id, 60))));
    rows
}

/// The system and its version: `paxos · harness 0.1.0`.
fn system(run: &RunInfo, known: Option<&SystemRow>) -> String {
    let version = known.and_then(|system| system.version.as_ref());
    let mut parts = vec![visible(&run.system, 60)];
    parts.extend(version.map(|version| visible(version, 60)));
    parts.join(" · ")
}

/// Version and commit of the harness, and the seed: `0.4.0 (a41c9e2) · seed 7`.
fn harness(machine: &Environment, seed: u64) -> String {
    let commit = machine.commit.as_ref();
    let commit = commit.map_or_else(String::new, |commit| format!(" ({})", visible(commit, 20)));
    format!("{}{commit} · seed {seed}", machine.harness)
}

/// Describes how the nodes were connected, and the limitations of that backend.
fn network(backend: &str) -> String {
    match backend {
        "messages" => {
            "messages over the nodes' stdin and stdout, subject to the rules of their links; no duplication \
             or corruption; disks and clocks are the host's"
                .to_owned()
        }
        "proxy" => {
            "proxy: a proxy for each directed link on loopback; no timed loss, duplication or reordering; \
             packets are counted as chunks of a stream"
                .to_owned()
        }
        "hosts" => {
            "hosts: the real network between the hosts; faults drop packets in their kernels".to_owned()
        }
        switch => format!(
            "{}: a namespace and an address per node; every packet passes through the harness",
            visible(switch, 20)
        ),
    }
}

/// The run's files with their descriptions. If the directory is known, files that do not exist are omitted.
pub fn files(data: &Run<'_>, results: &Results) -> Vec<(String, String)> {
    let directory = data.directory;
    let describe = |name: &str| match name {
        "report" => "this page; needs no network",
        "history" => "every operation and fault, one per line",
        "schedule" => "the planned faults",
        "steps" => "the steps of the round above, for --schedule",
        "trace" => "the messages, calls and log lines of those steps",
        "options" => "every option of the run",
        "nodes" => "each node's output, command and data",
        "descriptor" => "the system's descriptor; beside it the small files that it refers to",
        "data-files" => "the sizes of the nodes' data files around each restart",
        "junit" => "the checks in JUnit format, for CI servers",
        "summary" => "a summary of this page in Markdown",
        "drawing" => "the drawing above as a file",
        "counterexample" => "the operations above, as input for harness check",
        "witness" => "a legal order for each object",
        _ => "",
    };
    let size = |file: &str| match directory.map(|directory| directory.join(file).metadata()) {
        Some(Ok(metadata)) if metadata.is_file() => format!(", {}", file_size(metadata.len())),
        _ => String::new(),
    };
    let mut files = Vec::new();
    for (name, file) in &results.files {
        if name == "report" {
            // Omit the size: the report is still being written, so an existing file is an older version.
            files.push((file.clone(), describe(name).to_owned()));
        } else if directory.is_none_or(|directory| directory.join(file).exists()) {
            files.push((file.clone(), format!("{}{}", describe(name), size(file))));
        }
    }
    // Files that only some runs have.
    for (file, description) in [
        ("capture.pcapng", "every packet; Wireshark opens it"),
        ("replays.jsonl", "the result of each replay, one per line"),
    ] {
        if directory.is_some_and(|directory| directory.join(file).is_file()) {
            files.push((file.to_owned(), format!("{description}{}", size(file))));
        }
    }
    files.push((
        "results.json".to_owned(),
        "verdict, counterexample, coverage, checks".to_owned(),
    ));
    files
}
