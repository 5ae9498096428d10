//! The list of plans. The plans for common mistakes and short stories come first.

use super::assignment::{Assignment, Position};
use super::{Moves, SearchPlan};
use crate::search::coverage::Need;
use crate::search::decree::execute::Move::{
    self, Accept, Ask, BeginRead, Choose, Crash, CutPowerAtNextMessage, Exchange, FinishReads, Forget,
    Interleave, LateRequests, LateResponses, Lose, Prepare, Probe, Propose, Read, ReadWithoutVotes, Replace,
    Reserve, Resume, Retry, StartRead, Starve, StarveReads, Suspend,
};
use crate::search::decree::recognise::{ACCEPT, PREPARE};

pub(crate) static PLANS: [SearchPlan; 26] = [
    SearchPlan::new("handover", handover).with_duplicates(),
    SearchPlan::new("race", race),
    SearchPlan::new("minority-vote", minority_vote).showing_ranks(),
    SearchPlan::new("unsynced-vote", unsynced_vote).needing(&[Need::PowerFailures]),
    SearchPlan::new("unpromised-vote", unpromised_vote)
        .needing(&[Need::SpareAcceptor, Need::UnpromisedRequests]),
    SearchPlan::new("race-on-new-connection", race_on_new_connection).needing(&[
        Need::LastingConnections,
        Need::Crashes,
        Need::SpareAcceptor,
    ]),
    SearchPlan::new("late-promises", late_promises),
    SearchPlan::new("restart", restart).needing(&[Need::Crashes]),
    SearchPlan::new("split-votes", split_votes).at(Position::PivotOfThreePeers),
    SearchPlan::new("underbid", underbid).at(Position::LeftAndSenior),
    SearchPlan::new("starvation", starvation).with_duplicates(),
    SearchPlan::new("overlapping-calls", overlapping_calls).needing(&[Need::ClientProposals]),
    SearchPlan::new("unsynced-promise", unsynced_promise).needing(&[Need::PowerFailures]),
    SearchPlan::new("slow-read", slow_read).needing(&[Need::QuorumReads]),
    SearchPlan::new("repeated-read", repeated_read).needing(&[Need::QuorumReads]),
    SearchPlan::new("second-vote", second_vote)
        .at(Position::Pivot)
        .needing(&[Need::UnpromisedRequests]),
    SearchPlan::new("split-promises", split_promises),
    SearchPlan::new("replayed-promises", replayed_promises).needing(&[
        Need::Datagrams,
        Need::Crashes,
        Need::Duplicates,
    ]),
    SearchPlan::new("stored-ballot", stored_ballot).needing(&[Need::Crashes]),
    SearchPlan::new("second-promise", second_promise),
    SearchPlan::new("late-votes", late_votes)
        .at(Position::Pivot)
        .needing(&[Need::ClientProposals]),
    SearchPlan::new("bare-decision-read", bare_decision_read)
        .with_duplicates()
        .needing(&[Need::QuorumReads]),
    SearchPlan::new("minority-read", minority_read).needing(&[Need::AskingReaders]),
    SearchPlan::new("outvoted-read", outvoted_read).needing(&[Need::AskingReaders]),
    SearchPlan::new("split-read", split_read)
        .at(Position::PivotOfThreePeers)
        .needing(&[Need::AskingReaders]),
    SearchPlan::new("overlapping-reads", overlapping_reads).needing(&[Need::QuorumReads]),
];

impl SearchPlan {
    const fn new(name: &'static str, moves: fn(&Assignment<'_>) -> Moves) -> SearchPlan {
        SearchPlan {
            name,
            needs: &[],
            position: Position::Left,
            duplicates: false,
            shows_ranks: false,
            moves,
        }
    }

    const fn needing(self, needs: &'static [Need]) -> SearchPlan {
        SearchPlan { needs, ..self }
    }

    const fn at(self, position: Position) -> SearchPlan {
        SearchPlan { position, ..self }
    }

    const fn with_duplicates(self) -> SearchPlan {
        SearchPlan {
            duplicates: true,
            ..self
        }
    }

    const fn showing_ranks(self) -> SearchPlan {
        SearchPlan {
            shows_ranks: true,
            ..self
        }
    }
}

