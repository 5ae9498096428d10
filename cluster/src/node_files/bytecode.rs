//! Which modules Python compiles again after each reset.
//!
//! Python reads the source of a module only if it has no valid bytecode, and then tries to write to the `__pycache__`
//! beside that source. A reset discards those writes.

use std::collections::{BTreeMap, HashSet};
use std::path::{Path, PathBuf};

const CACHE: &str = "__pycache__";
/// Python compiles this much of a program's own source in about 50 ms. Less is not worth a note.
const OWN_BYTES_MIN: u64 = 200 << 10;

/// The directory of the sources, if the path is a directory for bytecode or a file in it.
pub fn source_directory(path: &Path) -> Option<&Path> {
    path.ancestors().take(2).find(|it| it.ends_with(CACHE))?.parent()
}

/// The directories for `compileall`, with the most source first. `sources` were compiled, and `own` has the directories
/// of the program itself.
pub fn directories_to_compile(sources: HashSet<PathBuf>, own: &[PathBuf]) -> Vec<PathBuf> {
    let mut bytes: BTreeMap<PathBuf, u64> = BTreeMap::new();
    for source in &sources {
        // A file in a node's private `/tmp` does not exist here.
        if let (Ok(file), Some(root)) = (source.metadata(), import_root(source)) {
            *bytes.entry(root.to_owned()).or_default() += file.len();
        }
    }
    let is_own = |root: &Path| !is_site(root) && own.iter().any(|it| root.starts_with(it));
    let mut roots = Vec::from_iter(bytes);
    roots.retain(|(root, bytes)| *bytes >= OWN_BYTES_MIN || !is_own(root));
    roots.sort_by_key(|(_, bytes)| std::cmp::Reverse(*bytes));
    roots.into_iter().map(|(root, _)| root).collect()
}

fn is_site(directory: &Path) -> bool {
    directory.ends_with("site-packages") || directory.ends_with("dist-packages")
}

/// The entry of `sys.path` that has a module.
fn import_root(source: &Path) -> Option<&Path> {
    let mut directories = source.ancestors().skip(1);
    let site = directories.clone().find(|it| is_site(it));
    site.or_else(|| directories.find(|it| !it.join("__init__.py").exists()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs;

    #[test]
    fn libraries_count_at_any_size_and_own_modules_only_if_they_are_large() {
        let directory = tempfile::tempdir().unwrap();
        let root = directory.path();
        let sources = [
            ("app/net.py", 100),
            ("app/src/big/__init__.py", OWN_BYTES_MIN as usize),
            ("app/.venv/site-packages/flask/app.py", 20),
            ("packages/library.py", 10),
        ];
        let sources = sources.map(|(name, bytes)| {
            let path = root.join(name);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(&path, "#".repeat(bytes)).unwrap();
            path
        });
        assert_eq!(
            directories_to_compile(sources.into(), &[root.join("app")]),
            ["app/src", "app/.venv/site-packages", "packages"].map(|it| root.join(it))
        );
    }
}
