//! Starts the program behind the shim of a version manager directly.
//!
//! With pyenv, rbenv, asdf, mise and their like, `python3` is a *shim*: a file in a directory `shims` that starts dozens of
//! processes to choose a version. That can take longer than the node's own start, and it draws from the node's random bytes.
//! So the shim runs once, up to the start of its program, and later starts get that program and its environment.
//!
//! A start script may do other work too, so it runs every time, with all shims that it calls.
//!
//! Read next: `trial` for the run of a shim.

mod trial;

use super::ProcessSpec;
use descriptor::CommandLine;
use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{BufRead, BufReader, Read};
use std::path::{Path, PathBuf};
use trial::Launch;

/// The kernel reads no longer `#!` line.
const FIRST_LINE_BYTES_MAX: u64 = 256;
/// No file that selects a version is larger.
const VERSION_FILE_BYTES_MAX: u64 = 64 << 10;

/// What the shims of a cluster's commands start.
#[derive(Debug, Default)]
pub struct Shims {
    shortcuts: Vec<Shortcut>,
    /// Each trial with its working directory. `None` if the shim has started no program.
    trials: BTreeMap<Situation, (PathBuf, Option<Launch>)>,
}

#[derive(Debug)]
struct Shortcut {
    dir: PathBuf,
    original: CommandLine,
    direct: CommandLine,
}

/// All that the choice of a shim can depend on. The nodes of a cluster usually have the same situation.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Situation {
    shim: PathBuf,
    env: BTreeMap<String, String>,
    /// rbenv also looks for a version beside the script.
    scripts: Vec<String>,
    /// `None` for the directory of a node, which differs from the others only by its `files`.
    dir: Option<PathBuf>,
    files: BTreeMap<PathBuf, Vec<u8>>,
}

impl Shims {
    /// Runs the shim of a command, if it has one, unless an equal trial has been made. Blocks. No node may be running.
    pub fn learn(&mut self, spec: &ProcessSpec<'_>) {
        let (original, dir) = (spec.command, spec.working_dir());
        let Some((mut words, position, shim)) = find_shim(original, dir) else {
            return;
        };
        let arguments = words.split_off(position + 1);
        let situation = Situation::new(spec, &shim, &arguments);
        let (trial_dir, launch) = self.trials.entry(situation).or_insert_with(|| {
            let argv = [vec![shim.to_string_lossy().into_owned()], arguments.clone()].concat();
            let command = CommandLine {
                argv,
                ..original.clone()
            };
            let launch = trial::run(&command, spec).inspect_err(|error| {
                tracing::info!("{} runs at each start: {error}", shim.display());
            });
            (dir.to_owned(), launch.ok())
        });
        let Some(launch) = launch else { return };
        let mut direct = original.clone();
        direct.argv = [&words[..position], &launch.words, &arguments].concat();
        // Shims export their working directory.
        let [from, to] =
            [trial_dir, dir].map(|dir| dir.canonicalize().unwrap_or_default().display().to_string());
        direct.env.extend(
            launch
                .env
                .iter()
                .map(|(name, value)| (name.clone(), value.replace(&from, &to))),
        );
        self.shortcuts.push(Shortcut {
            dir: spec.dir.to_owned(),
            original: original.clone(),
            direct,
        });
    }

    pub fn are_used(&self) -> bool {
        !self.shortcuts.is_empty()
    }

    /// The command without its shim, for the node with this directory. It may have more arguments than the learned command.
    pub fn bypass(&self, command: &CommandLine, node_dir: &Path) -> Option<CommandLine> {
        self.shortcuts.iter().find_map(
            |Shortcut {
                 dir,
                 original,
                 direct,
             }| {
                let further = command.argv.strip_prefix(&original.argv[..])?;
                (dir == node_dir && original.env == command.env).then(|| CommandLine {
                    argv: [&direct.argv, further].concat(),
                    ..direct.clone()
                })
            },
        )
    }
}

impl Situation {
    fn new(spec: &ProcessSpec<'_>, shim: &Path, arguments: &[String]) -> Situation {
        let dir = spec.working_dir();
        let is_in_node = dir.starts_with(spec.dir);
        let entries = dir.read_dir().into_iter().flatten().flatten();
        let files = entries
            .filter(|entry| is_in_node && entry.file_name() != "command.txt")
            .filter_map(|entry| {
                entry
                    .metadata()
                    .ok()
                    .filter(|it| it.is_file() && it.len() <= VERSION_FILE_BYTES_MAX)?;
                Some((entry.file_name().into(), fs::read(entry.path()).ok()?))
            });
        Situation {
            shim: shim.to_owned(),
            env: spec.command.env.clone(),
            scripts: arguments
                .iter()
                .filter(|word| dir.join(word).is_file())
                .cloned()
                .collect(),
            dir: (!is_in_node).then(|| dir.to_owned()),
            files: files.collect(),
        }
    }
}

/// Returns the words that the kernel would run for a command, the position of the shim among them, and its file. The shim is
/// the program itself, or follows `env`, as in `#!/usr/bin/env python3`.
fn find_shim(command: &CommandLine, dir: &Path) -> Option<(Vec<String>, usize, PathBuf)> {
    let find = |word: &str| find_program(word, command, dir);
    let mut words = command.argv.clone();
    let program = find(&words[0])?;
    if !is_shim(&program)
        && let Some(interpreter) = interpreter_words(&program)
    {
        words.splice(..1, interpreter.into_iter().chain([program.to_str()?.to_owned()]));
    }
    let position = usize::from(Path::new(&words[0]).ends_with("env"));
    let shim = find(words.get(position)?).filter(|it| is_shim(it))?;
    Some((words, position, shim))
}

fn is_shim(program: &Path) -> bool {
    // `start.sh` is a script of the user, but `python3.11` is not.
    let has_type = program
        .extension()
        .is_some_and(|it| it.as_encoded_bytes().iter().all(u8::is_ascii_alphabetic));
    !has_type && program.parent().is_some_and(|dir| dir.ends_with("shims"))
}

fn find_program(word: &str, command: &CommandLine, dir: &Path) -> Option<PathBuf> {
    if word.contains('/') {
        return Some(dir.join(word));
    }
    let path = command
        .env
        .get("PATH")
        .map(Into::into)
        .or_else(|| std::env::var_os("PATH"))?;
    which::which_in(word, Some(path), dir).ok()
}

/// The interpreter of a script, and its argument if it has one.
fn interpreter_words(script: &Path) -> Option<Vec<String>> {
    let mut line = String::new();
    let file = script.is_file().then(|| File::open(script).ok())??;
    BufReader::new(file.take(FIRST_LINE_BYTES_MAX))
        .read_line(&mut line)
        .ok()?;
    let words = line
        .strip_prefix("#!")?
        .trim_matches([' ', '\t', '\n'])
        .splitn(2, [' ', '\t']);
    Some(words.map(|word| word.trim_start().to_owned()).collect())
}