/// A value is chosen, the pivot crashes, and another proposal follows. Exposes a proposer that ignores votes, a vote
/// that is not stored, and a first phase that is content with a minority.
fn handover(it: &Assignment<'_>) -> Moves {
    Moves {
        situation: [
            choose_left(it),
            vec![Crash(it.pivot.clone()), Prepare(it.b, it.right_quorum())],
        ]
        .concat(),
        consequence: vec![Accept(it.b, it.right_quorum())],
    }
}

/// Like `handover`, but the pivot loses power as it votes. Exposes a response before the sync.
fn unsynced_vote(it: &Assignment<'_>) -> Moves {
    Moves {
        situation: vec![
            Prepare(it.a, it.left_quorum()),
            CutPowerAtNextMessage(it.pivot[0]),
            Ask(it.a, ACCEPT, it.left_quorum()),
        ],
        consequence: [vec![Accept(it.a, it.left_quorum())], choose_right(it)].concat(),
    }
}

/// Two proposals get their promises, the pivot crashes, and then both ask for votes. Exposes a promise that is
/// ignored or not stored, equal ballots, and a second phase that is content with a minority.
fn race(it: &Assignment<'_>) -> Moves {
    race_with(
        it,
        vec![Suspend(it.b, it.right_quorum()), Crash(it.pivot.clone())],
    )
}

/// Like `race`, but the pivot loses power as it promises.
fn unsynced_promise(it: &Assignment<'_>) -> Moves {
    race_with(
        it,
        vec![
            CutPowerAtNextMessage(it.pivot[0]),
            Suspend(it.b, it.right_quorum()),
        ],
    )
}

fn race_with(it: &Assignment<'_>, rival: Vec<Move>) -> Moves {
    let (a, b) = (it.a, it.b);
    let votes = vec![
        Prepare(b, it.right_quorum()),
        Exchange(b, ACCEPT, it.right_quorum()),
        Accept(a, it.left_quorum()),
        Accept(b, it.right_quorum()),
        // If the older ballot has won, a single vote for the newer ballot can replace its value.
        Choose(b, it.right_quorum()),
    ];
    let older = vec![Resume(a, it.left_quorum()), Exchange(a, ACCEPT, it.left_quorum())];
    Moves {
        situation: [vec![Suspend(a, it.left_quorum())], rival, older].concat(),
        consequence: [votes, probe_left(it)].concat(),
    }
}

/// Like `race`, for a proposer that writes its request for votes into the connection of a promise, although the crash
/// has broken that connection. Here `a` has no promise from the pivot, and `b` needs no vote from it.
fn race_on_new_connection(it: &Assignment<'_>) -> Moves {
    let (a, b) = (it.a, it.b);
    let mut others = [&it.left[..], &it.right].concat();
    others.extend(&it.pivot[1..]);
    let (before, after) = if it.options.may_cut_power {
        (vec![CutPowerAtNextMessage(it.pivot[0])], Vec::new())
    } else {
        (Vec::new(), vec![Crash(it.pivot.clone())])
    };
    let older = vec![Resume(a, others.clone()), Ask(a, ACCEPT, it.left_quorum())];
    Moves {
        situation: [
            vec![Suspend(a, others.clone())],
            before,
            vec![Prepare(b, it.right_quorum())],
            after,
            older,
        ]
        .concat(),
        consequence: [
            vec![Accept(a, it.left_quorum()), Accept(b, others)],
            probe_left(it),
        ]
        .concat(),
    }
}

