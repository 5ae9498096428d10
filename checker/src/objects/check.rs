//! A type-erased check of one history against one object.

use crate::objects::damage::{self, Damage};
use crate::objects::earliest;
use crate::objects::object::{self, Access, KeyHistory, Object};
use crate::proof::counterexample::Context;
use crate::proof::{shrink, verify};
use crate::search::calls::metered_search;
use crate::search::erased::{ErasedCall, ErasedCalls};
use crate::spec::is_pure;
use crate::verdict::elements::ElementSummary;
use crate::{
    Algorithm, Budget, Call, CallOf, CheckError, Inconclusive, SearchResult, Undecided, Violation, search,
};
use history::{History, NEVER, Note, Operation, Phase};
use rustc_hash::FxHashMap;
use std::cell::OnceCell;

pub(crate) fn boxed<'h>(history: &'h History, model: impl Object<'h> + 'h) -> Box<dyn ObjectCheck<'h> + 'h> {
    Box::new(ModelCheck { history, model })
}

/// Reads from this time on show the final state. It is the start of the final phase, or 0 in a history
/// without phases. `None` if the run was stopped before its final phase.
pub(crate) fn final_phase_start_ns(history: &History) -> Option<u64> {
    let phases = history.notes.iter().filter_map(|(start_ns, note)| match note {
        Note::Phase(phase) => Some((*phase, *start_ns)),
        _ => None,
    });
    let mut phases = phases.peekable();
    if phases.peek().is_none() {
        return Some(0);
    }
    phases.find_map(|(phase, start_ns)| (phase == Phase::Final).then_some(start_ns))
}

pub(crate) enum KeyVerdict {
    /// There is a legal order, and it was verified.
    Valid,
    Invalid(Contradiction),
    Unknown(Undecided),
}

/// An invalid key, with the calls that contradict each other.
#[derive(Clone)]
pub(crate) struct Contradiction {
    /// Index in [`History::keys`].
    pub key: u32,
    /// The part of the history that suffices for the contradiction.
    pub damage: Damage,
    /// Calls that have no legal order regardless of the other calls, as indices of the key's calls.
    pub suspects: Vec<u32>,
    /// Event of the last invocation among the suspects.
    pub last_invoke: u32,
    /// The event that completes the contradiction. The explanation ignores later events.
    pub until: u32,
}

/// Creates the budget for checking weaker consistency models, given the number of calls of the key.
pub(crate) type ConsistencyBudget<'a> = &'a dyn Fn(usize) -> Budget;

/// A history and its model. The parameter `operations` always holds the operation numbers of one
/// key, in the order of their invocations.
pub(crate) trait ObjectCheck<'h>: Sync {
    /// Name of the algorithm that is used by default.
    fn algorithm(&self) -> &'static str;

    fn accepts_all(&self) -> bool;

    fn response_problem(&self, operation: &Operation) -> Option<&'static str>;

    /// Checks that the model accepts all operations of the history, and their responses.
    fn validate(&self) -> Result<(), CheckError>;

    /// Searches for a legal order of one key and verifies it. Also returns the name of the algorithm.
    ///
    /// # Errors
    /// Fails if the model rejects an operation, or if the independent checker disagrees.
    fn check_key(
        &self,
        key: u32,
        operations: &[u32],
        algorithm: Algorithm,
        budget: &Budget,
    ) -> Result<(&'static str, KeyVerdict), CheckError>;

    /// The type-erased calls of these operations; `None` if the model rejects them.
    fn erased(&self, operations: &[u32]) -> Option<ErasedCalls<'_>>;

    /// Returns a legal order of the operations, as their numbers.
    fn legal_order(&self, operations: &[u32], budget: &Budget) -> Result<Option<Vec<u32>>, CheckError>;

    /// Explains a contradiction, and checks weaker consistency models if `consistency_budget` is given.
    /// `erased` holds the calls of the operations, if the caller has already built them.
    fn explain(
        &self,
        contradiction: &Contradiction,
        operations: &[u32],
        erased: Option<ErasedCalls<'_>>,
        budget: &Budget,
        consistency_budget: Option<ConsistencyBudget<'_>>,
    ) -> Result<Violation, String>;

    /// Returns the operations that an exported counterexample needs in addition to its core.
    fn context(&self, violation: &Violation, operations: &[u32]) -> Result<Context, CheckError>;

    /// See [`Object::exported_input`].
    fn exported_input(&self, operation: &Operation) -> Option<serde_json::Value>;

    /// See [`Object::access`].
    fn access(&self, operation: &Operation) -> Access;

    /// See [`Object::element_summary`].
    fn element_summary(&self) -> Option<ElementSummary>;

    /// See [`Object::with_found_initial`].
    fn with_found_initial(&self, violation: &Violation) -> Option<(Box<dyn ObjectCheck<'h> + 'h>, String)>;
}

struct ModelCheck<'h, M> {
    history: &'h History,
    model: M,
}

