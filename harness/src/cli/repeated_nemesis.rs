//! Warns about a `--nemesis` that a later one replaces. Only `harness campaign` takes the flag several times.

use results::text::{command, visible};
use std::ffi::OsString;

/// `arguments` is a valid command line of a command whose last `--nemesis` wins.
pub fn warning(arguments: &[OsString]) -> Option<String> {
    let mut words = arguments
        .iter()
        .map(|word| word.to_string_lossy())
        .take_while(|word| word != "--");
    let mut lists = Vec::new();
    while let Some(word) = words.next() {
        match word.strip_prefix("--nemesis") {
            Some("") => lists.extend(words.next().map(String::from)),
            Some(rest) => lists.extend(rest.strip_prefix('=').map(str::to_owned)),
            // The harness has written this command line.
            None if word.starts_with("--die-with") => return None,
            None => {}
        }
    }
    let last = lists
        .last()
        .filter(|last| lists.iter().any(|list| list != *last))?;
    let items = lists
        .iter()
        .flat_map(|list| list.split(','))
        .filter(|item| *item != "none");
    let mut seen = std::collections::HashSet::new();
    let all = Vec::from_iter(items.filter(|item| seen.insert(*item)));
    let combined = if all.contains(&"all") {
        "all".to_owned()
    } else {
        all.join(",")
    };
    let [last, combined] = [last, &combined].map(|list| visible(&command(std::slice::from_ref(list)), 200));
    let remedy = if last == combined {
        String::new()
    } else {
        format!("; to inject all these faults, write --nemesis {combined}")
    };
    Some(format!("only the last --nemesis counts, which is {last}{remedy}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_list_that_is_dropped_gets_a_warning() {
        for (line, combined) in [
            ("--nemesis kill --nemesis partition", Some("kill,partition")),
            (
                "--nemesis=kill,pause --nemesis-interval 1s --nemesis pause,disk",
                Some("kill,pause,disk"),
            ),
            ("--nemesis kill --nemesis none", Some("kill")),
            ("--nemesis kill --nemesis kill", None),
            ("--nemesis kill -- --nemesis pause", None),
            ("--nemesis kill --nemesis pause --die-with 7", None),
        ] {
            let warning = warning(&Vec::from_iter(line.split(' ').map(OsString::from)));
            assert_eq!(
                warning.as_deref().and_then(|it| it.rsplit(' ').next()),
                combined,
                "{line}"
            );
        }
    }
}
