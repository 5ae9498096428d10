//! The rules about the lines of `[[node.agreement]]`: the nodes agreed, and each pattern compared something.

use crate::{Rule, SetAside, table};
use history::note::{ASKED, Disagreement};
pub use history::note::{Comparison, PatternCount};
use history::search::Lag;
use history::text::visible;
use history::{History, notes};

/// The reason code of a disagreement.
pub const CODE: &str = "nodes.disagreement";

/// What to do about a pattern that has compared nothing.
pub const REMEDY: &str = "compare the pattern with the nodes' stdout.log and stderr.log; if the program buffers its \
                          output, flush each line, or set terminal = true in [node]";

pub(crate) fn rule(lines: &Comparison) -> Rule {
    const NAME: &str = table::NODES_AGREED;
    let gaps = lines.gaps().join("; ");
    if let Some(first) = lines.disagreements.first() {
        Rule::new(NAME, false, describe(first))
    } else if gaps.is_empty() {
        Rule::new(NAME, true, lines.summary())
    } else if lines.is_only_check {
        Rule::new(table::LINES_COMPARED, false, gaps)
    } else {
        Rule::not_applicable(table::LINES_COMPARED, gaps)
    }
}

pub(crate) fn lag_rule(lag: &Lag) -> Rule {
    let (node, own, others) = (visible(&lag.node, 40), lag.position, lag.others_position);
    let value = format!(
        "after the last fault, member {node} stayed at position {own}, although other members had reached {others}"
    );
    Rule::of_system(crate::Failure::Suspected, table::CAUGHT_UP, false, value)
}

/// The lines that were not compared, and the patterns that have checked nothing in the run or in one of its phases.
pub(crate) fn set_aside(history: &History) -> Vec<SetAside> {
    let Some(all) = Comparison::of(history) else {
        return Vec::new();
    };
    let phases =
        [(true, " in the stepped rounds"), (false, " in the timed part")].map(|(is_stepped, name)| {
            let sum = notes!(history, Agreement)
                .filter(|it| it.is_stepped == Some(is_stepped))
                .cloned()
                .reduce(Comparison::plus);
            (sum.unwrap_or_default().patterns, name)
        });
    let mut entries = all.set_aside;
    for (index, count) in all.patterns.iter().enumerate() {
        let in_phase = || {
            let mut phases = phases.iter();
            let silence = phases.find_map(|(counts, name)| counts.get(index)?.silence(name))?;
            let advice = "; if the program buffers its output, flush each line";
            Some(silence + if count.pattern == ASKED { "" } else { advice })
        };
        // A disagreement shows that the pattern works, and may have ended a phase early.
        let gap = count
            .gap()
            .or_else(in_phase)
            .filter(|_| all.disagreements.is_empty());
        entries.extend(gap.map(|gap| table::set_aside(table::IDLE_PATTERN, gap).about(&count.pattern)));
    }
    entries
}

/// The first disagreement of a run.
pub fn disagreement(history: &History) -> Option<Disagreement> {
    notes!(history, Agreement).find_map(|it| it.disagreements.first().cloned())
}

/// Longer lines do not fit into a headline.
const QUOTED_BYTES_MAX: usize = 100;

/// `n1 and n2 printed different values for position 5`
pub fn describe(disagreement: &Disagreement) -> String {
    let [first, second] = disagreement.lines.each_ref().map(|line| visible(&line.node, 40));
    let position = visible(&disagreement.position, 60);
    let verb = if disagreement.pattern == ASKED {
        "reported"
    } else {
        "printed"
    };
    if disagreement.lines[0].value.is_none() {
        // Cutting a line could leave a part of a secret, which the redaction would miss.
        let [one, other] = disagreement
            .lines
            .each_ref()
            .map(|line| visible(line.text.trim(), usize::MAX));
        if one.len().max(other.len()) > QUOTED_BYTES_MAX {
            format!("{first} and {second} both claim position {position}, but only one node may")
        } else if one == other {
            format!("{first} and {second} both printed \"{one}\", but only one node may")
        } else {
            format!("{first} printed \"{one}\" and {second} printed \"{other}\", but only one node may")
        }
    } else if first == second {
        format!("{first} {verb} two different values for position {position}")
    } else {
        format!("{first} and {second} {verb} different values for position {position}")
    }
}
