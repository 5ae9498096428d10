//! Turns the test of a CI job into the replay of its regression suite.

use super::campaign::quoted_words;

/// The directory of step files that a job replays, if it exists.
const DIRECTORY: &str = "regressions";

/// The options that a step file replaces, each with the number of its values.
const OMITTED: [(&str, usize); 14] = [
    ("--nemesis", 1),
    ("--nemesis-interval", 1),
    ("--schedule", 1),
    ("--steps", 1),
    ("--time-limit", 1),
    ("--node-count", 1),
    ("--test-count", 1),
    ("--shrink-budget", 1),
    ("--unknown", 1),
    ("--junit", 1),
    ("--markdown", 1),
    ("--format", 1),
    ("--until-invalid", 0),
    ("--keep-going", 0),
];

/// A line for a shell. `run` has the arguments of `harness` for the job's test.
pub fn command(run: &str) -> String {
    let mut words = quoted_words(run).into_iter();
    if words.next() != Some("test") {
        // A campaign has the options of its test after two hyphens.
        words.find(|word| *word == "--");
    }
    let mut kept = vec![
        "test",
        "--schedule",
        DIRECTORY,
        "--junit",
        "harness-regressions.xml",
    ];
    while let Some(word) = words.next() {
        match OMITTED
            .iter()
            .find(|(flag, _)| word.split('=').next() == Some(flag))
        {
            Some(_) if word.contains('=') => {}
            Some((_, values)) => words.by_ref().take(*values).for_each(drop),
            None if word == "--" => kept.extend([word].into_iter().chain(words.by_ref())),
            None => kept.push(word),
        }
    }
    format!("[ ! -d {DIRECTORY} ] || harness {}", kept.join(" "))
}

#[cfg(test)]
mod tests {
    use super::command;

    #[test]
    fn the_suite_keeps_the_system_and_its_settings_but_not_the_faults() {
        let expected = "[ ! -d regressions ] || harness test --schedule regressions --junit harness-regressions.xml a.toml --set 'b=c d'";
        assert_eq!(
            command("test a.toml --nemesis kill --set 'b=c d' --steps=only"),
            expected
        );
        assert_eq!(command("campaign --time 1h -- a.toml --set 'b=c d'"), expected);
    }
}
