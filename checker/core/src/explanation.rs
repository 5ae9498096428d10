//! A specification's description of the violation that a counterexample shows.

/// The kind of violation that a counterexample shows.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Explanation {
    /// Stable code of the kind, such as `register.stale-read`.
    pub code: &'static str,
    /// One sentence of at most about 110 characters that names the problem.
    pub sentence: String,
    /// The broken rule in one clause. May be empty.
    pub rule: String,
}

impl Explanation {
    /// Names a kind of violation. `rule` may be empty.
    pub fn new(code: &'static str, sentence: String, rule: &str) -> Explanation {
        Explanation {
            code,
            sentence,
            rule: rule.to_owned(),
        }
    }

    /// A generic explanation, for objects that have no specific one.
    pub fn general(name: &str, operations: usize) -> Explanation {
        let sentence = match operations {
            1 => format!("One operation on {name} returned a response that no order explains."),
            more => format!("No order of these {more} operations on {name} explains their responses."),
        };
        Explanation::new("general", sentence, "")
    }
}
