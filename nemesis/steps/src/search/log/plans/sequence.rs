//! Short sequences of moves that know no protocol, such as `elect a b, write a, send a b, restart b, succeed c b`.
//!
//! Few random sequences expose a bug, and a run has time for only about a hundred. So the benchmark tries many on simulated
//! bugs, and keeps the best in `list.txt`. A run plays that list, and then random variants of its sequences.

mod crossing;
mod play;

use std::fmt;
use std::sync::LazyLock;

use rand::seq::{IndexedRandom, SliceRandom};
use rand::{Rng, RngExt};

use super::verbs::{VERBS, Verb};
use crate::search::Played;
use crate::search::log::round::{Faults, Round};
use crate::stepper::Options;

const MOVES_MAX: usize = 32;
/// The chance that a variant also gets random resets and duplicates.
const RANDOM_FAULTS: f64 = 0.3;

/// The moves of a round, for three or five parties.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Sequence {
    /// The moves, in their order.
    pub moves: Vec<PartyMove>,
}

/// A move of a [`Sequence`]. Parties are numbered from 0, and written as letters.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PartyMove {
    verb: Verb,
    actor: u8,
    peers: Vec<u8>,
}

static LIST: LazyLock<Vec<Sequence>> = LazyLock::new(|| {
    Sequence::parse_list(include_str!("sequence/list.txt")).expect("a test has parsed the list")
});

static SCRIPTS: LazyLock<Vec<Sequence>> = LazyLock::new(|| {
    Sequence::parse_list(include_str!("sequence/scripts.txt")).expect("a test has parsed the scripts")
});

/// Plays the next script, or else a variant.
pub(super) fn play_script(round: &mut Round<'_>) -> Played {
    let scripts = Sequence::scripts(round.options, round.profile.nodes);
    let mut script = scripts[round.turn % scripts.len()].clone();
    if round.turn < scripts.len() {
        round.faults = Faults {
            sole_member: true,
            ..Faults::default()
        };
    } else if round.chance(0.6) {
        script = script.variant(
            scripts.choose(round.rng).expect("some scripts need nothing"),
            round.rng,
        );
    }
    round.needs_checks = true;
    script.play(round)
}

/// Plays the next sequence of the list, or else a variant. A sequence has its own faults.
pub(super) fn play(round: &mut Round<'_>) -> Played {
    let list = Sequence::list(round.options, round.profile.nodes);
    let faults = std::mem::take(&mut round.faults);
    if let Some(sequence) = list.get(round.turn).filter(|_| round.options.uses("list")) {
        return sequence.play(round);
    }
    if round.chance(RANDOM_FAULTS) {
        round.faults = faults;
    }
    let other = list.choose(round.rng).expect("some sequences need nothing");
    list[round.turn % list.len()]
        .variant(other, round.rng)
        .play(round)
}

impl Sequence {
    /// Reads one sequence from each line that is no comment. An error is the first wrong move.
    pub fn parse_list(text: &str) -> Result<Vec<Sequence>, &str> {
        let lines = text
            .lines()
            .filter(|line| !line.is_empty() && !line.starts_with('#'));
        lines
            .map(|line| {
                Ok(Sequence {
                    moves: line
                        .split(", ")
                        .map(|it| PartyMove::parse(it).ok_or(it))
                        .collect::<Result<_, _>>()?,
                })
            })
            .collect()
    }

