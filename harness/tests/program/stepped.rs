//! Stepped rounds: the search, traces, step files and the private view.

mod agreement;
mod basics;
mod benchmark;
mod broadcasts;
mod builds;
mod doubts;
mod failures;
mod finished_nodes;
mod habits;
mod launchers;
mod libraries;
pub mod logs;
mod node_state;
mod operators;
mod own_proposals;
mod parallel_clusters;
mod parallel_runs;
mod private_view;
mod reads;
pub mod replays;
pub mod resets;
mod search;
mod stalls;
mod stepped_settings;
mod stepped_verdicts;
mod stories;
mod styles;
