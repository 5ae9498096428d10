//! Evidence that other tools can check: legal orders, and counterexamples as histories.

use crate::consistency::verdict;
use crate::groups::Groups;
use crate::objects::register::functions::without_swaps;
use crate::proof::counterexample::{self, Context};
use crate::{
    Budget, CheckError, Limits, Model, Options, Settings, Violation, anomalies, eventual, history_check,
};
use history::{Event, History};

/// Returns a legal order of one key's operations as operation numbers, omitting operations that had no
/// effect; `None` if there is no legal order.
///
/// # Errors
/// See [`CheckError`].
pub fn witness(history: &History, model: Model, key: u32) -> Result<Option<Vec<u32>>, CheckError> {
    if model.has_anomalies() {
        return Ok(None);
    }
    let (history, model) = eventual::reduced(history, model);
    let check = history_check::new(&history, model, &Settings::default())?;
    let budget = Budget::new(&Limits::default());
    check.legal_order(&operations_of(&history, key), &budget)
}

/// Returns a legal order for every key that has one, in the order of the keys.
///
/// # Errors
/// See [`CheckError`].
pub fn witnesses(history: &History, model: Model) -> Result<Vec<(u32, Vec<u32>)>, CheckError> {
    Settings::default().witnesses(history, model)
}

/// Like [`witnesses`], with the options of the check. Their limits do not apply.
///
/// # Errors
/// See [`CheckError`].
pub fn witnesses_with(
    history: &History,
    model: Model,
    options: &Options,
) -> Result<Vec<(u32, Vec<u32>)>, CheckError> {
    Settings::from(*options).witnesses(history, model)
}

/// Returns a violation as a small history that any checker can verify.
///
/// The history contains the core unchanged. Every other relevant update of the object is invoked before the
/// core and has an unknown outcome. `options` must be the options of the check that found the violation.
///
/// # Errors
/// See [`CheckError`].
pub fn counterexample_events(
    history: &History,
    model: Model,
    options: &Options,
    violation: &Violation,
) -> Result<Vec<Event>, CheckError> {
    Settings::from(*options).counterexample_events(history, model, violation)
}

impl Settings {
    /// As [`witnesses`]. The limits do not apply, and the orders respect real time regardless of
    /// [`Settings::consistency`].
    ///
    /// # Errors
    /// See [`CheckError`].
    pub fn witnesses(&self, history: &History, model: Model) -> Result<Vec<(u32, Vec<u32>)>, CheckError> {
        let (model, _) = anomalies::resolve(model, self);
        if model.has_anomalies() {
            return Ok(Vec::new());
        }
        let (history, model) = eventual::reduced(history, model);
        let check = history_check::new(&history, model, self)?;
        let budget = Budget::new(&Limits::default());
        let by_key = Groups::by_key(&history);
        let mut orders = Vec::new();
        for key in 0..history.keys.len() as u32 {
            if let Some(order) = check.legal_order(by_key.get(key), &budget)? {
                orders.push((key, order));
            }
        }
        Ok(orders)
    }

    /// As [`counterexample_events`].
    ///
    /// # Errors
    /// See [`CheckError`].
    pub fn counterexample_events(
        &self,
        history: &History,
        model: Model,
        violation: &Violation,
    ) -> Result<Vec<Event>, CheckError> {
        let (model, _) = anomalies::resolve(model, self);
        if model.has_anomalies() || eventual::is_divergence(violation.code) {
            let context = Context::default();
            return Ok(counterexample::events(history, violation, &context, &|_| None));
        }
        let (history, model) = match model {
            Model::CasRegister => (without_swaps(history), model),
            _ => eventual::reduced(history, model),
        };
        let check = history_check::new(&history, model, self)?;
        if verdict::is_about_whole_history(violation) {
            return verdict::exported_events(&history, &*check, violation);
        }
        let context = check.context(violation, &operations_of(&history, violation.key))?;
        let exported_input = |operation: &history::Operation| check.exported_input(operation);
        Ok(counterexample::events(
            &history,
            violation,
            &context,
            &exported_input,
        ))
    }
}

fn operations_of(history: &History, key: u32) -> Vec<u32> {
    (0u32..)
        .zip(&history.operations)
        .filter(|(_, operation)| operation.key == key)
        .map(|(number, _)| number)
        .collect()
}
