//! Reigns in which single messages arrive in any order: any old request or response may reach a node in any later role,
//! and a restart may follow any step. Assertions about the order of messages fail here.

use rand::RngExt;
use rand::seq::IndexedRandom;

use crate::search::Played;
use crate::search::log::execute::{Move, Until};
use crate::search::log::round::Round;

const REIGNS: usize = 3;
const MOVES_PER_REIGN: usize = 24;

pub(super) fn play(round: &mut Round<'_>) -> Played {
    for _ in 0..REIGNS {
        let Some((leader, peers)) = round.change_leader()? else {
            break;
        };
        round.write_some(leader, &[1, 2, 3])?;
        for _ in 0..MOVES_PER_REIGN {
            let peer = *peers.choose(round.rng).expect("a leader has peers");
            let (node, choice) = (if round.chance(0.5) { leader } else { peer }, round.rng.random());
            match round.rng.random_range(0..24) {
                0..2 => round.write(leader)?,
                2 => round.make(Move::Heartbeat(leader))?,
                3 => round.talk(leader, &[peer], Until::FirstSuccess)?,
                4..7 => round.make(Move::Withhold { leader, peer })?,
                7 if round.faults.crashes => round.crash(node)?,
                _ => round.make(Move::Stray { node, choice })?,
            }
        }
    }
    Ok(())
}
