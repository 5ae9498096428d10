//! `harness check FILE... --join yes`: checks several files as one history, such as the logs of the nodes of one run.

use super::super::history_file;
use super::analyse;
use crate::analysis::RunAnalysis;
use crate::cli::CheckOptions;
use anyhow::{Context, Result};
use checker::Watch;
use results::text::{line, listed};
use std::io::Write;
use std::os::fd::AsRawFd;
use std::path::Path;

pub fn check(options: &CheckOptions, watch: &Watch) -> Result<RunAnalysis> {
    // Other readings need the history again, so a pipe would not do.
    let mut joined = tempfile::tempfile().context("cannot create a temporary file for --join")?;
    let (mut starts, mut lines) = (Vec::new(), 0);
    for name in &options.what {
        let path = history_file(Path::new(name));
        let path = path.with_context(|| format!("{} is no history file, which --join needs", line(name)))?;
        let bytes = std::fs::read(path).with_context(|| format!("cannot read {}", line(name)))?;
        let mut bytes = bytes.strip_prefix(b"\xef\xbb\xbf").unwrap_or(&bytes).to_vec();
        bytes.extend(bytes.last().is_some_and(|last| *last != b'\n').then_some(b'\n'));
        joined
            .write_all(&bytes)
            .context("cannot write the temporary file for --join")?;
        starts.push(format!("{} from line {}", line(name), lines + 1));
        lines += memchr::memchr_iter(b'\n', &bytes).count();
    }
    let starts = listed(&starts, "and");
    match analyse(options, &format!("/proc/self/fd/{}", joined.as_raw_fd()), watch) {
        Ok(mut analysis) => {
            analysis
                .results
                .remarks
                .push(format!("The files were joined: {starts}."));
            Ok(analysis)
        }
        Err(error) => anyhow::bail!("in the joined files ({starts}): {}", error.root_cause()),
    }
}
