//! Deprecated aliases of renamed public methods, for external callers.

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
