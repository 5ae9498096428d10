//! The rule of `--availability`: a minimum share of operations has to succeed.
//!
//! Unlike the rules of evidence, a run that fails it is invalid, since the user required it.

use crate::run_info::RunInfo;
use evidence::Rule;
use evidence::coverage::Coverage;

/// Name of the rule, and code of the violation.
pub const NAME: &str = "availability";

/// Checks the rule. `None` if the run does not require a share.
pub fn rule(info: Option<&RunInfo>, coverage: &Coverage) -> Option<Rule> {
    let required = info?.number(NAME)?;
    let (ok, total) = (coverage.operations.ok, coverage.operations.total());
    let share = ok as f64 / total.max(1) as f64;
    // Rounded down, so that only a share of 1 is shown as 100 %.
    let percent = |share: f64| (share * 1e4).floor() / 1e2;
    Some(Rule {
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
