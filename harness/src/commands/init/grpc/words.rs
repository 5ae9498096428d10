//! The words of a name in a schema. Parts of words would mislead: `Reset` sets nothing, and `Ready` reads nothing.

/// The lowercase words of `getValue`, `GET_VALUE` or `KVGet`.
pub struct Words(Vec<String>);

impl Words {
    pub fn of(name: &str) -> Words {
        let chars = Vec::from_iter(name.chars());
        let mut spaced = String::new();
        for (at, c) in chars.iter().enumerate() {
            let follows_lowercase = at > 0 && !chars[at - 1].is_uppercase();
            let precedes_lowercase = chars.get(at + 1).is_some_and(|it| it.is_lowercase());
            if c.is_uppercase() && (follows_lowercase || precedes_lowercase) {
                spaced.push('_');
            }
            spaced.push(c.to_ascii_lowercase());
        }
        Words(
            spaced
                .split('_')
                .filter(|it| !it.is_empty())
                .map(str::to_owned)
                .collect(),
        )
    }

    /// Whether a word is in a list. `succe*` stands for all words with that beginning.
    pub fn has(&self, list: &str) -> bool {
        self.0.iter().any(|word| is_listed(word, list))
    }

    pub fn ends_with(&self, list: &str) -> bool {
        self.0.last().is_some_and(|word| is_listed(word, list))
    }

    /// Whether the name has this word, or spells it with several words.
    pub fn spells(&self, text: &str) -> bool {
        (0..self.0.len()).any(|from| (from + 1..=self.0.len()).any(|to| self.0[from..to].concat() == text))
    }

    pub fn before(&self, word: &str) -> Words {
        Words(self.0.iter().take_while(|it| *it != word).cloned().collect())
    }

    pub fn count(&self) -> usize {
        self.0.len()
    }
}

fn is_listed(word: &str, list: &str) -> bool {
    list.split_whitespace()
        .any(|entry| match entry.strip_suffix('*') {
            Some(beginning) => word.starts_with(beginning),
            None => word == entry,
        })
}
