//! The `player` carries out `moves`, with the help of the other modules. The player knows no plan and draws nothing, so
//! a round can be played again with fewer moves.

mod background;
mod blocking;
mod calm;
mod delivery;
mod election;
mod moves;
mod player;
mod polling;

pub(super) use moves::{Check, Election, Move, Talk, Until};
pub(super) use player::{Player, Standing};