/// The lower ballot comes second. Exposes a promise that can be lowered, and refusals that count as consent.
fn underbid(it: &Assignment<'_>) -> Moves {
    let (a, b) = (it.a, it.b);
    let votes = vec![
        Prepare(b, it.right_quorum()),
        Exchange(b, ACCEPT, it.right_quorum()),
        Accept(a, it.left_quorum()),
        Accept(b, it.right_quorum()),
    ];
    Moves {
        situation: vec![
            Prepare(a, it.left_quorum()),
            Exchange(b, PREPARE, it.right_quorum()),
        ],
        consequence: [votes, probe_left(it)].concat(),
    }
}

/// An old vote of a minority meets the chosen value. Exposes a wrong choice among the reported votes, and a node
/// that takes its own vote for the decision.
fn minority_vote(it: &Assignment<'_>) -> Moves {
    // A local read sends no message and changes no state.
    let readers = it.left.iter().filter(|_| it.profile.reads_locally());
    let reads = Vec::from_iter(readers.map(|&node| StartRead(node)));
    let old_requests = vec![
        LateRequests(it.a, ACCEPT, it.pivot.clone()),
        Ask(it.a, ACCEPT, it.pivot.clone()),
    ];
    Moves {
        situation: [vote_of(it, &it.left), choose_right(it)].concat(),
        consequence: [reads, old_requests, probe_left(it)].concat(),
    }
}

/// Like `minority_vote`, but the pivot crashes. Exposes a vote that is stored without its ballot.
fn stored_ballot(it: &Assignment<'_>) -> Moves {
    Moves {
        situation: [
            vote_of(it, &it.left),
            choose_right(it),
            vec![Crash(it.pivot.clone())],
        ]
        .concat(),
        consequence: vec![Probe(it.left_quorum(), it.left_quorum())],
    }
}

/// An acceptor votes for a ballot that it has not promised, and then gets an older request. Exposes a vote that does
/// not raise the promise.
fn unpromised_vote(it: &Assignment<'_>) -> Moves {
    let (a, b) = (it.a, it.b);
    let outsider: Vec<usize> = it.left.iter().copied().take(1).collect();
    let voters = [&it.right, &outsider, &it.pivot[1..]].concat();
    // A proposer's own acceptor votes as soon as the first phase ends.
    let is_alone = it.left == [a] || it.profile.is_sequential;
    Moves {
        situation: vec![
            if is_alone {
                Suspend(a, it.left_quorum())
            } else {
                Prepare(a, it.left_quorum())
            },
            Suspend(b, it.right_quorum()),
            Lose(b, outsider.clone()),
            Prepare(b, it.right_quorum()),
            Exchange(b, ACCEPT, voters.clone()),
        ],
        consequence: vec![
            // A correct acceptor may also refuse such a vote.
            Accept(b, voters),
            Prepare(a, it.left_quorum()),
            Ask(a, ACCEPT, it.left.clone()),
            Probe(it.left_quorum(), it.left_quorum()),
        ],
    }
}

/// The pivot votes twice. Exposes a second vote that does not replace the first.
fn second_vote(it: &Assignment<'_>) -> Moves {
    let mut others = [&it.right[..], &it.left].concat();
    others.extend(
        it.pivot
            .iter()
            .take(it.profile.quorum().saturating_sub(others.len())),
    );
    let second = vec![Prepare(it.b, others), Accept(it.b, it.right_quorum())];
    Moves {
        situation: [vote_of(it, &it.pivot), second].concat(),
        consequence: probe_left(it),
    }
}

/// The pivot promises twice after its vote. Exposes a promise that erases the vote.
fn second_promise(it: &Assignment<'_>) -> Moves {
    Moves {
        situation: [
            choose_left(it),
            vec![Ask(it.b, PREPARE, it.pivot.clone()), Forget(it.b)],
        ]
        .concat(),
        consequence: choose_right(it),
    }
}

/// Promises arrive during a later attempt. Exposes responses that are not matched with their ballot.
fn late_promises(it: &Assignment<'_>) -> Moves {
    let retry = vec![Retry(it.a, it.right.clone()), LateResponses(it.a, PREPARE)];
    Moves {
        situation: [
            vec![Ask(it.a, PREPARE, it.left_quorum())],
            choose_right(it),
            retry,
        ]
        .concat(),
        consequence: choose_left(it),
    }
}

