//! Fails the build on systems other than Linux, and sets `HARNESS_COMMIT`, the commit recorded in
//! `results.json`.
//!
//! The commit comes from the environment or, in release builds only, from git: debug builds would otherwise
//! be redone after every commit. Without git or outside a checkout, the variable stays unset.

use std::path::{Path, PathBuf};
use std::process::Command;

/// A change in these paths makes a build differ from its commit.
const SOURCES: [&str; 7] = [
    "Cargo.lock",
    "Cargo.toml",
    "checker",
    "cluster",
    "harness",
    "nemesis",
    "results",
];

fn main() {
    // On other systems, `cluster`, `nemesis`, `paxos` and `results` are empty crates, so the user sees this
    // one error instead of many from Linux-only code.
    if std::env::var("CARGO_CFG_TARGET_OS").as_deref() != Ok("linux") {
        println!(
            "cargo::error=harness needs Linux; on other systems, run it in a container: docs/how-to/installing.md"
        );
        return;
    }
    println!("cargo::rerun-if-env-changed=HARNESS_COMMIT");
    println!("cargo::rerun-if-changed=build.rs");
    if std::env::var_os("HARNESS_COMMIT").is_some() {
        // The compiler inherits the environment.
        return;
    }
    let is_release = std::env::var("PROFILE").is_ok_and(|profile| profile == "release");
    if let Some(commit) = is_release.then(commit).flatten() {
        println!("cargo::rustc-env=HARNESS_COMMIT={commit}");
    }
}

/// Returns the commit of this checkout, and tells Cargo which files it depends on.
fn commit() -> Option<String> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"))
        .parent()?
        .canonicalize()
        .ok()?;
    // A copy of the sources may be part of another repository.
    let top = git(&root, &["rev-parse", "--show-toplevel"])?;
    if Path::new(&top).canonicalize().ok()? != root {
        return None;
    }
    let described = git(
        &root,
        &["describe", "--always", "--dirty", "--abbrev=12", "--exclude=*"],
    )?;
    // Every commit and checkout appends to this file.
    let log = git(&root, &["rev-parse", "--git-path", "logs/HEAD"])?;
    let watched = SOURCES
        .map(|name| root.join(name))
        .into_iter()
        .chain([root.join(log)]);
    // Cargo treats a missing file as changed.
    for path in watched.filter(|path: &PathBuf| path.exists()) {
        println!("cargo::rerun-if-changed={}", path.display());
    }
    Some(described)
}

fn git(directory: &Path, arguments: &[&str]) -> Option<String> {
    let output = Command::new("git")
        .arg("-C")
        .arg(directory)
        .args(arguments)
        .output()
        .ok()?;
    let text = String::from_utf8(output.stdout).ok()?;
    let line = text.trim().to_owned();
    (output.status.success() && !line.is_empty() && !line.contains('\n')).then_some(line)
}
