//! Tests each rule on one node of three, with scripted messages. The model checker covers the rules in
//! combination.

use super::*;

const THIS_NODE: &str = "n1";

fn config(start: u64) -> Config {
    Config {
        id: NodeId::new(THIS_NODE),
        acceptors: ["n1", "n2", "n3"].map(NodeId::new).into(),
        start,
        resends_max: 1,
        planted: PlantedBug::NONE,
    }
}

fn ballot(round: u64, node: &str) -> Ballot {
    Ballot {
        round,
        node: NodeId::new(node),
        start: 1,
    }
}

fn value(n: u64) -> Value {
    Value::from_number(n)
}

fn proposal(round: u64, node: &str, n: u64) -> Proposal {
    Proposal {
        ballot: ballot(round, node),
        value: value(n),
    }
}

fn step(instance: &mut Instance, input: Input) -> Vec<Output> {
    let mut outputs = Vec::new();
    instance.step(&config(1), input, &mut outputs);
    outputs
}

fn from(node: &str, message: Message) -> Input {
    Input::Message(NodeId::new(node), message)
}

fn promised(node: &str, round: u64, accepted: Option<Proposal>) -> Input {
    let ballot = ballot(round, THIS_NODE);
    from(node, Message::Promised { ballot, accepted })
}

fn accepted(node: &str, round: u64) -> Input {
    from(
        node,
        Message::Accepted {
            ballot: ballot(round, THIS_NODE),
        },
    )
}

fn prepare(round: u64) -> Output {
    Output::Broadcast(Message::Prepare {
        ballot: ballot(round, THIS_NODE),
    })
}

fn accept(round: u64, n: u64) -> Output {
    Output::Broadcast(Message::Accept {
        proposal: proposal(round, THIS_NODE, n),
    })
}

fn replies(outputs: &[Output]) -> Vec<(RequestId, Outcome)> {
    let replies = outputs.iter().filter_map(|output| match output {
        Output::Reply(id, outcome) => Some((*id, outcome.clone())),
        _ => None,
    });
    replies.collect()
}

#[test]
fn rule_1a_a_ballot_exceeds_all_promised_used_and_refused_ones() {
    let mut instance = Instance::default();
    step(
        &mut instance,
        from(
            "n2",
            Message::Prepare {
                ballot: ballot(4, "n2"),
            },
        ),
    );
    let outputs = step(&mut instance, Input::Request(1, Request::Propose(value(7))));
    assert_eq!(outputs[0], prepare(5), "above the promise");
    let refused = |node: &str, promised: Ballot| {
        from(
            node,
            Message::Refused {
                ballot: ballot(5, THIS_NODE),
                promised,
            },
        )
    };
    step(&mut instance, refused("n2", ballot(9, "n2")));
    let outputs = step(&mut instance, refused("n3", ballot(6, "n3")));
    assert_eq!(
        outputs,
        [Output::SetTimer(Delay::BackOff { retries: 1 })],
        "overtaken"
    );
    assert_eq!(
        step(&mut instance, Input::TimerFired)[0],
        prepare(10),
        "above the ballot in a refusal"
    );
}

#[test]
fn rule_1a_no_ballot_is_reused_after_a_crash() {
    let mut instance = Instance::default();
    let before = step(&mut instance, Input::Request(1, Request::Propose(value(7))));
    // Nothing was durable before the crash.
    let (mut instance, mut outputs) = (Instance::default(), Vec::new());
    instance.step(
        &config(2),
        Input::Request(1, Request::Propose(value(8))),
        &mut outputs,
    );
    assert_ne!(before[0], outputs[0]);
}

#[test]
fn rules_1b_and_2b_the_state_is_durable_before_the_response() {
    let mut instance = Instance::default();
    let outputs = step(
        &mut instance,
        from(
            "n2",
            Message::Prepare {
                ballot: ballot(4, "n2"),
            },
        ),
    );
    assert!(
        matches!(
            &outputs[..],
            [Output::Persist(_), Output::Send(_, Message::Promised { .. })]
        ),
        "{outputs:?}"
    );
    let accept = Message::Accept {
        proposal: proposal(4, "n2", 17),
    };
    let outputs = step(&mut instance, from("n2", accept));
    assert!(
        matches!(
            &outputs[..],
            [Output::Persist(_), Output::Send(_, Message::Accepted { .. })]
        ),
        "{outputs:?}"
    );
    let Output::Persist(durable) = outputs[0].clone() else {
        unreachable!("checked above")
    };
    assert_eq!(Instance::restore(durable).acceptor, instance.acceptor);
}

#[test]
fn rule_2a_an_accepted_value_takes_precedence_over_the_client_value() {
    let one_promise_short = || {
        let mut instance = Instance::default();
        step(&mut instance, Input::Request(1, Request::Propose(value(7))));
        step(&mut instance, promised("n2", 1, None));
        instance
    };
    assert_eq!(
        step(&mut one_promise_short(), promised("n3", 1, None))[0],
        accept(1, 7)
    );
    assert_eq!(
        step(
            &mut one_promise_short(),
            promised("n3", 1, Some(proposal(0, "n3", 42)))
        )[0],
        accept(1, 42)
    );
}

