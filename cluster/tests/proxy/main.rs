//! Live tests of the proxy backend and its nodes, without a sandbox: real loopback addresses, kernel TCP and
//! SIGKILL.
//!
//! Each test runs in a separate process ([`suite`]). Depending on its first argument, this program also acts
//! as a node, or as a harness that gets killed. `world/measure` compares the speed of the proxies and the
//! switch.

#![expect(
    clippy::unwrap_used,
    reason = "all of this is a test, though clippy cannot see it: it has its own runner"
)]

mod faults;
mod nodes;
mod streams;
mod wire;

// Node behaviour must not depend on the network backend, so run the same tests as for the switch.
#[path = "../world/held.rs"]
mod held;
#[path = "../world/logs.rs"]
mod logs;
#[path = "../world/node.rs"]
mod node;
#[path = "../world/pauses.rs"]
mod pauses;
#[path = "../world/processes.rs"]
#[expect(dead_code, reason = "disks need the sandbox")]
mod processes;
#[path = "../world/relay.rs"]
mod relay;
#[path = "../world/suite.rs"]
mod suite;
use wire as network;

/// How nodes are connected in these tests.
const BACKEND: cluster::Backend = cluster::Backend::Proxy;

use std::process::ExitCode;
use suite::Group;

const TESTS: Group = Group {
    modules: &[
        streams::TESTS,
        held::TESTS,
        faults::TESTS,
        nodes::TESTS,
        processes::TESTS,
        pauses::TESTS,
        logs::TESTS,
        relay::TESTS,
    ],
    requirements: &[],
    run: |test| {
        cluster::reaper::start().unwrap();
        test();
        ExitCode::SUCCESS
    },
};

fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let words: Vec<&str> = arguments.iter().map(String::as_str).collect();
    match words.as_slice() {
        ["node", rest @ ..] => node::main(rest),
        ["harness", rest @ ..] => nodes::harness(rest),
        _ => suite::main(&[TESTS]),
    }
}
