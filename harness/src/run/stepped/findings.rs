//! Collects the findings of a search in groups, bounds their number, and chooses the headline.
//! [`Signature`] has the rule for the groups.

use super::round::Found;
use evidence::crashes;
use std::cmp::Reverse;
use steps::{Finding, Signature, Symptom, Variety};

/// Liveness checks end after this many groups of stalls, because each needs a long confirmation.
const STALL_GROUPS_MAX: usize = 8;
/// The most groups of violations, and of crashes.
const GROUPS_MAX: usize = 16;
/// A group can hold two bugs, so it keeps several rounds.
const EXAMPLES_MAX: usize = 3;

/// `a stall in round 2`
pub fn finding_phrase(finding: Finding, round: u64) -> String {
    let noun = match finding {
        Finding::Violation => "violation",
        Finding::Crash => "crash",
        Finding::Stall => "stall",
    };
    format!("a {noun} in round {round}")
}

/// A round that has had a finding.
pub struct Kept {
    pub found: Found,
    /// Whether the first cluster has played the round alone, and to the end of its check. The first finding of a search is
    /// always confirmed, as is each finding of a greater kind.
    pub is_confirmed: bool,
}

pub struct Group {
    pub signature: Signature,
    /// What sets a stall apart from the earlier stalls.
    pub symptom: Option<Symptom>,
    /// The number of rounds.
    pub count: usize,
    /// The first round, and a few later ones.
    pub examples: Vec<Kept>,
}

impl Group {
    pub fn first(&self) -> &Found {
        &self.examples[0].found
    }

    /// The first group with the greatest rank is the headline, in the order of the verdict: a wrong response precedes a
    /// disagreement, and a crash that only a bug explains precedes other crashes.
    fn rank(&self) -> (bool, Finding, bool) {
        let (finding, exit) = (self.signature.finding(), &self.first().trace().exit);
        let is_bug = exit
            .as_ref()
            .is_some_and(|exit| crashes::is_bug(&exit.status.ending));
        let is_grave = match &self.signature {
            Signature::Violation { pattern, .. } => pattern.is_none(),
            Signature::Crash { .. } => is_bug,
            Signature::Stall { .. } => false,
        };
        (self.examples[0].is_confirmed, finding, is_grave)
    }

    /// A frequent bug would take all places, so a round of a new variety replaces a round that repeats a variety.
    fn add(&mut self, kept: Kept) {
        self.count += 1;
        let varieties = Vec::from_iter(self.examples.iter().map(|it| Variety::of(it.found.trace())));
        if varieties.len() == EXAMPLES_MAX {
            let repeated = (1..EXAMPLES_MAX).rfind(|&it| varieties[..it].contains(&varieties[it]));
            match repeated {
                Some(position) if !varieties.contains(&Variety::of(kept.found.trace())) => {
                    self.examples.remove(position);
                }
                _ => return,
            }
        }
        self.examples.push(kept);
    }
}

#[derive(Default)]
pub struct Findings {
    groups: Vec<Group>,
    /// The number of findings that fit no group, and came after the last group of their kind.
    pub ungrouped: usize,
}

impl Findings {
    fn signatures(&self) -> impl Iterator<Item = &Signature> {
        self.groups.iter().map(|group| &group.signature)
    }

    fn of_kind(&self, finding: Finding) -> impl Iterator<Item = &Signature> {
        self.signatures().filter(move |it| it.finding() == finding)
    }

    /// Whether no further group of this kind may begin.
    pub fn is_full(&self, finding: Finding) -> bool {
        let max = match finding {
            Finding::Stall => STALL_GROUPS_MAX,
            Finding::Crash | Finding::Violation => GROUPS_MAX,
        };
        self.of_kind(finding).count() >= max
    }

    /// Whether a finding would begin a group.
    pub fn is_new(&self, found: &Found) -> bool {
        let signature = found.signature();
        signature.group_among(self.signatures()).is_none() && !self.is_full(signature.finding())
    }

    /// Begins a group with a [new](Findings::is_new) finding.
    pub fn begin_group(&mut self, kept: Kept, symptom: Option<Symptom>) {
        self.groups.push(Group {
            signature: kept.found.signature(),
            symptom,
            count: 1,
            examples: vec![kept],
        });
    }

    /// Counts a finding that begins no group.
    pub fn add_similar(&mut self, kept: Kept) {
        let signature = kept.found.signature();
        match signature.group_among(self.signatures()) {
            Some(position) => self.groups[position].add(kept),
            // The search reports an excess of stalls separately.
            None => self.ungrouped += usize::from(signature.finding() != Finding::Stall),
        }
    }

    pub fn known_crashes(&self) -> Vec<Signature> {
        self.of_kind(Finding::Crash).cloned().collect()
    }

