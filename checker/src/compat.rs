//! The frozen API for [`Model`], which forwards to [`AnyModel`], and the old paths and names of public items.

pub mod paths;
pub mod renamed;
pub mod stored;

use crate::catalog::inference::fitting_exactly;
use crate::model::Orders;
use crate::{
    Analysis, AnyCheckError, AnyModel, Capability, CheckError, Consistency, Initial, InitialError,
    MalformedResponse, Model, Options, Settings, Violation, Watch,
};
use history::{Event, History};
use serde_json::Value;

/// Methods of [`Model`] that have the same signature in [`AnyModel`].
macro_rules! forward {
    ($($name:ident($($argument:ident: $type:ty),*) -> $result:ty;)*) => {$(
        #[doc = concat!("See [`AnyModel::", stringify!($name), "`].")]
        pub fn $name(self $(, $argument: $type)*) -> $result {
            self.any().$name($($argument),*)
        }
    )*};
}

impl Model {
    forward! {
        name() -> &'static str;
        names() -> &'static [&'static str];
        noun() -> &'static str;
        null_meaning() -> &'static str;
        about() -> &'static str;
        property() -> &'static str;
        needs_final_reads() -> bool;
        unchecked_results(history: &History) -> Vec<&str>;
        response_problem(f: &str, argument: &Value, result: &Value) -> Option<&'static str>;
    }

    /// See [`Capability::Eventual`].
    pub fn is_eventual(self) -> bool {
        self.any().has(Capability::Eventual)
    }

    /// See [`Capability::Anomalies`].
    pub fn has_anomalies(self) -> bool {
        self.any().has(Capability::Anomalies)
    }

    /// See [`AnyModel::for_history`].
    pub fn for_history(self, history: &History) -> Model {
        self.any().for_history(history).variant().unwrap_or(self)
    }

    /// Finds a model by its name or an alias.
    pub fn from_name(name: &str) -> Option<Model> {
        AnyModel::from_name(name)?.variant()
    }
}

impl Settings {
    /// See [`AnyModel::check`].
    pub fn check(&self, history: &History, model: Model) -> Result<Analysis, CheckError> {
        self.check_watched(history, model, &Watch::default())
    }

    /// See [`AnyModel::check_watched`].
    pub fn check_watched(
        &self,
        history: &History,
        model: Model,
        watch: &Watch,
    ) -> Result<Analysis, CheckError> {
        let analysis = model.any().check_watched(history, self, watch).map_err(frozen)?;
        let model = analysis.model.variant().unwrap_or(model);
        Ok(analysis.with_model(model))
    }

    /// See [`AnyModel::malformed_responses`].
    pub fn malformed_responses(
        &self,
        history: &History,
        model: Model,
    ) -> Result<Vec<MalformedResponse>, CheckError> {
        model.any().malformed_responses(history, self).map_err(frozen)
    }

    /// See [`AnyModel::witnesses`].
    pub fn witnesses(&self, history: &History, model: Model) -> Result<Orders, CheckError> {
        model.any().witnesses(history, self).map_err(frozen)
    }

    /// See [`AnyModel::counterexample_events`].
    pub fn counterexample_events(
        &self,
        history: &History,
        model: Model,
        violation: &Violation,
    ) -> Result<Vec<Event>, CheckError> {
        let events = model.any().counterexample_events(history, self, violation);
        events.map_err(frozen)
    }
}

impl Consistency {
    /// See [`AnyModel::supports`].
    pub fn applies_to(self, model: Model) -> bool {
        model.any().supports(self)
    }
}

impl Initial {
    /// See [`AnyModel::set_initial`].
    pub fn set(&self, history: &mut History, model: Model) -> Result<(), InitialError> {
        model.any().set_initial(history, self)
    }
}

/// Like [`AnyModel::fitting`], but no response may be malformed.
pub fn fitting(history: &History) -> Vec<Model> {
    let models = fitting_exactly(history).into_iter();
    models.filter_map(AnyModel::variant).collect()
}

/// See [`AnyModel::witness`].
pub fn witness(history: &History, model: Model, key: u32) -> Result<Option<Vec<u32>>, CheckError> {
    let order = model.any().witness(history, &Settings::default(), key);
    order.map_err(frozen)
}

/// See [`AnyModel::witnesses`].
pub fn witnesses(history: &History, model: Model) -> Result<Orders, CheckError> {
    Settings::default().witnesses(history, model)
}

/// Like [`witnesses`], with the options of the check.
pub fn witnesses_with(history: &History, model: Model, options: &Options) -> Result<Orders, CheckError> {
    Settings::from(*options).witnesses(history, model)
}

/// See [`AnyModel::counterexample_events`].
pub fn counterexample_events(
    history: &History,
    model: Model,
    options: &Options,
    violation: &Violation,
) -> Result<Vec<Event>, CheckError> {
    Settings::from(*options).counterexample_events(history, model, violation)
}

/// Only custom models fail, so the failure of a built-in model would be a bug in this crate.
fn frozen(error: AnyCheckError) -> CheckError {
    match error {
        AnyCheckError::Check(error) => error,
        AnyCheckError::Model { model, problem } => CheckError::Disagreement {
            key: model.to_owned(),
            problem,
        },
    }
}
