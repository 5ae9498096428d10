//! Explanations of violations of a collection, and the reasons for an order.

use super::{Collection, CollectionCall, Discipline, Op, Response, element};
use crate::objects::recorded::on_same_object;
use crate::objects::visibility::{Effect, Visibility};
use crate::proof::parts::letter;
use crate::verdict::sentence;
use crate::{Explanation, Family, Kind, Severity};
use history::text::{capitalized, listed};
use history::{Operation, Outcome, Value};
use indexmap::IndexSet;
use rustc_hash::{FxBuildHasher, FxHashMap};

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
    pub missed: Kind,
    /// The same, and the collection was empty in the end.
    pub lost: Kind,
    /// Elements were removed in the wrong order.
    pub order: Kind,
}

impl Kinds {
    pub const fn all(&self) -> [Kind; 8] {
        [
            self.nowhere,
            self.failed,
            self.early,
            self.twice,
            self.empty,
            self.missed,
            self.lost,
            self.order,
        ]
    }
}

pub(super) const SEEMED_EMPTY: Family =
    Family::new(Severity::StaleRead, "seemed empty while holding elements")
        .missing()
        .titled("a removal finds nothing although elements remain");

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
            missed: Kind::new(concat!($name, ".missed-update"), &Family::MISSED_UPDATE),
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
const ONCE_EACH: &str = "An element is removed only as often as it was added.";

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
    if elements.len() > 1 && !elements.iter().all(is_once) {
        general()
    } else if let Some(removal) = core.iter().find(|call| call.output == Some(Response::Empty)) {
        match elements.as_slice() {
            [] => Explanation::general(name, core.len()),
            held => explain_empty(collection, name, removal, held),
        }
    } else if let [value] = elements.as_slice()
        && let (_, Some(removal)) = of_element(core, *value)
    {
        explain_element(collection, core, removal, *value)
    } else {
        D::disorder(collection, core)
            .map_or_else(general, |(kind, sentence)| kind.explanation(sentence, D::RULE))
    }
}

/// Explains a removal that found the collection empty while it held elements.
fn explain_empty<D: Discipline>(
    collection: &Collection<'_, D>,
    name: &str,
    removal: &CollectionCall,
    held: &[Value],
) -> Explanation {
    let [added, removed] = D::PAST;
    let empty = format!("{} was reported empty", capitalized(name));
    let shown = any_of(collection, held);
    let (kind, sentence) = match held {
        [element] if !was_removed(collection, removal, *element) => (
            D::KINDS.missed,
            format!("{shown} was {added} but never {removed}."),
        ),
        [_] => (D::KINDS.empty, format!("{empty} while it held {shown}.")),
        _ => (
            D::KINDS.empty,
            format!("{empty} although it always held {shown}."),
        ),
    };
    kind.explanation(sentence, "Only an empty collection is reported empty.")
}

