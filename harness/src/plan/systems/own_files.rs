//! Leads a user from the name of a program to its descriptor, so that no built-in system is tested by mistake.

use descriptor::text_file::read_text;
use results::text::{command, visible};
use std::path::{Path, PathBuf};

const DESCRIPTOR_BYTES_MAX: u64 = 1 << 20;

/// The interpreters of scripts, by extension.
const INTERPRETERS: [(&str, &str); 6] = [
    ("py", "python3"),
    ("js", "node"),
    ("rb", "ruby"),
    ("sh", "sh"),
    ("java", "java"),
    ("jar", "java -jar"),
];

/// The text of a file that has a table for nodes, valid or not.
fn descriptor_text(path: &Path) -> Option<String> {
    let text = path
        .is_file()
        .then(|| read_text(path, DESCRIPTOR_BYTES_MAX).ok())??;
    let is_table = |line: &str| {
        ["[node]", "[node.", "[role."]
            .iter()
            .any(|it| line.trim_start().starts_with(it))
    };
    text.lines().any(is_table).then_some(text)
}

/// The descriptors directly in a directory, in order, with their texts.
fn descriptors_in(dir: &Path) -> Vec<(PathBuf, String)> {
    let entries = Path::new(".")
        .join(dir)
        .read_dir()
        .into_iter()
        .flatten()
        .flatten();
    let mut paths = Vec::from_iter(entries.map(|entry| dir.join(entry.file_name())));
    paths.retain(|path| path.extension().is_some_and(|it| it == "toml"));
    paths.sort();
    paths
        .into_iter()
        .filter_map(|path| descriptor_text(&path).map(|text| (path, text)))
        .collect()
}

fn shown(path: &Path) -> String {
    visible(&command(&[path.display().to_string()]), 200)
}

/// The error for a system that is an existing file or directory, but no descriptor.
pub fn explain_program(name: &str) -> Option<String> {
    let path = Path::new(name);
    if !path.exists() || !path.is_dir() && !path.is_file() || descriptor_text(path).is_some() {
        return None;
    }
    let file_name = path.file_name().unwrap_or_default().to_string_lossy();
    let inside = if path.is_dir() {
        descriptors_in(path)
    } else {
        Vec::new()
    };
    let near = [path.parent().unwrap_or(path), Path::new("")]
        .into_iter()
        .flat_map(descriptors_in);
    let mut fitting =
        near.filter(|(other, text)| text.contains(&*file_name) || other.file_stem() == path.file_stem());
    let remedy = match inside.into_iter().next().or_else(|| fitting.next()) {
        Some((descriptor, _)) => format!("did you mean its descriptor, {}?", shown(&descriptor)),
        None => format!(
            "to write a descriptor for it, run `harness init --start '{}'`, with its arguments",
            start_command(path)
        ),
    };
    let kind = if path.is_dir() {
        "a directory"
    } else {
        "a program or its source"
    };
    Some(format!(
        "{} is {kind}, but the harness needs a descriptor, which says how to start and call a node; {remedy}",
        shown(path)
    ))
}

fn start_command(path: &Path) -> String {
    let name = visible(&path.display().to_string(), 200);
    match INTERPRETERS
        .iter()
        .find(|(extension, _)| path.extension().is_some_and(|it| it == *extension))
    {
        Some((_, interpreter)) => format!("{interpreter} {name}"),
        None if path.is_dir() || path.extension().is_some() => "./PROGRAM".to_owned(),
        None if name.contains('/') => name,
        None => format!("./{name}"),
    }
}

/// The note for a run of a built-in system in a directory with a descriptor that the user may have meant.
pub fn note_about_built_in(name: &str) -> Option<String> {
    super::BUILT_IN.iter().find(|it| it.name == name)?;
    let descriptors = descriptors_in(Path::new(""));
    let same_name = descriptors
        .iter()
        .find(|(path, _)| path.file_stem().is_some_and(|it| it == name));
    // Paxos is also the system of a command that names none.
    let (own, _) = same_name.or(descriptors.first().filter(|_| name == "paxos"))?;
    Some(format!(
        "this is the built-in system `{name}`; for your own descriptor, name its file: {}",
        shown(own)
    ))
}
