//! The phases that a story gives to binary messages, and the votes that it shows.

use steps::{MessagePhase, Search, Stepper, Vote, VoteEvidence};

use crate::cluster::Cluster;
use crate::style::{Bug, STYLES};
use crate::wire::Kind;

#[test]
fn binary_messages_are_labelled_with_their_true_phase() {
    let (mut right, mut wrong) = (0, Vec::new());
    for style in STYLES {
        let mut cluster = Cluster::new(style, None, 1);
        let mut search = Search::new(cluster.search_options(false), 1);
        for _ in 0..20 {
            search.run_round(&mut cluster).unwrap();
            let mut trace = cluster.trace().clone();
            if trace.messages.iter().all(|it| it.hex.is_none()) {
                break;
            }
            search.label_phases(&mut trace);
            for (index, phase) in trace.phases {
                match (phase, cluster.packets[index].kind) {
                    (MessagePhase::Prepare, Kind::Prepare)
                    | (MessagePhase::PrepareReply, Kind::Promise | Kind::Refuse)
                    | (MessagePhase::Accept, Kind::Accept)
                    | (MessagePhase::AcceptReply, Kind::Accepted | Kind::Refuse) => right += 1,
                    other => wrong.push((style.name, other)),
                }
            }
        }
    }
    assert!(
        right > 1000 && wrong.is_empty(),
        "{right} are right, but not {wrong:?}"
    );
}

#[test]
fn a_story_claims_only_votes_that_were_cast() {
    let (mut cast, mut claimed, mut wrong) = (0, 0, Vec::new());
    for (number, style) in STYLES.into_iter().enumerate() {
        let bug = (number % 2 == 0).then_some(Bug::AcceptBelowPromise);
        let mut cluster = Cluster::new(style, bug, 1);
        let mut search = Search::new(cluster.search_options(false), 1);
        for _ in 0..10 {
            search.run_round(&mut cluster).unwrap();
            let mut trace = cluster.trace().clone();
            search.label_phases(&mut trace);
            let is_remote = |vote: &&(usize, usize, u32)| {
                trace
                    .delivered(vote.0)
                    .is_some_and(|it| cluster.packets[it].kind == Kind::Accept)
            };
            cast += cluster.votes.iter().filter(is_remote).count();
            let is_claim = |vote: &&Vote| vote.evidence == VoteEvidence::Consent;
            claimed += trace.votes.iter().filter(is_claim).count();
            for vote in trace.votes.iter().filter(is_claim) {
                let is_cast = |&(step, node, value): &(usize, usize, u32)| {
                    (step, node) == (vote.step, vote.node)
                        && vote.value.is_none_or(|it| it == i64::from(value))
                };
                if !cluster.votes.iter().any(is_cast) {
                    wrong.push((style.name, *vote));
                }
            }
        }
    }
    println!("{claimed} claims for {cast} votes");
    assert!(
        3 * claimed >= 2 * cast && wrong.is_empty(),
        "{claimed} of {cast}, and {wrong:?}"
    );
}
