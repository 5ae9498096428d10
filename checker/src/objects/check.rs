//! A type-erased check of one history against one object.

use super::damage::{Damage, is_read};
use super::earliest;
use super::object::{Access, KeyHistory, Object};
use super::recorded;
use super::visibility::Observations;
use crate::model::failures::{Changes, STEPS_PER_READ_OPERATION};
use crate::proof::counterexample::{Context, events};
use crate::proof::{shrink, verify};
use crate::search::erased::{ErasedCalls, retyped};
use crate::spec::is_pure;
use crate::verdict::elements::ElementSummary;
use crate::{
    Algorithm, Budget, Call, CallOf, CheckError, Diagnoses, SearchResult, Undecided, Violation, search,
};
use history::{Event, History, NEVER, Operation, Outcome, Value};
use rustc_hash::FxHashSet;
use std::time::Duration;

pub(crate) type BoxedCheck<'h> = Box<dyn ObjectCheck + 'h>;

pub(crate) fn boxed<'h>(history: &'h History, model: impl Object<'h> + 'h) -> BoxedCheck<'h> {
    Box::new(ModelCheck { history, model })
}

pub(crate) enum KeyVerdict {
    /// There is a legal order, and it was verified.
    Valid,
    Invalid(Contradiction),
    Unknown(Undecided),
}

impl KeyVerdict {
    /// Converts the result of a search. A search that reached a limit gets operation numbers instead of call
    /// indices.
    pub fn new<I, O>(key: u32, calls: &[Call<I, O>], result: SearchResult) -> KeyVerdict {
        match result {
            SearchResult::Legal { .. } => KeyVerdict::Valid,
            SearchResult::Illegal { suspects } => {
                KeyVerdict::Invalid(Contradiction::new(key, calls, Damage::Reads, suspects))
            }
            SearchResult::Unknown(search) => KeyVerdict::Unknown(Undecided {
                key,
                limit: search.limit,
                placed: search.placed,
                of: search.of,
                event: search.event,
                width: search.width,
                suspects: numbers_of(calls, &search.open),
                course: search.course,
            }),
        }
    }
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

impl Contradiction {
    pub fn new<I, O>(key: u32, calls: &[Call<I, O>], damage: Damage, suspects: Vec<u32>) -> Contradiction {
        let invocations = suspects.iter().map(|index| calls[*index as usize].invoke);
        Contradiction {
            key,
            damage,
            until: NEVER,
            last_invoke: invocations.max().unwrap_or(0),
            suspects,
        }
    }
}

/// A history and its model. The parameter `operations` always holds the operation numbers of one
/// key, in the order of their invocations.
pub(crate) trait ObjectCheck: Sync {
    /// Name of the algorithm that is used by default.
    fn algorithm(&self) -> &'static str;

    fn accepts_all(&self) -> bool;

    /// The problem with a response, if the model would accept the operation without it.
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

    /// The type-erased calls of operations that the model has accepted before.
    fn erased(&self, operations: &[u32]) -> ErasedCalls<'_>;

    /// Returns a legal order of the operations, as their numbers.
    fn legal_order(&self, operations: &[u32], budget: &Budget) -> Result<Option<Vec<u32>>, CheckError>;

    /// Explains a contradiction. `erased` holds the calls of the operations.
    fn explain(
        &self,
        contradiction: &Contradiction,
        operations: &[u32],
        erased: &ErasedCalls<'_>,
        states_rule: bool,
        budget: &Budget,
    ) -> Result<Violation, String>;

    /// Exports a violation as a small history.
    fn counterexample(&self, violation: &Violation, operations: &[u32]) -> Result<Vec<Event>, CheckError>;

    /// See [`Object::run_optional`].
    fn run_optional(&self, work: &mut dyn FnMut()) -> bool;

    /// See [`Object::has_hard_variants`].
    fn has_hard_variants(&self, operations: &[u32]) -> bool;

    /// See [`Object::skipped_steps`].
    fn skipped_steps(&self) -> usize;

    /// See [`Object::reserved_bytes`].
    fn reserved_bytes(&self, limit: usize) -> usize;

    /// See [`Object::held_bytes`].
    fn held_bytes(&self) -> usize;

    /// See [`Object::limit_time`].
    fn limit_time(&self, time: Duration);

    /// See [`Object::visibility`].
    fn observations(&self, operations: &[u32]) -> Option<Observations<'_>>;

    /// Whether the operations have a legal order after some changes. `None` at a limit.
    fn is_legal_after(&self, operations: &[u32], changes: &Changes, budget: &Budget) -> Option<bool>;

    /// See [`Object::describe_loss`]. `evidence` has the numbers of the operations.
    fn describe_loss(&self, key: u32, evidence: &[u32]) -> Option<String>;

    /// See [`Object::access`].
    fn access(&self, operation: &Operation) -> Access;

