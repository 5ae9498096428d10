//! The evidence that a run has set aside, in the words that all outputs share.

use super::{Outcome, Results};
use crate::text::{counted, line};
use evidence::{SetAside, set_aside};

/// The most entries in a summary or a report.
const SHOWN_MAX: usize = 8;

impl Results {
    /// Stores the entries. The headline of a valid run counts the doubts, because lists of runs show nothing else.
    pub(super) fn add_set_aside(&mut self, entries: Vec<SetAside>) {
        let doubts = set_aside::doubts(&entries);
        if self.verdict == Outcome::Valid && doubts > 0 {
            let verb = if doubts == 1 { "remains" } else { "remain" };
            self.reason.sentence += &format!(" But {} {verb}.", counted(doubts, "doubt"));
        }
        self.set_aside = entries;
    }

    /// A sign and a printable clause for each entry.
    pub fn set_aside_items(&self) -> Vec<(String, String)> {
        let item = |entry: &SetAside| {
            let sign = if entry.is_doubt { "?" } else { "–" };
            (sign.to_owned(), line(&entry.clause()))
        };
        let mut items = Vec::from_iter(self.set_aside.iter().take(SHOWN_MAX).map(item));
        if self.set_aside.len() > SHOWN_MAX {
            let more = self.set_aside.len() - SHOWN_MAX;
            items.push((String::new(), format!("and {more} more in results.json")));
        }
        items
    }
}
