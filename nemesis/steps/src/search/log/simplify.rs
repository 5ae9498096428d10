//! Removes moves from a round that ends in a finding. `shrink::odds` chooses among the cuts that this file proposes.

use std::ops::Range;

use serde::{Deserialize, Serialize};

use super::execute::{Move, PlayedMove, Player, Until};
use super::recognise::Pace;
use crate::progress::Rigour;
use crate::search::End;
use crate::shrink::{Cut, Kind, Odds};
use crate::stepper::{Stepper, Stopped};
use crate::trace::{Call, Trace, WholeTrace};
use crate::trial::{Clusters, Trial, TrialResult};

/// In a longer round, the large cuts of [`crate::shrink()`] gain more with each replay.
const STEPS_MAX: usize = 80;

/// A round of a replicated log without some of its moves.
#[derive(Debug, Serialize, Deserialize)]
pub struct FewerMoves {
    moves: Vec<Move>,
    pace: Pace,
    original: WholeTrace,
}

/// A shorter round, and its moves.
#[derive(Debug, Serialize, Deserialize)]
pub struct Simplified(WholeTrace, Vec<PlayedMove>);

impl Trial for FewerMoves {
    type Success = Simplified;

    fn play(&self, stepper: &mut impl Stepper) -> TrialResult<Self> {
        let WholeTrace(original) = &self.original;
        if self.moves.iter().any(|it| matches!(it, Move::Hold(..))) {
            stepper.begin_round_with_saves()?;
        } else {
            stepper.begin_round()?;
        }
        let mut player = Player::new(stepper, self.pace.clone());
        (player.steps_max, player.rigour) = (original.lead_up() + 1, Rigour::QUICK);
        player.rigour.needs_read = original
            .progress_check
            .as_ref()
            .is_some_and(|it| it.awaited_read.is_some());
        if let Err(End::Stopped) = self
            .moves
            .iter()
            .try_for_each(|it| player.play(it.clone()).map(drop))
        {
            return Err(Stopped);
        }
        let (played, trace) = (player.into_moves(), stepper.trace());
        let is_better = trace.repeats(original) && size(trace) < size(original);
        Ok(is_better.then(|| Simplified(WholeTrace(trace.clone()), played)))
    }
}

/// Returns the smallest round with the finding, when no further cut is worth a try or the clusters have stopped.
pub(super) fn simplify(
    mut moves: Vec<PlayedMove>,
    mut trace: Trace,
    pace: &Pace,
    clusters: &mut impl Clusters<FewerMoves>,
    report: impl Fn(&Trace),
) -> Trace {
    if trace.lead_up() > STEPS_MAX {
        return trace;
    }
    let mut odds = Odds::new(moves.len());
    loop {
        let proposed = propose(&moves, &trace);
        let tries = odds.choose_tries(
            proposed.iter().map(|(cut, _)| cut.clone()).collect(),
            clusters.count(),
        );
        let kept = |cuts: &[Cut]| {
            let is_removed = |index: &usize| {
                proposed.iter().any(|(cut, moves)| {
                    cut.kind != Kind::Soften && moves.contains(index) && cut.is_among(cuts)
                })
            };
            Vec::from_iter((0..moves.len()).filter(|index| !is_removed(index)))
        };
        let trials = tries.iter().map(|cuts| FewerMoves {
            moves: kept(cuts)
                .into_iter()
                .map(|index| changed(index, &moves, cuts, &trace))
                .collect(),
            pace: pace.clone(),
            original: WholeTrace(trace.clone()),
        });
        let results = clusters.play(trials.collect());
        let is_over = results.is_empty() || results.iter().any(Result::is_err);
        if let Some((cuts, Simplified(shorter, played))) = odds.select(&tries, results, |it| size(&it.0.0).0)
        {
            odds.record_success(kept(cuts).into_iter());
            (moves, trace) = (played, shorter.0);
            report(&trace);
        }
        if is_over {
            return trace;
        }
    }
}

/// A move that the cuts have left. The last move of a shortcut reads the key of the violation.
fn changed(index: usize, moves: &[PlayedMove], cuts: &[Cut], trace: &Trace) -> Move {
    let shortcut = cuts
        .iter()
        .filter(|cut| matches!(cut.kind, Kind::Shortcut { .. }))
        .min_by_key(|cut| cut.subject);
    if index + 1 == moves.len()
        && let Some(Cut {
            kind: Kind::Shortcut { informs },
            ..
        }) = shortcut
        && let Some(call) = witnesses(trace).max_by_key(|call| call.ended)
    {
        Move::Probe {
            read: call.operation(),
            informs: *informs,
        }
    } else if cuts
        .iter()
        .any(|cut| (cut.kind, cut.subject) == (Kind::Soften, index))
        && let Some(softer) = softened(&moves[index].1)
    {
        softer
    } else {
        moves[index].1.clone()
    }
}

/// The calls on the key of a violation.
fn witnesses(trace: &Trace) -> impl Iterator<Item = &Call> {
    trace
        .calls
        .iter()
        .filter(|call| trace.is_violation && call.key == trace.violated_key)
}

/// A cheaper form of a move: an election without its first attempt, or a fill of half the size.
fn softened(original: &Move) -> Option<Move> {
    let mut softer = original.clone();
    match &mut softer {
        Move::Elect(election) if election.methods.len() > 1 => drop(election.methods.remove(0)),
        Move::Fill {
            count: count @ 8.., ..
        } => *count /= 2,
        _ => return None,
    }
    Some(softer)
}

/// The steps of a round, and then its calls, of which a fill has many.
fn size(trace: &Trace) -> (usize, usize) {
    (
        trace.lead_up(),
        trace.calls.partition_point(|call| call.started < trace.lead_up()),
    )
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
    let is_witness = |index: usize| {
        let steps = first_step(index)..first_step(index + 1);
        // Of the reads, only the last is certain to matter.
        let last = witnesses(trace).filter_map(|call| call.ended).max();
        witnesses(trace)
            .any(|call| steps.contains(&call.started) && (call.argument.is_some() || call.ended == last))
    };
    let elections = Vec::from_iter((0..moves.len()).filter(|&index| {
        matches!(
            moves[index].1,
            Move::Elect(_) | Move::Serve(..) | Move::AbandonAll
        )
    }));
    if trace.progress_check.is_some() {
        for start in std::iter::once(0).chain(elections.iter().skip(1).copied()) {
            add(Kind::Tail, start, start..moves.len() - 1, 0.4);
        }
    }
    // The damage may be done long before a read shows it.
    for &start in elections.iter().filter(|&&start| (0..start).any(is_witness)) {
        for informs in [false, true] {
            add(Kind::Shortcut { informs }, start, start..moves.len() - 1, 0.2);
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
        let steps = first_step(index)..first_step(index + 1);
        let is_long = match it {
            Move::Elect(election) => steps.len() > 3 * election.group.len(),
            _ => true,
        };
        if is_long && softened(it).is_some() {
            add(Kind::Soften, index, index..index + 1, 0.3);
        }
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
