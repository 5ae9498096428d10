//! Results that are derived from excerpts of a long history must agree with the results for the whole
//! history.

use super::definition::answer;
use super::random_history::{all_calls, guarantees, long, to_history};
use crate::consistency::*;
use crate::models::register::Register;
use crate::{Limits, Settings};
use rand::SeedableRng;
use rand_chacha::ChaCha8Rng;

/// Whether `found` agrees with `whole`, the result of checking only the whole history. If `whole` is unknown,
/// an excerpt may still show a violation.
fn agrees(found: &Guarantee, whole: &Guarantee) -> bool {
    use Guarantee::*;
    found == whole
        || matches!(
            (found, whole),
            (Sequential(Answer::Broken), Sequential(Answer::Unknown))
                | (
                    OrderedSequential(Answer::Broken),
                    OrderedSequential(Answer::Unknown)
                )
                | (Regular(Answer::Broken), Regular(Answer::Unknown))
                | (Versions(Bound::None), Versions(Bound::Unknown))
                | (Age(Bound::None), Age(Bound::Unknown))
        )
}

/// Checks regularity read by read, with all updates.
fn regular_by_definition(register: &Register<'_>, calls: &[CallOf<Register<'_>>], budget: &Budget) -> Answer {
    let reads = calls.iter().filter(|call| is_read(register, call));
    let is_legal = |read: &CallOf<Register<'_>>| {
        let is_in = |call: &&CallOf<Register<'_>>| call.number == read.number || !is_read(register, call);
        let alone: Vec<_> = calls.iter().filter(is_in).copied().collect();
        register.search(&alone, budget).is_legal()
    };
    answer(reads.into_iter().all(is_legal))
}

#[test]
#[ignore = "needs a long run"]
fn soak_parts_agree_with_the_whole() {
    let mut rng = ChaCha8Rng::seed_from_u64(17);
    let budget = Budget::new(&Limits::default());
    let (mut equal, mut from_parts) = (0, 0);
    for number in 0..30 {
        let random = long(&mut rng);
        let Some(found) = guarantees(&random) else {
            continue;
        };
        let history = to_history(&random);
        let register = Register::new(&history, &Settings::default()).unwrap();
        let calls = all_calls(&register, &history);
        let operations = || calls.iter().map(|call| &history.operations[call.number as usize]);
        let processes: Vec<u32> = operations().map(|operation| operation.process).collect();
        let times: Vec<(u64, u64)> = operations()
            .map(|operation| (operation.start_ns, operation.end_ns))
            .collect();
        let in_client_order = |constraint| sequential(&register, &calls, &processes, constraint, &budget);
        let ordered = in_client_order(OrderConstraint::ClientsAndUpdates);
        let age = age(&register, &calls, &times, 0, &budget);
        let whole = [
            Guarantee::Sequential(match ordered {
                Answer::Holds => Answer::Holds,
                Answer::Broken | Answer::Unknown => in_client_order(OrderConstraint::Clients),
            }),
            Guarantee::OrderedSequential(ordered),
            Guarantee::Regular(regular_by_definition(&register, &calls, &budget)),
            Guarantee::Versions(match age {
                Bound::None => Bound::None,
                _ => versions(&register, &calls, &mut 1, &budget),
            }),
            Guarantee::Age(age),
        ];
        assert_eq!(found.promises.len(), whole.len(), "history {number}");
        for (found, whole) in found.promises.iter().zip(&whole) {
            assert!(
                agrees(found, whole),
                "history {number}: {found:?} {whole:?} {random:?}"
            );
            *(if found == whole {
                &mut equal
            } else {
                &mut from_parts
            }) += 1;
        }
    }
    assert!(equal > 50, "{equal} {from_parts}");
}
