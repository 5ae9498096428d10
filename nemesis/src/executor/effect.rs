//! Network rules that hold or observe messages, and the evidence derived from a rule's counters.

use cluster::network::{Effect, LinkRule, RuleCounters, RuleLinkCounters, Traffic};
use history::fault::{Link, PacketEffect, PacketMatch};
use std::time::Duration;

/// The period over which the new primary's late messages are delivered, so that they arrive a few
/// milliseconds apart.
const TRICKLE: Duration = Duration::from_millis(150);
/// The minimum bandwidth during that period.
const TRICKLE_BYTES_PER_SECOND_MIN: u64 = 20_000;

/// A rule that holds matching packets, by default all with a payload.
pub fn hold_messages(link: Link, matching: Option<&PacketMatch>) -> LinkRule {
    LinkRule {
        links: vec![link],
        matching: Some(matching.cloned().unwrap_or_else(any_message)),
        effect: PacketEffect::Hold.into(),
    }
}

/// A rule that spreads `bytes` over [`TRICKLE`].
pub fn trickle(link: Link, bytes: u64) -> LinkRule {
    let bytes_per_second = (bytes as f64 / TRICKLE.as_secs_f64()) as u64;
    LinkRule {
        links: vec![link],
        matching: None,
        effect: Effect::Trickle {
            bytes_per_second: bytes_per_second.max(TRICKLE_BYTES_PER_SECOND_MIN),
        },
    }
}

/// A rule that detects matching packets, by default any packet with a payload. If `held`, the rule holds the
/// first match; otherwise all packets pass.
pub fn detect(link: Link, matching: Option<&PacketMatch>, held: bool) -> LinkRule {
    let mut rule = hold_messages(link, matching);
    if let Some(matching) = &mut rule.matching {
        matching.count = held.then_some(1);
    }
    if !held {
        rule.effect = Effect::Pass;
    }
    rule
}

/// Selects packets with a payload.
fn any_message() -> PacketMatch {
    PacketMatch {
        payload: "(?s-u).".to_owned(),
        from: 1,
        count: None,
    }
}

/// Whether a rule took effect, and the evidence.
pub fn evidence(effect: PacketEffect, counters: &RuleCounters) -> (bool, String) {
    let affected = |counter: fn(&RuleLinkCounters) -> Traffic| {
        let links = counters.links.iter().filter(|link| counter(link).packets > 0);
        (counters.total(counter).packets, links.count())
    };
    let (verb, (packets, links)) = match effect {
        PacketEffect::Delay { .. } | PacketEffect::Rate { .. } | PacketEffect::Stutter { .. } => {
            ("delayed", affected(|link| link.delayed))
        }
        PacketEffect::Loss { .. } | PacketEffect::Drop => ("dropped", affected(|link| link.dropped)),
        PacketEffect::Duplicate { .. } => ("duplicated", affected(|link| link.duplicated)),
        PacketEffect::Reorder { .. } => ("reordered", affected(|link| link.reordered)),
        PacketEffect::Corrupt { .. } => ("corrupted", affected(|link| link.corrupted)),
        PacketEffect::Hold | PacketEffect::Late { .. } => ("held", affected(|link| link.held)),
        PacketEffect::Reset { .. } => ("answered with a reset", affected(|link| link.reset)),
    };
    let overflow = match counters.total(|link| link.overflowed).packets {
        0 => String::new(),
        dropped => format!(", {dropped} more dropped by full queues"),
    };
    let matched = counters.total(|link| link.matched).packets;
    let all_links = counters.links.len();
    let evidence = format!("{packets} of {matched} packets {verb} on {links} of {all_links} links{overflow}");
    (packets > 0, evidence)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_trigger_holds_one_packet_even_if_more_match() {
        let link = || ("n1".to_owned(), "n2".to_owned());
        let all_from_the_third = PacketMatch {
            payload: "accept".to_owned(),
            from: 3,
            count: None,
        };
        let window = |rule: &LinkRule| {
            let matching = rule.matching.as_ref().unwrap();
            (matching.from, matching.count)
        };
        let rule = detect(link(), Some(&all_from_the_third), true);
        assert_eq!(window(&rule), (3, Some(1)));
        assert_eq!(rule.effect, PacketEffect::Hold.into());
        let rule = detect(link(), None, false);
        assert_eq!(window(&rule), (1, None));
        assert_eq!(rule.effect, Effect::Pass);
    }
}
