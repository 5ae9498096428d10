//! What the commands of several nodes have in common. The first node and the others may have options of their own.

use super::template::{Nodes, literal};

/// The words of the nodes' commands.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Words {
    pub all: Vec<String>,
    /// What only the first node has in addition.
    pub first: Vec<String>,
    /// What the others have in addition.
    pub others: Vec<String>,
}

impl Words {
    /// The words of all nodes, unless some have others in addition.
    pub fn of_all(self) -> Option<Vec<String>> {
        (self.first.is_empty() && self.others.is_empty()).then_some(self.all)
    }
}

/// An option by its name and its number among those of the same name.
type Key<'a> = (&'a str, usize);
/// The options of a command, each with its words.
type Options<'a> = Vec<(Key<'a>, &'a [String])>;

impl Nodes<'_> {
    /// Finds the common words, and those that only the first or only the others have. `None` if a word differs
    /// otherwise, so that one of the commands would be wrong.
    pub fn words(self, commands: &[&[String]]) -> Option<Words> {
        if let Some(all) = self.same_words(commands) {
            return Some(Words {
                all,
                ..Words::default()
            });
        }
        self.with_more_at_the_end(commands)
            .or_else(|| self.with_other_options(commands))
    }

    /// For others that have more words at the end, options or not: `serve` and `serve join db-1`.
    fn with_more_at_the_end(self, commands: &[&[String]]) -> Option<Words> {
        let (first, others) = commands.split_first()?;
        let is_longer = |other: &&[String]| other.len() > first.len();
        if first.is_empty() || !others.iter().all(is_longer) {
            return None;
        }
        let begins: Vec<&[String]> = commands.iter().map(|words| &words[..first.len()]).collect();
        let ends: Vec<&[String]> = others.iter().map(|words| &words[first.len()..]).collect();
        Some(Words {
            all: self.same_words(&begins)?,
            first: Vec::new(),
            others: self.others().same_words(&ends)?,
        })
    }

    /// For commands that begin in the same way, with different options after that. Their order does not matter.
    fn with_other_options(self, commands: &[&[String]]) -> Option<Words> {
        let (heads, options): (Vec<&[String]>, Vec<Options<'_>>) =
            commands.iter().map(|command| split(command)).unzip();
        let (first, others) = options.split_first()?;
        let mut words = Words {
            all: self.same_words(&heads)?,
            ..Words::default()
        };
        for (key, option) in first {
            let same: Vec<&[String]> = others.iter().filter_map(|own| find(own, *key)).collect();
            if same.is_empty() {
                words.first.extend(option.iter().map(|word| literal(word)));
            } else if same.len() == others.len() {
                let all: Vec<&[String]> = [*option].into_iter().chain(same).collect();
                words.all.extend(self.same_words(&all)?);
            } else {
                return None;
            }
        }
        let new = |own: &Options<'_>| own.iter().filter(|(key, _)| find(first, *key).is_none()).count();
        let other = others.first()?;
        if others.iter().any(|own| new(own) != new(other)) {
            return None;
        }
        for (key, _) in other.iter().filter(|(key, _)| find(first, *key).is_none()) {
            let same: Option<Vec<&[String]>> = others.iter().map(|own| find(own, *key)).collect();
            words.others.extend(self.others().same_words(&same?)?);
        }
        Some(words)
    }

    /// The words of commands that only differ by names and numbers.
    fn same_words(self, commands: &[&[String]]) -> Option<Vec<String>> {
        let length = commands.first()?.len();
        if commands.iter().any(|command| command.len() != length) {
            return None;
        }
        let word = |place: usize| {
            let words: Vec<&str> = commands.iter().map(|command| command[place].as_str()).collect();
            self.text(&words)
        };
        (0..length).map(word).collect()
    }
}

