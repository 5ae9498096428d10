//! Carries out the moves of plans and walks with any style of proposer.
//!
//! Read next: `moves` for the vocabulary, `effect` for whether a move happened, `exchange` and `network` for the
//! steps that moves share, `probes` for the calls that reveal a disagreement, `reads` and `learners` for reads through chosen
//! acceptors.
//! `remedy` lists the help for a move that fails, and `unblock`, `queues` and `sleeps` give that help.
//! `timers` steers nodes that propose unasked.

mod effect;
mod exchange;
mod learners;
mod moves;
mod network;
mod probes;
mod queues;
mod reads;
mod remedy;
mod sleeps;
mod timers;
mod unblock;

pub(crate) use moves::Move;
pub(crate) use network::spreads_value;
pub(crate) use remedy::{Remedies, Remedy};
pub(crate) use unblock::Allowance;
