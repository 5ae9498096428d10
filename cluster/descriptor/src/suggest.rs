//! "Did you mean": suggestions for mistyped names.

use crate::Invalid;
use crate::error::invalid;

/// Minimum Jaro-Winkler similarity of a suggestion.
const SIMILARITY_MIN: f64 = 0.75;
/// Maximum number of typing errors in a name, for [`typo_of`].
const TYPOS_MAX: usize = 2;

/// Returns the known name that is most similar to `name`, if any is similar enough.
pub fn nearest<'a>(name: &str, known: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    // Jaro-Winkler prefers a prefix, such as `node` for `nodez`, to a name with one wrong letter.
    let has_one_wrong_letter = |candidate| strsim::hamming(name, candidate) == Ok(1);
    known
        .into_iter()
        .map(|candidate| (strsim::jaro_winkler(name, candidate), candidate))
        .filter(|(similarity, _)| *similarity > SIMILARITY_MIN)
        .max_by(|a, b| {
            let by_letter = has_one_wrong_letter(a.1).cmp(&has_one_wrong_letter(b.1));
            by_letter.then(a.0.total_cmp(&b.0))
        })
        .map(|(_, candidate)| candidate)
}

/// Returns the known name that `name` is a typo of. Stricter than [`nearest`], for names that may belong to
/// another program, such as environment variables.
pub fn typo_of<'a>(name: &str, known: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    let typos = |candidate: &str| strsim::damerau_levenshtein(name, candidate);
    known
        .into_iter()
        .map(|candidate| (typos(candidate), candidate))
        .min()
        .filter(|(typos, _)| *typos <= TYPOS_MAX)
        .map(|(_, candidate)| candidate)
}

/// The error for an unknown name, with a suggestion and all known names. `what` is the kind of
/// name: "workload".
pub fn unknown(what: &str, name: &str, known: impl IntoIterator<Item = impl AsRef<str>>) -> Invalid {
    let names: Vec<_> = known.into_iter().collect();
    let known: Vec<&str> = names.iter().map(AsRef::as_ref).collect();
    // Jaro-Winkler scores short names with swapped letters too low, so also try edit distance.
    let one_typo = |candidate: &&str| strsim::damerau_levenshtein(name, candidate) == 1;
    let near = nearest(name, known.iter().copied()).or_else(|| known.iter().copied().find(one_typo));
    let hint = match near {
        Some(candidate) => format!("did you mean `{candidate}`? "),
        None => String::new(),
    };
    let name: String = name.chars().take(60).collect();
    invalid!(
        "unknown {what} `{}`: {hint}expected one of {}",
        name.escape_debug(),
        known.join(", ")
    )
}

/// Adds a suggestion to a message of serde about the key at `path`.
pub(crate) fn with_nearest_key(path: &str, message: String, workload_keys: &[&str]) -> String {
    let is_unknown = message.starts_with("unknown field `") || message.starts_with("unknown variant `");
    if is_unknown && let Some((problem, expected)) = message.split_once(", expected ") {
        let name = problem.split('`').nth(1).unwrap_or_default();
        let known = || expected.split('`').skip(1).step_by(2);
        if let Some(key) = nearest(name, known()).or_else(|| typo_of(name, known())) {
            return format!("{problem}: did you mean `{key}`? expected {expected}");
        }
    }
    // Any unknown key of a workload counts as a function.
    if let ["workload", _, name] = path.split('.').collect::<Vec<_>>()[..]
        && message.starts_with("invalid type: ")
        && !workload_keys.contains(&name)
        && let Some(key) = typo_of(name, workload_keys.iter().copied())
    {
        return format!("unknown field `{name}`: did you mean `{key}`?");
    }
    message
}

/// Finds a value by its name.
///
/// # Errors
/// The error of [`unknown`].
pub fn find<T: Copy>(
    what: &str,
    name: &str,
    known: &[T],
    name_of: fn(T) -> &'static str,
) -> Result<T, Invalid> {
    let found = known.iter().copied().find(|value| name_of(*value) == name);
    found.ok_or_else(|| unknown(what, name, known.iter().copied().map(name_of)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_typo_gets_a_suggestion_and_nonsense_does_not() {
        assert_eq!(nearest("partiton", ["kill", "partition"]), Some("partition"));
        assert_eq!(nearest("nodez", ["nodes", "node"]), Some("nodes"));
        assert_eq!(nearest("xyzzy", ["kill", "partition"]), None);
        assert_eq!(typo_of("SORE", ["NODE", "STORE"]), Some("STORE"));
        assert_eq!(typo_of("BUILD_ID", ["BUGS", "STORE"]), None);
        assert!(
            unknown("workload", "tnx", ["set", "txn"])
                .to_string()
                .contains("did you mean `txn`?")
        );
        assert_eq!(
            unknown("nemesis", "kil", ["kill", "none"]).to_string(),
            "unknown nemesis `kil`: did you mean `kill`? expected one of kill, none"
        );
    }
}
