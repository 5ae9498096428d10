//! Recognises the response of a node that refuses a request because it is not the leader.
//!
//! Systems word this differently, so the result is a heuristic. It only decides where the checks look for the
//! leader, and which hint a failed check shows.

/// Typical phrases in such responses, in lower case.
const PHRASES: [&str; 12] = [
    "not leader",
    "not the leader",
    "not a leader",
    "notleader",
    "not_leader",
    "not primary",
    "not the primary",
    "notprimary",
    "not master",
    "not the master",
    "notmaster",
    "read only replica",
];

/// Whether a response says that the node is not the leader.
pub fn is_not_leader(received: &[u8]) -> bool {
    let text = String::from_utf8_lossy(received).to_lowercase();
    PHRASES.iter().any(|phrase| text.contains(phrase))
}

/// Hint for such a response if no rule of the descriptor matches it. `condition` is the condition of a rule
/// that would match: `status = 421`.
pub fn hint(condition: &str) -> String {
    format!(
        "this node is not the leader. If it never forwards a refused request, add {{ {condition}, outcome = \"fail\" }} to \
         `answers`, and served_by = \"primary\" to the workload if it refuses reads, too"
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_response_of_a_follower_is_recognised() {
        for answer in [
            "HTTP/1.1 421 No\n\n{\"error\": \"Not the leader\"}",
            "-READONLY You can't write against a read only replica.",
            "{\"code\":\"NotLeader\",\"leader\":\"n2\"}",
        ] {
            assert!(is_not_leader(answer.as_bytes()), "{answer}");
        }
        for answer in [
            "",
            "HTTP/1.1 200 OK\n\n{\"leader\": \"n2\"}",
            "-ERR unknown command",
        ] {
            assert!(!is_not_leader(answer.as_bytes()), "{answer}");
        }
    }
}
