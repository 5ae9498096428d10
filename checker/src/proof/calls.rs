//! Explains a history that was built in code.

use super::format::Subject;
use crate::{Budget, Calls, Limits, SearchResult, SequentialSpec, Violation};

/// Explains why the calls of one object have no legal order. Returns `None` if they have one, or if a limit
/// is reached.
pub fn explain<S: SequentialSpec>(
    spec: &S,
    calls: &Calls<S::Input, S::Output>,
    limits: &Limits,
) -> Option<Violation> {
    let budget = Budget::new(limits);
    let SearchResult::Illegal { suspects } = spec.search(calls.as_slice(), &budget) else {
        return None;
    };
    let subject = Subject {
        states_rule: true,
        history: None,
        key: 0,
        name: "the object".to_owned(),
    };
    super::explain::explain(spec, &subject, calls.as_slice(), &suspects, &budget).ok()
}
