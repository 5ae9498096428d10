//! Queue, priority queue and stack.

use crate::script::{analysis, assert_explained, assert_valid, history, violation};
use checker::{CheckError, Model, check};
use history::EventType;

#[test]
fn unknown_operations_and_invalid_elements_are_rejected() {
    let read = check(&history("0 invoke read\n 0 ok read 3"), Model::Queue).unwrap_err();
    let text = "model `queue` has no operation `read`; its operations are enqueue and dequeue";
    assert_eq!(read.to_string(), text);
    let null = check(
        &history("0 invoke dequeue\n 0 ok dequeue\n 0 invoke push"),
        Model::Stack,
    );
    assert!(matches!(null, Err(CheckError::UnknownFunction { .. })));
    let null = check(&history("0 invoke pop\n 0 ok pop\n 0 invoke push"), Model::Stack).unwrap_err();
    assert_eq!(
        null.to_string(),
        "event 2: an element must not be null, which stands for `empty`"
    );
    let word = check(
        &history("0 invoke insert \"a\"\n 0 ok insert"),
        Model::PriorityQueue,
    )
    .unwrap_err();
    let text = "event 0: an element of a priority queue must be an integer of at most 61 bits";
    assert_eq!(word.to_string(), text);
}

#[test]
fn thousands_of_unknown_outcomes_are_handled() {
    let mut script = String::new();
    for number in 0..3000 {
        let (one, other) = (10 * number, 10 * number + 1);
        script += &format!("{one} invoke enqueue {number}\n{other} invoke dequeue\n");
        match number % 3 {
            0 => script += &format!("{one} info enqueue\n{other} info dequeue\n"),
            1 => script += &format!("{one} ok enqueue {number}\n{other} info dequeue\n"),
            _ => script += &format!("{one} ok enqueue {number}\n{other} ok dequeue {number}\n"),
        }
    }
    let names = [
        ("enqueue", "dequeue", Model::Queue, "2 was dequeued twice."),
        ("push", "pop", Model::Stack, "2 was popped twice."),
        (
            "insert",
            "delete-min",
            Model::PriorityQueue,
            "2 was removed twice.",
        ),
    ];
    for (add, remove, model, sentence) in names {
        let script = script.replace("enqueue", add).replace("dequeue", remove);
        assert_valid(model, &script);
        let twice = format!("{script}7 invoke {remove}\n7 ok {remove} 2");
        let it = violation(model, &twice);
        assert_eq!(it.sentence, sentence);
    }
}

#[test]
fn the_result_names_the_algorithm() {
    let once = "0 invoke enqueue 1\n 0 ok enqueue 1";
    let algorithm = |script: &str| analysis(Model::Queue, script, false).stats.algorithm;
    assert_eq!(algorithm(once), "queue, intervals");
    let again = format!("{once}\n {once}");
    assert_eq!(algorithm(&again), "queue, search by pairs");
}

#[test]
fn a_counterexample_leaves_the_other_elements_out() {
    let mut script = String::new();
    for number in 0..50 {
        script += &format!("0 invoke enqueue {number}\n0 ok enqueue {number}\n");
        if number != 20 {
            script += &format!("1 invoke dequeue\n1 ok dequeue {number}\n");
        }
    }
    let it = violation(Model::Queue, &script);
    let sentence = "20 was enqueued but never dequeued, although 21, enqueued later, was.";
    assert_explained(&it, "queue.missed-update", sentence, 3);
    let few = Model::Queue
        .counterexample_events(&history(&script), &checker::Settings::default(), &it)
        .unwrap();
    let invokes = few.iter().filter(|event| event.kind == EventType::Invoke);
    assert_eq!(invokes.count(), 3);
}
