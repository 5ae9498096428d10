//! `harness init --examples`: the files of `docs/examples`, so that the manual's commands work without a clone.

use super::write_new;
use anyhow::{Context, Result};
use std::fs;
use std::path::Path;

macro_rules! examples {
    ($($name:literal,)*) => {
        &[$(($name, include_str!(concat!("../../../../docs/examples/", $name)))),*]
    };
}

const EXAMPLES: &[(&str, &str)] = examples![
    "accept-below-promise.json",
    "cas_model.py",
    "consul.toml",
    "github-shards.yml",
    "h2.toml",
    "journal.py",
    "journal.toml",
    "kubernetes-nodes.yml",
    "kubernetes-reports.yml",
    "lease.go",
    "lease.toml",
    "longest-log.json",
    "mydb.py",
    "own_history.go",
    "paxos.py",
    "paxos.toml",
    "raft.py",
    "raft.toml",
    "vault.toml",
];

/// Writes the files that are missing, and returns a summary for the user.
pub fn write(project: &Path) -> Result<String> {
    let (directory, mut summary) = (project.join("docs/examples"), String::new());
    fs::create_dir_all(&directory).with_context(|| format!("cannot create {}", directory.display()))?;
    for (name, text) in EXAMPLES {
        let path = directory.join(name);
        match fs::read(&path) {
            Ok(old) if old == text.as_bytes() => {}
            Ok(_) => summary += &format!("Kept {}, which differs from the example.\n", path.display()),
            Err(_) => write_new(&path, text, "move it away")?,
        }
    }
    Ok(format!(
        "{summary}The examples are in {}.\nNext: harness docs your-raft, or harness docs your-paxos\n",
        directory.display()
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_example_is_written_and_no_file_is_replaced() {
        let project = tempfile::tempdir().unwrap();
        let written = project.path().join("docs/examples");
        write(project.path()).unwrap();
        let examples = fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/examples")).unwrap();
        for example in examples.flatten().filter(|it| it.path().is_file()) {
            assert!(
                fs::read(written.join(example.file_name())).ok() == fs::read(example.path()).ok(),
                "{example:?}"
            );
        }
        fs::write(written.join("raft.py"), "mine").unwrap();
        assert_eq!(write(project.path()).unwrap().matches("Kept").count(), 1);
        assert_eq!(fs::read_to_string(written.join("raft.py")).unwrap(), "mine");
    }
}
