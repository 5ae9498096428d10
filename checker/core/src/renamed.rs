//! Deprecated aliases of renamed public items, for external callers.

use crate::budget::Account;
use crate::{Budget, Call, Limit, Limits, Sample};

impl<I, O> Call<I, O> {
    /// Old name of [`Call::relaxed`].
    #[must_use]
    #[deprecated(note = "renamed to `Call::relaxed`")]
    pub fn weakened(self) -> Self {
        self.relaxed()
    }
}

impl Budget {
    /// Old name of [`Budget::new`].
    #[deprecated(note = "renamed to `Budget::new`")]
    pub fn of(limits: &Limits) -> Budget {
        Budget::new(limits)
    }
}

impl Account<'_> {
    /// Old name of [`Account::add_states`].
    #[deprecated(note = "renamed to `Account::add_states`")]
    pub fn comes_to(&mut self, states: usize) {
        self.add_states(states);
    }

    /// Old name of [`Account::set_placed`].
    #[deprecated(note = "renamed to `Account::set_placed`")]
    pub fn is_behind(&mut self, calls: usize) {
        self.set_placed(calls);
    }

    /// Old name of [`Account::take_profile`].
    #[deprecated(note = "renamed to `Account::take_profile`")]
    pub fn course(&mut self) -> Vec<Sample> {
        self.take_profile()
    }

    /// Old name of [`Account::set_held_bytes`].
    ///
    /// # Errors
    /// The limit that was reached.
    #[deprecated(note = "renamed to `Account::set_held_bytes`")]
    pub fn holds(&mut self, bytes: usize) -> Result<(), Limit> {
        self.set_held_bytes(bytes)
    }
}