/// Splits a command into the words before the first option, and the options with their values.
fn split(command: &[String]) -> (&[String], Options<'_>) {
    let is_option = |word: &String| word.starts_with('-');
    let start = command.iter().position(is_option).unwrap_or(command.len());
    let (head, mut rest) = command.split_at(start);
    let mut options: Options<'_> = Vec::new();
    while let [option, values @ ..] = rest {
        let count = values.iter().position(is_option).unwrap_or(values.len());
        // `postgres -c name=value`
        let is_plain = |name: &str| {
            name.chars()
                .all(|c| c.is_ascii_alphanumeric() || "_.".contains(c))
        };
        let setting = values.first().and_then(|value| value.split_once('='));
        let name = match setting {
            Some((name, _)) if option == "-c" && is_plain(name) => name,
            _ => option.split('=').next().unwrap_or_default(),
        };
        let number = options.iter().filter(|((other, _), _)| *other == name).count();
        options.push(((name, number), &rest[..=count]));
        rest = &values[count..];
    }
    (head, options)
}

fn find<'a>(options: &Options<'a>, key: Key<'_>) -> Option<&'a [String]> {
    let option = options.iter().find(|(other, _)| *other == key);
    option.map(|(_, words)| *words)
}

/// Splits options into those that create a cluster, with which only its first node may start, and only once, and the
/// rest.
pub fn split_bootstrap(options: &[String]) -> (Vec<String>, Vec<String>) {
    let (head, options) = split(options);
    let (mut bootstrap, mut rest) = (Vec::new(), head.to_vec());
    if let [only] = head
        && only == "bootstrap"
    {
        std::mem::swap(&mut bootstrap, &mut rest);
    }
    for ((name, _), words) in options {
        let name = name.trim_start_matches('-').replace('_', "-");
        // These name the size of the cluster, or brokers.
        let is_other = name.starts_with("bootstrap-expect") || name.starts_with("bootstrap-server");
        let is_bootstrap = name == "wsrep-new-cluster" || name.starts_with("bootstrap") && !is_other;
        if is_bootstrap { &mut bootstrap } else { &mut rest }.extend_from_slice(words);
    }
    (bootstrap, rest)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn words(text: &str) -> Vec<String> {
        text.split_whitespace().map(str::to_owned).collect()
    }

    fn common(commands: [&str; 3]) -> Option<Words> {
        let all = words("a b c");
        let nodes = Nodes {
            names: &all,
            nodes: &all,
            first: 1,
        };
        let commands = commands.map(words);
        nodes.words(&[&commands[0], &commands[1], &commands[2]])
    }

    #[test]
    fn options_of_the_first_or_of_the_others_are_taken_out() {
        let (short, long) = ("db --fast", |own: &str| format!("db --of a --me {own} --fast"));
        let found = common([short, &long("b"), &long("c")]).unwrap();
        assert_eq!(found.all, ["db", "--fast"]);
        assert_eq!(found.others, ["--of", "a", "--me", "{node}"]);
        let found = common([&long("a"), short, short]).unwrap();
        assert_eq!(found.first, ["--of", "a", "--me", "a"]);
        assert_eq!(common([short, short, &long("c")]), None);
        let replica = "db --of a 1";
        let found = common([short, replica, replica]).unwrap();
        assert_eq!((found.first, found.others), (words("--fast"), words("--of a 1")));
        let found = common(["db -c a=1 -c b=2", "db -c b=2", "db -c b=2"]).unwrap();
        assert_eq!((found.all, found.first), (words("db -c b=2"), words("-c a=1")));
        assert_eq!(common(["db --port 1", "db --port 5", "db --port 5"]), None);
        assert_eq!(
            common(["db", "db join a", "db join a"]).unwrap().others,
            ["join", "a"]
        );
    }

    #[test]
    fn only_some_options_create_a_cluster() {
        let options = words("--wsrep-new-cluster --log x -bootstrap-expect=3 --bootstrap-server k:1");
        let (bootstrap, rest) = split_bootstrap(&options);
        assert_eq!(bootstrap, ["--wsrep-new-cluster"]);
        assert_eq!(rest, options[1..]);
        assert_eq!(split_bootstrap(&words("bootstrap")).0, ["bootstrap"]);
    }
}
