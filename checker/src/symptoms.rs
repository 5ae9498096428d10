//! Groups the kinds of violation that one bug can cause.
//!
//! A bug rarely shows the same symptom twice. When a failover loses a write, the next reads determine whether
//! that looks like a stale read, a value that reappears, diverged nodes, or a lost write. A run and its
//! replay are therefore compared by probable bug rather than by exact kind.

use crate::Severity;

/// Kinds that show a temporarily or permanently missing update. As in [`Severity`], the prefix of a code
/// before the dot is ignored.
const MISSING_UPDATE: [&str; 16] = [
    "dirty-read",
    "diverged",
    "diverging",
    "empty-though-not",
    "going-back",
    "lost",
    "lost-transfer",
    "lost-update",
    "lost-write",
    "missing",
    "stale-read",
    "two-decisions",
    "two-winners",
    "undone",
    "unseen",
    "vanished",
];

/// Whether a violation with the code `found` may be a recurrence of the bug behind the code `original`.
///
/// That is the case if the codes are equal, if both show a missing update, or if `found` is at least as
/// severe, where lost data and undone updates count as equally severe. Codes without a specific kind match
/// only themselves.
///
/// ```
/// assert!(checker::is_same_bug("register.lost-write", "register.stale-read"));
/// assert!(!checker::is_same_bug("register.aborted-effect", "register.stale-read"));
/// ```
pub fn is_same_bug(original: &str, found: &str) -> bool {
    let severities = [original, found].map(Severity::new);
    let misses_update = |code: &str| MISSING_UPDATE.contains(&name(code));
    let is_as_bad = severities[1] <= severities[0].max(Severity::UpdateUndone);
    let is_known = !severities.contains(&Severity::Unclassified);
    original == found || is_known && (is_as_bad || misses_update(original) && misses_update(found))
}

/// Names a kind for a sentence: `stale read` for `register.stale-read`.
pub fn kind_name(code: &str) -> String {
    name(code).replace('-', " ")
}

fn name(code: &str) -> &str {
    code.rsplit('.').next().unwrap_or(code)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn symptoms_of_a_missing_update_count_as_the_same_bug() {
        for original in [
            "register.lost-write",
            "register.going-back",
            "register.stale-read",
        ] {
            for found in [
                "register.stale-read",
                "register.going-back",
                "register.diverged",
                "register.lost-write",
                "register.dirty-read",
            ] {
                assert!(is_same_bug(original, found), "{original} {found}");
            }
        }
    }

    #[test]
    fn a_stale_read_is_not_the_same_bug_as_an_unwritten_value() {
        assert!(!is_same_bug("register.read-from-nowhere", "register.stale-read"));
        assert!(!is_same_bug("lock.two-holders", "lock.refused-while-free"));
    }

    #[test]
    fn an_unclassified_violation_matches_only_itself() {
        assert!(is_same_bug("general", "general"));
        assert!(!is_same_bug("general", "register.lost-write"));
        assert!(!is_same_bug("register.lost-write", "availability"));
    }

    #[test]
    fn every_listed_kind_is_known() {
        let unknown = |kind: &&str| Severity::new(kind) == Severity::Unclassified;
        assert_eq!(MISSING_UPDATE.iter().find(|kind| unknown(kind)), None);
        assert_eq!(kind_name("register.stale-read"), "stale read");
    }
}
