//! The reason for a verdict that rests on two lines of the nodes' output.

use super::verdict::{ReasonGiven, reason};
use crate::text::{line, visible};
use evidence::agreement::{CODE, describe};
use steps::{Disagreement, PrintedLine};

/// The most characters that are shown of a line.
const LINE_CHARS_MAX: usize = 240;
/// The characters of a longer line that precede the first difference.
const CONTEXT_CHARS: usize = 40;

/// The clocks of a stepped round are stopped, so its lines get no times.
pub(super) fn reason_of(disagreement: &Disagreement, has_times: bool) -> ReasonGiven {
    let [first, second] = &disagreement.lines;
    let quote = |(own, other): (&PrintedLine, &PrintedLine)| {
        let mut source = visible(&own.node, 40);
        if has_times {
            source += &format!(" at {:.3} s", own.time_us as f64 / 1e6);
        }
        line(&format!("{source}: {}", excerpt(own, other)))
    };
    let mut detail = Vec::from([(first, second), (second, first)].map(quote));
    detail.push(line(&format!(
        "Both lines match '{}' of [[node.agreement]]. This finding is in the nodes' output, not in a response to a client.",
        visible(&disagreement.pattern, 100)
    )));
    reason("violation", CODE, format!("{}.", describe(disagreement)), detail)
}

/// The whole line, or the part of a long line in which its value begins to differ.
fn excerpt(own: &PrintedLine, other: &PrintedLine) -> String {
    match (&own.value, &other.value) {
        (Some(value), Some(other)) if own.text.chars().count() > LINE_CHARS_MAX => {
            let common = value
                .chars()
                .zip(other.chars())
                .take_while(|(a, b)| a == b)
                .count();
            let rest = String::from_iter(value.chars().skip(common.saturating_sub(CONTEXT_CHARS)));
            format!("…{}", visible(&rest, LINE_CHARS_MAX))
        }
        _ => visible(&own.text, LINE_CHARS_MAX),
    }
}

impl super::Results {
    /// Whether the reason for the verdict is in the nodes' output, and not in the operations.
    pub fn is_disagreement(&self) -> bool {
        self.reason.code == CODE
    }

    /// Makes a disagreement the reason, unless a client has seen a violation.
    pub(super) fn add_disagreement(&mut self, disagreement: Disagreement) {
        let reason = reason_of(&disagreement, !self.is_only_stepped());
        if self.violations.is_empty() {
            self.reason = reason;
        } else {
            self.remarks.push(line(&format!("Also, {}", reason.sentence)));
            self.remarks.extend(reason.detail.into_iter().take(2));
        }
        self.disagreement = Some(disagreement);
    }
}