    /// The sequences of the list that a run can play, the most useful first.
    pub(crate) fn list(options: &Options, nodes: usize) -> Vec<&'static Sequence> {
        let mut list = Vec::from_iter(
            LIST.iter()
                .filter(|it| it.is_possible(options, nodes))
                .enumerate(),
        );
        // Few bugs need five nodes or a further fault, but a user who has asked for these expects them soon.
        let least = Options::default();
        list.sort_by_key(|(position, it)| {
            if it.is_possible(&least, 3) {
                *position
            } else {
                position / 6
            }
        });
        list.into_iter().map(|(_, sequence)| sequence).collect()
    }

    /// The scripts that a run can play.
    pub(crate) fn scripts(options: &Options, nodes: usize) -> Vec<&'static Sequence> {
        SCRIPTS
            .iter()
            .filter(|it| it.is_possible(options, nodes))
            .collect()
    }

    pub(crate) fn is_possible(&self, options: &Options, nodes: usize) -> bool {
        usize::from(self.parties()) <= nodes.max(3)
            && self.moves.iter().all(|it| it.verb.is_possible(options))
    }

    fn parties(&self) -> u8 {
        let has_more = |it: &PartyMove| it.actor >= 3 || it.peers.iter().any(|&peer| peer >= 3);
        if self.moves.iter().any(has_more) { 5 } else { 3 }
    }

    /// This sequence with a few changes: moves are added, removed, shifted or altered, or come from `other`.
    pub fn variant(&self, other: &Sequence, rng: &mut impl Rng) -> Sequence {
        let (mut moves, parties) = (self.moves.clone(), self.parties());
        let other = if other.parties() == parties { other } else { self };
        let mut names = Vec::from_iter(0..parties);
        for _ in 0..rng.random_range(1..=3) {
            names.shuffle(rng);
            let (at, from) = (
                rng.random_range(0..moves.len()),
                rng.random_range(0..other.moves.len()),
            );
            let borrowed = other.moves.iter().map(|it| it.renamed(&names));
            let &(verb, ..) = VERBS
                .choose_weighted(rng, |it| it.2)
                .expect("the weights are positive");
            let drawn = |verb: Verb, peers: usize| PartyMove {
                verb,
                actor: names[0],
                peers: names[1..]
                    .iter()
                    .copied()
                    .take(if verb.has_peers() { peers } else { 0 })
                    .collect(),
            };
            let peers = rng.random_range(1..=usize::from(parties / 2));
            match rng.random_range(0..19) {
                0 if moves.len() > 1 => drop(moves.remove(at)),
                1 => moves[at] = drawn(moves[at].verb, moves[at].peers.len()),
                2 if verb.has_peers() == moves[at].verb.has_peers() => moves[at].verb = verb,
                3 => moves[at..].iter_mut().for_each(|it| *it = it.renamed(&names)),
                4 => {
                    let shifted = moves.remove(at);
                    moves.insert(rng.random_range(0..=moves.len()), shifted);
                }
                5 => drop(moves.splice(at..at, borrowed.skip(from).take(3))),
                6 | 7 => drop(moves.splice(at + 1.., borrowed.skip(from))),
                8 => moves.extend(borrowed),
                9 => drop(moves.splice(at + 1.., borrowed.skip(from % 2))),
                10..=12 => {
                    // An exchange stops halfway. Its rest arrives later, and clients act at once.
                    let (actor, peer) = (names[0], names[1]);
                    let rest = PartyMove {
                        verb: Verb::SendOldest,
                        actor: peer,
                        peers: vec![actor],
                    };
                    let reads = PartyMove {
                        verb: Verb::Audit,
                        actor,
                        peers: names[rng.random_range(1..=2)..][..usize::from(parties / 2)].to_vec(),
                    };
                    let later = rng.random_range(at + 1..=moves.len());
                    moves.splice(later..later, [rest, reads]);
                    moves.splice(at..at, [drawn(Verb::Timer, 0), drawn(Verb::Send, 1)]);
                }
                _ => moves.insert(rng.random_range(0..=moves.len()), drawn(verb, peers)),
            }
        }
        moves.truncate(MOVES_MAX);
        Sequence { moves }
    }
}

impl PartyMove {
    fn parse(text: &str) -> Option<PartyMove> {
        let (name, letters) = text.split_once(' ')?;
        let verb = VERBS.iter().find(|it| it.1 == name)?.0;
        let party = |letter: u8| (b'a'..=b'e').contains(&letter).then(|| letter - b'a');
        let parties: Vec<u8> = letters
            .replace(' ', "")
            .bytes()
            .map(party)
            .collect::<Option<_>>()?;
        let (&actor, peers) = parties.split_first()?;
        (verb.has_peers() != peers.is_empty()).then(|| PartyMove {
            verb,
            actor,
            peers: peers.to_vec(),
        })
    }

    fn renamed(&self, names: &[u8]) -> PartyMove {
        let rename = |party: &u8| names[usize::from(*party)];
        PartyMove {
            verb: self.verb,
            actor: rename(&self.actor),
            peers: self.peers.iter().map(rename).collect(),
        }
    }
}

impl fmt::Display for Sequence {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let letter = |party: &u8| char::from(b'a' + party);
        let text = |it: &PartyMove| {
            let name = VERBS.iter().find(|row| row.0 == it.verb).map_or("", |row| row.1);
            let peers = String::from_iter(it.peers.iter().map(letter));
            format!("{name} {} {peers}", letter(&it.actor))
                .trim_end()
                .to_owned()
        };
        formatter.write_str(&Vec::from_iter(self.moves.iter().map(text)).join(", "))
    }
}

#[cfg(test)]
mod tests {
    use rand::SeedableRng;
    use rand_chacha::ChaCha8Rng;

    use super::*;

    #[test]
    fn the_list_and_its_variants_read_as_they_are_written() {
        let rng = &mut ChaCha8Rng::seed_from_u64(1);
        for sequence in LIST.iter().chain(SCRIPTS.iter()) {
            let variant = sequence.variant(LIST.choose(rng).unwrap(), rng);
            assert_eq!(
                Sequence::parse_list(&format!("{sequence}\n{variant}")),
                Ok(vec![sequence.clone(), variant])
            );
        }
    }

    #[test]
    fn an_error_names_the_wrong_move() {
        for wrong in ["jump a", "elect a", "write a b", "elect a f", "write"] {
            assert_eq!(Sequence::parse_list(&format!("elect a b, {wrong}")), Err(wrong));
        }
    }
}