    /// See [`Object::element_summary`].
    fn element_summary(&self, diagnoses: &mut Diagnoses) -> Option<ElementSummary>;

    /// See [`Object::with_found_initial`].
    fn with_found_initial(&self, violation: &Violation) -> Option<(BoxedCheck<'_>, String)>;
}

struct ModelCheck<'h, M> {
    history: &'h History,
    model: M,
}

impl<'h, M: Object<'h> + Sync + 'h> ObjectCheck for ModelCheck<'h, M> {
    fn algorithm(&self) -> &'static str {
        M::ALGORITHM
    }

    fn accepts_all(&self) -> bool {
        let mut operations = self.history.operations.iter();
        operations.all(|operation| self.model.parse(operation).is_ok())
    }

    fn response_problem(&self, operation: &Operation) -> Option<&'static str> {
        let problem = M::contradiction(self.history, operation).or_else(|| self.model.parse(operation).err());
        problem.filter(|_| self.accepts_without_response(operation))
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
        let mut name = M::ALGORITHM;
        let result = self.model.unless_skipped(&calls, || {
            let result;
            (name, result) = match algorithm {
                Algorithm::Best => self.model.decide(&calls, budget),
                Algorithm::Search => search::decide(&self.model, &calls, budget),
            };
            result
        });
        if let SearchResult::Legal { order } = &result {
            let verified = verify::linearization(&self.model, &calls, order);
            verified.map_err(|problem| CheckError::disagreement(self.history, key, problem))?;
        }
        Ok((name, KeyVerdict::new(key, &calls, result)))
    }

    fn erased(&self, operations: &[u32]) -> ErasedCalls<'_> {
        let calls = self
            .parse_calls(operations)
            .expect("the operations were accepted before");
        ErasedCalls::new(&self.model, &calls)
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
        erased: &ErasedCalls<'_>,
        states_rule: bool,
        budget: &Budget,
    ) -> Result<Violation, String> {
        let explain = |calls: Vec<CallOf<M>>, erased: &ErasedCalls<'_>, suspects: &[u32]| {
            let key_history = KeyHistory {
                history: self.history,
                key: contradiction.key,
                operations,
                calls,
                erased,
                states_rule,
            };
            self.model.explain(&key_history, suspects, budget)
        };
        let calls = self.parse_calls(operations).map_err(|error| error.to_string())?;
        if contradiction.until == NEVER {
            return explain(calls, erased, &contradiction.suspects);
        }
        let (prefix_indices, prefix) = earliest::up_to(&self.model, &calls, contradiction.until);
        let suspects = contradiction.suspects.iter();
        let suspects = suspects.filter_map(|index| prefix_indices.binary_search(index).ok());
        let suspects: Vec<u32> = suspects.map(|index| index as u32).collect();
        let erased = ErasedCalls::new(&self.model, &prefix);
        let mut violation = explain(prefix, &erased, &suspects)?;
        earliest::count_others(&self.model, &mut violation, &calls, &prefix_indices);
        Ok(violation)
    }

    fn counterexample(&self, violation: &Violation, operations: &[u32]) -> Result<Vec<Event>, CheckError> {
        let mut calls = self.parse_calls(operations)?;
        // If the response of a core operation is irrelevant, treat the operation as pending.
        let pending = violation.core.iter().filter(|it| !it.answer_counts);
        let pending = FxHashSet::from_iter(pending.map(|it| it.operation));
        for call in calls.iter_mut().filter(|call| pending.contains(&call.number)) {
            (call.output, call.complete) = (None, NEVER);
        }
        let (mut context, kept) = context_of(violation, &ErasedCalls::new(&self.model, &calls));
        let kept = Vec::from_iter(kept.iter().map(|index| &calls[*index as usize]));
        context.setup = self.model.setup_operation(&kept);
        let is_configuration = |it: &u32| {
            self.model
                .is_configuration(&self.history.operations[*it as usize])
        };
        context.configuration = operations.iter().copied().filter(is_configuration).collect();
        let exported_input = |operation: &Operation| self.model.exported_input(operation);
        Ok(events(self.history, violation, &context, &exported_input))
    }

    fn run_optional(&self, work: &mut dyn FnMut()) -> bool {
        self.model.run_optional(work)
    }

    fn has_hard_variants(&self, operations: &[u32]) -> bool {
        self.model.has_hard_variants(operations)
    }

    fn skipped_steps(&self) -> usize {
        self.model.skipped_steps()
    }

    fn reserved_bytes(&self, limit: usize) -> usize {
        self.model.reserved_bytes(limit)
    }

    fn held_bytes(&self) -> usize {
        self.model.held_bytes()
    }

    fn limit_time(&self, time: Duration) {
        self.model.limit_time(time);
    }

    fn observations(&self, operations: &[u32]) -> Option<Observations<'_>> {
        let calls = self.parse_calls(operations).ok()?;
        let visibility = self.model.visibility(&calls)?;
        let erased =
            |call: &CallOf<M>| retyped(call, is_read(&self.model, call), call.output.as_ref().map(|_| ()));
        Some(Observations {
            has_anonymous_updates: M::HAS_ANONYMOUS_UPDATES,
            calls: calls.iter().map(erased).collect(),
            visibility: Box::new(move |update, observer| visibility(&calls[update], &calls[observer])),
        })
    }

    fn is_legal_after(&self, operations: &[u32], changes: &Changes, budget: &Budget) -> Option<bool> {
        budget.add_steps(STEPS_PER_READ_OPERATION * operations.len());
        if budget.is_late() {
            return None;
        }
        let mut changes = changes.iter().peekable();
        let mut calls = Vec::with_capacity(operations.len());
        for &number in operations {
            let change = changes.next_if(|(changed, _)| *changed == number);
            let operation = change.map_or(&self.history.operations[number as usize], |(_, it)| it);
            // A change that the model rejects has no effect.
            calls.extend(recorded::call(&self.model, operation, number));
        }
        let mut is_legal = None;
        let is_reliable = self.model.run_optional(&mut || {
            is_legal = match self.model.decide(&calls, budget).1 {
                SearchResult::Legal { .. } => Some(true),
                SearchResult::Illegal { .. } => Some(false),
                SearchResult::Unknown(_) => None,
            };
        });
        if is_reliable { is_legal } else { None }
    }

    fn describe_loss(&self, key: u32, evidence: &[u32]) -> Option<String> {
        let name = self.model.name(self.history, key);
        self.model.describe_loss(&name, &self.parse_calls(evidence).ok()?)
    }

    fn access(&self, operation: &Operation) -> Access {
        self.model.access(operation)
    }

    fn element_summary(&self, diagnoses: &mut Diagnoses) -> Option<ElementSummary> {
        self.model.element_summary(diagnoses)
    }

    fn with_found_initial(&self, violation: &Violation) -> Option<(BoxedCheck<'_>, String)> {
        let (model, value) = self.model.with_found_initial(violation)?;
        Some((boxed(self.history, model), value))
    }
}

