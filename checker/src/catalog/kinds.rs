//! Finds the kind of a code, and groups the kinds that one bug can cause.
//!
//! A bug rarely shows the same symptom twice. When a failover loses a write, the next reads determine whether
//! that looks like a stale read, a value that reappears, diverged nodes, or a lost write. A run and its
//! replay are therefore compared by probable bug rather than by exact kind.

use crate::{Diagnoses, Diagnosis, Family, Kind, Model, Severity, Violation};

impl Kind {
    /// The kind with a code, such as `register.lost-write`. `None` if no built-in model reports the code.
    pub fn of(code: &str) -> Option<&'static Kind> {
        Model::ALL
            .into_iter()
            .flat_map(Model::kinds)
            .find(|kind| kind.code == code)
    }
}

impl Diagnoses {
    /// The diagnosis of a violation of the same check.
    pub fn of(&self, violation: &Violation) -> Diagnosis {
        self.objects
            .get(&violation.key)
            .cloned()
            .unwrap_or_else(|| Diagnosis {
                family: Kind::of(violation.code).map_or(&Family::UNEXPLAINED, |kind| kind.family),
                evidence: None,
            })
    }
}

impl Diagnosis {
    /// The problem, for the title of a bug report about the violation. Every built-in kind has one.
    pub fn title(&self, violation: &Violation) -> Option<&'static str> {
        match Kind::of(violation.code) {
            Some(kind) if kind.family == self.family => kind.title,
            _ => self.family.title,
        }
    }
}

impl Severity {
    /// The severity of a reason code, such as `register.lost-write`.
    pub fn new(code: &str) -> Severity {
        Kind::of(code).map_or(Severity::Unclassified, |kind| kind.family.severity)
    }
}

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
    let misses_update = |code: &str| Kind::of(code).is_some_and(|kind| kind.family.misses_update);
    let is_as_bad = severities[1] <= severities[0].max(Severity::UpdateUndone);
    let is_known = !severities.contains(&Severity::Unclassified);
    original == found || is_known && (is_as_bad || misses_update(original) && misses_update(found))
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
    fn severities_are_ordered_from_lost_data_to_stale_reads() {
        let codes = [
            "register.lost-write",
            "register.two-winners",
            "general",
            "register.stale-read",
        ];
        assert!(codes.map(Severity::new).is_sorted_by(|one, other| one < other));
        assert_eq!(Severity::new("set.lost"), Severity::new("queue.lost"));
        assert_eq!(Severity::new("bank.overdraft"), Severity::new("bank.wrong-total"));
    }

    #[test]
    fn every_kind_has_a_title_in_words() {
        for kind in Model::ALL.into_iter().flat_map(Model::kinds) {
            assert!(kind.title.is_some_and(|it| it.contains(' ')), "{kind:?}");
        }
    }

    #[test]
    fn every_code_has_one_kind_with_a_severity() {
        for kind in Model::ALL.into_iter().flat_map(Model::kinds) {
            assert_eq!(Kind::of(kind.code), Some(kind));
            let is_general = crate::verdict::kind::kinds::ALL.contains(kind);
            assert_eq!(
                kind.family.severity == Severity::Unclassified,
                is_general,
                "{kind:?}"
            );
        }
        assert_eq!(
            Kind::of(crate::Explanation::general("x", 1).code).unwrap().code,
            "general"
        );
        assert_eq!(Kind::of("lost-write"), None);
        assert_eq!(crate::kind_name("register.stale-read"), "stale read");
    }
}
