//! Explanations of violations of a collection, and the reasons for an order.

use super::{Collection, CollectionCall, Discipline, Op, Response, element};
use crate::objects::recorded::on_same_object;
use crate::proof::parts::letter;
use crate::verdict::sentence;
use crate::{Explanation, Family, Kind, Severity};
use history::text::listed;
use history::{Operation, Outcome, Value};

/// The kinds of violation of a collection.
#[derive(Debug)]
pub(crate) struct Kinds {
    /// An element was removed that no call had added.
    pub nowhere: Kind,
    /// An element was removed although its addition had failed.
    pub failed: Kind,
    /// An element was removed before it was added.
    pub early: Kind,
    /// An element was removed more often than it was added.
    pub twice: Kind,
    /// The collection was reported empty while it held an element.
    pub empty: Kind,
    /// An element was added and never removed, although it had to be.
    pub lost: Kind,
    /// Elements were removed in the wrong order.
    pub order: Kind,
}

impl Kinds {
    pub const fn all(&self) -> [Kind; 7] {
        [
            self.nowhere,
            self.failed,
            self.early,
            self.twice,
            self.empty,
            self.lost,
            self.order,
        ]
    }
}

pub(super) const SEEMED_EMPTY: Family =
    Family::new(Severity::StaleRead, "seemed empty while holding elements").missing();

macro_rules! kinds_of {
    ($name:literal) => {{
        use $crate::models::collection::explain::{Kinds, SEEMED_EMPTY};
        use $crate::{Family, Kind};
        Kinds {
            nowhere: Kind::new(concat!($name, ".from-nowhere"), &Family::FROM_NOWHERE),
            failed: Kind::new(concat!($name, ".aborted-effect"), &Family::FAILED_UPDATE),
            early: Kind::new(concat!($name, ".before-added"), &Family::FROM_NOWHERE),
            twice: Kind::new(concat!($name, ".came-out-twice"), &Family::ELEMENT_TWICE)
                .titled("a message is delivered twice"),
            empty: Kind::new(concat!($name, ".empty-though-not"), &SEEMED_EMPTY),
            lost: Kind::new(concat!($name, ".lost"), &Family::LOST_ELEMENT),
            order: Kind::new(concat!($name, ".out-of-order"), &Family::WRONG_ORDER),
        }
    }};
}
pub(super) use kinds_of;

/// Larger cores get a general explanation, because comparing their elements takes quadratic time.
const CLASSIFIED_MAX: usize = 2_000;
/// Maximum number of elements that a sentence lists. Above that, it gives only their count.
const NAMED_MAX: usize = 3;

const ADDED_FIRST: &str = "An element must be added before it is removed.";

/// Explains a core: returns the kind of violation, its sentence and the violated rule.
pub(super) fn explain<D: Discipline>(
    collection: &Collection<'_, D>,
    name: &str,
    core: &[&CollectionCall],
) -> Explanation {
    let general = || Explanation {
        rule: D::RULE.to_owned(),
        ..Explanation::general(name, core.len())
    };
    if core.len() > CLASSIFIED_MAX {
        return general();
    }
    let elements = distinct(core);
    // Little is certain about elements that are added and removed more than once.
    let is_once = |element: &Value| {
        let (adds, removes) = counts(core, *element);
        adds <= 1 && removes <= 1
    };
    let explained = if elements.len() > 1 && !elements.iter().all(is_once) {
        None
    } else if let Some(removal) = core.iter().find(|call| call.output == Some(Response::Empty)) {
        match elements.as_slice() {
            [] => return Explanation::general(name, core.len()),
            held => Some(explain_empty(collection, name, removal, held)),
        }
    } else if let [value] = elements.as_slice()
        && let Some(removal) = core.iter().find(|call| !is_add(call) && element(call).is_some())
    {
        Some(explain_element(collection, core, removal, *value))
    } else {
        let disorder = D::disorder(collection, core);
        disorder.map(|(kind, sentence)| (kind, sentence, D::RULE))
    };
    match explained {
        Some((kind, sentence, rule)) => kind.explanation(sentence, rule),
        None => general(),
    }
}

/// Explains a removal that found the collection empty while it held elements.
fn explain_empty<D: Discipline>(
    collection: &Collection<'_, D>,
    name: &str,
    removal: &CollectionCall,
    held: &[Value],
) -> (Kind, String, &'static str) {
    let [added, removed] = D::PAST;
    let name = history::text::capitalized(name);
    let (kind, sentence) = match held {
        [element] if !was_removed(collection, removal, *element) => (
            D::KINDS.lost,
            format!(
                "{} was {added} but never {removed}.",
                collection.show_value(*element)
            ),
        ),
        [element] => (
            D::KINDS.empty,
            format!(
                "{name} was reported empty while it held {}.",
                collection.show_value(*element)
            ),
        ),
        several => (
            D::KINDS.empty,
            format!(
                "{name} was reported empty although it always held {}.",
                any_of(collection, several)
            ),
        ),
    };
    (kind, sentence, "Only an empty collection is reported empty.")
}

