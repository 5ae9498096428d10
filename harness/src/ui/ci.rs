//! Output for CI servers: JUnit and Markdown files, and on GitHub an annotation and the job
//! summary.
//!
//! `GITHUB_ACTIONS` and `GITHUB_STEP_SUMMARY` are GitHub's documented variables. Nothing here
//! changes a verdict or an exit code: errors become warnings on stderr.

use anyhow::{Context, Result};
use results::{Results, RunDir, StoreError, annotation, junit_xml, junit_xml_of, markdown, markdown_of};
use std::fs;
use std::io::Write;
use std::path::Path;

/// GitHub ignores step summaries above this size.
const SUMMARY_BYTES_MAX: u64 = 1 << 20;

pub fn write_files(results: &Results, run: &RunDir) -> Result<()> {
    let directory = run.path().display().to_string();
    run.write("junit.xml", junit_xml(results, Some(&directory))?.as_bytes())?;
    run.write("summary.md", markdown(results, Some(&directory)).as_bytes())
        .map_err(|error: StoreError| error.into())
}

/// Checks the path of an output file before the run starts.
pub fn check_output_path(flag: &str, file: Option<&Path>) -> Result<()> {
    let Some(file) = file else { return Ok(()) };
    let directory = match file.parent() {
        Some(parent) if !parent.as_os_str().is_empty() => parent,
        _ => Path::new("."),
    };
    anyhow::ensure!(
        directory.is_dir(),
        "--{flag} {}: the directory {} does not exist",
        file.display(),
        directory.display()
    );
    anyhow::ensure!(
        !file.is_dir(),
        "--{flag} {}: expected a file, but this is a directory",
        file.display()
    );
    Ok(())
}

/// Whether [`publish`] has anything to write.
pub fn is_enabled(junit: Option<&Path>, summary: Option<&Path>) -> bool {
    let is_set = |name: &str| std::env::var_os(name).is_some_and(|value| !value.is_empty());
    junit.or(summary).is_some() || is_set("GITHUB_ACTIONS") || is_set("GITHUB_STEP_SUMMARY")
}

/// Writes the files of `--junit` and `--markdown`, and GitHub's annotation and job summary. Several
/// runs share one file each.
pub fn publish(runs: &[(&Results, Option<&str>)], junit: Option<&Path>, summary: Option<&Path>) {
    let write_files = || -> Result<()> {
        if let Some(file) = junit {
            let xml = junit_xml_of(runs)?;
            fs::write(file, xml).with_context(|| format!("cannot write --junit {}", file.display()))?;
        }
        if let Some(file) = summary {
            fs::write(file, markdown_of(runs))
                .with_context(|| format!("cannot write --markdown {}", file.display()))?;
        }
        Ok(())
    };
    if let Err(error) = write_files() {
        eprintln!("warning: {error:#}");
    }
    if std::env::var_os("GITHUB_ACTIONS").is_some_and(|value| value == "true") {
        let invalid = runs
            .iter()
            .find(|(results, _)| results.conclusion.headline().is_some());
        let mut candidates = invalid.into_iter().chain(runs);
        if let Some(line) = candidates.find_map(|(results, _)| annotation(results)) {
            crate::process::ci_commands::print_annotation(&line);
        }
    }
    append_job_summary(|| markdown_of(runs));
}

/// Appends Markdown to GitHub's job summary, if there is one.
pub fn append_job_summary(summary: impl FnOnce() -> String) {
    if let Some(file) = std::env::var_os("GITHUB_STEP_SUMMARY").filter(|file| !file.is_empty())
        && let Err(error) = append(Path::new(&file), &summary())
    {
        eprintln!("warning: cannot write GITHUB_STEP_SUMMARY: {error:#}");
    }
}

fn append(file: &Path, summary: &str) -> Result<()> {
    let mut file = fs::File::options().create(true).append(true).open(file)?;
    let length = file.metadata()?.len();
    anyhow::ensure!(
        length + (summary.len() as u64) < SUMMARY_BYTES_MAX,
        "the file has {length} bytes already, and GitHub's limit is {SUMMARY_BYTES_MAX}"
    );
    // The existing text may lack a final newline.
    file.write_all(format!("\n{summary}").as_bytes())?;
    Ok(())
}