impl<'h, M: Object<'h> + Sync + 'h> ObjectCheck<'h> for ModelCheck<'h, M> {
    fn algorithm(&self) -> &'static str {
        M::ALGORITHM
    }

    fn accepts_all(&self) -> bool {
        let mut operations = self.history.operations.iter();
        operations.all(|operation| self.model.parse(operation).is_ok())
    }

    fn response_problem(&self, operation: &Operation) -> Option<&'static str> {
        object::response_problem(&self.model, self.history, operation)
    }

    fn validate(&self) -> Result<(), CheckError> {
        let all: Vec<u32> = (0..self.history.operations.len() as u32).collect();
        self.parse_calls(&all).map(drop)
    }

    fn check_key(
        &self,
        key: u32,
        operations: &[u32],
        algorithm: Algorithm,
        budget: &Budget,
    ) -> Result<(&'static str, KeyVerdict), CheckError> {
        let calls = self.parse_calls(operations)?;
        let (algorithm, result) = match algorithm {
            Algorithm::Best => self.model.decide(&calls, budget),
            Algorithm::Search => search::decide(&self.model, &calls, budget),
        };
        let verdict = match result {
            SearchResult::Legal { order } => {
                verify::linearization(&self.model, &calls, &order).map_err(|problem| {
                    CheckError::Disagreement {
                        key: self.history.key_name(key),
                        problem,
                    }
                })?;
                KeyVerdict::Valid
            }
            SearchResult::Illegal { suspects } => {
                KeyVerdict::Invalid(contradiction(key, &calls, Damage::Reads, suspects))
            }
            SearchResult::Unknown(search) => KeyVerdict::Unknown(undecided(key, search, &calls)),
        };
        Ok((algorithm, verdict))
    }

    fn erased(&self, operations: &[u32]) -> Option<ErasedCalls<'_>> {
        Some(ErasedCalls::new(&self.model, &self.parse_calls(operations).ok()?))
    }

    fn legal_order(&self, operations: &[u32], budget: &Budget) -> Result<Option<Vec<u32>>, CheckError> {
        let calls = self.parse_calls(operations)?;
        Ok(match self.model.search(&calls, budget) {
            SearchResult::Legal { order } => Some(numbers_of(&calls, &order)),
            SearchResult::Illegal { .. } | SearchResult::Unknown(_) => None,
        })
    }

    fn explain(
        &self,
        contradiction: &Contradiction,
        operations: &[u32],
        erased: Option<ErasedCalls<'_>>,
        budget: &Budget,
        consistency_budget: Option<ConsistencyBudget<'_>>,
    ) -> Result<Violation, String> {
        let key_history = |calls, erased| KeyHistory {
            spec: &self.model,
            history: self.history,
            key: contradiction.key,
            operations,
            calls,
            erased,
        };
        let erased = erased.map_or_else(OnceCell::new, OnceCell::from);
        let calls = self.parse_calls(operations).map_err(|error| error.to_string())?;
        let (mut violation, whole) = match contradiction.until {
            NEVER => {
                let whole = key_history(calls, erased);
                (
                    self.model.explain(&whole, &contradiction.suspects, budget)?,
                    whole,
                )
            }
            until => {
                let (prefix_indices, beginning) = earliest::up_to(&self.model, &calls, until);
                let suspects = contradiction.suspects.iter();
                let suspects = suspects.filter_map(|index| prefix_indices.binary_search(index).ok());
                let suspects: Vec<u32> = suspects.map(|index| index as u32).collect();
                let beginning = key_history(beginning, OnceCell::new());
                let mut violation = self.model.explain(&beginning, &suspects, budget)?;
                earliest::count_others(&self.model, &mut violation, &calls, &prefix_indices);
                (violation, key_history(calls, erased))
            }
        };
        if let Some(consistency_budget) = consistency_budget.filter(|_| !budget.is_late()) {
            let core: Vec<u32> = violation.core.iter().map(|member| member.operation).collect();
            let budget = consistency_budget(whole.calls.len());
            violation.still = self.model.remaining_guarantees(&whole, &core, &budget);
        }
        Ok(violation)
    }

    fn context(&self, violation: &Violation, operations: &[u32]) -> Result<Context, CheckError> {
        let mut calls = self.parse_calls(operations)?;
        // If the response of a core operation is irrelevant, treat the operation as pending.
        let members = violation.core.iter();
        let answer_counts: FxHashMap<u32, bool> = members
            .map(|member| (member.operation, member.answer_counts))
            .collect();
        for call in &mut calls {
            if answer_counts.get(&call.number) == Some(&false) {
                (call.output, call.complete) = (None, NEVER);
            }
        }
        let is_configuration = |number: &u32| {
            self.model
                .is_configuration(&self.history.operations[*number as usize])
        };
        let is_member = |call: &CallOf<M>| answer_counts.contains_key(&call.number);
        let members = (0u32..).zip(&calls).filter(|(_, call)| is_member(call));
        let (indices, members): (Vec<u32>, Vec<&CallOf<M>>) = members.unzip();
        let mut context = Context {
            configuration: operations.iter().copied().filter(is_configuration).collect(),
            ..Context::default()
        };
        let Some(possible) = &violation.possible else {
            let free = shrink::free(&self.model, &calls, &indices);
            context.setup = self.model.setup_operation(&members);
            context.free = free.into_iter().map(|call| call.number).collect();
            return Ok(context);
        };
        // The possible states depend on all earlier operations. Later reads do not matter.
        let end = members.iter().map(|call| call.complete).max().unwrap_or(0);
        let is_unchanged = |call: &&CallOf<M>| {
            call.invoke < end
                && !is_member(call)
                && (call.invoke < possible.event || !is_pure(&self.model, call))
        };
        let unchanged: Vec<&CallOf<M>> = calls.iter().filter(is_unchanged).collect();
        context.unchanged = unchanged.iter().map(|call| call.number).collect();
        context.setup = self.model.setup_operation(&[unchanged, members].concat());
        Ok(context)
    }

    fn exported_input(&self, operation: &Operation) -> Option<serde_json::Value> {
        self.model.exported_input(operation)
    }

    fn access(&self, operation: &Operation) -> Access {
        self.model.access(operation)
    }

    fn element_summary(&self) -> Option<ElementSummary> {
        self.model.element_summary()
    }

    fn with_found_initial(&self, violation: &Violation) -> Option<(Box<dyn ObjectCheck<'h> + 'h>, String)> {
        let (model, value) = self.model.with_found_initial(violation)?;
        let history = self.history;
        Some((Box::new(ModelCheck { history, model }), value))
    }
}