/// One attempt gets too few promises, and the next attempt gets others. Exposes promises that are kept.
fn split_promises(it: &Assignment<'_>) -> Moves {
    let retry = vec![Retry(it.a, it.right.clone()), Starve(it.a, it.left.clone())];
    Moves {
        situation: [
            vec![Exchange(it.a, PREPARE, it.pivot.clone())],
            choose_right(it),
            retry,
        ]
        .concat(),
        consequence: choose_left(it),
    }
}

/// `a` gets the votes of `left` and of the pivot in different ballots, and `b` gets those of `right` between them.
/// Exposes votes that are added up.
fn split_votes(it: &Assignment<'_>) -> Moves {
    let (a, b) = (it.a, it.b);
    // `left` comes first, because it has seen the highest ballot and so needs only one attempt.
    let mut others = [&it.left[..], &it.right].concat();
    others.retain(|&node| node != a);
    let mut situation = Vec::new();
    if it.pivot.contains(&a) {
        // The proposer's own acceptor must refuse the first ballot.
        situation.extend([Suspend(a, it.left_quorum()), Suspend(b, it.right_quorum())]);
    }
    situation.extend([
        Prepare(a, it.left_quorum()),
        Ask(a, ACCEPT, it.left.clone()),
        Reserve(a),
    ]);
    // The first votes arrive in time, and their copies late. Without copies, a round can try only one of these.
    let has_copies = it.options.may_duplicate && it.profile.uses_datagrams;
    if has_copies || it.profile.reuses_connections || it.coin {
        situation.push(Exchange(a, ACCEPT, it.left.clone()));
    }
    // On a TCP connection, the refusal of `b` must not come behind its request for a vote.
    let refuses_first = it.profile.reuses_connections && it.right.contains(&b);
    situation.push(if refuses_first {
        Suspend(b, it.right_quorum())
    } else {
        Prepare(b, it.right_quorum())
    });
    let second_ballot = vec![
        Retry(a, it.right_quorum()),
        Prepare(b, it.right_quorum()),
        Ask(b, ACCEPT, it.right.clone()),
        Prepare(a, it.left_quorum()),
        Exchange(a, ACCEPT, it.pivot.clone()),
    ];
    Moves {
        situation: [situation, second_ballot].concat(),
        consequence: vec![
            LateResponses(a, ACCEPT),
            Accept(a, it.pivot.clone()),
            Probe(others.clone(), [others, it.pivot.clone()].concat()),
        ],
    }
}

/// The votes of `left` for one call arrive while their proposer asks for the value of another call. Exposes votes that are
/// not matched with their ballot. In `split_votes`, such a vote has to overtake a promise, which TCP may prevent.
fn late_votes(it: &Assignment<'_>) -> Moves {
    let (a, b) = (it.a, it.b);
    let mut others = [&it.left[..], &it.right].concat();
    others.extend(&it.pivot[..it.pivot.len() - 1]);
    Moves {
        situation: vec![
            Suspend(a, it.left_quorum()),
            // The other acceptors have to refuse the first value.
            Ask(b, PREPARE, it.right_quorum()),
            Resume(a, it.left_quorum()),
            Ask(a, ACCEPT, it.left.clone()),
            // `b` must not offer a value itself. These moves take time, in which `a` could outbid `b`, so they come late.
            Forget(b),
            Crash(Vec::from_iter((a != b).then_some(b))),
            Replace(a),
            Prepare(a, it.right_quorum()),
            Exchange(a, ACCEPT, it.pivot.clone()),
        ],
        consequence: vec![
            LateResponses(a, ACCEPT),
            Accept(a, it.pivot.clone()),
            Probe(others.clone(), others),
        ],
    }
}

