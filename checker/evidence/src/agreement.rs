//! The rules about the lines of `[[node.agreement]]`: the nodes agreed, and each pattern compared something.

pub use crate::notes::{Comparison, PatternCount};
use crate::{Rule, notes, table};
use history::History;
use history::text::{counted, visible};
use steps::Disagreement;

/// The reason code of a disagreement.
pub const CODE: &str = "nodes.disagreement";

/// What to do about a pattern that has compared nothing.
pub const REMEDY: &str = "compare the pattern with the nodes' stdout.log and stderr.log; if the program buffers its \
                          output, flush each line, or set terminal = true in [node]";

impl Comparison {
    /// The kind of the note.
    pub const NOTE: &str = "agreement";

    /// The sum of all comparisons of a run. `None` if its descriptor has no patterns.
    pub fn of(history: &History) -> Option<Comparison> {
        notes::AGREEMENT.all(history).reduce(Comparison::plus)
    }

    fn plus(mut self, later: Comparison) -> Comparison {
        for (sum, count) in self.patterns.iter_mut().zip(later.patterns) {
            sum.matched = sum.matched.saturating_add(count.matched);
            sum.compared = sum.compared.saturating_add(count.compared);
        }
        self.disagreements.extend(later.disagreements);
        self
    }

    /// A clause for each pattern that has compared nothing.
    pub fn gaps(&self) -> Vec<String> {
        self.patterns.iter().filter_map(PatternCount::gap).collect()
    }

    /// `the nodes agreed in 120 compared lines`
    pub fn summary(&self) -> String {
        let lines = self
            .patterns
            .iter()
            .map(|it| it.compared)
            .fold(0, usize::saturating_add);
        format!("the nodes agreed in {}", counted(lines, "compared line"))
    }

    pub(crate) fn rule(&self) -> Rule {
        const NAME: &str = table::NODES_AGREED;
        let gaps = self.gaps().join("; ");
        if let Some(first) = self.disagreements.first() {
            Rule::new(NAME, false, describe(first))
        } else if gaps.is_empty() {
            Rule::new(NAME, true, self.summary())
        } else if self.is_only_check {
            Rule::new(table::LINES_COMPARED, false, gaps)
        } else {
            Rule::not_applicable(table::LINES_COMPARED, gaps)
        }
    }
}

impl PatternCount {
    /// Says why the pattern has compared nothing, if so.
    pub fn gap(&self) -> Option<String> {
        let reason = match (self.matched, self.compared) {
            (0, _) => "it matched no line",
            (_, 0) => "no two nodes printed the same position",
            _ => return None,
        };
        let pattern = visible(&self.pattern, 100);
        Some(format!(
            "the pattern '{pattern}' of [[node.agreement]] compared nothing, because {reason}"
        ))
    }
}

/// The first disagreement of a run.
pub fn disagreement(history: &History) -> Option<Disagreement> {
    notes::AGREEMENT
        .all(history)
        .flat_map(|it| it.disagreements)
        .next()
}

/// Longer lines do not fit into a headline.
const QUOTED_BYTES_MAX: usize = 100;

/// `n1 and n2 printed different values for position 5`
pub fn describe(disagreement: &Disagreement) -> String {
    let [first, second] = disagreement.lines.each_ref().map(|line| visible(&line.node, 40));
    let position = visible(&disagreement.position, 60);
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
        format!("{first} printed two different values for position {position}")
    } else {
        format!("{first} and {second} printed different values for position {position}")
    }
}
