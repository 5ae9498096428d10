//! The `--availability` rule: a minimum share of operations must succeed.
//!
//! Failing an evidence rule makes a run unknown, but failing this rule makes it invalid, because the user
//! required it.

use crate::document::RunInfo;
use evidence::{Rule, table};
use history::{History, Outcome, Phase};

/// The rule's name, which is also the violation code.
const NAME: &str = table::AVAILABILITY;

/// Checks the rule. Returns `None` if the run has no `--availability`, or only stepped rounds. These rounds keep
/// most calls from succeeding, so their operations do not count.
pub fn rule(info: Option<&RunInfo>, history: &History) -> Option<Rule> {
    let required = info?.number(NAME)?;
    let timed = history
        .operations
        .iter()
        .filter(|it| !history.setup.is_stepped(history.keys[it.key as usize]));
    let (total, ok) = (
        timed.clone().count(),
        timed.filter(|it| it.outcome == Outcome::Ok).count(),
    );
    if history.setup.first_stepped_key.is_some()
        && history::timeline::phase_start_ns(history, Phase::Run).is_none()
    {
        return None;
    }
    let share = ok as f64 / total.max(1) as f64;
    // Rounded down, so that only a share of 1 is shown as 100 %.
    let percent = |share: f64| (share * 1e4).floor() / 1e2;
    Some(Rule {
        failure: None,
        rule: NAME.to_owned(),
        ok: share >= required,
        asked: true,
        value: format!(
            "{} % of operations succeeded; --availability requires {} %",
            percent(share),
            percent(required)
        ),
    })
}
