//! How a connection was used, to tell which answers are wrong if it has more answers than requests.
//!
//! A server may answer a request twice. If the extra answer arrives after the next request was sent,
//! it is taken for the answer to that one, and each later request gets the answer to the one before.
//! Nothing in the answers tells where that began. So the outcomes of all requests on that connection
//! but the first are unknown.

use std::time::{Duration, Instant};

/// Least time to wait for an extra answer at the end of a run. If answers are wrong, the right answer to
/// the last request is still on its way.
pub(super) const LAST_ANSWER_MAX: Duration = Duration::from_millis(100);

/// The use of one connection.
#[derive(Debug, Default)]
pub(super) struct Usage {
    is_used: bool,
    second_request: Option<Instant>,
}

impl Usage {
    /// Notes that a request is about to be sent.
    pub fn begin_request(&mut self) {
        if self.is_used {
            self.second_request.get_or_insert_with(Instant::now);
        }
        self.is_used = true;
    }

    /// Time since which answers may belong to earlier requests, if there was an extra one.
    pub fn wrong_since(&self) -> Instant {
        self.second_request.unwrap_or_else(Instant::now)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_first_answer_of_a_connection_is_certainly_right() {
        let mut usage = Usage::default();
        usage.begin_request();
        let after_first = Instant::now();
        assert!(usage.wrong_since() >= after_first, "no answer is wrong yet");
        usage.begin_request();
        let after_second = Instant::now();
        usage.begin_request();
        assert!((after_first..=after_second).contains(&usage.wrong_since()));
    }
}
