//! Deprecated aliases of renamed public items, for external callers.

use crate::fault::Link;
use crate::timeline::FaultSpan;
use crate::{Fault, Independent, Value, Values};

impl Fault {
    /// Old name of [`Fault::degraded_links`].
    #[deprecated(note = "renamed to degraded_links")]
    pub fn disturbed(&self) -> &[Link] {
        self.degraded_links()
    }

    /// Old name of [`Fault::degraded_nodes`].
    #[deprecated(note = "renamed to degraded_nodes")]
    pub fn hampered(&self) -> &[String] {
        self.degraded_nodes()
    }
}

impl FaultSpan {
    /// Old name of [`FaultSpan::is_unobservable`].
    #[deprecated(note = "renamed to is_unobservable")]
    pub fn is_out_of_reach(&self) -> bool {
        self.is_unobservable()
    }
}

impl Independent {
    /// Old name of [`Independent::detect`].
    #[deprecated(note = "renamed to detect")]
    pub fn is_told_by(f: &str, argument: &serde_json::Value) -> bool {
        Independent::detect(f, argument)
    }
}

impl Values {
    /// Old name of [`Values::intern`].
    #[deprecated(note = "renamed to intern")]
    pub fn of(&mut self, json: &serde_json::Value) -> Value {
        self.intern(json)
    }
}

/// Old names in [`crate::import`].
pub mod import {
    use crate::{History, ReadError};

    /// Old name of [`sorted_by_time`](crate::import::sorted_by_time).
    ///
    /// # Errors
    /// The same as for the new name.
    #[deprecated(note = "renamed to sorted_by_time")]
    pub fn in_order_of_time(history: &History) -> Result<History, ReadError> {
        crate::import::sorted_by_time(history)
    }
}

/// Old names in [`crate::operation`].
pub mod operation {
    /// Old name of [`OutOfOrderEvent`](crate::OutOfOrderEvent).
    #[deprecated(note = "renamed to OutOfOrderEvent")]
    pub type Backwards = crate::OutOfOrderEvent;
}

/// Old names in [`crate::text::fault`].
pub mod text {
    /// Old name of [`action`](crate::text::fault::action).
    #[deprecated(note = "renamed to action")]
    pub fn deed(fault: &crate::Fault) -> String {
        crate::text::fault::action(fault)
    }
}

/// Old names in [`crate::timeline`].
pub mod timeline {
    use crate::timeline::{FaultSpan, explain_exit};

    /// Old name of [`explain_exit`].
    #[deprecated(note = "renamed to explain_exit")]
    pub fn excuse<'a>(faults: &'a [FaultSpan], node: &str, at_ns: u64) -> Option<&'a FaultSpan> {
        explain_exit(faults, node, at_ns)
    }
}
