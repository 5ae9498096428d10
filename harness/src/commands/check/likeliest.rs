//! Finds the complete command for the likeliest reading of a refused file.
//!
//! Every refusal names the options of its likeliest remedy first. This module follows them, from refusal to refusal, until
//! the file gets a verdict. It tries the later remedies of a refusal only after a dead end. The command is only offered,
//! because each of its options is an assumption that the user has to confirm.

use super::check_one;
use crate::analysis::RunAnalysis;
use crate::cli::CheckOptions;
use crate::plan::config::NamedModel;
use crate::process::error_text;
use checker::Watch;
use clap::ValueEnum;
use regex::Regex;
use results::Outcome;
use results::text::{command, listed, visible};
use std::path::Path;
use std::sync::LazyLock;
use std::time::{Duration, Instant};

/// Limits of the whole search. It checks the file again for each remedy, while the user waits for the error.
const CHECKS_MAX: usize = 32;
const TIME_MAX: Duration = Duration::from_secs(20);
/// Maximum number of remedies that are tried for one refusal.
const REMEDIES_MAX: usize = 3;

/// A flag and its value, which is empty if the flag has none.
type Flag = (String, String);

/// Adds the command to the refusal of a file. Any other error stays unchanged.
pub fn add_command(options: &CheckOptions, error: anyhow::Error) -> anyhow::Error {
    let refusal = error_text(&error);
    let are_files = options.what.iter().all(|name| Path::new(name).is_file());
    match are_files.then(|| search(options, &refusal)).flatten() {
        Some((flags, run)) => anyhow::anyhow!("{refusal}\n\n{}", offer(&flags, Some(&run))),
        None => error,
    }
}

/// The command for several files, of which one was `refused`. The logs of a decree are probably of one run.
pub fn for_several(options: &CheckOptions, refused: &str) -> Option<String> {
    let joined = options.join.is_none().then(|| search(options, "--join yes"));
    if let Some((flags, run)) = joined.flatten().filter(|(_, run)| run.is_decree()) {
        return Some(offer(&flags, Some(&run)));
    }
    let single = CheckOptions {
        what: vec![refused.to_owned()],
        ..options.clone()
    };
    let refusal = error_text(&check_one(&single, &Watch::default()).err()?);
    search(&single, &refusal).map(|(flags, _)| offer(&flags, None))
}

/// The further flags with which the file is valid or invalid, and that check.
fn search(options: &CheckOptions, refusal: &str) -> Option<(Vec<Flag>, RunAnalysis)> {
    let began = Instant::now();
    let check = |flags: &[Flag]| {
        let mut options = with(options, flags)?;
        let time_left = TIME_MAX.checked_sub(began.elapsed())?;
        options.settings.checker_timeout = options.settings.checker_timeout.min(time_left);
        Some(check_one(&options, &Watch::default()))
    };
    let mut stack = attempts(&[], refusal, false);
    for _ in 0..CHECKS_MAX {
        let (flags, is_guess) = stack.pop()?;
        match check(&flags) {
            Some(Ok(run)) if matches!(run.results.verdict, Outcome::Valid | Outcome::Invalid) => {
                // Reads and writes of a register would pass as a decree too.
                let names_decisions =
                    |(_, value): &Flag| value.ends_with("=decide") || value.ends_with("=read.output");
                if is_guess && !(run.is_log && flags.iter().any(names_decisions)) {
                    continue;
                }
                let fewer = Vec::from_iter(flags.iter().filter(|it| it.0 != "--skip-other-lines").cloned());
                let without = (fewer.len() < flags.len()).then(|| check(&fewer)?.ok()).flatten();
                return Some(without.map_or((flags, run), |run| (fewer, run)));
            }
            Some(Err(error)) => stack.extend(attempts(&flags, &error_text(&error), is_guess)),
            Some(Ok(_)) | None => {}
        }
    }
    None
}

/// The flags to try after the refusal of `flags`, the likeliest last. Each says whether it rests on a guess of this module.
fn attempts(flags: &[Flag], refusal: &str, is_guess: bool) -> Vec<(Vec<Flag>, bool)> {
    // A log with unknown words shows no sign of consensus.
    let guess = if refusal.contains("is not an event") {
        "--model decree"
    } else {
        ""
    };
    let named = remedies(refusal).into_iter().map(|it| (it, is_guess));
    let all = named.chain(remedies(guess).into_iter().map(|it| (it, true)));
    let longer = all.rev().filter_map(|(mut remedy, is_guess)| {
        remedy.retain(|flag| !flags.contains(flag));
        (!remedy.is_empty()).then(|| ([flags, &remedy[..]].concat(), is_guess))
    });
    longer.collect()
}