/// A proposer asks for votes for one value before its crash, and for another value after it. Exposes a ballot that
/// is used again.
fn restart(it: &Assignment<'_>) -> Moves {
    let (a, b, acceptors) = (it.a, it.b, &it.profile.acceptors);
    let without =
        |nodes: &[usize]| -> Vec<usize> { it.all().into_iter().filter(|it| !nodes.contains(it)).collect() };
    let mut quorum = it.right_quorum();
    let mut situation = vec![Prepare(a, quorum.clone()), Crash(vec![a])];
    // The proposer's own acceptor must not remember the first value.
    let has_spare_node = without(&[a, b]).len() >= it.profile.quorum();
    if acceptors.contains(&a) && has_spare_node && !(it.options.may_cut_power && it.coin) {
        quorum = without(&[a, b]);
        situation = vec![
            Suspend(a, quorum.clone()),
            Ask(b, PREPARE, vec![a]),
            Prepare(a, quorum.clone()),
            Crash(vec![a]),
        ];
    } else if acceptors.contains(&a) {
        quorum.retain(|&node| node != a);
        quorum.truncate(it.profile.quorum() - 1);
        let all_but_one = quorum[1.min(quorum.len())..].to_vec();
        situation = vec![
            Ask(a, PREPARE, quorum.clone()),
            Exchange(a, PREPARE, all_but_one),
            CutPowerAtNextMessage(a),
            Prepare(a, quorum.clone()),
        ];
        if !it.options.may_cut_power {
            situation.push(Crash(vec![a]));
        }
        quorum.push(a);
    }
    situation.push(Prepare(a, quorum.clone()));
    Moves {
        situation,
        consequence: vec![
            Accept(a, quorum),
            LateRequests(a, ACCEPT, without(&[a])),
            Probe(without(&[a]), without(&[a])),
        ],
    }
}

/// A restarted proposer gets copies of its old promises. Exposes a ballot that is used again.
fn replayed_promises(it: &Assignment<'_>) -> Moves {
    let a = it.a;
    let copies = vec![Ask(a, PREPARE, it.all()), Reserve(a)];
    Moves {
        situation: [copies, choose_left(it), vec![Crash(vec![a]), Propose(a)]].concat(),
        consequence: vec![LateResponses(a, PREPARE), Accept(a, it.all())],
    }
}

/// Each proposer reaches a minority for a long time. Exposes retransmissions that are counted, quorums that shrink,
/// and a proposal that is reported as failed although it can be chosen.
fn starvation(it: &Assignment<'_>) -> Moves {
    let (a, b) = (it.a, it.b);
    Moves {
        situation: vec![
            Prepare(a, it.left_quorum()),
            Starve(a, it.left.clone()),
            Choose(a, it.left_quorum()),
            Starve(b, it.right.clone()),
        ],
        consequence: vec![Choose(b, it.right_quorum())],
    }
}

/// One proposer gets two calls at once, and no message is late. Exposes calls that share a ballot, a value or their promises.
fn overlapping_calls(it: &Assignment<'_>) -> Moves {
    Moves {
        situation: vec![Propose(it.a), Interleave(it.a)],
        consequence: Vec::new(),
    }
}

/// A value is chosen while a read is under way. Exposes a lease that begins with the response, not the request.
fn slow_read(it: &Assignment<'_>) -> Moves {
    let (reader, _) = it.readers();
    Moves {
        situation: [vec![BeginRead(reader, it.left_quorum())], choose_right(it)].concat(),
        consequence: vec![FinishReads(reader, it.left_quorum()), StartRead(reader)],
    }
}

/// The pivot crashes after a read, a value is chosen, and the read is repeated. Exposes a forgotten lease, and a reader
/// that remembers that it found no value.
fn repeated_read(it: &Assignment<'_>) -> Moves {
    let (reader, _) = it.readers();
    let read = vec![
        BeginRead(reader, it.left_quorum()),
        FinishReads(reader, it.left_quorum()),
        Crash(it.pivot.clone()),
    ];
    Moves {
        situation: [read, choose_right(it)].concat(),
        consequence: vec![StartRead(reader), FinishReads(reader, it.left_quorum())],
    }
}

