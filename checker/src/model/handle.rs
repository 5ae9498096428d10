//! The properties of a model, and the steps that all checks share.

use super::loss::Ending;
use super::{Checker, Orders, Task, excused, results};
use crate::search::groups::Groups;
use crate::verdict::{kind, severity};
use crate::{
    Analysis, Capability, CheckError, Consistency, Diagnoses, Family, Finding, Kind, Model, Scope, Settings,
    Verdict, Violation, Watch,
};
use history::{Event, History};
use std::collections::BTreeSet;
use std::sync::OnceLock;
use std::time::Instant;

impl Model {
    /// Name on the command line and in files.
    pub fn name(self) -> &'static str {
        self.definition().names[0]
    }

    /// The name, followed by its aliases.
    pub fn names(self) -> &'static [&'static str] {
        self.definition().names
    }

    /// One-line description.
    pub fn about(self) -> &'static str {
        self.definition().about
    }

    /// Noun for one object in a sentence: "1 decree", "3 decrees".
    pub fn noun(self) -> &'static str {
        self.definition().noun
    }

    /// Meaning of the response null: "empty" for a queue.
    pub fn null_meaning(self) -> &'static str {
        self.definition().null_meaning
    }

    /// Property of a valid object, such as "linearizable". Results use it as the name of the check.
    pub fn property(self) -> &'static str {
        self.definition().property
    }

    /// Nouns for an element, and for the operation that removes one. `None` unless every element has to come
    /// out.
    pub fn removal_nouns(self) -> Option<(&'static str, &'static str)> {
        self.definition().removal_nouns
    }

    /// Whether the model has a capability.
    pub fn has(self, capability: Capability) -> bool {
        self.definition().capabilities.contains(&capability)
    }

    /// Whether the verdict depends on reads at the end, so that the system needs time to converge before
    /// them.
    pub fn needs_final_reads(self) -> bool {
        self.has(Capability::Eventual) || self.has(Capability::FinalPolls)
    }

    /// Whether histories can be checked for a consistency model.
    pub fn supports(self, consistency: Consistency) -> bool {
        match consistency {
            Consistency::Linearizable => !self.has(Capability::Anomalies) && !self.has(Capability::Eventual),
            _ => self.has(Capability::WeakerConsistency),
        }
    }

    /// The model to use for a history: `list-append` becomes `append` if the history has no transactions.
    pub fn for_history(self, history: &History) -> Model {
        (self.definition().for_history)(history).unwrap_or(self)
    }

    /// The kinds of violation that the model can report.
    pub fn kinds(self) -> impl Iterator<Item = &'static Kind> {
        self.definition()
            .kinds
            .iter()
            .copied()
            .flatten()
            .chain(kind::kinds::ALL)
    }

    /// The kind of one of the model's violations.
    pub(crate) fn kind(self, violation: &Violation) -> &'static Kind {
        let kind = self.kinds().find(|kind| kind.code == violation.code);
        #[cfg(test)]
        assert!(kind.is_some(), "{self:?} does not declare {}", violation.code);
        kind.unwrap_or(&kind::kinds::GENERAL)
    }

    /// Whether a violation, which may come from the caller, has a scope.
    pub(crate) fn has_scope(self, violation: &Violation, scope: Scope) -> bool {
        self.kinds()
            .any(|kind| kind.code == violation.code && kind.scope == scope)
    }

    /// The family of the violations that a finding of this model counts.
    pub fn family(self, finding: &Finding) -> Option<&'static Family> {
        let mut families = self.kinds().map(|kind| kind.family).chain([
            self.definition().loss,
            &Family::DIVERGED,
            &Family::STALE_READ,
            &Family::MISSED_UPDATE,
            &Family::FAILED_UPDATE,
            &Family::MISSED_OR_FAILED,
            &Family::PERHAPS_FAILED,
        ]);
        families.find(|family| family.description == finding.description)
    }

    /// Counts violations by family.
    pub(crate) fn findings(self, violations: &[Violation]) -> Vec<Finding> {
        let mut findings = Vec::new();
        for violation in violations {
            severity::count(&mut findings, *self.kind(violation).family);
        }
        findings
    }

    /// Checks a history. Keys are independent objects, and are checked in parallel.
    ///
    /// # Errors
    /// See [`CheckError`].
    pub fn check(self, history: &History, settings: &Settings) -> Result<Analysis, CheckError> {
        self.check_watched(history, settings, &Watch::default())
    }

    /// Like [`Model::check`], and reports the progress to `watch`.
    pub fn check_watched(
        self,
        history: &History,
        settings: &Settings,
        watch: &Watch,
    ) -> Result<Analysis, CheckError> {
        Ok(self.analyse(history, settings, watch)?.0)
    }

    /// Like [`Model::check_watched`], and also returns the causes of the violations with their evidence.
    pub fn diagnose(
        self,
        history: &History,
        settings: &Settings,
        watch: &Watch,
    ) -> Result<(Analysis, Diagnoses), CheckError> {
        let (analysis, mut diagnoses) = self.analyse(history, settings, watch)?;
        if analysis.verdict == Verdict::Valid {
            excused::diagnose(self, history, settings, analysis.stats.took, &mut diagnoses);
        }
        Ok((analysis, diagnoses))
    }

    fn analyse(
        self,
        history: &History,
        settings: &Settings,
        watch: &Watch,
    ) -> Result<(Analysis, Diagnoses), CheckError> {
        let (began, mut diagnoses) = (Instant::now(), Diagnoses::default());
        let mut analysis = self.run(history, settings, |checker, task| {
            results::validate(task)?;
            checker.check(task, watch, &mut diagnoses)
        })?;
        if !analysis.violations.is_empty() {
            let by_key = Groups::by_key(history);
            let keys = BTreeSet::from_iter(analysis.violations.iter().map(|it| it.key));
            let of_key = |key| Some((key, Ending::new(history, by_key.get(key)).incomplete_reads()?));
            diagnoses.final_reads = keys.into_iter().filter_map(of_key).collect();
        }
        analysis.stats.took = began.elapsed();
        Ok((analysis, diagnoses))
    }

    /// Returns a legal order of one key's operations as operation numbers, omitting operations that had no
    /// effect; `None` if there is no legal order. The limits do not apply, and the order respects real time
    /// regardless of [`Settings::consistency`].
    pub fn witness(
        self,
        history: &History,
        settings: &Settings,
        key: u32,
    ) -> Result<Option<Vec<u32>>, CheckError> {
        let mut orders = self.run(history, settings, |checker, task| {
            checker.legal_orders(task, key..key + 1)
        })?;
        Ok(orders.pop().map(|(_, order)| order))
    }

    /// Returns the [witness](Model::witness) of every key that has one, in the order of the keys.
    pub fn witnesses(self, history: &History, settings: &Settings) -> Result<Orders, CheckError> {
        let keys = 0..history.keys.len() as u32;
        self.run(history, settings, |checker, task| {
            checker.legal_orders(task, keys)
        })
    }

    /// Returns a violation as a small history that any checker can verify.
    ///
    /// The history contains the core unchanged. Every other relevant update of the object is invoked before
    /// the core and has an unknown outcome. `settings` must be the settings of the check that found the
    /// violation.
    pub fn counterexample_events(
        self,
        history: &History,
        settings: &Settings,
        violation: &Violation,
    ) -> Result<Vec<Event>, CheckError> {
        self.run(history, settings, |checker, task| {
            checker.counterexample(task, violation)
        })
    }

    /// Runs `job` with the model that the history and the promises call for.
    pub(crate) fn run<T>(
        self,
        history: &History,
        settings: &Settings,
        job: impl FnOnce(&dyn Checker, Task<'_>) -> Result<T, CheckError>,
    ) -> Result<T, CheckError> {
        let (model, mut settings) = (self.for_history(history), settings.clone());
        let model = (model.definition().for_promises)(&mut settings.promises).unwrap_or(model);
        if let Some(known) = model.definition().functions
            && let Some(f) = history.functions.iter().find(|f| !known.contains(&f.as_str()))
        {
            return Err(CheckError::unknown_function(model.name(), f, known));
        }
        let task = Task {
            model,
            history,
            settings: &settings,
        };
        let result = job(model.definition().checker, task);
        match model.definition().failure.and_then(OnceLock::get) {
            Some(problem) => Err(CheckError::Model {
                model: model.name(),
                problem: problem.clone(),
            }),
            None => result,
        }
    }

    /// Whether the model can parse all operations of a history.
    pub(crate) fn accepts(self, history: &History) -> bool {
        self.run(history, &Settings::default(), |checker, task| {
            Ok(checker.accepts(task))
        }) == Ok(true)
    }
}
