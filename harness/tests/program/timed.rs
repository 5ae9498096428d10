//! Runs with timed faults, and their verdicts.

mod advice;
mod clocks;
mod clues;
mod crashes;
mod defaults;
mod fail_fast;
mod interrupted_runs;
mod lag;
mod leaders;
mod learners;
mod leave_running;
mod progress;
mod rounds;
mod scenarios;
mod start_errors;
pub mod summary;
pub mod terminal;
mod unresponsive;
pub mod upgrades;
mod verdicts;