impl<'h, M: Object<'h>> ModelCheck<'h, M> {
    /// Parses operations into calls, in the order of their invocations.
    fn parse_calls(&self, operations: &[u32]) -> Result<Vec<CallOf<M>>, CheckError> {
        let mut calls = Vec::with_capacity(operations.len());
        for number in operations {
            let operation = &self.history.operations[*number as usize];
            let (invoke, complete) = (operation.invoke, operation.complete);
            let is_ok = operation.outcome == Outcome::Ok;
            if is_ok && let Some(problem) = M::contradiction(self.history, operation) {
                return Err(CheckError::malformed(complete, problem));
            }
            let malformed = |problem| {
                let is_in_response = is_ok && self.accepts_without_response(operation);
                CheckError::malformed(if is_in_response { complete } else { invoke }, problem)
            };
            if let Some((input, output)) = self.model.parse(operation).map_err(malformed)? {
                calls.push(Call {
                    input,
                    output,
                    invoke,
                    complete,
                    number: *number,
                });
            }
        }
        Ok(calls)
    }

    fn accepts_without_response(&self, operation: &Operation) -> bool {
        let unknown = Operation {
            output: Value::NULL,
            complete: NEVER,
            outcome: Outcome::Info,
            ..*operation
        };
        self.model.parse(&unknown).is_ok()
    }
}

/// The calls that a counterexample needs besides its core, and the indices of the calls that it keeps as they are.
fn context_of(violation: &Violation, erased: &ErasedCalls<'_>) -> (Context, Vec<u32>) {
    let (spec, calls, mut context) = (erased.spec(), erased.calls(), Context::default());
    let core = FxHashSet::from_iter(violation.core.iter().map(|it| it.operation));
    let call = |index: &u32| &calls[*index as usize];
    let (members, mut others): (Vec<u32>, Vec<u32>) =
        (0..calls.len() as u32).partition(|index| core.contains(&call(index).number));
    let Some(possible) = &violation.possible else {
        context.free = shrink::free(spec, calls, &members)
            .iter()
            .map(|call| call.number)
            .collect();
        return (context, members);
    };
    // The possible states depend on all earlier operations. Later reads do not matter.
    let end = members
        .iter()
        .map(|index| call(index).complete)
        .max()
        .unwrap_or(0);
    others.retain(|index| {
        call(index).invoke < end && (call(index).invoke < possible.event || !is_pure(spec, call(index)))
    });
    context.unchanged = others.iter().map(|index| call(index).number).collect();
    (context, [others, members].concat())
}

fn numbers_of<I, O>(calls: &[Call<I, O>], indices: &[u32]) -> Vec<u32> {
    indices
        .iter()
        .map(|index| calls[*index as usize].number)
        .collect()
}
