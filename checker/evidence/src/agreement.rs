//! The rules about the lines of `[[node.agreement]]`: the nodes agreed, and each pattern compared something.

pub use crate::notes::{Comparison, PatternCount};
use crate::{Rule, SetAside, notes, table};
use history::History;
use history::text::{counted, visible};
use steps::Disagreement;

/// The reason code of a disagreement.
pub const CODE: &str = "nodes.disagreement";

/// What to do about a pattern that has compared nothing.
pub const REMEDY: &str = "compare the pattern with the nodes' stdout.log and stderr.log; if the program buffers its \
                          output, flush each line, or set terminal = true in [node]";

/// A value that is the same in so many compared lines is probably not the value that the pattern was meant to capture.
const CONSTANT_LINES_MIN: usize = 10;
const SOLE_VALUE_CHARS_MAX: usize = 1000;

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
            sum.has_several_values |= count.has_several_values;
            if let Some(value) = count.sole_value {
                sum.add_value(&value);
            }
        }
        self.set_aside.extend(later.set_aside);
        self.last_value_us.extend(later.last_value_us);
        self.disagreements.extend(later.disagreements);
        self
    }

    /// A clause for each pattern that has compared nothing, or always the same value.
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
    /// Notes the value of a compared line.
    pub fn add_value(&mut self, value: &str) {
        if self.has_several_values {
            return;
        }
        let value = String::from_iter(value.chars().take(SOLE_VALUE_CHARS_MAX));
        let is_long = value.chars().count() == SOLE_VALUE_CHARS_MAX;
        self.has_several_values = is_long || self.sole_value.as_ref().is_some_and(|sole| *sole != value);
        self.sole_value = (!self.has_several_values).then_some(value);
    }

    /// Says why the pattern has checked nothing, if so.
    pub fn gap(&self) -> Option<String> {
        let is_constant = !self.has_several_values && self.compared >= CONSTANT_LINES_MIN;
        let Some(value) = self.sole_value.as_ref().filter(|_| is_constant) else {
            return self.silence("");
        };
        Some(format!(
            "the value of the pattern '{}' of [[node.agreement]] was always `{}`, in {}; print the whole value on one line",
            visible(&self.pattern, 100),
            visible(value, 40),
            counted(self.compared, "compared line")
        ))
    }

    /// Says why the pattern has compared nothing in a phase, if so.
    fn silence(&self, phase: &str) -> Option<String> {
        let reason = match (self.matched, self.compared) {
            (0, _) => "it matched no line",
            (_, 0) => "no two nodes printed the same position and value",
            _ => return None,
        };
        let pattern = visible(&self.pattern, 100);
        Some(format!(
            "the pattern '{pattern}' of [[node.agreement]] compared nothing{phase}, because {reason}"
        ))
    }
}

/// The lines that were not compared, and the patterns that have checked nothing in the run or in one of its phases.
pub(crate) fn set_aside(history: &History) -> Vec<SetAside> {
    let Some(all) = Comparison::of(history) else {
        return Vec::new();
    };
    let phases =
        [(true, " in the stepped rounds"), (false, " in the timed part")].map(|(is_stepped, name)| {
            let notes = notes::AGREEMENT.all(history);
            let sum = notes
                .filter(|it| it.is_stepped == Some(is_stepped))
                .reduce(Comparison::plus);
            (sum.unwrap_or_default().patterns, name)
        });
    let mut entries = all.set_aside;
    for (index, count) in all.patterns.iter().enumerate() {
        let in_phase = || {
            let mut phases = phases.iter();
            let silence = phases.find_map(|(counts, name)| counts.get(index)?.silence(name))?;
            Some(format!(
                "{silence}; if the program buffers its output, flush each line"
            ))
        };
        // A disagreement shows that the pattern works, and may have ended a phase early.
        let gap = count
            .gap()
            .or_else(in_phase)
            .filter(|_| all.disagreements.is_empty());
        entries.extend(gap.map(|gap| SetAside::new(table::IDLE_PATTERN, gap).about(&count.pattern)));
    }
    entries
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