#[test]
fn rule_chosen_clients_get_the_value_only_after_a_majority_has_accepted() {
    let mut instance = Instance::default();
    step(&mut instance, Input::Request(1, Request::Propose(value(7))));
    step(&mut instance, promised("n2", 1, None));
    let outputs = step(&mut instance, promised("n3", 1, None));
    assert!(replies(&outputs).is_empty());
    assert!(replies(&step(&mut instance, accepted("n2", 1))).is_empty());
    let outputs = step(&mut instance, accepted("n3", 1));
    assert_eq!(replies(&outputs), [(1, Outcome::Decided(value(7)))]);
    for node in ["n2", "n3"] {
        let learn = Message::Learn { value: value(7) };
        assert!(
            outputs.contains(&Output::Send(NodeId::new(node), learn)),
            "every node learns the value"
        );
    }
    assert!(matches!(
        outputs.last(),
        Some(Output::PersistLater(DurableState { learned: Some(_), .. }))
    ));
}

#[test]
fn rule_learn_a_node_that_has_learned_answers_reads_and_queries_alone() {
    let mut instance = Instance::default();
    step(&mut instance, from("n2", Message::Learn { value: value(17) }));
    let outputs = step(&mut instance, Input::Request(1, Request::Read));
    assert_eq!(outputs, [Output::Reply(1, Outcome::Decided(value(17)))]);
    let outputs = step(&mut instance, from("n3", Message::Query));
    let learn = Message::Learn { value: value(17) };
    assert_eq!(outputs, [Output::Send(NodeId::new("n3"), learn)]);
}

#[test]
fn rule_learn_an_accepted_value_is_neither_learned_nor_reported() {
    let mut instance = Instance::default();
    let proposal = proposal(4, "n2", 17);
    step(&mut instance, from("n2", Message::Accept { proposal }));
    assert_eq!(instance.chosen(), None);
    assert_eq!(step(&mut instance, from("n3", Message::Query)), []);
    assert!(replies(&step(&mut instance, Input::Request(1, Request::Read))).is_empty());
}

#[test]
fn rule_read_a_majority_without_accepted_proposals_means_undecided() {
    let mut instance = Instance::default();
    assert_eq!(
        step(&mut instance, Input::Request(1, Request::Read))[0],
        prepare(1)
    );
    assert!(replies(&step(&mut instance, promised("n2", 1, None))).is_empty());
    let outputs = step(&mut instance, promised("n3", 1, None));
    assert_eq!(replies(&outputs), [(1, Outcome::Undecided)]);
    assert!(instance.is_idle());
}

#[test]
fn rule_read_a_read_completes_an_accepted_proposal_before_it_returns() {
    let mut instance = Instance::default();
    step(&mut instance, Input::Request(1, Request::Read));
    step(&mut instance, promised("n2", 1, Some(proposal(0, "n2", 42))));
    let outputs = step(&mut instance, promised("n3", 1, None));
    assert_eq!((&outputs[0], replies(&outputs)), (&accept(1, 42), vec![]));
    step(&mut instance, accepted("n2", 1));
    assert_eq!(
        replies(&step(&mut instance, accepted("n3", 1))),
        [(1, Outcome::Decided(value(42)))]
    );
}

#[test]
fn rule_read_a_later_read_gets_its_own_attempt() {
    let mut instance = Instance::default();
    step(&mut instance, Input::Request(1, Request::Read));
    step(&mut instance, promised("n2", 1, None));
    step(&mut instance, Input::Request(2, Request::Read));
    let outputs = step(&mut instance, promised("n3", 1, None));
    assert_eq!(replies(&outputs), [(1, Outcome::Undecided)]);
    assert!(outputs.contains(&prepare(2)), "{outputs:?}");
}

#[test]
fn rule_outcome_a_value_that_was_not_sent_fails_and_is_never_sent() {
    let mut instance = Instance::default();
    step(&mut instance, Input::Request(1, Request::Propose(value(7))));
    step(&mut instance, promised("n2", 1, None));
    assert_eq!(
        replies(&step(&mut instance, Input::Expire(1))),
        [(1, Outcome::Failed)]
    );
    let outputs = step(&mut instance, promised("n3", 1, None));
    assert!(
        !outputs
            .iter()
            .any(|output| matches!(output, Output::Broadcast(Message::Accept { .. }))),
        "{outputs:?}"
    );
}

#[test]
fn rule_outcome_a_value_that_was_sent_has_an_unknown_outcome() {
    let mut instance = Instance::default();
    step(&mut instance, Input::Request(1, Request::Propose(value(7))));
    step(&mut instance, promised("n2", 1, None));
    step(&mut instance, promised("n3", 1, None));
    assert_eq!(
        replies(&step(&mut instance, Input::Expire(1))),
        [(1, Outcome::Unknown)]
    );
}

#[test]
fn an_attempt_resends_and_then_retries_with_a_higher_ballot() {
    let mut instance = Instance::default();
    step(&mut instance, Input::Request(1, Request::Propose(value(7))));
    assert_eq!(step(&mut instance, Input::TimerFired)[0], prepare(1), "resent");
    assert_eq!(
        step(&mut instance, Input::TimerFired)[0],
        prepare(2),
        "higher ballot"
    );
}
