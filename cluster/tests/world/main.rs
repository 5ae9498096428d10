//! The sandbox, the network, processes and disks, for real: namespaces, TUN devices, SIGKILL, FUSE.
//!
//! This is a test runner of its own, for the sandbox must be entered before any thread exists. It runs the tests
//! that look at the sandbox from outside, enters it, and runs the others inside. It is also, by its first argument,
//! every program that the tests need: a node ([`node`]), somebody who enters the sandbox ([`visitor`]), a user of a disk
//! ([`conformance`]), and the measurements ([`measure`]):
//!
//! ```text
//! cargo test --release -p cluster --test world -- measure
//! ```
//!
//! Where namespaces cannot be had it says why and skips; with CI=true in the environment that is a failure.

#![expect(
    clippy::unwrap_used,
    reason = "all of this is a test, though clippy cannot see it: it has its own runner"
)]

mod apart;
mod captures;
mod clocks;
mod conformance;
mod disk_faults;
mod disks;
mod faults;
mod images;
mod logs;
mod measure;
mod network;
mod node;
mod outside;
mod pauses;
mod postgres;
mod processes;
mod suite;
mod visitor;

use cluster::sandbox::{Side, enter};
use std::process::{Command, ExitCode};
use std::time::Duration;
use suite::Suite;

/// How nodes are connected in the tests of processes, which are those of the proxies as well.
const BACKEND: cluster::Backend = cluster::Backend::Switch;

fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let words: Vec<&str> = arguments.iter().map(String::as_str).collect();
    match words.as_slice() {
        ["node", rest @ ..] => return node::main(rest),
        ["disk-work", rest @ ..] => return measure::disk::main(rest),
        ["conformance", rest @ ..] => return conformance::main(rest),
        ["visitor", rest @ ..] => return visitor::main(rest),
        _ => {}
    }
    let filter = words.iter().find(|word| !word.starts_with('-')).copied();
    let mut suite = Suite::new(filter);
    if words.contains(&"--list") {
        return suite.list(&[
            outside::TESTS,
            &[outside::ORDINARY_USER],
            network::TESTS,
            faults::TESTS,
            captures::TESTS,
            processes::TESTS,
            apart::TESTS,
            images::TESTS,
            postgres::TESTS,
            pauses::TESTS,
            logs::TESTS,
            clocks::TESTS,
            disks::TESTS,
            disk_faults::TESTS,
        ]);
    }
    if filter != Some("measure") {
        suite.run(outside::TESTS);
    }
    let mut ordinary_user = None;
    if filter.is_some() {
        suite.run(&[outside::ORDINARY_USER]);
    } else {
        let mut again = Command::new(std::env::current_exe().unwrap());
        ordinary_user = Some(again.arg(outside::ORDINARY_USER.0).spawn().unwrap());
    }
    let with_ordinary_user = |code: ExitCode| match ordinary_user.map(|mut test| test.wait().unwrap()) {
        Some(status) if !status.success() => ExitCode::FAILURE,
        _ => code,
    };
    match enter() {
        Err(why) => with_ordinary_user(suite.skip_rest(&why)),
        Ok(Side::Outside { exit_code }) => with_ordinary_user(u8::try_from(exit_code).unwrap_or(255).into()),
        Ok(Side::Inside) if filter == Some("measure") => measure::main(),
        Ok(Side::Inside) => {
            suite.end_by(Duration::from_secs(240));
            suite.run(network::TESTS);
            suite.run(faults::TESTS);
            suite.run(captures::TESTS);
            suite.run(processes::TESTS);
            suite.run(apart::TESTS);
            suite.run(images::TESTS);
            suite.run(postgres::TESTS);
            suite.run(pauses::TESTS);
            suite.run(logs::TESTS);
            suite.run(clocks::TESTS);
            match disks::unavailable() {
                None => {
                    suite.run(disks::TESTS);
                    suite.run(apart::DISK_TESTS);
                    suite.run(images::DISK_TESTS);
                    suite.run(disk_faults::TESTS);
                }
                Some(why) => suite.skip("disks", &why),
            }
            suite.finish()
        }
    }
}
