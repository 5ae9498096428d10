//! A run in which a node has done something that works only with namespaces. The harness has then invented a result, which
//! must not be the ground of a finding.

use super::verdict::reason;
use super::{Failure, Outcome, Results};
use crate::text::visible;
use evidence::{MACHINE_LIMIT_NOTE, SetAside, table};
use history::History;

impl Results {
    /// Turns a finding into a suspicion, and names the limit below any other verdict.
    pub(super) fn apply_machine_limit(&mut self, history: &History) {
        let Some(limit) = evidence::machine_limit(history) else {
            return;
        };
        let limit = format!("{}, which works only with namespaces", visible(&limit, 200));
        if self.verdict != Outcome::Invalid && self.failure().is_none() {
            return self.set_aside.push(SetAside::new(table::MACHINE_LIMIT, limit));
        }
        let finding = self.reason.sentence.trim_end_matches('.');
        let finding = SetAside::new(
            table::MACHINE_LIMIT,
            format!("the harness may have caused this: {finding}"),
        );
        self.set_aside.insert(
            0,
            SetAside {
                is_doubt: true,
                ..finding
            },
        );
        let sentence = format!(
            "The verdict would be {}, but the harness may be the cause: {limit}.",
            self.label()
        );
        let detail = vec![
            self.reason.sentence.clone(),
            "Repeat the run on the switch; `harness doctor` shows what this machine needs for that."
                .to_owned(),
        ];
        self.reason = reason("evidence", MACHINE_LIMIT_NOTE, sentence, detail);
        self.verdict = Outcome::Unknown;
        self.exit_code = self.verdict.exit_code();
        self.failure = Some(Failure::Suspected);
        self.advice.clear();
    }
}
