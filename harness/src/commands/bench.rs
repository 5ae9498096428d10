//! `harness bench`: the speed of the built-in Paxos, its limits, and a comparison with etcd.

use super::{bench_checker, json, print_text, refuse};
use crate::batch::bench::{self, Document, text};
use crate::cli::{BenchCommand, BenchFormat, BenchOptions};
use crate::process::stop::Stop;
use crate::process::{error_text, exit};
use anyhow::{Context, Result};
use std::process::ExitCode;

pub fn bench(options: &BenchOptions) -> Result<ExitCode> {
    if let Some(BenchCommand::Checker(options)) = &options.command {
        return bench_checker::bench_checker(options);
    }
    if let Err(error) = bench::validate(options) {
        return Ok(refuse(error_text(&error)));
    }
    Ok(match measure(options)? {
        Outcome::Stopped(code) => ExitCode::from(code),
        Outcome::Measured(document) => print_text(&match options.format {
            BenchFormat::Human => text::human(&document),
            BenchFormat::Json => json(&document),
        }),
    })
}

enum Outcome {
    Measured(Box<Document>),
    Stopped(u8),
}

fn measure(options: &BenchOptions) -> Result<Outcome> {
    // `block_on` starts the nodes on the main thread. The kernel kills them when that thread ends.
    let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build()?;
    runtime.block_on(async {
        let mut stop = Stop::listen().context("cannot listen for signals")?;
        // Dropping the measurement stops the nodes and deletes their data.
        tokio::select! {
            document = bench::run(options) => Ok(Outcome::Measured(Box::new(document?))),
            () = stop.wait() => Ok(Outcome::Stopped(stop.requested().unwrap_or(exit::INTERRUPTED))),
        }
    })
}
