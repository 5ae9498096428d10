//! Resolves run names on the command line: `latest`, `-2`, a seed, an identifier, or a path.

use super::{RunDir, Store, StoreError, VerdictFilter, id_of};
use crate::text::{counted, visible};
use std::path::{Component, Path, PathBuf};

/// Maximum number of runs listed in an error.
const LISTED_MAX: usize = 6;

impl Store {
    /// Finds a run by its name.
    ///
    /// A name is `latest`, `current`, `-1` for the newest run, `-2` for its predecessor, a seed, an
    /// identifier or a unique prefix of one, `latest:invalid` (or another verdict), or a directory. A whole
    /// identifier or seed takes precedence over a prefix, a run over its replays, and all other names over a
    /// directory without a slash.
    ///
    /// # Errors
    /// Returns [`StoreError::Name`], with a list of candidates, if the name matches no run or several runs.
    /// Returns [`StoreError::Version`] if a newer version of the harness wrote the run.
    pub fn find(&self, spec: &str) -> Result<RunDir, StoreError> {
        let path = self.locate(spec).or_else(|error| {
            let directory = named_directory(self.root(), spec);
            directory.filter(|path| is_run(path)).ok_or(error)
        })?;
        let run = RunDir::at(&path);
        run.check_version()?;
        Ok(run)
    }

    fn locate(&self, spec: &str) -> Result<PathBuf, StoreError> {
        let fail = |problem: &str| {
            let (spec, root) = (visible(spec, 200), self.root().display());
            StoreError::Name(format!("cannot find the run `{spec}` in {root}: {problem}"))
        };
        if is_path(spec) {
            return match named_directory(self.root(), spec) {
                Some(path) if is_run(&path) => Ok(path),
                Some(_) => Err(fail("this directory is not a run, since it has no history.jsonl")),
                None => Err(fail("there is no such file or directory")),
            };
        }
        let runs = self.runs();
        if runs.is_empty() {
            return Err(fail("there are no runs; start one with `harness test`"));
        }
        let total = counted(runs.len(), "run");
        if let Some(Ok(number)) = spec.strip_prefix('-').map(str::parse::<usize>) {
            let run = number.checked_sub(1).and_then(|index| runs.get(index));
            return run
                .cloned()
                .ok_or_else(|| fail(&format!("the store has {total}; -1 is the newest")));
        }
        if spec == "latest" || spec == "current" {
            return Ok(runs[0].clone());
        }
        if let Some(wanted) = spec.strip_prefix("latest:") {
            let names = VerdictFilter::expected();
            let wanted = VerdictFilter::from_name(wanted)
                .ok_or_else(|| fail(&format!("expected {names} after `latest:`")))?;
            let run = runs.iter().find(|path| {
                let results = RunDir::at(path).results();
                results.is_some_and(|it| wanted.matches(it.verdict, it.failure()))
            });
            return run
                .cloned()
                .ok_or_else(|| fail(&format!("none of the {total} has this verdict")));
        }
        match matching(spec, &runs).as_slice() {
            [run] => Ok(run.clone()),
            [] => Err(fail(&format!("no such run; the newest are\n{}", list(&runs)))),
            several => Err(fail(&format!(
                "{} runs have this name; type more of the identifier:\n{}",
                several.len(),
                list(several)
            ))),
        }
    }
}

/// Finds the runs that match `spec` as an identifier, else as a seed, else as a prefix of an identifier.
fn matching(spec: &str, runs: &[PathBuf]) -> Vec<PathBuf> {
    if spec.is_empty() {
        return Vec::new();
    }
    let seed = format!("-{spec}");
    let criteria: [&dyn Fn(&str) -> bool; 3] = [&|id| id == spec, &|id| id.ends_with(&seed), &|id| {
        id.starts_with(spec)
    }];
    let matches =
        criteria.map(|is_match| Vec::from_iter(runs.iter().filter(|path| is_match(&id_of(path))).cloned()));
    let found = matches
        .into_iter()
        .find(|found| !found.is_empty())
        .unwrap_or_default();
    // Replays share the seed of the original run, so prefer the original.
    let is_original = |path: &PathBuf| {
        RunDir::at(path)
            .info()
            .is_none_or(|info| info.replay_of.is_none())
    };
    let (originals, replays): (Vec<_>, Vec<_>) = found.into_iter().partition(is_original);
    if originals.is_empty() { replays } else { originals }
}

/// Formats runs as lines with identifier, verdict and reason.
fn list(runs: &[PathBuf]) -> String {
    let line = |path: &PathBuf| {
        let row = RunDir::at(path).row();
        let verdict = row.label();
        format!(
            "  {}  {verdict:7}  {}",
            visible(&row.id, 60),
            visible(&row.sentence, 70)
        )
    };
    let mut lines: Vec<String> = runs.iter().take(LISTED_MAX).map(line).collect();
    if runs.len() > LISTED_MAX {
        lines.push(format!(
            "  and {} more: harness list runs",
            runs.len() - LISTED_MAX
        ));
    }
    lines.join("\n")
}

/// Whether `spec` is a path rather than a name: it has several components, or consists of `.`, `..` or `/`.
fn is_path(spec: &str) -> bool {
    let path = Path::new(spec);
    path.components().count() > 1
        || (!spec.is_empty()
            && path
                .components()
                .all(|part| !matches!(part, Component::Normal(_))))
}

/// Finds a directory relative to the working directory, or else relative to the store, as in `paxos/latest`.
fn named_directory(root: &Path, spec: &str) -> Option<PathBuf> {
    let candidates = [PathBuf::from(spec), root.join(spec)];
    let directory = candidates.into_iter().find(|path| path.is_dir())?;
    // Drop the trailing slash that shell completion adds, or file paths would be shown with a double slash.
    let directory: PathBuf = directory.components().collect();
    // A link such as `latest` moves to the next run that starts.
    match (directory.read_link(), directory.parent()) {
        (Ok(target), Some(parent)) => Some(parent.join(target)),
        _ => Some(directory),
    }
}

fn is_run(path: &Path) -> bool {
    ["history.jsonl", "results.json", "options.json"]
        .iter()
        .any(|file| path.join(file).is_file())
}