    pub fn greatest(&self) -> Option<Finding> {
        self.signatures().map(Signature::finding).max()
    }

    /// Whether the newest group has taken the headline.
    pub fn is_newest_the_headline(&self) -> bool {
        self.ranking()
            .first()
            .is_some_and(|index| index + 1 == self.groups.len())
    }

    /// The groups in the order in which they began.
    pub fn groups(&self) -> &[Group] {
        &self.groups
    }

    /// The indices of the groups from the worst to the least, and otherwise in their order. The first is the headline.
    pub fn ranking(&self) -> Vec<usize> {
        let mut indices = Vec::from_iter(0..self.groups.len());
        indices.sort_by_key(|index| Reverse(self.groups[*index].rank()));
        indices
    }

    pub fn ranked(&self) -> Vec<&Group> {
        Vec::from_iter(self.ranking().into_iter().map(|index| &self.groups[index]))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::run::stepped::round::Rules;
    use std::time::Duration;
    use steps::{Action, Crash, Exit, Step, Trace};

    const SEGMENTATION_FAULT: &str = "signal 11 (SIGSEGV)";

    /// A round that ends with an exit in a wait. Its key is its number.
    fn crash(round: u64, status: &str, has_restart: bool) -> Kept {
        let restart = Action::Crash {
            node: 0,
            kind: Crash::Kill,
        };
        let wait = Action::wait(0, 1);
        let step = |action| Step {
            action,
            elapsed_ms: 0,
            log: Vec::new(),
        };
        let trace = Trace {
            key: round,
            steps: vec![step(if has_restart { restart } else { wait.clone() }), step(wait)],
            exit: Some(Exit {
                in_shutdown: false,
                node: 0,
                status: status.into(),
                signature: String::new(),
            }),
            ..Trace::default()
        };
        Kept {
            found: Found {
                round: trace,
                replays: steps::Replays::default(),
                rules: Rules::default(),
                violation: None,
                earlier_crashes: Vec::new(),
                duration: Duration::ZERO,
            },
            is_confirmed: true,
        }
    }

    fn collect(rounds: impl IntoIterator<Item = Kept>) -> Findings {
        let mut findings = Findings::default();
        for kept in rounds {
            if findings.is_new(&kept.found) {
                findings.begin_group(kept, None);
            } else {
                findings.add_similar(kept);
            }
        }
        findings
    }

    fn rounds(group: &Group) -> Vec<u64> {
        group.examples.iter().map(|it| it.found.trace().key).collect()
    }

    #[test]
    fn a_group_counts_all_rounds_and_keeps_three_of_as_many_varieties_as_possible() {
        let findings = collect((1..=9).map(|round| crash(round, "exit status 1", round >= 7)));
        let groups = findings.ranked();
        assert_eq!((groups.len(), groups[0].count), (1, 9));
        assert_eq!(rounds(groups[0]), [1, 2, 7]);
    }

    #[test]
    fn findings_beyond_the_last_group_are_only_counted() {
        let statuses = (1..=20).chain([1]);
        let findings = collect(statuses.map(|it| crash(it, &format!("exit status {it}"), false)));
        assert_eq!(findings.ungrouped, 20 - GROUPS_MAX);
        let groups = findings.ranked();
        assert_eq!((groups.len(), groups[0].count), (GROUPS_MAX, 2));
    }

    #[test]
    fn a_wrong_response_takes_the_headline_from_an_earlier_disagreement() {
        let group = |pattern: Option<&str>| Group {
            signature: Signature::Violation {
                code: String::new(),
                pattern: pattern.map(str::to_owned),
                circumstances: Default::default(),
            },
            symptom: None,
            count: 1,
            examples: vec![crash(1, "exit status 1", false)],
        };
        let groups = vec![group(Some("applied")), group(None), group(None)];
        assert_eq!(Findings { groups, ungrouped: 0 }.ranking(), [1, 2, 0]);
    }

    #[test]
    fn the_first_confirmed_crash_that_makes_the_run_invalid_is_the_headline() {
        let unconfirmed = Kept {
            is_confirmed: false,
            ..crash(2, "signal 7 (SIGBUS)", false)
        };
        let mut findings = collect([crash(1, "exit status 1", false), unconfirmed]);
        assert!(!findings.is_newest_the_headline());
        findings.begin_group(crash(3, SEGMENTATION_FAULT, false), None);
        assert!(findings.is_newest_the_headline());
        findings.begin_group(crash(4, "signal 4 (SIGILL)", false), None);
        assert!(!findings.is_newest_the_headline());
        let order = Vec::from_iter(findings.ranked().into_iter().flat_map(rounds));
        assert_eq!(order, [3, 4, 1, 2]);
    }
}
