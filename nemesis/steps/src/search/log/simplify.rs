//! Removes moves from a round that ends in a finding. `shrink::odds` chooses among the cuts that this file proposes.

use std::ops::Range;

use super::moves::{Move, Until};
use super::pace::Pace;
use super::player::Player;
use crate::progress::Rigour;
use crate::search::End;
use crate::shrink::{Cut, Kind, Odds};
use crate::stepper::Stepper;
use crate::trace::Trace;

/// A move, with the index of its first step.
pub(super) type PlayedMove = (usize, Move);

/// Returns the smallest round with the finding, when no further cut is worth a try or the stepper has stopped.
pub(super) fn simplify(
    mut moves: Vec<PlayedMove>,
    mut trace: Trace,
    pace: &Pace,
    stepper: &mut impl Stepper,
    report: impl Fn(&Trace),
) -> Trace {
    let mut odds = Odds::new(moves.len());
    loop {
        let proposed = propose(&moves, &trace);
        let cuts = odds.choose(proposed.iter().map(|(cut, _)| cut.clone()).collect());
        let is_chosen = |cut: &Cut| {
            cuts.iter()
                .any(|it| (it.kind, it.subject) == (cut.kind, cut.subject))
        };
        let is_removed = |index: &usize| {
            proposed
                .iter()
                .any(|(cut, moves)| moves.contains(index) && is_chosen(cut))
        };
        let kept = Vec::from_iter((0..moves.len()).filter(|index| !is_removed(index)));
        if cuts.is_empty() || stepper.begin_round().is_err() {
            return trace;
        }
        let mut player = Player::new(stepper, pace.clone());
        (player.steps_max, player.rigour) = (trace.lead_up(), Rigour::Quick);
        if let Err(End::Stopped) = kept
            .iter()
            .try_for_each(|&index| player.play(moves[index].1.clone()).map(drop))
        {
            return trace;
        }
        let played = player.into_moves();
        if stepper.trace().repeats(&trace) && stepper.trace().lead_up() < trace.lead_up() {
            (moves, trace) = (played, stepper.trace().clone());
            odds.record_success(kept.into_iter());
            report(&trace);
        } else {
            odds.record_failure(&cuts);
        }
    }
}

/// The cuts, each with the moves that it removes.
fn propose(moves: &[PlayedMove], trace: &Trace) -> Vec<(Cut, Range<usize>)> {
    let first_step = |index: usize| moves.get(index).map_or(trace.lead_up(), |(step, _)| *step);
    let mut cuts = Vec::new();
    let mut add = |kind, subject, range: Range<usize>, chance| {
        let steps = Vec::from_iter(first_step(range.start)..first_step(range.end));
        if !steps.is_empty() {
            cuts.push((
                Cut {
                    kind,
                    subject,
                    steps,
                    chance,
                },
                range,
            ));
        }
    };
    let key = trace.violated_key;
    let is_witness = |index: usize| {
        let steps = first_step(index)..first_step(index + 1);
        trace
            .calls
            .iter()
            .any(|call| trace.is_violation && call.key == key && steps.contains(&call.started))
    };
    let elections = Vec::from_iter(
        (0..moves.len()).filter(|&index| matches!(moves[index].1, Move::Elect(_) | Move::Serve(..))),
    );
    if trace.progress_check.is_some() {
        for start in std::iter::once(0).chain(elections.iter().skip(1).copied()) {
            add(Kind::Tail, start, start..moves.len() - 1, 0.4);
        }
    }
    for pair in elections.windows(2) {
        let (start, end) = (pair[0], pair[1]);
        if !(start..end).any(is_witness) {
            add(
                Kind::Chain,
                start,
                start..end,
                if end == start + 1 { 0.6 } else { 0.4 },
            );
            add(Kind::Effects, start, start + 1..end, 0.4);
        }
        if !(0..end).any(is_witness) {
            add(Kind::Unrelated, end, 0..end, 0.5);
        }
    }
    for (index, (_, it)) in moves.iter().enumerate() {
        let chance = match it {
            Move::Elect(_) => continue,
            Move::Call(..) | Move::Fill { .. } | Move::Serve(..) if is_witness(index) => 0.1,
            Move::Call(_, operation) if operation.argument.is_null() => 0.9,
            Move::Call(..) | Move::LateRequests(_) | Move::LateResponses(_) | Move::Heartbeat(_) => 0.7,
            Move::Talk(talk) if talk.until == Until::Responses => 0.15,
            Move::Disconnect(_) | Move::Campaign(_) => 0.2,
            Move::Fill { .. } | Move::Operate(..) => 0.3,
            _ => 0.55,
        };
        add(Kind::Step, index, index..index + 1, chance);
    }
    cuts
}
