//! The [`Checker`] of sequential objects.

use super::analysis::analyse;
use super::check::BoxedCheck;
use super::job::Job;
use super::weaker;
use crate::model::{Checker, Orders, Task, failures, responses};
use crate::search::groups::Groups;
use crate::{
    Analysis, Budget, CheckError, Consistency, Diagnoses, Limits, MalformedResponse, Scope, Settings,
    Violation, Watch,
};
use history::{Event, History};
use std::ops::Range;

/// Creates the object for a history. The check is type-erased, but its searches are monomorphized.
pub(crate) trait ObjectType: Sync {
    fn new_check<'h>(
        &'h self,
        history: &'h History,
        settings: &Settings,
    ) -> Result<BoxedCheck<'h>, CheckError>;
}

/// An object type that needs only the history and the settings.
pub(crate) struct Constructor(pub for<'h> fn(&'h History, &Settings) -> Result<BoxedCheck<'h>, CheckError>);

impl ObjectType for Constructor {
    fn new_check<'h>(
        &'h self,
        history: &'h History,
        settings: &Settings,
    ) -> Result<BoxedCheck<'h>, CheckError> {
        self.0(history, settings)
    }
}

/// The [`Checker`] of an [`Object`](super::object::Object) with a function `new`.
macro_rules! object {
    ($object:ty) => {
        &$crate::objects::checker::Constructor(|history, settings| {
            Ok($crate::objects::check::boxed(
                history,
                <$object>::new(history, settings)?,
            ))
        })
    };
}
pub(crate) use object;

impl<T: ObjectType> Checker for T {
    fn check(
        &self,
        task: Task<'_>,
        watch: &Watch,
        diagnoses: &mut Diagnoses,
    ) -> Result<Analysis, CheckError> {
        let check = self.new_check(task.history, task.settings)?;
        let job = Job::new(task, &*check, watch);
        let mut analysis = analyse(&job, diagnoses)?;
        diagnose_failures(self, &job, &mut analysis, diagnoses);
        weaker::equal_times::revise(&job, &mut analysis)?;
        Ok(analysis)
    }

    fn malformed_responses(&self, task: Task<'_>) -> Result<Vec<MalformedResponse>, CheckError> {
        let check = self.new_check(task.history, task.settings)?;
        Ok(responses::malformed(task.history, &|it| {
            check.response_problem(it)
        }))
    }

    fn accepts(&self, task: Task<'_>) -> bool {
        let check = self.new_check(task.history, task.settings);
        check.is_ok_and(|check| check.accepts_all())
    }

    fn legal_orders(&self, task: Task<'_>, keys: Range<u32>) -> Result<Orders, CheckError> {
        let check = self.new_check(task.history, task.settings)?;
        let (budget, by_key) = (Budget::new(&Limits::default()), Groups::by_key(task.history));
        let mut orders = Vec::new();
        for key in keys {
            let order = check.legal_order(by_key.get(key), &budget)?;
            orders.extend(order.map(|order| (key, order)));
        }
        Ok(orders)
    }

    fn counterexample(&self, task: Task<'_>, violation: &Violation) -> Result<Vec<Event>, CheckError> {
        let history = &*(task.model.definition().for_export)(task.history);
        let (check, by_key) = (self.new_check(history, task.settings)?, Groups::by_key(history));
        if task.model.has_scope(violation, Scope::History) {
            check.validate()?;
            return Ok(weaker::Objects::new(history, &*check, &by_key).counterexample(violation));
        }
        check.counterexample(violation, by_key.get(violation.key))
    }
}

/// Checks the invalid objects again for [`failures`].
fn diagnose_failures(
    object: &dyn ObjectType,
    job: &Job<'_>,
    analysis: &mut Analysis,
    diagnoses: &mut Diagnoses,
) {
    let has_changed = if job.consistency() == Consistency::Linearizable {
        failures::diagnose(
            job.task(),
            &job.budget,
            analysis,
            diagnoses,
            &mut |key, changes, budget| job.check.is_legal_after(job.by_key.get(key), changes, budget),
        )
    } else {
        failures::diagnose_whole(job.task(), &job.budget, analysis, diagnoses, &|task, budget| {
            let check = object.new_check(task.history, task.settings).ok()?;
            check.validate().ok()?;
            let watch = Watch::default();
            let mut job = Job::new(task, &*check, &watch);
            job.budget = budget.for_object();
            weaker::decide(&job, &mut Diagnoses::default()).ok()
        })
    };
    if has_changed && analysis.census.is_some() {
        analysis.census = job.check.element_summary(diagnoses);
    }
}
