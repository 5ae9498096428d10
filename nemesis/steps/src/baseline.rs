//! Learns a protocol from a round without faults or competition, and reads other rounds with that knowledge.
//!
//! A faulty program may count refusals, so its findings do not show what consent looks like. In a `calm` round, every
//! request is granted. `learn` keeps examples from that round as a [`Baseline`](crate::Baseline). `forms` compares the
//! `fields` of a message with these examples, and `ballots` finds the ballot or term among them. A `conversation` is the
//! result for a whole trace: the `parts` of its messages, each with its phase, ballot and request.
//!
//! No word means consent or refusal. Only literals such as `null`, and the names `term` and `ballot`, are known.

mod ballots;
mod calm;
mod conversation;
mod fields;
mod forms;
pub(crate) mod learn;
mod parts;

pub(crate) use ballots::Ballot;
pub use calm::observe_baseline;
pub(crate) use conversation::{Consent, Conversation, DISTINCT_VALUE_MIN};
pub(crate) use parts::{Part, Verdict};
