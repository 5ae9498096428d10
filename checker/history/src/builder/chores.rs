//! Proposes to skip a chore: a function such as `start-capture`, whose events break the rules for operations.

use super::Builder;
use crate::error::{Problem, printable};
use crate::fields::mapping::map_option;
use crate::{Operation, Outcome, functions};

impl Builder {
    /// Adds the option for a chore to the problem of an event. The chore may be the event's function `f`, or the
    /// previous function of its process.
    #[cold]
    pub fn with_chore_advice(&self, mut problem: Problem, process: u64, f: &[u8]) -> Problem {
        let history = &self.history;
        let may_be_chore = |f: &&str| {
            let is_success = |it: &Operation| it.outcome == Outcome::Ok && history.function_name(it) == *f;
            functions::find(self.mapping.function(f)).is_none() && !history.operations.iter().any(is_success)
        };
        let previous = history
            .operations
            .iter()
            .rfind(|it| u64::from(it.process) == process);
        let previous = previous
            .filter(|it| it.outcome == Outcome::Info)
            .map(|it| history.function_name(it));
        let mut candidates = std::str::from_utf8(f).into_iter().chain(previous);
        if let Some(chore) = candidates.find(may_be_chore).filter(|_| history.header.is_none()) {
            let (option, chore) = (map_option(chore, "skip"), printable(chore));
            problem.text += &format!("; pass {option} if `{chore}` neither reads nor changes the data");
        }
        problem
    }
}