impl<'h, M: Object<'h>> ModelCheck<'h, M> {
    fn parse_calls(&self, operations: &[u32]) -> Result<Vec<CallOf<M>>, CheckError> {
        object::parse_calls(&self.model, self.history, operations)
    }
}

/// Assesses the worst damage in an illegal history, and returns a contradiction that shows it.
pub(crate) fn assess(
    erased: &ErasedCalls<'_>,
    found: Contradiction,
    client_at_end: &dyn Fn(&ErasedCall) -> Option<u64>,
    budget: &Budget,
) -> Contradiction {
    let (spec, calls) = (erased.spec(), erased.calls());
    let search = |part: &[ErasedCall]| metered_search(spec, part, budget);
    let (damage, suspects) = damage::assess(spec, calls, &found.suspects, client_at_end, &search);
    if found.suspects.is_empty() {
        // Some algorithms return no suspects, and find the contradiction only when explaining it.
        return Contradiction { damage, ..found };
    }
    contradiction(found.key, calls, damage, suspects)
}

/// Looks for the earliest contradiction that shows the same damage.
pub(crate) fn earliest(erased: &ErasedCalls<'_>, found: Contradiction, budget: &Budget) -> Contradiction {
    let (spec, calls) = (erased.spec(), erased.calls());
    let is_part = |call: &ErasedCall| found.damage == Damage::Reads || !damage::is_read(spec, call);
    let part = (0u32..).zip(calls).filter(|(_, call)| is_part(call));
    let (indices, part): (Vec<u32>, Vec<ErasedCall>) = part.map(|(index, call)| (index, *call)).unzip();
    let ends = found.suspects.iter().map(|index| calls[*index as usize].complete);
    let last = ends.filter(|end| *end != NEVER).max().unwrap_or(0);
    let search = |part: &[ErasedCall]| metered_search(spec, part, budget);
    // An explanation that finds the contradiction itself needs all calls.
    let earlier = earliest::find(spec, &part, last, search);
    let Some((until, suspects)) = earlier.filter(|(_, suspects)| !suspects.is_empty()) else {
        return found;
    };
    let suspects = suspects.iter().map(|index| indices[*index as usize]);
    Contradiction {
        until,
        ..contradiction(found.key, calls, found.damage, suspects.collect())
    }
}

fn contradiction<I, O>(key: u32, calls: &[Call<I, O>], damage: Damage, suspects: Vec<u32>) -> Contradiction {
    let invocations = suspects.iter().map(|index| calls[*index as usize].invoke);
    Contradiction {
        key,
        damage,
        until: NEVER,
        last_invoke: invocations.max().unwrap_or(0),
        suspects,
    }
}

/// Reports a search that reached a limit, with operation numbers instead of call indices.
fn undecided<I, O>(key: u32, search: Inconclusive, calls: &[Call<I, O>]) -> Undecided {
    Undecided {
        key,
        limit: search.limit,
        placed: search.placed,
        of: search.of,
        event: search.event,
        width: search.width,
        suspects: numbers_of(calls, &search.open),
        course: search.course,
    }
}

fn numbers_of<I, O>(calls: &[Call<I, O>], indices: &[u32]) -> Vec<u32> {
    indices
        .iter()
        .map(|index| calls[*index as usize].number)
        .collect()
}
