//! `harness paxos-node`: a node of the built-in Paxos, started by its descriptor
//! `systems/paxos.toml`.

use crate::cli::PaxosNodeOptions;
use crate::process::exit;
use paxos::{Format, NodeOptions};
use std::process::ExitCode;
use tracing_subscriber::filter::{LevelFilter, Targets};
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::util::SubscriberInitExt;

pub fn run(options: PaxosNodeOptions) -> ExitCode {
    // `harness test` adds the time to each line.
    let layer = tracing_subscriber::fmt::layer()
        .with_writer(std::io::stderr)
        .without_time()
        .with_target(false)
        .with_level(false)
        .with_ansi(false);
    let filter = Targets::new()
        .with_default(LevelFilter::WARN)
        .with_target("paxos", options.log);
    tracing_subscriber::registry().with(layer).with(filter).init();
    let mut node = NodeOptions::new(options.id, options.listen, options.peers, options.data);
    node.bug = options.bug;
    node.format = match options.release {
        1 => Format::One,
        _ => Format::Two,
    };
    node.checkpoint_bytes = usize::try_from(options.checkpoint_bytes).unwrap_or(usize::MAX);
    exit::of_service(paxos::run(node))
}
