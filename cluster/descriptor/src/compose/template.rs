//! What several nodes have in common: their texts become one, with variables for what differs.

/// Services whose texts are compared.
#[derive(Clone, Copy, Debug)]
pub struct Nodes<'a> {
    pub names: &'a [String],
    /// The node of each. Programs beside the nodes have names of their own.
    pub nodes: &'a [String],
    /// The number of the first.
    pub first: usize,
}

/// A text of all nodes, or of the first and the others.
#[derive(Debug, PartialEq, Eq)]
pub enum Merged {
    All(String),
    /// Either may be missing.
    Roles {
        first: Option<String>,
        others: Option<String>,
    },
    /// The nodes differ in another way.
    Different,
}

impl<'a> Nodes<'a> {
    /// All nodes, by their names.
    pub fn new(names: &'a [String]) -> Nodes<'a> {
        Nodes {
            names,
            nodes: names,
            first: 1,
        }
    }

    /// All but the first.
    pub fn others(self) -> Nodes<'a> {
        Nodes {
            names: &self.names[1..],
            nodes: &self.nodes[1..],
            first: self.first + 1,
        }
    }

    /// Finds the text from which all texts result: `{node}` stands for the name of a node, `{index}` for its
    /// number. `None` if they differ otherwise.
    pub fn text(self, texts: &[&str]) -> Option<String> {
        let (one, others) = texts.split_first()?;
        if others.iter().all(|other| other == one) {
            return Some(literal(one));
        }
        let numbers: Vec<String> = (self.first..)
            .take(texts.len())
            .map(|number| number.to_string())
            .collect();
        let mut rest: Vec<&str> = texts.to_vec();
        let mut common = String::new();
        while rest.iter().any(|text| !text.is_empty()) {
            if let Some(next) = strip(&rest, self.names).or_else(|| strip(&rest, self.nodes)) {
                common.push_str("{node}");
                rest = next;
            } else if let Some(next) = strip(&rest, &numbers) {
                common.push_str("{index}");
                rest = next;
            } else {
                let c = rest[0].chars().next()?;
                push(&mut common, c, rest[0]);
                rest = rest
                    .iter()
                    .map(|text| text.strip_prefix(c))
                    .collect::<Option<_>>()?;
            }
        }
        Some(common)
    }

    /// Like [`Nodes::text`], for texts that some of the nodes may lack.
    pub fn optional_text(self, texts: &[Option<&str>]) -> Merged {
        let complete = |texts: &[Option<&str>], nodes: Nodes<'_>| {
            let texts: Option<Vec<&str>> = texts.iter().copied().collect();
            texts.and_then(|texts| nodes.text(&texts))
        };
        if let Some(all) = complete(texts, self) {
            return Merged::All(all);
        }
        let Some((first, others)) = texts.split_first() else {
            return Merged::Different;
        };
        let first = first.map(literal);
        if others.iter().all(Option::is_none) {
            return Merged::Roles { first, others: None };
        }
        match complete(others, self.others()) {
            Some(others) => Merged::Roles {
                first,
                others: Some(others),
            },
            None => Merged::Different,
        }
    }
}

/// Removes from each text what is in `own` for it, if all begin with that.
fn strip<'t>(texts: &[&'t str], own: &[String]) -> Option<Vec<&'t str>> {
    if own.len() < texts.len() {
        return None;
    }
    let pairs = texts.iter().zip(own);
    pairs.map(|(text, own)| text.strip_prefix(own.as_str())).collect()
}

/// The text as a template without variables.
pub fn literal(text: &str) -> String {
    let mut template = String::new();
    for (position, c) in text.char_indices() {
        push(&mut template, c, &text[position..]);
    }
    template
}

/// Stands for the address of the node itself, until its text becomes a template. No file needs this character.
pub const OWN_ADDRESS: &str = "\u{f0000}";

/// Adds the first character of `rest`, so that it does not begin a variable.
fn push(template: &mut String, c: char, rest: &str) {
    if rest.starts_with(OWN_ADDRESS) {
        return template.push_str("{ip}");
    }
    let is_variable = || {
        let inside = &rest[1..];
        let name =
            inside.trim_start_matches(|c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '_');
        let is_special = inside.starts_with("base64(") || inside.starts_with("settings.");
        inside.starts_with(|c: char| c.is_ascii_lowercase()) && (name.starts_with('}') || is_special)
    };
    match c == '{' && is_variable() {
        true => template.push_str("{brace}"),
        false => template.push(c),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names(names: &[&str]) -> Vec<String> {
        names.iter().map(|name| (*name).to_owned()).collect()
    }

    #[test]
    fn names_and_numbers_become_variables_and_lists_of_all_nodes_stay() {
        let names = names(&["kv-1", "kv-2"]);
        let nodes = Nodes {
            names: &names,
            nodes: &names,
            first: 1,
        };
        let text = |one: &str, other: &str| nodes.text(&[one, other]);
        assert_eq!(
            text("kv-1=a,kv-2=b", "kv-1=a,kv-2=b").as_deref(),
            Some("kv-1=a,kv-2=b")
        );
        let script = |own: &str, port: &str| format!("--me {own}:700{port} --all kv-1,kv-2 ${{x}} {{X}}");
        let common = text(&script("kv-1", "1"), &script("kv-2", "2"));
        assert_eq!(
            common.as_deref(),
            Some("--me {node}:700{index} --all kv-1,kv-2 ${brace}x} {X}")
        );
        assert_eq!(text("a", "b"), None);
        assert_eq!(text("a", "ab"), None);
    }

    #[test]
    fn a_text_belongs_to_all_nodes_or_to_a_role() {
        let all = names(&["a", "b", "c"]);
        let nodes = Nodes {
            names: &all,
            nodes: &all,
            first: 1,
        };
        let roles = |first: Option<&str>, others: Option<&str>| Merged::Roles {
            first: first.map(str::to_owned),
            others: others.map(str::to_owned),
        };
        let text = |texts: [Option<&str>; 3]| nodes.optional_text(&texts);
        assert_eq!(
            text([Some("a"), Some("b"), Some("c")]),
            Merged::All("{node}".to_owned())
        );
        assert_eq!(
            text([Some("x"), Some("y"), Some("y")]),
            roles(Some("x"), Some("y"))
        );
        assert_eq!(text([None, Some("2"), Some("3")]), roles(None, Some("{index}")));
        assert_eq!(text([Some("x"), None, None]), roles(Some("x"), None));
        assert_eq!(text([Some("x"), Some("x"), None]), Merged::Different);
    }
}
