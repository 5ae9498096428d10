//! The settings of a check beyond [`Options`], and checks with them.

use crate::{
    Algorithm, Analysis, CheckError, Limits, Model, Options, ShrinkBudget, Watch, anomalies, eventual,
    history_check, keys, unchecked,
};
use history::{History, Promises};
use std::time::Instant;

/// All settings of a check: the [`Options`], and the rules that the system under test follows.
///
/// Other crates cannot name all fields at once, so new ones break no program. Change those that
/// differ from the default:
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
    /// As [`Options::limits`].
    pub limits: Limits,
    /// As [`Options::shrink`].
    pub shrink: ShrinkBudget,
    /// As [`Options::algorithm`].
    pub algorithm: Algorithm,
    /// As [`Options::strict_fail`].
    pub strict_fail: bool,
    /// Isolation level of [`Model::ListAppend`] and [`Model::RwRegister`].
    pub isolation: isolation::Level,
    /// Whether the owner of a lock holds it no longer once it has begun to release it, even if that
    /// fails. By default, a failed release has no effect.
    pub holds_end_with_release: bool,
    /// Promises of the system about its queues, locks and accounts. Their isolation level is ignored;
    /// [`Settings::isolation`] decides.
    pub promises: Promises,
    /// Whether an update may return a result that the model does not check, unless that result may
    /// report a refusal. By default such a history is refused. Histories with a header always allow
    /// them; [`Model::unchecked_results`] names the functions.
    pub allows_extra_results: bool,
}

impl From<Options> for Settings {
    fn from(options: Options) -> Settings {
        let Options {
            limits,
            shrink,
            algorithm,
            strict_fail,
        } = options;
        Settings {
            limits,
            shrink,
            algorithm,
            strict_fail,
            ..Settings::default()
        }
    }
}

impl Settings {
    /// Checks a history against a model.
    ///
    /// # Errors
    /// See [`CheckError`].
    pub fn check(&self, history: &History, model: Model) -> Result<Analysis, CheckError> {
        self.check_watched(history, model, &Watch::default())
    }

    /// Checks a history against a model, and reports the progress to `watch`.
    ///
    /// # Errors
    /// See [`CheckError`].
    pub fn check_watched(
        &self,
        history: &History,
        model: Model,
        watch: &Watch,
    ) -> Result<Analysis, CheckError> {
        let began = Instant::now();
        let mut analysis = self.analyse(history, model, watch)?;
        analysis.stats.took = began.elapsed();
        Ok(analysis)
    }

    fn analyse(&self, history: &History, model: Model, watch: &Watch) -> Result<Analysis, CheckError> {
        let (model, settings) = anomalies::resolve(model, self);
        let settings = &settings;
        unchecked::validate(history, model, settings)?;
        if model.has_anomalies() {
            return anomalies::check(history, model, settings);
        }
        if model.is_eventual() {
            return eventual::check(history, model, settings, watch);
        }
        let check = history_check::new(history, model, settings)?;
        keys::check_all(history, model, &*check, settings, watch)
    }
}