/// An element that was removed too early, or more often than it was added.
fn explain_element<D: Discipline>(
    collection: &Collection<'_, D>,
    core: &[&CollectionCall],
    removal: &CollectionCall,
    element: Value,
) -> (Kind, String, &'static str) {
    let [added, removed] = D::PAST;
    let shown = collection.show_value(element);
    let (adds, removes) = counts(core, element);
    if removes > adds && removes > 1 {
        let sentence = match removes {
            2 => format!("{shown} was {removed} twice."),
            more => format!("{shown} was {removed} {more} times, more often than it was {added}."),
        };
        return (
            D::KINDS.twice,
            sentence,
            "An element is removed only as often as it was added.",
        );
    }
    let attempts = || of_same_key(collection, removal, true).filter(|add| add.input == element);
    if adds > 0 || attempts().any(|add| add.outcome != Outcome::Fail) {
        (
            D::KINDS.early,
            format!("{shown} was {removed} before it was {added}."),
            ADDED_FIRST,
        )
    } else if attempts().any(|add| add.outcome == Outcome::Fail) {
        (
            D::KINDS.failed,
            format!("{shown} was {removed} although its {} failed.", D::NAMES[0][0]),
            "An operation that failed has no effect.",
        )
    } else {
        (
            D::KINDS.nowhere,
            format!("{shown} was {removed} but never {added}."),
            ADDED_FIRST,
        )
    }
}

/// Explains why one call of a core must come before another, as the end of a sentence.
pub(super) fn explain_order<D: Discipline>(
    collection: &Collection<'_, D>,
    core: &[&CollectionCall],
    first: usize,
    second: usize,
) -> Option<String> {
    let [added, removed] = D::PAST;
    let show = |element: Value| collection.show_value(element);
    let (a, b) = (core[first], core[second]);
    match (a.input, a.output, b.input, b.output) {
        (Op::Add(one), _, Op::Remove, Some(Response::Element(other))) if one == other => {
            Some(format!("{} must be {added} before it is {removed}.", show(one)))
        }
        (Op::Remove, Some(Response::Empty), Op::Add(element), _) => Some(format!(
            "{} found nothing, so {} had not been {added}.",
            letter(first),
            show(element)
        )),
        (Op::Remove, Some(Response::Element(element)), Op::Remove, Some(Response::Empty)) => Some(format!(
            "{} found nothing, so {} had been {removed}.",
            letter(second),
            show(element)
        )),
        (Op::Remove, Some(Response::Element(element)), Op::Remove, Some(Response::Element(_))) => {
            Some(format!("{} must be {removed} first.", show(element)))
        }
        (Op::Add(one), _, Op::Add(other), _) => {
            // Only one of the two was removed, although both were present.
            let is_removed = |element| of_element(core, element).1.is_some();
            let (element, position) = match (D::IS_LAST_FIRST, is_removed(one), is_removed(other)) {
                (Some(false), true, false) => (one, "first"),
                (Some(true), false, true) => (other, "last"),
                _ => return None,
            };
            Some(format!(
                "{} was {removed} first, so it was {added} {position}.",
                show(element)
            ))
        }
        _ => None,
    }
}

impl<D: Discipline> Collection<'_, D> {
    pub(super) fn show_value(&self, element: Value) -> String {
        sentence::value(&self.show(element))
    }
}

/// How often the calls of a core add an element, and how often they remove it.
fn counts(core: &[&CollectionCall], value: Value) -> (usize, usize) {
    let calls = core.iter().filter(|call| element(call) == Some(value));
    let (adds, removes): (Vec<&CollectionCall>, Vec<&CollectionCall>) =
        calls.copied().partition(|call| is_add(call));
    (adds.len(), removes.len())
}

/// The call of a core that adds an element, and the call that removes it.
pub(super) fn of_element<'a>(
    core: &[&'a CollectionCall],
    value: Value,
) -> (Option<&'a CollectionCall>, Option<&'a CollectionCall>) {
    let find = |adds: bool| {
        let fits = |call: &&&CollectionCall| element(call) == Some(value) && is_add(call) == adds;
        core.iter().find(fits).copied()
    };
    (find(true), find(false))
}

pub(super) fn distinct(core: &[&CollectionCall]) -> Vec<Value> {
    let mut elements = Vec::new();
    for value in core.iter().filter_map(|call| element(call)) {
        if !elements.contains(&value) {
            elements.push(value);
        }
    }
    elements
}

/// Alternatives, marked as values: "1, 2 or 3"; "one of 4 elements" if there are many.
pub(super) fn any_of<D: Discipline>(collection: &Collection<'_, D>, elements: &[Value]) -> String {
    if elements.len() > NAMED_MAX {
        return format!("one of {} elements", elements.len());
    }
    let shown: Vec<String> = elements
        .iter()
        .map(|element| collection.show_value(*element))
        .collect();
    listed(&shown, "or")
}

/// Whether some removal on the same key as the call `beside` returned `value`.
pub(super) fn was_removed<D: Discipline>(
    collection: &Collection<'_, D>,
    beside: &CollectionCall,
    value: Value,
) -> bool {
    let returned = |operation: &Operation| operation.outcome == Outcome::Ok && operation.output == value;
    of_same_key(collection, beside, false).any(returned)
}

/// The additions, or the removals, on the same key as the call `beside`.
fn of_same_key<'a, D: Discipline>(
    collection: &'a Collection<'_, D>,
    beside: &CollectionCall,
    adds: bool,
) -> impl Iterator<Item = &'a Operation> + use<'a, D> {
    let is_add = &collection.adds;
    on_same_object(collection.history, beside).filter(move |operation| is_add[operation.f as usize] == adds)
}

fn is_add(call: &CollectionCall) -> bool {
    matches!(call.input, Op::Add(_))
}
