//! The settings of a check.

use crate::{Consistency, Limits, ShrinkBudget};
use history::Promises;

/// Selects the algorithm that decides whether a history is legal.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Algorithm {
    /// The fastest known algorithm for the model and its operations.
    #[default]
    Best,
    /// The general search ([`crate::search::frontier`]), as a cross-check. It may reach a limit where the
    /// fastest algorithm does not.
    Search,
}

/// Options of a check. [`Settings`] has additional options.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Options {
    /// Limits on time and memory.
    pub limits: Limits,
    /// Time to spend on shrinking counterexamples.
    pub shrink: ShrinkBudget,
    /// Algorithm that decides the verdict. Shrinking always uses the fastest one.
    pub algorithm: Algorithm,
    /// Whether a failed compare-and-set, acquire or release proves that its condition was not met.
    /// By default, failed operations are ignored, as in Jepsen.
    pub strict_fail: bool,
}

/// All settings of a check: the [`Options`], and the guarantees of the system under test.
///
/// The struct is non-exhaustive, so new fields do not break other crates. Start from the default and change
/// individual fields:
///
/// ```
/// let history = history::read_bytes(
///     br#"{"process":0,"type":"invoke","f":"txn","value":[["append","x",5]]}
/// {"process":0,"type":"ok","f":"txn","value":[["append","x",5]]}
/// "#,
/// )?;
/// let mut settings = checker::Settings::default();
/// settings.isolation = checker::IsolationLevel::Serializable;
/// let analysis = settings.check(&history, checker::Model::ListAppend)?;
/// assert_eq!(analysis.verdict, checker::Verdict::Valid);
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Settings {
    /// See [`Options::limits`].
    pub limits: Limits,
    /// See [`Options::shrink`].
    pub shrink: ShrinkBudget,
    /// See [`Options::algorithm`].
    pub algorithm: Algorithm,
    /// See [`Options::strict_fail`].
    pub strict_fail: bool,
    /// Isolation level, for the models with
    /// [`Capability::IsolationLevel`](crate::Capability::IsolationLevel).
    pub isolation: isolation::Level,
    /// The consistency model that sets the verdict, for the models that it [applies
    /// to](Consistency::applies_to). The analysis names the consistency model that was used.
    pub consistency: Consistency,
    /// Whether a hold ends when the owner invokes a release, even if the release fails. By default, a failed
    /// release has no effect.
    pub holds_end_with_release: bool,
    /// The system's guarantees for its queues, locks and accounts. The isolation level in them is ignored in
    /// favour of [`Settings::isolation`].
    pub promises: Promises,
    /// Whether an update may return a result that the model does not check, unless that result may mean that
    /// the update was refused. By default, such a history is rejected. Histories with a header always allow
    /// such results; [`AnyModel::unchecked_results`](crate::AnyModel::unchecked_results) names the affected
    /// functions.
    pub allows_extra_results: bool,
    /// Whether the check explains only as many invalid objects as a small, fixed amount of work allows, but at least
    /// one. Every object is still decided. By default, the check explains up to
    /// [`Analysis::VIOLATIONS_MAX`](crate::Analysis::VIOLATIONS_MAX) objects.
    pub is_brief: bool,
}

impl From<Options> for Settings {
    fn from(options: Options) -> Settings {
        Settings {
            limits: options.limits,
            shrink: options.shrink,
            algorithm: options.algorithm,
            strict_fail: options.strict_fail,
            ..Settings::default()
        }
    }
}
