//! Crosses the race of a sequence with snapshots, restarts, transfers, retries and changes of the membership.
//!
//! A crossing draws a few *topics*. Each topic rewrites some moves, or adds moves between them, for the same parties. So the
//! entry that two leaders fight over may be a removal, and the election that comes too early may be a transfer.

use rand::seq::{IndexedRandom, SliceRandom};
use rand::{Rng, RngExt};

use super::{PartyMove, Sequence};
use crate::search::log::plans::verbs::Verb::{self, *};
use crate::search::log::round::Round;

/// The chance that a crossing has a topic.
const TOPIC: f64 = 0.5;
/// A topic has one of these chances of acting at a move that suits it.
const INTENSITIES: [f64; 3] = [0.15, 0.3, 0.5];
/// The chances that a race comes from the scripts, and that it is a variant.
const FROM_SCRIPTS: f64 = 0.4;
const VARIANT: f64 = 0.3;
/// The rest of a longer sequence would repair the damage of its first race.
const MOVES_MAX: usize = 16;

#[derive(Clone, Copy)]
enum Topic {
    Snapshots,
    Restarts,
    Transfers,
    Members,
    Retries,
    OpenCalls,
}

/// Each topic with a verb that it needs.
const TOPICS: [(Topic, Verb); 6] = [
    (Topic::Transfers, Transfer),
    (Topic::Members, Remove),
    (Topic::Retries, Retry),
    (Topic::OpenCalls, Read),
    (Topic::Snapshots, Compact),
    (Topic::Restarts, Restart),
];

impl Sequence {
    /// A random sequence or script, crossed with random topics.
    pub(in crate::search::log::plans) fn crossing(round: &mut Round<'_>) -> Sequence {
        let source = if round.chance(FROM_SCRIPTS) {
            Sequence::scripts
        } else {
            Sequence::list
        };
        let races = source(round.options, round.profile.nodes);
        let [race, other] = [(); 2].map(|()| *races.choose(round.rng).expect("some sequences need nothing"));
        let mut race = if round.chance(VARIANT) {
            race.variant(other, round.rng)
        } else {
            race.clone()
        };
        race.moves.truncate(MOVES_MAX);
        for (topic, verb) in TOPICS {
            if verb.is_possible(round.options) && round.chance(TOPIC) {
                race = race.crossed(topic, round.rng);
            }
        }
        race
    }

    fn crossed(&self, topic: Topic, rng: &mut impl Rng) -> Sequence {
        let intensity = *INTENSITIES.choose(rng).expect("there are intensities");
        let (mut moves, mut reign) = (Vec::new(), None);
        for next in &self.moves {
            match reign.filter(|_| rng.random_bool(intensity)) {
                Some(reign) => moves.extend(topic.rewrite(next, reign, self.parties(), rng)),
                None => moves.push(next.clone()),
            }
            if matches!(next.verb, Elect | Resume | Succeed | Commit) {
                reign = Some(next);
            }
        }
        Sequence { moves }
    }
}

impl Topic {
    /// The moves in place of `next`. The actor of `reign` probably leads, with the votes of its peers.
    fn rewrite(self, next: &PartyMove, reign: &PartyMove, parties: u8, rng: &mut impl Rng) -> Vec<PartyMove> {
        let mut followers = Vec::from_iter((0..parties).filter(|&party| party != reign.actor));
        followers.shuffle(rng);
        let by = |actor: u8, verb: Verb, peers: &[u8]| PartyMove {
            verb,
            actor,
            peers: peers.to_vec(),
        };
        let leader = |verb: Verb, peers: &[u8]| by(reign.actor, verb, peers);
        let instead = |verb: Verb| by(next.actor, verb, &next.peers);
        let (same, one, voters) = (next.clone(), &followers[..1], &reign.peers[..]);
        let removal = if rng.random_bool(0.3) {
            leader(Resign, &[])
        } else {
            leader(Remove, one)
        };
        let any = rng.random_range(0..parties);
        match (self, next.verb, rng.random_range(0..6)) {
            (Topic::Snapshots, Commit, 0..3) => vec![instead(Compact)],
            // The backlog of a connection would make the snapshot needless.
            (Topic::Snapshots, Settle | Repair | Exchange | Commit, 0..5) => {
                vec![
                    by(next.actor, Snapshot, &[]),
                    instead(Lose),
                    instead(OfferSnapshot),
                    same,
                ]
            }
            (Topic::Snapshots, ..) => (0..parties)
                .map(|party| by(party, Snapshot, &[]))
                .chain([same])
                .collect(),
            (Topic::Restarts, Elect | Succeed, _) => vec![by(any, Restart, &[]), same],
            (Topic::Restarts, _, 0..2) => vec![by(one[0], Restart, &[]), same],
            (Topic::Transfers, Elect | Succeed, 0..4) if next.actor != reign.actor => {
                let heirs = [&[next.actor], &next.peers[..]].concat();
                vec![leader(Transfer, &heirs[..1]), leader(HandOver, &heirs)]
            }
            (Topic::Transfers, Elect | Succeed | Remove | Resign, _) | (Topic::Transfers, _, 0) => {
                vec![leader(Transfer, one), same]
            }
            // A leader may refuse a change until it has committed an entry.
            (Topic::Members, Write | Burst | Commit, _) | (Topic::Members, _, 0) => {
                vec![leader(Settle, voters), removal, same]
            }
            (Topic::Members, Elect | Succeed, 1..5) => {
                vec![leader(Settle, voters), removal, leader(Exchange, voters), same]
            }
            (Topic::Members, Transfer | Repair, _) | (Topic::Members, _, 1) => vec![same, removal],
            (Topic::Retries, Commit | Compact, 0..2) => {
                vec![by(next.actor, Write, &[]), by(next.actor, Repeat, &[]), same]
            }
            (Topic::Retries, Commit, 2..5) => vec![instead(LoseResponse)],
            (Topic::Retries, Commit | Audit | Succeed | Repair | Settle, _) => vec![same, instead(Retry)],
            (Topic::Retries, ..) => vec![same, by(next.actor, Repeat, &[])],
            (Topic::OpenCalls, _, 0..2) => vec![leader(Read, &[]), same],
            (Topic::OpenCalls, _, 2) => vec![leader(Write, &[]), same],
            (Topic::OpenCalls, _, 3) => vec![leader(Write, &[]), leader(Send, one), same],
            _ => vec![same],
        }
    }
}
