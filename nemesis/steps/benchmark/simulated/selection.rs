//! Chooses the list of sequences: keeps the starting sequences, and adds few variants that expose further bugs.

use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use steps::Sequence;

/// The variants that one attempt tries on its bug.
const VARIANTS: usize = 250;
/// Timers are random, so a sequence that exposes a bug is played this often.
const PLAYS: usize = 3;
/// No play is certain to repeat in another program, so a second sequence for a bug has some value.
const TRUST: f64 = 0.9;
/// A sequence has to add this much weight for each step.
const GAIN_MIN: f64 = 0.0015;
/// A round costs at least this many steps, because some programs start slowly.
const ROUND_WORK: usize = 120;

/// Plays a sequence. Returns whether it has exposed the bug, and its work.
pub type Play = Box<dyn FnMut(&Sequence) -> (bool, usize)>;

pub struct Target {
    pub name: String,
    pub weight: f64,
    pub play: Play,
}

struct Candidate {
    sequence: Sequence,
    /// The chance of exposing each target.
    chances: Vec<f64>,
    work: f64,
}

/// A candidate in the list, with the targets that the earlier candidates are likely to miss.
struct Choice {
    candidate: usize,
    targets: Vec<usize>,
}

/// Skips the `easy` targets.
fn evaluate(sequence: Sequence, targets: &mut [Target], easy: &[bool]) -> Candidate {
    let mut works = Vec::new();
    let chances = Vec::from_iter(targets.iter_mut().zip(easy).map(|(target, &is_easy)| {
        if is_easy {
            return 0.0;
        }
        let (is_exposed, work) = (target.play)(&sequence);
        works.extend((work > 0).then_some(work));
        let repeats = (1..PLAYS)
            .take_while(|_| is_exposed && (target.play)(&sequence).0)
            .count();
        TRUST * ((usize::from(is_exposed) + repeats) as f64 / PLAYS as f64).powi(2)
    }));
    let work = (ROUND_WORK + works.iter().sum::<usize>() / works.len().max(1)) as f64;
    Candidate {
        sequence,
        chances,
        work,
    }
}

/// The first `fixed` candidates, and then a greedy cover. Also returns the chance that the list misses each target.
fn choose(candidates: &[Candidate], fixed: usize, targets: &[Target]) -> (Vec<Choice>, Vec<f64>) {
    let (mut list, mut misses) = (Vec::<Choice>::new(), vec![1.0; targets.len()]);
    loop {
        let gain = |it: &Candidate| {
            (0..targets.len())
                .map(|index| targets[index].weight * misses[index] * it.chances[index])
                .sum::<f64>()
                / it.work
        };
        let unused = (0..candidates.len()).filter(|&index| list.iter().all(|it| it.candidate != index));
        let best = unused
            .map(|index| (index, gain(&candidates[index])))
            .max_by(|a, b| a.1.total_cmp(&b.1));
        let candidate = match best {
            _ if list.len() < fixed => list.len(),
            Some((candidate, GAIN_MIN..)) => candidate,
            _ => return (list, misses),
        };
        let chances = &candidates[candidate].chances;
        let targets =
            Vec::from_iter((0..targets.len()).filter(|&index| misses[index] > 0.5 && chances[index] > 0.0));
        misses
            .iter_mut()
            .zip(chances)
            .for_each(|(miss, chance)| *miss *= 1.0 - chance);
        list.push(Choice { candidate, targets });
    }
}

/// Removes the moves that a target does not need.
fn shorten(mut sequence: Sequence, target: &mut Target) -> Sequence {
    for index in (0..sequence.moves.len()).rev() {
        let mut shorter = sequence.clone();
        shorter.moves.remove(index);
        if !shorter.moves.is_empty() && (1..PLAYS).all(|_| (target.play)(&shorter).0) {
            sequence = shorter;
        }
    }
    sequence
}

/// Each attempt aims at a bug that the list is likely to miss.
pub fn improve(first: Vec<Sequence>, targets: &mut [Target], attempts: usize, seed: u64) -> Vec<Sequence> {
    let rng = &mut ChaCha8Rng::seed_from_u64(seed);
    let (mut candidates, mut easy) = (Vec::new(), vec![false; targets.len()]);
    let fixed = first.len();
    for sequence in first {
        let candidate = evaluate(sequence, targets, &easy);
        for (is_easy, &chance) in easy.iter_mut().zip(&candidate.chances) {
            *is_easy |= chance == TRUST;
        }
        candidates.push(candidate);
    }
    let (mut list, mut misses) = choose(&candidates, fixed, targets);
    let (indexes, mut tries) = (Vec::from_iter(0..targets.len()), vec![0.0; targets.len()]);
    for _ in 0..attempts {
        let urgency =
            |&index: &usize| (targets[index].weight * misses[index].powi(2)).powi(2) / (3.0 + tries[index]);
        let aim = *indexes.choose_weighted(rng, urgency).unwrap();
        tries[aim] += 1.0;
        // The same bug in another style or scope probably needs similar moves.
        let alike = Vec::from_iter(
            indexes
                .iter()
                .filter(|&&it| targets[it].name == targets[aim].name),
        );
        let near = Vec::from_iter(
            candidates
                .iter()
                .filter(|it| alike.iter().any(|&&index| it.chances[index] > 0.0)),
        );
        let found = (0..VARIANTS).find_map(|_| {
            let parent = list.choose(rng)?;
            let donor = near
                .choose(rng)
                .copied()
                .filter(|_| rng.random_bool(0.6))
                .or(candidates.choose(rng))?;
            let mut pair = [&candidates[parent.candidate].sequence, &donor.sequence];
            pair.rotate_left(rng.random_range(0..2));
            let variant = pair[0].variant(pair[1], rng);
            (0..PLAYS)
                .all(|_| (targets[aim].play)(&variant).0)
                .then_some(variant)
        });
        if let Some(variant) = found {
            let sequence = shorten(variant, &mut targets[aim]);
            if candidates.iter().any(|it| it.sequence.moves == sequence.moves) {
                continue;
            }
            candidates.push(evaluate(sequence, targets, &easy));
            (list, misses) = choose(&candidates, fixed, targets);
        }
    }
    for (number, choice) in (1..).zip(&list) {
        let names = Vec::from_iter(choice.targets.iter().map(|&index| targets[index].name.as_str()));
        eprintln!("sequence {number} is the first to expose: {}", names.join("; "));
    }
    for (target, miss) in targets
        .iter()
        .zip(misses)
        .filter(|(target, miss)| target.weight >= 1.0 && *miss > 0.5)
    {
        eprintln!("missed with a chance of {miss:.1}: {}", target.name);
    }
    list.iter()
        .map(|choice| candidates[choice.candidate].sequence.clone())
        .collect()
}