/// The groups of adjacent options in a refusal. An option in backticks is no remedy, and neither is one with a placeholder.
fn remedies(refusal: &str) -> Vec<Vec<Flag>> {
    static GROUP: LazyLock<Regex> = LazyLock::new(|| {
        let value = r"(?:'[^']*'|\\'|[\w@%+=:,./*-]*[\w*])+";
        let flag = format!("--(?:map|model|join|independent|coerce|order) {value}|--skip-other-lines");
        Regex::new(&format!("`[^`]*`|(?<flags>(?:{flag})(?: (?:{flag}))*)")).expect("the expression is valid")
    });
    let has_placeholder = |word: &String| {
        (word.split(['=', ':']))
            .any(|part| ["FIELD", "KIND", "NAME", "ROLE", "THEIRS", "RESULT"].contains(&part))
    };
    // A function such as `delete` belongs to a command. As the only decisions, its lines would hide all others.
    let is_command = |word: &String| {
        word.strip_suffix("=decide")
            .and_then(history::functions::find)
            .is_some()
    };
    let groups = GROUP
        .captures_iter(refusal)
        .filter_map(|found| shlex::split(found.name("flags")?.as_str()));
    let flags = |words: Vec<String>| {
        let flags = words.chunk_by(|_, next| !next.starts_with("--"));
        Vec::from_iter(flags.map(|flag| (flag[0].clone(), flag[1..].concat())))
    };
    groups
        .filter(|words| !words.iter().any(|word| has_placeholder(word) || is_command(word)))
        .take(REMEDIES_MAX)
        .map(flags)
        .collect()
}

/// `None` if a flag contradicts the user's options.
fn with(options: &CheckOptions, flags: &[Flag]) -> Option<CheckOptions> {
    let mut options = options.clone();
    for (flag, value) in flags {
        match flag.as_str() {
            "--model" if options.settings.model.model.is_some() => return None,
            // Only the name of a built-in model, because a path would be run as a program.
            "--model" => {
                options.settings.model.model = Some(NamedModel::new(checker::Model::from_name(value)?))
            }
            "--join" => options.join = Some(ValueEnum::from_str(value, false).ok()?),
            _ => options.input.add(flag, value)?,
        }
    }
    (options.what.len() == 1 || options.joins_files()).then_some(options)
}

fn offer(flags: &[Flag], run: Option<&RunAnalysis>) -> String {
    let typed = std::env::args_os()
        .skip(1)
        .map(|word| word.to_string_lossy().into_owned());
    let added = flags
        .iter()
        .flat_map(|(flag, value)| [flag, value])
        .filter(|word| !word.is_empty());
    let words = ["harness".to_owned()]
        .into_iter()
        .chain(typed)
        .chain(added.cloned());
    let words = Vec::from_iter(words.map(|word| visible(&word, usize::MAX)));
    let assumptions = Vec::from_iter(flags.iter().map(assumption));
    let verdict = run.map(|run| format!(" The history is then {}.", run.results.verdict.label(None)));
    format!(
        "The likeliest reading assumes that {}.{} If all of that is true, run:\n  {}",
        listed(&assumptions, "and"),
        verdict.unwrap_or_default(),
        command(&words)
    )
}

fn assumption((flag, value): &Flag) -> String {
    let value = visible(value, 200);
    let (theirs, ours) = match (flag.as_str(), value.rsplit_once('=')) {
        ("--map", Some(("part", position))) => return format!("the value is part {position} of a result"),
        ("--map", Some((_, "decision"))) => return "each result is a value, as a whole".to_owned(),
        ("--map", Some(pair)) => pair,
        ("--model", _) => return format!("the model is {value}"),
        ("--join", _) => return "the files are of one run".to_owned(),
        ("--skip-other-lines", _) => return "the other lines report no operation".to_owned(),
        _ => return format!("{flag} {value} applies"),
    };
    let meaning = match ours {
        "none" => "does not matter",
        "skip" => "lines do not matter",
        "decide" if theirs.ends_with(".*") => {
            "are the values that a node has learned, from the first instance on"
        }
        "decide" => "lines report what a node has learned",
        "propose" => "lines report proposals",
        "null" if theirs.ends_with(".absent") => return "only null stands for an absent value".to_owned(),
        _ if theirs.ends_with(".absent") => return format!("the result {ours} stands for an absent value"),
        "key" => "tells independent objects or instances apart",
        "value" => "is the whole value",
        "f" => "is the function",
        "process" => "is the client",
        "start" => "is the time of the call",
        "end" => "is the time of the return",
        "info" => "leaves the outcome unknown",
        "ok" if theirs.contains(':') => "is a regular response, in which a read may find nothing",
        "propose.input" => "belongs to the proposed value",
        "read.output" => "belongs to the decided value",
        _ => return format!("`{theirs}` means {ours}"),
    };
    format!("`{theirs}` {meaning}")
}
