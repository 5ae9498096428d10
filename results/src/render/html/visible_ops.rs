//! Selects the operations of a counterexample to draw: all of them, or only the last ones if the
//! counterexample is very large.

use crate::document::ViolationRow;
use checker::Violation;
use std::borrow::Cow;

/// A violation reduced to the core operations that are drawn.
pub struct VisibleOps<'a> {
    pub violation: Cow<'a, Violation>,
    /// The violation's row in `results.json`.
    pub row: Cow<'a, ViolationRow>,
    /// Number of core operations that are not drawn. They began before the others.
    pub hidden: usize,
}

impl<'a> VisibleOps<'a> {
    /// Keeps the last core operations, because the search over an unminimised core fails at its end.
    pub fn new(violation: &'a Violation, row: &'a ViolationRow) -> VisibleOps<'a> {
        let hidden = row.core.len() - row.shown().len();
        let (mut violation, mut row) = (Cow::Borrowed(violation), Cow::Borrowed(row));
        if hidden > 0 {
            violation.to_mut().core.drain(..hidden);
            row.to_mut().core.drain(..hidden);
            // A core of this size has one reason for all operations, not a cycle between two.
            violation.to_mut().reasons.clear();
        }
        VisibleOps {
            violation,
            row,
            hidden,
        }
    }
}
