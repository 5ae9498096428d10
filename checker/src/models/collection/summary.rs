//! The element summary for queues, stacks and other collections that remove one element at a time.
//!
//! A removal that finds the collection empty shows that all earlier elements are gone. In a FIFO queue, so
//! does the removal of a later element. Each removal with an unknown outcome explains at most one missing
//! element.

use crate::Diagnoses;
use crate::objects::tally::{Observation, Tally};
use crate::proof::format;
use crate::verdict::elements::ElementSummary;
use history::{History, Outcome, Redelivery, Value};
use indexmap::{IndexMap, IndexSet};
use rustc_hash::{FxBuildHasher, FxHashMap, FxHashSet};

/// The empty collection, which is the only complete state that a response ever reveals.
const EMPTY: u32 = 0;

/// An object and an element, by their numbers.
type Key = (u32, u32);

/// Classifies and counts all elements. `adds` says whether each function adds an element, by function number;
/// all other functions remove one.
pub(crate) fn summarize(
    history: &History,
    adds: &[bool],
    is_fifo: bool,
    redelivery: Redelivery,
) -> ElementSummary {
    let mut tally = Tally::new(history);
    let mut elements: IndexSet<Value, FxBuildHasher> = IndexSet::default();
    let mut number_of = |value: Value| elements.insert_full(value).0 as u32;
    let mut unknown_removals: FxHashMap<u32, Vec<u32>> = FxHashMap::default();
    // Acknowledged elements, with the event of the acknowledgement.
    let mut acknowledged: IndexMap<Key, u32, FxBuildHasher> = IndexMap::default();
    let mut taken: FxHashSet<Key> = FxHashSet::default();
    let mut redelivered = 0;
    for (operation, number) in history.operations.iter().zip(0u32..) {
        match (adds[operation.f as usize], operation.outcome) {
            (true, outcome) => {
                let element = number_of(operation.input);
                tally.add(number, Observation::Add(element));
                if outcome == Outcome::Ok {
                    acknowledged
                        .entry((operation.key, element))
                        .or_insert(operation.complete);
                }
            }
            (false, Outcome::Ok) if operation.output.is_null() => tally.add(number, Observation::Read(EMPTY)),
            (false, Outcome::Ok) => {
                let element = number_of(operation.output);
                if !taken.insert((operation.key, element)) && redelivery != Redelivery::Never {
                    redelivered += 1;
                } else {
                    tally.add(number, Observation::Take(element));
                }
            }
            (false, Outcome::Info) => unknown_removals.entry(operation.key).or_default().push(number),
            (false, Outcome::Fail) => {}
        }
    }
    let missing: Vec<(Key, u32)> = acknowledged
        .into_iter()
        .filter(|(key, _)| !taken.contains(key))
        .collect();
    let objects: FxHashSet<u32> = missing.iter().map(|((object, _), _)| *object).collect();
    let suspects = objects.iter().filter_map(|object| unknown_removals.get(object));
    let suspects: usize = suspects.map(Vec::len).sum();
    // For each object, the latest invocation among the first additions of removed elements.
    let mut overtaken_until: FxHashMap<u32, u32> = FxHashMap::default();
    if is_fifo && suspects > 0 {
        let additions = history.operations.iter().filter(|it| adds[it.f as usize]);
        for addition in additions.filter(|it| it.outcome != Outcome::Fail) {
            if taken.remove(&(addition.key, number_of(addition.input))) {
                overtaken_until.insert(addition.key, addition.invoke);
            }
        }
    }
    for ((object, element), acknowledged) in missing {
        if let Some(removal) = unknown_removals.get_mut(&object).and_then(Vec::pop) {
            let is_overtaken = overtaken_until
                .get(&object)
                .is_some_and(|until| acknowledged < *until);
            tally.add(removal, Observation::PerhapsTake(element, is_overtaken));
        }
    }
    let name = |element: u32| format::value(&history.values, elements[element as usize]);
    // Nodes cannot be compared, because only one of them returns each element.
    let mut summary = tally.finish(name, |_| Vec::new(), &mut Diagnoses::default());
    summary.redelivered = redelivered;
    summary.unknown_removals = suspects;
    summary
}
