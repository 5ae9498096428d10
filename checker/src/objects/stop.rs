//! The outcome of a fast algorithm, which may leave a history undecided for a search.

use crate::{Limit, SearchResult};

/// The reason why an algorithm returns no legal order.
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

/// Converts the outcome of an algorithm to a search result; `None` if it is undecided.
pub(crate) fn result(found: Result<Vec<u32>, Stop>) -> Result<Option<SearchResult>, Limit> {
    match found {
        Ok(order) => Ok(Some(SearchResult::Legal { order })),
        Err(Stop::Illegal(suspects)) => Ok(Some(SearchResult::Illegal { suspects })),
        Err(Stop::Undecided) => Ok(None),
        Err(Stop::Limit(limit)) => Err(limit),
    }
}
