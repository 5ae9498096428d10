//! Random small histories, compared with the definitions.

use super::definition::{answer, expected, is_linearizable};
use super::random_history::{RandomHistory, guarantees, small};
use crate::Limits;
use crate::consistency::age::with_earlier_reads;
use crate::consistency::context::cut;
use crate::consistency::*;
use crate::tests::register::BYTE_REGISTER;
use rand::SeedableRng;
use rand_chacha::ChaCha8Rng;

#[test]
fn every_check_agrees_with_its_definition() {
    let mut rng = ChaCha8Rng::seed_from_u64(20_261_126);
    let budget = Budget::new(&Limits::default());
    let mut counts = [0; 5];
    for number in 0..1_500 {
        let history = small(&mut rng);
        let expected = expected(&history);
        let RandomHistory {
            calls,
            processes,
            times,
        } = history;
        let context = format!("history {number}: {calls:#?} {processes:?}");
        let in_client_order =
            |constraint| sequential(&BYTE_REGISTER, &calls, &processes, constraint, &budget);
        assert_eq!(
            in_client_order(OrderConstraint::Clients),
            answer(expected.sequential),
            "{context}"
        );
        assert_eq!(
            in_client_order(OrderConstraint::ClientsAndUpdates),
            answer(expected.ordered),
            "{context}"
        );
        assert_eq!(
            regular(&BYTE_REGISTER, &calls, &budget),
            answer(expected.regular),
            "{context}"
        );
        assert_eq!(
            versions(&BYTE_REGISTER, &calls, &mut 1, &budget),
            expected.versions.map_or(Bound::Unknown, Bound::AtMost),
            "{context}"
        );
        assert_eq!(
            age(&BYTE_REGISTER, &calls, &times, 0, &budget),
            expected.age.map_or(Bound::None, Bound::AtMost),
            "{context}"
        );
        let linearizable = is_linearizable(&calls);
        assert_eq!(linearizable, expected.age == Some(0), "{context}");
        assert!(
            !linearizable || expected.ordered && expected.regular && expected.versions == Some(1),
            "{context}"
        );
        for (count, holds) in counts.iter_mut().zip([
            linearizable,
            expected.sequential,
            expected.ordered,
            expected.regular,
            expected.versions.is_some(),
        ]) {
            *count += usize::from(holds);
        }
    }
    assert!(
        counts.iter().all(|count| (150..1_470).contains(count)),
        "{counts:?}"
    );
}

#[test]
fn guarantees_of_a_history_agree_with_the_definitions() {
    let mut rng = ChaCha8Rng::seed_from_u64(13);
    let (mut satisfied, mut violated) = ([0; 5], [0; 5]);
    for number in 0..2_000 {
        let history = small(&mut rng);
        let Some(found) = guarantees(&history) else {
            continue;
        };
        let expected = expected(&history);
        let promises = [
            Guarantee::Sequential(answer(expected.sequential)),
            Guarantee::OrderedSequential(answer(expected.ordered)),
            Guarantee::Regular(answer(expected.regular)),
            Guarantee::Versions(expected.versions.map_or(Bound::None, Bound::AtMost)),
            Guarantee::Age(expected.age.map_or(Bound::None, Bound::AtMost)),
        ];
        assert_eq!(found.promises, promises, "history {number}: {history:#?}");
        assert_eq!(found.of, None, "history {number}");
        let holds = [
            expected.sequential,
            expected.ordered,
            expected.regular,
            expected.versions.is_some(),
            expected.age.is_some(),
        ];
        for (model, holds) in holds.into_iter().enumerate() {
            satisfied[model] += usize::from(holds);
            violated[model] += usize::from(!holds);
        }
    }
    let mut counts = satisfied.iter().chain(&violated);
    assert!(counts.all(|count| *count > 10), "{satisfied:?} {violated:?}");
}

#[test]
fn an_age_of_zero_keeps_real_time() {
    let mut rng = ChaCha8Rng::seed_from_u64(7);
    for _ in 0..200 {
        let RandomHistory { calls, times, .. } = small(&mut rng);
        let moved = with_earlier_reads(&BYTE_REGISTER, &calls, &times, 0);
        for (a, b) in (0..calls.len()).flat_map(|a| (0..calls.len()).map(move |b| (a, b))) {
            let moved_call =
                |number: usize| moved.iter().find(|call| call.number as usize == number).unwrap();
            assert_eq!(
                calls[a].precedes(&calls[b]),
                moved_call(a).precedes(moved_call(b))
            );
        }
    }
}

#[test]
#[ignore = "needs a long run"]
fn soak_a_model_that_a_part_violates_is_violated_by_the_whole() {
    let mut rng = ChaCha8Rng::seed_from_u64(11);
    let budget = Budget::new(&Limits::default());
    let (mut violated, mut only_by_whole) = (0, 0);
    for number in 0..4_000 {
        let RandomHistory { calls, processes, .. } = small(&mut rng);
        let Some(last) = calls.iter().rfind(|call| call.is_required()) else {
            continue;
        };
        let part = cut(&BYTE_REGISTER, &calls, &[last.number], 2).unwrap();
        let relaxed = part.calls.len() - part.kept;
        let part_processes: Vec<u32> = part
            .calls
            .iter()
            .zip(0..)
            .map(|(call, index)| {
                if index < relaxed {
                    1_000 + index as u32
                } else {
                    processes[call.number as usize]
                }
            })
            .collect();
        let context = format!("history {number}: {calls:#?} {processes:?} {:#?}", part.calls);
        let mut compare = |part: bool, whole: bool| {
            assert!(!part || whole, "{context}");
            violated += usize::from(part);
            only_by_whole += usize::from(!part && whole);
        };
        for constraint in [OrderConstraint::Clients, OrderConstraint::ClientsAndUpdates] {
            let is_violated = |calls, processes| {
                sequential(&BYTE_REGISTER, calls, processes, constraint, &budget) == Answer::Broken
            };
            compare(
                is_violated(&part.calls, &part_processes),
                is_violated(&calls, &processes),
            );
        }
        let is_violated = |calls| regular(&BYTE_REGISTER, calls, &budget) == Answer::Broken;
        compare(is_violated(&part.calls), is_violated(&calls));
        for max in 1..=3 {
            let is_violated = |calls| {
                let bound = versions(&BYTE_REGISTER, calls, &mut 1, &budget);
                !matches!(bound, Bound::AtMost(k) if k <= max)
            };
            compare(is_violated(&part.calls), is_violated(&calls));
        }
    }
    assert!(
        violated > 400 && only_by_whole > 400,
        "{violated} {only_by_whole}"
    );
}