/// An element that was removed too early, or more often than it was added.
fn explain_element<D: Discipline>(
    collection: &Collection<'_, D>,
    core: &[&CollectionCall],
    removal: &CollectionCall,
    element: Value,
) -> Explanation {
    let [added, removed] = D::PAST;
    let (adds, removes) = counts(core, element);
    let attempts = || of_same_key(collection, removal, true).filter(|add| add.input == element);
    let is_covered = attempts().filter(|add| add.invoke < removal.complete).count() >= removes;
    let failures = attempts().filter(|add| add.outcome == Outcome::Fail).count();
    let (kind, how, rule) = if removes > 1 && is_covered && attempts().count() - failures < removes {
        let how = format!("{removes} times, which needs a failed {}", D::NAMES[0][0]);
        (D::KINDS.failed, how, "An operation that failed has no effect.")
    } else if removes > adds && removes > 1 {
        let how = match removes {
            2 => "twice".to_owned(),
            more => format!("{more} times, more often than it was {added}"),
        };
        (D::KINDS.twice, how, ONCE_EACH)
    } else if adds > 0 || attempts().any(|add| add.outcome != Outcome::Fail) {
        (D::KINDS.early, format!("before it was {added}"), ADDED_FIRST)
    } else if attempts().next().is_some() {
        let how = format!("although its {} failed", D::NAMES[0][0]);
        (D::KINDS.failed, how, "An operation that failed has no effect.")
    } else {
        (D::KINDS.nowhere, format!("but never {added}"), ADDED_FIRST)
    };
    let shown = collection.show_value(element);
    kind.explanation(format!("{shown} was {removed} {how}."), rule)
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
    let found_nothing = |index: usize, element: Value, been: &str, done: &str| {
        let (call, shown) = (letter(index), show(element));
        Some(format!("{call} found nothing, so {shown} had {been} {done}."))
    };
    let (a, b) = (core[first], core[second]);
    match (a.input, a.output, b.input, b.output) {
        (Op::Add(one), _, Op::Remove, Some(Response::Element(other))) if one == other => {
            Some(format!("{} must be {added} before it is {removed}.", show(one)))
        }
        (Op::Remove, Some(Response::Empty), Op::Add(element), _) => {
            found_nothing(first, element, "not been", added)
        }
        (Op::Remove, Some(Response::Element(element)), Op::Remove, Some(Response::Empty)) => {
            found_nothing(second, element, "been", removed)
        }
        (Op::Remove, Some(Response::Element(element)), Op::Remove, Some(Response::Element(_))) => {
            Some(format!("{} must be {removed} first.", show(element)))
        }
        (Op::Add(one), _, Op::Add(other), _) => {
            // Only one of the two was removed, although both were present.
            let is_removed = |element| of_element(core, element).1.is_some();
            let (shown, position) = match (D::IS_LAST_FIRST, is_removed(one), is_removed(other)) {
                (Some(false), true, false) => (show(one), "first"),
                (Some(true), false, true) => (show(other), "last"),
                _ => return None,
            };
            Some(format!(
                "{shown} was {removed} first, so it was {added} {position}."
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

pub(super) fn visibility<'h, D: Discipline>(
    calls: &[CollectionCall],
) -> Visibility<'static, Collection<'h, D>> {
    let mut first_removals: FxHashMap<Value, u32> = FxHashMap::default();
    let mut unknown_removals = 0;
    for removal in calls.iter().filter(|call| !is_add(call)) {
        unknown_removals += usize::from(!removal.is_required());
        if let Some(removed) = element(removal) {
            first_removals.entry(removed).or_insert(removal.invoke);
        }
    }
    let acknowledged = calls.iter().filter(|call| call.is_required()).filter_map(element);
    let may_all_be_taken =
        acknowledged.filter(|it| !first_removals.contains_key(it)).count() <= unknown_removals;
    Box::new(move |update, observer| match (update.input, observer.output?) {
        (Op::Add(added), Response::Element(removed)) if added == removed => Some(Effect::Visible),
        (Op::Add(added), Response::Empty) => {
            let removal = first_removals.get(&added);
            Some(Effect::new(
                removal.map_or(may_all_be_taken, |invoke| *invoke < observer.complete),
                false,
            ))
        }
        _ => None,
    })
}

/// How often the calls of a core add an element, and how often they remove it.
fn counts(core: &[&CollectionCall], value: Value) -> (usize, usize) {
    let calls = || core.iter().filter(|call| element(call) == Some(value));
    let adds = calls().filter(|call| is_add(call)).count();
    (adds, calls().count() - adds)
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
    let elements: IndexSet<Value, FxBuildHasher> = core.iter().filter_map(|call| element(call)).collect();
    elements.into_iter().collect()
}

/// Alternatives, marked as values: "1, 2 or 3"; "one of 4 elements" if there are many.
pub(super) fn any_of<D: Discipline>(collection: &Collection<'_, D>, elements: &[Value]) -> String {
    if elements.len() > NAMED_MAX {
        return format!("one of {} elements", elements.len());
    }
    let shown = elements.iter().map(|element| collection.show_value(*element));
    listed(&shown.collect::<Vec<_>>(), "or")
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
