//! The outcome of a fast procedure, which leaves to a search what it cannot decide.

use crate::{Limit, SearchResult};

/// The reason why a procedure has no legal order to return.
pub(crate) enum Stop {
    /// These calls have no legal order.
    Illegal(Vec<u32>),
    Undecided,
    Limit(Limit),
}

impl From<Limit> for Stop {
    fn from(limit: Limit) -> Stop {
        Stop::Limit(limit)
    }
}

/// The result of a procedure that returned a legal order or stopped; `None` if it is undecided.
pub(crate) fn result(found: Result<Vec<u32>, Stop>) -> Result<Option<SearchResult>, Limit> {
    match found {
        Ok(order) => Ok(Some(SearchResult::Legal { order })),
        Err(Stop::Illegal(suspects)) => Ok(Some(SearchResult::Illegal { suspects })),
        Err(Stop::Undecided) => Ok(None),
        Err(Stop::Limit(limit)) => Err(limit),
    }
}
