//! The declaration of a model.

use super::Checker;
use super::results::{CheckedResults, Update};
use crate::{CheckError, Family, Kind, Model, Promises};
use history::History;
use std::borrow::Cow;
use std::sync::OnceLock;

/// Everything about a model. A model starts from [`Definition::new`], and sets the fields that differ.
pub(crate) struct Definition {
    /// Name on the command line and in files, followed by its aliases.
    pub names: &'static [&'static str],
    /// One-line description, which names the operations.
    pub about: &'static str,
    /// See [`Model::noun`].
    pub noun: &'static str,
    /// See [`Model::null_meaning`].
    pub null_meaning: &'static str,
    /// See [`Model::property`].
    pub property: &'static str,
    /// See [`Model::removal_nouns`].
    pub removal_nouns: Option<(&'static str, &'static str)>,
    pub capabilities: &'static [Capability],
    /// The functions that a history may call; `None` for any.
    pub functions: Option<&'static [&'static str]>,
    /// The updates that may have no result, and how to read their results; see `updates!`.
    pub updates: &'static [Update],
    /// Single results of `updates` that are no problem.
    pub checked_results: Option<CheckedResults>,
    /// Rejects a history from another tool whose arguments or results have an unclear meaning.
    pub validate_foreign: fn(&History) -> Result<(), CheckError>,
    /// The kinds of violation, besides the kinds that any object can have.
    pub kinds: &'static [&'static [Kind]],
    /// The violation if the last reads of an object lack acknowledged data.
    pub loss: &'static Family,
    /// Whether violations of a sequential object list the weaker consistency models that still hold.
    pub checks_guarantees: bool,
    pub inference: Inference,
    /// A model that is not inferred if this model is.
    pub displaces: Option<Model>,
    /// The model to infer instead if the user gives an initial value, or an isolation level.
    pub for_initial_value: Option<Model>,
    pub for_isolation_level: Option<Model>,
    /// Another model that has to check this history.
    pub for_history: fn(&History) -> Option<Model>,
    /// Fills in the default promises, and returns another model if that model has to check them.
    pub for_promises: fn(&mut Promises) -> Option<Model>,
    /// The history in the form that the exported counterexamples of a sequential object need.
    pub for_export: fn(&History) -> Cow<'_, History>,
    /// The numbers of the reads that have to show all updates, if only such reads count.
    pub final_reads: fn(&History) -> Vec<u32>,
    /// The first error of a model that can fail. The error replaces every result of `checker`.
    pub failure: Option<&'static OnceLock<String>>,
    pub checker: &'static dyn Checker,
}

impl Definition {
    /// A linearizable object that is never inferred.
    pub const fn new(checker: &'static dyn Checker) -> Definition {
        Definition {
            names: &[],
            about: "",
            noun: "object",
            null_meaning: "null",
            property: "linearizable",
            removal_nouns: None,
            capabilities: &[],
            functions: None,
            updates: &[],
            checked_results: None,
            validate_foreign: |_| Ok(()),
            kinds: &[],
            loss: &Family::LOST_UPDATE,
            checks_guarantees: true,
            inference: Inference::Never,
            displaces: None,
            for_initial_value: None,
            for_isolation_level: None,
            for_history: |_| None,
            for_promises: |_| None,
            for_export: |history| Cow::Borrowed(history),
            final_reads: |_| Vec::new(),
            failure: None,
            checker,
        }
    }
}

/// How a model is inferred from a history if the user does not specify one.
#[derive(Clone, Copy)]
pub(crate) enum Inference {
    /// The model shares its operations with another model.
    Never,
    /// The model accepts the functions, inputs and outputs of all operations.
    ByOperations,
    /// The history calls one of these functions, which no other model has.
    ByFunction(&'static [&'static str]),
    /// The history passes a test.
    ByTest(fn(&History) -> bool),
    /// The model that `choose` returns is the only candidate. The rule with the lowest rank is tried first.
    Decisive {
        rank: u8,
        choose: fn(&History) -> Option<Model>,
    },
}

/// A property of a model that options, rules of evidence and reports depend on; see [`Model::has`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Capability {
    /// The model is defined by the anomalies that it forbids, rather than by a legal order.
    Anomalies,
    /// Only the final reads have to be correct.
    Eventual,
    /// Only polls at the end show lost messages; see [`crate::read_out`].
    FinalPolls,
    /// The weaker [`Consistency`](crate::Consistency) models apply, because clients read the state.
    WeakerConsistency,
    /// The objects take an [`Initial`](crate::Initial) value.
    InitialValue,
    /// The operations are transactions on several registers or lists, which isolation levels describe.
    Transactions,
    /// [`Settings::isolation`](crate::Settings::isolation) sets the verdict.
    IsolationLevel,
    /// The only object is the whole database, and its key means nothing to the system.
    WholeDatabase,
    /// The promises about redelivery and the order of delivery apply.
    DeliveryPromises,
    /// The promise about overdrafts applies.
    Overdraft,
    /// The object is a lock with one holder, and may have a lease.
    Lock,
    /// The lock can be checked by its fencing tokens alone.
    FencingTokens,
    /// The model checks the events of subscriptions.
    Subscriptions,
    /// The verdict does not depend on the order of operations, so they need not overlap.
    OrderFree,
    /// The first update that takes effect fixes the value.
    DecidedOnce,
    /// Results are the plain values of updates, so they show which updates took effect.
    PlainValues,
    /// [`crate::stable_latencies`] measures how fast elements spread.
    StableLatency,
    /// The objects are the entries of one key-value store, so reports count them as keys.
    StoreEntries,
}