/// Only the pivot can tell a read of the chosen value. Exposes a read that wants equal votes, or is content with a minority.
fn bare_decision_read(it: &Assignment<'_>) -> Moves {
    let (_, reader) = it.readers();
    Moves {
        situation: [vec![Ask(it.a, PREPARE, it.all())], choose_left(it)].concat(),
        consequence: vec![
            StartRead(reader),
            StarveReads(reader, it.right.clone()),
            FinishReads(reader, it.right_quorum()),
            Read(it.right_quorum()),
            Read(reversed(it.right_quorum())),
        ],
    }
}

/// A read meets the vote of a minority, and later calls do not. Exposes a read that returns a vote before it is chosen.
fn minority_read(it: &Assignment<'_>) -> Moves {
    let reads = vec![
        ReadWithoutVotes(reversed(it.left_quorum()), it.left.clone()),
        Read(it.right_quorum()),
        Read(it.left_quorum()),
        Read(it.right_quorum()),
    ];
    Moves {
        situation: vote_of(it, &it.left),
        consequence: [reads, choose_right(it)].concat(),
    }
}

/// A read meets an old vote of a minority beside the chosen value. Exposes a wrong choice among the votes.
fn outvoted_read(it: &Assignment<'_>) -> Moves {
    Moves {
        situation: [vote_of(it, &it.left), choose_right(it)].concat(),
        consequence: vec![Read(reversed(it.left_quorum())), Read(it.left_quorum())],
    }
}

/// A read meets the votes of `split_votes`. Exposes a read that compares values, but not ballots.
fn split_read(it: &Assignment<'_>) -> Moves {
    let mut others = [&it.right[..], &it.left].concat();
    others.retain(|&node| node != it.a);
    Moves {
        situation: split_votes(it).situation,
        consequence: vec![
            Read(it.left_quorum()),
            Retry(it.b, it.pivot.clone()),
            Prepare(it.b, others.clone()),
            Accept(it.b, others),
        ],
    }
}

/// A read begins after the decision, while the responses to earlier reads are under way. Exposes responses that are not
/// matched with their read, and a read that joins an open read.
fn overlapping_reads(it: &Assignment<'_>) -> Moves {
    let (_, reader) = it.readers();
    let reads = vec![
        BeginRead(reader, it.all()),
        FinishReads(reader, [&it.right[..], &it.left, &it.pivot[1..]].concat()),
        BeginRead(reader, it.right_quorum()),
    ];
    Moves {
        situation: [reads, choose_left(it)].concat(),
        consequence: vec![StartRead(reader), FinishReads(reader, it.right_quorum())],
    }
}

fn reversed(mut nodes: Vec<usize>) -> Vec<usize> {
    nodes.reverse();
    nodes
}

fn choose_left(it: &Assignment<'_>) -> Vec<Move> {
    vec![Prepare(it.a, it.left_quorum()), Accept(it.a, it.left_quorum())]
}

fn choose_right(it: &Assignment<'_>) -> Vec<Move> {
    vec![Prepare(it.b, it.right_quorum()), Accept(it.b, it.right_quorum())]
}

/// `a` gets its promises, and the votes of a minority.
fn vote_of(it: &Assignment<'_>, minority: &[usize]) -> Vec<Move> {
    vec![
        Prepare(it.a, it.left_quorum()),
        Exchange(it.a, ACCEPT, minority.to_vec()),
    ]
}

/// The first probe leaves the old votes of `left` alone, so that the second hears them in the other order.
fn probe_left(it: &Assignment<'_>) -> Vec<Move> {
    let mut reversed = it.left_quorum();
    reversed.rotate_left(it.left.len());
    vec![
        Probe(reversed, it.right_quorum()),
        Probe(it.left_quorum(), it.left_quorum()),
    ]
}
